//! Automatic drawing of settlements (accounting 5.2). Timers do the work in bounded steps, by the same rule and with the
//! same approval threshold as for staff.

use std::collections::BTreeSet;

use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::days::DayStatus;
use crate::accounting::reconciliation::{Run, coverage};
use crate::accounting::settlement::settle::{self, Settle};
use crate::accounting::settlement::{SettlementStatus, cut_off};
use crate::accounting::terms::Authority;
use crate::base::ids::SettlementId;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};

/// Maximum number of counterparties that one step visits.
const PARTIES_PER_STEP: usize = 128;
/// Length of the longest settlement period, in days.
const PERIOD_DAYS_MAX: u32 = 31;

/// Starts a scan of all counterparties. It does not wait for the netting, so another province's outage delays no SP.
pub(crate) fn on_day_checked(state: &mut State) {
    if state.agreements().next().is_some() {
        state.timers.insert(Timer::new(state.now, TimerKind::SettlementScan(0)), ());
    }
}

/// Schedules the settlement that may have waited for the file of `run`.
pub(crate) fn on_file_matched(state: &mut State, run: &Run) {
    if run.counterparty.is_settled() && needs_file(state, &run.counterparty, run.day) {
        settle::schedule_draw(state, &run.counterparty);
    }
}

/// Draws the next settlement of one counterparty, if it is due.
pub(crate) fn draw_one(state: &mut State, timer: Timer, key: u64) {
    state.timers.remove(&timer);
    if let Some(checked) = last_checked_day(state) {
        draw(state, PartyKey(key), checked);
    }
}

/// Performs one step of a scan, and schedules the next one for a later log entry.
pub(crate) fn draw_from(state: &mut State, timer: Timer, first: u64) {
    state.timers.remove(&timer);
    let Some(checked) = last_checked_day(state) else { return };
    let parties = state.accounting.clearing.parties.iter_from(PartyKey(first));
    let keys: Vec<PartyKey> = parties.map(|(key, _)| *key).take(PARTIES_PER_STEP + 1).collect();
    if let Some(next) = keys.get(PARTIES_PER_STEP) {
        state.timers.insert(Timer::new(state.now.plus_ms(1), TimerKind::SettlementScan(next.0)), ());
    }
    for key in keys.into_iter().take(PARTIES_PER_STEP) {
        draw(state, key, checked);
    }
}

/// Returns the users who uploaded the files whose fees a settlement includes. If the node drew it, they count as its
/// makers; otherwise one user could forge the fees and approve them.
pub(crate) fn uploaders(state: &State, id: SettlementId) -> impl Iterator<Item = &str> {
    let fees = state.settlement(id).into_iter().flat_map(|row| &row.run_fees);
    fees.filter_map(|(run, _)| state.run(*run)).flat_map(Run::all_files).map(|(.., by)| by.as_str())
}

/// Returns the last day up to which all days have passed their checks.
fn last_checked_day(state: &State) -> Option<BusinessDay> {
    state.days().take_while(|row| row.status >= DayStatus::Checked).last().map(|row| row.cut.day)
}

/// Returns `true` if the counterparty's file of `day` determines the amount that is settled.
fn needs_file(state: &State, counterparty: &Counterparty, day: BusinessDay) -> bool {
    state
        .agreement_on(counterparty, day)
        .is_some_and(|terms| terms.authority == Authority::Theirs && terms.file_due.is_some())
}

/// Returns `true` if the counterparty's file of `day` is needed, but is missing or has no usable result.
pub(super) fn awaits_file(state: &State, counterparty: &Counterparty, day: BusinessDay) -> bool {
    needs_file(state, counterparty, day)
        && coverage::run_for(state, counterparty, day).is_none_or(|run| state.is_to_match(run))
}

fn draw(state: &mut State, key: PartyKey, checked: BusinessDay) {
    let Some(party) = state.accounting.clearing.parties.get(&key) else { return };
    let mut file_days = cut_off::file_days(state, &party.counterparty);
    while let Some(command) = due_settlement(state, key, checked, &file_days) {
        let outcome = settle::settle(state, &command);
        // Files that amount to nothing must not hold up the later days.
        if matches!(outcome, Err(Refusal::NothingToSettle)) && !file_days.is_empty() {
            file_days.clear();
            continue;
        }
        // A refusal means that there is nothing to settle, or that an earlier settlement awaits its checker.
        if let Ok(Outcome::Settlement(id)) = outcome
            && state.settlement(id).is_some_and(|row| row.status != SettlementStatus::Drawn)
            && command.upto_day < checked
        {
            state.timers.insert(Timer::new(state.now.plus_ms(1), TimerKind::SettlementDraw(key.0)), ());
        }
        break;
    }
}

/// Returns the command that settles the oldest ended periods that share a due date.
fn due_settlement(state: &State, key: PartyKey, checked: BusinessDay, file_days: &[BusinessDay]) -> Option<Settle> {
    let counterparty = &state.accounting.clearing.parties.get(&key)?.counterparty;
    let terms = state.agreement_on(counterparty, state.open_day()).filter(|terms| terms.settle.automatic)?.settle;
    // The days of one file are paid together.
    let file_day = |day: BusinessDay| coverage::run_for(state, counterparty, day).map_or(day, |run| run.day);
    let all: BTreeSet<_> =
        state.unsettled(counterparty).map(|(day, _)| day).chain(file_days.iter().copied()).map(file_day).collect();
    let days = || all.iter().copied();
    let upto_day = match all.first().map(|first| state.accounting_policy().pay_day(&terms, *first)) {
        Some(due_on) => days()
            .map(|day| terms.period.end_of(day))
            .take_while(|end| *end <= checked && state.accounting_policy().pay_day(&terms, *end) == due_on)
            .last()?,
        // Without entries, there may still be adjustments or the fees of a late file.
        None => (checked.0.saturating_sub(PERIOD_DAYS_MAX)..=checked.0)
            .map(BusinessDay)
            .rfind(|day| terms.period.end_of(*day) == *day)?,
    };
    let is_waiting = days().take_while(|day| *day <= upto_day).any(|day| awaits_file(state, counterparty, day));
    (!is_waiting).then(|| Settle { counterparty: counterparty.clone(), upto_day })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounting::clearing::write;
    use crate::accounting::terms::Agreement;
    use crate::base::ids::ProvinceId;
    use crate::base::money::Money;
    use crate::base::time::LogTime;
    use crate::{Batch, Command, CommandEnvelope};

    #[test]
    fn scan_of_many_counterparties_draws_each_once_in_bounded_steps() {
        let tick = |state: &mut State, at: LogTime| {
            let batch = Batch { at, commands: vec![CommandEnvelope::internal(Command::Tick)] };
            let _ = state.apply(state.index + 1, &batch);
            state.settlements().count()
        };
        let (mut state, day) = (State::new(ProvinceId::new(44).expect("a province")), BusinessDay(20_780));
        tick(&mut state, day.start());
        tick(&mut state, day.next().start());
        let terms = Agreement::default_for(Counterparty::EveryAgent, day);
        state.accounting.terms.agreements.insert(Counterparty::EveryAgent.key(), vec![terms]);
        for number in 0..=PARTIES_PER_STEP {
            write::party_mut(&mut state, &Counterparty::agent(&number.to_string())).carried = Money::yuan(1);
        }
        state.accounting.days.days.get_mut(&day).expect("cut").status = DayStatus::Checked;
        on_day_checked(&mut state);
        let counts = [1, 2, 3].map(|ms| tick(&mut state, day.next().start().plus_ms(ms)));
        assert_eq!(counts, [PARTIES_PER_STEP, PARTIES_PER_STEP + 1, PARTIES_PER_STEP + 1]);
    }
}
