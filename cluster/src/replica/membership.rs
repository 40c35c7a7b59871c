//! Membership changes and leadership transfer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use mpss_domain::{State, StateVersion};
use mpss_runtime::Clock;
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError};

use super::{RETRY_BACKOFF, Replica};
use crate::disk_space::SpaceLevel;
use crate::errors::MembershipError;
use crate::member::Member;
use crate::network::link::LinkError;
use crate::network::wire::Kind;
use crate::replica_status::{ReplicaStatus, Role};
use crate::types::Types;
use crate::{joint_config, versions};

/// Timeout for a new replica to respond, and the time for which its addition waits for it to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for a replica to respond before a change that depends on it.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// The reason why the group cannot depend on a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
enum Impairment {
    #[error("does not respond: start it")]
    Unreachable,
    #[error("is {0} log entries behind: wait until it has caught up")]
    Behind(u64),
    #[error("is still receiving a snapshot: wait until it has caught up")]
    ReceivingSnapshot,
    #[error("is low on disk space: free some")]
    DiskSpaceLow,
}

impl Replica {
    /// Returns a node id that is higher than those of all members and was never used by a replica known here.
    #[must_use]
    pub fn unused_number(&self) -> u64 {
        let status = self.inner.status.borrow();
        let mut number = status.voters.keys().chain(status.learners.keys()).max().map_or(1, |highest| highest + 1);
        while self.inner.link.disks.of(number) != 0 {
            number += 1;
        }
        number
    }

    /// Adds a learner and waits until it has caught up, or for ten seconds if it is catching up. Leader only.
    ///
    /// # Errors
    /// [`MembershipError::Refused`] if the learner does not execute the active state version, or is a member with
    /// other addresses;
    /// [`MembershipError::NotLeader`] on another replica; [`MembershipError::Unknown`] on timeout, or if the learner
    /// has received nothing.
    pub fn add_learner(&self, node: u64, member: Member) -> BoxFuture<'_, Result<(), MembershipError>> {
        Box::pin(async move {
            let inner = &self.inner;
            // Held until the learner is added, so that the state version is not raised without its consent.
            let _changing = inner.peer_versions.changing.lock().await;
            self.check_versions_of(node, &member).await?;
            self.check_same_addresses(node, &member)?;
            self.complete_interrupted_change().await?;
            let added = self.change(inner.raft.add_learner(node, member, false)).await?;
            let deadline = inner.clock.monotonic() + CATCH_UP_TIMEOUT;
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
                    () = inner.clock.sleep_until(deadline) => break,
                }
            }
            let has_entries = status.borrow().replicated.get(&node).is_some_and(|index| *index > 0);
            if has_entries || inner.transfers.to(node).is_some() { Ok(()) } else { Err(MembershipError::Unknown) }
        })
    }

    /// Refuses new addresses for a member, which Raft would ignore.
    fn check_same_addresses(&self, node: u64, member: &Member) -> Result<(), MembershipError> {
        let status = self.inner.status.borrow();
        match status.member(node).filter(|known| status.role == Role::Leader && *known != member) {
            Some(Member { raft_address, http_url }) => Err(MembershipError::Refused(format!(
                "replica {node} is a member at {raft_address} and {http_url}, and its addresses cannot change: add the \
                 node under a new number, or first remove the replica"
            ))),
            None => Ok(()),
        }
    }

    /// Checks that a replica to be added executes the active state version.
    async fn check_versions_of(&self, node: u64, member: &Member) -> Result<(), MembershipError> {
        let inner = &self.inner;
        {
            let status = inner.status.borrow();
            if status.role != Role::Leader || status.member(node).is_some() {
                // A non-leader refuses the change later; an existing member needs no check.
                return Ok(());
            }
        }
        // Linearizable read: a version upgrade may be committed but not yet applied here.
        let active = match self.read_linearizable(State::version).await {
            Ok(version) => version,
            Err(_) => return Err(MembershipError::NotLeader(None)),
        };
        let deadline = inner.clock.monotonic() + CATCH_UP_TIMEOUT;
        let offered = loop {
            let left = deadline.saturating_sub(inner.clock.monotonic());
            match versions::query(&inner.link, node, member, inner.peer_versions.all(), left).await {
                Ok(range) => break Some(range),
                Err(LinkError::Refused(_)) => break None,
                // The replica may still be starting. The first version needs no confirmation.
                Err(_) if active > StateVersion::FIRST && inner.clock.monotonic() + RETRY_BACKOFF < deadline => {
                    inner.clock.sleep(RETRY_BACKOFF).await;
                }
                Err(_) => break None,
            }
        };
        versions::refusal_reason(node, offered, active).map_or(Ok(()), |reason| Err(MembershipError::Refused(reason)))
    }

    /// Replaces the set of voters. Each must already be a voter or a learner. Leader only.
    ///
    /// # Errors
    /// [`MembershipError::Refused`] if `previous` is given and the voters have changed since, for an unknown replica, if
    /// the group would depend on one that is unreachable, far behind or low on disk space, if removing a healthy voter
    /// leaves two, or if a leaving voter has a more complete journal than at least half of the new voters;
    /// [`MembershipError::NotLeader`] on another replica; [`MembershipError::Unknown`] on timeout.
    pub fn change_voters(
        &self,
        voters: Vec<u64>,
        previous: Option<Vec<u64>>,
    ) -> BoxFuture<'_, Result<(), MembershipError>> {
        Box::pin(async move {
            let voters: BTreeSet<u64> = voters.into_iter().collect();
            let _changing = self.inner.peer_versions.changing.lock().await;
            if let Some(previous) = previous {
                self.check_voters_unchanged(&previous.into_iter().collect(), &voters)?;
            }
            self.check_journal_retained(&voters).await?;
            self.check_voters_available(&voters).await?;
            self.change(self.inner.raft.change_membership(voters, false)).await.map(|_| ())
        })
    }

    /// Refuses a change that would undo another one, which was made after the caller had read the voters.
    fn check_voters_unchanged(&self, previous: &BTreeSet<u64>, voters: &BTreeSet<u64>) -> Result<(), MembershipError> {
        let metrics = self.inner.raft.metrics();
        let current: BTreeSet<u64> = metrics.borrow_watched().membership_config.membership().voter_ids().collect();
        if self.inner.status.borrow().role != Role::Leader || current == *previous || current == *voters {
            return Ok(());
        }
        Err(MembershipError::Refused(format!("the voters have changed to {current:?} meanwhile: repeat the command")))
    }

    /// Refuses `voters` that lack a healthy majority, promote an impaired learner, or keep an unreachable voter in place
    /// of a healthy one. A change takes effect when it is appended, and only the new majority can undo it.
    async fn check_voters_available(&self, voters: &BTreeSet<u64>) -> Result<(), MembershipError> {
        let status = self.inner.status.borrow().clone();
        if status.role != Role::Leader {
            return Ok(());
        }
        let nodes: BTreeSet<u64> = status.voters.keys().chain(voters).copied().collect();
        let probes = join_all(nodes.iter().map(|node| self.impairment_of(*node))).await;
        let impaired: BTreeMap<u64, Impairment> =
            nodes.into_iter().zip(probes).filter_map(|(node, found)| Some((node, found?))).collect();
        let has_majority = voters.iter().filter(|node| !impaired.contains_key(node)).count() * 2 > voters.len();
        let removes_healthy = status.voters.keys().any(|node| !voters.contains(node) && !impaired.contains_key(node));
        let mut reasons = Vec::new();
        for (node, impairment) in impaired {
            let is_promoted = !status.voters.contains_key(&node);
            let displaces_healthy = removes_healthy && impairment == Impairment::Unreachable;
            if voters.contains(&node) && (!has_majority || is_promoted || displaces_healthy) {
                reasons.push(format!("replica {node} {impairment}, or leave it out of the voters"));
            }
        }
        // A probe cannot show that a replica will survive the change, and two voters tolerate no failure.
        if reasons.is_empty() && removes_healthy && voters.len() == 2 && status.voters.len() > 2 {
            reasons.push("two voters tolerate no failure: name a third, or first stop those that leave".to_owned());
        }
        if reasons.is_empty() { Ok(()) } else { Err(MembershipError::Refused(reasons.join("; "))) }
    }

    /// Probes `node` if it is another member. Heartbeats would not reveal a replica that died a moment ago.
    async fn impairment_of(&self, node: u64) -> Option<Impairment> {
        let inner = &self.inner;
        let member = inner.status.borrow().others().remove(&node)?;
        let probe = inner.link.call::<_, SpaceLevel>(node, &member, Kind::Probe, &(), PROBE_TIMEOUT);
        let Ok(space) = probe.await else { return Some(Impairment::Unreachable) };
        if space > inner.disk_guard.own_level() {
            return Some(Impairment::DiskSpaceLow);
        }
        // One entry can be large, so a replica that lacks few may still lack the whole state.
        if inner.transfers.to(node).is_some() {
            return Some(Impairment::ReceivingSnapshot);
        }
        let lag = inner.status.borrow().lag_of(node)?;
        (lag > ReplicaStatus::LAG_MAX).then_some(Impairment::Behind(lag))
    }

    /// Removes a learner, or does nothing if `node` is not a member. Leader only.
    ///
    /// # Errors
    /// [`MembershipError::Refused`] if `node` is a voter; [`MembershipError::NotLeader`] on another replica;
    /// [`MembershipError::Unknown`] on timeout.
    pub fn remove_learner(&self, node: u64) -> BoxFuture<'_, Result<(), MembershipError>> {
        Box::pin(async move {
            let _changing = self.inner.peer_versions.changing.lock().await;
            self.complete_interrupted_change().await?;
            {
                let status = self.inner.status.borrow();
                if status.role == Role::Leader && status.voters.contains_key(&node) {
                    return Err(MembershipError::Refused(format!(
                        "replica {node} is a voter: remove it from the voters first"
                    )));
                }
            }
            let removed = ChangeMembers::RemoveNodes(BTreeSet::from([node]));
            self.change(self.inner.raft.change_membership(removed, false)).await.map(|_| ())
        })
    }

    /// Returns the new voters while a change of voters is in the joint configuration. The group then needs a majority of
    /// the old voters and one of the new, and [`ReplicaStatus::voters`] lists both.
    #[must_use]
    pub fn pending_voters(&self) -> Option<BTreeSet<u64>> {
        joint_config::pending_voters(&self.inner.raft)
    }

    /// Completes an interrupted change of voters, in case [`joint_config::ChangeCompleter`] has not yet done so.
    async fn complete_interrupted_change(&self) -> Result<(), MembershipError> {
        let Some(target) = self.pending_voters() else { return Ok(()) };
        self.change(self.inner.raft.change_membership(target, false)).await.map(|_| ())
    }

    async fn change(
        &self,
        change: impl Future<
            Output = Result<openraft::raft::ClientWriteResponse<Types>, RaftError<Types, ClientWriteError<Types>>>,
        >,
    ) -> Result<u64, MembershipError> {
        let deadline = self.inner.clock.sleep(self.inner.options.propose_timeout * 2);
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

    /// Transfers leadership to voter `to`, for example before a planned stop. Leader only.
    ///
    /// # Errors
    /// [`MembershipError::Refused`] if `to` is not a voter, or is unreachable, far behind or low on disk space;
    /// [`MembershipError::NotLeader`] on another replica; [`MembershipError::Unknown`] on timeout.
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
            if let Some(impairment) = self.impairment_of(to).await {
                return Err(MembershipError::Refused(format!("replica {to} {impairment}, or choose another voter")));
            }
            inner.raft.trigger().transfer_leader(to).await.map_err(|_| MembershipError::Unknown)?;
            let deadline = inner.clock.monotonic() + inner.options.propose_timeout;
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
