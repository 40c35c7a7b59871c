//! The steps after payment: requesting delivery from the SP, and capturing holds on delivery.

use mpss_mutants::{Mutant, is_planted};

use crate::accounting::events as accounting;
use crate::accounts::movement;
use crate::base::ids::EffectId;
use crate::base::money::Money;
use crate::base::time::LogTime;
use crate::controls::Permit;
use crate::fulfilment::lottery::draws;
use crate::fulfilment::pin_cards;
use crate::ledger::LedgerAccount;
use crate::orders::payment::HOLD_MIN_MS;
use crate::orders::{self, Order, OrderEvent, OrderStatus};
use crate::rails::payment_calls;
use crate::sps::events::{self, SpEvent};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::PostingReason;
use crate::state::timer::{Timer, TimerKind};

/// Delay, in ms, for a delivery request that must never be sent; its order is reversed long before then.
const NEVER_SENT_MS: u64 = 86_400_000;

/// Time an SP has to charge a reservation, in ms. Well below the time after which the home province captures a hold.
pub const RESERVED_MS: u64 = HOLD_MIN_MS / 2;

/// Time between the end of an order's wait and the last moment for the capture of its hold, in ms. The result needs it to
/// reach the home province.
const RESULT_MARGIN_MS: u64 = 3_000;

/// Returns the time by which an order must be delivered, so that its hold is still valid for the capture.
fn hold_limit(state: &State, order: &Order) -> Option<LogTime> {
    let capture_by =
        if order.home == state.province { state.capture_by(order.payment) } else { state.entry.notes.capture_by };
    let since_reservation = Some(order.deliver_by).filter(|at| *at != LogTime(0));
    capture_by.map(|at| LogTime(at.0.saturating_sub(RESULT_MARGIN_MS))).or(since_reservation)
}

/// Returns the time after which neither the order's draw nor its hold allows a delivery.
fn delivery_limit(state: &State, order: &Order) -> LogTime {
    // The draw's closing time may have been moved forward since the bet was placed.
    let draw = state.draw_of(order.id);
    let closes_at = draw.and_then(|draw| Some(draws::closing_time(state, order.id)?.min(draw.closes_at)));
    closes_at.into_iter().chain(hold_limit(state, order)).min().unwrap_or(LogTime(u64::MAX)).max(state.now)
}

/// Marks the order as delivered and captures its hold, if any.
pub(crate) fn delivered(state: &mut State, order: &mut Order) {
    orders::progress::end_wait(state, order);
    orders::progress::order_event(state, order, OrderEvent::Delivered);
    if order.home == state.province {
        let payment = state.orders.payments.get(&order.payment).expect("a payment is retained with its order");
        let account = payment.account.expect("a captured payment has an account");
        let (payment, amount) = (payment.id, order.amount);
        payment_calls::decrement_open_orders(state, account);
        accounting::note_product_details(state, order);
        payment_calls::capture_held(state, payment, amount);
    } else {
        request_capture(state, order, Money::ZERO);
    }
}

/// Marks the order as paid and requests delivery from the SP. Cards from the vault and sales at a terminal are
/// delivered immediately, without the SP.
pub(crate) fn order_paid(state: &mut State, order: &mut Order, delivery_deadline_ms: u32) {
    orders::progress::order_event(state, order, OrderEvent::Paid);
    orders::progress::order_event(state, order, OrderEvent::DeliveryRequested);
    if pin_cards::reservation::is_from_vault(state, order.id) || state.terminal_of(order.id).is_some() {
        delivered(state, order);
        return;
    }
    let limit = delivery_limit(state, order);
    order.deliver_by = state.now.plus_ms(u64::from(delivery_deadline_ms)).min(limit);
    // If the draw has closed or the hold is about to expire, the SP is not notified and the next tick reverses the order.
    let not_before = if limit == state.now { state.now.plus_ms(NEVER_SENT_MS) } else { state.now };
    let webhook = Effect::DeliveryWebhook { sp: order.sp, order: order.id };
    order.pending_effect = state.add_effect_not_before(not_before, webhook);
    if not_before == state.now {
        let (event, before) = (OrderEvent::DeliveryRequested, OrderStatus::Paid);
        events::notify::publish_sp_event(state, order.sp, SpEvent::Order { order: order.id, event, before });
        events::notify::link_webhook(state, order.pending_effect, order.sp);
    }
    order.wait_deadline = order.deliver_by;
    state.timers.insert(Timer::new(order.deliver_by, TimerKind::DeliveryDeadline(order.id)), ());
}

/// Requests the home province to capture the order's hold, if there is one and no capture is pending. `rest` is the
/// part of the hold that was not charged, in fen.
pub(crate) fn request_capture(state: &mut State, order: &Order, rest: Money) {
    if state.orders.holds.get(&order.id).is_some_and(|effect| *effect == EffectId(0)) {
        let effect = state.add_effect(Effect::CapturePayment { order: order.id, home: order.home, rest });
        state.orders.holds.insert(order.id, effect);
    }
}

/// Posts the sale after the home province has debited or held the amount, and requests delivery.
pub(crate) fn book_payment(state: &mut State, order: &mut Order) {
    orders::progress::end_wait(state, order);
    if !is_planted(Mutant::ClearingOneSide) {
        let (home, sp) = (LedgerAccount::DueFrom(order.home), LedgerAccount::SpPayable(order.sp));
        if order.amount.is_positive() {
            movement::post(state, Permit::COMPLETION, PostingReason::Clearing(order.id), home, sp, order.amount);
        }
        order.booked = true;
    }
    accounting::order_booked(state, order);
    let product = state.product(order.product.id).expect("a product that was sold is retained");
    let terms = &product.versions[order.product.version as usize - 1];
    let deadline_ms = terms.delivery_deadline_ms;
    order_paid(state, order, deadline_ms);
}

/// Marks the order as reserved and starts its expiry timer.
pub(crate) fn order_reserved(state: &mut State, order: &mut Order) {
    orders::progress::order_event(state, order, OrderEvent::Reserved);
    order.wait_deadline = state.now.plus_ms(RESERVED_MS);
    if hold_limit(state, order).is_some() {
        order.deliver_by = delivery_limit(state, order);
        order.wait_deadline = order.wait_deadline.min(order.deliver_by);
    }
    state.timers.insert(Timer::new(order.wait_deadline, TimerKind::ReservationExpiry(order.id)), ());
}
