//! Interface to an SMSC (short message service centre) that supports delivery receipts.
//!
//! ```text
//!  outbox ──ShortMessage──▶ SmscClient ──▶ smpp         SMPP 3.4
//!                                      ├─▶ smgp         SMGP 3.0.3
//!         ──WholeSms──────▶            └─▶ isag_sms   Parlay X SMS through the ISAG
//!         ◀──InboundEvent── delivery receipts, inbound SMS
//! ```
//!
//! An implementation submits each message once and reports the result. The outbox decides from replicated state when to
//! send, query or resend.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use mpss_domain::{EffectId, LogTime, Msisdn, ProvinceId};
use mpss_runtime::{BoxFuture, Env};
use tokio::sync::watch;

use super::rail::ExchangeError;

/// An encoded SMS, or one segment of a concatenated SMS.
#[derive(Clone, PartialEq, Eq)]
pub struct ShortMessage {
    /// Sender number, one of ours.
    pub source: String,
    /// Recipient's number.
    pub to: Msisdn,
    /// SMPP `data_coding` or SMGP `MsgFormat` of `bytes`.
    pub coding: u8,
    /// User data; in a segment, it starts with the concatenation header.
    pub bytes: Vec<u8>,
    /// Whether this is a segment of a concatenated SMS.
    pub is_part: bool,
    /// Our message reference, which some SMSCs echo in the delivery receipt.
    pub reference: u16,
}

impl fmt::Debug for ShortMessage {
    /// Omits the content, which may contain a one-time code.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ShortMessage").field("to", &self.to).field("bytes", &self.bytes.len()).finish_non_exhaustive()
    }
}

/// An unsegmented SMS, for gateways that do their own encoding.
#[derive(Clone, PartialEq, Eq)]
pub struct WholeSms {
    /// Recipient's number.
    pub to: Msisdn,
    /// Text of the message.
    pub text: String,
    /// Our name for the message, from [`message_name`]; stable across retries.
    pub name: String,
}

impl fmt::Debug for WholeSms {
    /// Omits the content, which may contain a one-time code.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WholeSms").field("to", &self.to).field("name", &self.name).finish_non_exhaustive()
    }
}

/// A submission to the SMSC.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Submission {
    /// An encoded message or segment.
    Message(ShortMessage),
    /// An unsegmented SMS.
    WholeSms(WholeSms),
}

/// The form of submission that the SMSC accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SubmissionFormat {
    /// Messages that we encode and segment. After a lost response, a message is resent only if the SMSC can cancel it.
    Segments,
    /// Unsegmented SMS, each identified by our message name.
    WholeSms {
        /// Whether the SMSC deduplicates submissions by name.
        deduplicates: bool,
    },
}

/// Builds a message name from the province, the time and the outbox id.
#[must_use]
pub fn message_name(province: ProvinceId, at: LogTime, text: EffectId) -> String {
    format!("{}-{:x}-{:x}", province.code(), at.0, text.0)
}

/// Parses a message name built by [`message_name`].
#[must_use]
pub fn parse_message_name(name: &str) -> Option<(ProvinceId, LogTime, EffectId)> {
    let number = |text: &str| {
        let plain = !text.is_empty() && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        plain.then(|| u64::from_str_radix(text, 16).ok()).flatten()
    };
    let mut parts = name.split('-');
    let province = parts.next()?.parse().ok()?;
    let at = number(parts.next()?)?;
    let text = number(parts.next()?)?;
    parts.next().is_none().then_some((province, LogTime(at), EffectId(text)))
}

/// The SMSC's response to a submission.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SubmitResult {
    /// Accepted, with the SMSC's message id.
    Accepted(String),
    /// Not accepted because of overload or a problem with our account; retry later.
    Busy,
    /// Permanently rejected, with the SMSC's error code.
    Refused(String),
}

/// The SMSC's response to cancelling a message whose submission got no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CancelResult {
    /// The SMSC had an undelivered message and removed it.
    Deleted,
    /// The SMSC has no such undelivered message.
    NotFound,
    /// The SMSC does not support cancellation.
    Unsupported,
}

/// Handle for acknowledging an inbound event once it is recorded.
pub struct AckHandle(Box<dyn FnOnce(bool) + Send>);

impl AckHandle {
    /// Creates a handle that calls `respond` with whether the event was recorded. If the handle is dropped unused, the
    /// SMSC redelivers the event.
    pub fn new(respond: impl FnOnce(bool) + Send + 'static) -> Self {
        Self(Box::new(respond))
    }

    /// Acknowledges the event as recorded.
    pub fn done(self) {
        (self.0)(true);
    }

    /// Reports a temporary failure, so that the SMSC redelivers the event.
    pub fn later(self) {
        (self.0)(false);
    }
}

impl fmt::Debug for AckHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("AckHandle")
    }
}

/// An event pushed by the SMSC, with its acknowledgement handle.
#[derive(Debug)]
pub struct InboundEvent {
    /// The event.
    pub event: SmscEvent,
    /// Handle to use once the event is recorded, so that the SMSC does not redeliver it.
    pub acknowledge: AckHandle,
}

/// An event pushed by the SMSC.
pub enum SmscEvent {
    /// A delivery receipt.
    Receipt(Receipt),
    /// An inbound SMS from a subscriber.
    InboundSms {
        /// Sender's number.
        from: Msisdn,
        /// Text of the message; may contain a password.
        text: zeroize::Zeroizing<String>,
        /// What identifies the message across redeliveries.
        origin: InboundOrigin,
    },
}

/// The gateway's id and time of an inbound SMS. SMPP has neither.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct InboundOrigin {
    /// The id, which a redelivery repeats.
    pub id: Option<String>,
    /// The time at which the gateway received the message, by its own clock.
    pub received_at: Option<LogTime>,
}

impl fmt::Debug for SmscEvent {
    /// Omits the text.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Receipt(receipt) => receipt.fmt(f),
            Self::InboundSms { from, .. } => f.debug_struct("InboundSms").field("from", from).finish_non_exhaustive(),
        }
    }
}

/// A client of one SMSC.
pub trait SmscClient: Send + Sync + 'static {
    /// Returns the form of submission that the SMSC accepts.
    fn format(&self) -> SubmissionFormat;

    /// Returns the number of requests that may now be in flight, or `None` if the client has no limit of its own.
    /// [`SmscClient::connected_since`] signals each change.
    fn window(&self) -> Option<usize> {
        None
    }

    /// Returns the time by which the SMSC's clock is known to be behind, in ms.
    fn clock_lag_ms(&self) -> u64 {
        0
    }

    /// Submits a message, without retrying.
    fn submit(&self, submission: Submission) -> BoxFuture<'_, Result<SubmitResult, ExchangeError>>;

    /// Cancels all undelivered messages from `source` to `to`.
    fn cancel(&self, source: String, to: Msisdn) -> BoxFuture<'_, Result<CancelResult, ExchangeError>>;

    /// Queries the delivery status of a message that was sent from `source`.
    fn query(&self, source: String, message: String) -> BoxFuture<'_, Result<ReceiptStatus, ExchangeError>>;

    /// Waits for the next delivery receipt or inbound SMS.
    fn next(&self) -> BoxFuture<'_, InboundEvent>;

    /// Watches the monotonic time at which the connection was established; `None` while disconnected.
    fn connected_since(&self) -> watch::Receiver<Option<Duration>>;
}

/// Factory that connects to an SMSC. The connection is maintained until the returned client is dropped.
pub type SmscConnector = Arc<dyn Fn(&Env) -> Arc<dyn SmscClient> + Send + Sync>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_name_round_trips_and_malformed_names_are_rejected() {
        let guangdong = ProvinceId::new(44).expect("Guangdong");
        for (at, text) in [(0, 0), (1_795_437_296_789, 77), (u64::MAX, u64::MAX)] {
            let name = message_name(guangdong, LogTime(at), EffectId(text));
            assert_eq!(parse_message_name(&name), Some((guangdong, LogTime(at), EffectId(text))), "{name}");
            assert!(name.len() <= mpss_domain::sms::MESSAGE_CHARS_MAX);
        }
        for other in
            ["", "44", "44-1", "44-1-", "44-1-2-3", "44-1-g", "44-+1-2", "44-1-A", "x-1-2", "44-1-10000000000000000"]
        {
            assert_eq!(parse_message_name(other), None, "{other}");
        }
    }
}
