//! Requests that are addressed to one replica of the group.

use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_http::guard::is_write;
use mpss_http::{ErrorCode, Problem};

fn unknown_node() -> Problem {
    Problem::field(ErrorCode::InvalidChoice, "node", "expected a replica that GET /v1/cluster lists")
        .in_chinese("请选择集群中现有的节点")
}

/// Parses a query whose only parameter is the optional `node`.
pub(crate) fn queried_node(call: &ApiRequest) -> Result<Option<u64>, Problem> {
    node_in(call.query(&["node"])?.get("node"))
}

/// Parses the optional parameter `node`.
pub(crate) fn node_in(parameter: Option<&str>) -> Result<Option<u64>, Problem> {
    parameter.map(str::parse::<u64>).transpose().map_err(|_| unknown_node())
}

/// Forwards a request to another member of the group.
pub(crate) async fn forward_to_node(api: &ApiState, call: &ApiRequest, node: u64) -> HandlerResult {
    let member = api.context.replica.watch().borrow().member(node).cloned().ok_or_else(unknown_node)?;
    let forwarded = api.leader.forward(call, &member).await;
    forwarded.map_err(|problem| {
        if is_write(call.method()) && problem.code() == ErrorCode::OutcomeUnknown.code() {
            return problem;
        }
        Problem::detailed(ErrorCode::Unavailable, format!("replica {node} cannot be reached"))
    })
}
