//! 彩票, lotteries: draws that close, bets on them, and prize payouts to the winners.

pub mod awards;
pub(crate) mod cancellation;
pub(crate) mod draws;

use serde::{Deserialize, Serialize};

use crate::base::ids::{DrawId, OrderId, ProductId, ReversalId};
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
    /// Log time from which no bet is taken.
    pub closes_at: LogTime,
}

/// A draw of a product: what is needed to cancel it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrawRecord {
    /// Log time at which it was opened: no bet is older.
    pub opened_at: LogTime,
    /// Log time from which no bet is taken.
    pub closes_at: LogTime,
    /// Its cancellation; `None` while it stands.
    pub cancelled: Option<DrawCancellation>,
}

/// Cancellation of a draw: every bet gets its money back, some at a time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrawCancellation {
    /// Its id, under which the draw's bets are worked off.
    pub id: ReversalId,
    /// Log time of it.
    pub at: LogTime,
    /// Name of whoever cancelled, as the caller gave it.
    pub by: String,
    /// The first order that has not been looked at; `None` when all were.
    pub next: Option<OrderId>,
}

/// The draws that can be cancelled, and those that were.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct DrawRecords {
    pub(crate) rows: Table<(ProductId, DrawId), DrawRecord, 32>,
    /// Those whose bets are being given back, by their cancellation.
    pub(crate) cancelling: Table<ReversalId, (ProductId, DrawId), 32>,
}

/// The draws that bets are for.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Draws {
    /// The last draw of each product that has had one.
    pub(crate) of_product: Table<ProductId, Draw, 64>,
    /// The draw of each bet, for as long as the order is kept.
    pub(crate) of_order: Table<OrderId, Draw, 32>,
}
