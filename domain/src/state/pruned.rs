//! Retention checks, which keep a pruned id from being treated as new.

use crate::base::ids::OrderId;
use crate::base::time::LogTime;
use crate::orders::Order;
use crate::state::State;

impl State {
    /// Returns `true` if an id issued at `issued_at` is past retention, so that a duplicate might go undetected.
    pub(crate) fn is_too_old(&self, issued_at: LogTime) -> bool {
        self.now.ms_since(issued_at) > self.policy.retention_ms || issued_at < self.retention.pruned_before
    }

    /// Returns the order unless it is final and past retention. An evicted order can be recalled for longer than that,
    /// because its payment is kept longer.
    pub(crate) fn retained_order(&self, id: OrderId) -> Option<&Order> {
        let is_past = |order: &Order| {
            let last = order.timeline.last().expect("a timeline is never empty").at;
            self.cold_policy().is_some()
                && order.status.is_final()
                && self.now.ms_since(last) > self.policy.retention_ms
        };
        self.order(id).filter(|order| !is_past(order))
    }

    /// Returns `true` if the rows of an id issued at `issued_at` may have been pruned. Otherwise an id without rows has
    /// never been seen: only ids issued before `pruned_before` are pruned, and that watermark never decreases.
    ///
    /// This is narrower than [`State::is_too_old`], because rows outlive the retention period by `FORWARDING_MS`.
    /// Refusing a request that another province forwards in that interval would make it retry indefinitely.
    pub(crate) fn may_be_pruned(&self, issued_at: LogTime) -> bool {
        issued_at < self.retention.pruned_before
    }
}
