//! The alarms of all replicas as one node knows them, and the notifications that are due.
//!
//! Replicas exchange [`Report`]s, which need no leader. Each report also says what has been delivered. For each
//! destination, the responding replica with the lowest number sends what is missing.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mpss_domain::alarms::{Alarm, AlarmCode};
use mpss_domain::{LogTime, State};

use crate::report::history_start;
use crate::tracker::Tracker;
use crate::{
    AlarmAcknowledgement, AlarmInfo, AlarmRecord, AlarmState, Moment, NodeHealth, Notice, Report, Timing, runbook,
};

/// Number of consecutive timeouts after which a replica counts as gone.
const MISSES_MAX: u32 = 2;

/// What is known of another replica.
#[derive(Debug, Default)]
struct Peer {
    /// Its last report, without the notices.
    report: Report,
    /// Our uptime at that report.
    heard_at: Duration,
    misses: u32,
}

impl Peer {
    const fn is_gone(&self) -> bool {
        self.misses >= MISSES_MAX
    }
}

/// An alarm, merged from all replicas that report it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MergedAlarm {
    /// The highest severity, the earliest start and the highest count.
    pub record: AlarmRecord,
    /// The replicas at which it is raised or, if there is none, those at which it was.
    pub nodes: Vec<u64>,
    /// The destinations that have been notified of its state.
    pub sent_to: Vec<String>,
}

impl MergedAlarm {
    /// Returns the alarm as the API presents it. `state` has the acknowledgements.
    #[must_use]
    pub fn into_info(self, state: &State, console_url: &str) -> AlarmInfo {
        let Self { record, nodes, sent_to } = self;
        let (code, since) = (AlarmCode::from_name(&record.name), LogTime(record.since_ms));
        let acknowledgement = code.and_then(|code| state.acknowledgement(code, &record.object, since, record.severity));
        AlarmInfo {
            state: match acknowledgement {
                _ if !record.is_raised() => AlarmState::Cleared,
                Some(_) => AlarmState::Acknowledged,
                None => AlarmState::Open,
            },
            title: code.map_or(record.name.as_str(), |code| code.rule().en).to_owned(),
            title_zh: code.map_or(record.name.as_str(), |code| code.rule().zh).to_owned(),
            runbook_url: format!("{}{}/{}", console_url.trim_end_matches('/'), runbook::PATH, record.name),
            name: record.name,
            object: record.object,
            severity: record.severity,
            description: record.description,
            since: since.into(),
            cleared_at: record.cleared_ms.map(|ms| LogTime(ms).into()),
            count: record.count,
            flapping: record.flapping,
            nodes,
            sent_to,
            acknowledgement: acknowledgement.map(|row| AlarmAcknowledgement {
                by: row.by.clone(),
                at: row.at.into(),
                note: row.note.clone(),
            }),
        }
    }
}

/// A message that a destination lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notification {
    /// The alarm. A raise that is delivered late may be of one that has been cleared since.
    pub alarm: MergedAlarm,
    /// `true` for a clear; `false` for a raise or a change of severity.
    pub is_clear: bool,
}

/// The alarms of all replicas, as one node knows them.
#[derive(Debug)]
pub struct AlarmTable {
    node: u64,
    timing: Timing,
    has_backup: bool,
    tracker: Tracker,
    peers: BTreeMap<u64, Peer>,
    /// The destinations that this node can notify, each with whether its last attempt has failed.
    targets: BTreeMap<String, bool>,
    /// Keyed by name, object and destination.
    notices: BTreeMap<(String, String, String), Notice>,
}

impl AlarmTable {
    /// Creates the empty table of replica `node`.
    #[must_use]
    pub fn new(node: u64, timing: Timing) -> Self {
        let (tracker, peers, targets, notices) = Default::default();
        Self { node, timing, has_backup: false, tracker, peers, targets, notices }
    }

    /// Applies one evaluation, and returns this node's alarms that it has raised, changed in severity or cleared.
    pub fn evaluate(&mut self, conditions: Vec<Alarm>, health: &NodeHealth, now: Moment) -> Vec<AlarmRecord> {
        self.has_backup = health.backup.is_some();
        self.peers.retain(|node, _| health.replicas.iter().any(|replica| replica.node == *node));
        for (node, peer) in &mut self.peers {
            let silent_for = if peer.is_gone() { now.uptime.saturating_sub(peer.heard_at) } else { Duration::ZERO };
            for record in peer.report.alarms.iter_mut().filter(|record| record.is_raised()) {
                let is_observed_by_others = !record.is_about(*node) && (health.has_leader || !record.is_leader_only());
                if is_observed_by_others && silent_for > self.timing.handover(&record.name) {
                    record.cleared_ms = Some(now.wall_ms);
                }
            }
            let start = history_start(peer.report.alarms.iter().filter_map(|record| record.cleared_ms), now.wall_ms);
            peer.report.alarms.retain(|record| record.cleared_ms.is_none_or(|ms| ms >= start));
        }
        let changed = self.tracker.evaluate(conditions, health, now, self.timing);
        // A clear is remembered as long as its alarm is, or the alarm would be sent again.
        let merged = self.merge();
        let is_known = |notice: &Notice| merged.contains_key(&(notice.name.as_str(), notice.object.as_str()));
        let forgotten = self.notices.iter().filter(|(_, notice)| {
            notice.is_cleared && !is_known(notice) && now.uptime > self.timing.handover(&notice.name)
        });
        for key in forgotten.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            self.notices.remove(&key);
        }
        changed
    }

    /// Raises an alarm that has no hold time, without an evaluation.
    pub fn raise(&mut self, alarm: Alarm, now: Moment) {
        self.tracker.observe(alarm, now, self.timing);
    }

    /// Returns this node's report. It repeats the alarms about replicas that are gone, for those that have restarted since.
    #[must_use]
    pub fn report(&self, now: Moment) -> Report {
        let gone = self.peers.iter().filter(|(_, peer)| peer.is_gone());
        let repeated = gone.flat_map(|(node, peer)| {
            peer.report.alarms.iter().filter(move |record| record.is_raised() && record.is_about(*node))
        });
        Report {
            node: self.node,
            uptime_ms: u64::try_from(now.uptime.as_millis()).unwrap_or(u64::MAX),
            has_backup: self.has_backup,
            targets: self.targets.keys().cloned().collect(),
            failing_targets: self.targets.iter().filter(|(_, fails)| **fails).map(|(name, _)| name.clone()).collect(),
            alarms: self.tracker.records().chain(repeated).cloned().collect(),
            notices: self.notices.values().cloned().collect(),
            health: None,
        }
    }

    /// Stores the report of another replica.
    pub fn accept(&mut self, mut report: Report, now: Moment) {
        let notices = std::mem::take(&mut report.notices);
        let reported: BTreeSet<_> = report.alarms.iter().map(AlarmRecord::key).collect();
        let peer = self.peers.entry(report.node).or_default();
        let mut omitted = std::mem::take(&mut peer.report.alarms);
        omitted.retain(|record| !reported.contains(&record.key()));
        // A replica that has restarted needs time to raise its alarms again.
        for record in omitted.iter_mut().filter(|record| record.is_raised()) {
            let uptime = if record.is_about(self.node) { now.uptime } else { Duration::from_millis(report.uptime_ms) };
            if uptime > self.timing.handover(&record.name) {
                record.cleared_ms = Some(now.wall_ms);
            }
        }
        report.alarms.append(&mut omitted);
        *peer = Peer { report, heard_at: now.uptime, misses: 0 };
        let known = self.merge();
        let is_newer = |notice: &Notice| match self.notices.get(&notice.key()) {
            Some(last) => {
                (last.at_ms, last.is_cleared, last.severity) < (notice.at_ms, notice.is_cleared, notice.severity)
            }
            // Otherwise replicas would forever hand each other the clears that they have just forgotten.
            None => !notice.is_cleared || known.contains_key(&(notice.name.as_str(), notice.object.as_str())),
        };
        let newer: Vec<_> = notices.into_iter().filter(is_newer).collect();
        self.notices.extend(newer.into_iter().map(|notice| (notice.key(), notice)));
    }

    /// Records that replica `node` has not responded. `is_certain` means that it has not merely timed out.
    pub fn miss(&mut self, node: u64, is_certain: bool) {
        let peer = self.peers.entry(node).or_default();
        peer.misses = peer.misses.saturating_add(if is_certain { MISSES_MAX } else { 1 });
    }

    /// Returns whether replica `node` takes part in the exchange of reports, or `None` before the first attempt.
    #[must_use]
    pub fn is_responding(&self, node: u64) -> Option<bool> {
        self.peers.get(&node).map(|peer| !peer.is_gone())
    }

    /// Returns the health that replica `node` has last reported.
    #[must_use]
    pub fn health_of(&self, node: u64) -> Option<&NodeHealth> {
        self.peers.get(&node)?.report.health.as_ref()
    }

    /// Returns `true` if another replica has reported a backup.
    #[must_use]
    pub fn peer_has_backup(&self) -> bool {
        self.peers.values().any(|peer| peer.report.has_backup)
    }

    fn merge(&self) -> BTreeMap<(&str, &str), Vec<(u64, &AlarmRecord)>> {
        let own = self.tracker.records().map(|record| (self.node, record));
        let others = self.peers.iter().flat_map(|(node, peer)| peer.report.alarms.iter().map(|one| (*node, one)));
        let mut by_key = BTreeMap::<_, Vec<_>>::new();
        for (node, record) in own.chain(others) {
            by_key.entry(record.key()).or_default().push((node, record));
        }
        by_key
    }

    /// Returns all alarms: the raised ones, most severe first, and then the cleared ones, newest first.
    #[must_use]
    pub fn merged(&self) -> Vec<MergedAlarm> {
        let targets = self.targets();
        let merge_one = |mut reports: Vec<(u64, &AlarmRecord)>| {
            let count = reports.iter().map(|(_, record)| record.count).max()?;
            if reports.iter().any(|(_, record)| record.is_raised()) {
                reports.retain(|(_, record)| record.is_raised());
            }
            reports.sort_by_key(|(node, _)| *node);
            let records = || reports.iter().map(|(_, record)| *record);
            let first = records().min_by_key(|record| Reverse((record.cleared_ms, record.severity)))?;
            let since_ms = records().filter(|record| record.is_raised()).map(|record| record.since_ms).min();
            let record = AlarmRecord {
                since_ms: since_ms.unwrap_or(first.since_ms),
                raised_ms: records().map(|record| record.raised_ms).max()?,
                flapping: records().any(|record| record.flapping),
                count,
                ..first.clone()
            };
            let sent_to = targets.iter().filter(|target| self.missing(target, &record).is_none()).cloned().collect();
            Some(MergedAlarm { record, nodes: reports.iter().map(|(node, _)| *node).collect(), sent_to })
        };
        let mut all: Vec<_> = self.merge().into_values().filter_map(merge_one).collect();
        all.sort_by_key(|MergedAlarm { record, .. }| {
            (record.cleared_ms.map(Reverse), Reverse(record.severity), record.since_ms)
        });
        all
    }

    /// Declares that this node can notify `target`, and whether its last attempt has failed. Returns `true` if that has
    /// changed.
    pub fn set_target(&mut self, target: &str, is_failing: bool) -> bool {
        self.targets.insert(target.to_owned(), is_failing).unwrap_or(false) != is_failing
    }

    /// Returns the destinations of all replicas.
    #[must_use]
    pub fn targets(&self) -> Vec<String> {
        let all = self.targets.keys().chain(self.peers.values().flat_map(|peer| &peer.report.targets));
        all.cloned().collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Returns `true` if this node should notify `target`. A replica that cannot reach it gives way to the others.
    #[must_use]
    pub fn is_sender(&self, target: &str) -> bool {
        let has = |names: &[String]| names.iter().any(|name| name == target);
        let mut others = self.peers.iter().filter(|(_, peer)| !peer.is_gone() && has(&peer.report.targets));
        self.targets.get(target).is_some_and(|is_failing| {
            others.all(|(node, peer)| (*is_failing, self.node) < (has(&peer.report.failing_targets), *node))
        })
    }

    /// Returns the next message about an alarm that `target` lacks: `Some(true)` for a clear.
    fn missing(&self, target: &str, record: &AlarmRecord) -> Option<bool> {
        match self.notices.get(&(record.name.clone(), record.object.clone(), target.to_owned())) {
            None => Some(false),
            Some(last) if last.is_cleared => (record.is_raised() || record.raised_ms > last.at_ms).then_some(false),
            Some(last) if record.is_raised() => (last.severity != record.severity).then_some(false),
            Some(_) => Some(true),
        }
    }

    /// Returns the next message about each alarm that `target` lacks, the most urgent first.
    #[must_use]
    pub fn pending(&self, target: &str, now: Moment) -> Vec<Notification> {
        let due = |alarm: MergedAlarm| Some(Notification { is_clear: self.missing(target, &alarm.record)?, alarm });
        let mut pending: Vec<_> = self.merged().into_iter().filter_map(due).collect();
        // No replica reports these any more, because theirs was removed or has restarted.
        let known = self.merge();
        let orphans = self.notices.values().filter(|notice| {
            let is_unknown = !known.contains_key(&(notice.name.as_str(), notice.object.as_str()));
            is_unknown
                && notice.target == target
                && !notice.is_cleared
                && now.uptime > self.timing.handover(&notice.name)
        });
        pending.extend(orphans.map(|notice| {
            let record = AlarmRecord {
                name: notice.name.clone(),
                object: notice.object.clone(),
                severity: notice.severity,
                description: "no replica reports this alarm any more".to_owned(),
                since_ms: notice.at_ms,
                raised_ms: notice.at_ms,
                cleared_ms: Some(now.wall_ms),
                count: 1,
                flapping: false,
            };
            Notification { alarm: MergedAlarm { record, nodes: Vec::new(), sent_to: Vec::new() }, is_clear: true }
        }));
        pending
    }

    /// Records that `target` has received `notification`.
    pub fn delivered(&mut self, target: &str, notification: &Notification, now: Moment) {
        let AlarmRecord { name, object, severity, raised_ms, .. } = notification.alarm.record.clone();
        let key = (name.clone(), object.clone(), target.to_owned());
        // Clocks differ, but the newer notice must win on every replica.
        let at_ms = now.wall_ms.max(raised_ms).max(self.notices.get(&key).map_or(0, |last| last.at_ms + 1));
        let (target, is_cleared) = (target.to_owned(), notification.is_clear);
        self.notices.insert(key, Notice { target, name, object, severity, is_cleared, at_ms });
    }
}
