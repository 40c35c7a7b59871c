//! The response to a staff operation that may need a second user's approval (maker-checker).

use axum::http::StatusCode;
use axum::response::Response;
use mpss_domain::{Outcome, Reply};
use serde::Serialize;
use utoipa::ToSchema;

use crate::response;

/// Result of an operation that was applied or awaits approval.
#[derive(Debug, Serialize, ToSchema)]
pub struct OperationResult {
    /// `done` or `waiting`.
    #[schema(example = "waiting")]
    status: &'static str,
    /// Id of the approval request, if the operation awaits approval.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "M20260101120000000-44-00001")]
    approval_id: Option<String>,
    /// The new token, or the path of the invitation on the operator listener; valid once the operation is applied. It
    /// is not stored, so the response to a repeated request omits it.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
    /// Index of the entry in the province's log.
    log_index: u64,
}

/// Returns the response to an operation that was not refused: 202 if it awaits approval, otherwise 200. `secret` is
/// omitted from a replayed response.
pub fn operation_result(reply: &Reply, secret: Option<String>) -> Response {
    let done = OperationResult {
        status: "done",
        approval_id: None,
        secret: secret.filter(|_| !reply.replayed),
        log_index: reply.index,
    };
    match reply.outcome {
        Outcome::ApprovalPending(id) => response::accepted(
            &OperationResult { status: "waiting", approval_id: Some(id.to_string()), ..done },
            reply,
            &format!("/v1/approvals/{id}"),
        ),
        _ => response::changed(StatusCode::OK, &done, reply),
    }
}
