//! Admission control for overloaded SPs and provinces (source §6.3.1). The model does not estimate throughput; it only requires
//! that no order is refused while few are waiting.

use mpss_domain::{Command, OrderStatus, Refusal};

use super::Reference;

/// Number of waiting orders below which no order is refused.
const ALWAYS_ADMITTED: usize = 64;

impl Reference {
    /// Returns `true` if `refusal` reports a busy partner, and enough orders wait for that partner.
    pub(super) fn may_be_busy(&self, command: &Command, refusal: Refusal) -> bool {
        let Command::PlaceOrder(purchase) = command else { return false };
        let sp = self.terms_of(purchase.product).map(|terms| terms.sp);
        let waiting = self.waiting.iter().map(|order| &self.orders[order]).filter(|order| match refusal {
            Refusal::SpBusy => order.status() == OrderStatus::Delivering && Some(order.sp) == sp,
            Refusal::ProvinceBusy => order.status() == OrderStatus::Paying && order.home == purchase.home,
            _ => false,
        });
        waiting.count() >= ALWAYS_ADMITTED
    }
}
