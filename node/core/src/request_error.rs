//! Request errors, which state why a request failed and whether it may have taken effect.

use std::time::Duration;

use mpss_cluster::{ProposeError, ReadError};
use mpss_domain::{ApprovalId, OrderId, Outcome, ProvinceId, Refusal, Reply};
use mpss_routing::PeerError;
use mpss_secrets::password::PepperMissing;

use crate::caller::AuthMethod;

/// Backoff suggested when another province is overloaded.
const PEER_BUSY_BACKOFF: Duration = Duration::from_secs(1);

/// The error of a request to a node. Each variant states whether the request may have taken effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// Refused by a business rule. No money moved.
    #[error("refused: {}", refusal.code())]
    Refused {
        /// The domain's refusal.
        refusal: Refusal,
        /// The order, if one was recorded and declined.
        order: Option<OrderId>,
        /// `true` if this is a replay of the original reply to the same request.
        replayed: bool,
    },
    /// The request is invalid regardless of the state. It had no effect.
    #[error("{field}: {detail}")]
    Malformed {
        /// Stable error code, such as `weak_password`.
        code: &'static str,
        /// The invalid field.
        field: &'static str,
        /// Description of the error.
        detail: String,
    },
    /// The command awaits a second user's approval (maker-checker). It has had no effect yet.
    #[error("request {approval} is pending approval")]
    ApprovalPending {
        /// The pending approval request.
        approval: ApprovalId,
        /// Log index at which the approval request was recorded.
        index: u64,
        /// `true` if this is a replay of the original reply to the same request.
        replayed: bool,
    },
    /// The caller's credential, of this kind, has been revoked or replaced, or has expired. The request had no effect.
    #[error("the credential is no longer valid")]
    CredentialEnded(AuthMethod),
    /// The node is overloaded. The request had no effect.
    #[error("too busy")]
    Busy {
        /// Backoff before the next attempt.
        retry_after: Duration,
    },
    /// The leader, another province or an external system is unavailable. The request had no effect.
    #[error("not available now: {0}")]
    Unavailable(String),
    /// This node or its province lacks disk space. The request had no effect.
    #[error("disk space is low; retry at another node, or after the operator has freed space")]
    DiskSpaceLow,
    /// The key for encrypting or decrypting the payment password is unavailable. The request had no effect.
    #[error("the payment password cannot be encrypted or decrypted now: {0}")]
    EncryptionKey(String),
    /// The request may have taken effect. Retry with the same request id.
    #[error("the outcome is unknown; retry with the same idempotency key")]
    Unknown,
    /// The request needs a journal record that no replica has. An earlier attempt may have taken effect.
    #[error(
        "a record is lost on every replica; ask the operator for the outcome, and do not use a new idempotency key"
    )]
    RecordLost,
}

impl RequestError {
    /// Creates a refusal that has no order and is not a replay.
    #[must_use]
    pub const fn refused(refusal: Refusal) -> Self {
        Self::Refused { refusal, order: None, replayed: false }
    }

    /// Creates the error for a province whose address this node does not know.
    #[must_use]
    pub fn not_connected(province: ProvinceId) -> Self {
        Self::Unavailable(PeerError::NotConnected(province).to_string())
    }

    /// Creates the error for a new payment password that is too easy to guess.
    #[must_use]
    pub fn weak_password(field: &'static str) -> Self {
        Self::Malformed { code: "weak_password", field, detail: "this payment password is too easily guessed".into() }
    }
}

/// Converts a reply that reports a refusal or a pending approval into an error.
///
/// # Errors
/// [`RequestError::Refused`] for a refusal or a declined order; [`RequestError::ApprovalPending`] for a pending
/// approval.
pub fn accepted(reply: Reply) -> Result<Reply, RequestError> {
    match reply.outcome {
        Outcome::Refused(refusal) => Err(RequestError::Refused { refusal, order: None, replayed: reply.replayed }),
        Outcome::OrderDeclined(order, refusal) => {
            Err(RequestError::Refused { refusal, order: Some(order), replayed: reply.replayed })
        }
        Outcome::ApprovalPending(approval) => {
            Err(RequestError::ApprovalPending { approval, index: reply.index, replayed: reply.replayed })
        }
        _ => Ok(reply),
    }
}

impl From<PepperMissing> for RequestError {
    fn from(error: PepperMissing) -> Self {
        Self::Unavailable(error.to_string())
    }
}

impl From<ProposeError> for RequestError {
    fn from(error: ProposeError) -> Self {
        match error {
            ProposeError::Busy { retry_after } => Self::Busy { retry_after },
            ProposeError::DiskSpaceLow => Self::DiskSpaceLow,
            ProposeError::Unknown => Self::Unknown,
            ProposeError::RecordLost => Self::RecordLost,
            ProposeError::TooLarge { .. } => {
                Self::Malformed { code: "too_large", field: "", detail: error.to_string() }
            }
            error => Self::Unavailable(error.to_string()),
        }
    }
}

impl From<ReadError> for RequestError {
    fn from(error: ReadError) -> Self {
        if error == ReadError::RecordLost { Self::RecordLost } else { Self::Unavailable(error.to_string()) }
    }
}

impl From<PeerError> for RequestError {
    fn from(error: PeerError) -> Self {
        match error {
            error if error.is_unknown() => Self::Unknown,
            PeerError::Busy(_) => Self::Busy { retry_after: PEER_BUSY_BACKOFF },
            error => Self::Unavailable(error.to_string()),
        }
    }
}
