//! Voice transfer (语音转接): the agents who take calls, and the choice between an agent and a call-back.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::base::time::DAY_MS;
use crate::number_plan::home_check::check_served_here;
use crate::quotas::{Owner, Quota};
use crate::sms::work_orders::WorkOrderSms;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{Actor, Name, Permission};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::work_orders::{
    AgentLine, Audience, Author, CallRouting, CallTarget, Content, Customer, EntryKind, WorkOrder, WorkOrderChannel,
    WorkOrderKind, WorkOrderStatus, open, rows,
};

const HOUR_MS: u64 = 3_600_000;
/// Time for which an agent stays available, in ms. It ends the transfers to an agent who has left without saying so.
const AVAILABLE_MS: u64 = 4 * HOUR_MS;
/// Time for which a transferred call keeps an agent busy, unless the agent reports back sooner, in ms.
const CALL_MS: u64 = 600_000;
/// Number of entries from which further calls are not recorded, because a calling number can be forged.
const CALL_ENTRIES_MAX: usize = 20;

/// Command of an agent who starts or stops taking calls, or has finished one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetAvailability {
    /// The agent's extension, in digits; `None` to stop.
    pub extension: Option<String>,
}

impl StaffCommand for SetAvailability {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::CallTake, "availability").after(json!({ "extension": self.extension }))
    }
}

/// Makes the acting user available and free, or unavailable.
///
/// # Errors
/// [`Refusal::NotPermitted`] unless a user of this province issues the command.
pub(crate) fn set_availability(state: &mut State, command: &SetAvailability) -> Result<Outcome, Refusal> {
    let Some((Actor::User(name), _)) = state.entry.staff else { return Err(Refusal::NotPermitted) };
    let (now, old) = (state.now, state.agent_line(name));
    let line = match &command.extension {
        Some(extension) => AgentLine {
            extension: extension.clone(),
            until: now.plus_ms(AVAILABLE_MS),
            last_call: old.and_then(|line| line.last_call),
            busy_until: now,
        },
        None => match old {
            Some(line) => AgentLine { until: line.until.min(now), ..line.clone() },
            None => return Ok(Outcome::Done),
        },
    };
    state.entry.digest.feed(&(name, &line));
    state.support.work_orders.agents.insert(name, line);
    Ok(Outcome::Done)
}

/// Command for a caller who asks for an agent. Runs in the caller's home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RequestCall {
    /// The calling number.
    pub msisdn: Msisdn,
}

/// Routes a call to a free agent, or promises a call-back. All calls of a number share its open work order.
///
/// # Errors
/// Those of the home check; [`Refusal::QuotaExceeded`] if the province has too many work orders.
pub(crate) fn request_call(state: &mut State, &RequestCall { msisdn }: &RequestCall) -> Result<Outcome, Refusal> {
    check_served_here(state, msisdn)?;
    let is_open_call = |row: &&WorkOrder| row.channel == WorkOrderChannel::Voice && row.status.is_open();
    let known = state.work_orders_of(msisdn).find(is_open_call).cloned();
    if known.is_none() {
        open::check_province_quota(state)?;
        // A calling number can be forged, so the quota must not keep callers from a free agent.
        if !state.support.work_orders.agents.iter().any(|(_, line)| (line.busy_until..line.until).contains(&state.now))
        {
            Quota::AllCalls.take(state, Owner::AllSubscribers, 1)?;
        }
    }

    // All checks have passed; nothing below may fail.
    let mut row = known.unwrap_or_else(|| open_for_call(state, msisdn));
    let (id, now) = (row.id, state.now);
    let has_agents = state.support.work_orders.agents.iter().any(|(_, line)| now.ms_since(line.until) < 30 * DAY_MS);
    let (target, kind) = match choose_agent(state, &row) {
        Some(name) => {
            let line = state.support.work_orders.agents.get_mut(&name).expect("just chosen");
            // A repeated call does not prolong the agent's busy time.
            if line.busy_until <= now {
                (line.last_call, line.busy_until) = (Some((now, id)), now.plus_ms(CALL_MS));
            }
            state.entry.digest.feed(&(name, &*line));
            (row.assignee, row.call_back_due) = (Some(name), None);
            if row.status == WorkOrderStatus::New {
                row.status = WorkOrderStatus::InProgress;
            }
            (CallTarget::Agent(line.extension.clone()), Some(EntryKind::CallTransferred))
        }
        None if !has_agents => (CallTarget::CallCentre, Some(EntryKind::CallTransferred)),
        None => match row.call_back_due {
            // A missed promise stays overdue, although the caller gets a new time.
            Some(due) => {
                (CallTarget::CallBack(if due > now { due } else { state.service_policy().call_back_due(now) }), None)
            }
            None => {
                let due = state.service_policy().call_back_due(now);
                row.call_back_due = Some(due);
                rows::notify(state, &row, WorkOrderSms::CallBack { id, due });
                (CallTarget::CallBack(due), Some(EntryKind::CallBackPromised))
            }
        },
    };
    if let Some(kind) = kind.filter(|_| row.entries.len() < CALL_ENTRIES_MAX) {
        rows::append(state, &mut row, (Author::System, Audience::Customer), kind, Content::Empty);
    }
    rows::store(state, row);
    Ok(Outcome::CallRouted(Box::new(CallRouting { work_order: id, target })))
}

fn open_for_call(state: &mut State, msisdn: Msisdn) -> WorkOrder {
    let mut row = rows::create(state, WorkOrderKind::Question, WorkOrderChannel::Voice);
    (row.customer, row.msisdn) = (Some(Customer::Subscriber(msisdn)), Some(msisdn));
    rows::append(state, &mut row, (Author::Subscriber, Audience::Customer), EntryKind::Opened, Content::Empty);
    rows::notify_opened(state, &row);
    row
}

/// Returns the assignee if that agent is free, and otherwise the free agent whose last call is the oldest. An agent who
/// is busy with this work order counts as free, so that one number cannot occupy all agents.
fn choose_agent(state: &State, row: &WorkOrder) -> Option<Name> {
    let now = state.now;
    let is_busy_with_it =
        |line: &AgentLine| line.busy_until > now && line.last_call.is_some_and(|(_, id)| id == row.id);
    let may_take = |name: Name| {
        let user = state.principal_of(Actor::User(name), now);
        user.is_some_and(|user| user.may_initiate(Permission::CallTake) && user.msisdn != row.msisdn)
    };
    let agents = state.support.work_orders.agents.iter();
    agents
        .filter(|(name, line)| {
            line.until > now && (line.busy_until <= now || is_busy_with_it(line)) && may_take(**name)
        })
        .min_by_key(|(name, line)| (!is_busy_with_it(line), row.assignee != Some(**name), line.last_call))
        .map(|(name, _)| *name)
}

impl State {
    /// Returns the phone line of an agent who has taken calls at some time.
    #[must_use]
    pub fn agent_line(&self, name: Name) -> Option<&AgentLine> {
        self.support.work_orders.agents.get(&name)
    }
}
