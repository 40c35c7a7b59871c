//! The response to a staff operation that may need a second user's approval (maker-checker).

use axum::http::StatusCode;
use axum::response::Response;
use mpss_domain::{Outcome, Reply};
use mpss_values::{ApprovalId, OperationStatus};
use serde::Serialize;
use utoipa::ToSchema;

use crate::response;

/// Result of an operation that was applied or awaits approval.
#[derive(Debug, Serialize, ToSchema)]
pub struct OperationResult {
    /// Whether an operation has taken effect or awaits a checker.
    status: OperationStatus,
    /// Id of the approval request, if the operation awaits approval.
    #[serde(skip_serializing_if = "Option::is_none")]
    approval_id: Option<ApprovalId>,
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
        status: OperationStatus::Done,
        approval_id: None,
        secret: secret.filter(|_| !reply.replayed),
        log_index: reply.index,
    };
    match reply.outcome {
        Outcome::ApprovalPending(id) => response::accepted(
            &OperationResult { status: OperationStatus::Waiting, approval_id: Some(id.into()), ..done },
            reply,
            &format!("/v1/approvals/{id}"),
        ),
        _ => response::changed(StatusCode::OK, &done, reply),
    }
}
