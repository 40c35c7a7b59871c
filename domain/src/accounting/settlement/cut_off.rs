//! The difference between our days and a channel's files, by which it pays (accounting 5.8).

use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::{Run, coverage};
use crate::accounting::settlement::Settlement;
use crate::accounting::terms::Authority;
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::state::State;

fn pays_by_file(state: &State, party: &Counterparty, day: BusinessDay) -> bool {
    party.is_channel() && state.agreement_on(party, day).is_some_and(|terms| terms.authority == Authority::Theirs)
}

/// Returns the entries up to `upto` that wait for a later file, less the later entries that are in the files up to
/// `upto`. The amount is in fen, net of accrued fees, and positive if we owe it.
pub(super) fn deferred(state: &State, party: &Counterparty, upto: BusinessDay) -> Money {
    if !pays_by_file(state, party, upto) {
        return Money::ZERO;
    }
    // Older entries are listed or `ours_only`. A day without a file is settled according to our books.
    let wait = state.terms_on(party, upto).files_to_wait();
    let is_open = |day: BusinessDay| {
        day > upto
            || coverage::run_for(state, party, day).is_some_and(|run| run.day <= upto && run.day.0 + wait > upto.0)
    };
    let results = state.runs_of(party).take_while(|run| run.day <= upto).filter_map(Run::trusted);
    results.flat_map(|result| &result.deferred).filter(|(day, _)| is_open(*day)).map(|(_, owed)| *owed).sum()
}

fn unsettled_runs<'a>(state: &'a State, party: &Counterparty) -> impl Iterator<Item = &'a Run> + use<'a> {
    let settled = state.party(party).and_then(|row| row.settled_upto);
    state.runs_of(party).filter(move |run| Some(run.day) > settled)
}

/// Returns the unsettled days for which a channel pays even if we have no entries on them.
pub(super) fn file_days(state: &State, party: &Counterparty) -> Vec<BusinessDay> {
    if !pays_by_file(state, party, state.open_day()) {
        return Vec::new();
    }
    let settled = state.party(party).and_then(|row| row.settled_upto);
    let next = settled.filter(|day| deferred(state, party, *day) != Money::ZERO).map(BusinessDay::next);
    let pays = |run: &&Run| {
        Some(run.day) == next
            || run.posted.carried.is_negative()
            || run.trusted().is_some_and(|result| !result.deferred.is_empty())
    };
    unsettled_runs(state, party).filter(pays).map(|run| run.day).collect()
}

/// Returns [`Settlement::charged_fees`] for a settlement that is being drawn.
pub(super) fn charged_fees(state: &State, row: &Settlement) -> Money {
    let party = &row.counterparty;
    let mut days = state.unsettled(party).map(|(day, _)| day).take_while(|day| *day <= row.upto_day);
    if !pays_by_file(state, party, row.upto_day)
        || days.any(|day| coverage::run_for(state, party, day).is_none_or(|run| run.day > row.upto_day))
    {
        return row.sums.fees;
    }
    let runs = unsettled_runs(state, party).take_while(|run| run.day <= row.upto_day);
    row.file_fees() + runs.filter_map(|run| Some(run.trusted()?.fees - run.posted.fees)).sum::<Money>()
}
