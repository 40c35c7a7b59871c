//! Queries for accounting days.

use crate::accounting::days::{Day, DayStatus, Netting};
use crate::base::time::BusinessDay;
use crate::ledger::TrialBalanceLine;
use crate::state::State;

impl State {
    /// Returns the current accounting day, or day 0 before the first log entry.
    #[must_use]
    pub fn open_day(&self) -> BusinessDay {
        self.accounting.days.open.day
    }

    /// Returns the index of the first log entry of the open day.
    #[must_use]
    pub fn open_day_first_entry(&self) -> u64 {
        self.accounting.days.open.first_entry
    }

    /// Returns the row of a day that is cut.
    #[must_use]
    pub fn day(&self, day: BusinessDay) -> Option<&Day> {
        self.accounting.days.days.get(&day)
    }

    /// Returns all retained days that are cut, oldest first.
    pub fn days(&self) -> impl Iterator<Item = &Day> {
        self.accounting.days.days.iter().map(|(_, day)| day)
    }

    /// Returns the oldest day that has not reached `status`. Days are netted and certified in order.
    #[must_use]
    pub fn first_day_before(&self, status: DayStatus) -> Option<&Day> {
        self.days().find(|day| day.status < status)
    }

    /// Returns the trial balance at a cut of the last 40 days, or the current one for the open day.
    #[must_use]
    pub fn books_at(&self, day: BusinessDay) -> Option<Vec<TrialBalanceLine>> {
        if day == self.open_day() { Some(self.books.lines()) } else { Some(self.day(day)?.books.as_ref()?.lines()) }
    }

    /// National platform: returns the netting of a day.
    #[must_use]
    pub fn netting(&self, day: BusinessDay) -> Option<&Netting> {
        self.accounting.days.nettings.get(&day)
    }

    /// National platform: returns all retained nettings, oldest first.
    pub fn nettings(&self) -> impl Iterator<Item = &Netting> {
        self.accounting.days.nettings.iter().map(|(_, netting)| netting)
    }
}
