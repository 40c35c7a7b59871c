//! Import of a counterparty's file (accounting 3.4), and scheduling of runs for matching.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::cash::{queries as cash, schedule};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::{ImportedFile, Run, bank_statements};
use crate::accounting::terms::Agreement;
use crate::base::ids::RunId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::quotas::Quota;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that imports a counterparty's file. The proposer has parsed the whole file and stored it on a quorum of
/// replicas.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ImportFile {
    /// The counterparty that sent the file.
    pub counterparty: Counterparty,
    /// The day that the file covers.
    pub day: BusinessDay,
    /// The file.
    pub file: ImportedFile,
}

impl StaffCommand for ImportFile {
    fn case(&self, state: &State) -> Case {
        let sp = if let Counterparty::Sp(sp) = self.counterparty { Some(sp) } else { None };
        let needs_checker = self.counterparty.is_custody() && self.rewrites_statements(state);
        Case { sp, needs_checker, ..Case::new(Permission::ReconUpload, &self.counterparty) }
            .undoes(state.run_of(&self.counterparty, self.day).and_then(|run| run.files.last()))
            .after(json!({ "day": self.day.to_string(), "sha256": hex::encode(self.file.sha256) }))
    }
}

impl ImportFile {
    /// Returns `true` if the file replaces a final statement, or precedes the earliest. Both can remove a debit or
    /// invent a receipt while all balances still agree with the bank's.
    fn rewrites_statements(&self, state: &State) -> bool {
        let run = state.run_of(&self.counterparty, self.day);
        if run.is_some_and(|run| run.repeated_version(&self.file).is_some()) {
            return false;
        }
        let opening = state.accounting.cash.accounts.get(&self.counterparty.key()).and_then(|history| history.opening);
        run.is_some_and(|run| bank_statements::has_final_day(state, run))
            || opening.is_some_and(|(first, _)| self.day < first)
    }
}

/// Imports a file as the next version of its run. Importing the same bytes with the same layout again has no effect.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`]; that of [`State::statement_fault`];
/// [`Refusal::FileMismatch`] for a counterparty that sends no files;
/// [`Refusal::LayoutUnknown`]; [`Refusal::StatementTooOld`]; [`Refusal::DayOpen`] for a future day; [`Refusal::QuotaExceeded`].
pub(crate) fn import_file(
    state: &mut State,
    ImportFile { counterparty, day, file }: &ImportFile,
) -> Result<Outcome, Refusal> {
    state.check_counterparty(counterparty)?;
    if file.is_dispute_file() && !counterparty.has_chargebacks() {
        return Err(Refusal::FileMismatch);
    }
    // After a restore, only a new import shows that a file from before the end of its day is complete.
    let confirms_early_file = |run: &Run, version: u32| {
        !file.is_dispute_file()
            && version as usize == run.files.len()
            && run.files.last().is_some_and(|(_, at, _)| *at < day.next().start() && state.precedes_restore(*at))
    };
    if let Some(run) = state.run_of(counterparty, *day)
        && let Some(version) = run.repeated_version(file)
        && !confirms_early_file(run, version)
    {
        return Ok(Outcome::FileImported { run: run.id, version, repeated: true });
    }
    if let Some((refusal, _)) = state.statement_fault(counterparty, *day, file) {
        return Err(refusal);
    }
    if counterparty.account().is_none() || counterparty.is_corporate() {
        return Err(Refusal::FileMismatch);
    }
    if file.layout_version as usize > state.layout_versions(file.layout).len() {
        return Err(Refusal::LayoutUnknown);
    }
    if cash::may_be_pruned(state, counterparty, *day) {
        return Err(Refusal::StatementTooOld);
    }
    if *day > state.open_day() {
        return Err(Refusal::DayOpen);
    }
    let user = state.entry.staff.as_ref().and_then(|(actor, _)| state.principal_of(*actor, state.now));
    if user.is_some_and(|user| user.sp.is_some()) || state.entry.actor_name().starts_with("sp:") {
        Quota::SpFiles.check_beside(state, state.runs_of(counterparty).map(|run| run.files.len()).sum())?;
    }
    // No refusal is possible after this point.
    let id = expect_file(state, counterparty, *day);
    state.entry.digest.feed(file);
    let mut file = file.clone();
    if counterparty.is_custody() {
        place_statement(state, counterparty, *day, &mut file);
    }
    let run = state.accounting.runs.runs.get_mut(&id).expect("just made");
    let files = if file.is_dispute_file() { &mut run.dispute_files } else { &mut run.files };
    files.push((file, state.now, state.entry.actor_name()));
    let version = files.len() as u32;
    schedule_rematch(state, id);
    Ok(Outcome::FileImported { run: id, version, repeated: false })
}

/// Starts a statement after the previous one, and stops waiting for the files of the other days that it covers.
fn place_statement(state: &mut State, account: &Counterparty, day: BusinessDay, file: &mut ImportedFile) {
    let earliest = state.statement_before(account, day).map_or(BusinessDay(0), |(previous, _)| previous.next());
    let first_day = file.first_day(day).max(earliest);
    file.scope.first_day = Some(first_day);
    let covered = state.runs_of(account).filter(|run| run.files.is_empty() && (first_day..day).contains(&run.day));
    let covered: Vec<_> = covered.map(|run| (run.id, run.day)).collect();
    let rows = &mut state.accounting.runs;
    for (id, day) in covered {
        rows.runs.remove(&id);
        rows.by_day.remove(&(account.key(), day));
    }
    if !rows.custody_accounts.contains(account) {
        rows.custody_accounts.push(account.clone());
    }
}

/// Returns the run for a counterparty and day, creating it if necessary.
fn expect_file(state: &mut State, counterparty: &Counterparty, day: BusinessDay) -> RunId {
    if let Some(run) = state.run_of(counterparty, day) {
        return run.id;
    }
    let id = state.ids.issue(state.now, state.province);
    let counterparty = counterparty.clone();
    state.accounting.runs.by_day.insert((counterparty.key(), day), id);
    let run = Run {
        id,
        counterparty,
        day,
        files: Vec::new(),
        dispute_files: Vec::new(),
        posted: Default::default(),
        pass: 0,
        result: None,
        stale: false,
        receiving: None,
        fees_settled: Money::ZERO,
    };
    state.entry.digest.feed(&run);
    state.accounting.runs.runs.insert(id, run);
    id
}

/// Creates the runs of a cut day for every counterparty that must send a file, since a missing file does not imply no
/// activity. Under a class agreement, only counterparties with a clearing entry on or after that day must send one.
pub(crate) fn expect_files(state: &mut State, day: BusinessDay) {
    let agreed = state.agreements().map(|terms| &terms.counterparty);
    let active = state.parties().filter(|party| party.newest_day.0 >= day).map(|party| &party.counterparty);
    let owes = |party: &&Counterparty| {
        party.account().is_some()
            && state.agreement_on(party, day).is_some_and(|terms| terms.file_due.is_some())
            && state.is_file_needed(party, day)
    };
    for counterparty in agreed.chain(active).filter(owes).cloned().collect::<Vec<_>>() {
        expect_file(state, &counterparty, day);
    }
}

/// Schedules a run for rematching, if it has a file.
pub(crate) fn schedule_rematch(state: &mut State, id: RunId) {
    let rows = &mut state.accounting.runs;
    if let Some(run) = rows.runs.get_mut(&id).filter(|run| run.all_files().next().is_some()) {
        (run.pass, run.stale, run.receiving) = (run.pass + 1, true, None);
        state.entry.digest.feed(&(id, run.pass));
        rows.watched.insert(id, ());
    }
}

/// Handles an approved agreement: rematches the runs it covers that are stale or flooded, or were matched without
/// one or with another fee plan. After a restore it rematches those of the lost period, whose lines it may now park.
pub(crate) fn agreement_changed(state: &mut State, new: &Agreement) {
    let covered = |run: &&Run| {
        (run.counterparty == new.counterparty || run.counterparty.class().as_ref() == Some(&new.counterparty))
            && run.day >= new.valid_from
            && (run.stale
                || state.restore.hold.is_some_and(|hold| hold.from.business_day() <= run.day.next())
                || run
                    .result
                    .as_ref()
                    .is_some_and(|result| result.no_agreement || result.flooded || result.fee_plan != new.channel_fees))
    };
    let since_valid = state.runs_of_days(new.valid_from..=BusinessDay(u32::MAX));
    for id in since_valid.into_iter().filter(covered).map(|run| run.id).collect::<Vec<_>>() {
        schedule_rematch(state, id);
    }
    schedule::request_pass(state);
    let yesterday = BusinessDay(state.open_day().0.saturating_sub(1));
    if state.day(yesterday).is_none() || new.file_due.is_none() || new.valid_from > yesterday {
        return;
    }
    if new.counterparty.account().is_none() {
        expect_files(state, yesterday);
    } else if state.is_file_needed(&new.counterparty, yesterday) {
        expect_file(state, &new.counterparty, yesterday);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::ProvinceId;

    #[test]
    fn runs_of_days_are_those_of_every_counterparty_oldest_first() {
        let mut state = State::new(ProvinceId::new(44).expect("a province"));
        state.now = BusinessDay(20_790).start();
        for day in 20_780..20_790 {
            for agent in (0..20).filter(|agent| (agent + day) % 3 > 0) {
                expect_file(&mut state, &Counterparty::agent(&agent.to_string()), BusinessDay(day));
            }
        }
        for (first, last) in [(20_770, 20_779), (20_780, 20_780), (20_783, 20_785), (20_789, 20_799)] {
            let days = BusinessDay(first)..=BusinessDay(last);
            let expected: Vec<_> = state.runs().filter(|run| days.contains(&run.day)).map(|run| run.id).collect();
            let found: Vec<_> = state.runs_of_days(days).iter().map(|run| run.id).collect();
            assert_eq!(found, expected, "{first}");
        }
    }
}
