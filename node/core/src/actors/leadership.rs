//! A handle for one Raft term in which this replica is the leader. Workers with external effects propose through it, so
//! they propose nothing after the term ends. The next leader finds the same rows and continues.

use std::time::Duration;

use mpss_cluster::{ProposeError, ReadError, Replica, ReplicaStatus, Role};
use mpss_domain::{CommandEnvelope, Outcome, Refusal, Reply, State};
use tokio::sync::watch;

/// Interval between attempts to record a result while disk space is low.
const SPACE_RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// One term of leadership of this replica. Cheap to clone.
#[derive(Clone)]
pub(crate) struct LeadershipTerm {
    replica: Replica,
    status: watch::Receiver<ReplicaStatus>,
    term: u64,
}

/// An error recording a result. The effect may still be open, in which case it is retried.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RecordError {
    /// This replica is no longer the leader.
    #[error("this replica is no longer the leader")]
    TermEnded,
    /// An operator has quarantined the command.
    #[error("the command is quarantined")]
    Quarantined,
    /// The proposal was rejected, or its outcome is unknown.
    #[error(transparent)]
    Propose(#[from] ProposeError),
    /// The state could not be read after the proposal.
    #[error(transparent)]
    Read(#[from] ReadError),
}

impl LeadershipTerm {
    /// Returns the term of `status` if this replica is the leader in it.
    pub(crate) fn of(replica: &Replica, status: &ReplicaStatus) -> Option<Self> {
        let leads = status.role == Role::Leader;
        leads.then(|| Self { replica: replica.clone(), status: replica.watch(), term: status.term })
    }

    /// Returns `true` while this replica, to its own knowledge, is still the leader in this term.
    pub(crate) fn is_current(&self) -> bool {
        self.is_current_in(&self.status.borrow())
    }

    fn is_current_in(&self, status: &ReplicaStatus) -> bool {
        status.role == Role::Leader && status.term == self.term
    }

    /// Waits until this replica has applied all entries of earlier terms. Returns `false` if the term ends or the
    /// replica stops first.
    pub(crate) async fn catch_up(&self) -> bool {
        let mut changes = self.status.clone();
        loop {
            let ended = async { drop(changes.wait_for(|status| !self.is_current_in(status)).await) };
            tokio::select! {
                biased;
                () = ended => return false,
                read = self.replica.read_linearizable(|_| ()) => match read {
                    Ok(()) => return true,
                    Err(ReadError::Stopped) => return false,
                    // The read has already waited for its timeout, so no backoff is needed.
                    Err(ReadError::Unavailable | ReadError::RecordLost) => {}
                },
            }
        }
    }

    /// Waits while the province is closed after a restore. Returns `false` if the term ends first.
    pub(crate) async fn wait_until_open(&self) -> bool {
        let mut changes = self.status.clone();
        loop {
            if !self.is_current_in(&changes.borrow_and_update()) {
                return false;
            }
            if self.replica.read(State::closed_at).is_none() {
                return true;
            }
            if changes.changed().await.is_err() {
                return false;
            }
        }
    }

    /// Returns the Raft term number.
    pub(crate) const fn term(&self) -> u64 {
        self.term
    }

    /// Proposes a command, which must be idempotent. Waits while there is no disk space for it: after an error the
    /// worker would repeat its external effect, or be restarted.
    pub(crate) async fn record(&self, command: impl Into<CommandEnvelope>) -> Result<Reply, RecordError> {
        let command: CommandEnvelope = command.into();
        while self.is_current() {
            let span = crate::traces::start_commit(&command.command);
            let result = self.replica.propose(command.clone()).await;
            crate::traces::end_commit(span, &result);
            match result {
                Err(ProposeError::DiskSpaceLow) => {}
                Ok(Reply { outcome: Outcome::Refused(Refusal::Quarantined), .. }) => {
                    return Err(RecordError::Quarantined);
                }
                result => return Ok(result?),
            }
            self.replica.clock().sleep(SPACE_RETRY_INTERVAL).await;
        }
        Err(RecordError::TermEnded)
    }

    /// Reads the state once the entry of `reply` has been applied.
    pub(crate) async fn after<R>(&self, reply: &Reply, query: impl FnOnce(&State) -> R) -> Result<R, RecordError> {
        Ok(self.replica.read_at(reply.index, query).await?)
    }
}

impl std::fmt::Debug for LeadershipTerm {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LeadershipTerm").field("term", &self.term).finish_non_exhaustive()
    }
}
