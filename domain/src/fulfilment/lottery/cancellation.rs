//! Cancellation of a lottery draw by its SP. After the close a bet is at stake: its money moves by an award, or because the
//! whole draw does not take place (product §3, lottery).
//!
//! ```text
//!  before the close   a bet is reversed or refunded like any order
//!  after it           refused: draw_closed
//!  draw cancelled     no bet is taken any more; every bet that was gets its money back, some with each tick:
//!                       not delivered yet  reversed          delivered  what is left of it is refunded
//!                       awarded            stays as it is
//! ```

use crate::base::ids::{DrawId, IssuedId, OrderId, ProductId, ReversalId};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::cold::keys;
use crate::fulfilment::lottery::{DrawCancellation, DrawRecord};
use crate::orders::{OrderStatus, ReversalReason, refund, reversal};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use serde::{Deserialize, Serialize};

/// Bets that one firing of the timer looks at.
const BETS_PER_FIRING: usize = 64;

/// Cancellation of a draw. The province that sells it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CancelDraw {
    /// The lottery product.
    pub product: ProductId,
    /// Draw number; issued by the SP.
    pub draw: DrawId,
    /// Name of whoever cancels, as the caller gives it; kept with the cancellation.
    pub by: String,
}

/// Cancels a draw, before or after its close. Cancelling it again changes nothing.
///
/// # Errors
/// In this order: [`Refusal::ProductNotFound`]; [`Refusal::DrawUnknown`].
pub(crate) fn cancel_draw(
    state: &mut State,
    CancelDraw { product, draw, by }: &CancelDraw,
) -> Result<Outcome, Refusal> {
    let (product, draw) = (*product, *draw);
    state.product(product).ok_or(Refusal::ProductNotFound)?;
    let row = state.draw_record(product, draw).cloned().or_else(|| {
        // Opened before there were rows of draws.
        let known = state.draw_of_product(product).filter(|known| known.id == draw)?;
        Some(DrawRecord { opened_at: LogTime(0), closes_at: known.closes_at, cancelled: None })
    });
    let mut row = row.ok_or(Refusal::DrawUnknown)?;
    if row.cancelled.is_some() {
        return Ok(Outcome::Product(product));
    }

    // From here it must succeed.
    let id: ReversalId = state.ids.issue(state.now, state.province);
    let next = Some(OrderId::issue(row.opened_at, state.province, 0));
    row.cancelled = Some(DrawCancellation { id, at: state.now, by: by.clone(), next });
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

/// Gives the next bets of a cancelled draw their money back.
pub(crate) fn give_bets_back(state: &mut State, timer: Timer, id: ReversalId) {
    state.timers.remove(&timer);
    let Some(&(product, draw)) = state.lottery.draw_records.cancelling.get(&id) else { return };
    let from = state.draw_record(product, draw).and_then(|row| row.cancelled.as_ref()?.next);
    let from = from.expect("a draw that is being cancelled knows where it stands");
    let mut bets = state.lottery.draws.of_order.iter_from(from);
    let looked_at: Vec<(OrderId, DrawId)> =
        bets.by_ref().take(BETS_PER_FIRING).map(|(order, bet)| (*order, bet.id)).collect();
    let mut next = bets.next().map(|(order, _)| *order);
    drop(bets);

    let mut again = state.now;
    for (order, bet) in looked_at {
        if bet == draw && keys::is_cold(state, order.bits()) {
            // Whoever proposes the next tick recalls it first.
            (next, again) = (Some(order), state.now.plus_ms(1));
            break;
        }
        if bet == draw && state.retained_order(order).is_some_and(|order| order.product.id == product) {
            give_bet_back(state, order);
        }
    }
    let row = state.lottery.draw_records.rows.get_mut(&(product, draw)).expect("just found");
    row.cancelled.as_mut().expect("just found").next = next;
    state.entry.digest.feed(&*row);
    if next.is_some() {
        state.timers.insert(Timer::new(again, TimerKind::DrawCancelled(id)), ());
    } else {
        state.lottery.draw_records.cancelling.remove(&id);
    }
}

/// The bets that cancellations come to next.
pub(crate) fn next_bets(state: &State) -> Vec<OrderId> {
    let of_draw = |(_, &(product, draw)): (_, &(ProductId, DrawId))| {
        let from = state.draw_record(product, draw)?.cancelled.as_ref()?.next?;
        let bets = state.lottery.draws.of_order.iter_from(from).take(4 * BETS_PER_FIRING);
        Some(bets.filter(move |(_, bet)| bet.id == draw).map(|(order, _)| *order))
    };
    state.lottery.draw_records.cancelling.iter().filter_map(of_draw).flatten().collect()
}

fn give_bet_back(state: &mut State, id: OrderId) {
    let order = state.order(id).expect("the caller has found it");
    match order.status {
        OrderStatus::AwaitingConfirmation | OrderStatus::Paying | OrderStatus::Reserved | OrderStatus::Delivering => {
            reversal::begin_reversal(state, id, ReversalReason::DrawCancelled);
        }
        OrderStatus::Delivered | OrderStatus::PartlyRefunded => {
            let left = order.refundable();
            if left.is_positive() && state.award_of(id).is_none() {
                refund::begin_refund(state, id, left);
            }
        }
        _ => {}
    }
}

/// Forgets draws whose bets are forgotten, so many at most.
pub(crate) fn prune_draws(state: &mut State, before: LogTime, rows_max: usize) {
    let over = |(_, row): &(&(ProductId, DrawId), &DrawRecord)| {
        row.closes_at < before && row.cancelled.as_ref().is_none_or(|cancelled| cancelled.next.is_none())
    };
    let old: Vec<_> = state.lottery.draw_records.rows.iter().filter(over).map(|(key, _)| *key).take(rows_max).collect();
    for key in old {
        state.lottery.draw_records.rows.remove(&key);
    }
}

/// See [`State::check_all`].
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
