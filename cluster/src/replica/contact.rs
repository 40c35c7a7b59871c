//! Reports when a replica last received a message from the others.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::BoxFuture;
use mpss_runtime::Clock;
use openraft::async_runtime::WatchReceiver;

use super::{RETRY_BACKOFF, Replica};
use crate::contact::{Contact, Readiness, quorum_silent, silent_since};
use crate::replica_status::Role;

/// Number of election timeouts of silence after which a replica counts as unreachable. A dead leader is replaced within
/// two.
const CONTACT_TIMEOUT_ELECTIONS: u32 = 3;
/// Lower limit of that timeout.
const CONTACT_TIMEOUT_MIN: Duration = Duration::from_millis(2_400);
/// Timeout of [`Replica::readiness`] on fast links; the next constant is the time for which its result is reused.
const READINESS_TIMEOUT: Duration = Duration::from_secs(1);
const READINESS_LIFETIME: Duration = Duration::from_millis(100);

impl Replica {
    /// Checks that the leader gets a response from a quorum within its lease, and that this replica keeps up with
    /// the log. Receiving heartbeats proves neither. Concurrent callers share one check.
    pub fn readiness(&self) -> BoxFuture<'_, Readiness> {
        Box::pin(async move {
            let inner = &self.inner;
            let called_at = inner.clock.monotonic();
            let mut last = inner.last_readiness.lock().await;
            let (valid_until, previous) = *last;
            if called_at < valid_until {
                return previous;
            }
            let deadline = inner.clock.monotonic() + inner.link.raft_clock.request_timeout(READINESS_TIMEOUT);
            let readiness = loop {
                match self.read_index(deadline).await {
                    Ok(Some(index)) if self.keeps_up(index, deadline).await => break Readiness::Ready,
                    Ok(Some(_)) => break Readiness::CatchingUp,
                    Ok(None) if inner.clock.monotonic() < deadline => inner.clock.sleep(RETRY_BACKOFF).await,
                    Ok(None) | Err(_) => break Readiness::NoQuorum,
                }
            };
            *last = (inner.clock.monotonic() + READINESS_LIFETIME, readiness);
            readiness
        })
    }

    /// Returns `true` if, by `deadline`, this replica has applied entry `index` and ended its current write of the log.
    async fn keeps_up(&self, index: u64, deadline: Duration) -> bool {
        let inner = &self.inner;
        // If an overload delays all replicas, a load balancer must still have one to send requests to.
        let is_leader = inner.status.borrow().role == Role::Leader;
        if !is_leader && self.wait_applied(index, deadline).await.is_err() {
            return false;
        }
        // A follower applies entries that it has not synced, so only the writer shows that its disk hangs.
        tokio::select! {
            biased;
            () = inner.log.ping() => true,
            () = inner.clock.sleep_until(deadline) => false,
        }
    }

    /// Waits until the Raft core has processed a message, which needs no other replica. Returns `false` if it has
    /// stopped, and never returns if it hangs.
    pub fn is_responsive(&self) -> BoxFuture<'_, bool> {
        Box::pin(async move { self.inner.raft.is_initialized().await.is_ok() })
    }

    /// Returns the current connectivity to the rest of the group.
    #[must_use]
    pub fn contact(&self) -> Contact {
        let inner = &self.inner;
        let raft_clock = &inner.link.raft_clock;
        let election_max = inner.options.election_max * raft_clock.stretch();
        let timeout = (election_max * CONTACT_TIMEOUT_ELECTIONS).max(CONTACT_TIMEOUT_MIN);
        let clock_ahead_ms = inner.clock.ahead_ms();
        let (role, has_leader, is_alone) = {
            let status = inner.status.borrow();
            (status.role, status.leader.is_some(), status.voters.len() == 1)
        };
        if role != Role::Leader {
            let silent = inner.leader_contact.silent(inner.clock.as_ref());
            let is_led = role != Role::Stopped && has_leader && silent.is_some_and(|silent| silent <= timeout);
            return Contact { has_leader: is_led, replicas: BTreeMap::new(), timeout, clock_ahead_ms };
        }
        // A newly elected leader has not received any acknowledgement yet.
        let has_led = inner.leader_contact.has_led(inner.clock.as_ref());
        let quorum = quorum_silent(&inner.raft, raft_clock).unwrap_or(has_led);
        let metrics = inner.raft.metrics();
        let seen = metrics.borrow_watched();
        let replicas = seen.heartbeat.iter().flatten().filter(|(node, _)| **node != inner.options.node);
        Contact {
            has_leader: is_alone || quorum <= timeout,
            replicas: replicas
                .map(|(node, at)| (*node, at.as_ref().map_or(has_led, |at| silent_since(at, raft_clock))))
                .collect(),
            timeout,
            clock_ahead_ms,
        }
    }
}
