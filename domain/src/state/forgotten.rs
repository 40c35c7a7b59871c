//! What the state may have forgotten: asked before anything is taken for new.

use crate::base::ids::OrderId;
use crate::base::time::LogTime;
use crate::orders::Order;
use crate::state::State;

impl State {
    /// True when an identity is so old that nothing may be known of it any more, and a repetition could
    /// not be told from a first request.
    pub(crate) fn is_too_old(&self, issued_at: LogTime) -> bool {
        self.now.ms_since(issued_at) > self.policy.retention_ms || issued_at < self.retention.forgotten_before
    }

    /// An order that a rule may still act on. Its rows can be recalled for longer than the retention, for the sake of its payment.
    pub(crate) fn retained_order(&self, id: OrderId) -> Option<&Order> {
        let is_past = |order: &Order| {
            let last = order.timeline.last().expect("an order has a beginning").at;
            self.cold_policy().is_some()
                && order.status.is_final()
                && self.now.ms_since(last) > self.policy.retention_ms
        };
        self.order(id).filter(|order| !is_past(order))
    }

    /// True when something that was known of an identity may have been forgotten here. When not, and nothing is
    /// known of it, then nothing ever happened under it, and what is kept from now on is its first
    /// decision: rows go only with identities issued before `forgotten_before`, which never falls.
    ///
    /// Version 1 took everything older than the retention for forgotten, although rows stay
    /// [`FORWARDING_MS`] longer: what another province forwarded that late was refused each time and
    /// asked again for ever.
    pub(crate) fn can_be_forgotten(&self, issued_at: LogTime) -> bool {
        issued_at < self.retention.forgotten_before
    }
}
