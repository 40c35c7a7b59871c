//! Shipping (购物; source §4.4). The recipient is kept only while the shipment is open.

use mpss_domain::base::encrypted::EncryptedRecipient;
use mpss_domain::command::{RecordReceipt, RecordShipment};
use mpss_domain::fulfilment::shipping::Dispatch;
use mpss_domain::orders::OrderEvent;
use mpss_domain::products::{Application, Terms};
use mpss_domain::{LogTime, Order, OrderStatus, Outcome, Refusal, SmsContent, State};

use super::step::{Step, require};

/// Time after dispatch at which receipt is assumed, in ms.
const RECEIPT_MS: u64 = 15 * 86_400_000;

/// Maximum size of an encrypted recipient, in bytes.
const RECIPIENT_BYTES_MAX: usize = 2_048;

pub(super) fn check_recipient(terms: &Terms, to: Option<&EncryptedRecipient>) -> Result<(), Refusal> {
    if terms.application != Application::Shopping {
        return require(to.is_none(), Refusal::ProductNotShippable);
    }
    require(to.is_some_and(|to| (1..=RECIPIENT_BYTES_MAX).contains(&to.as_bytes().len())), Refusal::RecipientNeeded)
}

/// Returns the time at which an order that is in transit counts as received.
pub(super) fn receipt_due(state: &State, order: &Order) -> Option<LogTime> {
    // A plain order has four events.
    let may_be_in_transit = order.timeline.len() > 4 && order.status != OrderStatus::Refunded;
    let shipment = may_be_in_transit.then(|| state.shipment_of(order.id))??;
    shipment.sent.as_ref().filter(|_| shipment.received_at.is_none()).map(|sent| LogTime(sent.at.0 + RECEIPT_MS))
}

impl Step<'_> {
    /// Applies an order's event to its shipment.
    pub(super) fn update_shipment(&mut self, order: &Order, event: OrderEvent) {
        use OrderStatus::{Declined, Expired, Refunded, Reversed};
        let now = self.now;
        let Some(shipment) = &mut self.details_mut(order.id).shipment else { return };
        if event == OrderEvent::Received {
            shipment.received_at = Some(now);
        }
        if event == OrderEvent::Received || matches!(order.status, Declined | Expired | Reversed | Refunded) {
            shipment.to = None;
        }
    }

    /// Checks, in order: order, shippable product, a different earlier shipment, status.
    pub(super) fn record_shipment(&mut self, request: &RecordShipment) -> Result<Outcome, Refusal> {
        let RecordShipment { order: id, carrier, tracking } = request.clone();
        let order = self.known_order(id)?;
        let at = self.now;
        let shipment = self.details_mut(id).shipment.as_mut().ok_or(Refusal::ProductNotShippable)?;
        if let Some(sent) = &shipment.sent {
            let is_same = sent.carrier == carrier && sent.tracking == tracking;
            return require(is_same, Refusal::AlreadyShipped).map(|()| Outcome::Order(id));
        }
        require(
            matches!(order.status, OrderStatus::Delivered | OrderStatus::PartlyRefunded),
            Refusal::WrongOrderStatus,
        )?;
        shipment.sent = Some(Dispatch { carrier: carrier.clone(), tracking, at });
        self.event(id, OrderEvent::Shipped);
        if let Some(buyer) = self.before.current_number(order.msisdn, id) {
            self.send_sms(buyer, SmsContent::Shipped { order: id, carrier, tracking });
        }
        Ok(Outcome::Order(id))
    }

    /// Checks, in order: order, buyer, shippable product, dispatch, full refund.
    pub(super) fn record_receipt(
        &mut self,
        &RecordReceipt { order: id, buyer }: &RecordReceipt,
    ) -> Result<Outcome, Refusal> {
        let order = self.known_order(id)?;
        require(order.msisdn == buyer, Refusal::NotTheBuyer)?;
        let shipment = self.before.shipment_of(id).ok_or(Refusal::ProductNotShippable)?;
        require(shipment.sent.is_some(), Refusal::NotShipped)?;
        if shipment.received_at.is_none() {
            require(order.status != OrderStatus::Refunded, Refusal::WrongOrderStatus)?;
            self.event(id, OrderEvent::Received);
        }
        Ok(Outcome::Order(id))
    }
}
