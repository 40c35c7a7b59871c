//! 商户订单号, the reference by which an SP or its till names an order. Kept in the serving province.
//!
//! A reference is unique among its SP's orders for the retention period of orders, even if the order was declined or
//! reversed. A request that is refused without an order does not use it up. The rows are evicted with their order, and
//! [`crate::cold::NaturalKey::Reference`] recalls them.

use crate::base::ids::{IssuedId, OrderId, SpId};
use crate::base::order_reference::OrderReference;
use crate::base::refusal::Refusal;
use crate::orders::{Order, Purchase};
use crate::state::State;

impl State {
    /// Returns the reference that the SP has given an order.
    #[must_use]
    pub fn reference_of(&self, order: OrderId) -> Option<OrderReference> {
        self.orders.references.get(&order).copied()
    }

    /// Returns the order of `sp` with this reference, unless its retention period has passed. The caller must have loaded
    /// the rows of [`crate::cold::NaturalKey::Reference`].
    #[must_use]
    pub fn order_by_reference(&self, sp: SpId, reference: OrderReference) -> Option<&Order> {
        let keys = self.orders.by_reference.iter_from((sp, reference, OrderId::from_bits(0))).map(|(key, ())| key);
        let &(.., newest) = keys.take_while(|key| (key.0, key.1) == (sp, reference)).last()?;
        // An evicted order outlasts its retention period, which must not change the result.
        let is_retained = newest.issued_at().plus_ms(self.policy.retention_ms) >= self.now;
        self.order(newest).filter(|order| is_retained || !order.status.is_final())
    }
}

/// Checks that no order of `sp` has the reference of `purchase`.
///
/// # Errors
/// [`Refusal::ReferenceUsed`]. It names the order, except to a till that has not sold it.
pub(crate) fn check_unused(state: &State, sp: SpId, purchase: &Purchase) -> Result<(), Refusal> {
    let Some(order) = purchase.reference.as_deref().and_then(|reference| state.order_by_reference(sp, *reference))
    else {
        return Ok(());
    };
    let is_visible = purchase.kind.terminal().is_none_or(|till| state.terminal_of(order.id) == Some(till));
    Err(Refusal::ReferenceUsed(is_visible.then_some(order.id)))
}

/// Stores the reference of an order that has none. Only the order's later events carry it.
pub(crate) fn record(state: &mut State, order: &Order, reference: OrderReference) {
    state.orders.references.insert(order.id, reference);
    state.orders.by_reference.insert((order.sp, reference, order.id), ());
    state.entry.digest.feed(&(order.id, reference));
}

/// Checks that the index lists exactly the orders that have a reference, each under its own SP.
pub(crate) fn check_references(state: &State) -> Result<(), String> {
    let rows = &state.orders;
    for (id, reference) in rows.references.iter() {
        let order = state.order(*id).ok_or_else(|| format!("{id} has a reference, but does not exist"))?;
        if rows.by_reference.get(&(order.sp, *reference, *id)).is_none() {
            return Err(format!("{id} is missing from the index by reference"));
        }
    }
    if rows.by_reference.len() == rows.references.len() {
        Ok(())
    } else {
        Err("the index by reference lists an order without one".into())
    }
}
