//! Lotteries (彩票): draws, bets and prize payouts.

pub mod awards;
pub(crate) mod cancellation;
pub(crate) mod draws;

use serde::{Deserialize, Serialize};

use crate::base::ids::{DrawId, OrderId, ProductId, ReversalId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::LogTime;

/// Draws, bets and awards.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct LotteryRows {
    pub(crate) draws: Draws,
    pub(crate) draw_records: DrawRecords,
    pub(crate) awards: awards::Awards,
    /// For each lottery, the log time of the last award for a bet without a draw.
    pub(crate) awarded: Table<ProductId, LogTime, 32>,
}

/// A draw of a lottery.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Draw {
    /// Draw number; issued by the SP.
    pub id: DrawId,
    /// Log time from which bets are refused.
    pub closes_at: LogTime,
}

/// The data needed to cancel a draw.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrawRecord {
    /// Log time at which the draw was opened; none of its bets is older.
    pub opened_at: LogTime,
    /// Log time from which bets are refused.
    pub closes_at: LogTime,
    /// The sum of all bets, including unpaid and returned ones, in fen. A cancellation refunds at most this.
    pub stakes: Money,
    /// The draw's cancellation, if any.
    pub cancelled: Option<DrawCancellation>,
}

/// Cancellation of a draw, which returns all stakes in batches.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrawCancellation {
    /// Id of the cancellation, used by its timer.
    pub id: ReversalId,
    /// Log time of the cancellation.
    pub at: LogTime,
    /// Name of the authenticated actor who cancelled the draw.
    pub by: String,
    /// The next order to scan; `None` when the scan is complete.
    pub next: Option<OrderId>,
    pub(crate) retry: CancellationRetry,
}

/// The progress of a cancellation with evicted bets that are not recalled.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CancellationRetry {
    /// Number of consecutive firings without progress.
    stalls: u8,
    /// The bet at which the next pass starts.
    first_skipped: Option<OrderId>,
    /// `true` between two passes.
    is_paused: bool,
}

/// Tables of draw records.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct DrawRecords {
    pub(crate) rows: Table<(ProductId, DrawId), DrawRecord, 32>,
    /// Draws whose stakes are being returned, by cancellation id.
    pub(crate) cancelling: Table<ReversalId, (ProductId, DrawId), 32>,
}

/// The draws of products and of bets.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Draws {
    /// The most recent draw of each product.
    pub(crate) of_product: Table<ProductId, Draw, 64>,
    /// The draw of each bet in memory.
    pub(crate) of_order: Table<OrderId, Draw, 32>,
}
