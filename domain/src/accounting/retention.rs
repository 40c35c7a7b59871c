//! Retention of accounting rows (accounting 8.3). Final rows are pruned after 120 days; the journal keeps them longer.

use std::collections::BTreeSet;

use crate::accounting::alarms;
use crate::accounting::balancing::{AdjustmentStatus, chargebacks, related};
use crate::accounting::cash::{AccountHistory, queries as cash};
use crate::accounting::days::cut::DAYS_KEPT;
use crate::accounting::reconciliation::{RUN_DAYS, import};
use crate::accounting::settlement::Settlement;
use crate::base::ids::IssuedId;
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Retention of final runs, differences, adjustments and settlements, in days.
const FINAL_DAYS: u32 = RUN_DAYS;
/// Retention of the ledger snapshot taken at a day cut, in days.
const BOOKS_DAYS: u32 = 40;
/// Maximum number of rows pruned from one table per tick.
const ROWS_MAX: usize = 512;

/// Handles the first tick after a day cut: creates runs for the expected files and prunes old rows.
pub(crate) fn after_day_cut(state: &mut State, timer: Timer, day: BusinessDay) {
    state.timers.remove(&timer);
    if timer.due == state.day(day).map_or(timer.due, |row| row.cut_at) {
        import::expect_files(state, day);
    }
    if day.next() == state.open_day() && prune(state) {
        state.timers.insert(Timer::new(state.now.plus_ms(1), TimerKind::AfterDayCut(day)), ());
    }
}

impl State {
    /// Returns the first day whose runs and settlements are certain to be retained.
    #[must_use]
    pub fn rows_retained_from(&self) -> BusinessDay {
        BusinessDay(self.open_day().0.saturating_sub(FINAL_DAYS))
    }
}

/// Removes and returns up to `rows_max` final rows from the leading range of `old` rows.
fn remove_old<K: Ord + Copy, V: Clone, const LEAF: usize>(
    table: &mut Table<K, V, LEAF>,
    rows_max: usize,
    old: impl Fn(&K, &V) -> bool,
    is_final: impl Fn(&V) -> bool,
) -> Vec<V> {
    let keys: Vec<K> = table
        .iter()
        .take_while(|(key, row)| old(key, row))
        .filter(|(_, row)| is_final(row))
        .map(|(key, _)| *key)
        .take(rows_max)
        .collect();
    keys.iter().filter_map(|key| table.remove(key)).collect()
}

/// Prunes one batch of old rows. Returns `true` if more may remain.
fn prune(state: &mut State) -> bool {
    let days_ago = |days: u32| BusinessDay(state.open_day().0.saturating_sub(days));
    let long_ago = days_ago(DAYS_KEPT);
    let final_day = days_ago(FINAL_DAYS);
    let books_day = days_ago(BOOKS_DAYS);
    let before = final_day.start();
    alarms::raised::prune_old(state);
    // The predicates read a snapshot, so that rows can be removed meanwhile. The clone copies only pointers.
    let snapshot = state.clone();
    let rows = &mut state.accounting;
    let certified = snapshot
        .days()
        .take_while(|row| row.cut.day < books_day)
        .filter(|row| row.books.is_some() && row.check_inputs.is_none());
    for row in certified.filter(|row| row.certificate.is_some() || row.cut.day < final_day) {
        rows.days.days.get_mut(&row.cut.day).into_iter().for_each(|row| row.books = None);
    }
    remove_old(&mut rows.days.days, ROWS_MAX, |day, _| *day < long_ago, |_| true);
    remove_old(&mut rows.days.nettings, ROWS_MAX, |day, _| *day < long_ago, |_| true);
    let files = remove_old(&mut rows.cdrs.files, ROWS_MAX, |_, row| row.file.day < long_ago, |_| true);
    let adjustments = remove_old(
        &mut rows.balancing.adjustments,
        ROWS_MAX,
        |id, _| id.issued_at() < before,
        |row| row.at < before && row.status != AdjustmentStatus::Proposed,
    );
    let has_ended = |calls: &[_]| calls.iter().all(|id| snapshot.call(*id).is_none_or(|call| call.phase.is_final()));
    // A run is pruned together with its differences, because rematching it without them would recreate them.
    let run_is_final = |run: &crate::accounting::reconciliation::Run| {
        let is_last_statement = run.counterparty.is_custody()
            && run.file().is_some()
            && !snapshot.runs_of(&run.counterparty).any(|later| later.day > run.day && later.file().is_some());
        run.active_files().all(|(_, at, _)| *at < before)
            && !snapshot.is_to_match(run)
            && !is_last_statement
            && snapshot.differences_of(run.id).all(|row| row.status.is_final() && row.changed_at < before)
    };
    let runs = remove_old(&mut rows.runs.runs, ROWS_MAX, |id, _| id.issued_at() < before, run_is_final);
    for run in &runs {
        rows.runs.by_day.remove(&(run.counterparty.key(), run.day));
        rows.runs.watched.remove(&run.id);
        for (file, ..) in run.active_files().filter(|_| !run.is_of_sp()) {
            rows.runs.archived_files.insert(file.sha256, ());
        }
        if run.counterparty.is_custody() && run.file().is_some() {
            let history = rows.cash.accounts.get_or_insert_with(run.counterparty.key(), AccountHistory::default);
            history.pruned_upto = history.pruned_upto.max(Some(run.day));
        }
    }
    let runs_left = &rows.runs.runs;
    let differences = remove_old(
        &mut rows.balancing.differences,
        ROWS_MAX,
        |id, _| id.issued_at() < before,
        |row| {
            row.status.is_final()
                && row.changed_at < before
                && has_ended(&row.calls)
                // A chargeback prevents refunds for as long as its payment is retained.
                && (chargebacks::keys_of(row).is_empty() || row.case.as_ref().is_none_or(|case| snapshot.is_too_old(case.call.keys.at)))
                && row.run.is_none_or(|run| runs_left.get(&run).is_none())
        },
    );
    for row in &differences {
        for key in chargebacks::keys_of(row) {
            rows.balancing.disputes.remove(&(key, row.id));
        }
        if chargebacks::is_of_top_up(row) {
            let index = &mut rows.balancing.top_up_chargebacks;
            for key in index.iter().map(|(key, ())| *key).filter(|key| key.1 == row.id).collect::<Vec<_>>() {
                index.remove(&key);
            }
        }
        related::key_of(row).map(|key| rows.balancing.related.remove(&(key, row.id)));
        row.run.map(|run| rows.balancing.by_run.remove(&(run, row.key)));
        row.case
            .as_ref()
            .filter(|case| snapshot.doubt_of(case.call.id).is_some_and(|doubt| doubt.id == row.id))
            .map(|case| rows.balancing.doubts.remove(&case.call.id));
    }
    let in_transit = cash::open_payouts(&snapshot).filter(|row| row.in_transit() != Money::ZERO);
    let in_transit: BTreeSet<_> =
        in_transit.map(|row| row.settlement).chain(rows.cash.fees_due.iter().map(|(id, _)| *id)).collect();
    let settlements = remove_old(
        &mut rows.settlements.rows,
        ROWS_MAX,
        |id, _| id.issued_at() < before,
        |row| row.is_final() && !in_transit.contains(&row.id) && row.at < before && !is_needed(&snapshot, row),
    );
    for row in &settlements {
        rows.settlements.by_party.remove(&(row.counterparty.key(), row.id));
    }
    let kept = &rows.settlements.rows;
    let payouts = remove_old(
        &mut rows.settlements.payouts,
        ROWS_MAX,
        |_, row| row.day < final_day,
        |row| kept.get(&row.settlement).is_none(),
    );
    let kept = &rows.settlements.payouts;
    remove_old(
        &mut rows.settlements.files,
        ROWS_MAX,
        |_, row| row.at < before,
        |row| row.payouts.iter().any(|reference| kept.get(reference).is_none()),
    );
    for row in &payouts {
        rows.cash.open_payouts.remove(&row.reference);
        rows.cash.by_settlement.remove(&(row.settlement, row.reference));
        row.paid_on.map(|day| rows.cash.debited.remove(&(row.amount, day, row.reference)));
    }
    prune_one_off_payees(state, &settlements);
    let cash_rows = prune_cash(state, final_day);
    for call in differences.iter().flat_map(|row| &row.calls).chain(settlements.iter().flat_map(|row| &row.calls)) {
        state.rails.calls.remove(call);
    }
    [files.len(), adjustments.len(), runs.len(), differences.len(), settlements.len(), payouts.len(), cash_rows]
        .contains(&ROWS_MAX)
}

/// Returns `true` for a counterparty's last settlement or, for a one-off payee, while it has a balance.
fn is_needed(state: &State, row: &Settlement) -> bool {
    state.party(&row.counterparty).is_some_and(|party| {
        if row.counterparty.is_one_off() { party.carried != Money::ZERO } else { party.last_settlement == Some(row.id) }
    })
}

/// Removes each one-off payee that has no settlement left, with its bank accounts.
fn prune_one_off_payees(state: &mut State, pruned: &[Settlement]) {
    for payee in pruned.iter().map(|row| &row.counterparty).filter(|party| party.is_one_off()) {
        if state.settlements_of(payee).next().is_none() {
            let rows = &mut state.accounting;
            let key = payee.key();
            rows.clearing.parties.remove(&key);
            rows.clearing.settled.remove(&key);
            rows.settlements.accounts.remove(&key);
            rows.settlements.failed_accounts.remove(&key);
        }
    }
}

/// Prunes the entries of pruned statements, and completed movements. Returns the larger number of rows.
fn prune_cash(state: &mut State, final_day: BusinessDay) -> usize {
    let rows = &mut state.accounting;
    let (runs, settlements) = (&rows.runs.runs, &rows.settlements.rows);
    let entries = remove_old(
        &mut rows.cash.entries,
        ROWS_MAX,
        |id, _| id.issued_at() < final_day.start(),
        |row| runs.get(&row.run).is_none(),
    );
    for row in &entries {
        rows.cash.by_run.remove(&(row.run, row.key));
        rows.cash.by_amount.remove(&(row.amount, row.day, row.id));
        rows.cash.charges.remove(&(row.custody.key(), row.day));
    }
    let movements = remove_old(
        &mut rows.settlements.expected,
        ROWS_MAX,
        |_, row| row.day < final_day,
        |row| {
            row.received_upto(final_day) == row.amount && row.settlement.is_none_or(|id| settlements.get(&id).is_none())
        },
    );
    for id in movements.iter().filter_map(|row| row.settlement) {
        rows.cash.movements.remove(&id);
    }
    entries.len().max(movements.len())
}
