//! Group commit: batches queued commands into log entries.
//!
//! The proposer acquires a permit, then puts the queued commands into one entry. If no entry is in flight, a command is
//! proposed immediately. Otherwise commands accumulate until that entry completes, for at most [`GATHER_MAX`]. The cost
//! of an entry hardly depends on its size, so fewer, fuller entries reduce latency. A follower forwards the batch to
//! the leader in one message.
//!
//! A caller gets `Unavailable`, `Busy` or `DiskSpaceLow` only if the command was not applied, and `Unknown` if it may
//! have been. A command that was never submitted is retried until its deadline.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use mpss_domain::{LogTime, Outcome, Reply};
use mpss_runtime::{Clock, DiskCipher};
use openraft::errors::{ClientWriteError, RaftError};
use parking_lot::Mutex;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

use crate::codec;
use crate::disk_space::{DiskGuard, SpaceLevel};
use crate::errors::ProposeError;
use crate::network::link::LinkError;
use crate::network::wire::{self, Kind, PROPOSE_COMMANDS_MAX, ProposeRefusal, ProposeResponse};
use crate::pending_reply::{PendingReply, ReplyFuture};
use crate::raft_runtime::NodeScope;
use crate::replica_status::{ReplicaStatus, Role};
use crate::task_context::TaskContext;
use crate::types::Payload;

/// Maximum batching delay while another entry is in flight.
const GATHER_MAX: Duration = Duration::from_millis(5);
/// Number of commands that ends the batching delay; larger entries gain little.
const GATHERED_COMMANDS_MAX: usize = 256;
/// Backoff before a rejected batch is retried, unless the replica's status changes earlier.
const RETRY_BACKOFF: Duration = Duration::from_millis(5);
/// Interval between checks for expired commands.
const EXPIRY_INTERVAL: Duration = Duration::from_millis(50);
/// Backoff suggested to callers that are refused as busy.
const BUSY_RETRY_AFTER: Duration = Duration::from_millis(100);

/// A queued command.
struct QueuedCommand {
    command: bytes::Bytes,
    pending_reply: Arc<PendingReply>,
    /// Deadline in monotonic time.
    deadline: Duration,
    /// `true` if another replica forwarded the command. It is never forwarded again.
    forwarded: bool,
    /// `true` if the command was sent to a leader that was replaced before it responded, so it may have been applied.
    /// Only commands with a request id are resent, because they are deduplicated.
    in_doubt: bool,
}

impl QueuedCommand {
    /// Marks the command as submitted. Returns `false` if it was cancelled or has finished.
    fn submit(&self) -> bool {
        self.in_doubt || self.pending_reply.submit()
    }

    /// Marks the command as queued again after it was rejected.
    fn put_back(&self) {
        if !self.in_doubt {
            self.pending_reply.put_back();
        }
    }

    /// Delivers the reply. An ended credential gets no stored reply, so it says nothing about an earlier attempt.
    fn finish(&self, reply: Reply) {
        let is_unknown = self.in_doubt && matches!(reply.outcome, Outcome::CredentialEnded);
        self.pending_reply.finish(if is_unknown { Err(ProposeError::Unknown) } else { Ok(reply) });
    }

    /// Fails a command that no leader accepted.
    fn expire(&self) {
        let error = if self.in_doubt { ProposeError::Unknown } else { ProposeError::Unavailable };
        self.pending_reply.finish(Err(error));
    }
}

impl AsRef<[u8]> for QueuedCommand {
    fn as_ref(&self) -> &[u8] {
        &self.command
    }
}

/// Queue of commands to propose.
pub(crate) struct Queue {
    waiting: Mutex<VecDeque<QueuedCommand>>,
    arrived: Notify,
    /// Notified when a batch completes or enough commands for a full batch are queued.
    batch_ready: Notify,
    commands_max: usize,
    disk_guard: Arc<DiskGuard>,
    /// Number of batches in flight.
    in_flight: AtomicUsize,
    /// Number of commands that are in those batches.
    commands_in_flight: AtomicUsize,
    refusing: AtomicBool,
    closed: AtomicBool,
}

impl Queue {
    pub(crate) fn new(commands_max: usize, disk_guard: Arc<DiskGuard>) -> Arc<Self> {
        Arc::new(Self {
            waiting: Mutex::new(VecDeque::new()),
            arrived: Notify::new(),
            batch_ready: Notify::new(),
            commands_max,
            disk_guard,
            in_flight: AtomicUsize::new(0),
            commands_in_flight: AtomicUsize::new(0),
            refusing: AtomicBool::new(false),
            closed: AtomicBool::new(false),
        })
    }

    /// Enqueues an encoded command.
    pub(crate) fn push(
        &self,
        command: bytes::Bytes,
        deadline: Duration,
        forwarded: bool,
    ) -> Result<ReplyFuture, ProposeError> {
        if command.len() > codec::COMMAND_BYTES_MAX {
            return Err(ProposeError::TooLarge { bytes: command.len(), max: codec::COMMAND_BYTES_MAX });
        }
        if self.disk_guard.level() != SpaceLevel::Enough
            && !codec::decode_command(&command).is_ok_and(|decoded| self.disk_guard.admits(&decoded.command))
        {
            return Err(ProposeError::DiskSpaceLow);
        }
        let (pending_reply, reply) = PendingReply::issue();
        {
            let mut waiting = self.waiting.lock();
            // Checked under the lock, so that no command is enqueued after `close` has drained the queue.
            if self.closed.load(Ordering::Acquire) || self.refusing.load(Ordering::Acquire) {
                return Err(ProposeError::Stopped);
            }
            if waiting.len() >= self.commands_max {
                return Err(ProposeError::Busy { retry_after: BUSY_RETRY_AFTER });
            }
            waiting.push_back(QueuedCommand { command, pending_reply, deadline, forwarded, in_doubt: false });
            if waiting.len() == GATHERED_COMMANDS_MAX {
                self.batch_ready.notify_one();
            }
        }
        self.arrived.notify_one();
        Ok(reply)
    }

    /// Dequeues the commands for one entry.
    fn take(&self, commands_max: usize) -> Vec<QueuedCommand> {
        let mut waiting = self.waiting.lock();
        let mut bytes = 0;
        let mut batch_len = 0;
        for queued in waiting.iter().take(commands_max) {
            if bytes >= codec::ENTRY_TARGET_BYTES {
                break;
            }
            bytes += queued.command.len();
            batch_len += 1;
        }
        if batch_len > 0 {
            self.in_flight.fetch_add(1, Ordering::AcqRel);
            self.commands_in_flight.fetch_add(batch_len, Ordering::Relaxed);
        }
        waiting.drain(..batch_len).collect()
    }

    /// Returns `true` if batching should continue: an entry is in flight and the next one is not full.
    fn should_gather(&self, commands_max: usize) -> bool {
        !self.is_closed()
            && self.in_flight.load(Ordering::Acquire) > 0
            && self.waiting.lock().len() < commands_max.min(GATHERED_COMMANDS_MAX)
    }

    /// Records the completion of a batch of `commands` commands.
    fn batch_completed(&self, commands: usize) {
        self.commands_in_flight.fetch_sub(commands, Ordering::Relaxed);
        self.in_flight.fetch_sub(1, Ordering::AcqRel);
        self.batch_ready.notify_one();
    }

    /// Fails the queued commands whose deadline has passed. They were never submitted.
    fn expire(&self, now: Duration) {
        let mut waiting = self.waiting.lock();
        // Forwarded commands have their own deadlines, so the queue is not sorted by deadline.
        waiting.retain(|queued| {
            let expired = queued.deadline <= now;
            if expired {
                queued.pending_reply.finish(Err(ProposeError::Unavailable));
            }
            !expired
        });
    }

    /// Rejects new commands and fails the queued ones.
    pub(crate) fn close(&self) {
        let mut waiting = self.waiting.lock();
        self.closed.store(true, Ordering::Release);
        for queued in waiting.drain(..) {
            queued.pending_reply.finish(Err(ProposeError::Stopped));
        }
        self.arrived.notify_one();
        self.batch_ready.notify_one();
    }

    /// Rejects new commands; the queued ones are still proposed.
    pub(crate) fn refuse_more(&self) {
        self.refusing.store(true, Ordering::Release);
    }

    /// Returns the number of commands that are queued or in flight.
    pub(crate) fn pending(&self) -> usize {
        self.waiting.lock().len() + self.commands_in_flight.load(Ordering::Relaxed)
    }

    /// Returns `true` if all accepted commands have completed.
    pub(crate) fn is_idle(&self) -> bool {
        let waiting = self.waiting.lock();
        waiting.is_empty() && self.in_flight.load(Ordering::Acquire) == 0
    }

    fn is_closed(&self) -> bool {
        self.closed.load(Ordering::Acquire)
    }
}

/// Task that turns queued commands into log entries.
pub(crate) struct Proposer {
    pub(crate) replica: TaskContext,
    pub(crate) queue: Arc<Queue>,
    pub(crate) scope: Arc<NodeScope>,
    pub(crate) batch_commands_max: usize,
    pub(crate) cipher: DiskCipher,
    pub(crate) permits: Arc<Semaphore>,
}

impl Proposer {
    /// Runs until the queue is closed.
    pub(crate) async fn run(self) {
        let this = Arc::new(self);
        let commands_max = this.batch_commands_max.clamp(1, PROPOSE_COMMANDS_MAX);
        let mut sent_at = Duration::ZERO;
        loop {
            let Some(permit) = this.permit().await else { return };
            let batch = loop {
                if this.queue.is_closed() {
                    return;
                }
                this.gather(commands_max, sent_at).await;
                let batch = this.queue.take(commands_max);
                if !batch.is_empty() {
                    break batch;
                }
                this.queue.arrived.notified().await;
            };
            sent_at = this.replica.clock.monotonic();
            let batcher = this.clone();
            this.scope.spawn("propose", async move { batcher.run_batch(batch, permit).await });
        }
    }

    /// Waits for more commands while another entry is in flight.
    async fn gather(&self, commands_max: usize, last_sent_at: Duration) {
        let until = last_sent_at + GATHER_MAX;
        while self.queue.should_gather(commands_max) && self.replica.clock.monotonic() < until {
            tokio::select! {
                biased;
                () = self.queue.batch_ready.notified() => {}
                () = self.replica.clock.sleep_until(until) => return,
            }
        }
    }

    /// Waits for a permit to put another entry in flight. This is the only long wait of queued commands, so their
    /// deadlines are checked here.
    async fn permit(&self) -> Option<OwnedSemaphorePermit> {
        let permit = self.permits.clone().acquire_owned();
        tokio::pin!(permit);
        loop {
            tokio::select! {
                biased;
                permit = &mut permit => return permit.ok(),
                () = self.replica.clock.sleep(EXPIRY_INTERVAL) => self.queue.expire(self.replica.clock.monotonic()),
            }
        }
    }

    /// Proposes or forwards a batch, and retries until all its commands have completed.
    async fn run_batch(&self, mut batch: Vec<QueuedCommand>, permit: OwnedSemaphorePermit) {
        let commands = batch.len();
        let mut status = self.replica.status.clone();
        loop {
            let now = self.replica.clock.monotonic();
            batch.retain(|queued| {
                let expired = queued.deadline <= now;
                if expired {
                    queued.expire();
                }
                !expired
            });
            if batch.is_empty() {
                break;
            }
            let (role, leader) = {
                let seen = status.borrow_and_update();
                let leader = seen.leader.and_then(|node| {
                    let member = seen.voters.get(&node).or_else(|| seen.learners.get(&node));
                    member.map(|member| (node, member.clone()))
                });
                (seen.role, leader)
            };
            batch = match (role, leader) {
                (Role::Stopped, _) => {
                    finish_all(batch, &ProposeError::Stopped);
                    break;
                }
                // Log time cannot be rolled back, so wait until the clock has been compared with the group's.
                (Role::Leader, _) if !self.replica.clock.is_compared() => batch,
                (Role::Leader, _) => self.write(batch).await,
                (_, leader) => {
                    // Never forward a command twice; its sender will have learned of the new leader.
                    batch.retain(|queued| {
                        if queued.forwarded {
                            queued.pending_reply.finish(Err(ProposeError::Unavailable));
                        }
                        !queued.forwarded
                    });
                    match leader {
                        Some((node, member)) if node != self.replica.link.node => {
                            self.forward(batch, node, &member).await
                        }
                        _ => batch,
                    }
                }
            };
            if batch.is_empty() {
                break;
            }
            tokio::select! {
                biased;
                changed = status.changed() => if changed.is_err() {
                    finish_all(batch, &ProposeError::Stopped);
                    break;
                },
                () = self.replica.clock.sleep(RETRY_BACKOFF) => {}
            }
        }
        drop(permit);
        self.queue.batch_completed(commands);
    }

    /// Appends a batch to the local log. Returns the commands that had no effect and can be retried.
    async fn write(&self, mut batch: Vec<QueuedCommand>) -> Vec<QueuedCommand> {
        batch.retain(QueuedCommand::submit);
        let Some(deadline) = batch.iter().map(|queued| queued.deadline).max() else { return batch };
        let joined = codec::join_batch(LogTime(self.replica.clock.wall_ms()), &batch);
        let payload = Payload(codec::encrypt_batch(&self.cipher, joined));
        let written = tokio::select! {
            biased;
            written = self.replica.raft.client_write(payload) => written,
            () = self.replica.clock.sleep_until(deadline) => {
                finish_all(batch, &ProposeError::Unknown);
                return Vec::new();
            }
        };
        match written {
            Ok(response) if response.data.0.len() == batch.len() => {
                for (queued, reply) in batch.into_iter().zip(response.data.0) {
                    queued.finish(reply);
                }
                Vec::new()
            }
            // Rejected before the append: leadership is not established yet, or was lost.
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_))) => {
                put_back(&batch);
                batch
            }
            Err(RaftError::APIError(_) | RaftError::Fatal(_)) | Ok(_) => {
                finish_all(batch, &ProposeError::Unknown);
                Vec::new()
            }
        }
    }

    /// Waits until a replica other than `leader` is the leader.
    async fn leader_replaced(&self, leader: u64) {
        let is_another = |status: &ReplicaStatus| status.leader.is_some_and(|now| now != leader);
        if self.replica.status.clone().wait_for(is_another).await.is_err() {
            std::future::pending().await
        }
    }

    /// Forwards a batch to the leader. Returns the commands that had no effect or must be resent to a new leader.
    async fn forward(&self, mut batch: Vec<QueuedCommand>, leader: u64, member: &crate::Member) -> Vec<QueuedCommand> {
        batch.retain(QueuedCommand::submit);
        let Some(deadline) = batch.iter().map(|queued| queued.deadline).max() else { return batch };
        let left = deadline.saturating_sub(self.replica.clock.monotonic());
        // The leader times out slightly earlier, so that its response still arrives in time.
        let deadline_ms = u32::try_from((left * 9 / 10).as_millis()).unwrap_or(u32::MAX);
        let request = wire::encode_propose(&self.replica.link.envelope(Kind::Propose, leader), deadline_ms, &batch);
        let response = tokio::select! {
            biased;
            response = self.replica.link.send::<ProposeResponse>(leader, member, request, left) => response,
            () = self.leader_replaced(leader) => return retry_on_new_leader(batch),
        };
        match response {
            Ok(ProposeResponse::Results(results)) if results.len() == batch.len() => {
                let mut again = Vec::new();
                for (queued, result) in batch.into_iter().zip(results) {
                    match result {
                        Ok(reply) => queued.finish(reply),
                        Err(ProposeRefusal::Busy(_) | ProposeRefusal::DiskSpaceLow) if queued.in_doubt => {
                            queued.expire()
                        }
                        Err(ProposeRefusal::DiskSpaceLow) => {
                            queued.pending_reply.finish(Err(ProposeError::DiskSpaceLow))
                        }
                        Err(ProposeRefusal::Busy(ms)) => queued
                            .pending_reply
                            .finish(Err(ProposeError::Busy { retry_after: Duration::from_millis(u64::from(ms)) })),
                        Err(ProposeRefusal::Unknown) => queued.pending_reply.finish(Err(ProposeError::Unknown)),
                        // The leader runs an older version; retrying there would not help.
                        Err(ProposeRefusal::Malformed) => queued.expire(),
                        Err(ProposeRefusal::Unavailable) => {
                            queued.put_back();
                            again.push(queued);
                        }
                    }
                }
                again
            }
            Ok(ProposeResponse::NotLeader) | Err(LinkError::Unreachable(_) | LinkError::Refused(_)) => {
                put_back(&batch);
                batch
            }
            Ok(ProposeResponse::Results(_)) | Err(LinkError::Unknown(_)) => {
                finish_all(batch, &ProposeError::Unknown);
                Vec::new()
            }
        }
    }
}

/// Returns the commands that can be resent to a new leader and fails the others as unknown. A stalled leader would
/// otherwise keep its callers waiting.
fn retry_on_new_leader(batch: Vec<QueuedCommand>) -> Vec<QueuedCommand> {
    let is_repeatable =
        |queued: &QueuedCommand| codec::decode_command(&queued.command).is_ok_and(|command| command.request.is_some());
    let (again, once): (Vec<_>, Vec<_>) = batch.into_iter().partition(is_repeatable);
    finish_all(once, &ProposeError::Unknown);
    again.into_iter().map(|queued| QueuedCommand { in_doubt: true, ..queued }).collect()
}

fn put_back(batch: &[QueuedCommand]) {
    for queued in batch {
        queued.put_back();
    }
}

fn finish_all(batch: Vec<QueuedCommand>, error: &ProposeError) {
    for queued in batch {
        queued.pending_reply.finish(Err(error.clone()));
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn resent_command_whose_credential_has_ended_is_unknown() {
        for in_doubt in [false, true] {
            let ((pending_reply, reply), command) = (PendingReply::issue(), bytes::Bytes::new());
            let queued = QueuedCommand { command, pending_reply, deadline: Duration::ZERO, forwarded: false, in_doubt };
            queued.finish(Reply { outcome: Outcome::CredentialEnded, index: 1, replayed: false });
            assert_eq!(matches!(reply.now_or_never().expect("a result"), Err(ProposeError::Unknown)), in_doubt);
        }
    }
}
