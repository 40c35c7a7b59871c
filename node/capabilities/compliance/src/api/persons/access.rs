//! The only read of a full name and ID number, and the request that a checker must approve first.

use axum::extract::State;
use mpss_api::access::masking::mask_text;
use mpss_api::access::record::Record;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::compliance::persons::{FullIdentityResponse, IdentityAccessRequest};
use mpss_core::request_error::RequestError;
use mpss_domain::command::GrantIdentityAccess;
use mpss_domain::{Command, Refusal};
use mpss_http::approval::OperationResult;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem, response};

pub(super) fn routes() -> Vec<Route> {
    vec![route!(request_access, PersonAccess).record(Record::Person), route!(show, PersonUnmask).record(Record::Person)]
}

/// Request access to a person's name and ID number.
///
/// The approval lets the maker, and no other user, read them for two hours.
#[utoipa::path(
    post, path = "/v1/persons/{id}/identity-access", tag = "compliance", operation_id = "request_identity_access",
    params(("id" = String, Path, description = "The customer code", pattern = "^([0-9]{13}|[0-9]{24})$", example = "4400000000016")),
    request_body = IdentityAccessRequest,
    responses((status = 200, description = "Granted", body = OperationResult)),
)]
async fn request_access(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let code = super::search::customer_in_path(&api, &call).await?;
    let input: IdentityAccessRequest = call.json()?;
    let command = GrantIdentityAccess { code, reason: mask_text(&text::text("reason", &input.reason, 200)?) };
    submit(&api, call.request(key, &command), Command::GrantIdentityAccess(Box::new(command)), None).await
}

/// Get a person's name and ID number.
///
/// Needs the caller's approved request for access. The audit log records every read.
#[utoipa::path(
    get, path = "/v1/persons/{id}/identity", tag = "compliance", operation_id = "get_full_identity",
    params(("id" = String, Path, description = "The customer code", pattern = "^([0-9]{13}|[0-9]{24})$", example = "4400000000016")),
    responses((status = 200, description = "The name and the ID number", body = FullIdentityResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let code = super::search::customer_in_path(&api, &call).await?;
    let read = |state: &mpss_domain::State| Some((state.person_with_code(code)?, state.now()));
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let (person, now) = found.ok_or(ErrorCode::SubscriberNotFound)?;
    if !person.is_readable_by(call.staff()?.name, now.max(api.wall_time())) {
        let detail = "request access first; an approval lasts for two hours";
        return Err(Problem::refused(Refusal::NotPermitted).with_detail(detail));
    }
    let (name, number) =
        api.card_cipher()?.decrypt_identity(&person.identity).map_err(|_| ErrorCode::VaultNotConfigured)?;
    Ok(response::found(&FullIdentityResponse {
        full_name: name.reveal().to_owned(),
        id_number: number.reveal().to_owned(),
    }))
}
