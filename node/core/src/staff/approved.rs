//! The result of a request that needed approval.
//!
//! The log stores "waiting" as the response to such a request, and the command runs later, in the checker's log entry.
//! A maker who repeats the request after the approval gets the command's result, for example the id of the new SP.

use mpss_domain::{Command, Outcome, Reply, State};

use crate::context::Context;
use crate::request_error::RequestError;

/// Replaces a replayed "waiting" reply by the result of the command if it has been approved since.
pub(crate) async fn resolve(context: &Context, reply: Reply) -> Result<Reply, RequestError> {
    let (Outcome::ApprovalPending(approval), true) = (&reply.outcome, reply.replayed) else { return Ok(reply) };
    let result = |state: &State| {
        let row = state.approval_request(*approval)?;
        // The handler of a group change checks that the approval is still valid.
        row.result().filter(|_| !matches!(row.command(), Some(Command::PermitGroupChange(_))))
    };
    let result = context.replica.read_linearizable(result).await?;
    Ok(result.map_or(reply, |(outcome, index)| Reply { outcome, index, replayed: true }))
}
