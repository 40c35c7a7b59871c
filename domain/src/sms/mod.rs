//! SMS (短信): submission, delivery receipts and delivery status (source §5.4: the subscriber is notified of every
//! account change).
//!
//! ```text
//!  effect ─Submitting─▶ submitted ──response──▶ accepted ──receipt──▶ delivered │ failed
//!    │  ▲                 │
//!    │  └───NotAccepted───┤ certainly not at the SMSC
//!    │                    ├──receipt──▶ accepted: the response was lost
//!    │                    └──timeout──▶ unknown: not resent
//!    └─ expired ─▶ superseded
//! ```
//!
//! A long SMS is split into parts, each a separate message at the SMSC. A part is logged as submitted before
//! transmission, and at most one part per number is in flight, so that a receipt with an unknown message id can be
//! attributed to it. The effect, which holds the content, stays in the outbox while any part remains to be sent.
//!
//! For an SMSC without receipts (JSON over HTTP), [`crate::Command::AcknowledgeEffects`] records the submission: the SMS
//! is counted as sent and has no delivery record. [`inbound`] deduplicates SMS from subscribers, and [`from_sp`]
//! handles SMS from SPs.

pub mod arrival;
pub mod automatic_limits;
pub(crate) mod backlog;
pub(crate) mod check;
pub mod corporate_customers;
pub mod disputes;
pub(crate) mod formats;
pub mod from_sp;
pub mod identity;
pub mod inbound;
pub mod keyword;
pub(crate) mod late;
pub mod members;
pub mod merchants;
pub(crate) mod notify;
pub(crate) mod parts;
pub mod payers;
pub(crate) mod queries;
pub mod receipt;
pub(crate) mod record;
pub mod recovery;
pub mod reply;
pub(crate) mod retention;
pub mod templates;
#[cfg(test)]
mod tests;
mod topic;
pub mod upp_wallet;
pub mod work_orders;

use serde::{Deserialize, Serialize};

use crate::accounts::Language;
use crate::base::ids::{EffectId, Msisdn, SpId};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::LogTime;

/// Maximum number of parts of one SMS.
pub const PARTS_MAX: u8 = 10;

/// Maximum length of the sender's signature (签名), in UTF-16 code units.
pub const SIGNATURE_CHARS_MAX: usize = 20;

/// Maximum stored length of an SMSC's message id or failure reason, in characters. SMPP allows 64 for an id.
pub const MESSAGE_CHARS_MAX: usize = 64;

named_enum! {
    /// Delivery status of an SMS.
    SmsStatus {
        /// The SMSC has not accepted all parts yet.
        Sending "sending",
        /// Accepted by the SMSC; no receipt yet.
        Sent "sent",
        /// Delivered to the handset. Final.
        Delivered "delivered",
        /// Not delivered, for the reason in the SMSC's response or receipt. Final.
        Failed "failed",
        /// Expired before submission and not sent. Final.
        Superseded "superseded",
        /// Delivery unknown. Final, unless a late receipt arrives.
        Unknown "unknown",
    }
}

impl SmsStatus {
    /// Returns `true` if no further submission or receipt is expected.
    #[must_use]
    pub const fn is_final(self) -> bool {
        !matches!(self, Self::Sending | Self::Sent)
    }
}

named_enum! {
    /// The topic of an SMS. It reveals no amount, code or password.
    SmsTopic {
        /// A purchase was paid.
        Payment "payment",
        /// Money was returned, or a hold released.
        Refund "refund",
        /// The result of a top-up.
        TopUp "top_up",
        /// A transfer was sent, received or returned.
        Transfer "transfer",
        /// A lottery prize.
        Prize "prize",
        /// An order was shipped.
        Shipment "shipment",
        /// A request to confirm a purchase.
        Confirmation "confirmation",
        /// A code for opening an account or binding a card.
        Code "code",
        /// A loss report, or a lock or reset of the payment password.
        Security "security",
        /// A work order or a dispute.
        Service "service",
        /// The reply to an SMS command.
        Reply "reply",
        /// A message from an SP.
        Merchant "merchant",
        /// Any other change of an account.
        Account "account",
    }
}

/// Delivery status of one part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PartStatus {
    /// Not submitted, or certainly not accepted by the SMSC.
    Waiting,
    /// Submitted at this log time; no response yet.
    Submitted(LogTime),
    /// Accepted by the SMSC, which last confirmed it at this log time.
    Accepted(LogTime),
    /// Delivered to the handset.
    Delivered,
    /// Delivery failed permanently.
    Failed,
    /// Delivery unknown.
    Unknown,
}

/// One part of an SMS.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// Its delivery status.
    pub status: PartStatus,
    /// Message id issued by the SMSC; `None` until it is known.
    pub message: Option<String>,
}

/// Delivery record of an SMS sent through an SMSC that supports receipts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SmsRecord {
    /// The effect that sends it.
    pub id: EffectId,
    /// The recipient's number.
    pub to: Msisdn,
    /// Log time at which the SMS was queued.
    pub at: LogTime,
    /// Its parts, in order.
    pub parts: Vec<Part>,
    /// Delivery status of the whole SMS.
    pub status: SmsStatus,
    /// The SMSC's reason for a failure.
    pub reason: Option<String>,
    /// Log time at which it became final; `None` until then.
    pub final_at: Option<LogTime>,
    /// Number of submissions, across all parts.
    pub attempts: u32,
    /// Its topic. The text is not kept.
    pub topic: SmsTopic,
}

/// Number of SMS by delivery status, including pruned ones.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SmsTotals {
    pub(crate) by_status: [u64; 6],
    /// Number of receipts that matched no SMS.
    pub unmatched: u64,
}

impl SmsTotals {
    /// Returns the number of SMS with this status.
    #[must_use]
    pub const fn of(&self, status: SmsStatus) -> u64 {
        self.by_status[status as usize]
    }
}

/// Tables of SMS delivery records and inbound SMS.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct SmsRows {
    pub(crate) rows: Table<EffectId, SmsRecord, 64>,
    /// Index by the recipient's number.
    pub(crate) by_msisdn: Table<(Msisdn, EffectId), (), 128>,
    /// For each number, the part that is submitted and awaits a response.
    pub(crate) submitted: Table<Msisdn, (EffectId, u8), 64>,
    /// Parts with status unknown and no message id.
    pub(crate) doubtful: Table<(Msisdn, EffectId, u8), (), 64>,
    /// Parts by the digest of their message id.
    pub(crate) messages: Table<u64, (EffectId, u8), 128>,
    /// Parts that await a receipt, by the log time of the SMSC's last confirmation.
    pub(crate) awaited: Table<(LogTime, EffectId, u8), (), 128>,
    /// The newest final records, by the log time at which they became final.
    pub(crate) by_final_time: Table<(LogTime, EffectId), (), 128>,
    /// Older final records that are still needed, by the log time at which they became final.
    pub(crate) kept: Table<(LogTime, EffectId), (), 128>,
    /// Parts that await a receipt and whose record was removed to save memory.
    pub(crate) late: Table<LateKey, LatePart, 128>,
    /// For each number, the purchases that a full outbox has kept from being notified.
    pub(crate) merged: Table<Msisdn, MergedPurchases, 64>,
    /// The number whose summary was queued last.
    pub(crate) last_summary: Option<Msisdn>,
    pub(crate) totals: SmsTotals,
    pub(crate) inbound: InboundRows,
}

/// Purchases of one subscriber that one SMS will report.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct MergedPurchases {
    /// Log time of the first purchase.
    pub(crate) since: LogTime,
    pub(crate) count: u32,
    pub(crate) total: Money,
    pub(crate) language: Language,
}

/// The period in which a part lost its record, its recipient, and the fingerprint of its message id.
pub(crate) type LateKey = (u32, Msisdn, u32);

/// The fields from which a receipt rebuilds a removed delivery record.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct LatePart {
    pub(crate) id: EffectId,
    pub(crate) at: LogTime,
    pub(crate) attempts: u32,
    pub(crate) topic: SmsTopic,
    /// Whether the SMS has several parts.
    pub(crate) is_split: bool,
}

/// Returns the digest of an SMSC message id.
pub(crate) fn digest_of_message(message: &str) -> u64 {
    xxhash_rust::xxh3::xxh3_64(message.as_bytes())
}

/// Returns the SMPP `user_message_reference` of a part, which changes with each submission. Some SMSCs echo it in the
/// receipt.
#[must_use]
pub fn reference_of(sms: EffectId, part: u8, attempts: u32) -> u16 {
    let position = sms.0.wrapping_mul(u64::from(PARTS_MAX)).wrapping_add(u64::from(part));
    let mixed = position
        .wrapping_mul(0x9e37_79b9_7f4a_7c15)
        .wrapping_add(u64::from(attempts))
        .wrapping_mul(0xbf58_476d_1ce4_e5b9);
    u16::try_from(mixed >> 48).expect("16 bits are left")
}

/// Command from an SP to send an SMS to subscribers (下行).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SendSms {
    /// The SP that sends it.
    pub sp: SpId,
    /// The recipients' numbers: 1 to [`from_sp::SP_NUMBERS_MAX`], without duplicates.
    pub to: Vec<Msisdn>,
    /// The content: 1 to [`from_sp::SP_MESSAGE_CHARS_MAX`] UTF-16 code units.
    pub content: String,
}

/// The SMS queued for an SP's request, one per recipient.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SmsAccepted {
    /// The SP that sends them.
    pub sp: SpId,
    /// Id of the first SMS; the ids are consecutive.
    pub first: EffectId,
    /// The recipients' numbers, in the order of the ids.
    pub to: Vec<Msisdn>,
}

impl SmsAccepted {
    /// Returns the id and recipient of each SMS.
    pub fn messages(&self) -> impl Iterator<Item = (EffectId, Msisdn)> {
        (self.first.0..).map(EffectId).zip(self.to.iter().copied())
    }
}

/// The first 16 bytes of a keyed digest of an inbound SMS, computed before proposal. The content may contain a password
/// and is never logged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct InboundDigest(pub u128);

/// Recent inbound SMS, for deduplication.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct InboundRows {
    /// Log time and sequence number of each message.
    pub(crate) rows: Table<(Msisdn, InboundDigest), (LogTime, u64), 64>,
    /// Index by log time.
    pub(crate) by_time: Table<(LogTime, Msisdn, InboundDigest), (), 128>,
    /// Sequence number of the most recent message.
    pub(crate) last: u64,
}

/// A status change of one part of an SMS.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SmsUpdate {
    /// Effect id of the SMS.
    pub sms: EffectId,
    /// Index of the part, counting from 0.
    pub part: u8,
    /// The change.
    pub update: PartUpdate,
}

/// A status change of a part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PartUpdate {
    /// About to be submitted; logged before transmission.
    Submitting {
        /// Number of parts of the SMS.
        parts: u8,
    },
    /// Accepted by the SMSC.
    Accepted {
        /// Message id issued by the SMSC.
        message: String,
    },
    /// Certainly not accepted by the SMSC; the part may be resent.
    NotAccepted,
    /// Permanently refused by the SMSC.
    Refused {
        /// The SMSC's reason.
        reason: String,
    },
    /// No response or receipt by the deadline; the part is not resent.
    Unknown,
}
