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

/// Approximate maximum of the orders that one response takes from memory, and of those that it finds by their events.
const PAGE_ORDERS: usize = 2_000;
/// Approximate number of the province's newest orders that are searched in memory.
const SCAN_ORDERS: usize = 20_000;
/// Number of events read at a time.
const CHUNK_EVENTS: u64 = 1_024;
/// Maximum time from placing an order to its first SP event, in ms. Confirmation and payment have ended by then.
const FIRST_EVENT_WITHIN_MS: u64 = 600_000;

/// One page of an SP's orders.
#[derive(Debug)]
pub struct SpOrders {
    state: Box<State>,
    ids: BTreeSet<OrderId>,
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
        let newest = state.orders_before(range.end).take_while(|order| order.id.issued_at() >= range.start);
        let Scanned { ids: mut found, complete_from } = scan(newest.map(|order| (order.id, order.sp)), sp);
        let page_start = complete_from.filter(|_| found.len() >= PAGE_ORDERS);
        let start = page_start.unwrap_or(range.start);
        // The SP's events name the orders that were not searched, and those that are evicted.
        let searched_from = complete_from.max(state.cold_until().map(|until| until.plus_ms(1)));
        let Some(end) = searched_from.filter(|end| *end > start) else {
            return Ok(Self { state, ids: found, more_before: page_start, incomplete: false });
        };
        let earlier = start..range.end.min(end);
        let last = state.last_sp_event(sp);
        let (ids, more_before, lost) =
            journal::read(context, move |journal| newest_order_ids(journal, sp, last, &earlier)).await?;
        let more_before = more_before.or(page_start);
        found.extend(&ids);
        found.retain(|id| more_before.is_none_or(|start| id.issued_at() >= start));
        let names: Vec<ColdRef> = ids.into_iter().map(Into::into).collect();
        let loaded = context.replica.with_cold_rows(&state, names.clone()).await;
        let (state, incomplete) = match loaded {
            Err(ReadError::RecordLost) => {
                (journal::read(context, move |journal| with_intact_rows(&state, &names, journal)).await?, true)
            }
            loaded => (loaded?, lost > 0),
        };
        Ok(Self { state, ids: found, more_before, incomplete })
    }

    /// Returns a state that contains the orders.
    #[must_use]
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Returns the orders, newest first.
    pub fn orders(&self) -> impl Iterator<Item = &Order> {
        self.ids.iter().rev().filter_map(|id| self.state.order(*id))
    }
}

/// An SP's orders among the newest in memory.
struct Scanned {
    ids: BTreeSet<OrderId>,
    /// The time from which all orders were searched; `None` if none were left out.
    complete_from: Option<LogTime>,
}

/// Searches `newest_first` for the orders of `sp`. Stops between two milliseconds once a limit is reached.
fn scan(newest_first: impl Iterator<Item = (OrderId, SpId)>, sp: SpId) -> Scanned {
    let mut ids = BTreeSet::new();
    let mut reached = LogTime(u64::MAX);
    for (searched, (id, seller)) in newest_first.enumerate() {
        if (searched >= SCAN_ORDERS || ids.len() >= PAGE_ORDERS) && id.issued_at() < reached {
            return Scanned { ids, complete_from: Some(reached) };
        }
        reached = id.issued_at();
        ids.extend((seller == sp).then_some(id));
    }
    Scanned { ids, complete_from: None }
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
        if end > first && ids.iter().rev().nth(PAGE_ORDERS).is_some_and(|id| id.issued_at() >= complete_from) {
            ids.retain(|id| id.issued_at() >= complete_from);
            return Ok((ids, Some(complete_from), lost));
        }
    }
    Ok((ids, None, lost))
}

#[cfg(test)]
mod tests {
    use mpss_domain::ProvinceId;

    use super::*;

    #[test]
    fn search_in_memory_is_bounded_and_ends_between_milliseconds() {
        const NEWEST_MS: u64 = 1_800_000_000_000;
        let [own, other] = [1, 2].map(SpId::from_bits);
        // Three orders in each millisecond, of which every `nth` is the SP's.
        let search = |orders: u64, nth: u64| {
            let mut read = 0;
            let order = |age: u64| {
                read += 1;
                let id = OrderId::issue(LogTime(NEWEST_MS - age / 3), ProvinceId::NATIONAL, 2 - (age % 3) as u16);
                (id, if age.is_multiple_of(nth) { own } else { other })
            };
            let Scanned { ids, complete_from } = scan((0..orders).map(order), own);
            (read, ids.len(), complete_from.map(|from| NEWEST_MS - from.0))
        };
        assert_eq!(search(100, 10), (100, 10, None));
        assert_eq!(search(10_000_000, 1_000), (20_002, 21, Some(6_666)));
        assert_eq!(search(10_000_000, 1), (2_002, 2_001, Some(666)));
    }
}
