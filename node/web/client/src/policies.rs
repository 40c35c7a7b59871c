//! The account policy and the accounting policy.

use std::collections::BTreeMap;

use mpss_values::{Day, Fen, Input, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The account policy of a province.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Policy)]
pub struct PolicyDocument {
    /// The policy version. Must increase with each change.
    pub version: u32,
    /// Limits by account kind.
    pub limits: LimitsByKind,
    /// Number of wrong passwords in one day that locks the password.
    #[schema(minimum = 1, maximum = 100)]
    pub password_failures_max: u8,
    /// Time after a payment during which it can be reversed, in ms, 1 to 316224000000.
    #[schema(minimum = 1, maximum = 316224000000_u64)]
    pub reversal_window_ms: u64,
    /// Time for which the response to an idempotency key is replayed, in ms, 1 to 316224000000.
    #[schema(minimum = 1, maximum = 316224000000_u64)]
    pub duplicate_window_ms: u64,
    /// Retention of final records, in ms, 1 to 316224000000.
    #[schema(minimum = 1, maximum = 316224000000_u64)]
    pub retention_ms: u64,
    /// Time after which a payment without a response is retried in the background, in ms, 1 to 316224000000.
    #[schema(minimum = 1, maximum = 316224000000_u64)]
    pub payment_takeover_ms: u64,
    /// Time after which a payment with an unknown outcome is reversed, in ms, 1 to 316224000000.
    #[schema(minimum = 1, maximum = 316224000000_u64)]
    pub payment_timeout_ms: u64,
    /// Most that one subscriber's closed wallets pay to a bank card or phone bill within 30 days, in yuan; may be zero.
    pub closing_refund_max: Input<Yuan>,
}

/// Limits by account kind.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LimitsByKind)]
pub struct LimitsByKind {
    /// Limits of communication accounts.
    pub communication: LimitsByTier,
    /// Limits of virtual accounts.
    #[serde(rename = "virtual")]
    pub stored_value: LimitsByTier,
    /// Limits of bank accounts.
    pub bank: LimitsByTier,
}

/// Limits by real-name tier.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LimitsByTier)]
pub struct LimitsByTier {
    /// Limits if only the phone number is known.
    pub anonymous: LimitsDocument,
    /// Limits if the operator knows the real name.
    pub basic: LimitsDocument,
    /// Limits after an identity check in person.
    pub full: LimitsDocument,
}

/// The limits of one account kind and tier, in yuan.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Limits)]
pub struct LimitsDocument {
    /// The maximum and default limit per payment.
    pub per_payment: Input<Yuan>,
    /// The maximum and default limit per day.
    pub daily: Input<Yuan>,
    /// The maximum balance. Applies to virtual accounts.
    pub balance: Input<Yuan>,
}

/// CDR file limits, bank working days and clearing limits. Omitted fields keep their values.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AccountingPolicy, example = json!({"records_max": 500, "holidays": ["2027-01-01"]}))]
pub struct AccountingPolicyDocument {
    /// Version, which increases with each change. If it is omitted or the current one, the next is used; an older one
    /// is refused.
    pub version: Option<u64>,
    /// Maximum number of records in a CDR file, 1 to 20000.
    #[schema(minimum = 1, maximum = 20000)]
    pub records_max: Option<u32>,
    /// Maximum size of a CDR file in bytes, counting 512 for each record.
    pub bytes_max: Option<u64>,
    /// Time from its first record after which a CDR file is closed, in ms; 1000 to 31622400000.
    #[schema(minimum = 1000, maximum = 31622400000_u64)]
    pub open_ms_max: Option<u64>,
    /// Time without a record after which an empty file is created, in ms; 1000 to 31622400000. With null, only a day
    /// without records gets one.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1000, maximum = 31622400000_u64, value_type = Option<u64>)]
    pub empty_every_open_ms: Option<Option<u64>>,
    /// Dates from Monday to Friday on which banks do not work.
    pub holidays: Option<Vec<Input<Day>>>,
    /// Saturdays and Sundays on which banks work (调休).
    pub working_days: Option<Vec<Input<Day>>>,
    /// The most that a merchant may owe through its own refunds and reversals, in fen.
    pub sp_exposure_limit_fen: Option<Fen>,
    /// The most that an agent may owe, in days of its daily cash limit; 1 to 366.
    #[schema(minimum = 1, maximum = 366)]
    pub agent_exposure_days: Option<u16>,
    /// The most that another province may owe before it gets no new credit, in fen.
    pub province_exposure_limit_fen: Option<Fen>,
    /// Time on the next day after which the national platform nets without the provinces that have not reported.
    #[schema(pattern = "^([01][0-9]|2[0-3]):[0-5][0-9]$", example = "06:00")]
    pub positions_due: Option<String>,
    /// The account that payouts are made from.
    pub custody_account: Option<CustodyAccountDocument>,
    /// The accounts of the counterparties `custody:NAME`, by a name of up to 12 lower-case letters and digits. At most
    /// 16, with different numbers.
    pub additional_custody_accounts: Option<BTreeMap<String, CustodyAccountDocument>>,
    /// Rate of the VAT that fees include, in parts per million; 0 to 1000000.
    #[schema(minimum = 0, maximum = 1000000)]
    pub vat_ppm: Option<u32>,
    /// Whether the last cut of a month posts the output VAT in that month's fees.
    pub accrue_vat: Option<bool>,
    /// Whether the last cut of a year closes income and expenses to retained earnings.
    pub close_year: Option<bool>,
    /// The company's legal name on invoices; if empty, the holder of the custody account.
    pub invoice_name: Option<String>,
    /// The company's taxpayer number (纳税人识别号); may be empty.
    #[schema(pattern = "^[0-9A-Za-z]{0,32}$")]
    pub tax_id: Option<String>,
}

/// The custody account, as named in payout files.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CustodyAccount)]
pub struct CustodyAccountDocument {
    /// Account holder.
    pub name: String,
    /// The bank's 12-digit CNAPS code, its BIC, or its name.
    pub bank: String,
    /// Account number.
    pub number: String,
}

/// Deserializes a field so that `null` differs from an omitted field.
///
/// # Errors
/// Returns an error if the field is not a `T`.
pub fn present<'de, D: serde::Deserializer<'de>, T: Deserialize<'de>>(field: D) -> Result<Option<T>, D::Error> {
    T::deserialize(field).map(Some)
}
