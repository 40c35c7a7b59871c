//! Installation of rules that are data: number plan, portability, policy. They come in force through the log.

use serde::Deserialize;
use serde::Serialize;
use std::sync::Arc;

use crate::accounts::policy::Policy;
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::number_plan::{NumberPlan, Operator, Ported, previous_home};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Puts a newer number plan in force. Numbers that were noted here as carried to another
/// operator stay so, unless the plan says otherwise of them.
///
/// # Errors
/// [`Refusal::PlanNotNewer`] when its epoch is not higher or its ranges are not ascending.
pub(crate) fn install_number_plan(state: &mut State, plan: &NumberPlan) -> Result<Outcome, Refusal> {
    let ascending = plan.ranges.iter().all(|range| range.first <= range.last)
        && plan.ranges.windows(2).all(|pair| pair[0].last < pair[1].first);
    if plan.epoch <= state.number_plan.active.epoch || !ascending {
        return Err(Refusal::PlanNotNewer);
    }
    let mut plan = plan.clone();
    for (&msisdn, &ported) in &state.number_plan.active.ported {
        plan.ported.entry(msisdn).or_insert(ported);
    }
    previous_home::remember_former_homes(state, &plan);
    state.number_plan.active = Arc::new(plan);
    Ok(Outcome::Done)
}

/// Number portability: a number was carried to another operator. The home province stays.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PortNumber {
    /// The number carried.
    pub msisdn: Msisdn,
    /// The operator that serves it now.
    pub operator: Operator,
    /// Log time from which the new operator serves it.
    pub from: LogTime,
}

/// Notes that a number was carried to another operator, or back to us. The home province stays.
/// What is noted for later leaves the present as it is, and takes the place of what was noted for
/// later before.
///
/// # Errors
/// [`Refusal::UnknownNumber`] when a plan is in force and no range of it holds the number.
pub(crate) fn port_number(
    state: &mut State,
    &PortNumber { msisdn, operator, from }: &PortNumber,
) -> Result<Outcome, Refusal> {
    if state.number_plan.active.epoch > 0 && state.number_plan.active.lookup(msisdn, state.now).is_none() {
        return Err(Refusal::UnknownNumber);
    }
    let before = state
        .number_plan
        .active
        .ported
        .get(&msisdn)
        .and_then(|known| if known.from <= state.now { Some(known.operator) } else { known.before });
    Arc::make_mut(&mut state.number_plan.active).ported.insert(msisdn, Ported { operator, from, before });
    Ok(Outcome::Done)
}

/// Puts a newer policy in force.
///
/// # Errors
/// [`Refusal::PolicyNotNewer`] when its version is not higher or it contradicts itself.
pub(crate) fn set_policy(state: &mut State, policy: &Policy) -> Result<Outcome, Refusal> {
    if policy.version <= state.policy.version || !policy.is_consistent() {
        return Err(Refusal::PolicyNotNewer);
    }
    state.policy = Arc::new(policy.clone());
    Ok(Outcome::Done)
}
