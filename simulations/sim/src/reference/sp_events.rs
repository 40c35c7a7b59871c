//! Numbered events of SPs (decision 0401): each change of an order that the SP must handle or book, numbered
//! from 1.

use mpss_domain::orders::OrderEvent;
use mpss_domain::sps::events::SpEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{OrderId, OrderStatus, State};

use super::Reference;
use super::difference::same;

impl Reference {
    /// Emits an SP event for an order's change from `before`, if the change concerns the SP.
    pub(super) fn notify_sp_of(&mut self, id: OrderId, event: OrderEvent, before: OrderStatus) {
        let order = &self.orders[&id];
        let is_known =
            order.happened(if order.from_vault { OrderEvent::Delivered } else { OrderEvent::DeliveryRequested });
        let is_notified = match event {
            OrderEvent::ReversalRequested(..) | OrderEvent::Reversed => is_known,
            OrderEvent::Delivered
            | OrderEvent::Refunded(..)
            | OrderEvent::RefundDeclined(..)
            | OrderEvent::CardsRevealed
            | OrderEvent::TicketChecked(_)
            | OrderEvent::Received => true,
            _ => false,
        };
        if is_notified {
            self.notify_sp(id, event, before);
        }
    }

    /// Appends the next event of an order's SP.
    pub(super) fn notify_sp(&mut self, id: OrderId, event: OrderEvent, before: OrderStatus) {
        let sp = self.orders[&id].sp;
        let count = self.sp_events.0.entry(sp).or_default();
        *count += 1;
        let (number, event) = (*count, SpEvent::Order { order: id, event, before });
        let reference = self.orders[&id].reference.clone();
        self.record(None, JournalBody::SpEventPublished { sp, number, event, reference });
    }

    pub(super) fn compare_sp_events(&self, state: &State, out: &mut Vec<String>) {
        for sp in self.sps.keys() {
            let expected = self.sp_events.0.get(sp).copied().unwrap_or(0);
            same(out, format!("the number of events of {sp}"), &expected, &state.last_sp_event(*sp));
        }
    }
}
