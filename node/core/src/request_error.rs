//! Request errors: why something asked of a node failed, and whether it may have taken effect.

use std::time::Duration;

use mpss_cluster::{ProposeError, ReadError};
use mpss_domain::{ActId, OrderId, Outcome, ProvinceId, Refusal, Reply};
use mpss_routing::PeerError;
use mpss_secrets::password::PepperMissing;

/// Back-off suggested when another province is overloaded.
const PEER_BUSY_PAUSE: Duration = Duration::from_secs(1);

/// Why a request failed. Each variant says whether it may have taken effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// Refused by a rule; nothing moved. Names the order when one was recorded.
    #[error("refused: {}", refusal.code())]
    Refused {
        /// The refusal of the domain.
        refusal: Refusal,
        /// The order that was recorded and declined.
        order: Option<OrderId>,
        /// True when this is the first answer to the same request again.
        replayed: bool,
    },
    /// The request itself can not be taken, whatever the state is; nothing happened.
    #[error("{field}: {what}")]
    Malformed {
        /// The stable name, such as `weak_password`.
        code: &'static str,
        /// The field to blame.
        field: &'static str,
        /// Description of the error.
        what: String,
    },
    /// The command waits for a second person; nothing has moved.
    #[error("act {act} waits for a second person")]
    Waiting {
        /// The row that holds it.
        act: ActId,
        /// Log index of that row.
        index: u64,
        /// True when this is the first answer to the same request again.
        replayed: bool,
    },
    /// Too much to do; nothing happened.
    #[error("too busy")]
    Busy {
        /// Back-off before the next attempt.
        retry_after: Duration,
    },
    /// Whoever decides this can not be reached; nothing happened.
    #[error("not available now: {0}")]
    Unavailable(String),
    /// The key that a payment password is sealed to can not be had or is not known here; nothing happened.
    #[error("the payment password cannot be sealed or opened now: {0}")]
    SealKey(String),
    /// It may have happened or not. Ask again with the same request id.
    #[error("the outcome is unknown; ask again with the same request id")]
    Unknown,
}

impl RequestError {
    /// A refusal that names no order and is told for the first time.
    #[must_use]
    pub const fn refused(refusal: Refusal) -> Self {
        Self::Refused { refusal, order: None, replayed: false }
    }

    /// The settings of this node do not say where a province is.
    #[must_use]
    pub fn not_connected(province: ProvinceId) -> Self {
        Self::Unavailable(PeerError::NotConnected(province).to_string())
    }

    /// A new payment password that is tried first by whoever guesses.
    #[must_use]
    pub fn weak_password(field: &'static str) -> Self {
        Self::Malformed { code: "weak_password", field, what: "this payment password is too easily guessed".into() }
    }
}

/// What a reply came to, with refusals told from the rest.
///
/// # Errors
/// [`RequestError::Refused`] for a refusal and for an order that was declined; [`RequestError::Waiting`].
pub fn accepted(reply: Reply) -> Result<Reply, RequestError> {
    match reply.outcome {
        Outcome::Refused(refusal) => Err(RequestError::Refused { refusal, order: None, replayed: reply.replayed }),
        Outcome::OrderDeclined(order, refusal) => {
            Err(RequestError::Refused { refusal, order: Some(order), replayed: reply.replayed })
        }
        Outcome::ActWaits(act) => Err(RequestError::Waiting { act, index: reply.index, replayed: reply.replayed }),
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
            ProposeError::Unknown => Self::Unknown,
            ProposeError::TooLarge { .. } => Self::Malformed { code: "too_large", field: "", what: error.to_string() },
            error => Self::Unavailable(error.to_string()),
        }
    }
}

impl From<ReadError> for RequestError {
    fn from(error: ReadError) -> Self {
        Self::Unavailable(error.to_string())
    }
}

impl From<PeerError> for RequestError {
    fn from(error: PeerError) -> Self {
        match error {
            error if error.is_unknown() => Self::Unknown,
            PeerError::Busy(_) => Self::Busy { retry_after: PEER_BUSY_PAUSE },
            error => Self::Unavailable(error.to_string()),
        }
    }
}
