//! Lists an SP's orders in a time range, newest first, including cold orders. Cold orders are found through the SP's
//! event stream, so the cost depends on that SP's volume, not the province's. An order that was declined before the SP
//! was notified has no event, and once cold can only be found by id.

use std::collections::BTreeSet;
use std::ops::Range;

use mpss_cluster::{JournalStore, ReadError};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::{ColdRef, NotOnDisk};
use mpss_domain::sps::events::SpEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{LogTime, Order, OrderId, SpId, State};

use crate::accounting::journal::{self, JournalError};
use crate::context::Context;
use crate::request_error::RequestError;

/// Approximate maximum of cold orders read for one response.
const COLD_ORDERS: usize = 2_000;
/// Number of events read at a time.
const CHUNK_EVENTS: u64 = 1_024;
/// Maximum time from placing an order to its first SP event, in ms. Confirmation and payment have ended by then.
const FIRST_EVENT_WITHIN_MS: u64 = 600_000;

/// One page of an SP's orders.
#[derive(Debug)]
pub struct SpOrders {
    state: Box<State>,
    sp: SpId,
    range: Range<LogTime>,
    /// If set, there may be more orders placed before this log time.
    pub more_before: Option<LogTime>,
    /// `true` if the page may lack orders because records are lost.
    pub incomplete: bool,
}

impl SpOrders {
    /// Finds the newest orders placed within `range`.
    ///
    /// # Errors
    /// [`RequestError::Unavailable`] without a leader, or while this node's journal is being refilled;
    /// [`RequestError::RecordLost`] until the loss of an event of the page is accepted.
    pub async fn find(context: &Context, sp: SpId, range: Range<LogTime>) -> Result<Self, RequestError> {
        let state = context.replica.read_linearizable(|state| Box::new(state.clone())).await?;
        let Some(cold_until) = state.cold_until().filter(|until| *until >= range.start) else {
            return Ok(Self { state, sp, range, more_before: None, incomplete: false });
        };
        let (cold, last) = (range.start..range.end.min(cold_until.plus_ms(1)), state.last_sp_event(sp));
        let (ids, more_before, lost) =
            journal::read(context, move |journal| newest_order_ids(journal, sp, last, &cold)).await?;
        let names: Vec<ColdRef> = ids.into_iter().map(Into::into).collect();
        let loaded = context.replica.with_cold_rows(&state, names.clone()).await;
        let (state, incomplete) = match loaded {
            Err(ReadError::RecordLost) => {
                (journal::read(context, move |journal| with_intact_rows(&state, &names, journal)).await?, true)
            }
            loaded => (loaded?, lost > 0),
        };
        Ok(Self { state, sp, range: more_before.unwrap_or(range.start)..range.end, more_before, incomplete })
    }

    /// Returns a state that contains the orders.
    #[must_use]
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Returns the orders, newest first.
    pub fn orders(&self) -> impl Iterator<Item = &Order> {
        let within =
            self.state.orders_since(self.range.start).take_while(|order| order.id.issued_at() < self.range.end);
        within.filter(|order| order.sp == self.sp).collect::<Vec<_>>().into_iter().rev()
    }
}

/// Returns a copy of `state` with those rows of `names` that are not lost. Blocks.
fn with_intact_rows(state: &State, names: &[ColdRef], journal: &JournalStore) -> Result<Box<State>, JournalError> {
    let mut state = state.clone();
    for &name in names {
        match state.clone().with_cold_rows(&[name], journal) {
            Ok(loaded) => state = loaded,
            Err(NotOnDisk::Lost) => {}
            Err(NotOnDisk::Missing) => return Err(JournalError::Behind),
        }
    }
    Ok(Box::new(state))
}

/// Returns the ids of the newest orders in `range` that have an event numbered up to `last`. If the result is
/// truncated, also returns the time from which it is complete. The last value counts the lost events.
fn newest_order_ids(
    journal: &JournalStore,
    sp: SpId,
    last: u64,
    range: &Range<LogTime>,
) -> Result<(BTreeSet<OrderId>, Option<LogTime>, u64), JournalError> {
    let period = range.start..range.end.plus_ms(FIRST_EVENT_WITHIN_MS);
    let Range { start: first, mut end } = journal::numbers_in(journal, sp.bits(), last, &period)?;
    let mut ids = BTreeSet::new();
    let mut lost = 0;
    let mut earliest = period.end;
    while end > first {
        let begin = end.saturating_sub(CHUNK_EVENTS).max(first);
        lost += journal::for_each_record(journal, sp.bits(), begin..=end - 1, |record| {
            earliest = earliest.min(record.at);
            if let JournalBody::SpEventPublished { event: SpEvent::Order { order, .. }, .. } = record.body
                && range.contains(&order.issued_at())
            {
                ids.insert(order);
            }
        })?;
        end = begin;
        // No order has an event before it was placed.
        let complete_from = earliest.plus_ms(1);
        if end > first && ids.iter().rev().nth(COLD_ORDERS).is_some_and(|id| id.issued_at() >= complete_from) {
            ids.retain(|id| id.issued_at() >= complete_from);
            return Ok((ids, Some(complete_from), lost));
        }
    }
    Ok((ids, None, lost))
}
