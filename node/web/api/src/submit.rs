//! Proposal of staff commands that may need a checker.

use mpss_core::caller::CallerRequest;
use mpss_core::request_error::accepted;
use mpss_domain::{Command, Outcome};
use mpss_http::approval::operation_result;

use crate::api_request::HandlerResult;
use crate::api_state::ApiState;

/// Proposes a staff command. Responds with 202 and the approval request if it needs a checker, otherwise with 200.
pub async fn submit(api: &ApiState, request: CallerRequest, command: Command, secret: Option<String>) -> HandlerResult {
    let mut reply = api.context.propose(&request, command).await?;
    if !matches!(reply.outcome, Outcome::ApprovalPending(_)) {
        reply = accepted(reply).map_err(crate::errors::of_path)?;
    }
    Ok(operation_result(&reply, secret))
}
