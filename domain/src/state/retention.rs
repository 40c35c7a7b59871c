//! Pruning state. Duplicates of ids older than the retention period cannot be detected.

use serde::{Deserialize, Serialize};

use crate::base::ids::{BindingId, DisputeId, DrawId, OrderId, ProductId, SpApplicationId};
use crate::base::table::Table;
use crate::base::time::{DAY_MS, LogTime};

/// Extra retention, in ms, of rows that other provinces can still refer to, so that a refund that was stored and
/// forwarded finds its payment.
pub(crate) const FORWARDING_MS: u64 = 30 * DAY_MS;

/// A row whose retention does not follow from its position in its table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Expiring {
    /// The transaction with this key, which a cursor has passed.
    Transaction(u64),
    /// A binding that has ended.
    Binding(BindingId),
    /// A rejected application.
    SpApplication(SpApplicationId),
    Draw(ProductId, DrawId),
    FollowedDispute(OrderId, DisputeId),
}

/// The progress of pruning.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Retention {
    /// The watermark: transactions issued before this time may have been pruned.
    pub(crate) pruned_before: LogTime,
    /// Earliest log time of the next round.
    pub(crate) due: LogTime,
    /// The bits of the first order id that has not been examined.
    pub(crate) next_order: u64,
    /// The first key whose money has not been examined.
    pub(crate) next_transaction: u64,
    /// Rows by the start of their retention. The start, unlike the end, stays right if the policy changes.
    pub(crate) expiring: Table<(LogTime, Expiring), (), 64>,
}

impl Retention {
    /// Has `row` examined when the watermark passes `since`.
    pub(crate) fn schedule(&mut self, since: LogTime, row: Expiring) {
        self.expiring.insert((since, row), ());
    }
}
