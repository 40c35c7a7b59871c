//! Tracks each partner's queue, and refuses work that the partner could not finish in time.

use mpss_mutants::mutant;

use crate::base::ids::{ProvinceId, RailName, SpId};
use crate::base::refusal::Refusal;
use crate::orders::{Order, OrderEvent, OrderStatus, ReversalReason};
use crate::partners::queue::PartnerQueue;
use crate::partners::{Partner, Provider};
use crate::rails::call::{Call, Phase, Subject};
use crate::state::State;

fn queue_of(state: &mut State, partner: Partner) -> &mut PartnerQueue {
    state.partner_queues.get_or_insert_with(partner, PartnerQueue::default)
}

/// Updates the queues when an order begins or ends a wait for its SP or its home province.
pub(crate) fn order_moved(state: &mut State, order: &Order, event: OrderEvent, before: OrderStatus) {
    if before == order.status {
        return;
    }
    let now = state.now;
    let [left, joined] = [before, order.status].map(|status| match status {
        OrderStatus::Delivering => Some(Partner::Sp(order.sp)),
        OrderStatus::Paying if order.home != state.province => Some(Partner::Province(order.home)),
        _ => None,
    });
    if let Some(partner) = left {
        let is_abandoned =
            matches!(event, OrderEvent::ReversalRequested(_, reason) if reason != ReversalReason::SpRefused);
        queue_of(state, partner).leave(now, !is_abandoned);
    }
    if let Some(partner) = joined {
        queue_of(state, partner).join(now);
    }
}

/// Updates a provider's queue, which holds the awaited calls until their first attempt ends.
pub(crate) fn call_moved(state: &mut State, call: &Call, before: Phase) {
    let [was_queued, is_queued] = [before, call.phase].map(|phase| matches!(phase, Phase::Ready | Phase::Sent));
    let Some(provider) = Provider::of(call.rail).filter(|_| call.is_awaited() && was_queued != is_queued) else {
        return;
    };
    let now = state.now;
    let queue = queue_of(state, Partner::Provider(provider));
    if is_queued {
        return queue.join(now);
    }
    queue.leave(now, matches!(call.phase, Phase::Approved | Phase::Declined(_)));
    if call.phase != Phase::NotDone {
        queue.add_latency(now.ms_since(call.first_sent_at));
    }
}

/// Returns `true` for an unsent hold or debit whose order would probably time out before the response.
pub(crate) fn is_too_late(state: &State, call: &Call) -> bool {
    mutant!(RailOversold, return false);
    let queue = Provider::of(call.rail).and_then(|provider| state.partner_queues.get(&Partner::Provider(provider)));
    let timeout_ms = state.policy.payment_timeout_ms;
    // A serving province needs the tenth to learn the result. Without the maximum, a slow provider would never be measured again.
    let needed_ms = (2 * queue.map_or(0, |queue| queue.latency_ms) + timeout_ms / 10).min(timeout_ms * 3 / 4);
    call.is_awaited()
        && matches!(call.subject, Subject::Payment(_))
        && state.now.ms_since(call.keys.at) + needed_ms > timeout_ms
}

fn check(state: &State, partner: Partner, deadline_ms: u64, refusal: Refusal) -> Result<(), Refusal> {
    let is_full = state.partner_queues.get(&partner).is_some_and(|queue| queue.is_full(state.now, deadline_ms));
    if is_full { Err(refusal) } else { Ok(()) }
}

/// Checks that an SP can deliver one more order within `deadline_ms`.
///
/// # Errors
/// [`Refusal::SpBusy`].
pub(crate) fn check_sp(state: &State, sp: SpId, deadline_ms: u32) -> Result<(), Refusal> {
    mutant!(SpOversold, return Ok(()));
    check(state, Partner::Sp(sp), deadline_ms.into(), Refusal::SpBusy)
}

/// Checks that a home province can decide one more payment in time.
///
/// # Errors
/// [`Refusal::ProvinceBusy`].
pub(crate) fn check_province(state: &State, home: ProvinceId) -> Result<(), Refusal> {
    check(state, Partner::Province(home), state.policy.payment_timeout_ms, Refusal::ProvinceBusy)
}

/// Checks that a rail's provider can respond to one more hold or debit in time.
///
/// # Errors
/// [`Refusal::RailBusy`].
pub(crate) fn check_rail(state: &State, rail: RailName) -> Result<(), Refusal> {
    mutant!(RailOversold, return Ok(()));
    let Some(provider) = Provider::of(rail) else { return Ok(()) };
    // Half of a province's deadline, so that one slow bank does not make this province busy for the others.
    check(state, Partner::Provider(provider), state.policy.payment_timeout_ms / 2, Refusal::RailBusy)
}
