//! Queries for shipments.

use crate::base::ids::OrderId;
use crate::fulfilment::shipping::Shipment;
use crate::state::State;

impl State {
    /// Returns an order's shipment, or `None` if its product is not shipped.
    #[must_use]
    pub fn shipment_of(&self, order: OrderId) -> Option<&Shipment> {
        self.shipping.rows.get(&order)
    }
}
