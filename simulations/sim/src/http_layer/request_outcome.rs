//! Classification of a response as exactly one of: final, not applied and retryable, or unknown.

use mpss_client::Response;
use mpss_routing::http::NoReply;
use mpss_routing::wire::NOT_DONE_HEADER;

/// Outcome of one attempt.
#[derive(Debug, Clone)]
pub enum RequestOutcome {
    /// A final response.
    Final(Response),
    /// Not applied; can be retried after this many seconds.
    NotApplied(u64),
    /// May or may not have been applied.
    Unknown,
}

/// Classifies the result of an attempt.
///
/// # Errors
/// Fails if the response fits no class, or more than one.
pub fn of(reply: Result<Response, NoReply>) -> Result<RequestOutcome, String> {
    let reply = match reply {
        Ok(reply) => reply,
        Err(NoReply::NotSent) => return Ok(RequestOutcome::NotApplied(0)),
        Err(NoReply::Unknown) => return Ok(RequestOutcome::Unknown),
    };
    let not_done = reply.header(NOT_DONE_HEADER) == Some("1");
    let retry_after = reply.header("retry-after").and_then(|seconds| seconds.parse().ok());
    let code = reply.code().to_owned();
    let wrong = |what: &str| Err(format!("{} {code:?} {what}: {reply:?}", reply.status));
    match reply.status {
        200..=299 | 404 | 413 | 422 if not_done || retry_after.is_some() => wrong("is final but marked retryable"),
        200..=299 | 404 | 413 | 422 => Ok(RequestOutcome::Final(reply)),
        429 | 503 => match retry_after {
            Some(seconds) if not_done => Ok(RequestOutcome::NotApplied(seconds)),
            Some(_) => wrong("is not marked as not applied"),
            None => wrong("lacks Retry-After"),
        },
        // An incomplete body is never processed.
        408 if code == "body_incomplete" => Ok(RequestOutcome::NotApplied(0)),
        504 if not_done => wrong("is unknown but marked as not applied"),
        504 if code == "outcome_unknown" => Ok(RequestOutcome::Unknown),
        _ => wrong("is not a valid response to a well-formed request"),
    }
}
