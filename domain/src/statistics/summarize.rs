//! Derives the daily totals and the bookmarks from the journal records of each log entry, so that no rule has to
//! maintain them.

use crate::base::ids::SpId;
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::statistics::bookmarks::{Bookmark, Topic};
use crate::statistics::totals::{Total, TotalKey};

impl State {
    /// Returns the totals of the open day so far, in ascending order of their keys.
    pub fn open_totals(&self) -> impl Iterator<Item = (&TotalKey, &Total)> {
        self.statistics.totals.open.iter()
    }

    /// Returns the number of the last bookmark of `topic`, or 0.
    #[must_use]
    pub const fn last_bookmark(&self, topic: Topic) -> u64 {
        self.statistics.last_bookmarks[topic as usize]
    }

    /// Returns the number of orders placed on the open day, and their amount that is delivered and not returned.
    #[must_use]
    pub const fn sales_today(&self) -> (u64, Money) {
        (self.statistics.totals.orders_today, self.statistics.totals.sold_today)
    }

    /// Returns the amount that is delivered and not returned of the orders placed with `sp` on `day`. Covers the last
    /// [`crate::statistics::totals::SALES_DAYS`] days.
    #[must_use]
    pub fn sold_on(&self, sp: SpId, day: BusinessDay) -> Money {
        self.statistics.totals.sold.get(&(day, sp)).copied().unwrap_or_default()
    }
}

/// Adds the records of the current entry to the totals, and bookmarks the rare ones. Days are cut before an entry's
/// commands, so all records that count belong to the open day.
pub(crate) fn end_entry(state: &mut State) {
    let today = state.open_day();
    let records = state.entry.journal.len();
    let mut found: [Vec<u16>; Topic::ALL.len()] = Default::default();
    for record in &state.entry.journal {
        if let body @ (JournalBody::Posted { .. } | JournalBody::Charged(_) | JournalBody::Cleared(_)) = &record.body {
            for topic in Topic::ALL.into_iter().filter(|topic| topic.includes(body)) {
                found[topic as usize].push(record.position.offset());
            }
        }
        state.statistics.totals.add(&record.body, today);
    }
    for (topic, offsets) in Topic::ALL.into_iter().zip(found).filter(|(_, offsets)| !offsets.is_empty()) {
        let last = &mut state.statistics.last_bookmarks[topic as usize];
        *last += 1;
        state.entry.record(None, JournalBody::Bookmarked(Box::new(Bookmark { topic, number: *last, offsets })));
    }
    if state.entry.journal.len() > records {
        state.entry.digest.feed(&state.entry.journal[records..]);
    }
}

/// Journals the totals of the open day, which is being cut.
pub(crate) fn end_day(state: &mut State) {
    let day = state.open_day();
    let totals = state.statistics.totals.end_day(day);
    if !totals.totals.is_empty() {
        state.entry.record(None, JournalBody::DayTotalled(Box::new(totals)));
    }
}
