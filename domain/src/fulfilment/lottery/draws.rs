//! Lottery draws (期次): a bet is accepted in full before its draw closes, or not at all (source §4.4, lottery).
//!
//! ```text
//!  bet ─▶ paid ─▶ SP notified ─▶ accepted
//!   │       │           │ not accepted by the close: reversed
//!   │       └ paid after the close: reversed without notifying the SP
//!   └ after the close: refused, no money moves
//! ```
//!
//! After the close, a stake is returned only by cancelling the draw (`cancellation.rs`).
//!
//! The SP sets each draw's closing time, and a bet belongs to the draw that was open when it was ordered. A lottery
//! without draws sells bets at any time; each award then closes all bets ordered up to that moment.

use crate::base::ids::IssuedId;
use crate::base::ids::{DrawId, OrderId, ProductId};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::cold::{NaturalKey, natural_keys};
use crate::fulfilment::lottery::{Draw, DrawRecord};
use crate::orders::Order;
use crate::products::{Application, Terms};
use crate::quotas::{Owner, Quota};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::retention::Expiring;
use crate::state::timer::{Timer, TimerKind};
use serde::{Deserialize, Serialize};
use serde_json::json;

impl State {
    /// Returns the product's most recently opened draw, which may have closed.
    #[must_use]
    pub fn draw_of_product(&self, product: ProductId) -> Option<Draw> {
        self.lottery.draws.of_product.get(&product).copied()
    }

    /// Returns the draw that a bet belongs to.
    #[must_use]
    pub fn draw_of(&self, order: OrderId) -> Option<Draw> {
        self.lottery.draws.of_order.get(&order).copied()
    }

    /// Returns the record of a product's draw, unless it has been pruned.
    #[must_use]
    pub fn draw_record(&self, product: ProductId, draw: DrawId) -> Option<&DrawRecord> {
        self.lottery.draw_records.rows.get(&(product, draw))
    }
}

/// Command to open a draw for subsequent bets. Runs in the province that sells the product.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetDraw {
    /// The lottery product.
    pub product: ProductId,
    /// The draw and its closing time.
    pub draw: Draw,
}

impl StaffCommand for SetDraw {
    fn case(&self, state: &State) -> Case {
        // The result may be known after the announced close, so a later one allows sure bets and refunds of lost ones.
        let current = state.draw_record(self.product, self.draw.id).map(|known| known.closes_at);
        let permission = if current.is_some_and(|at| at < self.draw.closes_at) {
            Permission::DrawReopen
        } else {
            Permission::DrawSet
        };
        Case::of_product(state, permission, self.product)
            .before(current.map(|at| json!({ "closes_at": at.to_string(), "draw_id": self.draw.id.to_string() })))
            .after(json!({ "closes_at": self.draw.closes_at.to_string(), "draw_id": self.draw.id.to_string() }))
    }
}

/// Opens a draw for a product, or changes the closing time of the same draw.
///
/// # Errors
/// In this order: [`Refusal::ProductNotFound`]; [`Refusal::NotALottery`]; [`Refusal::DrawInPast`];
/// [`Refusal::DrawCancelled`]; [`Refusal::QuotaExceeded`].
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
    if state.draw_record(product, draw.id).is_none() {
        let sp = terms.sp;
        Quota::SpDraws.take(state, Owner::Sp(sp), 1)?;
    }
    note_draw(state, product, draw);
    state.entry.digest.feed(&(product, &draw));
    state.lottery.draws.of_product.insert(product, draw);
    Ok(Outcome::Product(product))
}

/// Creates or updates a draw's record.
fn note_draw(state: &mut State, product: ProductId, draw: Draw) {
    if state.draw_record(product, draw.id).is_none() {
        state.retention.schedule(draw.closes_at, Expiring::Draw(product, draw.id));
    }
    let opened_at = state.draw_record(product, draw.id).map_or(state.now, |known| known.opened_at);
    let stakes = state.draw_record(product, draw.id).map(|known| known.stakes).unwrap_or_default();
    let row = DrawRecord { opened_at, stakes, closes_at: draw.closes_at, cancelled: None };
    state.entry.digest.feed(&row);
    state.lottery.draw_records.rows.insert((product, draw.id), row);
}

/// Checks that an order is not a bet on a draw that is closed at `now`, which cannot be reversed or refunded on request.
///
/// # Errors
/// [`Refusal::DrawClosed`], also for a bet without a draw that a later award has closed.
pub(crate) fn check_not_at_stake(state: &State, order: OrderId, now: LogTime) -> Result<(), Refusal> {
    let closed = closing_time(state, order).map_or_else(|| is_drawn(state, order), |closes_at| closes_at <= now);
    if closed { Err(Refusal::DrawClosed) } else { Ok(()) }
}

/// Returns `true` if an unawarded bet without a draw was ordered no later than the product's last award.
fn is_drawn(state: &State, order: OrderId) -> bool {
    let Some(order) = state.order(order).filter(|_| !state.is_awarded(order)) else { return false };
    let ordered_at = order.timeline.first().map_or(LogTime(0), |entry| entry.at);
    state.lottery.awarded.get(&order.product.id).is_some_and(|awarded| ordered_at <= *awarded)
}

/// Records the time of an award for a bet without a draw, which shows that a draw has been held.
pub(crate) fn bet_awarded(state: &mut State, order: OrderId) {
    if state.draw_of(order).is_none() {
        let product = state.order(order).expect("the caller has found the bet").product.id;
        state.entry.digest.feed(&(product, state.now));
        state.lottery.awarded.insert(product, state.now);
    }
}

/// Returns the current closing time of a bet's draw, which the SP may have changed since the order; `None` if the order
/// has no draw.
pub(crate) fn closing_time(state: &State, order: OrderId) -> Option<LogTime> {
    let bet = state.draw_of(order)?;
    let product = state.order(order).map(|order| order.product.id);
    let row = product.and_then(|product| state.draw_record(product, bet.id));
    Some(row.map_or(bet.closes_at, |row| row.closes_at))
}

/// Handles a rejected or returned award. If the bet's draw was cancelled meanwhile, resumes the cancellation at this
/// bet so that it is refunded too.
pub(crate) fn award_undone(state: &mut State, order: OrderId) {
    let Some((product, bet)) = state.order(order).map(|order| order.product.id).zip(state.draw_of(order)) else {
        return;
    };
    let row = state.lottery.draw_records.rows.get_mut(&(product, bet.id));
    let Some(row) = row.filter(|row| row.cancelled.is_some()) else { return };
    let cancelled = row.cancelled.as_mut().expect("just seen");
    let (id, was_finished) = (cancelled.id, cancelled.next.is_none());
    cancelled.next = Some(cancelled.next.map_or(order, |next| next.min(order)));
    state.entry.digest.feed(&*row);
    if was_finished {
        state.lottery.draw_records.cancelling.insert(id, (product, bet.id));
        state.timers.insert(Timer::new(state.now, TimerKind::DrawCancelled(id)), ());
    }
}

/// Returns the draw that a new bet belongs to, if the product has draws.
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

pub(crate) fn bet_on(state: &mut State, order: &Order, draw: Draw) {
    state.entry.digest.feed(&(order.id, &draw));
    state.lottery.draws.of_order.insert(order.id, draw);
    natural_keys::insert(state, NaturalKey::Draw(order.product.id, draw.id), order.id.bits());
    if let Some(row) = state.lottery.draw_records.rows.get_mut(&(order.product.id, draw.id)) {
        row.stakes += order.amount;
    }
}

/// Checks that bets were ordered and are due before their draw closes, for [`State::check_all`].
pub(crate) fn check_draws(state: &State) -> Result<(), String> {
    for (id, draw) in state.lottery.draws.of_order.iter() {
        let order = state.order(*id).ok_or_else(|| format!("{id} is a bet but was pruned"))?;
        let ordered_at = order.timeline.first().map_or(LogTime(0), |entry| entry.at);
        if ordered_at >= draw.closes_at {
            return Err(format!("{id} was ordered at {ordered_at}, its draw closed at {}", draw.closes_at));
        }
        let latest_deadline = order.deliver_by.0.min(draw.closes_at.0.max(order.paid_at().unwrap_or_default().0));
        if order.deliver_by != LogTime(latest_deadline) {
            return Err(format!("{id} may be accepted until {}, its draw closes before", order.deliver_by));
        }
    }
    Ok(())
}
