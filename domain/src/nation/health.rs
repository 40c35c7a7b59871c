//! The condition of each group. The console, the command line, the metrics and the alarms all read it here.

use std::collections::BTreeMap;

use crate::alarms::{Alarm, AlarmCode, Severity};
use crate::base::ids::ProvinceId;
use crate::base::time::LogTime;
use crate::compliance::blocklist::national;
use crate::nation::pages::first_missing;
use crate::nation::{Condition, ProvinceRecord};
use crate::state::State;

/// Time for which a responding province may lack a publication without making progress, in ms.
const BEHIND_MS_MAX: u64 = 120_000;

impl State {
    /// Returns the platform's record of each group, including itself. A province has none.
    #[must_use]
    pub fn province_records(&self) -> &BTreeMap<ProvinceId, ProvinceRecord> {
        &self.nation.provinces
    }

    /// Returns the condition of a group at `now`.
    #[must_use]
    pub fn condition_of(&self, province: ProvinceId, row: &ProvinceRecord, now: LogTime) -> Condition {
        let Some(health) = &row.health else { return Condition::Silent };
        let severity = health.worst_alarm.as_ref().map(|(severity, _)| *severity);
        if row.down_since.is_some() {
            Condition::NoQuorum
        } else if severity == Some(Severity::Critical) {
            Condition::Critical
        } else if drift_of(self, row, now).is_some() {
            Condition::Drifting
        } else if self.directory.disconnected.contains_key(&province) {
            Condition::Disconnected
        } else if health.nodes_up < health.nodes || severity == Some(Severity::Major) {
            Condition::Degraded
        } else {
            Condition::Healthy
        }
    }

    /// Returns the platform's alarms about provinces, and a province's alarms about publications.
    #[must_use]
    pub fn nation_alarms(&self, now: LogTime) -> Vec<Alarm> {
        let mut alarms = Vec::new();
        for (province, row) in self.nation.provinces.iter().filter(|(province, _)| !province.is_national()) {
            let mut add = |code, about: String, since| {
                alarms.push(Alarm::new(
                    code,
                    format!("province:{province}"),
                    format!("{} {about}", province.name_en()),
                    since,
                ));
            };
            if let Some(since) = row.down_since {
                let about = row.health.as_ref().map_or_else(
                    || "does not respond".to_owned(),
                    |health| format!("has no quorum: {} of {} nodes respond", health.nodes_up, health.nodes),
                );
                add(AlarmCode::ProvinceDown, about, since);
            } else if let Some(about) = drift_of(self, row, now) {
                add(AlarmCode::PublicationDrift, about, now);
            }
            if !row.progress.differing_keys.is_empty() {
                add(
                    AlarmCode::PolicyDiffers,
                    format!("has other values for {}", row.progress.differing_keys.join(", ")),
                    now,
                );
            }
        }
        for change in self.policy_rows.scheduled.iter().filter(|change| change.is_declinable) {
            let about = format!("a national policy applies from {}; see `mpss admin policy show`", change.active_from);
            alarms.push(Alarm::new(AlarmCode::PolicyAnnounced, format!("policy-change:{}", change.number), about, now));
        }
        alarms.extend(national::announcement(self, now));
        alarms
    }
}

/// Describes how a group's shared data differs from the platform's.
fn drift_of(state: &State, row: &ProvinceRecord, now: LogTime) -> Option<String> {
    let progress = &row.progress;
    let first_missing = first_missing(state, progress.version);
    if let Some((_, (_, published_at))) = state.nation.feed.iter_from(first_missing).next() {
        let is_late = now.ms_since(row.progressed_at.max(*published_at)) > BEHIND_MS_MAX;
        return is_late.then(|| format!("has publication {} of {}", first_missing - 1, state.nation.version.number));
    }
    (state.plan().epoch > 0 && progress.plan_digest != state.number_plan.digest).then(|| {
        let blocks: Vec<_> = progress.contested_blocks.iter().map(ToString::to_string).collect();
        format!("has another number plan; it keeps these blocks for their subscribers: {}", blocks.join(", "))
    })
}
