//! The circumstances in which an inbound SMS has arrived.

use serde::{Deserialize, Serialize};

use crate::base::time::LogTime;

/// The time at which the SMS gateway received a message from the network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceivedAt {
    /// The time by the gateway's clock.
    pub stamp: LogTime,
    /// Whether the message reached MPSS so much later that its sender may have given up.
    pub is_stale: bool,
}

/// How a message relates to a recent one with the same sender and text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Repetition {
    /// It follows within 20 seconds, with no other message in between.
    Immediate,
    /// It follows within 20 seconds, after another message.
    Interleaved,
    /// It follows after more than 20 seconds.
    Late,
}
