//! Admission control for overloaded SPs (source §6.3.1). The model does not estimate throughput; it only requires
//! that no order is refused while few are waiting.

use mpss_domain::{Command, OrderStatus, ProductId};

use super::Reference;

/// Number of waiting orders below which no order is refused.
const ALWAYS_ADMITTED: usize = 64;

impl Reference {
    /// Returns `true` if a purchase may be refused with `sp_busy`.
    pub(super) fn may_be_busy(&self, command: &Command) -> bool {
        let Some(sp) = bought(command).and_then(|product| self.terms_of(product)).map(|terms| terms.sp) else {
            return false;
        };
        let waits = self.waiting.iter().map(|order| &self.orders[order]).filter(|order| order.sp == sp);
        waits.filter(|order| order.status() == OrderStatus::Delivering).count() >= ALWAYS_ADMITTED
    }
}

fn bought(command: &Command) -> Option<ProductId> {
    match command {
        Command::PlaceOrder(purchase) => Some(purchase.product),
        _ => None,
    }
}
