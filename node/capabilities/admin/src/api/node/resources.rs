//! A node's use of CPU, memory and disk.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::{ResourceSpan, ResourcesResponse};
use mpss_domain::LogTime;
use mpss_http::response;
use mpss_http::validation::field;

use super::replicas::{forward_to_node, node_in};

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, GroupRead).unmasked()]
}

/// Get the history of a node's CPU, memory and disk.
///
/// Each node measures itself every few seconds. This needs no leader.
#[utoipa::path(
    get, path = "/v1/resources", tag = "operation", operation_id = "get_resources",
    params(
        ("node" = Option<u64>, Query, description = "A replica of the group; by default the responding node", example = 1),
        (
            "span" = Option<String>, Query, pattern = "^(hour|day|month)$", example = "day",
            description = "`hour` by minute (the default), `day` by half hour, or `month` by half day",
        ),
    ),
    responses((status = 200, description = "The use and the limits in each period", body = ResourcesResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["node", "span"])?;
    let span = query.get("span").map(|name| field::choice("span", name, &ResourceSpan::NAMES)).transpose()?;
    let context = &api.context;
    if let Some(node) = node_in(query.get("node"))?.filter(|node| *node != context.number) {
        return forward_to_node(&api, &call, node).await;
    }
    let now = LogTime(context.env.clock.wall_ms());
    Ok(response::found(&context.alarms.with_resources(|resources| ResourcesResponse {
        node: context.number,
        cpu_limit_millicores: resources.cpu_limit_millicores,
        latest: resources.history.latest(),
        periods: resources.history.periods(span.unwrap_or(ResourceSpan::Hour), now),
    })))
}
