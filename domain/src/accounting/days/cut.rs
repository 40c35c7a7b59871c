//! The day cut (日切, accounting 2). The first log entry at or after midnight performs it before its first command. It
//! is not a command itself, so it cannot be lost or raced.

use std::sync::Arc;

use crate::accounting::alarms;
use crate::accounting::cdrs::{CloseReason, files};
use crate::accounting::clearing::ClearingRows;
use crate::accounting::days::{
    BooksSnapshot, CheckInputs, Day, DayCut, DayStatus, LatePostings, OpenDay, ends_statement,
};
use crate::accounting::general_ledger::{closing, periods};
use crate::alarms::AlarmCode;
use crate::base::month::Month;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::compliance::reports::month_end;
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::timer::{Timer, TimerKind};
use crate::statistics::{count, summarize};

/// Retention of day and CDR file rows, in days. After a longer clock jump, empty days older than this are skipped.
pub(crate) const DAYS_KEPT: u32 = 400;
/// Maximum number of days that one log entry can cut without raising an alarm.
const MIDNIGHTS_USUAL: u32 = 3;

/// Returns the next log time at which the day or the open CDR file must be closed.
pub(crate) fn next_due(state: &State) -> Option<LogTime> {
    if state.now == LogTime(0) {
        return None;
    }
    let midnight = state.open_day().next().start();
    Some(files::file_due(state).map_or(midnight, |due| due.min(midnight)))
}

/// Opens the first accounting day, in the first log entry.
pub(crate) fn open_first_day(state: &mut State) {
    open(state, state.now.business_day());
    state.accounting.cdrs.last_file.1 = state.now;
}

/// Cuts every day that has ended, and closes the open CDR file if it has reached its age limit.
pub(crate) fn begin_entry(state: &mut State) {
    if next_due(state).is_none_or(|due| due > state.now) {
        return;
    }
    let (first, today) = (state.open_day(), state.now.business_day());
    let mut unrecorded = first;
    while state.open_day() < today {
        let day = state.open_day();
        let next = day.next().max(BusinessDay(today.0.saturating_sub(DAYS_KEPT)));
        if day.month() != next.month() {
            let policy = state.accounting_policy();
            // Skipped days share one record of balances, but the earlier ones must not show this day's entries.
            if unrecorded < day && (policy.accrue_vat || policy.close_year) {
                periods::record_balances(state, unrecorded);
                unrecorded = day;
            }
            closing::end_month(state, next);
            month_end::end_month(state, Month::of(day));
        }
        cut(state);
        open(state, next);
    }
    if first < today {
        periods::record_balances(state, unrecorded);
    }
    if today.0 - first.0 > MIDNIGHTS_USUAL {
        alarms::raised::raise(state, AlarmCode::LogTimeJumped, format!("from {first} to {today}"));
    }
    if files::file_due(state).is_some_and(|due| due <= state.now) {
        files::close_file(state, CloseReason::Age);
    }
}

fn cut(state: &mut State) {
    count::end_day(state);
    summarize::end_day(state);
    let has_file = state.last_cdr_file() >= state.accounting.days.open.first_file;
    if !state.province.is_national() && (state.accounting.cdrs.open.is_some() || !has_file) {
        files::close_file(state, CloseReason::DayCut);
    }
    let (rows, open) = (&state.accounting, &state.accounting.days.open);
    let cut = DayCut {
        day: open.day,
        entries: (open.first_entry, state.index - 1),
        cdrs: (open.first_cdr, rows.cdrs.last),
        files: (open.first_file, rows.cdrs.last_file.0),
        digest: state.digest,
    };
    let inputs = CheckInputs {
        before: open.before.clone(),
        moved: rows.moved.clone(),
        clearing: ClearingRows { response_days: Table::default(), ..rows.clearing.clone() },
        items: rows.balancing.items,
        trade_credits: rows.balancing.trade_credits,
        in_flight: rows.settlements.in_flight,
    };
    let day = Day {
        cut,
        cut_at: state.now,
        status: DayStatus::Cut,
        report: None,
        positions: Vec::new(),
        deferred: Vec::new(),
        disagreements: Vec::new(),
        certificate: None,
        suspense: rows.balancing.items,
        late: LatePostings::default(),
        late_payments: Table::default(),
        month_end: None,
        books: Some(state.books.clone()),
        check_inputs: Some(Arc::new(inputs)),
    };
    state.accounting.days.days.insert(cut.day, day);
    let eve = BusinessDay(cut.day.0.saturating_sub(1));
    if !ends_statement(eve, cut.day.next())
        && let Some(row) = state.accounting.days.days.get_mut(&eve)
    {
        (row.month_end, row.late_payments) = (None, Table::default());
    }
    state.entry.record(None, JournalBody::DayCut(Box::new(cut)));
    // Work that grows with the number of counterparties is deferred to the next tick.
    state.timers.insert(Timer::new(state.now, TimerKind::AfterDayCut(cut.day)), ());
}

/// Opens `day` with the entry that is being applied.
fn open(state: &mut State, day: BusinessDay) {
    state.accounting.days.open = OpenDay {
        day,
        first_entry: state.index,
        first_cdr: state.last_cdr() + 1,
        first_file: state.last_cdr_file() + 1,
        before: BooksSnapshot { books: state.books.clone(), moved: state.accounting.moved.clone() },
    };
}
