//! Access to cold rows: reads them from the journal store for queries, and proposes their proofs ahead of a command
//! that refers to them. The state determines which rows are needed and verifies the proofs.

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::cold::{ColdJournal, NotOnDisk, Proof, Recall};
use mpss_domain::{Command, CommandEnvelope, State};
use mpss_runtime::Clock;

use crate::codec;
use crate::errors::{ProposeError, ReadError};
use crate::journal::JournalStore;
use crate::pending_reply::ReplyFuture;
use crate::proposer::Queue;
use crate::raft_runtime::NodeScope;

/// Reader of a replica's cold rows.
#[derive(Clone)]
pub(crate) struct ColdReader {
    pub(crate) journal_store: JournalStore,
    pub(crate) scope: Arc<NodeScope>,
    pub(crate) clock: Arc<dyn Clock>,
}

impl ColdReader {
    /// Runs `read` on a copy of `state` on a dedicated thread, and retries whenever the journal store changes, until
    /// `deadline`. The store lags slightly behind the state, and other replicas fill its gaps.
    pub(crate) async fn read<R: Send + 'static>(
        &self,
        state: &State,
        deadline: Duration,
        read: impl Fn(State, &dyn ColdJournal) -> Result<R, NotOnDisk> + Clone + Send + 'static,
    ) -> Result<R, ReadError> {
        let mut changes = self.journal_store.watch();
        loop {
            changes.borrow_and_update();
            let state = state.clone();
            let journal_store = self.journal_store.clone();
            let read = read.clone();
            let found =
                self.scope.on_dedicated("cold rows", Box::pin(async move { read(state, &journal_store) })).await;
            match found.ok_or(ReadError::Stopped)? {
                Ok(found) => return Ok(found),
                Err(NotOnDisk::Lost) => return Err(ReadError::RecordLost),
                Err(NotOnDisk::Missing) => {}
            }
            tokio::select! {
                biased;
                () = self.clock.sleep_until(deadline) => {
                    tracing::warn!(gaps = ?self.journal_store.gaps(), "{}", NotOnDisk::Missing);
                    return Err(ReadError::Unavailable);
                }
                changed = changes.changed() => changed.map_err(|_| ReadError::Stopped)?,
            }
        }
    }

    /// Enqueues the recalls that must precede `command`. Dropping the returned handles withdraws them.
    pub(crate) async fn recall_for(
        &self,
        state: &State,
        command: CommandEnvelope,
        queue: &Queue,
        deadline: Duration,
    ) -> Result<Vec<ReplyFuture>, ProposeError> {
        let proofs = self.read(state, deadline, move |state, journal| state.proofs_for(&command, journal)).await?;
        push(&proofs, queue, deadline)
    }
}

pub(crate) fn push(proofs: &[Proof], queue: &Queue, deadline: Duration) -> Result<Vec<ReplyFuture>, ProposeError> {
    let push = |proofs: &[Proof]| {
        let command = CommandEnvelope::internal(Command::Recall(Recall { proofs: proofs.to_vec() }));
        queue.push(codec::encode_command(&command).into(), deadline, false)
    };
    proofs.chunks(Recall::PROOFS_MAX).map(push).collect()
}
