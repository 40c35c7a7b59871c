//! Reports when a replica last received a message from the others.

use std::collections::BTreeMap;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;

use super::Replica;
use crate::contact::{Contact, quorum_silent, silent_since};
use crate::replica_status::Role;

/// Number of election timeouts of silence after which a replica counts as unreachable. A dead leader is replaced within
/// two.
const CONTACT_TIMEOUT_ELECTIONS: u32 = 3;
/// Lower limit of that timeout.
const CONTACT_TIMEOUT_MIN: Duration = Duration::from_millis(2_400);

impl Replica {
    /// Returns the current connectivity to the rest of the group.
    #[must_use]
    pub fn contact(&self) -> Contact {
        let inner = &self.inner;
        let timeout = (inner.options.election_max * CONTACT_TIMEOUT_ELECTIONS).max(CONTACT_TIMEOUT_MIN);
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
        let quorum = quorum_silent(&inner.raft).unwrap_or(has_led);
        let metrics = inner.raft.metrics();
        let seen = metrics.borrow_watched();
        let replicas = seen.heartbeat.iter().flatten().filter(|(node, _)| **node != inner.options.node);
        Contact {
            has_leader: is_alone || quorum <= timeout,
            replicas: replicas.map(|(node, at)| (*node, at.as_ref().map_or(has_led, |at| silent_since(at)))).collect(),
            timeout,
            clock_ahead_ms,
        }
    }
}
