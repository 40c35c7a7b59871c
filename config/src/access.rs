//! The authentication mode, company sign-in of staff, and the signing of the audit log.

use serde::Deserialize;
use zeroize::Zeroizing;

use crate::check::{Checked, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "auth.mode", kind: Kind::OneOf(&["production", "development"]) },
    Key { path: "operator.client_certificate", kind: Kind::OneOf(&["off", "optional", "required"]) },
    Key { path: "operator.oidc.issuer", kind: Kind::AnyText },
    Key { path: "operator.oidc.client_id", kind: Kind::AnyText },
    Key { path: "operator.oidc.client_secret", kind: Kind::SecretText },
    Key { path: "audit.key", kind: Kind::LongKeyOrEmpty },
    number("audit.checkpoint_ms", 100, 3_600_000, "ms"),
];

/// Section `[auth]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AuthSettings {
    /// The authentication mode.
    pub mode: AuthMode,
}

impl AuthSettings {
    /// Returns `true` in development mode.
    #[must_use]
    pub fn is_development(&self) -> bool {
        self.mode == AuthMode::Development
    }
}

/// The authentication mode. Both modes run the same access control.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AuthMode {
    /// Each caller type has its own TLS listener.
    Production,
    /// One plain loopback listener serves all caller types, and built-in users have well-known tokens.
    Development,
}

/// Section `[operator]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OperatorSettings {
    /// Company sign-in.
    pub oidc: OidcSettings,
    /// Certificates of people.
    pub client_certificate: ClientCertificate,
}

/// A door's demand for client certificates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ClientCertificate {
    /// Nobody is asked for one.
    Off,
    /// One that is shown counts.
    Optional,
    /// No connection without one.
    Required,
}

/// An OpenID Connect provider.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OidcSettings {
    /// Its issuer URL; empty for no company sign-in.
    pub issuer: String,
    /// Our name there.
    pub client_id: String,
    /// Our password there.
    pub client_secret: String,
}

impl std::fmt::Debug for OidcSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("OidcSettings").field("issuer", &self.issuer).finish_non_exhaustive()
    }
}

/// Section `[audit]`.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AuditSettings {
    /// Seed of the Ed25519 key that signs and cosigns checkpoints, in hex; may be empty.
    pub key: String,
    /// Time between two checkpoints at least, in ms.
    pub checkpoint_ms: u64,
}

impl AuditSettings {
    /// The seed; `None` without one.
    #[must_use]
    pub fn key_bytes(&self) -> Option<Zeroizing<[u8; 32]>> {
        let mut seed = Zeroizing::new([0; 32]);
        hex::decode_to_slice(&self.key, &mut *seed).ok().map(|()| seed)
    }
}

impl std::fmt::Debug for AuditSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("AuditSettings").field("checkpoint_ms", &self.checkpoint_ms).finish_non_exhaustive()
    }
}

pub(crate) fn check(checked: &mut Checked) {
    let Some(issuer) = checked.text("operator.oidc.issuer").filter(|issuer| !issuer.is_empty()) else { return };
    if !["https://", "http://127.0.0.1:"].iter().any(|start| issuer.starts_with(start)) {
        checked.add("operator.oidc.issuer", "must be empty or begin with https://".to_owned());
    }
    if checked.text("operator.oidc.client_id") == Some("") {
        checked.add("operator.oidc.client_id", "must be set with operator.oidc.issuer".to_owned());
    }
}
