//! The topology of a province (source §11): its description, the drain of a node, and the audit records of its changes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use futures::future::{self, BoxFuture};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, Stream, StreamExt};
use mpss_alarms::topology::{Member, Topology, TopologyDisconnection};
use mpss_cluster::{MembershipError, Readiness, ReplicaStatus, Role};
use mpss_domain::audit::NODE_EVENT;
use mpss_domain::audit::events::AuditEvent;
use mpss_domain::directory::Directory;
use mpss_routing::PeerCall;
use mpss_runtime::Supervised;

use crate::actors::worker::worker;
use crate::alarms;
use crate::context::Context;
use crate::drain::Drain;
use crate::request_error::RequestError;
use crate::staff::StaffAuth;

/// Time that a leader waits for its successor.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(2);
/// Time to wait for the readiness check of another node, which may itself wait for an earlier one.
const READINESS_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval between two looks at the group. Its status changes with every entry, so waiting for changes would cost more.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of changed entries of the directory in one audit record.
const ENTRIES_MAX: usize = 128;

/// Exchanges reports with the other replicas, and returns the topology. Needs no leader.
pub fn describe(context: &Context) -> BoxFuture<'_, Topology> {
    Box::pin(async move {
        let members = members(context).await;
        let leader = context.replica.watch().borrow().leader;
        let disconnections = context.replica.read(TopologyDisconnection::all);
        let group = Topology::new(context.province, context.number, leader, &members);
        Topology { disconnections, ..group }
    })
}

async fn members(context: &Context) -> Vec<Member> {
    let silent = alarms::exchange(context).await.silent_nodes;
    let status = context.replica.watch().borrow().clone();
    let describe = |(&node, member): (&u64, &mpss_cluster::Member)| Member {
        node,
        raft_address: member.raft_address.clone(),
        votes: status.voters.contains_key(&node),
        has_responded: !silent.contains(&node),
        health: if node == status.node {
            Some(alarms::current_health(context))
        } else {
            context.alarms.health_of(node)
        },
    };
    status.voters.iter().chain(&status.learners).map(describe).collect()
}

fn is_draining(health: Option<&mpss_alarms::NodeHealth>) -> bool {
    health.is_some_and(|health| health.draining_since_ms.is_some())
}

/// Asks a member for `/readyz`, and returns the reason if it is not ready.
async fn readiness_of(context: &Context, member: &mpss_cluster::Member) -> Result<(), String> {
    let call =
        PeerCall { method: "GET".to_owned(), path: "/readyz".to_owned(), headers: Vec::new(), body: Bytes::new() };
    let reply = context.nodes.send(&member.http_url, &call, READINESS_TIMEOUT).await;
    let reply = reply.map_err(|_| "it does not respond".to_owned())?;
    if reply.status == 200 {
        return Ok(());
    }
    let problem = serde_json::from_slice::<serde_json::Value>(&reply.body).unwrap_or_default();
    Err(problem["detail"].as_str().map_or_else(|| format!("status {}", reply.status), str::to_owned))
}

/// Asks all other voters for `/readyz`. Yields the number and the readiness of each, in the order of the responses.
fn readiness_of_voters<'a>(
    context: &'a Context,
    status: &'a ReplicaStatus,
) -> impl Stream<Item = (u64, Result<(), String>)> + Unpin + 'a {
    let others = status.voters.iter().filter(|(node, _)| **node != status.node);
    let checks = others.map(|(&node, member)| readiness_of(context, member).map(move |readiness| (node, readiness)));
    checks.collect::<FuturesUnordered<_>>()
}

fn is_leader(context: &Context) -> bool {
    context.replica.watch().borrow().role == Role::Leader
}

/// Drains this node, and hands over its leadership.
///
/// # Errors
/// [`MembershipError::Refused`] if the other voters that are ready are no majority, so that this node could not be
/// stopped, or while the voters change; any error of [`hand_over`]. The node then drains only if it did before.
pub fn drain(context: &Context) -> BoxFuture<'_, Result<(), MembershipError>> {
    Box::pin(async move {
        let _only_attempt = context.drain.lock_attempt().await;
        // Begin before the check: of two nodes that are drained at the same time, at least one then sees the other.
        context.drain.begin();
        let _attempt = DrainAttempt(&context.drain);
        if let Some(voters) = context.replica.pending_voters() {
            return Err(MembershipError::Refused(format!(
                "the voters are changing to {voters:?}: repeat this when `mpss status` lists only those"
            )));
        }
        let status = context.replica.watch().borrow().clone();
        let all = status.voters.len();
        if all < 3 && status.voters.contains_key(&context.number) {
            return Err(MembershipError::Refused(
                "a group with fewer than 3 voters has no majority without this node: add voters first, or stop the node \
                 without a drain and accept the outage"
                    .to_owned(),
            ));
        }
        let checks = readiness_of_voters(context, &status).collect::<BTreeMap<_, _>>();
        // The exchange tells the others of this drain, so that none of them hands its leadership to this node.
        let (_, others) = futures::join!(alarms::exchange(context), checks);
        let ready = others.values().filter(|readiness| readiness.is_ok()).count();
        if ready * 2 <= all {
            let describe = |(node, readiness): (u64, Result<(), String>)| {
                readiness.err().map(|reason| format!("node {node} is not ({reason})"))
            };
            let reasons: Vec<_> = others.into_iter().filter_map(describe).collect();
            return Err(MembershipError::Refused(format!(
                "only {ready} of {all} voters would be ready; {}; repeat this when `mpss status --wait` succeeds",
                reasons.join("; ")
            )));
        }
        hand_over(context).await.or_else(|error| if is_leader(context) { Err(error) } else { Ok(()) })?;
        context.drain.confirm().then_some(()).ok_or(MembershipError::Unknown)
    })
}

/// Replaces the voters; see [`mpss_cluster::Replica::change_voters`].
///
/// # Errors
/// [`MembershipError::Refused`] if one of the new voters is draining and those that are ready are no majority, because
/// a drained node has been declared safe to stop; any error of the change.
pub fn change_voters(
    context: &Context,
    voters: Vec<u64>,
    previous: Option<Vec<u64>>,
) -> BoxFuture<'_, Result<(), MembershipError>> {
    Box::pin(async move {
        let draining = draining_among(context, &voters).await;
        if !draining.is_empty() && is_leader(context) {
            let status = context.replica.watch().borrow().clone();
            let staying = voters.iter().filter(|node| !draining.contains(node)).filter_map(|node| status.member(*node));
            let checks = future::join_all(staying.map(|member| readiness_of(context, member))).await;
            let ready = checks.iter().filter(|readiness| readiness.is_ok()).count();
            if ready * 2 <= voters.len() {
                return Err(MembershipError::Refused(format!(
                    "without the draining replicas {draining:?}, only {ready} of {} voters would be ready: undrain them \
                     first, or leave them out of the voters",
                    voters.len()
                )));
            }
        }
        context.replica.change_voters(voters, previous).await
    })
}

/// Returns those of `nodes` that are draining.
async fn draining_among(context: &Context, nodes: &[u64]) -> Vec<u64> {
    let is_drained = |node: &u64| {
        if *node == context.number {
            context.drain.since_ms().is_some()
        } else {
            is_draining(context.alarms.health_of(*node).as_ref())
        }
    };
    if nodes.iter().any(is_drained) {
        // A node reports the start of its drain at once, but not the end.
        alarms::exchange(context).await;
    }
    nodes.iter().copied().filter(is_drained).collect()
}

/// Transfers the leadership to the voter `to`.
///
/// # Errors
/// [`MembershipError::Refused`] if `to` is draining, because it would hand the leadership over again, or if this
/// leader is ready and `to` is not; any error of the transfer.
pub fn transfer_leadership(context: &Context, to: u64) -> BoxFuture<'_, Result<(), MembershipError>> {
    Box::pin(async move {
        if !draining_among(context, &[to]).await.is_empty() {
            let reason = format!("replica {to} is draining: undrain it first, or choose another voter");
            return Err(MembershipError::Refused(reason));
        }
        let voter = context.replica.watch().borrow().voters.get(&to).cloned();
        // No voter is ready under a leader that is not, and a transfer may be the remedy.
        if let Some(voter) = voter.filter(|_| to != context.number && is_leader(context))
            && let Err(reason) = readiness_of(context, &voter).await
            && context.replica.readiness().await == Readiness::Ready
        {
            return Err(MembershipError::Refused(format!(
                "replica {to} is not ready ({reason}): choose another voter"
            )));
        }
        context.replica.transfer_leadership(to).await
    })
}

/// Ends a new drain whose request fails or is cancelled. A caller that disconnects must not skip the check.
struct DrainAttempt<'a>(&'a Drain);

impl Drop for DrainAttempt<'_> {
    fn drop(&mut self) {
        self.0.abandon();
    }
}

/// Transfers the leadership, if this node has it, to a voter that is ready, or else to the most up-to-date one, so that
/// the group need not wait for an election timeout.
///
/// # Errors
/// The error of the last transfer, or [`MembershipError::Unknown`] if the successor does not take over in time.
pub fn hand_over(context: &Context) -> BoxFuture<'_, Result<(), MembershipError>> {
    Box::pin(async move {
        let mut changes = context.replica.watch();
        let status = changes.borrow_and_update().clone();
        if status.role != Role::Leader {
            return Ok(());
        }
        // A voter that has the log may need minutes to apply it, and as the leader would serve nothing until then.
        let ready_voters =
            readiness_of_voters(context, &status).filter(|(_, readiness)| future::ready(readiness.is_ok()));
        let ready = ready_voters.map(|(node, _)| node).next().await;
        let contact = context.replica.contact();
        let mut others: Vec<u64> = status.voters.keys().copied().filter(|voter| *voter != status.node).collect();
        // In an idle group, a dead voter is as up to date as a live one.
        others.sort_by_key(|voter| {
            let is_serving = !is_draining(context.alarms.health_of(*voter).as_ref());
            (ready == Some(*voter), contact.is_connected(*voter), is_serving, status.replicated.get(voter).copied())
        });
        loop {
            let Some(successor) = others.pop() else { return Ok(()) };
            match context.replica.transfer_leadership(successor).await {
                Ok(()) => break,
                Err(MembershipError::Refused(_)) if !others.is_empty() => {}
                Err(error) => return Err(error),
            }
        }
        let timeout = context.env.clock.sleep(HANDOVER_TIMEOUT);
        tokio::select! {
            biased;
            _ = changes.wait_for(|status| status.role != Role::Leader) => Ok(()),
            () = timeout => Err(MembershipError::Unknown),
        }
    })
}

/// Starts the task that audits each leader and each set of members, and that hands over the leadership if this node is
/// elected while it drains. Dropping the task stops it.
pub fn start(context: &Context) -> Supervised {
    worker("topology", context, watch_group)
}

async fn watch_group(context: Context) {
    let mut audited: Option<(u64, Vec<String>)> = None;
    loop {
        context.env.clock.sleep(POLL_INTERVAL).await;
        if !is_leader(&context) {
            continue;
        }
        let status = context.replica.watch().borrow().clone();
        let members = member_names(&status);
        let event = match &audited {
            Some((term, known)) if *term == status.term => (*known != members).then_some("members"),
            _ => Some("leader"),
        };
        if let Some(event) = event {
            let about = [vec![format!("term:{}", status.term)], members.clone()].concat();
            // A failure is retried in the next round.
            if audit(&context, format!("{NODE_EVENT}{event}"), format!("node:{}", status.node), about).await.is_ok() {
                audited = Some((status.term, members));
            }
        }
        if context.drain.is_confirmed()
            && let Err(error) = hand_over(&context).await
        {
            tracing::debug!(%error, "a draining node is still the leader; retrying");
        }
    }
}

fn member_names(status: &ReplicaStatus) -> Vec<String> {
    let voters = status.voters.iter().map(|(node, member)| format!("voter:{node}={}", member.raft_address));
    let learners = status.learners.iter().map(|(node, member)| format!("learner:{node}={}", member.raft_address));
    voters.chain(learners).collect()
}

/// Writes the audit record of a change of the directory, which `actor` is about to propose.
///
/// # Errors
/// Fails if the record cannot be written. The change must not be proposed then.
pub fn audit_directory<'a>(
    context: &'a Context,
    actor: String,
    old: &Directory,
    new: &Directory,
) -> BoxFuture<'a, Result<(), RequestError>> {
    Box::pin(audit(context, "directory.change".to_owned(), actor, directory_changes(old, new)))
}

/// Returns each entry that is added or changed as `province/node=URL`, and each removed one with an empty URL. The
/// national platform's decisions appear as `disconnected:province` and `connected:province`.
fn directory_changes(old: &Directory, new: &Directory) -> Vec<String> {
    let [before, after] = [old, new].map(entries);
    let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let changed = names.into_iter().filter(|name| before.get(*name) != after.get(*name));
    let changed = changed.map(|name| format!("{name}={}", after.get(name).copied().unwrap_or_default()));
    let list = (old.revoked.number != new.revoked.number).then(|| format!("revocation_list:{}", new.revoked.number));
    let only_in = |one: &Directory, other: &Directory, word: &str| -> Vec<String> {
        let provinces = one.disconnected.keys().filter(|province| !other.disconnected.contains_key(*province));
        provinces.map(|province| format!("{word}:{province}")).collect()
    };
    let decisions = [only_in(new, old, "disconnected"), only_in(old, new, "connected")].concat();
    changed.take(ENTRIES_MAX).chain(list).chain(decisions).collect()
}

fn entries(directory: &Directory) -> BTreeMap<String, &str> {
    let mut all = BTreeMap::new();
    for (province, nodes) in &directory.provinces {
        all.extend(nodes.iter().map(|(node, url)| (format!("{province}/{node}"), url.as_str())));
    }
    all
}

async fn audit(context: &Context, action: String, actor: String, about: Vec<String>) -> Result<(), RequestError> {
    let event = AuditEvent { action, actor, about, ..AuditEvent::default() };
    let staff = StaffAuth::new(context.clone());
    Box::pin(staff.audit_before(event)).await
}

#[cfg(test)]
mod tests {
    use mpss_domain::LogTime;
    use mpss_domain::ProvinceId;
    use mpss_domain::directory::Disconnection;

    use super::*;

    #[test]
    fn audit_record_of_a_directory_names_only_what_changes() {
        let directory = |nodes: [(u64, &str); 3]| Directory {
            provinces: [(ProvinceId::NATIONAL, nodes.map(|(node, url)| (node, url.to_owned())).into())].into(),
            ..Directory::default()
        };
        let old = directory([(1, "https://a:1"), (2, "https://b:1"), (3, "https://c:1")]);
        let mut new = directory([(1, "https://a:1"), (2, "https://moved:1"), (4, "https://d:1")]);
        new.revoked.number = 7;
        let expected = ["00/2=https://moved:1", "00/3=", "00/4=https://d:1", "revocation_list:7"];
        assert_eq!(directory_changes(&old, &new), expected);

        let mut stopped = old.clone();
        let row = Disconnection {
            at: LogTime(1),
            by: "guo".to_owned(),
            reason: "suspected fraud".to_owned(),
            is_removal: false,
        };
        stopped.disconnected.insert(ProvinceId::new(51).expect("a province"), row);
        assert_eq!(directory_changes(&old, &stopped), ["disconnected:51"]);
        assert_eq!(directory_changes(&stopped, &old), ["connected:51"]);
    }
}
