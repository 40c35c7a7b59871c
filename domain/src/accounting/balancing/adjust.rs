//! Adjustments under maker-checker (accounting 4.3).

use std::collections::{BTreeMap, BTreeSet};

use mpss_mutants::mutant;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::balancing::{
    Adjustment, AdjustmentStatus, DECISIONS_MAX, Decision, Difference, DifferenceStatus, DoubtOutcome, Resolution,
    chargebacks, related, resolutions, suspense,
};
use crate::accounting::reconciliation::Class;
use crate::accounting::reconciliation::queries::is_returned_elsewhere;
use crate::base::ids::{AccountId, AdjustmentId, DifferenceId, DisputeId, Msisdn};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::corporate::differences;
use crate::rails::call::{Phase, Subject};
use crate::restore::credits;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{ApprovalSubject, Name, Permission, UncheckedKind, requests, thresholds};
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::outcome::Outcome;

/// Command that resolves differences (平账).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Adjust {
    /// One to [`DECISIONS_MAX`] decisions, each for a distinct difference.
    pub decisions: Vec<Decision>,
}

impl StaffCommand for Adjust {
    fn case(&self, state: &State) -> Case {
        let resolutions: BTreeMap<_, _> = self
            .decisions
            .iter()
            .map(|decision| (decision.difference.to_string(), decision.resolution.name()))
            .collect();
        let customers = customers_of(state, self.decisions.iter());
        Case::new(Permission::ReconAdjust, "differences").customers(customers).after(resolutions)
    }
}

/// Command that proposes to reverse an adjustment. It always requires a checker.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReverseAdjustment {
    /// The adjustment to reverse.
    pub adjustment: AdjustmentId,
    /// The reason, for the audit trail.
    pub note: String,
}

impl StaffCommand for ReverseAdjustment {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::ReconAdjust, self.adjustment).after("reversed")
    }
}

impl State {
    /// Validates one decision, so that errors in a list can be reported per item.
    ///
    /// # Errors
    /// In this order: [`Refusal::DifferenceNotFound`]; [`Refusal::NoAgreement`] for a nonzero difference with a
    /// counterparty that sends files; [`Refusal::DifferenceInvalidStatus`], also while another decision is pending;
    /// [`Refusal::ResolutionNotAllowed`]; [`Refusal::LostPeriodUnreconciled`] if the money may have been paid in the
    /// lost period of a restore.
    pub fn check_resolution(&self, decision: &Decision) -> Result<(), Refusal> {
        let row = self.difference(decision.difference).ok_or(Refusal::DifferenceNotFound)?;
        let is_agreed = |day| self.agreement_on(&row.counterparty, day).is_some();
        if row.fen != Money::ZERO && row.counterparty.account().is_some() && !is_agreed(self.open_day()) {
            return Err(Refusal::NoAgreement);
        }
        if !matches!(row.status, DifferenceStatus::Open | DifferenceStatus::NeedsReview) {
            return Err(Refusal::DifferenceInvalidStatus);
        }
        check_possible(self, decision)
    }
}

fn check_possible(state: &State, decision: &Decision) -> Result<(), Refusal> {
    let row = resolutions::difference_of(state, decision)
        .filter(|row| state.is_possible(row, decision.resolution, decision.sp))
        .ok_or(Refusal::ResolutionNotAllowed)?;
    credits::check_not_paid_by_lost_group(state, &row, decision.resolution)
}

/// Posts the decisions, or stores them for approval by a checker.
///
/// # Errors
/// [`Refusal::ResolutionNotAllowed`] for no or too many decisions; the first error of [`State::check_resolution`];
/// [`Refusal::DifferenceInvalidStatus`] if a difference is listed twice; [`Refusal::ResolutionNotAllowed`] if a wallet
/// is charged twice or a debit is accepted twice.
pub(crate) fn adjust(state: &mut State, command: &Adjust) -> Result<Outcome, Refusal> {
    if !(1..=DECISIONS_MAX).contains(&command.decisions.len()) {
        return Err(Refusal::ResolutionNotAllowed);
    }
    command.decisions.iter().try_for_each(|decision| state.check_resolution(decision))?;
    if command.decisions.iter().map(|decision| decision.difference).collect::<BTreeSet<_>>().len()
        < command.decisions.len()
    {
        return Err(Refusal::DifferenceInvalidStatus);
    }
    if charges_wallet_twice(state, command.decisions.iter()) {
        return Err(Refusal::ResolutionNotAllowed);
    }
    // Two files can list one debit in doubt, and the first line that is accepted ends the doubt.
    let mut debits = BTreeSet::new();
    let accepted = command.decisions.iter().filter(|decision| decision.resolution == Resolution::AcceptCounterparty);
    let mut listed = accepted.filter_map(|decision| differences::listed_debit(state.difference(decision.difference)?));
    if !listed.all(|call| debits.insert(call)) {
        return Err(Refusal::ResolutionNotAllowed);
    }
    // No refusal is possible after this point.
    let row = Adjustment { by: state.entry.actor_name(), ..new_adjustment(state, &command.decisions) };
    let moves_money = |decision: &&Decision| !matches!(decision.resolution, Resolution::Claim | Resolution::Explain);
    let threshold_of = |decision: &Decision| {
        let counterparty = &state.difference(decision.difference).expect("just checked").counterparty;
        state.terms_on(counterparty, state.open_day()).approval_from
    };
    let threshold = command.decisions.iter().filter(moves_money).map(threshold_of).min();
    let needs_checker = command.decisions.iter().any(|decision| decision.resolution.always_needs_approval())
        // Otherwise one user could take money from custody and clear the alarm.
        || command.decisions.iter().filter(moves_money).any(|decision| state.statement_entry(decision.difference).is_some())
        || threshold.is_some_and(|from| !thresholds::try_spend(state, UncheckedKind::Grants, row.fen(), from));
    if !needs_checker {
        return Ok(post(state, row));
    }
    for decision in &command.decisions {
        suspense::change(state, decision.difference, |difference| {
            (difference.status, difference.adjustment) = (DifferenceStatus::Proposed, Some(row.id));
        });
    }
    Ok(propose(state, row))
}

/// Returns the wallet and the amount that a `charge_wallet` decision would resolve now.
fn wallet_part(state: &State, decision: &Decision) -> Option<(AccountId, Money)> {
    let row =
        resolutions::difference_of(state, decision).filter(|_| decision.resolution == Resolution::ChargeWallet)?;
    resolutions::wallet_part(state, &row)
}

/// Returns `true` if two decisions charge one wallet. Each is checked against its whole balance.
fn charges_wallet_twice<'a>(state: &State, decisions: impl Iterator<Item = &'a Decision>) -> bool {
    let mut wallets = BTreeSet::new();
    !decisions.filter_map(|decision| wallet_part(state, decision)).all(|(id, _)| wallets.insert(id))
}

/// Stores an adjustment that needs a checker, and opens its approval request.
fn propose(state: &mut State, row: Adjustment) -> Outcome {
    let case = approval_case(state, &row);
    let approval = Some(requests::open(state, ApprovalSubject::Adjustment(row.id), &case));
    store(state, Adjustment { approval, ..row })
}

/// Describes an adjustment to its checker and to the audit log.
pub(crate) fn approval_case(state: &State, row: &Adjustment) -> Case {
    let decisions = || row.decisions.iter().map(|(decision, _)| decision);
    let resolutions: BTreeSet<_> = decisions().map(|decision| decision.resolution.name()).collect();
    let reason = decisions().map(|decision| &decision.note).find(|note| !note.is_empty()).cloned();
    Case { reason, ..Case::new(Permission::ReconAdjust, row.id) }.customers(customers_of(state, decisions())).after(
        json!({
            "amount": row.fen().to_string(), "differences": row.decisions.len(), "resolutions": resolutions,
            "reverses": row.reverses.map(|id| id.to_string()),
        }),
    )
}

/// Returns the affected subscribers.
fn customers_of<'a>(state: &State, decisions: impl Iterator<Item = &'a Decision>) -> Vec<Msisdn> {
    decisions.filter_map(|decision| state.subscriber_of(decision)).collect()
}

/// Applies the decision on an adjustment's approval request.
///
/// # Errors
/// [`Refusal::AdjustmentNotFound`]. On approval, [`Refusal::DifferenceInvalidStatus`] if a corrected file has changed one of its
/// differences or a wallet no longer has the amount, or for a reversal [`Refusal::AdjustmentPaidOut`].
pub(crate) fn decide_adjustment(
    state: &mut State,
    id: AdjustmentId,
    checker: Name,
    approved: bool,
) -> Result<(), Refusal> {
    let row = state.adjustment(id).ok_or(Refusal::AdjustmentNotFound)?;
    let row = Adjustment { decided_by: checker.to_string(), ..row.clone() };
    mutant!(CorrectionPostedTwice if row.status != AdjustmentStatus::Proposed, return mutant_post_again(state, row));
    let is_paused = |state: &State, decision: &Decision| {
        state.difference(decision.difference).is_some_and(|difference| {
            (difference.status, difference.adjustment) == (DifferenceStatus::Proposed, Some(id))
        })
    };
    if !approved {
        for (decision, _) in &row.decisions {
            if is_paused(state, decision) {
                suspense::change(state, decision.difference, |difference| difference.status = DifferenceStatus::Open);
            }
        }
        store(state, Adjustment { status: AdjustmentStatus::Refused, ..row });
    } else if let Some(posted) = row.reverses {
        let undone = state.adjustment(posted).ok_or(Refusal::AdjustmentNotFound)?.clone();
        resolutions::check_reversible(state, posted, &undone.decisions)?;
        for decided in &undone.decisions {
            resolutions::undo(state, posted, id, decided);
        }
        for (decision, _) in &undone.decisions {
            related::offset(state, decision.difference);
        }
        store(state, Adjustment { status: AdjustmentStatus::Reversed, ..undone });
        store(state, Adjustment { status: AdjustmentStatus::Posted, ..row });
    } else {
        let is_valid = |(decision, amount): &(Decision, Money)| {
            is_paused(state, decision)
                && wallet_part(state, decision).is_none_or(|(_, part)| part.abs() >= amount.abs())
                && check_possible(state, decision).is_ok()
        };
        // The wallet of a decision may have changed since the proposal.
        let decisions = row.decisions.iter().map(|(decision, _)| decision);
        if !row.decisions.iter().all(is_valid) || charges_wallet_twice(state, decisions) {
            return Err(Refusal::DifferenceInvalidStatus);
        }
        post(state, row);
    }
    Ok(())
}

/// Proposes to reverse an adjustment, and returns the new, reversing adjustment.
///
/// # Errors
/// In this order: [`Refusal::AdjustmentNotFound`], [`Refusal::AdjustmentInvalidStatus`], [`Refusal::AdjustmentPaidOut`].
pub(crate) fn reverse_adjustment(state: &mut State, command: &ReverseAdjustment) -> Result<Outcome, Refusal> {
    let mut posted = state.adjustment(command.adjustment).ok_or(Refusal::AdjustmentNotFound)?.clone();
    let is_proposed =
        posted.reversal.and_then(|id| state.adjustment(id)).is_some_and(|row| row.status == AdjustmentStatus::Proposed);
    if posted.status != AdjustmentStatus::Posted || posted.reverses.is_some() || is_proposed {
        return Err(Refusal::AdjustmentInvalidStatus);
    }
    resolutions::check_reversible(state, posted.id, &posted.decisions)?;
    // No refusal is possible after this point.
    let opposite =
        |(decision, item): &(Decision, Money)| (Decision { note: command.note.clone(), ..decision.clone() }, -*item);
    let decisions = posted.decisions.iter().map(opposite).collect();
    let row =
        Adjustment { decisions, reverses: Some(posted.id), by: state.entry.actor_name(), ..new_adjustment(state, &[]) };
    posted.reversal = Some(row.id);
    state.accounting.balancing.adjustments.insert(posted.id, posted);
    Ok(propose(state, row))
}

/// Resolves a difference just reported by the file of `day`, if the agreement has an automatic resolution for it.
pub(crate) fn auto_resolve(state: &mut State, id: DifferenceId, day: BusinessDay) {
    let row = state.difference(id).expect("the caller has found it");
    let Some(terms) = state.agreement_on(&row.counterparty, day) else { return };
    // A difference that staff have already handled is left to staff.
    if row.status != DifferenceStatus::Open || row.adjustment.is_some() && row.claim_due.is_none() {
        return;
    }
    // If it were written off or claimed, the release would miss it, and its money would be credited again.
    if credits::is_credit_of_lost_period(state, row) {
        return;
    }
    let call = row.case.as_ref().map(|case| (&case.call, case.subject));
    let agreed = terms
        .auto
        .iter()
        .find(|(class, _)| *class == row.class)
        .map(|(_, resolution)| *resolution)
        .filter(|_| row.item.abs() <= terms.auto_max);
    let mirrored = chargebacks::decision_to_mirror(state, row).map(|decision| (decision.resolution, decision.sp));
    let sp = mirrored.and_then(|(_, sp)| sp);
    let resolution = match (row.class, call) {
        (Class::Chargeback, _) if row.item.is_positive() && chargebacks::recovered(state, row).is_positive() => {
            Some(Resolution::ChargeWallet)
        }
        (Class::Chargeback, _) if mirrored.is_some() => mirrored.map(|(resolution, _)| resolution),
        (Class::UndoneHere, Some((_, subject))) if subject.is_corporate() => Some(Resolution::AcceptCounterparty),
        // The subscriber is owed the money regardless of amount, but a refund while the peer may still void it could
        // pay twice.
        (Class::UndoneHere, Some((call, _))) => {
            // Two files that list the debit may have been matched before either result was applied.
            if row.run.and_then(|run| state.run(run)).is_some_and(|run| is_returned_elsewhere(state, run, row.key)) {
                return;
            }
            let undoing = state.reversal_call_of(call.id).map(|undo| undo.phase);
            undoing.is_none_or(|phase| phase.is_final() && phase != Phase::Approved).then_some(Resolution::Refund)
        }
        (Class::InDoubt, Some((_, Subject::Recharge(_) | Subject::BankTopUp(_) | Subject::Sweep(_))))
            if row.doubt_outcome == DoubtOutcome::NotDone && row.item.is_negative() =>
        {
            agreed.filter(|_| row.claim_due.is_none()).map(|_| Resolution::Claim)
        }
        (Class::InDoubt, _) => {
            agreed.filter(|_| matches!(row.doubt_outcome, DoubtOutcome::Done | DoubtOutcome::NotDone))
        }
        _ if row.claim_due.is_some() => None,
        _ => agreed.or((row.item.abs() <= terms.write_off_auto).then_some(Resolution::WriteOff)),
    };
    let resolution =
        resolution.filter(|resolution| credits::check_not_paid_by_lost_group(state, row, *resolution).is_ok());
    if let Some(resolution) = resolution.filter(|resolution| state.is_possible(row, *resolution, sp)) {
        let note = format!("agreement version {}", terms.version);
        // One user can forge a file, so what it pays to subscribers and SPs is limited. The rest is left to staff.
        let pays = matches!(resolution, Resolution::ChargeSp | Resolution::ChargeWallet)
            || resolutions::pays_subscriber(state, row, resolution);
        let uploader = pays.then(|| uploader_of(state, row, day)).flatten();
        let (amount, limit) = (row.item.abs(), terms.auto_max);
        if let Some(user) = uploader
            && !thresholds::try_spend_as(state, user, UncheckedKind::Grants, amount, limit)
        {
            return;
        }
        let adjustment = new_adjustment(state, &[Decision { difference: id, resolution, note, sp, msisdn: None }]);
        post(state, adjustment);
    }
}

/// Returns a staff user who uploaded one of the files up to `day` on which a difference rests.
fn uploader_of(state: &State, row: &Difference, day: BusinessDay) -> Option<Name> {
    let runs = state.runs_of(&row.counterparty).filter(|run| (row.day.min(day)..=day).contains(&run.day));
    runs.flat_map(|run| run.active_files())
        .filter_map(|(.., by)| by.parse::<Name>().ok())
        .find(|name| state.staff_user(*name).is_some())
}

/// Writes off the total by which a run's matched lines differ within the tolerance, whenever a file changes it. The
/// counterparty pays according to its file, and no review is needed. Does nothing for other differences.
pub(crate) fn write_off_tolerated(state: &mut State, id: DifferenceId) {
    if state.difference(id).is_some_and(|row| row.class == Class::Matched && row.item != Money::ZERO) {
        let decision = Decision {
            difference: id,
            resolution: Resolution::WriteOff,
            note: "within the tolerance".to_owned(),
            sp: None,
            msisdn: None,
        };
        let adjustment = new_adjustment(state, &[decision]);
        post(state, adjustment);
    }
}

/// Resolves an amount (fen, with the sign of its item) of each difference as the result of a dispute. A claim is posted at
/// once; anything else awaits a checker from finance. Returns `None` if staff have already proposed or made a decision.
pub(crate) fn resolve_for_dispute(
    state: &mut State,
    dispute: DisputeId,
    parts: &[(DifferenceId, Resolution, Money)],
) -> Option<AdjustmentId> {
    let mut decisions = Vec::new();
    for &(difference, resolution, amount) in parts {
        let row = state.difference(difference)?;
        let is_open = matches!(row.status, DifferenceStatus::Open | DifferenceStatus::NeedsReview);
        if !is_open || amount < row.item || !state.is_possible(row, resolution, None) {
            return None;
        }
        let note = format!("dispute {dispute}");
        decisions.push((Decision { difference, resolution, note, sp: None, msisdn: None }, amount));
    }
    // The node is the maker, because the user whose command has closed the dispute may not make adjustments.
    let caller = (state.entry.actor.take(), state.entry.staff.take());
    let row = Adjustment { decisions, ..new_adjustment(state, &[]) };
    let id = row.id;
    if parts.iter().all(|(_, resolution, _)| *resolution == Resolution::Claim) {
        post(state, row);
    } else {
        for &(difference, ..) in parts {
            suspense::change(state, difference, |row| {
                (row.status, row.adjustment) = (DifferenceStatus::Proposed, Some(id))
            });
        }
        let by = state.entry.actor_name();
        propose(state, Adjustment { by, ..row });
    }
    (state.entry.actor, state.entry.staff) = caller;
    Some(id)
}

fn new_adjustment(state: &mut State, decisions: &[Decision]) -> Adjustment {
    let item = |decision: &Decision| match wallet_part(state, decision) {
        Some((_, part)) => part,
        None => state.difference(decision.difference).map_or(Money::ZERO, |row| row.item),
    };
    Adjustment {
        decisions: decisions.iter().map(|decision| (decision.clone(), item(decision))).collect(),
        id: state.ids.issue(state.now, state.province),
        status: AdjustmentStatus::Proposed,
        reverses: None,
        reversal: None,
        by: String::new(),
        decided_by: String::new(),
        approval: None,
        at: state.now,
    }
}

fn post(state: &mut State, row: Adjustment) -> Outcome {
    for (decision, amount) in &row.decisions {
        resolutions::post(state, row.id, decision, *amount);
    }
    store(state, Adjustment { status: AdjustmentStatus::Posted, ..row })
}

/// Stores an adjustment in the state and the journal.
fn store(state: &mut State, row: Adjustment) -> Outcome {
    let row = Adjustment { at: state.now, ..row };
    state.entry.record(None, JournalBody::Adjusted(Box::new(row.clone())));
    let id = row.id;
    state.accounting.balancing.adjustments.insert(id, row);
    Outcome::Adjustment(id)
}

fn mutant_post_again(state: &mut State, row: Adjustment) -> Result<(), Refusal> {
    use crate::ledger::LedgerAccount::{ChannelFees, WrittenOff};
    let reason = crate::state::journal::PostingReason::Adjustment(row.id);
    crate::accounting::posting::post(state, reason, WrittenOff, ChannelFees, row.fen());
    store(state, row);
    Ok(())
}
