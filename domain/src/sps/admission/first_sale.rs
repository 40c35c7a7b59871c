//! The first sale of an SP, which completes its admission.
//!
//! It is an ordinary purchase with the buyer's own money, so a test sale needs no permission and creates no funds.

use crate::base::ids::{OrderId, SpId};
use crate::state::State;

impl State {
    /// Returns the first delivered order of an SP that was admitted by application, even if it was refunded or pruned.
    #[must_use]
    pub fn first_sale(&self, sp: SpId) -> Option<OrderId> {
        self.sps.admissions.first_sales.get(&sp).copied()
    }
}

/// Records a delivered order, if it is the first of its SP.
pub(crate) fn record_sale(state: &mut State, sp: SpId, order: OrderId) {
    if state.first_sale(sp).is_none() && state.sps.admissions.of_sp.get(&sp).is_some() {
        state.entry.digest.feed(&(sp, order));
        state.sps.admissions.first_sales.insert(sp, order);
    }
}
