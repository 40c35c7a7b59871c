//! An SP's orders of a span of time, newest first, whether they are in memory or not. Those that have left are found by the SP's
//! own events, so the search costs what that SP has sold, not what the province has. An order that was declined before its SP
//! heard of it has no event, and is found by its id alone once it has left.

use std::collections::BTreeSet;
use std::ops::Range;

use mpss_cluster::History;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::sps::events::SpEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{LogTime, Order, OrderId, SpId, State};

use crate::accounting::journal::{self, JournalError};
use crate::context::Context;
use crate::request_error::RequestError;

/// Orders that are read from disk for one answer, about.
const COLD_ORDERS: usize = 2_000;
/// Events that are read at once.
const PART: u64 = 1_024;
/// An SP hears of an order this soon after it was taken, in ms: a confirmation and a payment have ended by then.
const TOLD_WITHIN_MS: u64 = 600_000;

/// The newest part of an SP's orders.
#[derive(Debug)]
pub struct SpOrders {
    state: Box<State>,
    sp: SpId,
    taken: Range<LogTime>,
    /// There may be more, taken before this log time.
    pub more_before: Option<LogTime>,
}

impl SpOrders {
    /// Finds those that were `taken` in a span of log time.
    ///
    /// # Errors
    /// [`RequestError::Unavailable`] without a leader, or while this node's journal is being refilled.
    pub async fn find(context: &Context, sp: SpId, taken: Range<LogTime>) -> Result<Self, RequestError> {
        let state = context.replica.read_linearizable(|state| Box::new(state.clone())).await?;
        let Some(cold_until) = state.cold_until().filter(|until| *until >= taken.start) else {
            return Ok(Self { state, sp, taken, more_before: None });
        };
        let (cold, last) = (taken.start..taken.end.min(cold_until.plus_ms(1)), state.last_sp_event(sp));
        let (ids, more_before) = journal::read(context, move |history| newest_told(history, sp, last, &cold)).await?;
        let state = context.replica.with_cold_rows(&state, ids.into_iter().map(Into::into).collect()).await?;
        Ok(Self { state, sp, taken: more_before.unwrap_or(taken.start)..taken.end, more_before })
    }

    /// The state that has them.
    #[must_use]
    pub fn state(&self) -> &State {
        &self.state
    }

    /// The orders, newest first.
    pub fn orders(&self) -> impl Iterator<Item = &Order> {
        let within =
            self.state.orders_since(self.taken.start).take_while(|order| order.id.issued_at() < self.taken.end);
        within.filter(|order| order.sp == self.sp).collect::<Vec<_>>().into_iter().rev()
    }
}

/// Ids of the newest orders `taken` that events up to number `last` name; with a time when they are all from then on, and not all.
fn newest_told(
    history: &History,
    sp: SpId,
    last: u64,
    taken: &Range<LogTime>,
) -> Result<(BTreeSet<OrderId>, Option<LogTime>), JournalError> {
    let first = journal::first_number_from(history, sp.bits(), last, taken.start)?;
    let mut end = journal::first_number_from(history, sp.bits(), last, taken.end.plus_ms(TOLD_WITHIN_MS))?;
    let mut ids = BTreeSet::new();
    while end > first {
        let (begin, mut earliest) = (end.saturating_sub(PART).max(first), LogTime(u64::MAX));
        journal::each_record(history, sp.bits(), begin..=end - 1, |record| {
            earliest = earliest.min(record.at);
            if let JournalBody::SpTold { event: SpEvent::Order { order, .. }, .. } = record.body
                && taken.contains(&order.issued_at())
            {
                ids.insert(order);
            }
        })?;
        end = begin;
        // No order has an event before it was taken.
        let whole_from = earliest.plus_ms(1);
        if end > first && ids.iter().rev().nth(COLD_ORDERS).is_some_and(|id| id.issued_at() >= whole_from) {
            ids.retain(|id| id.issued_at() >= whole_from);
            return Ok((ids, Some(whole_from)));
        }
    }
    Ok((ids, None))
}
