//! Commands that install replicated configuration: the number plan and the policy.

use serde::Deserialize;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::accounts::policy::Policy;
use crate::base::ids::ProvinceId;
use crate::base::refusal::Refusal;
use crate::number_plan::{Blocks, NumberPlan, OccupiedBlock, blocks, handover};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that replaces the number plan of the nation, or of a province that is on its own.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct InstallNumberPlan {
    /// The plan.
    pub plan: NumberPlan,
    /// For the checker: the blocks with subscribers that each province would have lost at the time of the request, or
    /// `None` if it has not responded. Each province checks again before it releases a block.
    pub occupied: BTreeMap<ProvinceId, Option<Vec<OccupiedBlock>>>,
}

impl From<NumberPlan> for InstallNumberPlan {
    fn from(plan: NumberPlan) -> Self {
        Self { plan, occupied: BTreeMap::new() }
    }
}

/// Activates a newer number plan. A block with subscribers keeps its home.
///
/// # Errors
/// In this order: [`Refusal::PublishedByPlatform`] in a province that follows the national platform;
/// [`Refusal::PlanNotNewer`] if the epoch is not higher or the ranges are not ascending.
pub(crate) fn install_number_plan(state: &mut State, command: &InstallNumberPlan) -> Result<Outcome, Refusal> {
    let plan = &command.plan;
    if state.follows_platform() {
        return Err(Refusal::PublishedByPlatform);
    }
    if plan.epoch <= state.plan().epoch || !blocks::are_valid(&plan.ranges) {
        return Err(Refusal::PlanNotNewer);
    }
    if state.province.is_national() {
        let members =
            state.nation.provinces.keys().chain(state.directory.provinces.keys()).chain(command.occupied.keys());
        // A removed province still has its subscribers.
        let members: Vec<_> = members.chain(state.directory.disconnected.keys()).copied().collect();
        handover::begin(state, plan, &members);
    } else {
        handover::replace(state, plan.epoch, Blocks::ALL, &plan.ranges);
    }
    Ok(Outcome::Done)
}

/// Activates a newer policy.
///
/// # Errors
/// [`Refusal::PolicyNotNewer`] if its version is not higher or it is inconsistent.
pub(crate) fn set_policy(state: &mut State, policy: &Policy) -> Result<Outcome, Refusal> {
    if policy.version <= state.policy.version || !policy.is_consistent() {
        return Err(Refusal::PolicyNotNewer);
    }
    state.policy = Arc::new(policy.clone());
    Ok(Outcome::Done)
}

impl StaffCommand for Policy {
    fn case(&self, state: &State) -> Case {
        Case::new(Permission::PolicySet, "policy").before(state.policy()).after(self)
    }
}

impl StaffCommand for InstallNumberPlan {
    fn case(&self, state: &State) -> Case {
        let mut after = plan_difference(&self.plan, state.plan());
        let occupied = self.occupied.iter().flat_map(|(province, found)| {
            found.iter().flatten().map(move |block| format!("{} {province}: {}", block.prefix, block.subscribers))
        });
        let silent =
            self.occupied.iter().filter(|(_, found)| found.is_none()).map(|(province, _)| province.to_string());
        after["kept_blocks"] = first_lines(occupied).into();
        after["silent_provinces"] = silent.collect();
        Case::new(Permission::PlanInstall, "number-plan").before(plan_difference(state.plan(), &self.plan)).after(after)
    }
}

/// Returns the ranges of `plan` that `other` lacks.
fn plan_difference(plan: &NumberPlan, other: &NumberPlan) -> serde_json::Value {
    let ranges = plan.ranges.iter().filter(|range| blocks::within(&other.ranges, &[range.blocks()]) != [**range]);
    let lines =
        ranges.map(|range| format!("{}-{} {} {}", range.first, range.last, range.province, json!(range.operator)));
    json!({ "epoch": plan.epoch, "lines": first_lines(lines) })
}

/// Returns as many lines as an audit record holds, followed by the number of the rest.
fn first_lines(mut lines: impl Iterator<Item = String>) -> Vec<String> {
    let mut shown: Vec<_> = lines.by_ref().take(200).collect();
    shown.extend(Some(lines.count()).filter(|rest| *rest > 0).map(|rest| format!("and {rest} more")));
    shown
}
