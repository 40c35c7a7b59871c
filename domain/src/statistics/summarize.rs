//! Derives the daily totals and the bookmarks from the journal records of each log entry, so that no rule has to
//! maintain them.

use crate::accounting::cdrs::{Cdr, CdrKind};
use crate::accounting::clearing::{ClearingEntry, ClearingKind, Detail};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::record_parts;
use crate::base::ids::{IssuedId, SpId};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::orders::OrderEvent;
use crate::state::State;
use crate::state::journal::{JournalBody, PostingReason};
use crate::statistics::bookmarks::{BACK_OFFICE, Bookmark, Topic};
use crate::statistics::totals::{DayTotals, SALES_DAYS, Total, TotalKey, TotalRows};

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
    for (part, totals) in record_parts::split(&totals).filter(|(_, totals)| !totals.is_empty()) {
        state.entry.record(None, JournalBody::DayTotalled(Box::new(DayTotals { day, part, totals })));
    }
}

impl Topic {
    fn includes(self, body: &JournalBody) -> bool {
        match (self, body) {
            (Self::RefundCdrs, JournalBody::Charged(cdr)) => cdr.kind == CdrKind::Refund,
            (Self::SpRefunds, JournalBody::Cleared(entry)) => {
                entry.kind == ClearingKind::Refund && matches!(entry.counterparty, Counterparty::Sp(_))
            }
            (Self::Tax, JournalBody::Posted { postings, .. }) => {
                postings.iter().any(|(account, _)| matches!(account, LedgerAccount::TaxPayable))
            }
            (Self::BackOffice, JournalBody::Posted { postings, .. }) => {
                let is_custody = |account: &LedgerAccount| matches!(account, LedgerAccount::CustodyAccount(_));
                postings.iter().any(|(account, _)| BACK_OFFICE.contains(account) || is_custody(account))
            }
            _ => false,
        }
    }
}

impl Total {
    const fn one(amount: Money) -> Self {
        Self { count: 1, amount, owed: Money::ZERO }
    }
}

/// Adds without overflow, because a sum for a report must not stop the province.
const fn add_to(sum: &mut Money, more: Money) {
    *sum = Money::fen(sum.as_fen().saturating_add(more.as_fen()));
}

impl TotalRows {
    /// Adds a record of the open day, `today`.
    fn add(&mut self, body: &JournalBody, today: BusinessDay) {
        match body {
            JournalBody::OrderMoved { event: OrderEvent::Created, .. } => self.orders_today += 1,
            JournalBody::Charged(cdr) => self.add_cdr(cdr),
            JournalBody::Cleared(entry) => self.add_entry(entry, today),
            JournalBody::Posted { reason, postings, .. } => self.add_postings(reason, postings),
            _ => {}
        }
    }

    /// Removes and returns the totals of `day`, which has ended.
    fn end_day(&mut self, day: BusinessDay) -> Vec<(TotalKey, Total)> {
        while let Some((&key, _)) = self.sold.first().filter(|((sold_on, _), _)| sold_on.0 + SALES_DAYS <= day.next().0)
        {
            self.sold.remove(&key);
        }
        self.sold_today = Money::ZERO;
        self.orders_today = 0;
        std::mem::take(&mut self.open).iter().map(|(key, total)| (*key, *total)).collect()
    }

    fn sum(&mut self, key: TotalKey, more: Total) {
        let total = self.open.get_or_insert_with(key, Total::default);
        total.count += more.count;
        add_to(&mut total.amount, more.amount);
        add_to(&mut total.owed, more.owed);
    }

    fn add_cdr(&mut self, cdr: &Cdr) {
        let is_return = matches!(cdr.kind, CdrKind::Reversal | CdrKind::Refund);
        if is_return || matches!(cdr.kind, CdrKind::Charge | CdrKind::Free) {
            let key = TotalKey::Charges {
                application: cdr.product_details.map(|details| details.application),
                channel: cdr.product_details.map(|details| details.channel),
                is_upp: cdr.is_upp,
                serving: cdr.serving,
                account: cdr.account,
                is_return,
            };
            self.sum(key, Total::one(cdr.amount));
        }
    }

    fn add_entry(&mut self, entry: &ClearingEntry, today: BusinessDay) {
        if entry.kind.is_of_pool() {
            return;
        }
        let amount = entry.kind.signed(entry.amount);
        let key = TotalKey::Entries { party: entry.counterparty.key(), day: entry.day, kind: entry.kind };
        self.sum(key, Total { owed: entry.owed(), ..Total::one(amount) });
        let (&Counterparty::Sp(sp), Detail::Order { order, sold_on, .. }) = (&entry.counterparty, entry.detail) else {
            return;
        };
        match entry.kind {
            ClearingKind::Sale => self.sum(TotalKey::Sales { sp, sold_on: today }, Total::one(amount)),
            ClearingKind::Reversal => {
                self.sum(TotalKey::Sales { sp, sold_on }, Total { count: -1, ..Total::one(amount) })
            }
            ClearingKind::Refund => {}
            _ => return,
        }
        let placed_on = order.issued_at().business_day();
        if placed_on.0 + SALES_DAYS > today.0 {
            add_to(self.sold.get_or_insert_with((placed_on, sp), Money::default), amount);
        }
        if placed_on == today {
            add_to(&mut self.sold_today, amount);
        }
    }

    fn add_postings(&mut self, reason: &PostingReason, postings: &[(LedgerAccount, Money)]) {
        let is_fee = |(account, _): &&(LedgerAccount, Money)| *account == LedgerAccount::ChannelFees;
        if let Some(fee) = postings.iter().filter(is_fee).map(|(_, amount)| *amount).reduce(|sum, fee| sum + fee)
            && let Some(&(contra, _)) = postings.iter().find(|posting| !is_fee(posting))
            && !matches!(reason, PostingReason::YearEnd(_))
        {
            let is_accrued = matches!(reason, PostingReason::Fee(_));
            self.sum(TotalKey::ChannelFees { contra, is_accrued }, Total::one(fee));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounting::record_parts::PART_ROWS_MAX;
    use crate::base::ids::ProvinceId;

    #[test]
    fn totals_of_many_sps_are_journaled_in_parts_with_one_place_in_the_stream() {
        let mut state = State::new(ProvinceId::new(44).expect("a province"));
        state.entry.index = 1;
        for bits in 1..=PART_ROWS_MAX as u64 + 1 {
            let key = TotalKey::Sales { sp: SpId::from_bits(bits), sold_on: state.open_day() };
            state.statistics.totals.sum(key, Total::one(Money::fen(1)));
        }
        end_day(&mut state);
        let describe = |body: &JournalBody| match body {
            JournalBody::DayTotalled(of_day) => (of_day.totals.len(), body.stream().is_some()),
            other => panic!("{other:?}"),
        };
        let parts: Vec<_> = state.entry.journal.iter().map(|record| describe(&record.body)).collect();
        assert_eq!(parts, [(PART_ROWS_MAX, true), (1, false)]);
    }
}
