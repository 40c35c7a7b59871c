//! Storage, expiry and policy of approval requests. Decisions are in `approval.rs`.

use serde::{Deserialize, Serialize};

use crate::audit::line::{self, Line, LineOutcome};
use crate::base::ids::{ActId, IssuedId, OrderId};
use crate::base::refusal::Refusal;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{Act, ActPolicy, ActStatus, Approval, AskedAct, DAY_MS, Name, Pending, Role};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};

/// Time for which a request is kept after its expiry time, or after its decision if it does not expire, in ms.
const RETENTION_MS: u64 = 6 * DAY_MS;

/// Command to approve or reject an approval request. The maker may reject it too, which withdraws it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DecideAct {
    /// The pending request.
    pub act: ActId,
    /// `true` to approve, `false` to reject.
    pub approved: bool,
    /// The checker's reason; may be empty.
    pub reason: String,
}

/// Command that authorizes a change of the Raft group. The leader makes the change after this command has run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PermitGroupChange {
    /// `true` for a membership change, `false` for a leadership transfer.
    pub of_members: bool,
    /// A description of the change, for the checker.
    pub change: String,
}

impl StaffCommand for PermitGroupChange {
    fn case(&self, _: &State) -> Case {
        Case::new(if self.of_members { Act::GroupChange } else { Act::LeaderTransfer }, "group").after(&self.change)
    }
}

pub(crate) const fn permit(_: &mut State, _: &PermitGroupChange) -> Outcome {
    Outcome::Done
}

pub(crate) fn set_act_policy(state: &mut State, new: &ActPolicy) -> Result<Outcome, Refusal> {
    let is_strict =
        new.finance_from <= ActPolicy::default().finance_from && ActPolicy::LAPSES_MS.contains(&new.asked_lapses_ms);
    if new.version <= state.act_policy().version || !is_strict {
        return Err(Refusal::PolicyNotNewer);
    }
    state.entry.digest.feed(new);
    state.staff.policy = *new;
    Ok(Outcome::Done)
}

/// Opens an approval request on behalf of the actor of the current command, for the approvers in the permission table.
pub(crate) fn open(state: &mut State, pending: Pending, case: &Case) -> ActId {
    open_for(state, pending, case, case.act.rule().approves)
}

pub(super) fn open_for(state: &mut State, pending: Pending, case: &Case, approvers: &[Role]) -> ActId {
    let (id, at) = (state.ids.issue(state.now, state.province), state.now);
    let lapses_at = matches!(pending, Pending::Command(_)).then(|| at.plus_ms(state.act_policy().asked_lapses_ms));
    let (by, reason) = state.entry.staff.clone().unzip();
    let row = AskedAct {
        id,
        maker: state.entry.actor_name().parse().expect("an actor has a valid name"),
        reason: case.reason.clone().or(reason).unwrap_or_default(),
        lapses_at,
        approvers: approvers.to_vec(),
        status: ActStatus::Waiting,
        by,
        at,
        pending,
        act: case.act.rule().name.to_owned(),
        customer: case.customer,
        returned: case.returned,
    };
    state.entry.digest.feed(&row);
    state.staff.asked.insert(id, row);
    if let Some(due) = lapses_at {
        state.timers.insert(Timer::new(due, TimerKind::ActLapses(id)), ());
    }
    id
}

/// Schedules the removal of a request that was just decided, unless its expiry timer will do that.
pub(super) fn schedule_removal(state: &mut State, row: &AskedAct) {
    if row.lapses_at.is_none() {
        state.timers.insert(Timer::new(state.now.plus_ms(RETENTION_MS), TimerKind::ActLapses(row.id)), ());
    }
}

fn record_expiry(state: &mut State, row: &AskedAct) {
    let (act, who, reason) = (row.act.clone(), row.maker.to_string(), row.reason.clone());
    line::append(
        state,
        Line { act, who, reason, customer: row.customer, ..Line::default() }.about(row.id),
        LineOutcome::Lapsed,
    );
}

/// Expires the stored commands of a user whose credentials are revoked, since an attacker may have submitted them.
pub(super) fn lapse_all_of(state: &mut State, maker: Name) {
    let own = state
        .asked_acts()
        .filter(|row| row.maker == maker && row.status == ActStatus::Waiting && row.lapses_at.is_some());
    for row in own.cloned().collect::<Vec<_>>() {
        // If the entry is full, the audit record of the revocation must suffice.
        if state.entry.has_room() {
            record_expiry(state, &row);
        }
        state.staff.asked.insert(row.id, AskedAct { status: ActStatus::Lapsed, ..row });
    }
}

/// Handles a request's timer, which fires at its expiry time and again at its removal.
pub(crate) fn act_lapses(state: &mut State, timer: Timer, id: ActId) {
    state.timers.remove(&timer);
    let Some(mut row) = state.staff.asked.remove(&id) else { return };
    if row.status == ActStatus::Waiting {
        record_expiry(state, &row);
        row.status = ActStatus::Lapsed;
    }
    if Some(timer.due) == row.lapses_at {
        state.timers.insert(Timer::new(timer.due.plus_ms(RETENTION_MS), timer.what), ());
        state.staff.asked.insert(id, row);
    }
}

pub(crate) fn prune_approvals(state: &mut State, rows_max: usize) {
    let oldest = state.staff.approvals.iter().map(|(key, _)| *key).take(rows_max);
    for key in oldest.take_while(|(order, _)| state.order(*order).is_none()).collect::<Vec<_>>() {
        state.staff.approvals.remove(&key);
    }
}

pub(crate) fn check_asked(state: &State) -> Result<(), String> {
    state.asked_acts().try_for_each(|row| {
        let has_timer = |due| state.timers.get(&Timer::new(due, TimerKind::ActLapses(row.id))).is_some();
        match (row.status, row.lapses_at) {
            (ActStatus::Done(checker, _), _) if checker == row.maker => {
                Err(format!("{} was approved by its maker", row.id))
            }
            (ActStatus::Waiting, None) => Ok(()),
            (_, Some(at)) if has_timer(at) || has_timer(at.plus_ms(RETENTION_MS)) => Ok(()),
            (ActStatus::Done(_, at) | ActStatus::Rejected(_, at), None) if has_timer(at.plus_ms(RETENTION_MS)) => {
                Ok(())
            }
            _ => Err(format!("{} would never be removed", row.id)),
        }
    })
}

impl State {
    /// Returns an approval request that is pending or was within about the last week.
    #[must_use]
    pub fn asked_act(&self, id: ActId) -> Option<&AskedAct> {
        self.staff.asked.get(&id)
    }

    /// Returns all approval requests, oldest first.
    pub fn asked_acts(&self) -> impl Iterator<Item = &AskedAct> {
        self.staff.asked.iter().map(|(_, row)| row)
    }

    /// Returns the active maker-checker settings.
    #[must_use]
    pub fn act_policy(&self) -> ActPolicy {
        self.staff.policy
    }

    /// Returns the approved requests that changed an order.
    pub fn approvals_of(&self, order: OrderId) -> impl Iterator<Item = (ActId, Approval)> {
        let rows = self.staff.approvals.iter_from((order, ActId::from_bits(0)));
        rows.take_while(move |((of, _), _)| *of == order).map(|((_, act), row)| (*act, *row))
    }
}

impl StaffCommand for ActPolicy {
    fn case(&self, state: &State) -> Case {
        Case::new(Act::PolicySet, "act-policy").before(state.act_policy()).after(self)
    }
}
