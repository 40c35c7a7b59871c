//! Maker and checker (双人复核): a command waits as a row, and runs unchanged in the log entry of its approval.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::case::{Case, in_name_of};
use super::{Act, Actor, DAY_MS, Name, Rights, Role, tokens};
use crate::audit::{self, Line, LineOutcome};
use crate::base::ids::{ActId, EffectId, Msisdn};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::machine::command::{ChangePerson, Verb};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::JournalRecord;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};

/// Finance approves once one person has asked to return this much to one customer within a day.
pub const FINANCE_FROM: Money = Money::yuan(1_000);
/// Time that an act waits, in ms.
pub const LAPSES_MS: u64 = DAY_MS;
/// Time that its row is kept after that, in ms; the audit log has it for longer.
const KEPT_MS: u64 = 6 * DAY_MS;
/// Acts of one person that wait at most.
const WAITING_MAX: usize = 200;

/// Have a command done in somebody's name: at once, or after approval.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AskAct {
    /// The proved caller.
    pub by: Actor,
    /// Their reason; may be empty.
    pub reason: String,
    /// The command.
    pub verb: Verb,
}

/// Approve or reject a waiting act. Its maker may reject it, too.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DecideAct {
    /// The waiting act.
    pub act: ActId,
    /// The proved caller.
    pub by: Actor,
    /// False rejects it.
    pub approved: bool,
    /// Their reason; may be empty.
    pub reason: String,
}

/// Permission to change the Raft group. The change itself is no command: the leader makes it when this one is done.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PermitGroupChange {
    /// False for a transfer of leadership.
    pub of_members: bool,
    /// The change, for the approver.
    pub change: String,
}

pub(crate) const fn permit(_: &mut State, _: &PermitGroupChange) -> Outcome {
    Outcome::Done
}

/// An act that needs a second person.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct AskedAct {
    /// Its id.
    pub id: ActId,
    /// The command, with its caller.
    pub ask: Arc<AskAct>,
    /// The person behind the caller.
    pub maker: Name,
    /// Log time of asking.
    pub at: LogTime,
    /// Roles that may approve it.
    pub approvers: Vec<Role>,
    /// Its status.
    pub status: ActStatus,
    /// The customer, and the fen that go back to them.
    returns: Option<(Msisdn, Money)>,
}

/// Status of an act.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ActStatus {
    /// Nothing has happened yet.
    Waiting,
    /// Approved and done, by this person at this time.
    Done(Name, LogTime),
    /// Rejected or withdrawn, by this person at this time.
    Rejected(Name, LogTime),
    /// Not decided in time.
    Lapsed,
}

/// The consequences of a command, found on a copy of the state.
#[derive(Debug)]
pub struct Preview {
    /// Its journal records, postings among them.
    pub journal: Vec<JournalRecord>,
    /// Texts, notices and messages that it would send.
    pub effects: Vec<Effect>,
}

pub(crate) fn ask_act(state: &mut State, ask: &AskAct) -> Result<Outcome, Refusal> {
    let rights = state.rights_of(ask.by, state.now);
    let mut ask = ask.clone();
    if let Some(rights) = &rights {
        ask.verb = in_name_of(ask.verb, rights.name);
    }
    match &ask.verb {
        Verb::RefundOrder(refund) => ask.reason.clone_from(&refund.note),
        Verb::ReverseOrder(reversal) => ask.reason.clone_from(&reversal.note),
        _ => {}
    }
    let by_sp = rights.as_ref().is_some_and(|rights| rights.sp.is_some());
    let case = state.case_of(&ask.verb, by_sp).ok_or(Refusal::NotPermitted)?;
    let line = line_of(&case, rights.as_ref().map_or_else(|| ask.by.to_string(), Rights::to_string), &ask.reason);
    let result = check_maker(rights, &case).and_then(|maker| match &ask.verb {
        verb if verb.since() > state.version => Err(Refusal::NotYet),
        Verb::TopUpCash(cash) => tokens::within_ceiling(state, (maker, cash.amount), |state| ask.verb.decide(state)),
        verb if case.act.rule().approves.is_empty() => verb.decide(state),
        _ => keep(state, ask, maker, &case),
    });
    audit::record(state, line, result)
}

fn line_of(case: &Case, who: impl ToString, reason: &str) -> Line {
    let Case { act, about, customer, before, after, .. } = case.clone();
    Line { about, customer, before, after, reason: reason.to_owned(), ..Line::new(act, who) }
}

fn check_maker(rights: Option<Rights>, case: &Case) -> Result<Name, Refusal> {
    let rights = rights.filter(|rights| rights.may_begin(case.act)).ok_or(Refusal::NotPermitted)?;
    let is_personal = matches!(case.act, Act::TokenMake | Act::SignOut);
    if rights.sp.is_some() && rights.sp != case.sp && !is_personal {
        return Err(Refusal::SpNotFound);
    }
    check_not_own(&rights, case).map(|()| rights.name)
}

fn check_not_own(rights: &Rights, case: &Case) -> Result<(), Refusal> {
    if case.customer.is_some() && case.customer == rights.msisdn { Err(Refusal::OwnAffair) } else { Ok(()) }
}

fn keep(state: &mut State, ask: AskAct, maker: Name, case: &Case) -> Result<Outcome, Refusal> {
    state.preview(&ask.verb)?;
    let recent = || state.asked_acts().filter(|row| row.maker == maker && state.now.ms_since(row.at) < DAY_MS);
    if recent().filter(|row| row.status == ActStatus::Waiting).count() >= WAITING_MAX {
        return Err(Refusal::TooManyOfOnePerson);
    }
    let returns = case.customer.filter(|_| case.returned.is_positive()).map(|customer| (customer, case.returned));
    let earlier = recent().filter(|row| !matches!(row.status, ActStatus::Rejected(..))).filter_map(|row| row.returns);
    let same_customer = earlier.chain(returns).filter(|(customer, _)| Some(*customer) == case.customer);
    let fen: i64 = same_customer.map(|(_, amount)| amount.as_fen()).sum();
    let is_large = returns.is_some() && fen >= FINANCE_FROM.as_fen();
    let approvers = if is_large { vec![Role::Finance] } else { case.act.rule().approves.to_vec() };
    let (id, at) = (state.ids.issue(state.now, state.province), state.now);
    let row = AskedAct { id, ask: Arc::new(ask), maker, at, approvers, status: ActStatus::Waiting, returns };
    state.entry.digest.feed(&row);
    state.access.staff.asked.insert(id, row);
    state.timers.insert(Timer::new(at.plus_ms(LAPSES_MS), TimerKind::ActLapses(id)), ());
    Ok(Outcome::ActWaits(id))
}

pub(crate) fn decide_act(state: &mut State, decision: &DecideAct) -> Result<Outcome, Refusal> {
    let rights = state.rights_of(decision.by, state.now);
    let who = rights.as_ref().map_or_else(|| decision.by.to_string(), Rights::to_string);
    let attempt = Line { reason: decision.reason.clone(), ..Line::new(Act::ActDecide, who).about(decision.act) };
    let checked = state.asked_act(decision.act).cloned().ok_or(Refusal::ActNotFound).and_then(|row| {
        let rights = rights.ok_or(Refusal::NotPermitted)?;
        state.check_decision(&row, &rights, decision.approved).map(|()| (row, rights.name))
    });
    let (row, second) = match checked {
        Ok(checked) => checked,
        Err(refusal) => return audit::record(state, attempt, Err(refusal)),
    };
    let mut line = Line { second: Some(second.to_string()), ..row.line(state) };
    let status = if decision.approved {
        let mut verb = row.ask.verb.clone();
        if let Verb::RenewDocument(ask) = &mut verb {
            ask.checked_by = second.to_string();
        }
        let result = verb.decide(state);
        // A command that is refused now goes on waiting: the cause may pass.
        audit::record(state, line, result)?;
        ActStatus::Done(second, state.now)
    } else {
        line.reason.clone_from(&decision.reason);
        audit::append(state, line, LineOutcome::Refused("rejected"));
        ActStatus::Rejected(second, state.now)
    };
    state.access.staff.asked.insert(row.id, AskedAct { status, ..row });
    Ok(Outcome::Done)
}

/// Lapses the waiting acts of a person whose credentials end: a thief may have asked for them.
pub(super) fn lapse_all_of(state: &mut State, cause: &ChangePerson) {
    let is_cause = |row: &AskedAct| matches!(&row.ask.verb, Verb::ChangePerson(ask) if **ask == *cause);
    let own =
        state.asked_acts().filter(|row| row.maker == cause.name && row.status == ActStatus::Waiting && !is_cause(row));
    for row in own.cloned().collect::<Vec<_>>() {
        // In a full entry the line of the cause stands for them.
        if state.entry.has_room() {
            audit::append(state, row.line(state), LineOutcome::Lapsed);
        }
        state.access.staff.asked.insert(row.id, AskedAct { status: ActStatus::Lapsed, ..row });
    }
}

/// Fires twice for each act: at its deadline, and when its row goes.
pub(crate) fn act_lapses(state: &mut State, timer: Timer, id: ActId) {
    state.timers.remove(&timer);
    let Some(mut row) = state.access.staff.asked.remove(&id) else { return };
    if row.status == ActStatus::Waiting {
        audit::append(state, row.line(state), LineOutcome::Lapsed);
        row.status = ActStatus::Lapsed;
    }
    if timer.due == row.at.plus_ms(LAPSES_MS) {
        state.timers.insert(Timer::new(timer.due.plus_ms(KEPT_MS), timer.what), ());
        state.access.staff.asked.insert(id, row);
    }
}

pub(crate) fn check_asked(state: &State) -> Result<(), String> {
    let has_timer =
        |row: &AskedAct, ms| state.timers.get(&Timer::new(row.at.plus_ms(ms), TimerKind::ActLapses(row.id))).is_some();
    state.asked_acts().try_for_each(|row| match row.status {
        ActStatus::Done(second, _) if second == row.maker => Err(format!("{} was approved by its maker", row.id)),
        _ if has_timer(row, LAPSES_MS) || has_timer(row, LAPSES_MS + KEPT_MS) => Ok(()),
        _ => Err(format!("{} would stay for ever", row.id)),
    })
}

impl AskedAct {
    /// Its case, against the rows of now.
    ///
    /// # Panics
    /// Never: only a command with a case is kept.
    #[must_use]
    pub fn case(&self, state: &State) -> Case {
        state.case_of(&self.ask.verb, false).expect("it had a case when it was asked")
    }

    fn line(&self, state: &State) -> Line {
        line_of(&self.case(state), self.maker, &self.ask.reason).about(self.id)
    }
}

impl State {
    /// An act that waits, or did within the last week.
    #[must_use]
    pub fn asked_act(&self, id: ActId) -> Option<&AskedAct> {
        self.access.staff.asked.get(&id)
    }

    /// All of them, oldest first.
    pub fn asked_acts(&self) -> impl Iterator<Item = &AskedAct> {
        self.access.staff.asked.iter().map(|(_, row)| row)
    }

    /// Checks a decision against the rights that both people have now.
    ///
    /// # Errors
    /// The refusal that [`DecideAct`] would give before it runs the command.
    pub fn check_decision(&self, row: &AskedAct, second: &Rights, approves: bool) -> Result<(), Refusal> {
        let is_maker = second.name == row.maker;
        if is_maker && approves {
            return Err(Refusal::DecidedByMaker);
        }
        if !(second.may_begin(Act::ActDecide) && (is_maker || second.has_any(&row.approvers))) {
            return Err(Refusal::NotPermitted);
        }
        match row.status {
            ActStatus::Waiting if self.now.ms_since(row.at) < LAPSES_MS => {}
            ActStatus::Waiting | ActStatus::Lapsed => return Err(Refusal::ActLapsed),
            ActStatus::Done(..) | ActStatus::Rejected(..) => return Err(Refusal::ActDecided),
        }
        if !approves {
            return Ok(());
        }
        if matches!(&row.ask.verb, Verb::ChangePerson(ask) if ask.name == second.name) {
            return Err(Refusal::OwnAffair);
        }
        let case = row.case(self);
        if check_maker(self.rights_of(row.ask.by, self.now), &case) != Ok(row.maker) {
            return Err(Refusal::MakerLostRight);
        }
        check_not_own(second, &case)
    }

    /// Runs `verb` on a copy.
    ///
    /// # Errors
    /// The refusal that it would get now.
    pub fn preview(&self, verb: &Verb) -> Result<Preview, Refusal> {
        let mut copy = self.clone();
        (copy.entry.index, copy.entry.at) = (self.index, self.now);
        if let Outcome::Refused(refusal) = verb.decide(&mut copy)? {
            return Err(refusal);
        }
        let effects = copy.effects_from(EffectId(self.last_effect.0 + 1)).map(|row| row.effect.clone()).collect();
        Ok(Preview { journal: copy.entry.journal, effects })
    }
}
