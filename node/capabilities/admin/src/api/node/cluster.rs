//! Status and membership of the province's Raft group.

use std::collections::BTreeMap;

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::leader::{TO_LEADER, remote_leader};
use mpss_client::{
    ClusterResponse, ConnectedProvince, LogInfo, MembersRequest, NodeChecks, ReplicaInfo, SnapshotTransfer, Topology,
};
use mpss_cluster::{Contact, Member, MembershipError, ReplicaStatus, Role, SnapshotProgress};
use mpss_core::request_error::{RequestError, accepted};
use mpss_core::topology;
use mpss_domain::Command;
use mpss_domain::alarms::AlarmCode;
use mpss_domain::command::PermitGroupChange;
use mpss_domain::staff::Permission;
use mpss_http::validation::field;
use mpss_http::validation::json::Str;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::{DrainStatus, MembershipChange, ReplicaCondition, ReplicaRole};

use super::replicas::{forward_to_node, queried_node};
use crate::api::staff::approvals::permit_group_change;

pub(crate) fn routes() -> Vec<Route> {
    // Part of a digest can look like a phone number.
    vec![
        route!(show, GroupRead).unmasked(),
        route!(show_topology, GroupRead),
        route!(change_members, GroupChange | LeaderTransfer),
    ]
}

/// The maximum number of voters.
const VOTERS_MAX: usize = 9;
/// The maximum length of an address.
const ADDRESS_CHARS_MAX: usize = 255;

async fn run_checks(api: &ApiState) -> NodeChecks {
    let problem = super::health::ready(State(api.clone())).await.err();
    let books = api.context.replica.view().trial_balance();
    let drain = &api.context.drain;
    NodeChecks {
        drain: drain
            .since_ms()
            .map(|_| if drain.refuses_clients() { DrainStatus::Complete } else { DrainStatus::Grace }),
        not_ready: problem.map(|problem| problem.detail_text().unwrap_or_default().to_owned()),
        balanced: books.debits == books.credits,
        log_index: books.index,
        digest: format!("{:032x}", books.digest),
    }
}

/// Returns this replica's view of the group.
pub(crate) fn describe_group(api: &ApiState) -> ClusterResponse {
    let province = api.here();
    let replica = &api.context.replica;
    let requests_in_flight = api.in_flight.count();
    let provinces = api.context.peer_urls().into_keys().map(|province| ConnectedProvince { province: province.into() });
    let status = &replica.watch().borrow().clone();
    let (versions, contact) = (replica.versions(), replica.contact());
    let replica = |node: &u64, member: &Member, votes: bool| {
        let snapshot = replica.snapshot_progress(*node).map(describe_transfer);
        let info = describe_replica((status, &contact), *node, member, votes);
        ReplicaInfo {
            oldest_state_version: versions.supported.get(node).map(|range| range.oldest.0),
            newest_state_version: versions.supported.get(node).map(|range| range.newest.0),
            health: if snapshot.is_some() { ReplicaCondition::Behind } else { info.health },
            snapshot,
            ..info
        }
    };
    let voters = status.voters.iter().map(|(node, member)| replica(node, member, true));
    let learners = status.learners.iter().map(|(node, member)| replica(node, member, false));
    ClusterResponse {
        province: province.into(),
        name: province.name_en().to_owned(),
        name_zh: province.name_zh().to_owned(),
        reported_by: status.node,
        unused_number: api.context.replica.unused_number(),
        leader: status.leader,
        term: status.term,
        state_version: versions.active.0,
        replicas: voters.chain(learners).collect(),
        provinces: provinces.collect(),
        log: LogInfo {
            first: status.first_log,
            last: status.last_log,
            committed: status.committed,
            applied: status.applied,
            snapshot: status.snapshot,
        },
        requests_in_flight,
        secrets: mpss_secrets::fingerprints::of(&api.context.settings),
        closed: api.context.is_closed(),
        payouts_held: api.context.replica.read(|state| state.check_payouts_released().is_err()),
        sps_with_failing_webhooks: api
            .context
            .alarms
            .open()
            .iter()
            .filter(|alarm| alarm.name == AlarmCode::WebhookFailing.name())
            .count(),
        checks: None,
    }
}

fn describe_transfer(progress: SnapshotProgress) -> SnapshotTransfer {
    let SnapshotProgress { total_bytes, received_bytes, loaded_bytes } = progress;
    SnapshotTransfer { total_bytes, received_bytes, loaded_bytes }
}

fn describe_replica(
    (status, contact): (&ReplicaStatus, &Contact),
    node: u64,
    member: &Member,
    votes: bool,
) -> ReplicaInfo {
    let itself = node == status.node;
    let replicated = if itself { Some(status.last_log) } else { status.replicated.get(&node).copied() };
    // Measure against the commit index, because the leader's last entries may still be in flight.
    let lag = replicated.map(|replicated| status.committed.saturating_sub(replicated));
    ReplicaInfo {
        node,
        role: match (itself, status.leader == Some(node), votes) {
            (true, ..) => role_of(status.role),
            (_, true, _) => ReplicaRole::Leader,
            (.., false) => ReplicaRole::Learner,
            _ if status.leader.is_some() => ReplicaRole::Follower,
            _ => ReplicaRole::Voter,
        },
        votes,
        raft_address: member.raft_address.clone(),
        http_url: member.http_url.clone(),
        replicated,
        lag,
        health: match lag {
            _ if contact.is_connected(node) == Some(false) => ReplicaCondition::Unreachable,
            Some(lag) if lag <= ReplicaStatus::LAG_MAX => ReplicaCondition::UpToDate,
            Some(_) => ReplicaCondition::Behind,
            None => ReplicaCondition::Unknown,
        },
        silent_ms: contact.replicas.get(&node).map(|silent| silent.as_millis() as u64),
        snapshot: None,
        oldest_state_version: None,
        newest_state_version: None,
    }
}

/// Returns `true` if a leader has at least two other voters, and all of them are reachable and up to date.
pub(super) fn are_followers_healthy(status: &ReplicaStatus, contact: &Contact) -> bool {
    let is_healthy = |(node, member): (&u64, &Member)| {
        describe_replica((status, contact), *node, member, true).health == ReplicaCondition::UpToDate
    };
    status.voters.len() > 2 && status.voters.iter().all(is_healthy)
}

pub(crate) const fn role_of(role: Role) -> ReplicaRole {
    match role {
        Role::Leader => ReplicaRole::Leader,
        Role::Follower => ReplicaRole::Follower,
        Role::Candidate => ReplicaRole::Candidate,
        Role::Learner => ReplicaRole::Learner,
        Role::Stopped => ReplicaRole::Stopped,
    }
}

/// Get the status of the province's cluster.
///
/// Returns the leader's view, or this node's if the leader is unreachable.
#[utoipa::path(
    get, path = "/v1/cluster", tag = "operation", operation_id = "get_cluster",
    params(("node" = Option<u64>, Query, description = "Return the view and the checks of this replica instead", example = 1)),
    responses((status = 200, description = "The cluster", body = ClusterResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    if let Some(node) = queried_node(&call)? {
        if node != api.context.number {
            return forward_to_node(&api, &call, node).await;
        }
        let checks = Some(run_checks(&api).await);
        return Ok(response::found(&ClusterResponse { checks, ..describe_group(&api) }));
    }
    let status = api.context.replica.watch().borrow().clone();
    if let Some(leader) = remote_leader(&status)
        && !call.headers().contains_key(TO_LEADER)
        && let Ok(response) = api.leader.forward(&call, leader).await
        && response.status() == StatusCode::OK
    {
        return Ok(response);
    }
    Ok(response::found(&describe_group(&api)))
}

/// Get the province's topology.
///
/// Asks all replicas, and returns the nodes, their sites and their links, each with its state. Needs no leader.
#[utoipa::path(
    get, path = "/v1/topology", tag = "operation", operation_id = "get_topology",
    responses((status = 200, description = "Nodes, sites, links and disconnected provinces", body = Topology)),
)]
async fn show_topology(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    Ok(response::found(&topology::describe(&api.context).await))
}

/// Change the members of the cluster.
///
/// Adds or removes a replica, changes who votes, transfers leadership, or drains a node. Any node accepts the request.
///
/// A drained node reports that it is not ready, hands over the leadership and, after a grace period, refuses clients with
/// 503 and closes their connections. It still votes, and serves staff and other provinces. `undrain` or a restart ends the drain.
#[utoipa::path(
    post, path = "/v1/cluster/members", tag = "operation", operation_id = "change_members",
    request_body = MembersRequest<'_>,
    responses((status = 200, description = "Done; the cluster as the node that made the change sees it now", body = ClusterResponse)),
)]
pub(crate) async fn change_members(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: MembersRequest<'_> = call.json()?;
    let change = field::parse("change", &input.change)?;
    check_fields(&input, change)?;
    let permit = permit_command(&input, change)?;
    if !matches!(change, MembershipChange::Drain | MembershipChange::Undrain) || call.caller.principal().is_none() {
        return Box::pin(apply_change(&api, &call, &input, change, permit)).await;
    }
    // A drain is not in the replicated state, so a second command stores the key. That command follows the change,
    // because a refused drain must not be replayed as a success.
    let (request, replica) = (call.request(key, &permit.change), &api.context.replica);
    let done = format!("{}: done", permit.change);
    let record = || Command::PermitGroupChange(PermitGroupChange { of_members: false, change: done.clone() });
    let id = request.command(record()).request;
    replica.recall_response(id).await.map_err(RequestError::from)?;
    if let Some(first) = replica.read(|state| id.and_then(|id| state.stored_reply(id))) {
        return Ok(response::changed(StatusCode::OK, &describe_group(&api), &accepted(first)?));
    }
    let applied = Box::pin(apply_change(&api, &call, &input, change, permit)).await?;
    if applied.status() == StatusCode::OK && api.context.propose(&request, record()).await.is_err() {
        return Err(ErrorCode::OutcomeUnknown.into());
    }
    Ok(applied)
}

/// Authorizes and audits a change, and makes it or forwards it to the node that can.
async fn apply_change(
    api: &ApiState,
    call: &ApiRequest,
    input: &MembersRequest<'_>,
    change: MembershipChange,
    permit: PermitGroupChange,
) -> HandlerResult {
    if call.caller.principal().is_some() {
        permit_group_change(api, call, permit).await?;
    } else {
        let permission = if permit.of_members { Permission::GroupChange } else { Permission::LeaderTransfer };
        api.audit_request(call, permission, permit.change, None).await?;
    }
    let replica = &api.context.replica;
    let done = match change {
        MembershipChange::AddLearner => replica.add_learner(requested_node(input)?, requested_member(input)?).await,
        MembershipChange::ChangeVoters => {
            topology::change_voters(&api.context, requested_voters(input)?, input.previous_voters.clone()).await
        }
        MembershipChange::RemoveLearner => replica.remove_learner(requested_node(input)?).await,
        MembershipChange::TransferLeadership => {
            topology::transfer_leadership(&api.context, requested_node(input)?).await
        }
        MembershipChange::Drain | MembershipChange::Undrain if requested_node(input)? != api.context.number => {
            return forward_to_node(api, call, requested_node(input)?).await;
        }
        MembershipChange::Drain => topology::drain(&api.context).await,
        MembershipChange::Undrain => {
            api.context.drain.end();
            Ok(())
        }
    };
    match done {
        Ok(()) => {
            tracing::warn!(change = input.change.as_str(), node = input.node, voters = ?input.voters, "the group was changed");
            Ok(response::found(&describe_group(api)))
        }
        Err(MembershipError::NotLeader(Some(leader))) => api.leader.forward(call, &leader).await,
        Err(MembershipError::NotLeader(None)) => {
            Err(RequestError::Unavailable("the province has no leader now".to_owned()).into())
        }
        Err(MembershipError::Refused(reason)) => Err(Problem::detailed(ErrorCode::ClusterChangeRefused, reason)),
        Err(MembershipError::Unknown) => Err(ErrorCode::OutcomeUnknown.into()),
    }
}

/// Returns the command that authorizes this change, with the description that the checker reads.
fn permit_command(input: &MembersRequest<'_>, change: MembershipChange) -> Result<PermitGroupChange, Problem> {
    let target = match change {
        MembershipChange::AddLearner => {
            let Member { raft_address, http_url } = requested_member(input)?;
            format!("{} {raft_address} {http_url}", requested_node(input)?)
        }
        MembershipChange::ChangeVoters => format!("{:?}", requested_voters(input)?),
        _ => requested_node(input)?.to_string(),
    };
    let of_members =
        !matches!(change, MembershipChange::TransferLeadership | MembershipChange::Drain | MembershipChange::Undrain);
    Ok(PermitGroupChange { of_members, change: format!("{} {target}", input.change.as_str()) })
}

fn check_fields(input: &MembersRequest<'_>, change: MembershipChange) -> Result<(), Problem> {
    let given = BTreeMap::from([
        ("node", input.node.is_some()),
        ("raft_address", input.raft_address.is_some()),
        ("http_url", input.http_url.is_some()),
        ("voters", input.voters.is_some()),
        // Optional for the one change that has it.
        ("previous_voters", input.previous_voters.is_some() && change != MembershipChange::ChangeVoters),
    ]);
    let wanted: &[&str] = match change {
        MembershipChange::AddLearner => &["node", "raft_address", "http_url"],
        MembershipChange::ChangeVoters => &["voters"],
        _ => &["node"],
    };
    for (field, given) in given {
        match (given, wanted.contains(&field)) {
            (true, false) => {
                return Err(Problem::field(ErrorCode::ConflictingFields, field, "not allowed for this change"));
            }
            (false, true) => {
                return Err(Problem::field(ErrorCode::MissingField, field, "required for this change"));
            }
            _ => {}
        }
    }
    Ok(())
}

fn requested_node(input: &MembersRequest<'_>) -> Result<u64, Problem> {
    field::within("node", input.node.unwrap_or_default(), 1..=field::NUMBER_MAX)
}

fn requested_member(input: &MembersRequest<'_>) -> Result<Member, Problem> {
    let raft_address = input.raft_address.as_ref().map_or("", Str::as_str);
    let http_url = input.http_url.as_ref().map_or("", Str::as_str);
    let is_address = raft_address.len() <= ADDRESS_CHARS_MAX
        && raft_address.rsplit_once(':').is_some_and(|(host, port)| {
            !host.is_empty()
                && host.bytes().all(|byte| byte.is_ascii_graphic())
                && port.parse::<u16>().is_ok_and(|port| port > 0)
        });
    if !is_address {
        return Err(Problem::field(ErrorCode::InvalidUrl, "raft_address", "expected host:port")
            .in_chinese("请输入主机名和端口，如 10.44.0.4:7000"));
    }
    Ok(Member { raft_address: raft_address.to_owned(), http_url: text::url("http_url", http_url)? })
}

fn requested_voters(input: &MembersRequest<'_>) -> Result<Vec<u64>, Problem> {
    let voters = input.voters.clone().unwrap_or_default();
    let mut sorted = voters.clone();
    sorted.sort_unstable();
    sorted.dedup();
    if sorted.is_empty() || sorted.len() > VOTERS_MAX || sorted.len() != voters.len() || sorted[0] == 0 {
        return Err(Problem::field(ErrorCode::OutOfRange, "voters", format!("1 to {VOTERS_MAX} different replicas")));
    }
    Ok(voters)
}
