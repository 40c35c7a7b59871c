//! Tests on virtual time, with the documented durations.

use std::time::Duration;

use mpss_domain::LogTime;
use mpss_domain::alarms::{Alarm, AlarmCode, Severity};

use crate::*;

mod group;
mod life_cycle;
mod published;
mod samples;
mod sites_and_links;

const TIMING: Timing = Timing { interval: Duration::from_secs(10) };
const START_MS: u64 = 1_800_000_000_000;

/// Returns the health of the leader of three sound replicas.
fn healthy() -> NodeHealth {
    let replica = |node| ReplicaHealth { node, votes: true, is_reachable: Some(true), ..ReplicaHealth::default() };
    NodeHealth {
        province: "44".to_owned(),
        node: 1,
        is_member: true,
        is_leader: true,
        has_leader: true,
        group_has_backup: true,
        replicas: (1..=3).map(replica).collect(),
        ..NodeHealth::default()
    }
}

/// A node whose conditions the test sets.
struct Node {
    table: AlarmTable,
    health: NodeHealth,
    conditions: Vec<(AlarmCode, &'static str, Severity)>,
    started_s: u64,
    /// Time of the last evaluation.
    now_s: u64,
    /// The changes that evaluations have returned, as second and `raised` or `cleared`.
    changes: Vec<(u64, &'static str)>,
}

impl Node {
    fn start(node: u64, now_s: u64) -> Self {
        let health = NodeHealth { node, is_leader: node == 1, ..healthy() };
        let table = AlarmTable::new(node, TIMING);
        Self { table, health, conditions: Vec::new(), started_s: now_s, now_s, changes: Vec::new() }
    }

    fn now(&self) -> Moment {
        Moment { uptime: Duration::from_secs(self.now_s - self.started_s), wall_ms: START_MS + self.now_s * 1_000 }
    }

    fn set(&mut self, code: AlarmCode, object: &'static str) {
        self.conditions = vec![(code, object, code.rule().severity)];
    }

    /// Evaluates every ten seconds for `seconds`.
    fn run(&mut self, seconds: u64) {
        for _ in 0..seconds / 10 {
            self.now_s += 10;
            let now = self.now();
            let observed = self.conditions.iter().map(|&(code, object, severity)| Alarm {
                severity,
                ..Alarm::new(code, object.to_owned(), format!("second {}", self.now_s), LogTime(now.wall_ms))
            });
            for record in self.table.evaluate(observed.collect(), &self.health, now) {
                self.changes.push((self.now_s, if record.is_raised() { "raised" } else { "cleared" }));
            }
        }
    }

    /// Returns the only alarm.
    #[track_caller]
    fn alarm(&self) -> MergedAlarm {
        let mut all = self.table.merged();
        assert_eq!(all.len(), 1, "{all:?}");
        all.remove(0)
    }
}
