//! Liveness of group members, based on the time of their last message. Log positions do not show liveness: in an idle
//! group, a dead replica never falls behind.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use mpss_mutants::{Mutant, is_planted};
use mpss_runtime::Clock;
use openraft::async_runtime::WatchReceiver;

use crate::machine::Raft;
use crate::raft_clock::RaftClock;
use crate::raft_runtime::RaftInstant;
use crate::replica_status::{ReplicaStatus, Role};
use crate::task_context::TaskContext;

/// Minimum time without a quorum acknowledgement before a leader steps aside. Followers respond only after their
/// current sync, and a disk may stall briefly.
const STEP_DOWN_MIN: Duration = Duration::from_millis(1_600);

/// Connectivity of a replica to its group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Contact {
    /// `true` if this replica can take part in writes: it is a leader in contact with a quorum, or in contact with the
    /// leader.
    pub has_leader: bool,
    /// Time since each other replica last responded, or since this replica became leader. Empty except on the leader.
    pub replicas: BTreeMap<u64, Duration>,
    /// Longest silence after which a replica still counts as reachable.
    pub timeout: Duration,
    /// Offset of the local clock from the group's clock, in ms; negative if it is behind.
    pub clock_ahead_ms: i64,
}

impl Contact {
    /// Returns whether the leader is in contact with replica `node`, or `None` if that is unknown here.
    #[must_use]
    pub fn is_connected(&self, node: u64) -> Option<bool> {
        self.replicas.get(&node).map(|silent| *silent <= self.timeout)
    }
}

/// Whether a replica can respond to requests in time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Readiness {
    /// It can.
    Ready,
    /// It is late with applying the committed entries, or with writing its log.
    CatchingUp,
    /// No leader has had a response from a quorum in time.
    #[default]
    NoQuorum,
}

/// Timestamps of contact with the leader, in monotonic ms; zero means never.
#[derive(Debug, Default)]
pub(crate) struct LeaderContact {
    /// Time of the last message from the leader.
    received_at: AtomicU64,
    /// Time at which this replica became leader.
    leader_since: AtomicU64,
}

fn since(at: &AtomicU64, clock: &dyn Clock) -> Option<Duration> {
    let at = Some(at.load(Ordering::Relaxed)).filter(|at| *at > 0)?;
    Some(clock.monotonic().saturating_sub(Duration::from_millis(at)))
}

fn now_ms(clock: &dyn Clock) -> u64 {
    u64::try_from(clock.monotonic().as_millis()).unwrap_or(u64::MAX).max(1)
}

impl LeaderContact {
    pub(crate) fn now(&self, clock: &dyn Clock) {
        self.received_at.store(now_ms(clock), Ordering::Relaxed);
    }

    pub(crate) fn silent(&self, clock: &dyn Clock) -> Option<Duration> {
        since(&self.received_at, clock)
    }

    /// Records whether this replica is the leader, keeping the earliest timestamp while it is.
    fn set_leader(&self, is_leader: bool, clock: &dyn Clock) {
        if !is_leader {
            self.leader_since.store(0, Ordering::Relaxed);
        } else if self.leader_since.load(Ordering::Relaxed) == 0 {
            self.leader_since.store(now_ms(clock), Ordering::Relaxed);
        }
    }

    /// Returns the time since this replica became leader; zero if it was just elected.
    pub(crate) fn has_led(&self, clock: &dyn Clock) -> Duration {
        since(&self.leader_since, clock).unwrap_or_default()
    }
}

pub(crate) fn silent_since(at: &RaftInstant, clock: &RaftClock) -> Duration {
    clock.now().saturating_duration_since(at.0) * clock.stretch()
}

/// Returns the time since a quorum last acknowledged this leader, or `None` if none has.
pub(crate) fn quorum_silent(raft: &Raft, clock: &RaftClock) -> Option<Duration> {
    let metrics = raft.metrics();
    let seen = metrics.borrow_watched();
    seen.last_quorum_acked.as_ref().map(|at| silent_since(at, clock))
}

/// Task that lets the group replace a leader that can send but not receive. Its heartbeats and entries would otherwise
/// suppress elections indefinitely. Without a quorum it stops sending for two election timeouts, then resumes for the
/// same time.
#[derive(Clone)]
pub(crate) struct StepDown {
    pub(crate) replica: TaskContext,
    pub(crate) leader_contact: Arc<LeaderContact>,
    pub(crate) election_max: Duration,
}

impl StepDown {
    fn period(&self) -> Duration {
        (self.election_max * 2).max(STEP_DOWN_MIN) * self.replica.link.raft_clock.stretch()
    }

    pub(crate) async fn run(mut self) {
        let is_leader = |status: &ReplicaStatus| status.role == Role::Leader && status.voters.len() > 1;
        // The term in which the loss of the majority was logged.
        let mut logged_term = None;
        loop {
            self.replica.link.appends_paused.store(false, Ordering::Relaxed);
            if self.replica.status.wait_for(|status| is_leader(status) || status.role == Role::Stopped).await.is_err()
                || self.replica.status.borrow().role == Role::Stopped
            {
                return;
            }
            self.leader_contact.set_leader(true, self.replica.clock.as_ref());
            self.replica.clock.sleep(self.period()).await;
            self.leader_contact.set_leader(is_leader(&self.replica.status.borrow()), self.replica.clock.as_ref());
            let lacks_quorum = quorum_silent(&self.replica.raft, &self.replica.link.raft_clock)
                .is_none_or(|silent| silent > self.period());
            let lacks_quorum = lacks_quorum && !is_planted(Mutant::IsolatedLeaderStays);
            let term = self.replica.status.borrow().term;
            if is_leader(&self.replica.status.borrow()) && lacks_quorum {
                if logged_term.replace(term) != Some(term) {
                    tracing::warn!(term, "no majority responds; this leader steps down");
                }
                self.replica.link.appends_paused.store(true, Ordering::Relaxed);
                self.replica.clock.sleep(self.period()).await;
            } else if logged_term.take() == Some(term) {
                tracing::info!(term, "a majority responds again");
            }
        }
    }
}
