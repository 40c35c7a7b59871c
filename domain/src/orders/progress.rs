//! Status changes of an order, the one place for them: its life cycle, its timeline, and whatever follows it.

use crate::accounting::events as accounting;
use crate::base::ids::{OrderId, PaymentId, ProvinceId};
use crate::base::money::Money;
use crate::fulfilment::{bills, pin_cards, shipping, tickets};
use crate::orders::payment::{Payment, PaymentStatus};
use crate::orders::{Order, OrderEvent, OrderStatus};
use crate::sps::{busy, events};
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::timer::{Timer, TimerKind};

/// Usual number of events in a timeline.
pub(crate) const TIMELINE_USUAL: usize = 4;

/// Applies an event to an order with all that goes with it, and tells the journal.
pub(crate) fn order_event(state: &mut State, order: &mut Order, event: OrderEvent) {
    let before = order.status;
    order.happen(state.now, state.index, event);
    state.entry.record(None, JournalBody::OrderMoved { order: order.id, event });
    pin_cards::reservation::cards_follow(state, order, event);
    tickets::issue::tickets_follow(state, order, event);
    bills::queries::bill_follows(state, order, event);
    shipping::follow::shipment_follows(state, order, event);
    busy::line_follows(state, order, event, before);
    events::notify::sp_follows(state, order, event, before);
    accounting::order_moved(state, order, event);
}

/// Ends what an order waits for: the effect and the timer.
pub(crate) fn end_wait(state: &mut State, order: &mut Order) {
    state.end_effect(std::mem::take(&mut order.waits_for));
    let kind = match order.status {
        OrderStatus::Paying | OrderStatus::AwaitingConfirmation => TimerKind::PaymentBound(order.id),
        OrderStatus::Reserved => TimerKind::ReservationLapses(order.id),
        _ => TimerKind::DeliveryDeadline(order.id),
    };
    state.timers.remove(&Timer::new(std::mem::take(&mut order.waits_until), kind));
}

/// Takes an order out of its table, lets it be changed together with the rest of the state, and
/// puts it back.
///
/// # Panics
/// When there is no such order: the verb has not checked what it must.
pub(crate) fn change_order<R>(state: &mut State, id: OrderId, change: impl FnOnce(&mut State, &mut Order) -> R) -> R {
    let slot = state.orders.by_id.find(&id).expect("the verb has found the order");
    let row = state.orders.by_id.at_mut(slot);
    // Everything but the timeline is plain data, so this copies no more than one row.
    let mut order = Order { timeline: std::mem::take(&mut row.timeline), ..*row };
    let result = change(state, &mut order);
    *state.orders.by_id.at_mut(slot) = order;
    result
}

/// A payment decided now, and nothing but that.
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
    }
}
