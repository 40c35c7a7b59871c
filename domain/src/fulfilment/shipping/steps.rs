//! Life cycle of a shipment: shipped, received.

use crate::base::encrypted::EncryptedRecipient;
use crate::base::ids::{Msisdn, OrderId, TrackingNumber};
use crate::base::refusal::Refusal;
use crate::fulfilment::shipping;
use crate::fulfilment::shipping::{Dispatch, RECEIPT_MS};
use crate::orders;
use crate::orders::{OrderEvent, OrderStatus};
use crate::products::{Application, Terms};
use crate::sms::templates::SmsContent;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Checks that a valid recipient is given exactly if the product is shipped.
///
/// # Errors
/// [`Refusal::RecipientNeeded`], [`Refusal::ProductNotShippable`].
pub(crate) fn check_recipient(terms: &Terms, to: Option<&EncryptedRecipient>) -> Result<(), Refusal> {
    let is_shipped = terms.application == Application::Shopping;
    match to {
        None if is_shipped => Err(Refusal::RecipientNeeded),
        None => Ok(()),
        Some(_) if !is_shipped => Err(Refusal::ProductNotShippable),
        Some(to) if !to.is_well_formed() => Err(Refusal::RecipientNeeded),
        Some(_) => Ok(()),
    }
}

/// Command from an SP to record that an order was shipped. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordShipment {
    /// The order that was shipped.
    pub order: OrderId,
    /// The carrier's name.
    pub carrier: String,
    /// Tracking number; issued by the carrier.
    pub tracking: TrackingNumber,
}

impl StaffCommand for RecordShipment {
    fn case(&self, state: &State) -> Case {
        Case::of_order(state, Permission::OrderSettleDelivery, self.order)
            .after(json!({ "carrier": self.carrier, "tracking_number": self.tracking.to_string() }))
    }
}

/// Records that an order was shipped and notifies the buyer. Idempotent.
///
/// # Errors
/// In this order: [`Refusal::OrderNotFound`]; [`Refusal::ProductNotShippable`]; [`Refusal::AlreadyShipped`] if recorded
/// with another carrier or tracking number; [`Refusal::WrongOrderStatus`] unless the order is delivered or partly
/// refunded.
pub(crate) fn record_shipment(
    state: &mut State,
    RecordShipment { order, carrier, tracking }: &RecordShipment,
) -> Result<Outcome, Refusal> {
    let id = *order;
    let tracking = *tracking;
    let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
    let row = state.shipment_of(id).ok_or(Refusal::ProductNotShippable)?;
    if let Some(sent) = &row.sent {
        let same = sent.carrier == *carrier && sent.tracking == tracking;
        return if same { Ok(Outcome::Order(id)) } else { Err(Refusal::AlreadyShipped) };
    }
    if !matches!(order.status, OrderStatus::Delivered | OrderStatus::PartlyRefunded) {
        return Err(Refusal::WrongOrderStatus);
    }

    // All checks have passed; nothing below may fail.
    let sent = Dispatch { carrier: carrier.to_owned(), tracking, at: state.now };
    let (msisdn, due) = (order.msisdn, state.now.plus_ms(RECEIPT_MS));
    state.entry.digest.feed(&(id, &sent));
    let text = SmsContent::Shipped { order: id, carrier: sent.carrier.clone(), tracking };
    shipping::order_hooks::change_shipment(state, id, |row| row.sent = Some(sent));
    state.timers.insert(Timer::new(due, TimerKind::ReceiptDue(id)), ());
    orders::progress::change_order(state, id, |state, order| {
        orders::progress::order_event(state, order, OrderEvent::Shipped)
    });
    if let Some(msisdn) = state.current_number(msisdn, id) {
        notify_buyer(state, msisdn, text);
    }
    Ok(Outcome::Order(id))
}

/// Command from a buyer to confirm receipt of a shipment. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordReceipt {
    /// The order that was received.
    pub order: OrderId,
    /// The confirming subscriber's number; must be the buyer's.
    pub buyer: Msisdn,
}

/// Records the receipt of a shipment. Idempotent.
///
/// # Errors
/// In this order: [`Refusal::OrderNotFound`]; [`Refusal::NotTheBuyer`]; [`Refusal::ProductNotShippable`];
/// [`Refusal::NotShipped`]; [`Refusal::WrongOrderStatus`] if the order is fully refunded.
pub(crate) fn record_receipt(
    state: &mut State,
    &RecordReceipt { order: id, buyer }: &RecordReceipt,
) -> Result<Outcome, Refusal> {
    let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
    if order.msisdn != buyer {
        return Err(Refusal::NotTheBuyer);
    }
    let row = state.shipment_of(id).ok_or(Refusal::ProductNotShippable)?;
    match (&row.sent, row.received_at) {
        (None, _) => return Err(Refusal::NotShipped),
        (Some(_), Some(_)) => {}
        (Some(_), None) if order.status == OrderStatus::Refunded => return Err(Refusal::WrongOrderStatus),
        (Some(_), None) => mark_received(state, id),
    }
    Ok(Outcome::Order(id))
}

/// Marks a shipment as received when its receipt timer fires.
pub(crate) fn receipt_due(state: &mut State, id: OrderId) {
    mark_received(state, id);
}

fn mark_received(state: &mut State, id: OrderId) {
    let at = state.now;
    shipping::order_hooks::close_shipment(state, id);
    shipping::order_hooks::change_shipment(state, id, |row| row.received_at = Some(at));
    orders::progress::change_order(state, id, |state, order| {
        orders::progress::order_event(state, order, OrderEvent::Received)
    });
}

/// Checks that an order has not been shipped, which would prevent its reversal.
///
/// # Errors
/// [`Refusal::AlreadyShipped`].
pub(crate) fn check_not_shipped(state: &State, id: OrderId) -> Result<(), Refusal> {
    let sent = state.shipment_of(id).is_some_and(|row| row.sent.is_some());
    if sent { Err(Refusal::AlreadyShipped) } else { Ok(()) }
}

/// Sends the buyer an SMS, in the default language if the buyer is homed in another province.
fn notify_buyer(state: &mut State, msisdn: Msisdn, content: SmsContent) {
    let language = state.subscriber(msisdn).map(|subscriber| subscriber.language).unwrap_or_default();
    state.add_effect(Effect::Sms { to: msisdn, language, content });
}
