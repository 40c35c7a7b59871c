//! Shipping (购物; source §4.4). The status of a shipment is derived from its order's timeline.

use mpss_domain::base::encrypted::EncryptedRecipient;
use mpss_domain::base::ids::TrackingNumber;
use mpss_domain::fulfilment::shipping::{Dispatch, Shipment};
use mpss_domain::orders::OrderEvent;
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Effect, LogTime, Msisdn, OrderId, OrderStatus, Outcome, Refusal, SmsContent, State};

use super::Reference;
use super::difference::same;
use super::orders::Sale;

/// Time after dispatch at which receipt is assumed, in ms.
const RECEIPT_MS: u64 = 15 * 86_400_000;
/// Maximum size of an encrypted recipient, in bytes.
const RECIPIENT_BYTES_MAX: usize = 2_048;

impl Sale {
    fn since(&self, event: OrderEvent) -> Option<LogTime> {
        self.timeline.iter().find(|entry| entry.event == event).map(|entry| entry.at)
    }

    /// Returns `true` if the order is shipped, paid and not yet received.
    pub(super) fn is_in_transit(&self) -> bool {
        let sent = self.happened(OrderEvent::Shipped) && !self.happened(OrderEvent::Received);
        sent && self.status() != OrderStatus::Refunded
    }

    pub(super) fn receipt_due(&self) -> Option<LogTime> {
        let sent_at = self.since(OrderEvent::Shipped).filter(|_| self.is_in_transit());
        sent_at.map(|at| LogTime(at.0.saturating_add(RECEIPT_MS)))
    }

    pub(super) fn check_not_sent(&self) -> Result<(), Refusal> {
        if self.happened(OrderEvent::Shipped) { Err(Refusal::AlreadyShipped) } else { Ok(()) }
    }

    /// Returns the expected row.
    fn shipment(&self) -> Option<Shipment> {
        let to = self.to.clone()?;
        let received_at = self.since(OrderEvent::Received);
        let nothing = matches!(self.status(), OrderStatus::Declined | OrderStatus::Reversed | OrderStatus::Refunded);
        let known = received_at.is_none() && !nothing;
        let sent = self.since(OrderEvent::Shipped).zip(self.sent.clone());
        let sent = sent.map(|(at, (carrier, tracking))| Dispatch { carrier, tracking, at });
        Some(Shipment { to: Some(to).filter(|_| known), sent, received_at })
    }
}

impl Reference {
    pub(super) fn check_recipient(&self, terms: &Terms, to: Option<&EncryptedRecipient>) -> Result<(), Refusal> {
        let is_sent = terms.application == Application::Shopping;
        match (is_sent, to) {
            (false, None) => Ok(()),
            (false, Some(_)) => Err(Refusal::ProductNotShippable),
            (true, None) => Err(Refusal::RecipientNeeded),
            (true, Some(to)) => {
                let fits = (1..=RECIPIENT_BYTES_MAX).contains(&to.as_bytes().len());
                if fits { Ok(()) } else { Err(Refusal::RecipientNeeded) }
            }
        }
    }

    /// Checks, in order: order, shippable product, a different earlier shipment, status.
    pub(super) fn record_shipment(
        &mut self,
        id: OrderId,
        carrier: &str,
        tracking: TrackingNumber,
    ) -> Result<Outcome, Refusal> {
        let order = self.sale(id)?;
        if order.to.is_none() {
            return Err(Refusal::ProductNotShippable);
        }
        let how = (carrier.to_owned(), tracking);
        if let Some(sent) = &order.sent {
            return if *sent == how { Ok(Outcome::Order(id)) } else { Err(Refusal::AlreadyShipped) };
        }
        if !matches!(order.status(), OrderStatus::Delivered | OrderStatus::PartlyRefunded) {
            return Err(Refusal::WrongOrderStatus);
        }
        let to = order.msisdn;
        self.orders.get_mut(&id).expect("just read").sent = Some(how);
        self.event(id, OrderEvent::Shipped);
        let language = self.subscribers.get(&to).map(|subscriber| subscriber.language).unwrap_or_default();
        let content = SmsContent::Shipped { order: id, carrier: carrier.to_owned(), tracking };
        self.effect(Effect::Sms { to, language, content });
        Ok(Outcome::Order(id))
    }

    /// Checks, in order: order, buyer, shippable product, dispatch, full refund.
    pub(super) fn record_receipt(&mut self, id: OrderId, buyer: Msisdn) -> Result<Outcome, Refusal> {
        let order = self.sale(id)?;
        if order.msisdn != buyer {
            return Err(Refusal::NotTheBuyer);
        }
        if order.to.is_none() {
            return Err(Refusal::ProductNotShippable);
        }
        if order.sent.is_none() {
            return Err(Refusal::NotShipped);
        }
        if !order.happened(OrderEvent::Received) {
            if order.status() == OrderStatus::Refunded {
                return Err(Refusal::WrongOrderStatus);
            }
            self.event(id, OrderEvent::Received);
        }
        Ok(Outcome::Order(id))
    }

    pub(super) fn compare_shipments(&self, state: &State, out: &mut Vec<String>) {
        for (id, sale) in self.orders.iter().filter(|(id, _)| state.order(**id).is_some()) {
            same(out, format!("the shipment of {id}"), &sale.shipment().as_ref(), &state.shipment_of(*id));
        }
    }
}
