//! Background work of a replica: snapshots, log compaction, and on the leader the ticks of log time and the comparison
//! of digests.

use mpss_domain::command;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use mpss_domain::cold::ColdPolicy;
use mpss_domain::{Command, LogTime, Verb};
use mpss_runtime::{Clock, Disk};
use tokio::sync::watch;

use crate::codec;
use crate::cold::ColdReader;
use crate::digests::{DigestVote, Verdict};
use crate::log::store::LogStore;
use crate::machine::{Raft, Shared};
use crate::options::ReplicaOptions;
use crate::proposer::Queue;
use crate::replica_status::{ReplicaStatus, Role};
use crate::snapshot::store::SnapshotStore;

/// Pause after an applied entry before its timers and digests are looked at, so that a burst of entries costs one look.
const GATHER: Duration = Duration::from_millis(50);
/// Longest wait for the next timer at once: the wall clock, which says when it is due, may jump.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// Polling interval for snapshots that are due.
const SNAPSHOT_CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Pause before it is looked again whether a disk that was too full has room.
const ROOM_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Disk space left alone by snapshots, in bytes: the log needs it more.
const RESERVED_BYTES: u64 = 64 << 20;
/// Log kept behind a snapshot for replicas that lag, as a part of what makes a snapshot due.
const KEPT_PART: u64 = 4;

/// The leader's part: fires timers and compares digests.
pub(crate) struct Timekeeper {
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) shared: Arc<Shared>,
    pub(crate) queue: Arc<Queue>,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
    pub(crate) propose_deadline: Duration,
    pub(crate) digest_interval_entries: u64,
    pub(crate) digests: DigestVote,
    pub(crate) cold: ColdReader,
    pub(crate) cold_policy: Option<ColdPolicy>,
}

impl Timekeeper {
    pub(crate) async fn run(mut self) {
        let mut compared = 0;
        let mut applied = self.shared.applied.subscribe();
        while self.leads().await {
            applied.borrow_and_update();
            let (index, digest) = {
                let state = self.shared.state.read();
                (state.index(), state.digest())
            };
            if self.until_due().is_some_and(|left| left.is_zero()) {
                self.tick().await;
            }
            if let Some(policy) = self.new_cold_policy() {
                self.propose(Verb::SetColdPolicy(policy)).await;
            }
            if index >= compared + self.digest_interval_entries.max(1) {
                match self.digests.ask(index, digest).await {
                    Verdict::Right => {
                        compared = index;
                        self.propose(Verb::CompareDigest(command::CompareDigest { index, digest })).await;
                    }
                    Verdict::Wrong { theirs, node } => {
                        return self.digests.give_up((index, digest), (node, theirs)).await;
                    }
                    Verdict::Open => {}
                }
            }
            self.wait(&mut applied).await;
        }
    }

    /// Its reply is awaited, so that one moment is not announced many times.
    async fn tick(&self) {
        let wants_rows = Some(self.shared.state.read())
            .filter(|state| state.names_cold_rows(&Verb::Tick))
            .map(|state| Box::new(state.clone()));
        let mut recalls = Vec::new();
        if let Some(state) = wants_rows {
            // No timer waits long for the disk: the next tick tries again.
            let deadline = self.clock.monotonic() + LOOK_INTERVAL;
            let recall = self.cold.recall_for(&state, Command::internal(Verb::Tick), &self.queue, deadline);
            recalls = recall.await.unwrap_or_default();
        }
        self.propose(Verb::Tick).await;
        drop(recalls);
    }

    /// The policy of this replica's options, when another is in force.
    fn new_cold_policy(&self) -> Option<ColdPolicy> {
        let state = self.shared.state.read();
        self.cold_policy.filter(|ours| state.cold_policy() != Some(*ours))
    }

    /// Waits until this replica leads; false when it has stopped.
    async fn leads(&mut self) -> bool {
        let settled = |status: &ReplicaStatus| matches!(status.role, Role::Leader | Role::Stopped);
        self.status.wait_for(settled).await.is_ok_and(|status| status.role == Role::Leader)
    }

    /// Time until the next timer is due.
    fn until_due(&self) -> Option<Duration> {
        let (due, now) = {
            let state = self.shared.state.read();
            (state.next_tick()?, state.now())
        };
        // Log time may be ahead of this clock, when another leader's was.
        let now = now.max(LogTime(self.clock.wall_ms()));
        Some(Duration::from_millis(due.0.saturating_sub(now.0)))
    }

    /// Waits until there may be something to do: only time and what is applied bring it.
    async fn wait(&self, applied: &mut watch::Receiver<u64>) {
        // What was due and is still there was not taken.
        let left = self.until_due().map_or(LOOK_INTERVAL, |left| left.clamp(GATHER, LOOK_INTERVAL));
        tokio::select! {
            biased;
            // The sender is in `self`, so the channel can not close.
            _ = applied.changed() => self.clock.sleep(GATHER).await,
            () = self.clock.sleep(left) => {}
        }
    }

    async fn propose(&self, verb: Verb) {
        let command = codec::encode_command(&Command::internal(verb));
        let deadline = self.clock.monotonic() + self.propose_deadline;
        // When it is not taken now, the next round proposes it again.
        if let Ok(waiting) = self.queue.push(command.into(), deadline, true) {
            let _ = waiting.await;
        }
    }
}

/// Takes snapshots by bytes and time, and lets go of the log behind them.
pub(crate) struct Archivist {
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) raft: Raft,
    pub(crate) shared: Arc<Shared>,
    pub(crate) log: LogStore,
    pub(crate) snapshots: Arc<SnapshotStore>,
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
    pub(crate) options: ReplicaOptions,
}

impl Archivist {
    pub(crate) async fn run(self) {
        let mut taken_at = self.clock.monotonic();
        let mut not_before = taken_at;
        let mut seen = self.status.borrow().snapshot;
        loop {
            // The status changes with every entry; nothing here is as urgent as that.
            self.clock.sleep(SNAPSHOT_CHECK_INTERVAL).await;
            let (snapshot, applied, stopped) = {
                let status = self.status.borrow();
                (status.snapshot, status.applied, status.role == Role::Stopped)
            };
            if stopped {
                return;
            }
            if snapshot > seen {
                seen = snapshot;
                taken_at = self.clock.monotonic();
                self.let_go(snapshot).await;
            }
            let now = self.clock.monotonic();
            let bytes = self.shared.bytes_since_snapshot.load(Ordering::Relaxed);
            let due = bytes >= self.options.snapshot_log_bytes
                || (now >= taken_at + self.options.snapshot_interval && applied > snapshot);
            if due && now >= not_before {
                not_before = now + ROOM_CHECK_INTERVAL;
                if !self.has_room().await {
                    continue;
                }
                // A snapshot that is being taken already makes this void.
                taken_at = now;
                self.shared.bytes_since_snapshot.store(0, Ordering::Relaxed);
                if self.raft.trigger().snapshot().await.is_err() {
                    return;
                }
            }
        }
    }

    /// The log up to the snapshot, but for what replicas that lag a little may still need.
    async fn let_go(&self, snapshot: u64) {
        let kept = self.options.snapshot_log_bytes / KEPT_PART;
        if let Some(index) = self.log.index_before_newest(kept).map(|index| index.min(snapshot)) {
            // openraft checks that the snapshot covers it and that nobody is being sent it.
            let _ = self.raft.trigger().purge_log(index).await;
        }
    }

    /// A snapshot that fills the disk would stop the replica; without it only the log grows.
    async fn has_room(&self) -> bool {
        let last = self.snapshots.current().map_or(0, |snapshot| snapshot.head.content_bytes);
        match self.disk.free_bytes().await {
            Ok(free) if free.saturating_add(self.snapshots.spare_bytes()) < last * 2 + RESERVED_BYTES => {
                tracing::warn!(free, "no snapshot is taken: there is too little room");
                false
            }
            Ok(_) | Err(_) => true,
        }
    }
}
