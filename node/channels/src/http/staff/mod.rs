//! Sessions, people, tokens, acts that wait, and the audit log.

use axum::http::StatusCode;
use axum::response::Response;
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::accepted;
use mpss_domain::staff::{Name, Role};
use mpss_domain::{Outcome, Reply, Verb};
use serde::Serialize;
use utoipa::ToSchema;

use super::answer;
use super::api_request::Answer;
use super::api_state::ApiState;
use crate::http::access::Route;
use crate::intake::{EdgeCode, Problem, field};

pub(super) mod acts;
mod audit;
mod keys;
mod people;
mod policy;
mod sessions;
mod tokens;

pub(super) fn routes() -> Vec<Route> {
    [
        sessions::routes(),
        people::routes(),
        tokens::routes(),
        acts::routes(),
        policy::routes(),
        audit::routes(),
        keys::routes(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// An act that is done, or waits for a second person.
#[derive(Debug, Serialize, ToSchema)]
struct ActTaken {
    /// `done` or `waiting`.
    #[schema(example = "waiting")]
    status: &'static str,
    /// Id of the act that waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "M20260101120000000-44-00001")]
    act_id: Option<String>,
    /// The new token, or the path of the invitation at the operator's door; good once the act is done. It is kept nowhere, so a
    /// repeated request is answered without it.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
    /// Position in the province's log.
    log_index: u64,
}

/// The answer to an act that was not refused.
pub(crate) fn taken(reply: &Reply, secret: Option<String>) -> Response {
    let done =
        ActTaken { status: "done", act_id: None, secret: secret.filter(|_| !reply.replayed), log_index: reply.index };
    match reply.outcome {
        Outcome::ActWaits(id) => answer::accepted(
            &ActTaken { status: "waiting", act_id: Some(id.to_string()), ..done },
            reply,
            &format!("/v1/acts/{id}"),
        ),
        _ => answer::changed(StatusCode::OK, &done, reply),
    }
}

async fn act(api: &ApiState, request: CallerRequest, verb: Verb, secret: Option<String>) -> Answer {
    let mut reply = api.context.propose(&request, verb).await?;
    if !matches!(reply.outcome, Outcome::ActWaits(_)) {
        reply = accepted(reply).map_err(super::accounts::of_path)?;
    }
    Ok(taken(&reply, secret))
}

/// Names have one spelling, and none of the signs by which audit lines join them.
pub(super) fn name(field: &'static str, text: &str) -> Result<Name, Problem> {
    let is_plain = text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'));
    let name = text.parse().ok().filter(|_| is_plain);
    name.ok_or_else(|| Problem::field(EdgeCode::InvalidId, field, "1 to 32 small letters, digits, '-' or '_'"))
}

fn roles(names: &[String]) -> Result<Vec<Role>, Problem> {
    field::within("roles", names.len(), 1..=Role::ALL.len())?;
    let known = Role::ALL.map(|role| (role.name(), role));
    let roles: std::collections::BTreeSet<_> =
        names.iter().map(|name| field::choice("roles", name, &known)).collect::<Result<_, _>>()?;
    Ok(roles.into_iter().collect())
}

fn names_of(roles: &[Role]) -> Vec<String> {
    roles.iter().map(|role| role.name().to_owned()).collect()
}
