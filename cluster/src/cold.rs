//! Cold rows at a replica: reads them from the journal for whoever looks, and puts their proofs in the log before a command
//! that names them. Which rows those are, and whether a proof holds, is for the state to say.

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::cold::{ColdJournal, NotOnDisk, Proof, Recall};
use mpss_domain::{Command, State, Verb};
use mpss_runtime::Clock;

use crate::codec;
use crate::errors::{ProposeError, ReadError};
use crate::history::History;
use crate::pending_reply::Waiting;
use crate::proposer::Queue;
use crate::raft_runtime::NodeScope;

/// Reads a replica's cold rows.
#[derive(Clone)]
pub(crate) struct ColdReader {
    pub(crate) history: History,
    pub(crate) scope: Arc<NodeScope>,
    pub(crate) clock: Arc<dyn Clock>,
}

impl ColdReader {
    /// Runs `read` on a copy of `state`, beside the caller; again whenever the journal has grown, until `deadline`. The journal
    /// is fed a moment after the state, and a gap in it is filled by the other replicas.
    pub(crate) async fn read<R: Send + 'static>(
        &self,
        state: &State,
        deadline: Duration,
        read: impl Fn(State, &dyn ColdJournal) -> Result<R, NotOnDisk> + Clone + Send + 'static,
    ) -> Result<R, ReadError> {
        let mut fed = self.history.watch();
        loop {
            fed.borrow_and_update();
            let (state, history, read) = (state.clone(), self.history.clone(), read.clone());
            let found = self.scope.on_dedicated("cold rows", Box::pin(async move { read(state, &history) })).await;
            if let Ok(found) = found.ok_or(ReadError::Stopped)? {
                return Ok(found);
            }
            tokio::select! {
                biased;
                () = self.clock.sleep_until(deadline) => {
                    tracing::warn!(gaps = ?self.history.gaps(), "{NotOnDisk}");
                    return Err(ReadError::Unavailable);
                }
                changed = fed.changed() => changed.map_err(|_| ReadError::Stopped)?,
            }
        }
    }

    /// Puts in line what has to come before `command`. Dropped early, it is withdrawn.
    pub(crate) async fn recall_for(
        &self,
        state: &State,
        command: Command,
        queue: &Queue,
        deadline: Duration,
    ) -> Result<Vec<Waiting>, ProposeError> {
        let proofs = self.read(state, deadline, move |state, journal| state.proofs_for(&command, journal)).await?;
        push(&proofs, queue, deadline)
    }
}

pub(crate) fn push(proofs: &[Proof], queue: &Queue, deadline: Duration) -> Result<Vec<Waiting>, ProposeError> {
    let push = |proofs: &[Proof]| {
        let command = Command::internal(Verb::Recall(Recall { proofs: proofs.to_vec() }));
        queue.push(codec::encode_command(&command).into(), deadline, false)
    };
    proofs.chunks(Recall::PROOFS_MAX).map(push).collect()
}
