//! Applies a matching result to the state: differences are stored, parked in suspense (accounting 4.2) and, if the
//! agreement allows, resolved automatically.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::accounting::balancing::{
    CallCase, Difference, DifferenceStatus, DoubtOutcome, Side, adjust, chargebacks, suspense,
};
use crate::accounting::cash::entries;
use crate::accounting::days::value_dates;
use crate::accounting::reconciliation::their_line::{Finding, FoundDifference};
use crate::accounting::reconciliation::{MatchResult, Run, RunPostings, import};
use crate::accounting::{Counterparty, alarms, posting};
use crate::alarms::AlarmCode;
use crate::base::ids::{AnyId, CallId, DifferenceId, OrderId, RailName, RunId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::corporate::differences;
use crate::ledger::LedgerAccount;
use crate::restore::discarded;
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;

/// One part of a run's result.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordMatch {
    /// The run.
    pub run: RunId,
    /// The run's pass that was matched.
    pub pass: u32,
    /// Digest of the complete result.
    pub digest: u128,
    /// The part number, from 0.
    pub part: u32,
    /// `true` if the run is flooded, so that nothing is posted.
    pub flooded: bool,
    /// This part's findings.
    pub findings: Vec<Finding>,
    /// The summary; present only in the last part.
    pub result: Option<MatchResult>,
}

/// Applies the next part. A duplicate, or a part of an earlier pass, has no effect. A part with a different digest
/// raises an alarm and causes a rematch.
///
/// # Errors
/// [`Refusal::RunNotFound`].
pub(crate) fn record_match(state: &mut State, command: &RecordMatch) -> Result<Outcome, Refusal> {
    let run = state.run(command.run).ok_or(Refusal::RunNotFound)?.clone();
    let (digest, next) = run.receiving.unwrap_or((command.digest, 0));
    if command.pass != run.pass || !state.is_to_match(&run) {
        return Ok(Outcome::Done);
    }
    if digest != command.digest {
        alarms::raised::raise(state, AlarmCode::ResultDiffers, run.id.to_string());
        import::schedule_rematch(state, run.id);
        return Ok(Outcome::Done);
    }
    if command.part != next {
        return Ok(Outcome::Done);
    }
    let parks = !command.flooded && state.agreement_on(&run.counterparty, run.day).is_some_and(|terms| terms.parks());
    let carried = |state: &State| state.party(&run.counterparty).map_or(Money::ZERO, |party| party.carried);
    let carried_before = carried(state);
    for finding in &command.findings {
        let changed = match finding {
            Finding::Differs(found) => Some(differs(state, &run, found, parks)),
            Finding::Doubt(id, outcome, theirs) => record_doubt_outcome(state, &run, *id, *outcome, theirs.clone()),
            Finding::PrunedOrder(key, order, sp, msisdn) => {
                if let Some(id) = state.accounting.balancing.by_run.get(&(run.id, *key)).copied() {
                    suspense::change(state, id, |row| {
                        (row.order, row.sp, row.msisdn) = (Some(*order), Some(*sp), Some(*msisdn))
                    });
                }
                None
            }
            Finding::Gone(id) => {
                gone(state, *id);
                chargebacks::offset(state, *id);
                adjust::write_off_tolerated(state, *id);
                None
            }
            Finding::Entry(key, line, amount) => {
                entries::record(state, &run, *key, line, *amount);
                None
            }
            Finding::Withdrawn(id, _) => {
                entries::withdraw(state, *id);
                None
            }
        };
        if let Some(id) = changed.filter(|_| parks) {
            adjust::auto_resolve(state, id, run.day);
        }
    }
    let fees = command.result.as_ref().map_or(run.posted.fees, |result| result.added_fees);
    if let Some(account) = run.counterparty.account().filter(|_| fees != run.posted.fees) {
        let more = fees - run.posted.fees;
        posting::post(state, PostingReason::FileFees(run.id), LedgerAccount::ChannelFees, account, more);
        posting::carry(state, &run.counterparty, account, -more);
        value_dates::record_file(state, run.day, &run.counterparty, -more, Money::ZERO);
        value_dates::record(state, run.day, &run.counterparty, LedgerAccount::ChannelFees, -more);
    }
    let posted = RunPostings { fees, carried: run.posted.carried + carried(state) - carried_before };
    if run.counterparty.is_custody() && command.result.as_ref().is_some_and(|result| !result.flooded) {
        entries::finish_statement(state, &run);
    }
    state.entry.digest.feed(&(command.digest, command.part));
    let row = state.accounting.runs.runs.get_mut(&run.id).expect("just found");
    row.posted = posted;
    row.receiving = Some((digest, next + 1));
    if let Some(result) = &command.result {
        crate::accounting::settlement::automatic::on_file_matched(state, &run);
        finish(state, &run, result);
        // The outcome of a company's debit in doubt is known only when all files are matched.
        if parks && run.counterparty.is_bank() {
            for id in differences::unreversed_debits(state, &run.counterparty) {
                adjust::auto_resolve(state, id, run.day);
            }
        }
    }
    Ok(Outcome::Done)
}

fn differs(state: &mut State, run: &Run, found: &FoundDifference, parks: bool) -> DifferenceId {
    let known = state.accounting.balancing.by_run.get(&(run.id, found.key)).copied();
    let id = known.unwrap_or_else(|| {
        let new = suspense::new_difference(state, run.counterparty.clone(), run.day, found.class);
        let row = about(state, Difference { run: Some(run.id), key: found.key, fen: found.fen, ..new }, found.about);
        suspense::store(state, row)
    });
    suspense::change(state, id, |row| {
        row.status = match row.status {
            DifferenceStatus::Gone => DifferenceStatus::Open,
            DifferenceStatus::Decided if row.fen != found.fen => DifferenceStatus::NeedsReview,
            status => status,
        };
        (row.class, row.fen) = (found.class, found.fen);
        (row.ours, row.theirs) = (found.ours.clone().map(Box::new), found.theirs.clone().map(Box::new));
        if let Some((ours, case)) = row.ours.as_mut().zip(row.case.as_ref()) {
            ours.their_id.clone_from(&case.call.reference);
        }
    });
    discarded::identify_line(state, id);
    // A seller's surplus increases the amount that we owe.
    let credit = if run.counterparty.is_seller() { -found.fen } else { found.fen };
    suspense::park(state, id, if parks { credit } else { Money::ZERO });
    adjust::write_off_tolerated(state, id);
    chargebacks::link(state, id);
    if parks {
        chargebacks::offset(state, id);
    }
    id
}

/// Fills in the details of the order or call that a difference concerns.
fn about(state: &State, mut row: Difference, id: Option<AnyId>) -> Difference {
    // A call to another party must not redirect this party's correction to that party's account.
    let is_theirs = |rail| match rail {
        RailName::Custody => row.counterparty.is_custody(),
        rail => Counterparty::of_rail(rail) == row.counterparty,
    };
    let call = id.and_then(AnyId::as_id::<CallId>).and_then(|id| state.call(id));
    if let Some(call) = call.filter(|call| is_theirs(call.rail)) {
        let subject = state.purpose_of(call).0;
        row.account = Some(LedgerAccount::clearing(call.rail));
        return suspense::with_call(
            state,
            row,
            CallCase { call: call.clone(), subject, is_correction: true, booked: false },
        );
    }
    if let Some(order) = id.and_then(AnyId::as_id::<OrderId>).and_then(|id| state.order(id)) {
        (row.order, row.msisdn, row.sp) = (Some(order.id), Some(order.msisdn), Some(order.sp));
    }
    if let Counterparty::Sp(sp) = row.counterparty {
        row.sp = Some(sp);
    }
    row
}

/// Handles a difference that has disappeared. An unresolved one closes; a resolution stays posted, and the item holds
/// the remainder.
fn gone(state: &mut State, id: DifferenceId) {
    if state.difference(id).is_none_or(|row| row.status == DifferenceStatus::Gone) {
        return;
    }
    suspense::park(state, id, Money::ZERO);
    suspense::change(state, id, |row| {
        row.fen = Money::ZERO;
        if matches!(row.status, DifferenceStatus::Open | DifferenceStatus::Proposed) {
            row.status = if row.item == Money::ZERO { DifferenceStatus::Gone } else { DifferenceStatus::NeedsReview };
        }
    });
}

fn record_doubt_outcome(
    state: &mut State,
    run: &Run,
    id: DifferenceId,
    outcome: DoubtOutcome,
    theirs: Option<Box<Side>>,
) -> Option<DifferenceId> {
    let row = state.difference(id)?;
    let before = row.run;
    let key = row.key;
    let is_booked = row.is_booked();
    let fen = row.fen;
    let by_run = &mut state.accounting.balancing.by_run;
    before.map(|before| by_run.remove(&(before, key)));
    by_run.insert((run.id, key), id);
    suspense::change(state, id, |row| {
        if let Some((case, theirs)) = row.case.as_mut().zip(theirs.as_ref()) {
            case.call.reference.clone_from(&theirs.their_id);
        }
        (row.run, row.doubt_outcome, row.theirs) = (Some(run.id), outcome, theirs);
    });
    if is_booked {
        // The call was booked from their file, which they may have corrected since.
        suspense::park(state, id, if outcome == DoubtOutcome::Done { Money::ZERO } else { fen });
    }
    Some(id)
}

/// Stores the result, and schedules a rematch of the runs that depend on the changes.
fn finish(state: &mut State, run: &Run, result: &MatchResult) {
    let nothing = MatchResult::default();
    let before = run.trusted().unwrap_or(&nothing);
    let trust_changed = run.trusted().is_some() == (result.flooded || result.disputes_only);
    let days_changed = trust_changed || before.earlier_days != result.earlier_days;
    let last_waiting = run.day.0 + 1 + state.terms_on(&run.counterparty, run.day).files_to_wait();
    let has_moved = |(call, half): &(CallId, bool)| {
        before.halves.contains(&(*call, !half)) != result.halves.contains(&(*call, !half))
    };
    let disputes = run.result.as_ref().and_then(|result| result.disputes);
    // A repeated chargeback counts after all if its original is withdrawn, or if a late file has a reversal in between.
    let may_book_repeat = |other: &Run| {
        disputes != result.disputes
            && (disputes.is_some() || run.day < other.day)
            && other.day >= state.rows_retained_from()
            && other.result.as_ref().is_some_and(|theirs| theirs.repeats_disputes)
    };
    let is_dependent = |other: &&Run| {
        // A run that is being matched has read the result that is replaced here.
        state.is_to_match(other)
            || may_book_repeat(other)
            || days_changed && run.day < other.day && other.first_covered_day().0 <= last_waiting
            || other.trusted().is_some_and(|theirs| {
                theirs.depends.without(&before.listed) != theirs.depends.without(&result.listed)
                    || theirs.halves.iter().any(has_moved)
            })
    };
    let others = state.runs_of(&run.counterparty).filter(|other| other.id != run.id);
    for id in others.filter(is_dependent).map(|other| other.id).collect::<Vec<_>>() {
        import::schedule_rematch(state, id);
    }
    let rows = &mut state.accounting.runs;
    if !result.day_was_open && result.open_calls.is_empty() {
        rows.watched.remove(&run.id);
    }
    let row = rows.runs.get_mut(&run.id).expect("the caller has found it");
    (row.result, row.stale, row.receiving, row.pass) = (Some(Arc::new(result.clone())), false, None, row.pass + 1);
}
