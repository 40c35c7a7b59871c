//! Reads and proposals that need rows evicted to the journal store.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use mpss_domain::cold::{ColdJournal, ColdRef};
use mpss_domain::{CommandEnvelope, Outcome, Reply, Request, State};
use mpss_runtime::Clock;

use super::Replica;
use crate::codec;
use crate::cold::push;
use crate::errors::{MembershipError, ProposeError, ReadError};
use crate::network::wire::Kind;
use crate::replica_status::Role;

impl Replica {
    /// Like [`Self::read`], but first loads any evicted rows of `names`.
    ///
    /// # Errors
    /// [`ReadError::Unavailable`] if this replica's journal store still lacks them at the timeout;
    /// [`ReadError::RecordLost`] if no replica has them.
    pub async fn read_with_cold<R>(&self, names: &[ColdRef], query: impl FnOnce(&State) -> R) -> Result<R, ReadError> {
        let state = {
            let state = self.inner.shared.state.read();
            if !names.iter().any(|name| state.may_be_cold(*name)) {
                return Ok(query(&state));
            }
            Box::new(state.clone())
        };
        Ok(query(&*self.with_cold_rows(&state, names.to_vec()).await?))
    }

    /// Combines [`Self::read_at`] and [`Self::read_with_cold`]. A replica that is catching up may be so far past `index`
    /// that the row has been evicted again.
    ///
    /// # Errors
    /// As for those two methods.
    pub async fn read_at_with_cold<R>(
        &self,
        index: u64,
        name: impl Into<ColdRef>,
        query: impl FnOnce(&State) -> R,
    ) -> Result<R, ReadError> {
        let names = [name.into()];
        self.read_at(index, |_| ()).await?;
        self.read_with_cold(&names, query).await
    }

    /// Combines [`Self::read_linearizable`] and [`Self::read_with_cold`].
    ///
    /// # Errors
    /// As for those two methods.
    pub async fn read_linearizable_with_cold<R>(
        &self,
        name: impl Into<ColdRef>,
        query: impl FnOnce(&State) -> R,
    ) -> Result<R, ReadError> {
        let names = [name.into()];
        self.read_linearizable(|_| ()).await?;
        self.read_with_cold(&names, query).await
    }

    /// Returns a copy of `state`, which must be this replica's, with the evicted rows of `names` loaded.
    ///
    /// # Errors
    /// As for [`Self::read_with_cold`].
    pub fn with_cold_rows<'a>(
        &'a self,
        state: &'a State,
        names: Vec<ColdRef>,
    ) -> BoxFuture<'a, Result<Box<State>, ReadError>> {
        let read = move |state: State, journal: &dyn ColdJournal| state.with_cold_rows(&names, journal).map(Box::new);
        Box::pin(self.inner.cold.read(state, self.deadline(), read))
    }

    /// Recalls the stored reply to `request` and the rows that it refers to, for a caller that uses the reply without
    /// proposing the request again. Afterwards the state includes all writes acknowledged before the call.
    ///
    /// # Errors
    /// [`ReadError`] if there is no leader, the recall fails, or the replica has stopped.
    pub fn recall_response(&self, request: Option<Request>) -> BoxFuture<'_, Result<(), ReadError>> {
        Box::pin(async move {
            let (name, deadline) = (request.map(|request| ColdRef::Request(request.key)), self.deadline());
            let cold = |state: &State| {
                name.filter(|name| state.may_be_cold(*name)).map(|name| (name, Box::new(state.clone())))
            };
            while let Some((name, state)) = self.read_linearizable(cold).await? {
                let proofs = self
                    .inner
                    .cold
                    .read(&state, deadline, move |state, journal| state.proofs_of(name, journal))
                    .await?;
                for waiting in push(&proofs, &self.inner.queue, deadline).map_err(|_| ReadError::Unavailable)? {
                    waiting.await.map_err(|_| ReadError::Unavailable)?;
                }
            }
            Ok(())
        })
    }

    /// Refuses to remove a voter whose journal is more complete than that of at least half of the new `voters`.
    /// Snapshots contain no journal records, so a new replica keeps copying them long after it has caught up with the
    /// log. An unresponsive voter can always be removed.
    pub(crate) async fn check_journal_retained(&self, voters: &BTreeSet<u64>) -> Result<(), MembershipError> {
        let (inner, status) = (&self.inner, self.watch().borrow().clone());
        if status.role != Role::Leader {
            return Ok(());
        }
        let mut missing = BTreeMap::from([(status.node, inner.journal_store.health().missing_bytes)]);
        for (node, member) in status.others() {
            let pending = inner.link.call(node, &member, Kind::JournalGaps, &(), inner.options.election_max);
            missing.extend(pending.await.map(|bytes: u64| (node, bytes)));
        }
        let leaving = missing.iter().filter(|(node, _)| status.voters.contains_key(node) && !voters.contains(node));
        let Some((leaves, fewest)) = leaving.min_by_key(|(_, bytes)| **bytes) else { return Ok(()) };
        let behind: Vec<_> =
            voters.iter().filter(|node| missing.get(node).is_some_and(|bytes| bytes > fewest)).collect();
        if behind.len() * 2 < voters.len() {
            return Ok(());
        }
        Err(MembershipError::Refused(format!(
            "replicas {behind:?} are still copying the journal that replica {leaves} has: wait until \
             mpss_journal_missing_bytes is 0 on them"
        )))
    }

    /// Waits until this replica has the rows that `reply` refers to. A replayed reply carries the original index, so
    /// reading at that index would not wait for the entry that recalled the rows.
    pub(crate) async fn wait_for_reply_rows(&self, reply: Reply) -> Result<Reply, ProposeError> {
        if reply.replayed && self.read(|state| state.refers_to_old_rows(&reply.outcome)) {
            self.read_linearizable(|_| ()).await.map_err(|_| ProposeError::Unknown)?;
        }
        Ok(reply)
    }

    /// Proposes a command after loading the evicted rows that it refers to. Their proofs may become stale before the
    /// command is applied, so this retries until the deadline.
    pub(crate) fn propose_recalling(
        &self,
        command: CommandEnvelope,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<Reply, ProposeError>> {
        Box::pin(async move {
            let (inner, encoded) = (&self.inner, Bytes::from(codec::encode_command(&command)));
            while inner.clock.monotonic() < deadline {
                let state = Box::new(self.view());
                let recalls = inner.cold.recall_for(&state, command.clone(), &inner.queue, deadline).await?;
                drop(state);
                let reply = inner.queue.push(encoded.clone(), deadline, false)?.await?;
                drop(recalls);
                if reply.outcome != Outcome::NotInMemory {
                    return Ok(reply);
                }
                self.read_at(reply.index, |_| ()).await?;
            }
            Err(ProposeError::Unavailable)
        })
    }
}
