//! Maker-checker (双人复核): permission checks for staff commands, and decisions on approval requests.

use crate::accounting::balancing::adjust;
use crate::accounting::settlement::settle;
use crate::audit::line::{self, Line, LineOutcome};
use crate::base::encoding;
use crate::base::ids::EffectId;
use crate::base::refusal::Refusal;
use crate::cold::{Pin, pins};
use crate::fulfilment::lottery::awards::ask as awards;
use crate::machine::command::{DecideAct, Verb};
use crate::sms::tell::tell_number;
use crate::sms::templates::SmsText;
use crate::staff::case::{Case, check_not_maker};
use crate::staff::{Act, ActStatus, Actor, Approval, AskedAct, DAY_MS, Name, Pending, Rights, Role, tokens, waiting};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::JournalRecord;
use crate::state::outcome::Outcome;

/// Maximum number of one maker's commands that await approval.
const PENDING_COMMANDS_MAX: usize = 200;

/// The consequences of an approval, computed on a copy of the state.
#[derive(Debug)]
pub struct Preview {
    /// The journal records, including postings.
    pub journal: Vec<JournalRecord>,
    /// The SMS, webhooks and other messages that would be sent.
    pub effects: Vec<Effect>,
}

/// Applies a command with a staff origin: checks the permission, runs the command or stores it for approval, and writes
/// the audit record.
pub(crate) fn execute(state: &mut State, actor: Actor, reason: &str, verb: &Verb) -> Result<Outcome, Refusal> {
    if let Verb::DecideAct(decision) = verb {
        return decide(state, actor, decision);
    }
    let rights = state.rights_of(actor, state.now);
    let mut case = verb.case(state).ok_or(Refusal::NotPermitted)?;
    // Users of an SP handle its orders without a checker.
    if case.order.is_some() && rights.as_ref().is_some_and(|rights| rights.sp.is_some()) {
        case.act = Act::OwnOrder;
    }
    let caller = rights.as_ref().map_or_else(|| actor.to_string(), Rights::to_string);
    let record = audit_record(&case, caller, case.reason.as_deref().unwrap_or(reason));
    let result = check_maker(rights, &case).and_then(|maker| {
        (state.entry.actor, state.entry.staff) = (Some(maker), Some((actor, reason.to_owned())));
        match verb {
            Verb::TopUpCash(cash) => tokens::within_ceiling(state, (maker, cash.amount), |state| verb.decide(state)),
            _ if case.act.always_needs_approval() => defer(state, maker, verb, &case),
            _ => verb.decide(state),
        }
    });
    line::record(state, record, result)
}

fn audit_record(case: &Case, caller: impl ToString, reason: &str) -> Line {
    let Case { act, about, customer, before, after, .. } = case.clone();
    Line { about, customer, before, after, reason: reason.to_owned(), ..Line::new(act, caller) }
}

/// Checks that the caller may issue the command, and returns the name of the responsible user or channel.
fn check_maker(rights: Option<Rights>, case: &Case) -> Result<Name, Refusal> {
    let rights = rights.filter(|rights| rights.may_begin(case.act)).ok_or(Refusal::NotPermitted)?;
    match case.owner {
        Some(owner) if owner != rights.name => return Err(Refusal::NotPermitted),
        None if rights.sp.is_some() && rights.sp != case.sp => return Err(Refusal::SpNotFound),
        _ => {}
    }
    check_no_conflict_of_interest(&rights, case).map(|()| rights.name)
}

fn check_no_conflict_of_interest(rights: &Rights, case: &Case) -> Result<(), Refusal> {
    if case.customer.is_some() && case.customer == rights.msisdn { Err(Refusal::OwnAffair) } else { Ok(()) }
}

/// Stores a command for approval, if it would succeed now.
fn defer(state: &mut State, maker: Name, verb: &Verb, case: &Case) -> Result<Outcome, Refusal> {
    dry_run(state, maker, |state| verb.decide(state))?;
    let is_recent = |row: &&AskedAct| {
        row.maker == maker && matches!(row.pending, Pending::Command(_)) && state.now.ms_since(row.at) < DAY_MS
    };
    let recent = || state.asked_acts().filter(is_recent);
    if recent().filter(|row| row.status == ActStatus::Waiting).count() >= PENDING_COMMANDS_MAX {
        return Err(Refusal::TooManyOfOnePerson);
    }
    let earlier =
        recent().filter(|row| row.customer == case.customer && !matches!(row.status, ActStatus::Rejected(..)));
    let total = earlier.fold(case.returned, |sum, row| sum + row.returned);
    let is_large = case.returned.is_positive() && total >= state.act_policy().finance_from;
    let approvers = if is_large { &[Role::Finance][..] } else { case.act.rule().approves };
    let mut command = Vec::new();
    encoding::encode_onto(verb, &mut command);
    let id = waiting::open_for(state, Pending::Command(command.into()), case, approvers);
    pins::pin(state, verb, Pin::Act(id));
    Ok(Outcome::ActWaits(id))
}

fn decide(state: &mut State, actor: Actor, decision: &DecideAct) -> Result<Outcome, Refusal> {
    let rights = state.rights_of(actor, state.now);
    let caller = rights.as_ref().map_or_else(|| actor.to_string(), Rights::to_string);
    let attempt = Line { reason: decision.reason.clone(), ..Line::new(Act::ActDecide, caller).about(decision.act) };
    let checked = state.asked_act(decision.act).cloned().ok_or(Refusal::ActNotFound).and_then(|row| {
        let rights = rights.ok_or(Refusal::NotPermitted)?;
        state.check_decision(&row, &rights, decision.approved).map(|()| (row, rights.name))
    });
    let (row, checker) = match checked {
        Ok(checked) => checked,
        Err(refusal) => return line::record(state, attempt, Err(refusal)),
    };
    let case = row.case(state);
    let record =
        Line { second: Some(checker.to_string()), ..audit_record(&case, row.maker, &row.reason).about(row.id) };
    // Set before the command runs, because the command may expire its own maker's pending requests.
    let status =
        if decision.approved { ActStatus::Done(checker, state.now) } else { ActStatus::Rejected(checker, state.now) };
    state.staff.asked.insert(row.id, AskedAct { status, ..row.clone() });
    state.entry.actor = Some(row.maker);
    let result = apply_decision(state, &row, checker, decision.approved);
    if !decision.approved && result.is_ok() {
        line::append(state, Line { reason: decision.reason.clone(), ..record }, LineOutcome::Refused("rejected"));
    } else if let Err(refusal) = line::record(state, record, result) {
        // The request stays pending, since the cause may be temporary.
        state.staff.asked.insert(row.id, row);
        return Err(refusal);
    } else if let Some((order, customer)) = case.order.zip(case.customer) {
        let approval = Approval { maker: row.maker, second: checker, index: state.index };
        state.staff.approvals.insert((order, row.id), approval);
        if case.returned.is_positive() {
            tell_number(state, customer, SmsText::Approved(order, Box::new([row.maker, checker])));
        }
    }
    waiting::schedule_removal(state, &row);
    Ok(Outcome::Done)
}

/// Runs the stored command, or completes or releases the pending row.
fn apply_decision(state: &mut State, row: &AskedAct, checker: Name, approved: bool) -> Result<Outcome, Refusal> {
    match row.pending {
        Pending::Command(ref command) if approved => return decode(command).decide(state),
        Pending::Command(_) => {}
        Pending::Award(id) => awards::decide_award(state, id, checker, approved)?,
        Pending::Adjustment(id) => adjust::decide_adjustment(state, id, checker, approved)?,
        Pending::Settlement(id) => settle::decide_settlement(state, id, checker, approved)?,
    }
    Ok(Outcome::Done)
}

fn decode(command: &[u8]) -> Verb {
    encoding::decode_prefix(command).expect("encoded by `defer`").0
}

/// Runs `change` on a copy of the state, on behalf of `maker`.
fn dry_run(
    state: &State,
    maker: Name,
    change: impl FnOnce(&mut State) -> Result<Outcome, Refusal>,
) -> Result<Preview, Refusal> {
    let mut copy = state.clone();
    (copy.entry.index, copy.entry.at, copy.entry.actor) = (state.index, state.now, Some(maker));
    if let Outcome::Refused(refusal) = change(&mut copy)? {
        return Err(refusal);
    }
    let effects = copy.effects_from(EffectId(state.outbox.last_effect.0 + 1)).map(|row| row.effect.clone()).collect();
    Ok(Preview { journal: copy.entry.journal, effects })
}

impl AskedAct {
    /// Returns the permission and audit fields of the request, computed from the current state.
    #[must_use]
    pub fn case(&self, state: &State) -> Case {
        let case = match self.pending {
            Pending::Command(ref command) => decode(command).case(state),
            Pending::Award(id) => state.award(id).map(awards::approval_case),
            Pending::Adjustment(id) => state.adjustment(id).map(|row| adjust::approval_case(state, row)),
            Pending::Settlement(id) => state.settlement(id).map(settle::approval_case),
        };
        // The row of a decided request may have been pruned.
        case.unwrap_or_else(|| Case::new(Act::named(&self.act).unwrap_or(Act::ActDecide), self.id))
    }

    /// Returns the command that runs on approval, or `None` if the request is for a pending row.
    #[must_use]
    pub fn verb(&self) -> Option<Verb> {
        if let Pending::Command(command) = &self.pending { Some(decode(command)) } else { None }
    }
}

impl State {
    /// Checks a decision against the current permissions of the maker and the checker.
    ///
    /// # Errors
    /// The refusal that [`DecideAct`] would return before it applies the decision.
    pub fn check_decision(&self, row: &AskedAct, checker: &Rights, approves: bool) -> Result<(), Refusal> {
        if approves {
            check_not_maker(Some(checker.name), [row.maker.to_string().as_str()])?;
        }
        if !(checker.may_begin(Act::ActDecide) && (checker.name == row.maker || checker.has_any(&row.approvers))) {
            return Err(Refusal::NotPermitted);
        }
        match row.status {
            ActStatus::Waiting if row.lapses_at.is_none_or(|at| self.now < at) => {}
            #[cfg(feature = "mutants")]
            ActStatus::Done(..)
                if matches!(row.pending, Pending::Adjustment(_))
                    && self.is_mutant(crate::base::mutant::Mutant::CorrectionPostedTwice) => {}
            ActStatus::Waiting | ActStatus::Lapsed => return Err(Refusal::ActLapsed),
            ActStatus::Done(..) | ActStatus::Rejected(..) => return Err(Refusal::ActDecided),
        }
        if !approves {
            return Ok(());
        }
        if matches!(row.verb(), Some(Verb::ChangePerson(change)) if change.name == checker.name) {
            return Err(Refusal::OwnAffair);
        }
        let case = row.case(self);
        if row.by.is_some_and(|actor| check_maker(self.rights_of(actor, self.now), &case) != Ok(row.maker)) {
            return Err(Refusal::MakerLostRight);
        }
        check_no_conflict_of_interest(checker, &case)
    }

    /// Returns what the approval of a pending request would post and send.
    ///
    /// # Errors
    /// The refusal that the command or the pending row would get now.
    pub fn preview(&self, row: &AskedAct) -> Result<Preview, Refusal> {
        dry_run(self, row.maker, |state| apply_decision(state, row, row.maker, true))
    }
}
