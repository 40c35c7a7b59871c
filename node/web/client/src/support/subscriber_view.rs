//! Types for the overview of a subscriber and for recent and rejected purchases.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::why::Explanation;
use crate::Request;

/// A subscriber's accounts, locks and SMS, as the home province has them.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SubscriberOverview {
    /// The subscriber's number.
    #[schema(example = "18912345678")]
    pub msisdn: String,
    /// The home province.
    #[schema(example = "44")]
    pub home_province: String,
    /// Nationally unique customer code.
    pub customer_code: String,
    /// Real-name tier: `anonymous`, `basic` or `full`.
    #[schema(example = "basic")]
    pub tier: String,
    /// Language of the subscriber's SMS: `zh` or `en`.
    #[schema(example = "zh")]
    pub language: String,
    /// End of the lock after too many wrong payment passwords, while it lasts.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub password_locked_until: Option<String>,
    /// Number of wrong payment passwords today that count towards a lock.
    pub password_failures: u8,
    /// Number of wrong payment passwords in one day that causes a lock.
    pub password_failures_max: u8,
    /// Whether the SIM was replaced so recently that a reply by SMS cannot confirm a purchase.
    pub has_new_sim: bool,
    /// Time of the loss report, unless it was lifted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub loss_reported_at: Option<String>,
    /// End of the restrictions after a password reset or unlock, while they last.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub restricted_until: Option<String>,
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
    #[schema(example = "A20260101120000000-44-00001")]
    pub account_id: String,
    /// `virtual`, `communication` or `bank`.
    #[schema(example = "virtual")]
    pub kind: String,
    /// `pending`, `active`, `frozen` or `closed`.
    #[schema(example = "active")]
    pub status: String,
    /// Whether the account pays if a purchase names none.
    pub is_default: bool,
    /// Last four digits of a bank account's card.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "6243")]
    pub card_last_four: Option<String>,
    /// Available balance of a wallet, in yuan. Absent if the UPP keeps the wallet and has not responded.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "100.00")]
    pub balance: Option<String>,
    /// Amount on hold in a wallet that this platform keeps, in yuan.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "0.00")]
    pub held: Option<String>,
    /// Limit for one payment, in yuan: the subscriber's own, or the tier's maximum if that is lower.
    #[schema(example = "1000.00")]
    pub per_payment_limit: String,
    /// Daily limit in yuan: the subscriber's own, or the tier's maximum if that is lower.
    #[schema(example = "5000.00")]
    pub daily_limit: String,
    /// Part of the daily limit that is used today, in yuan.
    #[schema(example = "0.00")]
    pub used_today: String,
    /// Daily limit for bills, which are counted separately, in yuan.
    #[schema(example = "10000.00")]
    pub bill_daily_limit: String,
    /// Amount of the bills paid today, in yuan.
    #[schema(example = "0.00")]
    pub bills_today: String,
    /// The largest purchase that this platform would accept now, in yuan. A bank, the ISMP or the UPP may decline it.
    #[schema(example = "100.00")]
    pub payable: String,
    /// The party that has frozen the account: `subscriber`, `bank`, `staff` or `loss_report`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "bank")]
    pub frozen_by: Option<String>,
    /// Name of the staff user or additional bank that has frozen it; only in responses to staff.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub frozen_by_name: Option<String>,
    /// Time at which the account is unfrozen automatically, if set.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub frozen_until: Option<String>,
    /// The rule that would refuse a purchase of the requested amount now, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Explanation, required = false)]
    pub refusal: Option<Explanation>,
}

/// The topic and delivery status of an SMS. Its text is never returned.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SmsOverview {
    /// When the SMS was queued.
    #[schema(format = DateTime)]
    pub at: String,
    /// `payment`, `refund`, `top_up`, `transfer`, `prize`, `shipment`, `confirmation`, `code`, `security`, `service`,
    /// `reply`, `merchant` or `account`.
    #[schema(example = "payment")]
    pub topic: String,
    /// `waiting`, `sending`, `sent`, `delivered`, `failed`, `superseded` or `unknown`.
    #[schema(example = "delivered")]
    pub status: String,
    /// The SMSC's reason for a failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A purchase in any status, with or without an order.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RecentPurchase {
    /// When the purchase was made.
    #[schema(format = DateTime)]
    pub at: String,
    /// Id of the order. Absent if the purchase was refused without one, and for an order of the UPP.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "O20260101120000000-44-00001")]
    pub order_id: Option<String>,
    /// The serving province; `00` for the national platform.
    #[schema(example = "44")]
    pub serving_province: String,
    /// The status of the order. Without an order or a `title`, the status as far as the home province knows it.
    #[schema(example = "declined")]
    pub status: String,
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
    #[schema(example = "60.00")]
    pub amount: Option<String>,
    /// The kind of the paying account.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "virtual")]
    pub account_kind: Option<String>,
    /// Sales channel.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "app")]
    pub channel: Option<String>,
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
    #[schema(format = DateTime)]
    pub owned_since: Option<String>,
    /// The provinces that were asked and have not answered.
    pub missing_provinces: Vec<String>,
    /// Whether a lost journal record may hide purchases.
    pub incomplete: bool,
}

/// A province's record of a purchase that ended before it was paid.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RejectedPurchase {
    /// The purchase, with its explanation.
    pub purchase: RecentPurchase,
    /// The province that has the record. The serving and the home province of an order may each have one.
    #[schema(example = "44")]
    pub recorded_in: String,
    /// The error code.
    #[schema(example = "daily_limit_exceeded")]
    pub code: String,
    /// The buyer's province at the time, if it was reported.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "44")]
    pub location: Option<String>,
    /// The version of the recording province's policy.
    pub policy_version: u32,
    /// For staff: the key or table of the policy that decided the rejection, or else the error code.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "accounts.limits.virtual.basic.daily")]
    pub rule: Option<String>,
    /// The limit or available balance that refused the purchase, in yuan.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "500.00")]
    pub limit: Option<String>,
    /// For a daily limit, the amount that was used already, in yuan.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "480.00")]
    pub used: Option<String>,
}

/// The rejected purchases of a number in the last 30 days.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RejectedPurchases {
    /// Newest first; at most 20 from each province.
    pub rejections: Vec<RejectedPurchase>,
    /// The time since which the number has had its current owner, if it has had another.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub owned_since: Option<String>,
    /// The provinces that were asked and have not answered.
    pub missing_provinces: Vec<String>,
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
