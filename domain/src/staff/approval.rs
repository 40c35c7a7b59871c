//! Maker and checker (双人复核): a command waits as a row, and runs unchanged in the log entry of its approval.

use crate::audit::line::{self, Line, LineOutcome};
use crate::base::encoding;
use crate::base::ids::EffectId;
use crate::base::refusal::Refusal;
use crate::cold::{Pin, pins};
use crate::machine::command::{DecideAct, Verb};
use crate::sms::tell::tell_number;
use crate::sms::templates::SmsText;
use crate::staff::case::{Case, check_not_maker};
use crate::staff::{Act, ActStatus, Actor, Approval, AskedAct, DAY_MS, Name, Rights, Role, tokens};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::JournalRecord;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};

/// Acts of one person that wait at most.
const WAITING_MAX: usize = 200;

/// The consequences of a command, found on a copy of the state.
#[derive(Debug)]
pub struct Preview {
    /// Its journal records, postings among them.
    pub journal: Vec<JournalRecord>,
    /// Texts, notices and messages that it would send.
    pub effects: Vec<Effect>,
}

/// Applies a command with a staff origin: checks the permission, runs the command or stores it for approval, and writes
/// the audit record.
pub(crate) fn execute(state: &mut State, actor: Actor, reason: &str, verb: &Verb) -> Result<Outcome, Refusal> {
    if let Verb::DecideAct(decision) = verb {
        return decide_act(state, actor, decision);
    }
    let rights = state.rights_of(actor, state.now);
    let mut case = verb.case(state).ok_or(Refusal::NotPermitted)?;
    // Users of an SP handle its orders without a checker.
    if case.order.is_some() && rights.as_ref().is_some_and(|rights| rights.sp.is_some()) {
        case.act = Act::OwnOrder;
    }
    let reason = case.reason.as_deref().unwrap_or(reason);
    let line = line_of(&case, rights.as_ref().map_or_else(|| actor.to_string(), Rights::to_string), reason);
    let result = check_maker(rights, &case).and_then(|maker| {
        state.entry.actor = Some(maker);
        match verb {
            Verb::TopUpCash(cash) => tokens::within_ceiling(state, (maker, cash.amount), |state| verb.decide(state)),
            _ if case.act.rule().approves.is_empty() => verb.decide(state),
            _ => keep(state, (actor, maker), reason, verb, &case),
        }
    });
    line::record(state, line, result)
}

fn line_of(case: &Case, who: impl ToString, reason: &str) -> Line {
    let Case { act, about, customer, before, after, .. } = case.clone();
    Line { about, customer, before, after, reason: reason.to_owned(), ..Line::new(act, who) }
}

fn check_maker(rights: Option<Rights>, case: &Case) -> Result<Name, Refusal> {
    let rights = rights.filter(|rights| rights.may_begin(case.act)).ok_or(Refusal::NotPermitted)?;
    match case.owner {
        Some(owner) if owner != rights.name => return Err(Refusal::NotPermitted),
        None if rights.sp.is_some() && rights.sp != case.sp => return Err(Refusal::SpNotFound),
        _ => {}
    }
    check_not_own(&rights, case).map(|()| rights.name)
}

fn check_not_own(rights: &Rights, case: &Case) -> Result<(), Refusal> {
    if case.customer.is_some() && case.customer == rights.msisdn { Err(Refusal::OwnAffair) } else { Ok(()) }
}

fn keep(
    state: &mut State,
    (by, maker): (Actor, Name),
    reason: &str,
    verb: &Verb,
    case: &Case,
) -> Result<Outcome, Refusal> {
    state.preview(maker, verb)?;
    let recent = || state.asked_acts().filter(|row| row.maker == maker && state.now.ms_since(row.at) < DAY_MS);
    if recent().filter(|row| row.status == ActStatus::Waiting).count() >= WAITING_MAX {
        return Err(Refusal::TooManyOfOnePerson);
    }
    let (&Case { customer, returned, .. }, policy) = (case, state.act_policy());
    let earlier = recent().filter(|row| row.customer == customer && !matches!(row.status, ActStatus::Rejected(..)));
    let is_large =
        earlier.fold(returned, |sum, row| sum + row.returned) >= policy.finance_from && returned.is_positive();
    let approvers = if is_large { vec![Role::Finance] } else { case.act.rule().approves.to_vec() };
    let (id, at) = (state.ids.issue(state.now, state.province), state.now);
    let lapses_at = at.plus_ms(policy.asked_lapses_ms);
    pins::pin(state, verb, Pin::Act(id));
    let mut command = Vec::new();
    encoding::encode_onto(verb, &mut command);
    let command = command.into();
    let (reason, act, status) = (reason.to_owned(), case.act.rule().name.to_owned(), ActStatus::Waiting);
    let row = AskedAct { id, maker, reason, lapses_at, approvers, status, by, at, command, act, customer, returned };
    state.entry.digest.feed(&row);
    state.staff.asked.insert(id, row);
    state.timers.insert(Timer::new(lapses_at, TimerKind::ActLapses(id)), ());
    Ok(Outcome::ActWaits(id))
}

fn decide_act(state: &mut State, actor: Actor, decision: &DecideAct) -> Result<Outcome, Refusal> {
    let rights = state.rights_of(actor, state.now);
    let who = rights.as_ref().map_or_else(|| actor.to_string(), Rights::to_string);
    let attempt = Line { reason: decision.reason.clone(), ..Line::new(Act::ActDecide, who).about(decision.act) };
    let checked = state.asked_act(decision.act).cloned().ok_or(Refusal::ActNotFound).and_then(|row| {
        let rights = rights.ok_or(Refusal::NotPermitted)?;
        state.check_decision(&row, &rights, decision.approved).map(|()| (row, rights.name))
    });
    let (row, second) = match checked {
        Ok(checked) => checked,
        Err(refusal) => return line::record(state, attempt, Err(refusal)),
    };
    let case = row.case(state);
    let line = Line { second: Some(second.to_string()), ..line_of(&case, row.maker, &row.reason).about(row.id) };
    // Set before the command runs, which may lapse the waiting acts of its own maker.
    let status =
        if decision.approved { ActStatus::Done(second, state.now) } else { ActStatus::Rejected(second, state.now) };
    state.staff.asked.insert(row.id, AskedAct { status, ..row.clone() });
    if !decision.approved {
        line::append(state, Line { reason: decision.reason.clone(), ..line }, LineOutcome::Refused("rejected"));
        return Ok(Outcome::Done);
    }
    state.entry.actor = Some(row.maker);
    let result = row.verb().decide(state);
    if let Err(refusal) = line::record(state, line, result) {
        // It goes on waiting: the cause may pass.
        state.staff.asked.insert(row.id, row);
        return Err(refusal);
    }
    if let Some((order, customer)) = case.order.zip(case.customer) {
        state.staff.approvals.insert((order, row.id), Approval { maker: row.maker, second, index: state.index });
        if case.returned.is_positive() {
            tell_number(state, customer, SmsText::Approved(order, Box::new([row.maker, second])));
        }
    }
    Ok(Outcome::Done)
}

impl AskedAct {
    /// Its case, against the rows of now.
    ///
    /// # Panics
    /// Never: only a command with a case is kept.
    #[must_use]
    pub fn case(&self, state: &State) -> Case {
        self.verb().case(state).expect("it had a case when it was asked")
    }

    /// Its command.
    ///
    /// # Panics
    /// Never: the encoding of commands is frozen.
    #[must_use]
    pub fn verb(&self) -> Verb {
        encoding::decode_prefix(&self.command).expect("encoded by `keep`").0
    }
}

impl State {
    /// Checks a decision against the rights that both people have now.
    ///
    /// # Errors
    /// The refusal that [`DecideAct`] would give before it runs the command.
    pub fn check_decision(&self, row: &AskedAct, second: &Rights, approves: bool) -> Result<(), Refusal> {
        if approves {
            check_not_maker(Some(second.name), [row.maker.to_string().as_str()])?;
        }
        let is_maker = second.name == row.maker;
        if !(second.may_begin(Act::ActDecide) && (is_maker || second.has_any(&row.approvers))) {
            return Err(Refusal::NotPermitted);
        }
        match row.status {
            ActStatus::Waiting if self.now < row.lapses_at => {}
            ActStatus::Waiting | ActStatus::Lapsed => return Err(Refusal::ActLapsed),
            ActStatus::Done(..) | ActStatus::Rejected(..) => return Err(Refusal::ActDecided),
        }
        if !approves {
            return Ok(());
        }
        if matches!(row.verb(), Verb::ChangePerson(ask) if ask.name == second.name) {
            return Err(Refusal::OwnAffair);
        }
        let case = row.case(self);
        if check_maker(self.rights_of(row.by, self.now), &case) != Ok(row.maker) {
            return Err(Refusal::MakerLostRight);
        }
        check_not_own(second, &case)
    }

    /// Runs `verb` on a copy, on behalf of `maker`.
    ///
    /// # Errors
    /// The refusal that it would get now.
    pub fn preview(&self, maker: Name, verb: &Verb) -> Result<Preview, Refusal> {
        let mut copy = self.clone();
        (copy.entry.index, copy.entry.at, copy.entry.actor) = (self.index, self.now, Some(maker));
        if let Outcome::Refused(refusal) = verb.decide(&mut copy)? {
            return Err(refusal);
        }
        let effects =
            copy.effects_from(EffectId(self.outbox.last_effect.0 + 1)).map(|row| row.effect.clone()).collect();
        Ok(Preview { journal: copy.entry.journal, effects })
    }
}
