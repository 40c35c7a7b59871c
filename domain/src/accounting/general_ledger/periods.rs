//! Balances of past days. Each cut journals the cumulative turnover, so the figures of any period take two records.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::accounting::general_ledger::{DayBalances, SuspenseGroup};
use crate::accounting::record_parts;
use crate::base::ids::RecordPosition;
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::state::State;
use crate::state::journal::JournalBody;

/// Maximum number of open differences that a cut reads. Purchases wait meanwhile.
const AGED_DIFFERENCES_MAX: usize = 20_000;

/// Journals the balances of `day`, which also apply to the skipped days between it and the open day.
pub(crate) fn record_balances(state: &mut State, day: BusinessDay) {
    let mut suspense =
        (state.accounting.balancing.open.len() <= AGED_DIFFERENCES_MAX).then(|| suspense_groups(state, day));
    let (wallets, others) = state.books.turnovers();
    let last_day = BusinessDay(state.open_day().0 - 1);
    for (part, others) in record_parts::split(&others) {
        let balances = DayBalances { day, part, wallets, others, suspense: suspense.take() };
        let position = state.entry.record(None, JournalBody::DayBalances(Box::new(balances)));
        if part.is_first() {
            state.accounting.ledger.cuts.insert(last_day, (day, position));
        }
    }
}

fn suspense_groups(state: &State, day: BusinessDay) -> Vec<SuspenseGroup> {
    let mut groups = BTreeMap::new();
    for row in state.suspense_items() {
        let age_days = row.age_days(day);
        let group = groups.entry((&row.counterparty, age_days)).or_insert_with(|| SuspenseGroup {
            counterparty: row.counterparty.clone(),
            age_days,
            items: 0,
            debit: Money::ZERO,
            credit: Money::ZERO,
        });
        group.items += 1;
        *(if row.item.is_negative() { &mut group.debit } else { &mut group.credit }) += row.item.abs();
    }
    groups.into_values().collect()
}

impl State {
    /// Returns the province's first accounting day.
    #[must_use]
    pub fn first_ledger_day(&self) -> BusinessDay {
        self.accounting.ledger.cuts.first().map_or(self.open_day(), |(_, (day, _))| *day)
    }

    /// Returns the position of the [`DayBalances`] that apply to `day`, or `None` if it precedes the first day or is not
    /// cut.
    #[must_use]
    pub fn balances_position(&self, day: BusinessDay) -> Option<RecordPosition> {
        let (_, &(first, position)) = self.accounting.ledger.cuts.iter_from(day).next()?;
        (first <= day).then_some(position)
    }

    /// Returns the part of the journal that has the transactions of the days from `from` to `to`. It may be empty.
    #[must_use]
    pub fn record_positions(&self, from: BusinessDay, to: BusinessDay) -> Range<RecordPosition> {
        let end_of = |day: BusinessDay| match self.balances_position(day) {
            Some(position) => RecordPosition::from_number(position.number() + 1),
            None if day < self.open_day() => RecordPosition::new(1, 0),
            None => RecordPosition::new(self.index + 1, 0),
        };
        end_of(BusinessDay(from.0.saturating_sub(1)))..end_of(to)
    }
}
