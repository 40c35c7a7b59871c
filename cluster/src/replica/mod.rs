//! The public handle of a replica, and the only access to its log and state.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use mpss_domain::{Command, CommandEnvelope, Outcome, Reply, State, VersionRange};
use mpss_mutants::{Mutant, is_planted};
use mpss_runtime::{Clock, Env};
use openraft::ReadPolicy;
use openraft::errors::RaftError;
use tokio::sync::watch;

use crate::apply_observer::ApplyObserver;
use crate::backup::{BackupOptions, BackupStatus};
use crate::blobs::BlobStore;
use crate::codec;
use crate::disk_space::{DiskSpace, SpaceLevel};
use crate::errors::{ProposeError, ReadError, StartError};
use crate::journal::JournalStore;
use crate::log::memory::LogSize;
use crate::network::wire::{Kind, ReadIndexResponse};
use crate::options::ReplicaOptions;
use crate::replica_status::{ReplicaStatus, Role};
use crate::replica_tasks::ReplicaTasks;
use crate::scrub::Scrub;
use crate::snapshot::transfers::SnapshotProgress;
use crate::versions::Versions;

mod cold;
pub(crate) mod conditions;
mod contact;
mod membership;
pub(crate) mod read_rounds;

/// Backoff before a read or a wait is retried.
const RETRY_BACKOFF: Duration = Duration::from_millis(10);
/// Timeout of one ReadIndex round on fast links. Later reads wait for the round, so a lost one must end before they do.
const READ_ROUND_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout of [`Replica::snapshot_now`].
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(600);

/// A replica of a province's Raft group. Cheap to clone.
#[derive(Clone)]
pub struct Replica {
    pub(crate) inner: Arc<ReplicaTasks>,
}

impl Replica {
    /// Starts a replica from its data directory, and initializes the group if the directory is empty and the options
    /// list initial members. `fatal` is called once if the replica must stop (disk error, corruption, divergence,
    /// violated money invariant); the process must then exit.
    ///
    /// On return the replica serves its peers, and its state includes the entries that its own disk records as
    /// committed. [`Self::wait_recovered`] waits until it has caught up with the group.
    ///
    /// # Errors
    /// [`StartError`] if the data directory is unreadable, corrupt or another replica's, or the options are invalid.
    pub fn start(
        options: ReplicaOptions,
        env: Env,
        fatal: Arc<dyn Fn(String) + Send + Sync>,
    ) -> BoxFuture<'static, Result<Self, StartError>> {
        Box::pin(async move { Ok(Self { inner: ReplicaTasks::start(options, env, fatal, None).await? }) })
    }

    /// Like [`Self::start`], but reports every applied entry to `observer`.
    ///
    /// # Errors
    /// As for [`Self::start`].
    pub fn start_observed(
        options: ReplicaOptions,
        env: Env,
        fatal: Arc<dyn Fn(String) + Send + Sync>,
        observer: Arc<dyn ApplyObserver>,
    ) -> BoxFuture<'static, Result<Self, StartError>> {
        Box::pin(async move { Ok(Self { inner: ReplicaTasks::start(options, env, fatal, Some(observer)).await? }) })
    }

    /// Proposes a command and waits for its reply. A follower forwards the command to the leader. Concurrent commands
    /// share one log entry. Evicted rows that the command refers to are recalled first.
    ///
    /// A command with a field or a variant of a state version that is not active yet is refused as [`mpss_domain::Refusal::UpgradeInProgress`] without
    /// entering the log, because an older binary would have to stop at such an entry.
    ///
    /// # Errors
    /// [`ProposeError`]. The command may have been applied only after [`ProposeError::Unknown`].
    pub fn propose(&self, command: CommandEnvelope) -> BoxFuture<'_, Result<Reply, ProposeError>> {
        Box::pin(async move {
            let encoded = codec::encode_command(&command);
            if self.inner.shared.refuse_if_too_new(&encoded).is_some() {
                // This replica may lag, and the command may be a retry of one that was applied.
                self.linearized().await?;
                if let Some(refusal) = self.inner.shared.refuse_if_too_new(&encoded) {
                    return Ok(refusal);
                }
            }
            // The queue checks this too, but only after the command's rows have been recalled through the log.
            if !self.inner.disk_guard.admits(&command.command) {
                return Err(ProposeError::DiskSpaceLow);
            }
            let is_cold = self.read(|state| state.refers_to_cold_rows(&command.command));
            let deadline = self.deadline();
            if !is_cold {
                let reply = self.inner.queue.push(encoded.into(), deadline, false)?.await?;
                // A caller that submits its own proofs gets their outcome without a retry.
                if reply.outcome != Outcome::NotInMemory || matches!(command.command, Command::Recall(_)) {
                    return self.wait_for_reply_rows(reply).await;
                }
                self.reached(reply.index).await?;
            }
            self.wait_for_reply_rows(self.propose_recalling(command, deadline).await?).await
        })
    }

    /// Returns the deadline of an operation that starts now, in monotonic time.
    pub(crate) fn deadline(&self) -> Duration {
        self.inner.clock.monotonic() + self.inner.options.propose_timeout
    }

    /// Reads this replica's local state, which may be stale on a follower.
    pub fn read<R>(&self, query: impl FnOnce(&State) -> R) -> R {
        query(&self.inner.shared.read())
    }

    /// Waits until this replica has applied entry `index`, then reads. Use it to read the result of a command that was
    /// forwarded to the leader.
    ///
    /// # Errors
    /// [`ReadError::Unavailable`] if the entry is not applied in time; [`ReadError::Stopped`] if the replica has
    /// stopped.
    pub async fn read_at<R>(&self, index: u64, query: impl FnOnce(&State) -> R) -> Result<R, ReadError> {
        self.reached(index).await?;
        Ok(self.read(query))
    }

    fn reached(&self, index: u64) -> BoxFuture<'_, Result<(), ReadError>> {
        Box::pin(self.wait_applied(index, self.deadline()))
    }

    /// Performs a linearizable read on any replica: the state includes all writes acknowledged before the call.
    ///
    /// # Errors
    /// [`ReadError::Unavailable`] if no leader confirms the read in time; [`ReadError::Stopped`] if the replica has
    /// stopped.
    pub async fn read_linearizable<R>(&self, query: impl FnOnce(&State) -> R) -> Result<R, ReadError> {
        self.linearized().await?;
        Ok(self.read(query))
    }

    fn linearized(&self) -> BoxFuture<'_, Result<(), ReadError>> {
        Box::pin(async move {
            let deadline = self.deadline();
            loop {
                let confirmed = tokio::select! {
                    biased;
                    confirmed = self.inner.read_rounds.join(|| self.clone().read_round()) => confirmed?,
                    () = self.inner.clock.sleep_until(deadline) => None,
                };
                if let Some(index) = confirmed {
                    return self.wait_applied(index, deadline).await;
                }
                if self.inner.clock.monotonic() >= deadline {
                    return Err(ReadError::Unavailable);
                }
                self.inner.clock.sleep(RETRY_BACKOFF).await;
            }
        })
    }

    /// Returns a ReadIndex round that starts when it is first polled. It ends without an index if the leader changes.
    fn read_round(self) -> BoxFuture<'static, Result<Option<u64>, ReadError>> {
        Box::pin(async move {
            let deadline =
                self.inner.clock.monotonic() + self.inner.link.raft_clock.request_timeout(READ_ROUND_TIMEOUT);
            let mut status = self.watch();
            let leader = status.borrow().leader;
            let leader_changed = async move { status.wait_for(|status| status.leader != leader).await.is_ok() };
            tokio::select! {
                biased;
                confirmed = self.read_index(deadline) => confirmed,
                is_running = leader_changed => if is_running { Ok(None) } else { Err(ReadError::Stopped) },
            }
        })
    }

    /// Returns the number of ReadIndex rounds that linearizable reads have started on this replica.
    #[must_use]
    pub fn read_rounds(&self) -> u64 {
        self.inner.read_rounds.count()
    }

    /// Returns a log index, confirmed by the leader, that covers all writes acknowledged before the call, or `None` if
    /// no leader can confirm one now.
    async fn read_index(&self, deadline: Duration) -> Result<Option<u64>, ReadError> {
        let inner = &self.inner;
        let (role, leader) = {
            let status = inner.status.borrow();
            (status.role, status.leader.and_then(|node| Some((node, status.member(node)?.clone()))))
        };
        let left = deadline.saturating_sub(inner.clock.monotonic());
        match (role, leader) {
            (Role::Stopped, _) => Err(ReadError::Stopped),
            (Role::Leader, _) if is_planted(Mutant::LeaseReadByDeposedLeader) => {
                Ok(Some(*inner.shared.applied.subscribe().borrow()))
            }
            (Role::Leader, _) => {
                // Always confirm with a quorum: a lease is not safe while Raft clocks run at different rates.
                let confirmed = tokio::select! {
                    biased;
                    confirmed = inner.raft.get_read_linearizer(ReadPolicy::ReadIndex) => confirmed,
                    () = inner.clock.sleep(left) => return Ok(None),
                };
                match confirmed {
                    Ok(linearizer) => Ok(Some(linearizer.read_log_id().index())),
                    Err(RaftError::Fatal(_)) => Err(ReadError::Stopped),
                    Err(RaftError::APIError(_)) => Ok(None),
                }
            }
            (_, Some((node, member))) if node != inner.options.node => {
                let pending = inner.link.call::<_, ReadIndexResponse>(node, &member, Kind::ReadIndex, &(), left);
                match pending.await {
                    Ok(ReadIndexResponse::Index(index)) => Ok(Some(index)),
                    Ok(ReadIndexResponse::NotLeader) | Err(_) => Ok(None),
                }
            }
            _ => Ok(None),
        }
    }

    async fn wait_applied(&self, index: u64, deadline: Duration) -> Result<(), ReadError> {
        let inner = &self.inner;
        let mut applied = inner.shared.applied.subscribe();
        let mut status = inner.status.clone();
        loop {
            if *applied.borrow_and_update() >= index {
                return Ok(());
            }
            if status.borrow_and_update().role == Role::Stopped {
                return Err(ReadError::Stopped);
            }
            tokio::select! {
                biased;
                _ = applied.changed() => {}
                () = inner.clock.sleep_until(deadline) => return Err(ReadError::Unavailable),
                changed = status.changed() => if changed.is_err() {
                    return Err(ReadError::Stopped);
                },
            }
        }
    }

    /// Waits until this replica has applied everything that the group had committed at the time of the call. Intended
    /// for use after startup.
    ///
    /// # Errors
    /// [`ReadError::Unavailable`] if that takes longer than `deadline`; [`ReadError::Stopped`] if the replica has
    /// stopped.
    pub fn wait_recovered(&self, deadline: Duration) -> BoxFuture<'_, Result<(), ReadError>> {
        Box::pin(async move {
            let end = self.inner.clock.monotonic() + deadline;
            loop {
                match self.read_index(end).await? {
                    Some(index) => return self.wait_applied(index, end).await,
                    None if self.inner.clock.monotonic() >= end => return Err(ReadError::Unavailable),
                    None => self.inner.clock.sleep(RETRY_BACKOFF).await,
                }
            }
        })
    }

    /// Returns a clone of the current state, for long reads. It is cheap, and holding it does not block `apply`.
    #[must_use]
    pub fn view(&self) -> State {
        self.read(State::clone)
    }

    /// Returns a receiver of this replica's role, leader, log positions and membership.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<ReplicaStatus> {
        self.inner.status.clone()
    }

    /// Returns a receiver of the index of the last applied entry that added effects.
    #[must_use]
    pub fn effects(&self) -> watch::Receiver<u64> {
        self.inner.shared.effects.subscribe()
    }

    /// Returns the free space of this replica's data directory, as measured within the last second.
    #[must_use]
    pub fn disk_space(&self) -> DiskSpace {
        self.inner.disk_guard.space()
    }

    /// Returns `true` if this replica and a majority of the voters have the disk space for new writes.
    #[must_use]
    pub fn has_space_for_writes(&self) -> bool {
        self.inner.disk_guard.level() == SpaceLevel::Enough
    }

    /// Returns the number of commands that were proposed at this replica, or forwarded to it, and have not completed.
    #[must_use]
    pub fn pending_commands(&self) -> usize {
        self.inner.queue.pending()
    }

    /// Returns the group clock, from which log time is taken.
    #[must_use]
    pub fn clock(&self) -> Arc<dyn Clock> {
        self.inner.clock.clone()
    }

    /// Returns this replica's journal store.
    #[must_use]
    pub fn journal_store(&self) -> &JournalStore {
        &self.inner.journal_store
    }

    /// Returns this replica's background scrub.
    #[must_use]
    pub fn scrub(&self) -> &Scrub {
        &self.inner.scrub
    }

    /// Returns the blob store, for files that are too large for the log.
    #[must_use]
    pub fn blobs(&self) -> &BlobStore {
        &self.inner.blobs
    }

    /// Returns the locally active state version and the known version range of each replica.
    #[must_use]
    pub fn versions(&self) -> Versions {
        self.read(|state| Versions::of(state, &self.inner.peer_versions))
    }

    /// Returns a receiver that is notified when other replicas report their state versions. [`Replica::versions`]
    /// returns the full picture.
    #[must_use]
    pub fn versions_reported(&self) -> watch::Receiver<BTreeMap<u64, VersionRange>> {
        self.inner.peer_versions.watch()
    }

    /// Takes a snapshot and waits for it to complete.
    ///
    /// # Errors
    /// [`ReadError::Stopped`] if the replica has stopped; [`ReadError::Unavailable`] on timeout.
    pub fn snapshot_now(&self) -> BoxFuture<'_, Result<(), ReadError>> {
        Box::pin(async move {
            let inner = &self.inner;
            let target = *inner.shared.applied.borrow();
            let deadline = inner.clock.monotonic() + SNAPSHOT_TIMEOUT;
            let mut status = inner.status.clone();
            loop {
                {
                    let seen = status.borrow_and_update();
                    if seen.role == Role::Stopped {
                        return Err(ReadError::Stopped);
                    }
                    if seen.snapshot >= target {
                        return Ok(());
                    }
                }
                // A snapshot already in progress may end before the target, so trigger again on every iteration.
                inner.raft.trigger().snapshot().await.map_err(|_| ReadError::Stopped)?;
                tokio::select! {
                    biased;
                    changed = status.changed() => if changed.is_err() {
                        return Err(ReadError::Stopped);
                    },
                    () = inner.clock.sleep(RETRY_BACKOFF * 10) => if inner.clock.monotonic() >= deadline {
                        return Err(ReadError::Unavailable);
                    },
                }
            }
        })
    }

    /// Returns the progress of the snapshot that this replica, as the leader, is sending to `node`.
    #[must_use]
    pub fn snapshot_progress(&self, node: u64) -> Option<SnapshotProgress> {
        self.inner.transfers.to(node)
    }

    /// Returns the memory that the log takes. Every entry stays in memory until a snapshot covers it.
    #[must_use]
    pub fn log_size(&self) -> LogSize {
        let ReplicaTasks { log, snapshots, options, .. } = &*self.inner;
        let proportionate = snapshots.share_of_current(options.snapshot_log_percent);
        LogSize { bytes: log.bytes(), bytes_max: proportionate.max(options.snapshot_log_bytes) }
    }

    /// Returns the disk id of the data directory: a random number drawn on first use, independent of the node id.
    #[must_use]
    pub fn subdir(&self) -> u64 {
        self.inner.link.disk
    }

    /// Starts a continuous backup that lags about a second behind the applied entries, and returns a receiver of the
    /// last log index in it. Errors are logged and retried.
    pub fn start_backup(&self, options: BackupOptions) -> watch::Receiver<u64> {
        self.expect_backup();
        self.inner.start_backup(options)
    }

    /// Declares that a backup is configured, so that it becomes stale, and is waited for, even if it never starts.
    pub fn expect_backup(&self) {
        self.inner.backup_progress.lock().started_at.get_or_insert(self.inner.clock.monotonic());
    }

    /// Has the backup copy the log at once, and waits until it has every entry that this replica has applied. Waits for
    /// as long as the backup fails, and not at all if this replica has no backup.
    pub async fn wait_for_backup(&self) {
        let index = self.read(State::index);
        let mut reached = {
            let progress = self.inner.backup_progress.lock();
            if progress.started_at.is_none() {
                return;
            }
            progress.awaited.send_modify(|awaited| *awaited = index.max(*awaited));
            progress.reached.subscribe()
        };
        // The sender lives as long as `self`.
        let _ = reached.wait_for(|reached| *reached >= index).await;
    }

    /// Requests a snapshot of everything that is applied, and its copy in the backup. Returns the log index that
    /// [`BackupStatus::served_entry`] reaches when the copy is durable, or `None` if this replica has no backup.
    #[must_use]
    pub fn request_backup(&self) -> Option<u64> {
        let applied = *self.inner.shared.applied.borrow();
        let mut progress = self.inner.backup_progress.lock();
        progress.started_at?;
        progress.requested_entry = progress.requested_entry.max(applied).max(1);
        Some(progress.requested_entry)
    }

    /// Reports why the backup cannot start, as a finding of the scrub that lasts until [`Replica::start_backup`].
    pub fn report_backup_failure(&self, reason: String) {
        self.inner.backup_progress.lock().errors += 1;
        self.inner.scrub.set_failure(crate::scrub::DataKind::Backup, Some(reason));
    }

    /// Returns the number of syncs of the log since the start, for each of [`crate::SYNC_BUCKETS_MS`].
    #[must_use]
    pub fn sync_counts(&self) -> [u64; crate::SYNC_BUCKETS_MS.len()] {
        self.inner.sync_times.counts()
    }

    /// Returns the progress of the backup, or `None` if this replica has none.
    #[must_use]
    pub fn backup_status(&self) -> Option<BackupStatus> {
        let applied = self.inner.status.borrow().applied;
        self.inner.backup_progress.lock().status(applied, self.inner.clock.as_ref())
    }

    /// Shuts down gracefully: rejects new proposals, completes the accepted ones and closes all files.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.inner.shutdown().await;
        })
    }
}

impl std::fmt::Debug for Replica {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Replica").field("node", &self.inner.options.node).finish_non_exhaustive()
    }
}
