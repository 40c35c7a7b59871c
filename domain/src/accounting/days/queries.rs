//! Queries for accounting days.

use crate::accounting::days::{Day, DayStatus, Netting};
use crate::alarms::{Alarm, AlarmCode};
use crate::base::time::{BusinessDay, LogTime};
use crate::ledger::TrialBalanceLine;
use crate::state::State;

/// Time after `positions_due` by which a day must be certified, in minutes.
const CERTIFICATE_GRACE_MINUTES: u64 = 120;

impl State {
    /// Returns an alarm for the oldest day that should be certified at `now` and is not, for any reason.
    #[must_use]
    pub fn uncertified_day_alarm(&self, now: LogTime) -> Option<Alarm> {
        let Day { cut, status, .. } = self.first_day_before(DayStatus::Certified)?;
        let minutes = u64::from(self.accounting_policy().positions_due) + CERTIFICATE_GRACE_MINUTES;
        let due = cut.day.next().start().plus_ms(minutes * 60_000);
        let about = format!("{} is still {}, and later days wait for it", cut.day, status.name());
        (due <= now).then(|| Alarm::new(AlarmCode::DayUncertified, format!("province:{}", self.province), about, due))
    }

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
