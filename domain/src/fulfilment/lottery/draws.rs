//! 期次, lottery draws: a bet is taken whole or not at all before its draw closes (product §3, lottery).
//!
//! ```text
//!  bet ─▶ paid ─▶ the SP is told ─▶ accepted
//!   │       │           │ not by the close: the money goes back
//!   │       └ paid after the close: the SP is not told, the money goes back
//!   └ after the close: refused, nothing moved
//! ```
//!
//! After the close nobody takes a bet back: see `cancellation.rs`.
//!
//! An SP says when the draw closes that its bets are for; a bet is for the draw that was open when it was
//! taken. A lottery without a draw sells bets at any time: for those it has when it gives somebody a prize, a draw has been
//! held.

use crate::base::ids::{DrawId, OrderId, ProductId};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::fulfilment::lottery::{Draw, DrawRecord};
use crate::products::{Application, Terms};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use serde::{Deserialize, Serialize};

impl State {
    /// The last draw that was opened for a product; it may have closed.
    #[must_use]
    pub fn draw_of_product(&self, product: ProductId) -> Option<Draw> {
        self.lottery.draws.of_product.get(&product).copied()
    }

    /// The draw that a bet is for.
    #[must_use]
    pub fn draw_of(&self, order: OrderId) -> Option<Draw> {
        self.lottery.draws.of_order.get(&order).copied()
    }

    /// What is known of a draw of a product, for as long as its bets are kept.
    #[must_use]
    pub fn draw_record(&self, product: ProductId, draw: DrawId) -> Option<&DrawRecord> {
        self.lottery.draw_records.rows.get(&(product, draw))
    }
}

/// Opens a draw for the next bets on a product. The province that sells it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetDraw {
    /// The lottery product.
    pub product: ProductId,
    /// The draw and its closing time.
    pub draw: Draw,
}

/// Bets on a product are for this draw from here on; or the same draw closes at another time.
///
/// # Errors
/// In this order: [`Refusal::ProductNotFound`]; [`Refusal::NotALottery`]; [`Refusal::DrawInPast`];
/// [`Refusal::DrawCancelled`].
pub(crate) fn set_draw(state: &mut State, &SetDraw { product, draw }: &SetDraw) -> Result<Outcome, Refusal> {
    let terms = state.listed_product(product).ok_or(Refusal::ProductNotFound)?.terms();
    if terms.application != Application::Lottery {
        return Err(Refusal::NotALottery);
    }
    if draw.closes_at <= state.now {
        return Err(Refusal::DrawInPast);
    }
    if state.draw_record(product, draw.id).is_some_and(|known| known.cancelled.is_some()) {
        return Err(Refusal::DrawCancelled);
    }
    note_draw(state, product, draw);
    state.entry.digest.feed(&(product, &draw));
    state.lottery.draws.of_product.insert(product, draw);
    Ok(Outcome::Product(product))
}

/// Notes a draw that was opened, or closes at another time.
fn note_draw(state: &mut State, product: ProductId, draw: Draw) {
    // One that was open before there were rows of draws has bets of which no row tells.
    let is_older = state.draw_of_product(product).is_some_and(|open| open.id == draw.id);
    let opened_at = if is_older { LogTime(0) } else { state.now };
    let opened_at = state.draw_record(product, draw.id).map_or(opened_at, |known| known.opened_at);
    let row = DrawRecord { opened_at, closes_at: draw.closes_at, cancelled: None };
    state.entry.digest.feed(&row);
    state.lottery.draw_records.rows.insert((product, draw.id), row);
}

/// Checks that the money of an order may still move by a reversal or a refund that somebody asks for.
///
/// # Errors
/// [`Refusal::DrawClosed`] for a bet whose draw has closed, or must have been held.
pub(crate) fn check_not_at_stake(state: &State, order: OrderId) -> Result<(), Refusal> {
    let closed = closing_time(state, order).map_or_else(|| is_drawn(state, order), |closes_at| closes_at <= state.now);
    if closed { Err(Refusal::DrawClosed) } else { Ok(()) }
}

/// True for a bet without a draw that was taken before its SP has given somebody else a prize.
fn is_drawn(state: &State, order: OrderId) -> bool {
    let Some(order) = state.order(order).filter(|_| state.award_of(order).is_none()) else { return false };
    let taken = order.timeline.first().map_or(LogTime(0), |entry| entry.at);
    state.lottery.awarded.get(&order.product.id).is_some_and(|awarded| taken <= *awarded)
}

/// An SP gives a prize for a bet. Without a draw nobody has said when there would be a winner: now there is one.
pub(crate) fn bet_awarded(state: &mut State, order: OrderId) {
    if state.draw_of(order).is_none() {
        let product = state.order(order).expect("the verb has found the bet").product.id;
        state.entry.digest.feed(&(product, state.now));
        state.lottery.awarded.insert(product, state.now);
    }
}

/// Log time at which the draw of a bet closes, or has; `None` for what is no bet on a draw. An SP may have moved it since the bet
/// was taken.
pub(crate) fn closing_time(state: &State, order: OrderId) -> Option<LogTime> {
    let bet = state.draw_of(order)?;
    let product = state.order(order).map(|order| order.product.id);
    let row = product.and_then(|product| state.draw_record(product, bet.id));
    Some(row.map_or(bet.closes_at, |row| row.closes_at))
}

/// An award of a bet came to nothing: when its draw was cancelled meanwhile, the cancellation goes on from this bet, so that it
/// gets its money back like all others.
pub(crate) fn award_undone(state: &mut State, order: OrderId) {
    let Some((product, bet)) = state.order(order).map(|order| order.product.id).zip(state.draw_of(order)) else {
        return;
    };
    let row = state.lottery.draw_records.rows.get_mut(&(product, bet.id));
    let Some(row) = row.filter(|row| row.cancelled.is_some()) else { return };
    let cancelled = row.cancelled.as_mut().expect("just seen");
    let (id, was_over) = (cancelled.id, cancelled.next.is_none());
    cancelled.next = Some(cancelled.next.map_or(order, |next| next.min(order)));
    state.entry.digest.feed(&*row);
    if was_over {
        state.lottery.draw_records.cancelling.insert(id, (product, bet.id));
        state.timers.insert(Timer::new(state.now, TimerKind::DrawCancelled(id)), ());
    }
}

/// The draw that a bet taken now is for.
///
/// # Errors
/// [`Refusal::DrawClosed`].
pub(crate) fn open_draw(state: &State, product: ProductId, terms: &Terms) -> Result<Option<Draw>, Refusal> {
    let draw = state.draw_of_product(product).filter(|_| terms.application == Application::Lottery);
    match draw {
        Some(draw) if draw.closes_at <= state.now => Err(Refusal::DrawClosed),
        draw => Ok(draw),
    }
}

pub(crate) fn bet_on(state: &mut State, order: OrderId, draw: Draw) {
    state.entry.digest.feed(&(order, &draw));
    state.lottery.draws.of_order.insert(order, draw);
}

/// See [`State::check_all`].
pub(crate) fn check_draws(state: &State) -> Result<(), String> {
    for (id, draw) in state.lottery.draws.of_order.iter() {
        if state.order(*id).is_none() && state.may_be_cold((*id).into()) {
            continue;
        }
        let order = state.order(*id).ok_or_else(|| format!("{id} is a bet and is forgotten"))?;
        let taken = order.timeline.first().map_or(LogTime(0), |entry| entry.at);
        if taken >= draw.closes_at {
            return Err(format!("{id} was taken at {taken}, its draw closed at {}", draw.closes_at));
        }
        let told_by = order.deliver_by.0.min(draw.closes_at.0.max(order.paid_at().unwrap_or_default().0));
        if order.deliver_by != LogTime(told_by) {
            return Err(format!("{id} may be accepted until {}, its draw closes before", order.deliver_by));
        }
    }
    Ok(())
}
