//! Queries for reconciliation runs.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use crate::accounting::balancing::DifferenceStatus;
use crate::accounting::cash::{OPENING, queries as cash};
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::reconciliation::{Class, Count, Run, RunStatus, coverage};
use crate::base::ids::{IssuedId, RunId};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::state::State;

/// Returns the counts of a run's result. A statement entry counts as matched only once it is applied automatically.
fn current_counts(state: &State, run: &Run) -> Vec<(Class, Count)> {
    let mut counts: BTreeMap<Class, Count> =
        run.result.iter().flat_map(|result| result.counts.iter().copied()).collect();
    if run.counterparty.is_custody() {
        for row in state.differences_of(run.id).filter(|row| row.status != DifferenceStatus::Gone) {
            if row.fen != Money::ZERO && row.theirs.as_ref().is_some_and(|line| line.kind != OPENING) {
                counts.entry(row.class).or_default().add(row.fen.abs());
                let matched = counts.entry(Class::Matched).or_default();
                matched.lines = matched.lines.saturating_sub(1);
                matched.sum = (matched.sum - row.fen.abs()).max(Money::ZERO);
            }
        }
    }
    counts.into_iter().collect()
}

impl State {
    /// Returns the run with this id.
    #[must_use]
    pub fn run(&self, id: RunId) -> Option<&Run> {
        self.accounting.runs.runs.get(&id)
    }

    /// Returns all retained runs, oldest first.
    pub fn runs(&self) -> impl Iterator<Item = &Run> {
        self.accounting.runs.runs.iter().map(|(_, run)| run)
    }

    /// Returns the runs with ids greater than `after` (all if `None`), oldest first.
    pub fn runs_after(&self, after: Option<RunId>) -> impl Iterator<Item = &Run> {
        let from = RunId::from_bits(after.map_or(0, |id| id.bits().saturating_add(1)));
        self.accounting.runs.runs.iter_from(from).map(|(_, run)| run)
    }

    /// Returns the runs of `days`, oldest first. Does not read those of other days.
    #[must_use]
    pub fn runs_of_days(&self, days: RangeInclusive<BusinessDay>) -> Vec<&Run> {
        let by_day = &self.accounting.runs.by_day;
        let party_from = |key: u64| by_day.iter_from((PartyKey(key), BusinessDay(0))).next().map(|((of, _), _)| *of);
        let mut runs = Vec::new();
        for party in std::iter::successors(party_from(0), |party| party_from(party.0.checked_add(1)?)) {
            let rows = by_day.iter_from((party, *days.start()));
            let rows = rows.take_while(|((of, day), _)| *of == party && day <= days.end());
            runs.extend(rows.filter_map(|(_, id)| self.run(*id)));
        }
        runs.sort_unstable_by_key(|run| run.id);
        runs
    }

    /// Returns a counterparty's runs, in order of day.
    pub fn runs_of(&self, counterparty: &Counterparty) -> impl Iterator<Item = &Run> + use<'_> {
        let key = counterparty.key();
        let rows = self.accounting.runs.by_day.iter_from((key, BusinessDay(0)));
        rows.take_while(move |((of, _), _)| *of == key).filter_map(|(_, id)| self.run(*id))
    }

    /// Returns the run for a counterparty and day.
    #[must_use]
    pub fn run_of(&self, counterparty: &Counterparty, day: BusinessDay) -> Option<&Run> {
        let id = self.accounting.runs.by_day.get(&(counterparty.key(), day))?;
        self.run(*id).filter(|run| run.counterparty == *counterparty)
    }

    /// Returns `true` if a run needs to be matched or rematched.
    #[must_use]
    pub fn is_to_match(&self, run: &Run) -> bool {
        let has_ended = |call: &_| self.call(*call).is_none_or(|call| call.phase.is_final());
        run.stale
            || run.result.as_ref().is_some_and(|result| {
                result.day_was_open && run.day < self.open_day() || result.open_calls.iter().any(has_ended)
            })
    }

    /// Returns the runs that need to be matched or rematched, oldest first.
    pub fn runs_to_match(&self) -> impl Iterator<Item = &Run> {
        let watched = self.accounting.runs.watched.iter().filter_map(|(id, ())| self.run(*id));
        watched.filter(|run| self.is_to_match(run))
    }

    /// Returns the run that the leader should match next, which is the one with the earliest day.
    #[must_use]
    pub fn next_to_match(&self) -> Option<&Run> {
        self.runs_to_match().min_by_key(|run| run.day)
    }

    /// Returns the status of a run. Only the leader knows of [`RunStatus::Reading`], which is reported as `Matching`
    /// here.
    #[must_use]
    pub fn run_status(&self, run: &Run) -> RunStatus {
        let is_covered = || coverage::run_for(self, &run.counterparty, run.day).is_some();
        match &run.result {
            _ if self.is_to_match(run) => RunStatus::Matching,
            None if is_covered() => RunStatus::Matched,
            None => RunStatus::WaitingForFile,
            Some(result) if result.flooded => RunStatus::Differs,
            Some(_)
                if self.differences_of(run.id).any(|row| row.class != Class::WrongDay && !row.status.is_final()) =>
            {
                RunStatus::Differs
            }
            Some(result) if result.disputes_only && !is_covered() => RunStatus::WaitingForFile,
            Some(_) if current_counts(self, run).iter().any(|(class, _)| class.differs()) => RunStatus::Closed,
            Some(_) => RunStatus::Matched,
        }
    }

    /// Returns the reason why a run's result is not fully posted, with the remedy.
    #[must_use]
    pub fn run_obstacle(&self, run: &Run) -> Option<&'static str> {
        let result = run.result.as_ref()?;
        let obstacle = if result.incomplete {
            let is_open = self.differences_of(run.id).any(|row| row.class.differs() && !row.status.is_final());
            is_open.then_some("incomplete; check and resolve its differences")
        } else if result.flooded {
            Some(
                "too_many_differences; upload the correct file, or raise differences_max_ppm with this day as valid_from",
            )
        } else {
            result.no_agreement.then_some("no_agreement; approve an agreement that covers this day")
        };
        // An SP uploads its own files, which normally post nothing. They must not displace other alarms.
        obstacle.filter(|_| {
            !matches!(run.counterparty, Counterparty::Sp(_)) || self.terms_on(&run.counterparty, run.day).parks()
        })
    }

    /// Returns a run's counts for every class. `Waiting` covers its own day's entries, less those since matched by
    /// other files.
    #[must_use]
    pub fn run_counts(&self, run: &Run) -> Vec<(Class, Count)> {
        let counts = current_counts(self, run);
        let of = |class| counts.iter().find(|(known, _)| *known == class).map_or(Count::default(), |(_, count)| *count);
        let mut waiting = of(Class::Waiting);
        if run.counterparty == Counterparty::Custody && run.result.is_some() {
            let unpaid = cash::open_payouts(self).filter(|row| !row.is_paid && !row.is_returned && row.day <= run.day);
            unpaid.for_each(|row| waiting.add(row.amount));
        }
        let days = run.first_covered_day()..=run.day;
        for result in self.runs_of(&run.counterparty).filter_map(Run::trusted) {
            let resolved = result.from_other_days.iter().filter(|(day, _)| days.contains(day)).map(|(_, count)| *count);
            for resolved in resolved.chain(result.expires.contains(&run.day).then_some(waiting)) {
                waiting = Count {
                    lines: waiting.lines.saturating_sub(resolved.lines),
                    sum: (waiting.sum - resolved.sum).max(Money::ZERO),
                };
            }
        }
        let classes = Class::ALL.iter().copied().filter(|class| *class != Class::BillingRejected);
        classes.map(|class| (class, if class == Class::Waiting { waiting } else { of(class) })).collect()
    }
}

/// Returns `true` if the abandoned debit with the difference key `key` was resolved in another run than `run`.
pub(crate) fn is_returned_elsewhere(state: &State, run: &Run, key: u128) -> bool {
    state
        .runs_of(&run.counterparty)
        .filter(|other| other.id != run.id)
        .filter_map(|other| state.difference(*state.accounting.balancing.by_run.get(&(other.id, key))?))
        .any(|row| row.class == Class::UndoneHere && row.item != row.parked)
}
