//! Detects cloned or rolled-back data directories. A replica that starts from a copy of its directory, from an older
//! version of it, or with a truncated log has lost votes or acknowledged entries, yet looks like the original. So each
//! process start draws a random incarnation id, and a replica votes with and follows a peer only after that peer
//! confirms that the incarnation succeeds the one it last saw.
//!
//! ```text
//!  replica 2 ─ incarnation c, after a, b; log ends at entry 90 ─▶ every peer
//!      peer knows b, entry 80              it durably records c; both continue
//!      peer knows x                        another copy of the directory has run since: replica 2 stops
//!      peer knows b, entry 120             acknowledged entries are lost: replica 2 stops
//!      another process is at the address   this directory is the copy: replica 2 stops
//! ```

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use mpss_runtime::{Clock, Disk, Env};
use tokio::sync::{Notify, watch};

use crate::errors::StartError;
use crate::log::store::LogStore;
use crate::network::wire::{IncarnationRequest, IncarnationResponse, Kind};
use crate::replica_status::Role;
use crate::stored::{KnownIncarnation, KnownIncarnations};
use crate::suspect_log::Gate;
use crate::task_context::TaskContext;
use crate::{Member, framed_file};

pub(crate) const FILE: &str = "incarnations";
/// Maximum number of its own incarnations that a replica records. Once the list is full, a peer cannot rule out an id
/// that is not in it.
const INCARNATIONS_MAX: usize = 1_024;
/// Interval at which a replica reports its applied index to its peers.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);
/// Minimum interval at which peers persist that index.
const PERSIST_INTERVAL: Duration = Duration::from_secs(60);
/// Backoff before an announcement is resent to a peer that did not confirm it.
const RETRY_BACKOFF: Duration = Duration::from_millis(250);
/// Time after which a peer that sends requests but cannot be reached is trusted without its confirmation.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(30);

/// This replica's incarnations, and the newest known incarnation of every peer.
pub(crate) struct Incarnations {
    disk: Arc<dyn Disk>,
    clock: Arc<dyn Clock>,
    /// This replica's incarnation ids, newest last; never empty.
    own: Vec<u64>,
    others: tokio::sync::Mutex<PeerIncarnations>,
    /// Peers that have not confirmed this incarnation, with the time at which each was first rejected.
    unconfirmed: watch::Sender<BTreeMap<u64, Option<Duration>>>,
    peer_blocked: Notify,
}

struct PeerIncarnations {
    known: BTreeMap<u64, KnownIncarnation>,
    persisted_at: Duration,
}

/// Checks an announcement against the sender's newest known incarnation and the last entry it is known to have had.
fn check_announcement(
    known: Option<KnownIncarnation>,
    request: &IncarnationRequest,
    acknowledged: u64,
) -> IncarnationResponse {
    let acknowledged = known.map_or(0, |known| known.reached).max(acknowledged);
    match known {
        // Messages of the same incarnation may be reordered.
        Some(known) if known.incarnation == request.incarnation => IncarnationResponse::Known,
        Some(known) if !request.before.contains(&known.incarnation) && request.before.len() + 1 < INCARNATIONS_MAX => {
            IncarnationResponse::OtherCopy
        }
        _ if request.log_end.is_some_and(|end| end < acknowledged) => IncarnationResponse::Shorter { acknowledged },
        _ => IncarnationResponse::Known,
    }
}

impl Incarnations {
    /// Starts a new incarnation. Its id is durable before it is announced.
    pub(crate) async fn open(Env { disk, random, clock, .. }: &Env) -> Result<Self, StartError> {
        let KnownIncarnations { mut own, others } = framed_file::read(disk, FILE).await?.unwrap_or_default();
        let mut number = [0; 8];
        random.fork(FILE).fill(&mut number);
        own.push(u64::from_le_bytes(number));
        own.drain(..own.len().saturating_sub(INCARNATIONS_MAX));
        let others = PeerIncarnations { known: others, persisted_at: Duration::ZERO };
        let incarnations = Self {
            disk: disk.clone(),
            clock: clock.clone(),
            own,
            others: tokio::sync::Mutex::new(others),
            unconfirmed: watch::Sender::default(),
            peer_blocked: Notify::new(),
        };
        let written = incarnations.persist(&*incarnations.others.lock().await).await;
        written.map_err(|source| StartError::Io { context: "noting this start".to_owned(), source })?;
        Ok(incarnations)
    }

    async fn persist(&self, others: &PeerIncarnations) -> io::Result<()> {
        framed_file::write(&self.disk, FILE, &KnownIncarnations { own: self.own.clone(), others: others.known.clone() })
            .await
    }

    /// Rewrites the file if it is damaged or missing, and returns `true` if it was.
    pub(crate) async fn repair(&self) -> io::Result<bool> {
        let others = self.others.lock().await;
        let known = KnownIncarnations { own: self.own.clone(), others: others.known.clone() };
        framed_file::repair_unless(&self.disk, FILE, &known, |found| found.own == self.own).await
    }

    /// Returns the current incarnation id.
    pub(crate) fn current(&self) -> u64 {
        *self.own.last().expect("the list includes this incarnation")
    }

    /// Blocks Raft messages with each of `nodes` until it has confirmed this incarnation.
    pub(crate) fn require_confirmation(&self, nodes: impl Iterator<Item = u64>) {
        self.unconfirmed.send_modify(|unconfirmed| unconfirmed.extend(nodes.map(|node| (node, None))));
    }

    /// Returns `true` if this replica may exchange votes with `node` and follow it.
    pub(crate) fn is_confirmed_by(&self, node: u64) -> bool {
        let Some(blocked_since) = self.unconfirmed.borrow().get(&node).copied() else { return true };
        let now = self.clock.monotonic();
        match blocked_since {
            Some(since) if now.saturating_sub(since) >= CONFIRM_TIMEOUT => {
                tracing::warn!(node, "a peer reaches this replica but is unreachable from it: check the network");
                self.mark_confirmed(node);
                return true;
            }
            Some(_) => {}
            None => self.unconfirmed.send_modify(|unconfirmed| {
                unconfirmed.insert(node, Some(now));
            }),
        }
        self.peer_blocked.notify_one();
        false
    }

    /// Like [`Self::is_confirmed_by`], but waits up to `deadline` for the confirmation.
    pub(crate) async fn wait_confirmed_by(&self, node: u64, deadline: Duration) -> bool {
        if self.is_confirmed_by(node) {
            return true;
        }
        let mut unconfirmed = self.unconfirmed.subscribe();
        tokio::select! {
            biased;
            confirmed = unconfirmed.wait_for(|unconfirmed| !unconfirmed.contains_key(&node)) => confirmed.is_ok(),
            () = self.clock.sleep(deadline) => false,
        }
    }

    fn awaits_confirmation(&self, node: u64) -> bool {
        self.unconfirmed.borrow().contains_key(&node)
    }

    fn mark_confirmed(&self, node: u64) {
        self.unconfirmed.send_if_modified(|unconfirmed| unconfirmed.remove(&node).is_some());
    }

    /// Returns `true` if `incarnation` is the newest known incarnation of `node`.
    pub(crate) async fn knows(&self, node: u64, start: u64) -> bool {
        self.others.lock().await.known.get(&node).is_some_and(|known| known.incarnation == start)
    }

    /// Handles an announcement from `node`, whose log is known to have reached index `acknowledged`. An accepted new
    /// incarnation is durable on return.
    pub(crate) async fn handle_announcement(
        &self,
        node: u64,
        request: &IncarnationRequest,
        acknowledged: u64,
    ) -> io::Result<IncarnationResponse> {
        let mut others = self.others.lock().await;
        let known = others.known.get(&node).copied();
        let response = check_announcement(known, request, acknowledged);
        if response != IncarnationResponse::Known {
            return Ok(response);
        }
        let reached = known.map_or(0, |known| known.reached).max(request.applied);
        others.known.insert(node, KnownIncarnation { incarnation: request.incarnation, reached });
        let is_new = known.is_none_or(|known| known.incarnation != request.incarnation);
        let now = self.clock.monotonic();
        if is_new || now.saturating_sub(others.persisted_at) >= PERSIST_INTERVAL {
            others.persisted_at = now;
            if let Err(error) = self.persist(&others).await {
                // Otherwise a repeated announcement would be confirmed without being durable.
                match known {
                    Some(known) => others.known.insert(node, known),
                    None => others.known.remove(&node),
                };
                return Err(error);
            }
        }
        Ok(response)
    }
}

/// Task that announces this incarnation to the peers, and periodically its applied index.
pub(crate) struct IncarnationAnnouncer {
    pub(crate) replica: TaskContext,
    pub(crate) log: LogStore,
    pub(crate) gate: Arc<Gate>,
    /// The members known at startup.
    pub(crate) members: BTreeMap<u64, Member>,
    /// Index of the last entry in the snapshot loaded at startup.
    pub(crate) snapshot_end: u64,
    pub(crate) rpc_timeout: Duration,
}

impl IncarnationAnnouncer {
    pub(crate) async fn run(self) {
        // Last index reported to each peer.
        let mut reported: BTreeMap<u64, u64> = BTreeMap::new();
        // Last index that is applied and would survive a crash. Peers record it.
        let mut durable = 0;
        let mut checked_at = self.replica.clock.monotonic();
        while self.replica.status.borrow().role != Role::Stopped {
            let now = self.replica.clock.monotonic();
            let (applied, mut members) = self.group();
            if now >= checked_at + REPORT_INTERVAL {
                checked_at = now;
                if applied > durable && self.log.flush().await.is_err() {
                    return;
                }
                durable = applied;
            }
            members.retain(|node, _| reported.get(node).is_none_or(|upto| *upto < durable));
            let announcements = members.iter().map(|(node, member)| self.announce(*node, member, durable));
            let confirmed = join_all(announcements).await;
            reported.extend(
                members.keys().zip(&confirmed).filter(|(_, confirmed)| **confirmed).map(|(node, _)| (*node, durable)),
            );
            tokio::select! {
                biased;
                () = self.replica.link.incarnations.peer_blocked.notified() => {}
                () = self.replica.clock.sleep(if confirmed.contains(&false) { RETRY_BACKOFF } else { REPORT_INTERVAL }) => {}
            }
        }
    }

    /// Returns the applied index and the other members.
    fn group(&self) -> (u64, BTreeMap<u64, Member>) {
        let status = self.replica.status.borrow();
        let known = status.voters.iter().chain(&status.learners).map(|(node, member)| (*node, member.clone()));
        let mut members: BTreeMap<u64, Member> = known.collect();
        if members.is_empty() {
            members.clone_from(&self.members);
        }
        members.remove(&self.replica.link.node);
        (status.applied, members)
    }

    fn announcement(&self, node: u64, applied: u64) -> IncarnationRequest {
        let (start, before) =
            self.replica.link.incarnations.own.split_last().expect("the list includes this incarnation");
        // A peer that has confirmed this incarnation may know of newer entries, and a suspect log may be shorter than
        // it was until the leader repairs it. The log end is not compared in either case.
        let is_compared = self.replica.link.incarnations.awaits_confirmation(node) && !self.gate.is_suspect();
        let end = self.log.last_log_id().map_or(0, |last| last.index).max(self.snapshot_end).max(applied);
        IncarnationRequest {
            incarnation: *start,
            before: before.to_vec(),
            log_end: is_compared.then_some(end),
            applied,
        }
    }

    /// Sends the announcement to one peer. Returns `true` if the peer confirmed it.
    async fn announce(&self, node: u64, member: &Member, applied: u64) -> bool {
        let request = self.announcement(node, applied);
        let reason = match self
            .replica
            .link
            .call::<_, IncarnationResponse>(node, member, Kind::Incarnation, &request, self.rpc_timeout)
            .await
        {
            Ok(IncarnationResponse::Known) => {
                self.replica.link.incarnations.mark_confirmed(node);
                return true;
            }
            Ok(IncarnationResponse::Unreachable) | Err(_) => return false,
            // The peer has been trusted in the meantime, so the entry that it knows of is newer than the announcement.
            Ok(IncarnationResponse::Shorter { .. }) if !self.replica.link.incarnations.awaits_confirmation(node) => {
                return false;
            }
            Ok(IncarnationResponse::OtherCopy) => {
                format!("replica {node} knows an incarnation of another copy of this data directory")
            }
            Ok(IncarnationResponse::Elsewhere) => {
                format!("replica {node} finds another process at this replica's address")
            }
            Ok(IncarnationResponse::Shorter { acknowledged }) => format!(
                "replica {node} knows that it had entry {acknowledged}, and its log ends at {}",
                request.log_end.unwrap_or_default()
            ),
        };
        self.replica.link.fatal.report(format!(
            "replica {} of province {} was started from a copy or has lost a part of its log: {reason}; stop the other copy, \
             or join with an empty data directory and a new number",
            self.replica.link.node,
            self.replica.link.province.code()
        ));
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(before: &[u64], log_end: Option<u64>) -> IncarnationRequest {
        IncarnationRequest { incarnation: 9, before: before.to_vec(), log_end, applied: 0 }
    }

    #[test]
    fn incarnation_must_succeed_known_one_and_keep_its_entries() {
        let known = |incarnation, reached| Some(KnownIncarnation { incarnation, reached });
        for (known, before, end, acknowledged, expected) in [
            (None, &[][..], Some(0), 0, IncarnationResponse::Known),
            (known(2, 80), &[1, 2], Some(80), 0, IncarnationResponse::Known),
            (known(1, 80), &[1, 2], Some(90), 90, IncarnationResponse::Known),
            (known(3, 80), &[1, 2], Some(90), 0, IncarnationResponse::OtherCopy),
            (known(2, 80), &[1, 2], Some(79), 0, IncarnationResponse::Shorter { acknowledged: 80 }),
            (known(2, 80), &[1, 2], Some(85), 86, IncarnationResponse::Shorter { acknowledged: 86 }),
            (known(2, 80), &[1, 2], None, 86, IncarnationResponse::Known),
            (known(9, 80), &[1, 2], Some(70), 80, IncarnationResponse::Known),
            (known(7, 80), &[1; INCARNATIONS_MAX - 1], Some(80), 0, IncarnationResponse::Known),
        ] {
            assert_eq!(
                check_announcement(known, &request(before, end), acknowledged),
                expected,
                "{known:?} {before:?} {end:?} {acknowledged}"
            );
        }
    }
}
