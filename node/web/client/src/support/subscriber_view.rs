//! Types for the overview of a subscriber and for recent and rejected purchases.

use mpss_values::{
    AccountId, AccountKind, AccountStatus, Channel, FreezeOrigin, Language, OrderId, OrderStatus, PhoneNumber,
    ProvinceId, SmsStatus, SmsTopic, Tier, Timestamp, Yuan,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::why::Explanation;
use crate::Request;

/// A subscriber's accounts, locks and SMS, as the home province has them.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SubscriberOverview {
    /// The subscriber's number.
    pub msisdn: PhoneNumber,
    /// The home province.
    pub home_province: ProvinceId,
    /// Nationally unique customer code.
    pub customer_code: String,
    /// Real-name tier.
    pub tier: Tier,
    /// Language of the subscriber's SMS.
    pub language: Language,
    /// End of the lock after too many wrong payment passwords, while it lasts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password_locked_until: Option<Timestamp>,
    /// Number of wrong payment passwords today that count towards a lock.
    pub password_failures: u8,
    /// Number of wrong payment passwords in one day that causes a lock.
    pub password_failures_max: u8,
    /// Whether the SIM was replaced so recently that a reply by SMS cannot confirm a purchase.
    pub has_new_sim: bool,
    /// Time of the loss report, unless it was lifted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss_reported_at: Option<Timestamp>,
    /// End of the restrictions after a password reset or unlock, while they last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restricted_until: Option<Timestamp>,
    /// The newest account of each kind, the default account first.
    pub accounts: Vec<AccountOverview>,
    /// The newest SMS, newest first; at most 20.
    pub sms: Vec<SmsOverview>,
    /// Position in the home province's log.
    pub log_index: u64,
}

/// An account, with the limits that apply to it now.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AccountOverview {
    /// Id of the account.
    pub account_id: AccountId,
    /// Kind of account.
    pub kind: AccountKind,
    /// Status of an account.
    pub status: AccountStatus,
    /// Whether the account pays if a purchase names none.
    pub is_default: bool,
    /// Last four digits of a bank account's card.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "6243")]
    pub card_last_four: Option<String>,
    /// Available balance of a wallet, in yuan. Absent if the UPP keeps the wallet and has not responded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub balance: Option<Yuan>,
    /// Amount on hold in a wallet that this platform keeps, in yuan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held: Option<Yuan>,
    /// Limit for one payment, in yuan: the subscriber's own, or the tier's maximum if that is lower.
    pub per_payment_limit: Yuan,
    /// Daily limit in yuan: the subscriber's own, or the tier's maximum if that is lower.
    pub daily_limit: Yuan,
    /// Part of the daily limit that is used today, in yuan.
    pub used_today: Yuan,
    /// Daily limit for bills, which are counted separately, in yuan.
    pub bill_daily_limit: Yuan,
    /// Amount of the bills paid today, in yuan.
    pub bills_today: Yuan,
    /// The largest purchase that this platform would accept now, in yuan. A bank, the ISMP or the UPP may decline it.
    pub payable: Yuan,
    /// The party that has frozen the account.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub frozen_by: Option<FreezeOrigin>,
    /// Name of the staff user or additional bank that has frozen it; only in responses to staff.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub frozen_by_name: Option<String>,
    /// Time at which the account is unfrozen automatically, if set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub frozen_until: Option<Timestamp>,
    /// The rule that would refuse a purchase of the requested amount now, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Explanation, required = false)]
    pub refusal: Option<Explanation>,
}

/// The topic and delivery status of an SMS. Its text is never returned.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SmsOverview {
    /// When the SMS was queued.
    pub at: Timestamp,
    /// Subject of an SMS.
    pub topic: SmsTopic,
    /// Delivery status of an SMS.
    pub status: SmsStatus,
    /// The SMSC's reason for a failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A purchase in any status, with or without an order.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RecentPurchase {
    /// When the purchase was made.
    pub at: Timestamp,
    /// Id of the order. Absent if the purchase was refused without one, and for an order of the UPP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order_id: Option<OrderId>,
    /// The serving province; `00` for the national platform.
    pub serving_province: ProvinceId,
    /// The status of the order. Without an order or a `title`, the status as far as the home province knows it.
    pub status: OrderStatus,
    /// Whether the purchase was made at the UPP.
    pub at_upp: bool,
    /// Present and `true` for a refused transfer, which has no order or product.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_transfer: bool,
    /// Title of the product, which only the serving province knows.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "游戏点卡")]
    pub title: Option<String>,
    /// The SP's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_name: Option<String>,
    /// Number of units.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quantity: Option<u32>,
    /// Amount in yuan. Absent if the product does not exist.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub amount: Option<Yuan>,
    /// The kind of the paying account.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account_kind: Option<AccountKind>,
    /// Sales channel.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub channel: Option<Channel>,
    /// The reason, if the purchase ended before it was paid. `GET /v1/orders/{id}/why` explains every order.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Explanation, required = false)]
    pub explanation: Option<Explanation>,
}

/// The recent purchases of a number.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SubscriberPurchases {
    /// Newest first: at most 15 that ended unpaid, and 15 others.
    pub purchases: Vec<RecentPurchase>,
    /// The time since which the number has had its current owner, if it has had another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owned_since: Option<Timestamp>,
    /// The provinces that were asked and have not answered.
    pub missing_provinces: Vec<ProvinceId>,
    /// Whether a lost journal record may hide purchases.
    pub incomplete: bool,
}

/// A province's record of a purchase that ended before it was paid.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RejectedPurchase {
    /// The purchase, with its explanation.
    pub purchase: RecentPurchase,
    /// The province that has the record. The serving and the home province of an order may each have one.
    pub recorded_in: ProvinceId,
    /// The error code.
    #[schema(example = "daily_limit_exceeded")]
    pub code: String,
    /// The buyer's province at the time, if it was reported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub location: Option<ProvinceId>,
    /// The version of the recording province's policy.
    pub policy_version: u32,
    /// For staff: the key or table of the policy that decided the rejection, or else the error code.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "accounts.limits.virtual.basic.daily")]
    pub rule: Option<String>,
    /// The limit or available balance that refused the purchase, in yuan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<Yuan>,
    /// For a daily limit, the amount that was used already, in yuan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub used: Option<Yuan>,
}

/// The rejected purchases of a number in the last 30 days.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RejectedPurchases {
    /// Newest first; at most 20 from each province.
    pub rejections: Vec<RejectedPurchase>,
    /// The time since which the number has had its current owner, if it has had another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owned_since: Option<Timestamp>,
    /// The provinces that were asked and have not answered.
    pub missing_provinces: Vec<ProvinceId>,
}

/// Gets the overview of a subscriber.
pub fn overview(msisdn: &str) -> Request<SubscriberOverview> {
    Request::at("GET", &["subscribers", msisdn, "overview"])
}

/// Lists the recent purchases of a number that the asked province knows; with `everywhere=true`, those in all provinces.
pub fn purchases(msisdn: &str) -> Request<SubscriberPurchases> {
    Request::at("GET", &["subscribers", msisdn, "purchases"])
}

/// Lists the rejections of a number in the asked province; with `everywhere=true`, those in all provinces.
pub fn rejections(msisdn: &str) -> Request<RejectedPurchases> {
    Request::at("GET", &["subscribers", msisdn, "rejections"])
}
