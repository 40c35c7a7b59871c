//! Health checks: liveness, readiness and detailed status of this node.

use axum::body::Body;
use axum::extract::State;
use axum::http::HeaderValue;
use axum::http::header::CONTENT_TYPE;
use axum::response::Response;
use mpss_api_base::access::{Route, route};
use mpss_api_base::api_request::HandlerResult;
use mpss_api_base::api_state::ApiState;
use mpss_cluster::Role;
use mpss_http::{ErrorCode, Problem, response};
use serde::Serialize;
use utoipa::ToSchema;

use super::cluster::role_name;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(live, HealthRead), route!(ready, HealthRead), route!(metrics, MetricsRead).unmasked()]
}

/// The result of a successful health check.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Health)]
pub(crate) struct HealthResponse {
    /// `ok` for the liveness check, `ready` for the readiness check.
    #[schema(example = "ok")]
    status: &'static str,
    /// Raft role of the node's replica.
    #[schema(example = "follower")]
    role: &'static str,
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
    Ok(response::found(&HealthResponse { status: "ok", role: role_name(role) }))
}

/// Readiness check.
///
/// Returns 200 if the province has a leader in contact with a quorum, this node is in contact with the leader and not
/// draining, there is disk space for writes, and a number plan is active.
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
    if !api.context.replica.is_quorum_confirmed().await {
        return not_ready("the leader has no timely contact with a quorum: check the network and the disks");
    }
    Ok(response::found(&HealthResponse { status: "ready", role: role_name(role) }))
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
