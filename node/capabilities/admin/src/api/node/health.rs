//! Health checks: liveness, readiness, weight and metrics of this node.

use axum::body::Body;
use axum::extract::State;
use axum::http::HeaderValue;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use mpss_api::access::{Route, route};
use mpss_api::api_request::HandlerResult;
use mpss_api::api_state::ApiState;
use mpss_client::HealthResponse;
use mpss_cluster::{Readiness, Role};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::HealthStatus;

use super::cluster::{are_followers_healthy, role_of};

/// The weight of a leader whose followers can take the requests, in percent. Replication and the outbox cost a leader
/// about as much as a follower spends on its replica and half of the requests.
const LEADER_WEIGHT: u8 = 10;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(live, HealthRead),
        route!(ready, HealthRead),
        route!(weight, HealthRead),
        route!(metrics, MetricsRead).unmasked(),
    ]
}

/// Liveness check.
///
/// Returns 200 while the node's replica is running.
#[utoipa::path(
    get, path = "/healthz", tag = "operation", operation_id = "health",
    responses((status = 200, description = "The node is alive", body = HealthResponse)),
)]
pub(crate) async fn live(State(api): State<ApiState>) -> HandlerResult {
    let role = api.context.replica.watch().borrow().role;
    if role == Role::Stopped {
        return Err(Problem::detailed(ErrorCode::NotReady, "the replica has stopped"));
    }
    Ok(response::found(&HealthResponse { status: HealthStatus::Ok, role: role_of(role) }))
}

/// Readiness check.
///
/// Returns 200 if the province has a leader in contact with a quorum, this node is in contact with the leader, up to
/// date and not draining, there is disk space for writes, and a number plan is active.
#[utoipa::path(
    get, path = "/readyz", tag = "operation", operation_id = "ready",
    responses((status = 200, description = "The node is ready", body = HealthResponse)),
)]
pub(crate) async fn ready(State(api): State<ApiState>) -> HandlerResult {
    let (role, leader) = {
        let changes = api.context.replica.watch();
        let status = changes.borrow();
        (status.role, status.leader)
    };
    let not_ready = |reason: &'static str| Err(Problem::detailed(ErrorCode::NotReady, reason));
    if role == Role::Stopped {
        return not_ready("the replica has stopped");
    }
    if api.context.drain.since_ms().is_some() {
        return not_ready(mpss_core::drain::REASON);
    }
    if api.context.replica.disk_space().is_low {
        return not_ready("disk space is low on this node: free space or enlarge the volume");
    }
    if !api.context.replica.has_space_for_writes() {
        return not_ready("disk space is low on other nodes, and no quorum can accept writes");
    }
    if leader.is_none() {
        return not_ready("the province has no leader now");
    }
    if !api.context.replica.contact().has_leader {
        return not_ready(if role == Role::Leader {
            "this node is the leader but has no contact with a quorum"
        } else {
            "this node has no contact with the leader"
        });
    }
    if api.context.replica.read(|state| state.plan().epoch) == 0 {
        return not_ready("no number plan is installed yet");
    }
    if api.context.settings.auth.is_development()
        && !api.context.replica.read(mpss_core::staff::built_in::is_provisioned)
    {
        return not_ready("the built-in users do not exist yet");
    }
    match api.context.replica.readiness().await {
        Readiness::Ready => Ok(response::found(&HealthResponse { status: HealthStatus::Ready, role: role_of(role) })),
        Readiness::CatchingUp => {
            not_ready("this node is catching up with the log: if that does not end, check its disk")
        }
        Readiness::NoQuorum => {
            not_ready("the leader has no timely contact with a quorum: check the network and the disks")
        }
    }
}

/// Weight for a load balancer.
///
/// Returns the share of requests that this node should get in relation to the others, as one line: `0%` if the
/// readiness check fails, `10%` on the leader while it has at least two followers and all are reachable and up to date,
/// and otherwise `100%`.
#[utoipa::path(
    get, path = "/health/weight", tag = "operation", operation_id = "weight",
    responses((status = 200, description = "The weight", body = String, content_type = "text/plain")),
)]
pub(crate) async fn weight(State(api): State<ApiState>) -> Response {
    let is_ready = ready(State(api.clone())).await.is_ok();
    let status = api.context.replica.watch().borrow().clone();
    let percent = if !is_ready {
        0
    } else if status.role == Role::Leader && are_followers_healthy(&status, &api.context.replica.contact()) {
        LEADER_WEIGHT
    } else {
        100
    };
    format!("{percent}%\n").into_response()
}

/// Metrics in Prometheus' text format.
#[utoipa::path(
    get, path = "/metrics", tag = "operation", operation_id = "metrics",
    responses((status = 200, description = "Metrics", body = String, content_type = "text/plain")),
)]
pub(crate) async fn metrics(State(api): State<ApiState>) -> Response {
    let mut response = Response::new(Body::from((api.options.metrics_text)()));
    let media = HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");
    response.headers_mut().insert(CONTENT_TYPE, media);
    response
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use mpss_cluster::{Contact, Member, ReplicaStatus};

    use super::*;

    #[test]
    fn followers_are_healthy_only_if_two_are_reachable_and_up_to_date() {
        for (voters, replicated, silent_s, expected) in
            [(3, 5_000, 0, true), (3, 10, 0, false), (3, 5_000, 9, false), (2, 5_000, 0, false), (1, 5_000, 0, false)]
        {
            let member = Member { raft_address: String::new(), http_url: String::new() };
            let status = ReplicaStatus {
                node: 1,
                role: Role::Leader,
                term: 1,
                leader: Some(1),
                last_log: 5_000,
                committed: 5_000,
                applied: 5_000,
                snapshot: 0,
                first_log: 0,
                voters: (1..=voters).map(|node| (node, member.clone())).collect(),
                learners: BTreeMap::new(),
                replicated: BTreeMap::from([(2, 5_000), (3, replicated)]),
            };
            let replicas = BTreeMap::from([(2, Duration::ZERO), (3, Duration::from_secs(silent_s))]);
            let contact = Contact { has_leader: true, replicas, timeout: Duration::from_secs(1), clock_ahead_ms: 0 };
            assert_eq!(are_followers_healthy(&status, &contact), expected, "{voters} {replicated} {silent_s}");
        }
    }
}
