//! When the members of a group were last heard. Positions in the log say nothing of it: in a group that nobody uses, a dead
//! replica stays as near as it was.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use mpss_runtime::Clock;
use openraft::async_runtime::WatchReceiver;
use openraft::{AsyncRuntime, Instant};
use tokio::sync::watch;

use crate::machine::Raft;
use crate::network::link::Link;
use crate::raft_runtime::NodeRuntime;
use crate::replica_status::{ReplicaStatus, Role};

/// Shortest silence of a quorum in which a leader makes way. Who is heard answers when its disk has synced, and a disk may stand
/// still for a moment.
const MAKE_WAY_MIN: Duration = Duration::from_millis(1_600);

/// Contact of a replica with its group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Contact {
    /// True when this replica can take part in changes: it leads and hears a quorum, or it hears the leader.
    pub is_led: bool,
    /// On the leader: time since each other replica was last heard, or since this one leads. Empty elsewhere.
    pub replicas: BTreeMap<u64, Duration>,
    /// Longest silence of a replica that is there.
    pub patience: Duration,
    /// Offset of this machine's clock from the group's, in ms; negative when it is behind.
    pub clock_ahead_ms: i64,
}

impl Contact {
    /// True when the leader hears this replica; `None` when this replica can not know.
    #[must_use]
    pub fn hears(&self, node: u64) -> Option<bool> {
        self.replicas.get(&node).map(|silent| *silent <= self.patience)
    }
}

/// Monotonic times in ms; zero for never.
#[derive(Debug, Default)]
pub(crate) struct LeaderHeard {
    /// The leader was heard last.
    heard: AtomicU64,
    /// This replica leads since then.
    leads: AtomicU64,
}

fn since(at: &AtomicU64, clock: &dyn Clock) -> Option<Duration> {
    let at = Some(at.load(Ordering::Relaxed)).filter(|at| *at > 0)?;
    Some(clock.monotonic().saturating_sub(Duration::from_millis(at)))
}

fn now_ms(clock: &dyn Clock) -> u64 {
    u64::try_from(clock.monotonic().as_millis()).unwrap_or(u64::MAX).max(1)
}

impl LeaderHeard {
    pub(crate) fn now(&self, clock: &dyn Clock) {
        self.heard.store(now_ms(clock), Ordering::Relaxed);
    }

    pub(crate) fn silent(&self, clock: &dyn Clock) -> Option<Duration> {
        since(&self.heard, clock)
    }

    /// Notes whether this replica leads; the first time counts.
    fn leads(&self, leads: bool, clock: &dyn Clock) {
        if !leads {
            self.leads.store(0, Ordering::Relaxed);
        } else if self.leads.load(Ordering::Relaxed) == 0 {
            self.leads.store(now_ms(clock), Ordering::Relaxed);
        }
    }

    /// Time since this replica leads; zero for one that was elected just now.
    pub(crate) fn has_led(&self, clock: &dyn Clock) -> Duration {
        since(&self.leads, clock).unwrap_or_default()
    }
}

type Moment = <NodeRuntime as AsyncRuntime>::Instant;

pub(crate) fn silent_since(at: &Moment) -> Duration {
    Moment::now().saturating_duration_since(*at)
}

/// Time since a quorum has acknowledged this leader; `None` when none did.
pub(crate) fn quorum_silent(raft: &Raft) -> Option<Duration> {
    let metrics = raft.metrics();
    let seen = metrics.borrow_watched();
    seen.last_quorum_acked.as_ref().map(|at| silent_since(at))
}

/// Makes way for another leader. One that hears nobody may still be heard: its heartbeats and entries would keep the others from
/// an election for as long as that lasts. So without a quorum it keeps still for two elections, and asks again for as long.
pub(crate) struct StepAside {
    pub(crate) raft: Raft,
    pub(crate) link: Arc<Link>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
    pub(crate) leader_heard: Arc<LeaderHeard>,
    pub(crate) election_max: Duration,
}

impl StepAside {
    pub(crate) async fn run(mut self) {
        let turn = (self.election_max * 2).max(MAKE_WAY_MIN);
        let leads = |status: &ReplicaStatus| status.role == Role::Leader && status.voters.len() > 1;
        loop {
            self.link.keeps_still.store(false, Ordering::Relaxed);
            if self.status.wait_for(|status| leads(status) || status.role == Role::Stopped).await.is_err()
                || self.status.borrow().role == Role::Stopped
            {
                return;
            }
            self.leader_heard.leads(true, self.clock.as_ref());
            self.clock.sleep(turn).await;
            self.leader_heard.leads(leads(&self.status.borrow()), self.clock.as_ref());
            let is_deaf = quorum_silent(&self.raft).is_none_or(|silent| silent > turn);
            #[cfg(feature = "mutants")]
            let is_deaf = is_deaf && !crate::mutant::Mutant::DeafLeaderStays.is_planted();
            if leads(&self.status.borrow()) && is_deaf {
                tracing::warn!("no quorum is heard; this leader makes way for another");
                self.link.keeps_still.store(true, Ordering::Relaxed);
                self.clock.sleep(turn).await;
            }
        }
    }
}
