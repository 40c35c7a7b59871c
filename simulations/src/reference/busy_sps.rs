//! SPs that have more to deliver than they can (product §5, 6.3.1). How fast one is the product measures by itself; here stands
//! what holds however it does so: nobody is refused while few orders wait.

use mpss_domain::{OrderStatus, ProductId, Verb};

use super::Reference;

/// Orders that any SP may have waiting.
const ALWAYS_ADMITTED: usize = 64;

impl Reference {
    /// A purchase may be refused because its SP is busy.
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
