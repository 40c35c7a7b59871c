//! One replica of a province: the only door to the log and to the state.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use mpss_domain::{Command, Outcome, Reply, State, Verb, VersionRange};
use mpss_runtime::{Clock, Seams};
use openraft::ReadPolicy;
use openraft::errors::RaftError;
use tokio::sync::watch;

use crate::apply_observer::ApplyObserver;
use crate::backup::BackupOptions;
use crate::codec;
use crate::errors::{ProposeError, ReadError, StartError};
use crate::history::streams::StreamPart;
use crate::history::{History, HistoryError};
use crate::network::wire::{Kind, ReadIndexAnswer};
use crate::options::ReplicaOptions;
use crate::papers::Papers;
use crate::replica_status::{ReplicaStatus, Role};
use crate::replica_tasks::ReplicaTasks;
use crate::versions::Versions;

mod cold;
mod contact;
mod membership;

/// Pause before a read or a wait is tried again.
const RETRY_PAUSE: Duration = Duration::from_millis(10);
/// Time for a snapshot that is asked for.
const SNAPSHOT_DEADLINE: Duration = Duration::from_secs(600);

/// One replica. Cheap to clone.
#[derive(Clone)]
pub struct Replica {
    pub(crate) inner: Arc<ReplicaTasks>,
}

impl Replica {
    /// Starts a replica from what its disk holds; founds the group when the disk is empty and the
    /// options name founders. `fatal` is called once when the replica must not go on (disk error,
    /// damage, divergence, broken money invariant); the process then ends.
    ///
    /// When this returns the replica serves the others, and its state is what its own disk knows to
    /// be committed. [`Self::wait_recovered`] waits until it is what the group has committed.
    ///
    /// # Errors
    /// See [`StartError`].
    pub fn start(
        options: ReplicaOptions,
        seams: Seams,
        fatal: Arc<dyn Fn(String) + Send + Sync>,
    ) -> BoxFuture<'static, Result<Self, StartError>> {
        Box::pin(async move { Ok(Self { inner: ReplicaTasks::start(options, seams, fatal, None).await? }) })
    }

    /// The same, with someone who looks on while entries are applied.
    ///
    /// # Errors
    /// See [`StartError`].
    pub fn start_observed(
        options: ReplicaOptions,
        seams: Seams,
        fatal: Arc<dyn Fn(String) + Send + Sync>,
        observer: Arc<dyn ApplyObserver>,
    ) -> BoxFuture<'static, Result<Self, StartError>> {
        Box::pin(async move { Ok(Self { inner: ReplicaTasks::start(options, seams, fatal, Some(observer)).await? }) })
    }

    /// Proposes a command and waits for its reply. On a follower the command is passed to the
    /// leader. Many commands that wait share one log entry.
    ///
    /// The only way into the log, so the only place that asks whether every replica can read the command: a program
    /// of an older state version would have to stop at such an entry. Until the version is in force the command is
    /// refused as [`mpss_domain::Refusal::NotYet`], and the log knows nothing of it.
    ///
    /// Rows that it names and that have left memory are recalled first.
    ///
    /// # Errors
    /// See [`ProposeError`]; only `Unknown` may have happened.
    pub fn propose(&self, command: Command) -> BoxFuture<'_, Result<Reply, ProposeError>> {
        Box::pin(async move {
            if self.inner.shared.refuse_if_too_new(&command.verb).is_some() {
                // This replica may lag, and the command may be the retry of one that was applied.
                self.linearized().await?;
                if let Some(refusal) = self.inner.shared.refuse_if_too_new(&command.verb) {
                    return Ok(refusal);
                }
            }
            let is_cold = self.read(|state| state.names_cold_rows(&command.verb));
            let deadline = self.deadline();
            if !is_cold {
                let reply = self.inner.queue.push(codec::encode_command(&command).into(), deadline, false)?.await?;
                // Whoever brings proofs of their own is told what came of them.
                if reply.outcome != Outcome::NotInMemory || matches!(command.verb, Verb::Recall(_)) {
                    return self.with_its_rows(reply).await;
                }
                self.reached(reply.index).await?;
            }
            self.with_its_rows(self.propose_recalling(command, deadline).await?).await
        })
    }

    /// The end of what begins now, in the clock's monotonic time.
    pub(crate) fn deadline(&self) -> Duration {
        self.inner.clock.monotonic() + self.inner.options.propose_deadline
    }

    /// Reads this replica's state as it is, which on a follower may be behind.
    pub fn read<R>(&self, look: impl FnOnce(&State) -> R) -> R {
        look(&self.inner.shared.state.read())
    }

    /// Waits until this replica has applied log entry `index`, then reads. For showing what a
    /// command forwarded to the leader did.
    ///
    /// # Errors
    /// [`ReadError::Unavailable`] when the entry does not arrive in time.
    pub async fn read_at<R>(&self, index: u64, look: impl FnOnce(&State) -> R) -> Result<R, ReadError> {
        self.reached(index).await?;
        Ok(self.read(look))
    }

    fn reached(&self, index: u64) -> BoxFuture<'_, Result<(), ReadError>> {
        Box::pin(self.wait_applied(index, self.deadline()))
    }

    /// Reads a state that holds everything acknowledged before this call, on any replica.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub async fn read_linearizable<R>(&self, look: impl FnOnce(&State) -> R) -> Result<R, ReadError> {
        self.linearized().await?;
        Ok(self.read(look))
    }

    fn linearized(&self) -> BoxFuture<'_, Result<(), ReadError>> {
        Box::pin(async move {
            let deadline = self.deadline();
            loop {
                if let Some(index) = self.read_index(deadline).await? {
                    return self.wait_applied(index, deadline).await;
                }
                if self.inner.clock.monotonic() >= deadline {
                    return Err(ReadError::Unavailable);
                }
                self.inner.clock.sleep(RETRY_PAUSE).await;
            }
        })
    }

    /// A position that holds everything acknowledged before this call, confirmed by the leader;
    /// `None` when there is none to confirm it now.
    async fn read_index(&self, deadline: Duration) -> Result<Option<u64>, ReadError> {
        let inner = &self.inner;
        let (role, leader) = {
            let status = inner.status.borrow();
            (status.role, status.leader.and_then(|node| Some((node, status.member(node)?.clone()))))
        };
        let left = deadline.saturating_sub(inner.clock.monotonic());
        match (role, leader) {
            (Role::Stopped, _) => Err(ReadError::Stopped),
            #[cfg(feature = "mutants")]
            (Role::Leader, _) if crate::mutant::Mutant::LeaseReadByDeposedLeader.is_planted() => {
                Ok(Some(*inner.shared.applied.subscribe().borrow()))
            }
            (Role::Leader, _) => {
                // Confirmed by a quorum each time (many reads share a round): the lease alone does not
                // hold against a voter that was restarted.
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
                let asked = inner.link.ask::<_, ReadIndexAnswer>(node, &member, Kind::ReadIndex, &(), left);
                match asked.await {
                    Ok(ReadIndexAnswer::Index(index)) => Ok(Some(index)),
                    Ok(ReadIndexAnswer::NotLeader) | Err(_) => Ok(None),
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

    /// Waits until this replica's state holds everything the group had committed when this was
    /// called. For a replica that has just been started.
    ///
    /// # Errors
    /// [`ReadError::Unavailable`] when `deadline` passes first.
    pub fn wait_recovered(&self, deadline: Duration) -> BoxFuture<'_, Result<(), ReadError>> {
        Box::pin(async move {
            let end = self.inner.clock.monotonic() + deadline;
            loop {
                match self.read_index(end).await? {
                    Some(index) => return self.wait_applied(index, end).await,
                    None if self.inner.clock.monotonic() >= end => return Err(ReadError::Unavailable),
                    None => self.inner.clock.sleep(RETRY_PAUSE).await,
                }
            }
        })
    }

    /// A clone of the state at one log position, for long looks. Cheap; never stops `apply`.
    #[must_use]
    pub fn view(&self) -> State {
        self.read(State::clone)
    }

    /// Changes of role, leader, positions and membership.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<ReplicaStatus> {
        self.inner.status.clone()
    }

    /// Rises when effects were added by an applied entry; holds the log index.
    #[must_use]
    pub fn effects(&self) -> watch::Receiver<u64> {
        self.inner.shared.effects.subscribe()
    }

    /// The clock of this replica's group, by which everything is stamped.
    #[must_use]
    pub fn clock(&self) -> Arc<dyn Clock> {
        self.inner.clock.clone()
    }

    /// The read side of this replica.
    #[must_use]
    pub fn history(&self) -> &History {
        &self.inner.history
    }

    /// [`History::stream_part`] on a thread of its own.
    ///
    /// # Errors
    /// See [`HistoryError`].
    pub async fn read_stream(&self, stream: u64, from: u64, limit: usize) -> Result<StreamPart, HistoryError> {
        let history = self.history().clone();
        let read = self.inner.scope.on_dedicated("stream", async move { history.stream_part(stream, from, limit) });
        read.await.ok_or_else(|| HistoryError::Store(Box::new(ReadError::Stopped)))?
    }

    /// The files that are too large for the log.
    #[must_use]
    pub fn papers(&self) -> &Papers {
        &self.inner.papers
    }

    /// The state version in force here, and what is known of the versions each replica executes.
    #[must_use]
    pub fn versions(&self) -> Versions {
        self.read(|state| Versions::of(state, &self.inner.heard))
    }

    /// Changes whenever something is heard of the versions that the other replicas execute; what is known
    /// then, [`Replica::versions`] tells.
    #[must_use]
    pub fn versions_heard(&self) -> watch::Receiver<BTreeMap<u64, VersionRange>> {
        self.inner.heard.watch()
    }

    /// Takes a snapshot now and waits for it.
    ///
    /// # Errors
    /// [`ReadError::Stopped`] when the replica has stopped, [`ReadError::Unavailable`] when it takes
    /// too long.
    pub fn snapshot_now(&self) -> BoxFuture<'_, Result<(), ReadError>> {
        Box::pin(async move {
            let inner = &self.inner;
            let target = *inner.shared.applied.borrow();
            let deadline = inner.clock.monotonic() + SNAPSHOT_DEADLINE;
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
                // One that was begun before may end below the target; then this begins the next.
                inner.raft.trigger().snapshot().await.map_err(|_| ReadError::Stopped)?;
                tokio::select! {
                    biased;
                    changed = status.changed() => if changed.is_err() {
                        return Err(ReadError::Stopped);
                    },
                    () = inner.clock.sleep(RETRY_PAUSE * 10) => if inner.clock.monotonic() >= deadline {
                        return Err(ReadError::Unavailable);
                    },
                }
            }
        })
    }

    /// Number of the replica's folder, drawn when it was first used: no other folder has it, whatever its replica's number.
    #[must_use]
    pub fn folder(&self) -> u64 {
        self.inner.link.disk
    }

    /// Keeps a backup of this replica from now on, a second behind what it has applied; tells the last log entry in it. What goes wrong is
    /// logged and tried again.
    pub fn keep_backup(&self, options: BackupOptions) -> watch::Receiver<u64> {
        self.inner.keep_backup(options)
    }

    /// Stops cleanly: no more proposals, what is accepted is finished, files are closed.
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
