//! The life cycle of one node's alarms.
//!
//! ```text
//!  absent ── holds for its time ──▶ raised ── absent for 30 s; if flapping, for 10 min ──▶ cleared
//! ```

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_domain::alarms::{Alarm, AlarmCode, Severity};

use crate::report::history_start;
use crate::{AlarmRecord, Moment, NodeHealth, Timing};

/// Maximum number of conditions with one name that an evaluation considers.
pub const PER_NAME_MAX: usize = 100;
/// Length up to which the descriptions of conditions with the same name and object are joined, in bytes.
const JOINED_BYTES_MAX: usize = 500;
/// An alarm is flapping if it is raised this often within [`FLAPPING_S`] seconds.
const FLAPPING_RAISES: usize = 3;
const FLAPPING_S: u32 = 600;

/// The history of one condition. Durations are uptimes.
#[derive(Debug, Default)]
struct Entry {
    /// `None` until the alarm is first raised.
    record: Option<AlarmRecord>,
    /// Start of the current run of observations, as uptime and as wall time.
    present_since: Option<(Duration, u64)>,
    absent_since: Option<Duration>,
    last_severity: Option<Severity>,
    recent_raises: Vec<Duration>,
}

impl Entry {
    /// Handles an observation. Returns `true` if the alarm was raised or has changed its severity.
    fn observe(&mut self, alarm: Alarm, now: Moment, timing: Timing) -> bool {
        self.absent_since = None;
        let (from, since_ms) = *self.present_since.get_or_insert((now.uptime, alarm.since.0.min(now.wall_ms)));
        let is_steady = self.last_severity.replace(alarm.severity) == Some(alarm.severity);
        if let Some(record) = self.record.as_mut().filter(|record| record.is_raised()) {
            record.description = alarm.about;
            return is_steady && std::mem::replace(&mut record.severity, alarm.severity) != alarm.severity;
        }
        if now.uptime < from + timing.seconds(alarm.code.rule().hold_s) {
            return false;
        }
        self.recent_raises.retain(|at| now.uptime <= *at + timing.seconds(FLAPPING_S));
        self.recent_raises.push(now.uptime);
        let earlier = self.record.take();
        self.record = Some(AlarmRecord {
            name: alarm.code.name().to_owned(),
            object: alarm.object,
            severity: alarm.severity,
            description: alarm.about,
            // A new occurrence begins after the last, so that the last one's acknowledgement does not cover it.
            since_ms: since_ms.max(earlier.as_ref().and_then(|record| record.cleared_ms).unwrap_or(0)),
            raised_ms: now.wall_ms,
            cleared_ms: None,
            count: earlier.map_or(0, |record| record.count).saturating_add(1),
            flapping: self.recent_raises.len() >= FLAPPING_RAISES,
        });
        true
    }

    /// Handles an evaluation without the condition. Returns `true` if the alarm was cleared.
    fn miss(&mut self, health: &NodeHealth, now: Moment, timing: Timing) -> bool {
        self.present_since = None;
        let Some(record) = self.record.as_mut().filter(|record| record.is_raised()) else { return false };
        let mut wait = if record.flapping { timing.seconds(FLAPPING_S) } else { timing.clear() };
        // Only the leader can tell whether the condition has ended. Keep the alarm until it can have raised its own.
        if record.is_leader_only() && !health.is_leader {
            wait = wait.max(timing.handover(&record.name));
            self.absent_since = self.absent_since.filter(|_| health.has_leader);
        }
        if now.uptime >= *self.absent_since.get_or_insert(now.uptime) + wait {
            record.cleared_ms = Some(now.wall_ms);
        }
        !record.is_raised()
    }
}

/// The alarms of this node.
#[derive(Debug, Default)]
pub(crate) struct Tracker(BTreeMap<(AlarmCode, String), Entry>);

impl Tracker {
    /// Applies one evaluation, and returns the alarms that it has raised, changed in severity or cleared.
    pub(crate) fn evaluate(
        &mut self,
        conditions: Vec<Alarm>,
        health: &NodeHealth,
        now: Moment,
        timing: Timing,
    ) -> Vec<AlarmRecord> {
        let (mut present, mut counts) = (BTreeMap::<_, Alarm>::new(), BTreeMap::<AlarmCode, usize>::new());
        for alarm in conditions {
            let count = counts.entry(alarm.code).or_default();
            *count += 1;
            if *count <= PER_NAME_MAX {
                self.0.entry((alarm.code, alarm.object.clone())).or_default();
                let key = (alarm.code, alarm.object.clone());
                match present.get_mut(&key) {
                    None => drop(present.insert(key, alarm)),
                    Some(first) if first.about.len() < JOINED_BYTES_MAX => first.about += &format!("; {}", alarm.about),
                    Some(_) => {}
                }
            }
        }
        let mut changed = Vec::new();
        for (key, entry) in &mut self.0 {
            let has_changed = match present.remove(key) {
                Some(alarm) => entry.observe(alarm, now, timing),
                None => entry.miss(health, now, timing),
            };
            changed.extend(entry.record.as_ref().filter(|_| has_changed).cloned());
        }
        let start = history_start(self.records().filter_map(|record| record.cleared_ms), now.wall_ms);
        self.0.retain(|_, entry| {
            entry.record.take_if(|record| record.cleared_ms.is_some_and(|ms| ms < start));
            entry.present_since.is_some() || entry.record.is_some()
        });
        changed
    }

    /// Handles one condition outside an evaluation.
    pub(crate) fn observe(&mut self, alarm: Alarm, now: Moment, timing: Timing) {
        self.0.entry((alarm.code, alarm.object.clone())).or_default().observe(alarm, now, timing);
    }

    pub(crate) fn records(&self) -> impl Iterator<Item = &AlarmRecord> {
        self.0.values().filter_map(|entry| entry.record.as_ref())
    }
}
