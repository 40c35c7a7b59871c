//! Operation of a node: health checks, cluster membership, other provinces, storage, alarms and the status page.

use mpss_core::caller::CallerRequest;
use mpss_core::context::Context;
use mpss_core::request_error::RequestError;
use mpss_domain::Command;

pub(crate) mod alarms;
pub(crate) mod cluster;
pub(crate) mod health;
pub(crate) mod provinces;
pub(crate) mod recovery;
pub(crate) mod replicas;
pub(crate) mod resources;
pub(crate) mod service_levels;
pub(crate) mod status_page;
pub(crate) mod storage;
pub(crate) mod traces;

/// Returns `true` if `request` has a stored response, which it gets even if what this node has checked has changed since.
async fn is_repeated(context: &Context, request: &CallerRequest, command: &Command) -> Result<bool, RequestError> {
    let id = request.command(command.clone()).request;
    context.replica.recall_response(id).await?;
    Ok(id.is_some_and(|id| context.replica.read(|state| state.knows_request(id))))
}
