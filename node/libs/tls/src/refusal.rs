//! Reasons for rejected handshakes. The set is fixed because it is used as a metric label.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::Clock;
use parking_lot::Mutex;
use rustls::{CertificateError, Error, OtherError};

/// Minimum interval between log messages with the same reason, so that unauthenticated clients cannot flood the log.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Counts and logs failed handshakes, incoming and outgoing.
pub(crate) struct Refusals {
    clock: Arc<dyn Clock>,
    /// For each reason, the monotonic time from which it is logged again.
    quiet_until: Mutex<BTreeMap<&'static str, Duration>>,
}

impl Refusals {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, quiet_until: Mutex::default() }
    }

    pub(crate) fn note(
        &self,
        listener: &'static str,
        address: &dyn Display,
        error: &(dyn std::error::Error + 'static),
    ) {
        let Some(error) = cause(error) else { return };
        let (reason, now) = (reason(error), self.clock.monotonic());
        metrics::counter!("mpss_tls_refused_total", "listener" => listener, "reason" => reason).increment(1);
        let mut quiet_until = self.quiet_until.lock();
        if quiet_until.get(reason).is_none_or(|until| *until <= now) {
            quiet_until.insert(reason, now + LOG_INTERVAL);
            tracing::warn!(listener, %address, reason, %error, "a TLS handshake failed");
        }
    }
}

/// A valid certificate whose name is not allowed on this listener.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WrongName {
    #[error("the certificate does not name exactly one node")]
    NotANode,
    #[error("the certificate belongs to another province")]
    OtherProvince,
}

impl From<WrongName> for Error {
    fn from(wrong: WrongName) -> Self {
        CertificateError::Other(OtherError(Arc::new(wrong))).into()
    }
}

/// Finds the TLS error in an error chain. Returns `None` for a plain connection failure.
pub(crate) fn cause<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<&'a Error> {
    match error.downcast_ref::<io::Error>() {
        // `io::Error::source` would skip the wrapped error.
        Some(wrapper) => cause(wrapper.get_ref()?),
        None => error.downcast_ref().or_else(|| cause(error.source()?)),
    }
}

/// Returns the value of the `reason` label.
pub(crate) fn reason(error: &Error) -> &'static str {
    match error {
        Error::NoCertificatesPresented => "no_certificate",
        Error::InvalidCertificate(error) => of_certificate(error),
        Error::InvalidMessage(_) => "not_tls",
        Error::AlertReceived(_) => "refused_by_peer",
        _ => "protocol",
    }
}

fn of_certificate(error: &CertificateError) -> &'static str {
    match error {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => "expired",
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => "not_yet_valid",
        CertificateError::UnknownIssuer | CertificateError::BadSignature => "unknown_issuer",
        CertificateError::Revoked => "revoked",
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => "other_server",
        CertificateError::Other(OtherError(other)) => match (other.downcast_ref(), other.downcast_ref()) {
            (Some(WrongName::NotANode), _) => "not_a_node",
            (Some(WrongName::OtherProvince), _) => "other_province",
            (_, Some(webpki::Error::NameConstraintViolation)) => "name_constraint",
            _ => "bad_certificate",
        },
        _ => "bad_certificate",
    }
}
