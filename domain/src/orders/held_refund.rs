//! Held refunds (暂缓退款): an SP's own refunds that its funds and its exposure limit do not cover.
//!
//! ```text
//!  held ─┬─ the SP has funds again, or finance approves ─▶ refunded, like any other
//!        ├─ finance rejects ─▶ declined
//!        ├─ the bank charges the payment back ─▶ declined; any remainder is held again
//!        └─ the period for refunds ends ─▶ declined, and disputed for the buyer
//! ```

use std::collections::{BTreeMap, BTreeSet};

use crate::accounting::balancing::chargebacks;
use crate::accounting::exposure;
use crate::accounting::settlement::withhold::withhold;
use crate::base::ids::{IssuedId, OrderId, SpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::controls::{Permit, step};
use crate::orders::{HeldRefund, OrderEvent, OrderStatus, progress, refund};
use crate::staff::{ApprovalStatus, requests};
use crate::state::State;
use crate::state::timer::Timer;
use crate::support::disputes;

/// Pays the held refunds that an SP's funds cover, smallest first.
pub(crate) fn on_timer(state: &mut State, timer: Timer, sp: SpId) {
    state.timers.remove(&timer);
    let mut waiting: Vec<_> = exposure::held_refunds_of(state, sp).collect();
    waiting.sort_by_key(|(held, _)| held.amount);
    for (held, approval) in waiting {
        let order = state.order(held.order).expect("a pending refund keeps its order in memory");
        let permit = step::check_merchant_return(state, order, held.amount).ok();
        let Some(permit) = permit.filter(|_| state.entry.has_capacity()) else {
            dispute_overdue(state, sp);
            return refund::schedule_release(state, sp);
        };
        requests::remove(state, approval);
        end_hold(state, &held, Ok(permit));
    }
}

/// Replaces the held refunds of old orders by disputes. The buyer could not dispute the amount while it waited, and
/// only a dispute stops another home province from pruning the payment.
fn dispute_overdue(state: &mut State, sp: SpId) {
    let orders = exposure::held_refunds_of(state, sp).map(|(held, _)| held.order);
    let old: BTreeSet<_> = orders.filter(|id| state.now.ms_since(id.issued_at()) > state.policy.retention_ms).collect();
    for order in old {
        if !state.entry.has_capacity() || state.has_open_dispute(order) {
            continue;
        }
        let amount = decline_all(state, sp, order, Refusal::SpFundsInsufficient);
        disputes::open::open_for_unpaid_refund(state, order, amount);
    }
}

/// Lowers a local order's held refunds to what its chargebacks leave. They would otherwise reserve the amount that the
/// chargeback's dispute must take from the SP.
pub(crate) fn deduct_chargebacks(state: &mut State, id: OrderId) {
    let Some(order) = state.order(id) else { return };
    if state.charged_back_amount(order.payment) > order.refundable() {
        decline_all(state, order.sp, id, Refusal::ChargedBack);
    }
}

/// Declines the held refunds of an order, and returns their sum.
fn decline_all(state: &mut State, sp: SpId, order: OrderId, refusal: Refusal) -> Money {
    let waiting: Vec<_> = exposure::held_refunds_of(state, sp).filter(|(held, _)| held.order == order).collect();
    for (held, approval) in &waiting {
        requests::remove(state, *approval);
        end_hold(state, held, Err(refusal));
    }
    waiting.iter().map(|(held, _)| held.amount).sum()
}

/// Pays the held refunds of an order that must be refunded regardless of its SP's funds.
pub(crate) fn grant_all(state: &mut State, sp: SpId, order: OrderId) {
    let waiting: Vec<_> = exposure::held_refunds_of(state, sp).filter(|(held, _)| held.order == order).collect();
    for (held, approval) in waiting {
        requests::remove(state, approval);
        decide(state, &held, true);
    }
}

/// Applies the decision on a held refund's approval request.
pub(crate) fn decide(state: &mut State, held: &HeldRefund, approved: bool) {
    end_hold(state, held, if approved { Ok(Permit::GRANTED_REFUND) } else { Err(Refusal::RefundRejected) });
}

fn end_hold(state: &mut State, held: &HeldRefund, decision: Result<Permit, Refusal>) {
    if state.orders.held_refunds.remove(&(held.sp, held.refund)).is_none() {
        return;
    }
    let payment = state.order(held.order).expect("a pending refund keeps its order in memory").payment;
    // The buyer's bank may have returned the money while the refund waited.
    let decision =
        decision.and_then(|permit| chargebacks::check_refundable(state, payment, held.amount).map(|()| permit));
    match decision {
        Ok(permit) => refund::send_refund(state, permit, held.order, held.refund, held.amount),
        Err(refusal) => progress::change_order(state, held.order, |state, order| {
            progress::order_event(state, order, OrderEvent::RefundDeclined(held.refund, refusal));
        }),
    }
    if matches!(decision, Err(Refusal::ChargedBack)) {
        let order = state.order(held.order).expect("just found");
        let uncharged = order.refundable() - state.charged_back_amount(payment);
        let rest = disputes::amounts::in_whole_units(state, order, held.amount.min(uncharged));
        if rest.is_positive() {
            refund::hold_refund(state, held.order, rest, "扣除银行退单后的余额 / The remainder after a chargeback");
        }
    }
    withhold(state, held.sp);
}

/// Checks that each SP's held refunds and returns in flight agree with its orders, and that a checker can decide each
/// held refund.
pub(crate) fn check_returns(state: &State) -> Result<(), String> {
    let mut open = BTreeMap::<SpId, Money>::new();
    for order in state.orders() {
        let is_reversing = order.status == OrderStatus::Reversing && order.was_delivered();
        *open.entry(order.sp).or_default() += if is_reversing { order.amount } else { order.refund_pending };
    }
    for (sp, amount) in state.orders.returning.iter() {
        *open.entry(*sp).or_default() -= *amount;
    }
    for (_, (held, approval)) in state.orders.held_refunds.iter() {
        *open.entry(held.sp).or_default() -= held.amount;
        if state.approval_request(*approval).is_none_or(|row| row.status != ApprovalStatus::Pending) {
            return Err(format!("{} is held without a pending approval request", held.refund));
        }
    }
    let wrong = open.into_iter().find(|(_, rest)| *rest != Money::ZERO);
    wrong.map_or(Ok(()), |(sp, rest)| Err(format!("the open returns of {sp} differ from its orders by {rest}")))
}
