//! Delivery after payment: the SP is asked to deliver, the delivery captures what is held.

use crate::accounting::events as accounting;
use crate::accounts::movement;
use crate::base::ids::EffectId;
use crate::base::time::LogTime;
use crate::fulfilment::lottery::draws;
use crate::fulfilment::pin_cards;
use crate::ledger::LedgerAccount;
use crate::orders;
use crate::orders::{Order, OrderEvent, OrderStatus};
use crate::rails::payment_calls;
use crate::sps::events;
use crate::sps::events::SpEvent;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::PostingReason;
use crate::state::timer::{Timer, TimerKind};

/// Longest delay of a notice, in ms: what it is about ends before, so it is never sent.
const NEVER_TOLD_MS: u64 = 86_400_000;

/// Time an SP has to charge a reservation, in ms. Well before home takes what is held as delivered.
pub const RESERVED_MS: u64 = 3_600_000;

/// The order is delivered: captures what is held for it.
pub(crate) fn delivered(state: &mut State, order: &mut Order) {
    orders::progress::end_wait(state, order);
    orders::progress::order_event(state, order, OrderEvent::Delivered);
    if order.home == state.province {
        let payment = state.orders.payments.get(&order.payment).expect("a payment is kept with its order");
        let account = payment.account.expect("what was captured has an account");
        let (payment, amount) = (payment.id, order.amount);
        let account = state.accounts.by_id.get_mut(&account).expect("an account is kept for ever");
        account.open_orders = account.open_orders.checked_sub(1).expect("every closed order was opened");
        accounting::note_goods(state, order);
        payment_calls::capture_held(state, payment, amount);
    } else {
        have_captured(state, order);
    }
}

/// The order is paid: tell the SP to deliver. Cards of the vault are delivered by ourselves, at once;
/// no SP is asked.
pub(crate) fn order_paid(state: &mut State, order: &mut Order, delivery_deadline_ms: u32) {
    orders::progress::order_event(state, order, OrderEvent::Paid);
    orders::progress::order_event(state, order, OrderEvent::DeliveryAsked);
    if pin_cards::reservation::is_from_vault(state, order.id) {
        delivered(state, order);
        return;
    }
    // The draw may have been moved to an earlier time since the bet was taken.
    let draw = state.draw_of(order.id);
    let closes_at = draw.and_then(|draw| Some(draws::closing_time(state, order.id)?.min(draw.closes_at)));
    let closes_at = closes_at.unwrap_or(LogTime(u64::MAX)).max(state.now);
    order.deliver_by = state.now.plus_ms(u64::from(delivery_deadline_ms)).min(closes_at);
    // Paid after the close: the SP is not told, and the next tick takes the bet back.
    let not_before = if closes_at == state.now { state.now.plus_ms(NEVER_TOLD_MS) } else { state.now };
    let notice = Effect::DeliveryNotice { sp: order.sp, order: order.id };
    order.waits_for = state.add_effect_not_before(not_before, notice);
    if not_before == state.now {
        let (event, before) = (OrderEvent::DeliveryAsked, OrderStatus::Paid);
        events::notify::tell_sp(state, order.sp, SpEvent::Order { order: order.id, event, before });
        events::notify::number_notice(state, order.waits_for, order.sp);
    }
    order.waits_until = order.deliver_by;
    state.timers.insert(Timer::new(order.deliver_by, TimerKind::DeliveryDeadline(order.id)), ());
}

/// An order was delivered whose money the home province holds: asks home to capture it.
pub(crate) fn have_captured(state: &mut State, order: &Order) {
    if state.orders.holds.get(&order.id).is_some_and(|effect| *effect == EffectId(0)) {
        let effect = state.add_effect(Effect::CapturePayment { order: order.id, home: order.home });
        state.orders.holds.insert(order.id, effect);
    }
}

/// The home province has debited, or holds: the sale is in our books, and the SP is told.
pub(crate) fn book_payment(state: &mut State, order: &mut Order) {
    orders::progress::end_wait(state, order);
    #[cfg(feature = "mutants")]
    let both_sides = state.mutant != Some(crate::base::mutant::Mutant::ClearingOneSide);
    #[cfg(not(feature = "mutants"))]
    let both_sides = true;
    if both_sides {
        let (home, sp) = (LedgerAccount::DueFrom(order.home), LedgerAccount::SpPayable(order.sp));
        movement::post(state, PostingReason::Clearing(order.id), home, sp, order.amount);
        order.booked = true;
    }
    accounting::order_booked(state, order);
    let product = state.product(order.product.id).expect("a product that was sold is kept");
    let terms = &product.versions[order.product.version as usize - 1];
    let deadline_ms = terms.delivery_deadline_ms;
    order_paid(state, order, deadline_ms);
}

/// The money of an order is held for its SP.
pub(crate) fn order_reserved(state: &mut State, order: &mut Order) {
    orders::progress::order_event(state, order, OrderEvent::Reserved);
    order.waits_until = state.now.plus_ms(RESERVED_MS);
    state.timers.insert(Timer::new(order.waits_until, TimerKind::ReservationLapses(order.id)), ());
}
