//! Order status changes. Every change goes through this module, which updates the timeline and the dependent modules.

use crate::accounting::events as accounting;
use crate::base::ids::{OrderId, PaymentId, ProvinceId};
use crate::base::money::Money;
use crate::fulfilment::{bills, pin_cards, shipping, tickets};
use crate::orders::confirmation::CONFIRM_WITHIN_MS;
use crate::orders::payment::{Payment, PaymentStatus};
use crate::orders::{Order, OrderEvent, OrderStatus};
use crate::partners::admission;
use crate::quotas::{Owner, Quota};
use crate::sps::admission::first_sale;
use crate::sps::events;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::JournalBody;
use crate::state::timer::{Timer, TimerKind};
use crate::support::rejections;

/// Number of an SP's requests that a delivered order makes up for.
const REQUESTS_PER_SALE: u32 = 10;

/// Typical number of events in a timeline, used as its initial capacity.
pub(crate) const TIMELINE_USUAL: usize = 4;

/// Applies an event to an order, journals it and updates the dependent modules.
pub(crate) fn order_event(state: &mut State, order: &mut Order, event: OrderEvent) {
    let before = order.status;
    order.apply_event(state.now, state.index, event);
    state.entry.record(None, JournalBody::OrderMoved { order: order.id, event });
    pin_cards::reservation::update_cards(state, order, event);
    tickets::issue::update_tickets(state, order, event);
    bills::queries::update_bill(state, order, event);
    shipping::order_hooks::update_shipment(state, order, event);
    admission::order_moved(state, order, event, before);
    crate::compliance::merchants::limits::order_moved(state, order, event, before);
    events::notify::publish_order_event(state, order, event, before);
    accounting::order_moved(state, order, event);
    rejections::record::order_moved(state, order, event, before);
    if before == OrderStatus::Delivering && order.status == OrderStatus::Delivered {
        Quota::SpRequests.release(state, Owner::Sp(order.sp), REQUESTS_PER_SALE);
    }
    if event == OrderEvent::Delivered {
        first_sale::record_sale(state, order.sp, order.id);
    }
    if matches!(event, OrderEvent::Refunded(..) | OrderEvent::RefundDeclined(..) | OrderEvent::Reversed) {
        crate::support::disputes::queries::review_disputes(state, order.id);
    }
}

/// Makes an order wait until its buyer, whose home is another province, has replied to a confirmation.
pub(crate) fn await_remote_confirmation(state: &mut State, order: &mut Order) {
    order_event(state, order, OrderEvent::ConfirmationRequested);
    order.pending_effect = state.add_effect(Effect::RequestConfirmation { order: order.id, home: order.home });
    // The home province reports its own expiry; this timeout covers a home province that never responds.
    order.wait_deadline = state.now.plus_ms(CONFIRM_WITHIN_MS + state.policy.payment_timeout_ms);
    state.timers.insert(Timer::new(order.wait_deadline, TimerKind::PaymentTimeout(order.id)), ());
}

/// Removes the effect and the timer that the order is waiting on.
pub(crate) fn end_wait(state: &mut State, order: &mut Order) {
    state.remove_effect(std::mem::take(&mut order.pending_effect));
    let kind = match order.status {
        OrderStatus::Paying | OrderStatus::AwaitingConfirmation => TimerKind::PaymentTimeout(order.id),
        OrderStatus::Reserved => TimerKind::ReservationExpiry(order.id),
        _ => TimerKind::DeliveryDeadline(order.id),
    };
    state.timers.remove(&Timer::new(std::mem::take(&mut order.wait_deadline), kind));
}

/// Runs `change` with mutable access to both an order and the rest of the state, and writes the order back.
///
/// # Panics
/// If there is no such order; the rule must check that first.
pub(crate) fn change_order<R>(state: &mut State, id: OrderId, change: impl FnOnce(&mut State, &mut Order) -> R) -> R {
    let slot = state.orders.by_id.find(&id).expect("the rule has looked up the order");
    let row = state.orders.by_id.at_mut(slot);
    // All fields but the timeline are `Copy`, so this does not allocate.
    let mut order = Order { timeline: std::mem::take(&mut row.timeline), ..*row };
    let result = change(state, &mut order);
    *state.orders.by_id.at_mut(slot) = order;
    result
}

/// Returns a payment decided in the current entry, with all other fields empty.
pub(crate) fn payment_decided(state: &State, id: PaymentId, serving: ProvinceId, status: PaymentStatus) -> Payment {
    Payment {
        id,
        order: None,
        msisdn: None,
        account: None,
        serving,
        amount: Money::ZERO,
        refunded: Money::ZERO,
        status,
        epoch: 0,
        day: state.now.business_day(),
        at: state.now,
        index: state.index,
        reversal: None,
        refunds: Vec::new(),
        policy_version: state.policy_version(),
        is_rest_returned: false,
    }
}
