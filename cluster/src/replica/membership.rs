//! Changes of the group: who is in it, who votes, who leads.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::BoxFuture;
use mpss_domain::{State, StateVersion};
use mpss_runtime::Clock;
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError};

use super::{RETRY_PAUSE, Replica};
use crate::errors::MembershipError;
use crate::member::Member;
use crate::network::link::LinkError;
use crate::replica_status::Role;
use crate::types::Types;
use crate::versions;

/// Time for a new replica to catch up.
const CATCH_UP_DEADLINE: Duration = Duration::from_secs(10);

impl Replica {
    /// A number above those of all members that no replica met here has had.
    #[must_use]
    pub fn unused_number(&self) -> u64 {
        let status = self.inner.status.borrow();
        let mut number = status.voters.keys().chain(status.learners.keys()).max().map_or(1, |highest| highest + 1);
        while self.inner.link.disks.of(number) != 0 {
            number += 1;
        }
        number
    }

    /// Adds a replica without a vote and waits until it has caught up. Leader only. One that does not
    /// execute the state version in force is refused.
    ///
    /// # Errors
    /// See [`MembershipError`].
    pub fn add_learner(&self, node: u64, member: Member) -> BoxFuture<'_, Result<(), MembershipError>> {
        Box::pin(async move {
            let inner = &self.inner;
            // Until it is there, so that nothing is raised that it was not asked about.
            let _changing = inner.heard.changing.lock().await;
            self.check_versions_of(node, &member).await?;
            self.end_interrupted_change().await?;
            let added = self.change(inner.raft.add_learner(node, member, false)).await?;
            let deadline = inner.clock.monotonic() + CATCH_UP_DEADLINE;
            let mut status = inner.status.clone();
            loop {
                {
                    let seen = status.borrow_and_update();
                    if seen.role != Role::Leader {
                        return Err(MembershipError::Unknown);
                    }
                    if seen.replicated.get(&node).is_some_and(|index| *index >= added) {
                        return Ok(());
                    }
                }
                tokio::select! {
                    biased;
                    changed = status.changed() => if changed.is_err() {
                        return Err(MembershipError::Unknown);
                    },
                    () = inner.clock.sleep_until(deadline) => return Err(MembershipError::Unknown),
                }
            }
        })
    }

    /// Does a replica that is to be added execute the version in force?
    async fn check_versions_of(&self, node: u64, member: &Member) -> Result<(), MembershipError> {
        let inner = &self.inner;
        {
            let status = inner.status.borrow();
            if status.role != Role::Leader || status.member(node).is_some() {
                // Whoever leads is asked, or it is one of us already.
                return Ok(());
            }
        }
        // Confirmed: an entry that raises may be committed and not be applied here yet.
        let in_force = match self.read_linearizable(State::version).await {
            Ok(version) => version,
            Err(_) => return Err(MembershipError::NotLeader(None)),
        };
        let deadline = inner.clock.monotonic() + CATCH_UP_DEADLINE;
        let offered = loop {
            let left = deadline.saturating_sub(inner.clock.monotonic());
            match versions::ask(&inner.link, node, member, inner.heard.all(), left).await {
                Ok(range) => break Some(range),
                Err(LinkError::Refused(_)) => break None,
                // It may be starting. Of the first version nothing has to be known.
                Err(_) if in_force > StateVersion::FIRST && inner.clock.monotonic() + RETRY_PAUSE < deadline => {
                    inner.clock.sleep(RETRY_PAUSE).await;
                }
                Err(_) => break None,
            }
        };
        versions::why_not(node, offered, in_force).map_or(Ok(()), |why| Err(MembershipError::Refused(why)))
    }

    /// Makes exactly these replicas the voters; each must be a voter or a learner already. Leader only. Refused while those
    /// that leave have more of the journal than most of those that stay.
    ///
    /// # Errors
    /// See [`MembershipError`].
    pub fn change_voters(&self, voters: Vec<u64>) -> BoxFuture<'_, Result<(), MembershipError>> {
        Box::pin(async move {
            let voters: BTreeSet<u64> = voters.into_iter().collect();
            let _changing = self.inner.heard.changing.lock().await;
            self.check_journal_stays(&voters).await?;
            self.change(self.inner.raft.change_membership(voters, false)).await.map(|_| ())
        })
    }

    /// Takes a replica without a vote out of the group; nothing happens when it is not in it. Leader
    /// only.
    ///
    /// # Errors
    /// See [`MembershipError`]; refused for one that votes.
    pub fn remove_learner(&self, node: u64) -> BoxFuture<'_, Result<(), MembershipError>> {
        Box::pin(async move {
            let _changing = self.inner.heard.changing.lock().await;
            self.end_interrupted_change().await?;
            {
                let status = self.inner.status.borrow();
                if status.role == Role::Leader && status.voters.contains_key(&node) {
                    return Err(MembershipError::Refused(format!(
                        "replica {node} votes: say first who votes without it"
                    )));
                }
            }
            let removed = ChangeMembers::RemoveNodes(BTreeSet::from([node]));
            self.change(self.inner.raft.change_membership(removed, false)).await.map(|_| ())
        })
    }

    /// Ends a change of voters that was begun and not ended, because its leader died in the middle or
    /// gave up waiting, as it was meant: those who lost their vote leave the group. Adding a learner
    /// would end it, too, and keep them for ever.
    async fn end_interrupted_change(&self) -> Result<(), MembershipError> {
        let meant = {
            let metrics = self.inner.raft.metrics();
            let metrics = metrics.borrow_watched();
            match metrics.membership_config.membership().get_joint_config().as_slice() {
                [_, .., meant] => meant.clone(),
                _ => return Ok(()),
            }
        };
        self.change(self.inner.raft.change_membership(meant, false)).await.map(|_| ())
    }

    async fn change(
        &self,
        change: impl Future<
            Output = Result<openraft::raft::ClientWriteResponse<Types>, RaftError<Types, ClientWriteError<Types>>>,
        >,
    ) -> Result<u64, MembershipError> {
        let deadline = self.inner.clock.sleep(self.inner.options.propose_deadline * 2);
        let changed = tokio::select! {
            biased;
            changed = change => changed,
            () = deadline => return Err(MembershipError::Unknown),
        };
        match changed {
            Ok(response) => Ok(response.log_id.index),
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(forward))) => {
                Err(MembershipError::NotLeader(forward.leader_node))
            }
            Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(refused))) => {
                Err(MembershipError::Refused(refused.to_string()))
            }
            Err(RaftError::APIError(_) | RaftError::Fatal(_)) => Err(MembershipError::Unknown),
        }
    }

    /// Hands leadership to another voter, for a planned stop. Leader only.
    ///
    /// # Errors
    /// See [`MembershipError`].
    pub fn transfer_leadership(&self, to: u64) -> BoxFuture<'_, Result<(), MembershipError>> {
        Box::pin(async move {
            let inner = &self.inner;
            let mut status = inner.status.clone();
            {
                let seen = status.borrow_and_update();
                if seen.role != Role::Leader {
                    let leader = seen.leader.and_then(|node| seen.member(node).cloned());
                    return Err(MembershipError::NotLeader(leader));
                }
                if !seen.voters.contains_key(&to) {
                    return Err(MembershipError::Refused(format!("replica {to} has no vote")));
                }
            }
            if to == inner.options.node {
                return Ok(());
            }
            inner.raft.trigger().transfer_leader(to).await.map_err(|_| MembershipError::Unknown)?;
            let deadline = inner.clock.monotonic() + inner.options.propose_deadline;
            loop {
                if status.borrow_and_update().leader == Some(to) {
                    return Ok(());
                }
                tokio::select! {
                    biased;
                    changed = status.changed() => if changed.is_err() {
                        return Err(MembershipError::Unknown);
                    },
                    () = inner.clock.sleep_until(deadline) => return Err(MembershipError::Unknown),
                }
            }
        })
    }
}
