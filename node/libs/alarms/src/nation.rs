//! The condition of all groups, and what a group lacks for going live.

use mpss_domain::alarms::Severity;
use mpss_domain::nation::ProvinceRecord;
use mpss_domain::number_plan::Blocks;
use mpss_domain::{LogTime, ProvinceId, State};
use mpss_values::{self as values, GroupCondition, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The groups of the nation, as the national platform has recorded them.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct NationStatus {
    /// The number of the platform's newest publication.
    pub publication: u64,
    /// The platform and the provinces, by code. Empty in a province that has not joined a nation.
    pub groups: Vec<GroupStatus>,
}

/// The last report of a group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct GroupStatus {
    /// The group.
    pub province: values::ProvinceId,
    /// Its condition.
    pub condition: GroupCondition,
    /// Whether that condition needs action now.
    pub failing: bool,
    /// Time since which it is silent or has no quorum; otherwise null.
    pub down_since: Option<Timestamp>,
    /// The number of its voters; 0 while it is silent.
    pub nodes: u32,
    /// The number of those that respond.
    pub nodes_up: u32,
    /// The releases that they run.
    pub release: String,
    /// The name of its most severe open alarm; null if it has none.
    pub worst_alarm: Option<String>,
    /// The severity of that alarm.
    #[schema(value_type = Option<values::Severity>)]
    pub severity: Option<Severity>,
    /// The last day that it has certified; null before the first.
    pub certified_day: Option<values::Day>,
    /// The number of the last publication that it has applied.
    pub publication: u64,
    /// The epoch of its number plan.
    pub plan_epoch: u64,
    /// The number of blocks that the last plan takes from it, and that it has not checked yet.
    pub blocks_waiting: u32,
    /// The number of blocks that it keeps against that plan, because they have subscribers.
    pub blocks_kept: u32,
    /// Whether it has a custody account into which the other groups pay it.
    pub has_custody_account: bool,
    /// The first keys of its policy that differ from the published values.
    pub differing_keys: Vec<String>,
}

impl NationStatus {
    /// Describes the records of the platform's `state` at `now`.
    #[must_use]
    pub fn of(state: &State, now: LogTime) -> Self {
        let newest = state.publication_version();
        let describe = |(&province, row): (&ProvinceId, &ProvinceRecord)| {
            let condition = state.condition_of(province, row, now.max(state.now()));
            let health = row.health.clone().unwrap_or_default();
            let progress = &row.progress;
            GroupStatus {
                province: province.into(),
                condition: condition.into(),
                failing: condition.is_failure(),
                down_since: row.down_since.map(Into::into),
                nodes: health.nodes.into(),
                nodes_up: health.nodes_up.into(),
                release: health.release,
                severity: health.worst_alarm.as_ref().map(|(severity, _)| *severity),
                worst_alarm: health.worst_alarm.map(|(_, name)| name),
                certified_day: progress.certified_day.map(Into::into),
                publication: if progress.version.series == newest.series { progress.version.number } else { 0 },
                plan_epoch: progress.plan_epoch,
                blocks_waiting: state.handover(province).map_or(0, |request| Blocks::count(&request.blocks)),
                blocks_kept: Blocks::count(state.kept_blocks(province)),
                has_custody_account: progress.custody_account.is_some(),
                differing_keys: progress.differing_keys.clone(),
            }
        };
        Self { publication: newest.number, groups: state.province_records().iter().map(describe).collect() }
    }
}

/// What a group lacks for going live.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct GoLiveChecklist {
    /// The open items.
    pub missing: Vec<GoLiveItem>,
}

/// One thing that a group lacks.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct GoLiveItem {
    /// A stable name, such as `role:finance` or `token:counter`.
    pub name: String,
    /// The consequence and the remedy, in English.
    pub description: String,
    /// The same in Chinese.
    pub description_zh: String,
}
