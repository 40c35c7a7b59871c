//! Service levels (服务质量, source §10.1), and the purchases of the last hour and day.

use mpss_values::{Day, IndicatorName, Month, ProvinceId, Timestamp, YuanSum};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A province's service levels in one month, against their targets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ServiceLevels)]
pub struct ServiceLevelsResponse {
    /// The province's code.
    pub province: ProvinceId,
    /// The calendar month in China, such as 2026-11.
    pub month: Month,
    /// Start of the measured part of the month; null if there is none.
    pub measured_from: Option<Timestamp>,
    /// End of the measured part of the month; null if there is none.
    pub measured_until: Option<Timestamp>,
    /// Replicas that did not respond. The requests that they received are missing from the purchase latency.
    pub missing_nodes: Vec<u64>,
    /// The four indicators for the month.
    pub indicators: Vec<ServiceIndicator>,
    /// The same for each day with measurements, in ascending order.
    pub days: Vec<ServiceLevelDay>,
    /// A page of the outages, longest first.
    pub outages: Vec<ServiceOutage>,
    /// The `cursor` of the next page of `outages`; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// One indicator in one period.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServiceIndicator {
    /// What is measured.
    pub name: IndicatorName,
    /// The longest duration that counts as good, in ms; null for the availability.
    pub limit_ms: Option<u64>,
    /// The share that must be good, in parts per million.
    pub target_ppm: u64,
    /// Number of events; for the availability, the measured time in ms.
    pub total: u64,
    /// Number of events within the limit; for the availability, the available time in ms.
    pub good: u64,
    /// The share that was good, in parts per million, rounded down; null if the total is 0.
    pub achieved_ppm: Option<u64>,
    /// Whether that share reaches the target; null if the total is 0.
    pub met: Option<bool>,
    /// The 99th percentile of the durations in ms, rounded up to a bound of the histogram; null without durations.
    pub p99_ms: Option<u64>,
}

/// The indicators of one day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServiceLevelDay {
    /// The day in China.
    pub day: Day,
    /// The indicators, in the same order as those of the month.
    pub indicators: Vec<ServiceIndicator>,
}

/// An interval in which no replica could accept a purchase.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServiceOutage {
    /// Its start.
    pub from: Timestamp,
    /// Its length, in ms.
    pub duration_ms: u64,
}

/// The purchases that a province took in the last hour and the last day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = RecentPurchases)]
pub struct RecentPurchasesResponse {
    /// Replicas that did not respond. The requests that they received are missing from the failures and the latency.
    pub missing_nodes: Vec<u64>,
    /// The sum of the minutes.
    pub last_hour: PurchasePeriod,
    /// The sum of the hours.
    pub last_day: PurchasePeriod,
    /// The last 60 minutes, ending with the current one.
    pub minutes: Vec<PurchasePeriod>,
    /// The last 24 hours, ending with the current one.
    pub hours: Vec<PurchasePeriod>,
}

/// The purchases that ended in one period.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PurchasePeriod {
    /// Its start.
    pub from: Timestamp,
    /// Its length so far, in ms.
    pub duration_ms: u64,
    /// Number of delivered orders.
    pub delivered: u64,
    /// Number of purchases that were refused or not delivered, and of requests that the platform could not decide.
    pub failed: u64,
    /// Amount of the delivered orders, in yuan.
    pub amount: YuanSum,
    /// The 99th percentile of the response times in ms, rounded up to a bound of the histogram; null without responses.
    pub p99_ms: Option<u64>,
}
