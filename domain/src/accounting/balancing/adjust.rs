//! Adjustments with maker and checker (accounting 4.3). Where callers are proved, the table of acts puts the proved name
//! into `by`, so that people are compared and not words.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::accounting::balancing::{
    Adjustment, AdjustmentStatus, DECISIONS_MAX, Decision, DifferenceStatus, Verdict, Way, suspense, ways,
};
use crate::accounting::reconciliation::Class;
use crate::base::ids::{AdjustmentId, DifferenceId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::rails::call::{Phase, Subject};
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::outcome::Outcome;

/// Decide differences (平账).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Adjust {
    /// One to [`DECISIONS_MAX`], each about another difference.
    pub decisions: Vec<Decision>,
    /// The maker.
    pub by: String,
}

/// The second person's word on an adjustment, or on the undoing that waits for it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DecideAdjustment {
    /// The adjustment.
    pub adjustment: AdjustmentId,
    /// False refuses it, which its maker may do too.
    pub approved: bool,
    /// The checker.
    pub by: String,
}

/// Propose to undo an adjustment; it always takes a second person.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReverseAdjustment {
    /// The adjustment to undo.
    pub adjustment: AdjustmentId,
    /// The reason, for the record.
    pub note: String,
    /// The maker.
    pub by: String,
}

impl State {
    /// Checks one decision, so that a list can be answered line by line.
    ///
    /// # Errors
    /// In this order: [`Refusal::DifferenceNotFound`], [`Refusal::NoAgreement`] for one with money of a counterparty that has
    /// files, [`Refusal::DifferenceOver`] (also while another decision waits), [`Refusal::WayNotPossible`].
    pub fn check_adjusting(&self, decision: &Decision) -> Result<(), Refusal> {
        let row = self.difference(decision.difference).ok_or(Refusal::DifferenceNotFound)?;
        let is_agreed = |day| self.agreement_on(&row.counterparty, day).is_some();
        if row.fen != Money::ZERO && row.counterparty.account().is_some() && !is_agreed(self.open_day()) {
            return Err(Refusal::NoAgreement);
        }
        if !matches!(row.status, DifferenceStatus::Open | DifferenceStatus::ToLookAt) {
            return Err(Refusal::DifferenceOver);
        }
        if self.is_possible(row, decision.way, decision.sp) { Ok(()) } else { Err(Refusal::WayNotPossible) }
    }
}

/// Posts decisions, or has them wait for a second person.
///
/// # Errors
/// [`Refusal::WayNotPossible`] for none, or too many; what [`State::check_adjusting`] refuses of the first decision that it
/// does; [`Refusal::DifferenceOver`] for a difference that stands twice.
pub(crate) fn adjust(state: &mut State, ask: &Adjust) -> Result<Outcome, Refusal> {
    if !(1..=DECISIONS_MAX).contains(&ask.decisions.len()) {
        return Err(Refusal::WayNotPossible);
    }
    ask.decisions.iter().try_for_each(|decision| state.check_adjusting(decision))?;
    if ask.decisions.iter().map(|decision| decision.difference).collect::<BTreeSet<_>>().len() < ask.decisions.len() {
        return Err(Refusal::DifferenceOver);
    }
    // From here it must succeed.
    let row = new_adjustment(state, &ask.decisions, &ask.by);
    let needs_two = ask.decisions.iter().any(|decision| {
        let counterparty = &state.difference(decision.difference).expect("just checked").counterparty;
        let from = state.terms_on(counterparty, state.open_day()).approval_from;
        decision.way.always_needs_two() || !matches!(decision.way, Way::Claim | Way::Explain) && row.fen() >= from
    });
    if !needs_two {
        return Ok(post(state, row));
    }
    for decision in &ask.decisions {
        suspense::change(state, decision.difference, |difference| {
            (difference.status, difference.adjustment) = (DifferenceStatus::Proposed, Some(row.id));
        });
    }
    Ok(keep(state, row))
}

/// Approves or refuses an adjustment.
///
/// # Errors
/// In this order: [`Refusal::AdjustmentNotFound`]; [`Refusal::DifferenceOver`] when a corrected file has changed one of its
/// differences; [`Refusal::DecidedByMaker`]; [`Refusal::AdjustmentOver`]; of an undoing, [`Refusal::AdjustmentPaidOut`].
pub(crate) fn decide_adjustment(state: &mut State, ask: &DecideAdjustment) -> Result<Outcome, Refusal> {
    let named = state.adjustment(ask.adjustment).ok_or(Refusal::AdjustmentNotFound)?;
    let undoing =
        named.reversal.and_then(|id| state.adjustment(id)).filter(|row| row.status == AdjustmentStatus::Proposed);
    let row = Adjustment { decided_by: ask.by.clone(), ..undoing.unwrap_or(named).clone() };
    let is_held = |state: &State, decision: &Decision| {
        state.difference(decision.difference).is_some_and(|difference| {
            (difference.status, difference.adjustment) == (DifferenceStatus::Proposed, Some(row.id))
        })
    };
    let stands = |(decision, _): &(Decision, Money)| {
        is_held(state, decision)
            && state
                .difference(decision.difference)
                .is_some_and(|row| state.is_possible(row, decision.way, decision.sp))
    };
    let waits = row.status == AdjustmentStatus::Proposed;
    if waits && ask.approved && row.reverses.is_none() && !row.decisions.iter().all(stands) {
        return Err(Refusal::DifferenceOver);
    }
    if ask.approved && row.by.eq_ignore_ascii_case(&ask.by) {
        return Err(Refusal::DecidedByMaker);
    }
    #[cfg(feature = "mutants")]
    if !waits
        && ask.approved
        && row.status == AdjustmentStatus::Posted
        && state.is_mutant(crate::base::mutant::Mutant::CorrectionPostedTwice)
    {
        let (reason, item) = (crate::state::journal::PostingReason::Adjustment(row.id), row.fen());
        crate::accounting::posting::post(
            state,
            reason,
            crate::ledger::LedgerAccount::WrittenOff,
            crate::ledger::LedgerAccount::ChannelFees,
            item,
        );
        return Ok(keep(state, row));
    }
    if !waits {
        return Err(Refusal::AdjustmentOver);
    }
    if !ask.approved {
        for (decision, _) in &row.decisions {
            if is_held(state, decision) {
                suspense::change(state, decision.difference, |difference| difference.status = DifferenceStatus::Open);
            }
        }
        return Ok(keep(state, Adjustment { status: AdjustmentStatus::Refused, ..row }));
    }
    let Some(posted) = row.reverses else { return Ok(post(state, row)) };
    let undone = state.adjustment(posted).ok_or(Refusal::AdjustmentNotFound)?.clone();
    ways::check_undoing(state, posted, &undone.decisions)?;
    for decided in &undone.decisions {
        ways::undo(state, posted, row.id, decided);
    }
    keep(state, Adjustment { status: AdjustmentStatus::Reversed, ..undone });
    Ok(keep(state, Adjustment { status: AdjustmentStatus::Posted, ..row }))
}

/// Proposes to undo an adjustment; gives the new adjustment that would.
///
/// # Errors
/// In this order: [`Refusal::AdjustmentNotFound`], [`Refusal::AdjustmentOver`], [`Refusal::AdjustmentPaidOut`].
pub(crate) fn reverse_adjustment(state: &mut State, ask: &ReverseAdjustment) -> Result<Outcome, Refusal> {
    let mut posted = state.adjustment(ask.adjustment).ok_or(Refusal::AdjustmentNotFound)?.clone();
    let is_asked =
        posted.reversal.and_then(|id| state.adjustment(id)).is_some_and(|row| row.status == AdjustmentStatus::Proposed);
    if posted.status != AdjustmentStatus::Posted || posted.reverses.is_some() || is_asked {
        return Err(Refusal::AdjustmentOver);
    }
    ways::check_undoing(state, posted.id, &posted.decisions)?;
    // From here it must succeed.
    let opposite =
        |(decision, item): &(Decision, Money)| (Decision { note: ask.note.clone(), ..decision.clone() }, -*item);
    let decisions = posted.decisions.iter().map(opposite).collect();
    let row = Adjustment { decisions, reverses: Some(posted.id), ..new_adjustment(state, &[], &ask.by) };
    posted.reversal = Some(row.id);
    state.accounting.balancing.adjustments.insert(posted.id, posted);
    Ok(keep(state, row))
}

/// Decides a difference that a file of `day` has just spoken of, where the agreement says how.
pub(crate) fn by_agreement(state: &mut State, id: DifferenceId, day: BusinessDay) {
    let row = state.difference(id).expect("the caller has found it");
    let Some(terms) = state.agreement_on(&row.counterparty, day) else { return };
    // What a person has touched is left to people.
    if row.status != DifferenceStatus::Open || row.adjustment.is_some() && row.claim_due.is_none() {
        return;
    }
    let call = row.case.as_ref().map(|case| (&case.call, case.subject));
    let agreed = terms
        .auto
        .iter()
        .find(|(class, _)| *class == row.class)
        .map(|(_, way)| *way)
        .filter(|_| row.item.abs() <= terms.auto_max);
    let way = match (row.class, call) {
        // It is the subscriber's money whatever its amount; but while the peer may still undo it, it would go back twice.
        (Class::UndoneHere, Some((call, _))) => {
            let undoing = state.undoing_of(call.id).map(|undo| undo.phase);
            undoing.is_none_or(|phase| phase.is_final() && phase != Phase::Approved).then_some(Way::GiveBack)
        }
        (Class::InDoubt, Some((_, Subject::Recharge(_) | Subject::BankTopUp(_))))
            if row.verdict == Verdict::NotDone && row.item.is_negative() =>
        {
            agreed.filter(|_| row.claim_due.is_none()).map(|_| Way::Claim)
        }
        (Class::InDoubt, _) => agreed.filter(|_| matches!(row.verdict, Verdict::Done | Verdict::NotDone)),
        _ if row.claim_due.is_some() => None,
        _ => agreed.or((row.item.abs() <= terms.write_off_auto).then_some(Way::WriteOff)),
    };
    if let Some(way) = way.filter(|way| state.is_possible(row, *way, None)) {
        let note = format!("agreement version {}", terms.version);
        let adjustment = new_adjustment(state, &[Decision { difference: id, way, note, sp: None }], "");
        post(state, adjustment);
    }
}

/// Writes off what the matched lines of a run differ by within the tolerance, whenever a file has changed it: the
/// counterparty pays by its file, and nobody is to look at it. Any other difference is left alone.
pub(crate) fn write_off_tolerated(state: &mut State, id: DifferenceId) {
    if state.difference(id).is_some_and(|row| row.class == Class::Matched && row.item != Money::ZERO) {
        let decision =
            Decision { difference: id, way: Way::WriteOff, note: "within the tolerance".to_owned(), sp: None };
        let adjustment = new_adjustment(state, &[decision], "");
        post(state, adjustment);
    }
}

fn new_adjustment(state: &mut State, decisions: &[Decision], by: &str) -> Adjustment {
    let item = |decision: &Decision| state.difference(decision.difference).map_or(Money::ZERO, |row| row.item);
    Adjustment {
        decisions: decisions.iter().map(|decision| (decision.clone(), item(decision))).collect(),
        id: state.ids.issue(state.now, state.province),
        status: AdjustmentStatus::Proposed,
        reverses: None,
        reversal: None,
        by: by.to_owned(),
        decided_by: String::new(),
        at: state.now,
    }
}

fn post(state: &mut State, row: Adjustment) -> Outcome {
    for (decision, _) in &row.decisions {
        ways::post(state, row.id, decision);
    }
    keep(state, Adjustment { status: AdjustmentStatus::Posted, ..row })
}

/// Keeps an adjustment as it stands now, in the state and in the journal.
fn keep(state: &mut State, row: Adjustment) -> Outcome {
    let row = Adjustment { at: state.now, ..row };
    state.entry.record(None, JournalBody::Adjusted(Box::new(row.clone())));
    let id = row.id;
    state.accounting.balancing.adjustments.insert(id, row);
    Outcome::Adjustment(id)
}
