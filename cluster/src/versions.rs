//! Rolling upgrades: tracks the state versions that the replicas can execute, and raises the active version.
//!
//! ```text
//!  leader ─ version request ─▶ every voter and learner          repeated in every round
//!         ◀─ 1 to 2 ──────────
//!         └─ all support a newer version than the active one ─▶ RaiseVersion in the log
//! ```
//!
//! Only a round in which every replica responded counts, because a replica that is down may return with an older
//! binary. A replica that is downgraded between its response and the entry stops at that entry; it never continues with
//! rules that differ from the group's.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use mpss_domain::{Command, CommandEnvelope, State, StateVersion, VersionRange, command};
use mpss_runtime::Clock;
use tokio::sync::watch;

use crate::machine::Shared;
use crate::network::link::{Link, LinkError};
use crate::network::wire::{Kind, VersionsRequest, VersionsResponse};
use crate::proposer::Queue;
use crate::replica_status::Role;
use crate::supported_versions::SupportedVersions;
use crate::task_context::TaskContext;
use crate::{Member, codec};

/// Interval at which the leader polls versions while an upgrade is possible.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Number of rounds skipped when no upgrade is possible and polling only serves status output.
const SKIPPED_ROUNDS: u32 = 9;

/// State versions of a group, as known to one replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Versions {
    /// The active version of this replica's state.
    pub active: StateVersion,
    /// The last reported version range of each replica. The leader collects them and passes them to the others.
    pub supported: BTreeMap<u64, VersionRange>,
}

/// Versions that other replicas last reported, for status output.
pub(crate) struct PeerVersions {
    node: u64,
    supported_versions: SupportedVersions,
    others: watch::Sender<BTreeMap<u64, VersionRange>>,
    /// Held while the leader polls the replicas' versions and raises the active one, and during a membership change.
    /// Otherwise a replica could join after the poll without supporting the raised version.
    pub(crate) changing: tokio::sync::Mutex<()>,
}

impl PeerVersions {
    pub(crate) fn new(node: u64, supported_versions: SupportedVersions) -> Arc<Self> {
        Arc::new(Self {
            node,
            supported_versions,
            others: watch::Sender::default(),
            changing: tokio::sync::Mutex::new(()),
        })
    }

    /// Returns the known version ranges, including this replica's.
    pub(crate) fn all(&self) -> BTreeMap<u64, VersionRange> {
        let mut all = self.others.borrow().clone();
        all.insert(self.node, self.supported_versions.range);
        all
    }

    fn replace(&self, ranges: BTreeMap<u64, VersionRange>) {
        self.others.send_replace(ranges);
    }

    /// Returns a receiver of the other replicas' version ranges.
    pub(crate) fn watch(&self) -> watch::Receiver<BTreeMap<u64, VersionRange>> {
        self.others.subscribe()
    }

    /// Stores the ranges that the leader sent and responds with this replica's.
    pub(crate) fn handle_request(&self, request: VersionsRequest) -> VersionsResponse {
        self.replace(request.known);
        VersionsResponse { supported_versions: self.supported_versions.range }
    }
}

/// Queries one replica for its version range.
///
/// # Errors
/// [`LinkError`] if the request fails.
pub(crate) async fn query(
    link: &Arc<Link>,
    node: u64,
    member: &Member,
    known: BTreeMap<u64, VersionRange>,
    deadline: Duration,
) -> Result<VersionRange, LinkError> {
    let request = VersionsRequest { known };
    Ok(link.call::<_, VersionsResponse>(node, member, Kind::Versions, &request, deadline).await?.supported_versions)
}

/// Leader task that polls the replicas' version ranges and raises the active version.
#[derive(Clone)]
pub(crate) struct VersionRaiser {
    pub(crate) replica: TaskContext,
    pub(crate) shared: Arc<Shared>,
    pub(crate) queue: Arc<Queue>,
    pub(crate) peer_versions: Arc<PeerVersions>,
    pub(crate) rpc_timeout: Duration,
    pub(crate) propose_timeout: Duration,
}

impl VersionRaiser {
    pub(crate) async fn run(self) {
        // A new leader skips no round.
        let mut rounds_to_skip = 0;
        loop {
            self.replica.clock.sleep(POLL_INTERVAL).await;
            match self.replica.status.borrow().role {
                Role::Leader => {}
                Role::Stopped => return,
                Role::Follower | Role::Candidate | Role::Learner => {
                    rounds_to_skip = 0;
                    continue;
                }
            }
            if rounds_to_skip > 0 {
                rounds_to_skip -= 1;
                continue;
            }
            self.round().await;
            let active = self.shared.state.read().version();
            rounds_to_skip =
                if active < self.peer_versions.supported_versions.range.newest { 0 } else { SKIPPED_ROUNDS };
        }
    }

    async fn round(&self) {
        let _changing = self.peer_versions.changing.lock().await;
        let others = self.replica.status.borrow().others();
        let known = self.peer_versions.all();
        let requests = others.iter().map(|(node, member)| {
            let known = known.clone();
            async move { (*node, query(&self.replica.link, *node, member, known, self.rpc_timeout).await) }
        });
        let responses = join_all(requests).await;
        let ranges: BTreeMap<u64, VersionRange> =
            responses.into_iter().filter_map(|(node, response)| Some((node, response.ok()?))).collect();
        let all_responded = ranges.len() == others.len();
        self.peer_versions.replace(ranges);
        let agreed = self.peer_versions.all().values().map(|range| range.newest).min();
        let active = self.shared.state.read().version();
        if let Some(to) = agreed.filter(|to| all_responded && *to > active) {
            tracing::info!(%active, %to, "all replicas support a newer state version; raising it");
            self.propose(to).await;
        }
    }

    async fn propose(&self, to: StateVersion) {
        let command =
            codec::encode_command(&CommandEnvelope::internal(Command::RaiseVersion(command::RaiseVersion { to })));
        let deadline = self.replica.clock.monotonic() + self.propose_timeout;
        // If the queue rejects the command, the next round proposes it again.
        if let Ok(waiting) = self.queue.push(command.into(), deadline, true) {
            let _ = waiting.await;
        }
    }
}

/// Returns the reason why a replica that executes `offered` (`None` if unknown) cannot join a group at version
/// `active`, if there is one.
pub(crate) fn refusal_reason(node: u64, offered: Option<VersionRange>, active: StateVersion) -> Option<String> {
    match offered {
        Some(range) if range.contains(active) => None,
        Some(range) => Some(format!(
            "replica {node} supports state versions {range} and the group is at {active}: install a binary that \
             supports it"
        )),
        // No binary is too old for the first version, so an unreachable replica may be added.
        None if active == StateVersion::FIRST => None,
        None => Some(format!(
            "replica {node} does not report which state versions it supports, and the group is at {active}: start it \
             before it is added"
        )),
    }
}

impl Versions {
    pub(crate) fn of(state: &State, peer_versions: &PeerVersions) -> Self {
        Self { active: state.version(), supported: peer_versions.all() }
    }
}
