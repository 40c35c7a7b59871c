//! Retention of accounting's rows (accounting 8.3): what is over goes after 120 days; the journal has it for longer.

use crate::accounting::balancing::AdjustmentStatus;
use crate::accounting::days::cut::DAYS_KEPT;
use crate::accounting::reconciliation::take;
use crate::accounting::{Counterparty, alarms};
use crate::base::ids::IssuedId;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Days for which runs, differences, adjustments and settlements that are over stay in the state.
const OVER_DAYS: u32 = 120;
/// Days for which the books at a cut are kept.
const BOOKS_DAYS: u32 = 40;
/// Rows of one table that one tick forgets.
const ROWS_MAX: usize = 512;

/// The first tick after a cut: runs for the files that are owed, and the forgetting of the day.
pub(crate) fn day_was_cut(state: &mut State, timer: Timer, day: BusinessDay) {
    state.timers.remove(&timer);
    if timer.due == state.day(day).map_or(timer.due, |row| row.cut_at) {
        take::expect_files(state, day);
    }
    if day.next() == state.open_day() && forget(state) {
        state.timers.insert(Timer::new(state.now.plus_ms(1), TimerKind::DayWasCut(day)), ());
    }
}

/// Takes out the first rows that are `old` and `over`, at most `rows_max`.
fn take_out<K: Ord + Copy, V: Clone, const LEAF: usize>(
    table: &mut Table<K, V, LEAF>,
    rows_max: usize,
    old: impl Fn(&K, &V) -> bool,
    over: impl Fn(&V) -> bool,
) -> Vec<V> {
    let keys: Vec<K> = table
        .iter()
        .take_while(|(key, row)| old(key, row))
        .filter(|(_, row)| over(row))
        .map(|(key, _)| *key)
        .take(rows_max)
        .collect();
    keys.iter().filter_map(|key| table.remove(key)).collect()
}

/// Forgets what is kept as long as payments are.
pub(crate) fn prune_with_payments(state: &mut State, before: LogTime, rows_max: usize) {
    // A payment has up to three rows here, and as many payments go as `rows_max` says.
    let (rows, rows_max) = (&mut state.accounting, 4 * rows_max);
    take_out(
        &mut rows.lines.named_days,
        rows_max,
        |bits, _| crate::base::ids::PaymentId::from_bits(*bits).issued_at() < before,
        |_| true,
    );
    take_out(&mut rows.cdrs.goods, rows_max, |id, _| id.issued_at() < before, |_| true);
    take_out(&mut rows.cdrs.taxes, rows_max, |id, _| id.issued_at() < before, |_| true);
}

/// True when there may be more.
fn forget(state: &mut State) -> bool {
    let ago = |days: u32| BusinessDay(state.open_day().0.saturating_sub(days));
    let (long_ago, over_day, books_day) = (ago(DAYS_KEPT), ago(OVER_DAYS), ago(BOOKS_DAYS));
    let before = over_day.start();
    alarms::raised::forget_old(state);
    // Judged by a view from before, so that rows can be taken out meanwhile; it costs pointers.
    let then = state.clone();
    let rows = &mut state.accounting;
    let certified = then
        .days()
        .take_while(|row| row.cut.day < books_day)
        .filter(|row| row.books.is_some() && row.workings.is_none());
    for row in certified.filter(|row| row.certificate.is_some() || row.cut.day < over_day) {
        rows.days.days.get_mut(&row.cut.day).into_iter().for_each(|row| row.books = None);
    }
    take_out(&mut rows.days.days, ROWS_MAX, |day, _| *day < long_ago, |_| true);
    take_out(&mut rows.days.nettings, ROWS_MAX, |day, _| *day < long_ago, |_| true);
    let files = take_out(&mut rows.cdrs.files, ROWS_MAX, |_, row| row.file.day < long_ago, |_| true);
    let adjustments = take_out(
        &mut rows.balancing.adjustments,
        ROWS_MAX,
        |id, _| id.issued_at() < before,
        |row| row.at < before && row.status != AdjustmentStatus::Proposed,
    );
    let has_ended = |calls: &[_]| calls.iter().all(|id| then.call(*id).is_none_or(|call| call.phase.is_final()));
    // A run goes with its differences: matched again without them, it would find them anew.
    let run_is_over = |run: &crate::accounting::reconciliation::Run| {
        let is_last_statement = run.counterparty == Counterparty::Custody
            && run.file().is_some()
            && !then.runs_of(&run.counterparty).any(|later| later.day > run.day && later.file().is_some());
        run.files.last().is_none_or(|(_, at)| *at < before)
            && !then.is_to_match(run)
            && !is_last_statement
            && then.differences_of(run.id).all(|row| row.status.is_over() && row.changed_at < before)
    };
    let runs = take_out(&mut rows.runs.runs, ROWS_MAX, |id, _| id.issued_at() < before, run_is_over);
    for run in &runs {
        rows.runs.by_day.remove(&(run.counterparty.key(), run.day));
        rows.runs.watched.remove(&run.id);
    }
    let runs_left = &rows.runs.runs;
    let differences = take_out(
        &mut rows.balancing.differences,
        ROWS_MAX,
        |id, _| id.issued_at() < before,
        |row| {
            row.status.is_over()
                && row.changed_at < before
                && has_ended(&row.calls)
                && row.run.is_none_or(|run| runs_left.get(&run).is_none())
        },
    );
    for row in &differences {
        row.run.map(|run| rows.balancing.by_run.remove(&(run, row.key)));
        row.case
            .as_ref()
            .filter(|case| then.doubt_of(case.call.id).is_some_and(|doubt| doubt.id == row.id))
            .map(|case| rows.balancing.doubts.remove(&case.call.id));
    }
    let settlements = take_out(
        &mut rows.settlements.rows,
        ROWS_MAX,
        |id, _| id.issued_at() < before,
        |row| {
            row.is_over()
                && row.at < before
                && then.party(&row.counterparty).is_none_or(|party| party.last_settlement != Some(row.id))
        },
    );
    for row in &settlements {
        rows.settlements.by_party.remove(&(row.counterparty.key(), row.id));
    }
    let kept = &rows.settlements.rows;
    let payouts = take_out(
        &mut rows.settlements.payouts,
        ROWS_MAX,
        |_, row| row.day < over_day,
        |row| kept.get(&row.settlement).is_none(),
    );
    let kept = &rows.settlements.payouts;
    take_out(
        &mut rows.settlements.files,
        ROWS_MAX,
        |_, row| row.at < before,
        |row| row.payouts.iter().any(|reference| kept.get(reference).is_none()),
    );
    take_out(
        &mut rows.settlements.awaited,
        ROWS_MAX,
        |_, row| row.day < over_day,
        |row| row.met_in.map_or(row.settlement.is_none() && row.day < long_ago, |run| then.run(run).is_none()),
    );
    for call in differences.iter().flat_map(|row| &row.calls).chain(settlements.iter().flat_map(|row| &row.calls)) {
        state.rails.calls.remove(call);
    }
    [files.len(), adjustments.len(), runs.len(), differences.len(), settlements.len(), payouts.len()]
        .contains(&ROWS_MAX)
}
