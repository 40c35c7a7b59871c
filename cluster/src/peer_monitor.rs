//! Periodic probes of the other replicas: the round trip to each, and its disk space.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use mpss_runtime::Clock;

use crate::disk_space::{DiskGuard, SpaceLevel};
use crate::member::Member;
use crate::network::wire::Kind;
use crate::options::ReplicaOptions;
use crate::replica_status::{ReplicaStatus, Role};
use crate::task_context::TaskContext;

/// Interval between probes; the next constant applies to a follower that has a leader, space and fast links.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
const IDLE_PROBE_INTERVAL: Duration = Duration::from_secs(3);
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// Number of consecutive slow responses after which a link counts as slow. One may include a handshake or a pause.
const SLOW_SAMPLES: usize = 3;
/// Maximum stretch of the timers. Beyond it, heartbeats would be too rare for a follower that has not stretched its own.
const STRETCH_MAX: u32 = 5;
/// Minimum interval between warnings, for a link that keeps changing between slow and fast.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);
/// Number of consecutive probes without a response after which a replica is logged as unreachable.
const MISSED_PROBES: u32 = 2;

/// Number of consecutive probes that each member has missed.
#[derive(Default)]
struct MissedProbes(BTreeMap<u64, u32>);

impl MissedProbes {
    /// Records a probe, and returns `true` if the replica has just become unreachable or reachable again.
    fn record(&mut self, node: u64, has_responded: bool) -> bool {
        let missed = self.0.entry(node).or_default();
        let was_unreachable = *missed >= MISSED_PROBES;
        *missed = if has_responded { 0 } else { missed.saturating_add(1) };
        was_unreachable != (*missed >= MISSED_PROBES)
    }

    /// Logs each loss of a replica at the leader, and its return at the node that logged the loss.
    fn log_changes(&mut self, status: &ReplicaStatus, probes: &BTreeMap<u64, Probe>) {
        self.0.retain(|node, _| status.member(*node).is_some());
        for (replica, Member { raft_address, .. }) in status.others() {
            if probes.contains_key(&replica) {
                if self.record(replica, true) {
                    tracing::info!(replica, %raft_address, "a replica is reachable again");
                }
            } else if status.role == Role::Leader && self.record(replica, false) {
                tracing::warn!(replica, %raft_address, "a replica is unreachable: start it, or replace it");
            }
        }
    }
}

/// Returns the advice for a link between replicas that is too slow for the timers, with settings that suit `round_trip`.
#[must_use]
pub fn slow_link_remedy(round_trip: Duration) -> String {
    let heartbeat_ms = (round_trip.as_millis() * 9 / 4).next_multiple_of(10);
    format!(
        "check the network, or set replication.heartbeat_ms = {heartbeat_ms}, replication.election_min_ms = {} and \
         replication.election_max_ms = {} on all nodes",
        heartbeat_ms * 5 / 2,
        heartbeat_ms * 5
    )
}

struct Probe {
    round_trip: Duration,
    space: SpaceLevel,
}

/// Task that adapts the timers to slow links, and moves the leadership away from a replica that lacks disk space.
#[derive(Clone)]
pub(crate) struct PeerMonitor {
    pub(crate) replica: TaskContext,
    pub(crate) disk_guard: Arc<DiskGuard>,
    pub(crate) options: ReplicaOptions,
}

impl PeerMonitor {
    pub(crate) async fn run(self) {
        let mut own_space = self.disk_guard.watch();
        let (mut next_warning, mut has_warned) = (Duration::ZERO, false);
        let mut missed = MissedProbes::default();
        loop {
            let probes = self.probe_all().await;
            let status = self.replica.status.borrow().clone();
            if status.role == Role::Stopped {
                return;
            }
            missed.log_changes(&status, &probes);
            let slowest = probes.values().map(|probe| probe.round_trip).max().unwrap_or_default();
            let is_slow = self.is_slow(slowest);
            let round_trip = if is_slow { slowest } else { Duration::ZERO };
            // A distant learner needs longer requests, but must not delay elections.
            let slowest_voter = status.voters.keys().filter_map(|node| Some(probes.get(node)?.round_trip)).max();
            self.replica.link.raft_clock.adjust(self.stretch_for(slowest_voter.unwrap_or_default()), round_trip);
            has_warned &= is_slow;
            if is_slow && !has_warned && self.replica.clock.monotonic() >= next_warning {
                (next_warning, has_warned) = (self.replica.clock.monotonic() + WARNING_INTERVAL, true);
                self.warn(round_trip);
            }
            self.compare_space(&status, &probes).await;
            let is_led = status.role == Role::Follower && status.leader.is_some();
            let is_idle = is_led && !is_slow && self.disk_guard.level() == SpaceLevel::Enough;
            tokio::select! {
                biased;
                // The sender is in `self`, so the channel cannot close.
                _ = own_space.changed() => {}
                () = self.replica.clock.sleep(if is_idle { IDLE_PROBE_INTERVAL } else { PROBE_INTERVAL }) => {}
            }
        }
    }

    /// Returns the results of the replicas that respond.
    async fn probe_all(&self) -> BTreeMap<u64, Probe> {
        let others = self.replica.status.borrow().others();
        let requests = others.iter().map(|(node, member)| self.probe(*node, member));
        let probes = join_all(requests).await;
        others.keys().zip(probes).filter_map(|(node, probe)| Some((*node, probe?))).collect()
    }

    async fn probe(&self, node: u64, member: &Member) -> Option<Probe> {
        let mut probe = Probe { round_trip: PROBE_TIMEOUT, space: SpaceLevel::Enough };
        for _ in 0..SLOW_SAMPLES {
            let sent_at = self.replica.clock.monotonic();
            probe.space =
                self.replica.link.call::<_, SpaceLevel>(node, member, Kind::Probe, &(), PROBE_TIMEOUT).await.ok()?;
            probe.round_trip = probe.round_trip.min(self.replica.clock.monotonic().saturating_sub(sent_at));
            if !self.is_slow(probe.round_trip) {
                break;
            }
        }
        Some(probe)
    }

    fn is_slow(&self, round_trip: Duration) -> bool {
        round_trip > self.options.heartbeat / 2
    }

    /// Returns the stretch at which a vote returns within the election timeout and the lease never lapses. Heartbeats
    /// are not pipelined, so the last acknowledged one may be more than two round trips old.
    fn stretch_for(&self, round_trip: Duration) -> u32 {
        let lease = self.options.election_max.min(self.options.election_min * 2);
        (1..STRETCH_MAX).find(|stretch| lease * *stretch >= round_trip * 3).unwrap_or(STRETCH_MAX)
    }

    fn warn(&self, round_trip: Duration) {
        tracing::warn!(
            round_trip_ms = u64::try_from(round_trip.as_millis()).unwrap_or(u64::MAX),
            stretch = self.replica.link.raft_clock.stretch(),
            "the round trip to another replica is too long for the configured timers, which are extended: {}",
            slow_link_remedy(round_trip)
        );
    }

    /// Records the space of the majority. A leader that has less transfers its leadership.
    async fn compare_space(&self, status: &ReplicaStatus, probes: &BTreeMap<u64, Probe>) {
        let own = self.disk_guard.own_level();
        let level_of =
            |node: &u64| if *node == status.node { Some(own) } else { probes.get(node).map(|probe| probe.space) };
        let mut levels: Vec<SpaceLevel> = status.voters.keys().filter_map(level_of).collect();
        levels.sort_unstable();
        let quorum = levels.get(status.voters.len() / 2).copied();
        // Without a majority, writes fail for another reason than space.
        self.disk_guard.set_quorum_level(quorum.unwrap_or(SpaceLevel::Enough));
        if status.role != Role::Leader || quorum.is_none_or(|quorum| own <= quorum) {
            return;
        }
        let successor = status.voters.keys().copied().find(|node| {
            level_of(node).is_some_and(|level| level < own)
                && status.replicated.get(node).is_some_and(|index| *index >= status.committed)
        });
        if let Some(successor) = successor {
            tracing::warn!(successor, "transferring the leadership to a replica with more disk space");
            // An error means that this replica has stopped.
            let _ = self.replica.raft.trigger().transfer_leader(successor).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_and_return_of_a_replica_are_each_reported_once() {
        let mut missed = MissedProbes::default();
        let changes = [false, true, false, false, false, true, true].map(|responds| missed.record(3, responds));
        assert_eq!(changes, [false, false, false, true, false, true, false]);
    }
}
