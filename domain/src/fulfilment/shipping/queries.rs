//! Reads shipments.

use crate::base::ids::OrderId;
use crate::fulfilment::shipping::Shipment;
use crate::state::State;

impl State {
    /// The shipment of an order; `None` when nothing is shipped for it.
    #[must_use]
    pub fn shipment_of(&self, order: OrderId) -> Option<&Shipment> {
        self.shipping.rows.get(&order)
    }
}
