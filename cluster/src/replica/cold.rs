//! Reads and proposals that need rows which were evicted to the journal.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use mpss_domain::cold::{ColdJournal, Name};
use mpss_domain::{Command, Outcome, Reply, Request, State};
use mpss_runtime::Clock;

use super::Replica;
use crate::codec;
use crate::cold::push;
use crate::errors::{MembershipError, ProposeError, ReadError};
use crate::network::wire::Kind;
use crate::replica_status::Role;

impl Replica {
    /// As [`Self::read`], of a state that has all there is of `names`, however old.
    ///
    /// # Errors
    /// [`ReadError::Unavailable`] while this replica's journal lacks them.
    pub async fn read_about<R>(&self, names: &[Name], look: impl FnOnce(&State) -> R) -> Result<R, ReadError> {
        let state = {
            let state = self.inner.shared.state.read();
            if !names.iter().any(|name| state.may_be_cold(*name)) {
                return Ok(look(&state));
            }
            Box::new(state.clone())
        };
        Ok(look(&*self.with_cold_rows(&state, names.to_vec()).await?))
    }

    /// As [`Self::read_at`] and [`Self::read_about`]: a replica that catches up may be so far past `index` that the row has left again.
    ///
    /// # Errors
    /// Those of both.
    pub async fn read_at_about<R>(
        &self,
        index: u64,
        name: impl Into<Name>,
        look: impl FnOnce(&State) -> R,
    ) -> Result<R, ReadError> {
        let names = [name.into()];
        self.read_at(index, |_| ()).await?;
        self.read_about(&names, look).await
    }

    /// As [`Self::read_linearizable`] and [`Self::read_about`].
    ///
    /// # Errors
    /// Those of both.
    pub async fn read_linearizable_about<R>(
        &self,
        name: impl Into<Name>,
        look: impl FnOnce(&State) -> R,
    ) -> Result<R, ReadError> {
        let names = [name.into()];
        self.read_linearizable(|_| ()).await?;
        self.read_about(&names, look).await
    }

    /// A copy of `state`, which is this replica's, that has all there is of `names`.
    ///
    /// # Errors
    /// As [`Self::read_about`].
    pub fn with_cold_rows<'a>(
        &'a self,
        state: &'a State,
        names: Vec<Name>,
    ) -> BoxFuture<'a, Result<Box<State>, ReadError>> {
        let read = move |state: State, journal: &dyn ColdJournal| state.with_cold_rows(&names, journal).map(Box::new);
        Box::pin(self.inner.cold.read(state, self.deadline(), read))
    }

    /// Brings back the first answer to a request and what it names, for whoever goes on from that answer without proposing the
    /// request again. The state holds everything acknowledged before afterwards.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn recall_answer(&self, request: Option<Request>) -> BoxFuture<'_, Result<(), ReadError>> {
        Box::pin(async move {
            let (name, deadline) = (request.map(|request| Name::Request(request.key)), self.deadline());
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

    /// Refuses to let a replica go that has more of the journal than most of the new `voters`: a snapshot has no cold rows, and a
    /// new replica copies them for long after it has caught up with the log. One that does not answer can always go.
    pub(crate) async fn check_journal_stays(&self, voters: &BTreeSet<u64>) -> Result<(), MembershipError> {
        let (inner, status) = (&self.inner, self.watch().borrow().clone());
        if status.role != Role::Leader || self.read(State::cold_until).is_none() {
            return Ok(());
        }
        let mut missing = BTreeMap::from([(status.node, inner.history.missing_entries())]);
        for (node, member) in status.others() {
            let asked = inner.link.ask(node, &member, Kind::HistoryGaps, &(), inner.options.election_max);
            missing.extend(asked.await.map(|entries: u64| (node, entries)));
        }
        let leaving = missing.iter().filter(|(node, _)| status.voters.contains_key(node) && !voters.contains(node));
        let Some((leaves, fewest)) = leaving.min_by_key(|(_, entries)| **entries) else { return Ok(()) };
        let behind: Vec<_> =
            voters.iter().filter(|node| missing.get(node).is_some_and(|entries| entries > fewest)).collect();
        if behind.len() * 2 < voters.len() {
            return Ok(());
        }
        Err(MembershipError::Refused(format!(
            "replicas {behind:?} are still copying the journal that replica {leaves} has: wait until \
             mpss_history_missing_entries is 0 on them"
        )))
    }

    /// Waits until this replica has the rows that a reply names. A repeated answer has the index of the first, so reading at
    /// that index would not wait for the entry that brought them back.
    pub(crate) async fn with_its_rows(&self, reply: Reply) -> Result<Reply, ProposeError> {
        if reply.replayed && self.read(|state| state.names_old_rows(&reply.outcome)) {
            self.read_linearizable(|_| ()).await.map_err(|_| ProposeError::Unknown)?;
        }
        Ok(reply)
    }

    /// Proposes a command behind the rows that it names. A proof may be overtaken, so it goes on until the deadline.
    pub(crate) fn propose_recalling(
        &self,
        command: Command,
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
