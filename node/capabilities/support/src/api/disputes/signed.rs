//! Disputes in the signed SP API. An SP reaches only those about its own orders.

use axum::extract::State;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::support::disputes::{
    DisputeEntryRequest, DisputeListResponse, DisputeReceiptResponse, DisputeResponse,
};
use mpss_values as values;

use super::actions;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, Credential::Sp),
        route!(show, Credential::Sp),
        route!(add_entry, Credential::Sp),
        route!(attach, Credential::Sp).attachment(),
        route!(download, Credential::Sp),
    ]
}

/// List the SP's disputes.
///
/// Newest first. Signed.
#[utoipa::path(
    get, path = "/v1/sp/disputes", tag = "sp", operation_id = "sp_list_disputes",
    params(
        ("view" = Option<values::DisputeView>, Query, description = "`open` (the default), `to_decide`, `overdue` or `all`", example = "open"),
        ("cursor" = Option<values::DisputeId>, Query, description = "The cursor from the previous page", example = "E20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 100, description = "Maximum number of disputes, 1 to 100; default 50"),
    ),
    responses((status = 200, description = "A page of disputes", body = DisputeListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["view", "cursor", "limit"])?;
    actions::list(&api, &call, query).await
}

/// Read a dispute of the SP.
///
/// Signed.
#[utoipa::path(
    get, path = "/v1/sp/disputes/{id}", tag = "sp", operation_id = "sp_get_dispute",
    params(("id" = values::DisputeId, Path, description = "The dispute", example = "E20260101120000000-44-00001")),
    responses((status = 200, description = "The dispute with its history", body = DisputeResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    actions::show(&api, &call)
}

/// Answer, accept, comment on or appeal a dispute of the SP.
///
/// Only an answer contests the claim; a comment or a file does not stop the deadline. Signed.
#[utoipa::path(
    post, path = "/v1/sp/disputes/{id}/entries", tag = "sp", operation_id = "sp_add_dispute_entry",
    params(("id" = values::DisputeId, Path, description = "The dispute", example = "E20260101120000000-44-00001")),
    request_body = DisputeEntryRequest,
    responses((status = 200, description = "Recorded", body = DisputeReceiptResponse)),
)]
async fn add_entry(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    actions::add_entry(&api, &call).await
}

/// Attach evidence to a dispute of the SP.
///
/// At most ten files of up to 5 MiB, until the dispute is closed. The buyer can read them. Signed.
#[utoipa::path(
    post, path = "/v1/sp/disputes/{id}/attachments", tag = "sp", operation_id = "sp_attach_to_dispute",
    params(
        ("id" = values::DisputeId, Path, description = "The dispute", example = "E20260101120000000-44-00001"),
        ("name" = String, Query, description = "The file name", example = "receipt.png"),
    ),
    request_body(content = String, content_type = "application/octet-stream"),
    responses((status = 200, description = "Attached", body = DisputeReceiptResponse)),
)]
async fn attach(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    actions::attach(&api, &call).await
}

/// Download evidence of a dispute of the SP.
///
/// Signed.
#[utoipa::path(
    get, path = "/v1/sp/disputes/{id}/attachments/{number}", tag = "sp", operation_id = "sp_get_dispute_attachment",
    params(
        ("id" = values::DisputeId, Path, description = "The dispute", example = "E20260101120000000-44-00001"),
        ("number" = u32, Path, minimum = 1, maximum = 20, description = "The position among the files, 1 to 20", example = 1),
    ),
    responses((status = 200, description = "The file", body = String, content_type = "application/octet-stream")),
)]
async fn download(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    actions::download(&api, &call).await
}
