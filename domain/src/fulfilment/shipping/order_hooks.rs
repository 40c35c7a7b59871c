//! Keeps shipments in step with their orders: created at purchase, closed on reversal or full refund.

use crate::base::encrypted::EncryptedRecipient;
use crate::base::ids::OrderId;
use crate::fulfilment::shipping::{RECEIPT_MS, Shipment};
use crate::orders::{Order, OrderEvent, OrderStatus};
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Creates an order's shipment, with its recipient.
pub(crate) fn create_shipment(state: &mut State, order: &Order, to: &EncryptedRecipient) {
    state.entry.digest.feed(&(order.id, to));
    let row = Shipment { to: Some(to.clone()), sent: None, received_at: None };
    state.shipping.rows.insert(order.id, row);
}

/// Closes an unreceived shipment when its order is declined, reversed or fully refunded.
pub(crate) fn update_shipment(state: &mut State, order: &Order, event: OrderEvent) {
    let ends = match event {
        OrderEvent::Declined(_) | OrderEvent::Reversed => true,
        OrderEvent::Refunded(..) => order.status == OrderStatus::Refunded,
        _ => false,
    };
    if ends && state.shipment_of(order.id).is_some_and(|row| row.received_at.is_none()) {
        close_shipment(state, order.id);
    }
}

/// Cancels a shipment's receipt timer and erases its recipient.
pub(crate) fn close_shipment(state: &mut State, id: OrderId) {
    let row = state.shipment_of(id).expect("the caller has found it");
    if let Some(sent) = &row.sent {
        let timer = Timer::new(sent.at.plus_ms(RECEIPT_MS), TimerKind::ReceiptDue(id));
        state.timers.remove(&timer);
    }
    change_shipment(state, id, |row| row.to = None);
}

/// Returns `true` if the order is shipped, not yet received, and not fully refunded.
pub(crate) fn is_in_transit(state: &State, order: &Order) -> bool {
    let in_transit = state.shipment_of(order.id).is_some_and(|row| row.sent.is_some() && row.received_at.is_none());
    in_transit && order.status != OrderStatus::Refunded
}

pub(crate) fn change_shipment<R>(state: &mut State, id: OrderId, change: impl FnOnce(&mut Shipment) -> R) -> R {
    let row = state.shipping.rows.get_mut(&id).expect("the caller has found it");
    let changed = change(row);
    state.entry.digest.feed(&(id, &*row));
    changed
}
