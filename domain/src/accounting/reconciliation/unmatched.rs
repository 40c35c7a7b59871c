//! Classification of file lines that have no clearing entry, using the state of the order or call that they refer to.

use std::collections::{BTreeMap, BTreeSet};

use crate::accounting::balancing::{Difference, DifferenceStatus, DoubtOutcome, Side};
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::events::kind_of;
use crate::accounting::reconciliation::queries::is_returned_elsewhere;
use crate::accounting::reconciliation::their_line::{Finding, Findings, FoundDifference};
use crate::accounting::reconciliation::{Class, Run, coverage};
use crate::base::ids::{AnyId, AwardId, CallId, DifferenceId, OrderId, PaymentId, RailName};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::orders::{OrderEvent, ReversalReason};
use crate::rails::call::{Call, CallStep, Phase};
use crate::rails::ocs;
use crate::restore::{held_refunds, lines};
use crate::state::State;

/// The classification of a file line that has no clearing entry.
pub(super) enum UnmatchedLine<'a> {
    /// A difference of this class, or no difference if the class is `matched`.
    Plain(Class, Option<AnyId>),
    /// The line refers to a call that has no response yet.
    Open(CallId),
    /// The line is the debit (`false`) or the void (`true`) of an abandoned call.
    Half(CallId, bool),
    /// The line refers to a call in doubt.
    Doubt(&'a Difference),
}

/// Returns our id and the call serial that a line refers to, and whether the serial came from their id field.
pub(crate) fn referenced_by(run: &Run, kind: ClearingKind, theirs: &Side) -> (Option<AnyId>, Option<u64>, bool) {
    // Field 37 identifies a call for both the bank and us, but a pushed top-up has the bank's own number.
    let by_field_37 = theirs.our_id.is_empty() && run.counterparty.is_bank() && kind != ClearingKind::Push;
    let serial = if by_field_37 { &theirs.their_id } else { &theirs.our_id }.parse().ok();
    (theirs.our_id.parse().ok(), serial, by_field_37)
}

/// Returns the other kind that a line of `kind` may stand for. The OCS gets one request for refunds and credits alike.
pub(super) const fn synonym_of(party: &Counterparty, kind: ClearingKind) -> Option<ClearingKind> {
    match (party, kind) {
        (Counterparty::Ocs, ClearingKind::Refund) => Some(ClearingKind::Credit),
        (Counterparty::Ocs, ClearingKind::Credit) => Some(ClearingKind::Refund),
        _ => None,
    }
}

/// Returns the call that a line refers to by its id or its serial. It may be another provider's.
pub(crate) fn call_named_by(state: &State, id: Option<AnyId>, serial: Option<u64>) -> Option<&Call> {
    id.and_then(AnyId::as_id::<CallId>).and_then(|id| state.call(id)).or_else(|| state.call_with_serial(serial?))
}

/// Classifies a line by its id.
pub(super) fn classify_line<'a>(state: &'a State, run: &Run, kind: ClearingKind, theirs: &Side) -> UnmatchedLine<'a> {
    let (id, serial, by_field_37) = referenced_by(run, kind, theirs);
    let call = call_named_by(state, id, serial);
    let class = match (call, id) {
        (Some(call), _) if Counterparty::of_rail(call.rail) != run.counterparty => {
            return UnmatchedLine::Plain(if by_field_37 { Class::TheirsOnly } else { Class::UnknownOrder }, None);
        }
        (Some(call), _) if theirs.is_done() => return classify_call(state, run, kind, call),
        (Some(call), _) if theirs.status == "open" && has_open_doubt(state, call) => {
            return UnmatchedLine::Plain(Class::StatusDiffers, Some(AnyId::of(call.id)));
        }
        (None, Some(id)) => classify_id(state, &run.counterparty, kind, id),
        (None, None)
            if !theirs.our_id.is_empty()
                && !serial.is_some_and(|serial| (1..=state.rails.last_serial).contains(&serial)) =>
        {
            Class::UnknownOrder
        }
        _ => Class::TheirsOnly,
    };
    // Both sides agree if they report our call or order as not done and we have no entry for it.
    let agreed = !theirs.is_done() && class != Class::UnknownOrder && (call.is_some() || !theirs.our_id.is_empty());
    UnmatchedLine::Plain(if agreed { Class::Matched } else { class }, id.filter(|_| class != Class::UnknownOrder))
}

/// Returns `true` if `named`, or a call that completes it, is in doubt and no file has decided it.
fn has_open_doubt(state: &State, named: &Call) -> bool {
    let is_named = |call: &&Call| call.id == named.id || call.original.as_ref().is_some_and(|one| one.call == named.id);
    let mut doubts = state.calls_about(named.subject).filter(is_named).filter_map(|call| state.doubt_of(call.id));
    doubts.any(|row| row.doubt_outcome == DoubtOutcome::Unknown)
}

fn classify_id(state: &State, party: &Counterparty, kind: ClearingKind, id: AnyId) -> Class {
    let is_theirs = if let Some(order) = id.as_id::<OrderId>() {
        let order = state.order(order).filter(|order| *party == Counterparty::Sp(order.sp));
        let is_late = order.is_some_and(|order| {
            order.reversal().is_some_and(|(_, reason)| reason == ReversalReason::DeliveryTimedOut)
                || order.timeline.iter().any(|entry| entry.event == OrderEvent::LateAcceptance)
        });
        if is_late && kind == ClearingKind::Sale {
            return Class::LateAcceptance;
        }
        order.is_some() || state.now.ms_since(id.issued_at()) > state.policy.retention_ms
    } else if let Some(award) = id.as_id::<AwardId>() {
        state.award(award).is_some_and(|award| *party == Counterparty::Sp(award.sp))
    } else if let Some(payment) = id.as_id::<PaymentId>() {
        *party == Counterparty::Upp && state.rails.upp.numbers.get(&payment).is_some()
    } else if id.as_id::<CallId>().is_some() {
        // The ISMP and the OCS name a refund or a credit by its own call, which a restore may have lost.
        state.restore.is_lost(id.issued_at())
    } else {
        // Refunds and cash top-ups have no row under their id, so any id that we could have issued is accepted.
        id.issued_at() <= state.now
    };
    let is_ours = id.province() == Some(state.province) && (is_theirs || state.may_be_pruned(id.issued_at()));
    if is_ours { Class::TheirsOnly } else { Class::UnknownOrder }
}

fn is_released(state: &State, hold: &Call) -> bool {
    state.calls_about(hold.subject).any(|call| call.step.cancels_authorization())
}

fn classify_call<'a>(state: &'a State, run: &Run, kind: ClearingKind, named: &'a Call) -> UnmatchedLine<'a> {
    let abandoned = match (named.step, &named.original) {
        (CallStep::Undo, Some(original)) => Some(original.call),
        // The OCS has charged a session that we have released.
        (CallStep::Hold, _) if named.rail == RailName::Ocs && is_released(state, named) => Some(named.id),
        _ => (named.phase == Phase::Superseded).then_some(named.id),
    };
    if let Some(id) =
        abandoned.filter(|_| matches!(kind, ClearingKind::Debit | ClearingKind::Capture | ClearingKind::Void))
    {
        return UnmatchedLine::Half(id, kind == ClearingKind::Void);
    }
    // The OCS always names a capture by its hold.
    let follows = |call: &&Call| {
        call.original.as_ref().is_some_and(|original| original.call == named.id)
            && (call.phase != Phase::Approved || call.rail == RailName::Ocs)
            && !held_refunds::is_to_compare(state, call)
    };
    let calls = [named].into_iter().chain(state.calls_about(named.subject).filter(follows));
    let kinds = [Some(kind), synonym_of(&run.counterparty, kind)];
    let calls = calls.filter(|call| kind_of(call.step).is_some_and(|kind| kinds.contains(&Some(kind))));
    // A refund that ended unsent after a restore must not take the line of a later one.
    let Some(call) = calls.min_by_key(|call| call.phase == Phase::Abandoned && call.sent == 0) else {
        return UnmatchedLine::Plain(Class::TheirsOnly, Some(AnyId::of(named.id)));
    };
    let own_run = coverage::run_for(state, &run.counterparty, call.keys.at.business_day());
    let class = match (call.phase, state.doubt_of(call.id)) {
        (phase, _) if !phase.is_final() => return UnmatchedLine::Open(call.id),
        (Phase::Abandoned, Some(row)) if row.doubt_outcome == DoubtOutcome::Done && row.run != Some(run.id) => {
            Class::RepeatedLine
        }
        // If the item was resolved differently meanwhile, the money is on none of the counterparty's accounts.
        (Phase::Abandoned, Some(row)) if !row.status.is_final() || row.is_booked() => return UnmatchedLine::Doubt(row),
        (Phase::Declined(_) | Phase::NotDone, _) => Class::StatusDiffers,
        // If the earlier file had omitted the entry, it would be on our side of this run.
        (Phase::Approved, _) if own_run.is_some_and(|own| own.day < run.day) => Class::RepeatedLine,
        _ => Class::TheirsOnly,
    };
    UnmatchedLine::Plain(class, Some(AnyId::of(call.id)))
}

/// A file's lines about abandoned calls: the debit and the void of each call.
pub(super) type Halves = BTreeMap<CallId, [Option<Side>; 2]>;

/// Matches each debit with its void, in this file or another. A debit without a void is owed to the subscriber
/// (accounting 4.5).
pub(super) fn pair_halves(state: &State, run: &Run, halves: Halves, findings: &mut Findings) {
    let others = state.runs_of(&run.counterparty).filter(|other| other.id != run.id).filter_map(Run::trusted);
    let elsewhere: BTreeSet<_> = others.flat_map(|result| result.halves.iter().copied()).collect();
    for (call, sides) in halves {
        let is_whole = sides.iter().all(Option::is_some);
        for (is_undoing, side) in [false, true].into_iter().zip(sides) {
            let Some(side) = side else { continue };
            let class = match is_undoing {
                _ if is_whole || elsewhere.contains(&(call, !is_undoing)) => Class::Matched,
                true => Class::TheirsOnly,
                false if is_returned_elsewhere(state, run, Findings::digest_of(&(call, false))) => Class::RepeatedLine,
                false => Class::UndoneHere,
            };
            if !is_whole {
                findings.halves.push((call, is_undoing));
            }
            if class == Class::UndoneHere {
                findings
                    .open_calls
                    .extend(state.reversal_call_of(call).filter(|undo| !undo.phase.is_final()).map(|undo| undo.id));
            }
            let kind = if is_undoing { ClearingKind::Void } else { ClearingKind::Debit };
            findings.add(&(call, is_undoing), FoundDifference::theirs(class, kind, side, Some(AnyId::of(call))));
        }
    }
}

/// The unresolved lines of a counterparty's files that may stand for a call in doubt, with the day of their file.
#[derive(Default)]
struct UnclearLines {
    unreadable: BTreeSet<BusinessDay>,
    /// The amounts of lines that name none of our calls.
    unknown: BTreeSet<(Money, BusinessDay)>,
    /// The calls that a line names with another kind or an open status.
    named: BTreeSet<CallId>,
}

impl UnclearLines {
    fn of(state: &State, run: &Run, findings: &Findings) -> Self {
        let mut lines = Self::default();
        // With a claim, staff have decided that a lost refund is not that of a call in doubt.
        let is_clear = |row: &Difference| {
            row.status == DifferenceStatus::Decided || row.claim_due.is_some() && lines::is_lost_refund(state, row)
        };
        let of_other_runs =
            |row: &&Difference| row.counterparty == run.counterparty && row.run != Some(run.id) && !is_clear(row);
        for row in state.open_differences().filter(of_other_runs) {
            lines.add(row.day, row.class, row.theirs.as_deref(), row.case.as_ref().map(|case| case.call.id));
        }
        for finding in &findings.all {
            let Finding::Differs(found) = finding else { continue };
            let stored = state.accounting.balancing.by_run.get(&(run.id, found.key));
            if stored.and_then(|id| state.difference(*id)).is_none_or(|row| !is_clear(row)) {
                lines.add(run.day, found.class, found.theirs.as_ref(), found.about.and_then(AnyId::as_id));
            }
        }
        lines
    }

    fn add(&mut self, day: BusinessDay, class: Class, theirs: Option<&Side>, call: Option<CallId>) {
        match (class, theirs, call) {
            (Class::Unreadable, ..) => self.unreadable.extend([day]),
            (Class::UnknownOrder | Class::TheirsOnly, Some(line), None) => self.unknown.extend([(line.amount, day)]),
            (Class::TheirsOnly | Class::StatusDiffers, Some(_), Some(call)) => self.named.extend([call]),
            _ => {}
        }
    }

    /// Returns `true` if a line in the files from `first` to `last` may stand for `call`.
    fn may_list(&self, call: &Call, first: BusinessDay, last: BusinessDay) -> bool {
        self.unreadable.range(first..=last).next().is_some()
            || self.unknown.range((call.amount, first)..=(call.amount, last)).next().is_some()
            || self.named.contains(&call.id)
            || self.named.contains(&ocs::session_call(call))
    }
}

/// Marks the calls in doubt that the file does not list as not done, once every file that could list them has been
/// matched and has no unresolved line that may stand for them. The file covers the days from `covered_from`.
pub(super) fn resolve_unlisted_doubts(
    state: &State,
    run: &Run,
    covered_from: BusinessDay,
    wait_files: u32,
    named: &BTreeSet<DifferenceId>,
    findings: &mut Findings,
) {
    let open =
        state.open_differences().filter(|row| row.run != Some(run.id) && row.doubt_outcome == DoubtOutcome::Unknown);
    let mut doubts: Vec<_> = open
        .chain(state.differences_of(run.id))
        .filter(|row| row.class == Class::InDoubt && row.counterparty == run.counterparty && !named.contains(&row.id))
        .collect();
    doubts.sort_by_key(|row| row.id);
    let unclear = if doubts.is_empty() { UnclearLines::default() } else { UnclearLines::of(state, run, findings) };
    for row in doubts {
        let Some(call) = row.case.as_ref().map(|case| &case.call) else { continue };
        let (first, last) = call.days_at_peer(wait_files);
        let is_in = |day| {
            coverage::run_for(state, &run.counterparty, BusinessDay(day)).is_some_and(|other| !state.is_to_match(other))
        };
        let last_file = coverage::run_for(state, &run.counterparty, last).map_or(run.day, |other| other.day).max(last);
        let is_final = last <= run.day
            && !unclear.may_list(call, first, last_file)
            && run.day < state.open_day()
            && (first.0..=last.0).all(|day| day >= covered_from.0 || is_in(day));
        // A resolution based on a line of this file is reviewed if a corrected file removes the line.
        let outcome = if is_final && !row.is_booked() { DoubtOutcome::NotDone } else { DoubtOutcome::Unknown };
        if run.day >= first && (row.status != DifferenceStatus::Gone) {
            findings.count(Class::InDoubt, call.amount);
        }
        if outcome != DoubtOutcome::Unknown || row.run == Some(run.id) {
            findings.all.push(Finding::Doubt(row.id, outcome, None));
        }
    }
}
