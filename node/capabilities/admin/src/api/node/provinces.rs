//! Disconnection of another province, and its connection again (`docs/how-to/operating.md`).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_domain::Command;
use mpss_domain::command::SetProvinceConnected;
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_values as values;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(disconnect, ProvinceDisconnect), route!(connect, ProvinceConnect)]
}

/// A request to disconnect a province or to connect it again.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ChangeProvinceConnection)]
struct ConnectionRequest {
    /// The reason, for other staff and the audit log.
    #[schema(max_length = 200, example = "suspected fraud")]
    reason: String,
}

/// Disconnect a province.
///
/// New purchases, transfers and prizes between this province and that one are refused in both directions with
/// `province_disconnected`. Retries, reversals, refunds and clearing continue. At the national platform, this disconnects
/// the province from all provinces that copy the directory.
#[utoipa::path(
    post, path = "/v1/provinces/{id}/disconnect", tag = "operation", operation_id = "disconnect_province",
    params(("id" = values::ProvinceId, Path, description = "The province", example = "51")),
    request_body = ConnectionRequest,
    responses((status = 200, description = "The province is disconnected", body = OperationResult)),
)]
async fn disconnect(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    set_connected(api, call, false).await
}

/// Connect a disconnected province again.
///
/// Undoes a disconnection that was made here. One that the national platform or the other province has made remains.
#[utoipa::path(
    post, path = "/v1/provinces/{id}/connect", tag = "operation", operation_id = "connect_province",
    params(("id" = values::ProvinceId, Path, description = "The province", example = "51")),
    request_body = ConnectionRequest,
    responses((status = 200, description = "A repeated request that has been approved", body = OperationResult)),
)]
async fn connect(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    set_connected(api, call, true).await
}

async fn set_connected(api: ApiState, call: ApiRequest, connected: bool) -> HandlerResult {
    let (key, input) = (call.key()?, call.json::<ConnectionRequest>()?);
    let province = field::province("id", call.param("id"))?;
    let reason = text::text("reason", &input.reason, text::REASON_CHARS_MAX)?;
    let command = SetProvinceConnected { province, connected, reason };
    let request = call.request(key, &command);
    submit(&api, request, Command::SetProvinceConnected(Box::new(command)), None).await
}
