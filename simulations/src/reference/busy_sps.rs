//! Admission control for overloaded SPs (product §5, 6.3.1). The model does not estimate throughput; it only requires
//! that no order is refused while few are waiting.

use mpss_domain::{OrderStatus, ProductId, Verb};

use super::Reference;

/// Number of waiting orders below which no order is refused.
const ALWAYS_ADMITTED: usize = 64;

impl Reference {
    /// Returns `true` if a purchase may be refused with `sp_busy`.
    pub(super) fn may_be_busy(&self, verb: &Verb) -> bool {
        let Some(sp) = bought(verb).and_then(|product| self.terms_of(product)).map(|terms| terms.sp) else {
            return false;
        };
        let waits = self.waiting.iter().map(|order| &self.orders[order]).filter(|order| order.sp == sp);
        waits.filter(|order| order.status() == OrderStatus::Delivering).count() >= ALWAYS_ADMITTED
    }
}

fn bought(verb: &Verb) -> Option<ProductId> {
    match verb {
        Verb::PlaceOrder(purchase) => Some(purchase.product),
        _ => None,
    }
}
