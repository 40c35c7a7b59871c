//! Problems that many handlers return.

use mpss_core::request_error::RequestError;
use mpss_domain::Reply;
use mpss_http::{ErrorCode, Problem};

/// Converts the error of a request about the resource in the path. A missing resource is 404.
pub fn of_path(error: RequestError) -> Problem {
    Problem::from(error).for_path_resource()
}

/// Logs an outcome that the command cannot have, and returns 500. The command was applied, so the response must not claim
/// otherwise.
pub fn unexpected(reply: &Reply) -> Problem {
    tracing::error!(outcome = ?reply.outcome, index = reply.index, "the outcome does not match the command");
    Problem::new(ErrorCode::Internal)
}
