//! Cancellation of a lottery draw by its SP. Once a draw has closed, a stake is returned only if the whole draw is
//! cancelled (source §4.4, lottery).
//!
//! ```text
//!  before the close   a bet can be reversed or refunded like any order
//!  after the close    refused with draw_closed
//!  draw cancelled     no new bets are accepted; existing bets are processed in batches, on ticks:
//!                       not delivered yet: reversed      delivered: the remaining amount is refunded
//!                       awarded: unchanged
//! ```

use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::withhold::withhold;
use crate::base::ids::{DrawId, IssuedId, OrderId, ProductId, ReversalId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::cold::keys;
use crate::cold::status::Status;
use crate::cold::{NaturalKey, natural_keys};
use crate::controls::Permit;
use crate::fulfilment::lottery::{CancellationRetry, DrawCancellation};
use crate::orders::held_refund;
use crate::orders::{OrderStatus, ReversalReason, refund, reversal};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Number of bets scanned each time the cancellation timer fires.
const BETS_PER_FIRING: usize = 64;
/// Number of firings without progress after which evicted bets are left for another pass. Their rows may be lost.
const STALLS_MAX: u8 = 20;

/// Command to cancel a draw. Runs in the province that sells the product.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CancelDraw {
    /// The lottery product.
    pub product: ProductId,
    /// Draw number; issued by the SP.
    pub draw: DrawId,
}

impl StaffCommand for CancelDraw {
    fn case(&self, state: &State) -> Case {
        let case = Case::of_product(state, Permission::DrawCancel, self.product);
        let sp = case.sp;
        // The approval refunds the stakes even if the merchant has been paid for them.
        case.after(json!({
            "draw_id": self.draw.to_string(),
            "stakes": state.draw_record(self.product, self.draw).map(|row| row.stakes.to_string()),
            "exposure": sp.map(|sp| state.exposure(&Counterparty::Sp(sp)).to_string()),
            "exposure_limit": sp.and_then(|sp| state.exposure_limit(&Counterparty::Sp(sp))).map(|limit| limit.to_string()),
            "suspended": sp.and_then(|sp| state.sp(sp)).is_some_and(|sp| sp.suspended),
        }))
    }
}

/// Cancels a draw, before or after its close. Idempotent.
///
/// # Errors
/// In this order: [`Refusal::ProductNotFound`]; [`Refusal::DrawUnknown`].
pub(crate) fn cancel_draw(state: &mut State, CancelDraw { product, draw }: &CancelDraw) -> Result<Outcome, Refusal> {
    let (product, draw) = (*product, *draw);
    state.product(product).ok_or(Refusal::ProductNotFound)?;
    let mut row = state.draw_record(product, draw).cloned().ok_or(Refusal::DrawUnknown)?;
    if row.cancelled.is_some() {
        return Ok(Outcome::Product(product));
    }

    // All checks have passed; nothing below may fail.
    let id: ReversalId = state.ids.issue(state.now, state.province);
    let next = Some(OrderId::issue(row.opened_at, state.province, 0));
    row.cancelled = Some(DrawCancellation {
        id,
        at: state.now,
        by: state.entry.actor_name(),
        next,
        retry: CancellationRetry::default(),
    });
    row.closes_at = row.closes_at.min(state.now);
    if let Some(open) = state.lottery.draws.of_product.get_mut(&product).filter(|open| open.id == draw) {
        open.closes_at = row.closes_at;
        state.entry.digest.feed(&(product, &*open));
    }
    state.entry.digest.feed(&row);
    state.lottery.draw_records.rows.insert((product, draw), row);
    state.lottery.draw_records.cancelling.insert(id, (product, draw));
    state.timers.insert(Timer::new(state.now, TimerKind::DrawCancelled(id)), ());
    Ok(Outcome::Product(product))
}

/// Reverses or refunds the next batch of a cancelled draw's bets.
pub(crate) fn return_bets(state: &mut State, timer: Timer, id: ReversalId) {
    state.timers.remove(&timer);
    let Some(&(product, draw)) = state.lottery.draw_records.cancelling.get(&id) else { return };
    let cancelled = state.draw_record(product, draw).and_then(|row| row.cancelled.as_ref());
    let running = cancelled.and_then(|cancelled| Some((cancelled.next?, cancelled.at, cancelled.retry)));
    let (from, cancelled_at, mut retry) = running.expect("a running cancellation has a next order");
    let mut batch: Vec<OrderId> = bets_from(state, (product, draw), from).take(BETS_PER_FIRING + 1).collect();
    let mut next = if batch.len() > BETS_PER_FIRING { batch.pop() } else { None };

    let mut again = state.now;
    for order in batch {
        if keys::is_cold(state, order.bits()) {
            if retry.stalls >= STALLS_MAX {
                retry.first_skipped.get_or_insert(order);
                continue;
            }
            // The order is evicted; the proposer of the next tick reloads it first.
            (next, again) = (Some(order), state.now.plus_ms(1));
            break;
        }
        let is_on_draw = state.draw_of(order).is_some_and(|bet| bet.id == draw);
        if is_on_draw && state.retained_order(order).is_some_and(|order| order.product.id == product) {
            return_stake(state, order);
        }
    }
    retry.stalls = if next == Some(from) { retry.stalls + 1 } else { 0 };
    retry.is_paused = next.is_none() && retry.first_skipped.is_some();
    if retry.is_paused {
        // The pause doubles with each pass.
        (next, again) = (retry.first_skipped.take(), state.now.plus_ms(state.now.ms_since(cancelled_at)));
    }
    let row = state.lottery.draw_records.rows.get_mut(&(product, draw)).expect("just found");
    let cancelled = row.cancelled.as_mut().expect("just found");
    (cancelled.next, cancelled.retry) = (next, retry);
    state.entry.digest.feed(&*row);
    if next.is_some() {
        state.timers.insert(Timer::new(again, TimerKind::DrawCancelled(id)), ());
    } else {
        state.lottery.draw_records.cancelling.remove(&id);
    }
}

/// Returns the bets on a draw from `from` on and, rarely, orders that are not.
fn bets_from(state: &State, (product, draw): (ProductId, DrawId), from: OrderId) -> impl Iterator<Item = OrderId> {
    natural_keys::keys(state, NaturalKey::Draw(product, draw), from.bits()).map(OrderId::from_bits)
}

/// Returns the bets that running cancellations will process next.
pub(crate) fn next_bets(state: &State) -> Vec<OrderId> {
    let of_draw = |(_, &(product, draw)): (_, &(ProductId, DrawId))| {
        let from =
            state.draw_record(product, draw)?.cancelled.as_ref().filter(|cancelled| !cancelled.retry.is_paused)?.next?;
        Some(bets_from(state, (product, draw), from).take(4 * BETS_PER_FIRING))
    };
    state.lottery.draw_records.cancelling.iter().filter_map(of_draw).flatten().collect()
}

fn return_stake(state: &mut State, id: OrderId) {
    let order = state.order(id).expect("the caller has found it");
    match order.status {
        OrderStatus::AwaitingConfirmation | OrderStatus::Paying | OrderStatus::Reserved | OrderStatus::Delivering => {
            reversal::begin_reversal(state, id, ReversalReason::DrawCancelled);
        }
        // A free bet has nothing to refund, but must not stay eligible for an award.
        OrderStatus::Delivered if order.amount == Money::ZERO && !state.is_awarded(id) => {
            reversal::begin_reversal(state, id, ReversalReason::DrawCancelled);
        }
        OrderStatus::Delivered | OrderStatus::PartlyRefunded => {
            let sp = order.sp;
            let left = order.refundable();
            held_refund::grant_all(state, sp, id);
            if left.is_positive() && !state.is_awarded(id) {
                refund::begin_refund(state, Permit::GRANTED_REFUND, id, left);
                withhold(state, sp);
            }
        }
        _ => {}
    }
}

/// Removes a draw that closed before `before` and has no cancellation running. Returns the status of its row afterwards.
pub(crate) fn prune_draw(state: &mut State, key: (ProductId, DrawId), before: LogTime) -> Status {
    let Some(row) = state.lottery.draw_records.rows.get(&key) else { return Status::Absent };
    if row.closes_at >= before {
        return Status::Finished(row.closes_at);
    }
    if row.cancelled.as_ref().is_some_and(|cancelled| cancelled.next.is_some()) {
        return Status::InUse;
    }
    state.lottery.draw_records.rows.remove(&key);
    Status::Absent
}

/// Checks the index of running cancellations, for [`State::check_all`].
pub(crate) fn check_cancellations(state: &State) -> Result<(), String> {
    let open = state.lottery.draw_records.rows.iter().filter_map(|(key, row)| {
        let cancelled = row.cancelled.as_ref().filter(|cancelled| cancelled.next.is_some())?;
        Some((cancelled.id, *key))
    });
    let mut open: Vec<_> = open.collect();
    open.sort_unstable();
    let listed: Vec<_> = state.lottery.draw_records.cancelling.iter().map(|(id, key)| (*id, *key)).collect();
    if open != listed {
        return Err(format!("draws being cancelled: {open:?}, listed: {listed:?}"));
    }
    Ok(())
}
