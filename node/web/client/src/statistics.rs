//! Business statistics (业务统计, source §9.1.2).

use std::collections::BTreeMap;

use mpss_values::{Day, ProvinceId, YuanSum};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Figures for a period, grouped by the requested dimensions. Groups in which nothing happened are omitted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Statistics)]
pub struct StatisticsResponse {
    /// First accounting day of the period.
    pub from: Day,
    /// Last accounting day of the period.
    pub to: Day,
    /// The dimensions of the rows.
    pub rows: Vec<String>,
    /// The dimensions of the columns.
    pub columns: Vec<String>,
    /// One group for each combination of a row and a column, in ascending order of keys.
    pub cells: Vec<StatisticsGroup>,
    /// One group for each row, in ascending order of keys.
    pub row_totals: Vec<StatisticsGroup>,
    /// One group for each column, in ascending order of keys.
    pub column_totals: Vec<StatisticsGroup>,
    /// The total of all cells.
    pub total: Figures,
    /// Names of the SPs and titles of the products in the keys, by id.
    pub names: BTreeMap<String, String>,
    /// Codes of the provinces whose figures are included.
    pub provinces: Vec<ProvinceId>,
    /// Codes of the provinces that did not respond. Their figures are missing from every total.
    pub missing_provinces: Vec<ProvinceId>,
    /// Whether figures of the period may be missing because journal records are lost.
    pub incomplete: bool,
    /// The ledger check of each day that has ended, for each province. It ignores the filters. Empty for a merchant.
    pub checks: Vec<LedgerCheck>,
}

/// The figures of one row, column or cell.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StatisticsGroup {
    /// One value for each dimension, those of the row first. A value is empty if it is unknown.
    pub keys: Vec<String>,
    /// The figures.
    pub figures: Figures,
}

/// The measures of the statistics. Each event counts on the day on which it happened.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Figures {
    /// Number of delivered orders.
    pub orders: u64,
    /// Number of purchases that ended without a delivery.
    pub rejected: u64,
    /// Number of units in the delivered orders.
    pub units: u64,
    /// Amount of the delivered orders, in yuan.
    pub amount: YuanSum,
    /// Amount reversed after delivery, in yuan.
    pub reversed: YuanSum,
    /// Amount refunded, in yuan.
    pub refunded: YuanSum,
    /// Prizes awarded, before tax, in yuan.
    pub prizes: YuanSum,
    /// Fees charged to SPs less fees returned, in yuan.
    pub fees: YuanSum,
    /// Distinct buyers of each day and serving province, summed. Null if the group or a filter has a dimension other
    /// than `day`, `sp`, `home` and `serving`.
    pub buyers: Option<u64>,
}

/// The comparison of one province's statistics for one day with its ledger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LedgerCheck {
    /// The province's code.
    pub province: ProvinceId,
    /// The accounting day.
    pub day: Day,
    /// Whether the net sales and the fees equal those in the ledger.
    pub equal: bool,
    /// Amount less reversals and refunds according to the statistics, in yuan.
    pub net: YuanSum,
    /// The same according to the ledger; null if that record is lost.
    pub ledger_net: Option<YuanSum>,
    /// Fees according to the statistics, in yuan.
    pub fees: YuanSum,
    /// The same according to the ledger; null if that record is lost.
    pub ledger_fees: Option<YuanSum>,
}

/// The progress of one replica's statistics. Digests are SHA-256, in hexadecimal.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = StatisticsStatus)]
pub struct StatisticsStatusResponse {
    /// The replica's number.
    pub node: u64,
    /// Number of batches of figures that it has read from its journal.
    pub batches_read: u64,
    /// Number of batches in the journal.
    pub batches: u64,
    /// The last day that it has stored; null before the first.
    pub stored_until: Option<Day>,
    /// Digest of the stored days; the same on every replica with the same `stored_until`.
    pub stored_digest: Option<String>,
    /// Digest of all figures, which changes with every purchase; null while batches remain to be read.
    pub digest: Option<String>,
}
