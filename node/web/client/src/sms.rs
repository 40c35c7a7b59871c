//! Delivery status of SMS.

use mpss_values::{PhoneNumber, SmsPartStatus, SmsStatus, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Delivery status of SMS.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SmsList)]
pub struct SmsListResponse {
    /// Number of SMS by delivery status, in this province. Only for staff.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = SmsTotals, required = false)]
    pub totals: Option<SmsTotals>,
    /// A page of the SMS to the requested number, oldest first, without their content.
    pub sms: Vec<SmsDelivery>,
    /// The `cursor` of the next page, which has older SMS; absent on the last page. A page that has a cursor may be short or empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Position in the province's log at which this was read.
    pub log_index: u64,
}

/// Number of SMS by delivery status, including pruned ones.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SmsTotals)]
pub struct SmsTotals {
    /// Queued and not yet submitted to an SMSC.
    pub waiting: u64,
    /// Partly submitted, or submitted without a response.
    pub sending: u64,
    /// Accepted by the SMSC. Final if the SMSC sends no receipts.
    pub sent: u64,
    /// Delivered to the handset.
    pub delivered: u64,
    /// Not delivered.
    pub failed: u64,
    /// Obsolete before submission, and not sent.
    pub superseded: u64,
    /// Outcome unknown.
    pub unknown: u64,
    /// Delivery receipts that match no SMS.
    pub unmatched_receipts: u64,
}

/// Delivery status of one SMS.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Sms)]
pub struct SmsDelivery {
    /// Province and outbox sequence number.
    #[schema(example = "44-1234")]
    pub sms_id: String,
    /// Recipient's number.
    pub msisdn: PhoneNumber,
    /// Delivery status of an SMS.
    pub status: SmsStatus,
    /// Time at which the SMS was queued.
    pub at: Timestamp,
    /// When it reached a final status; absent before.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub final_at: Option<Timestamp>,
    /// Reason for the failure, as reported by the SMSC.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "UNDELIV 069")]
    pub reason: Option<String>,
    /// Number of submissions to the SMSC.
    pub attempts: u32,
    /// Parts of the SMS at the SMSC.
    pub messages: Vec<SmsPart>,
}

/// One message at the SMSC: an SMS, or a part of a long one.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SmsPart)]
pub struct SmsPart {
    /// The SMSC's message id, once it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "0f3a9c")]
    pub message_id: Option<String>,
    /// Delivery status of one part of an SMS.
    pub status: SmsPartStatus,
}
