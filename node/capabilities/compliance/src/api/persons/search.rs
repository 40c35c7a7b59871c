//! The search for a person by ID number. It is a POST, so that no URL has the number.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::compliance::persons::{PersonSearchRequest, PersonSearchResponse};
use mpss_core::request_error::RequestError;
use mpss_domain::compliance::blocklist::BlocklistTarget;
use mpss_domain::compliance::persons::PersonKey;
use mpss_domain::staff::Permission;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::card_cipher::identity::IdNumber;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(search, PersonSearch)]
}

/// Validates the field `id_number`, and returns its digest. The error never echoes the input.
pub(crate) fn person_key(api: &ApiState, id_number: &str) -> Result<PersonKey, Problem> {
    let number = IdNumber::parse(id_number, api.wall_time().business_day())
        .map_err(|error| Problem::field(ErrorCode::InvalidValue, "id_number", error.to_string()))?;
    Ok(api.card_cipher()?.person_key(&number))
}

/// Find a person by ID number.
///
/// Changes nothing. The audit log records the search with the number's reference.
#[utoipa::path(
    post, path = "/v1/person-searches", tag = "compliance", operation_id = "search_person",
    request_body = PersonSearchRequest<'_>,
    responses((status = 200, description = "The result, also for an unknown number", body = PersonSearchResponse)),
)]
async fn search(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.key()?;
    let input: PersonSearchRequest<'_> = call.json()?;
    let key = person_key(&api, input.id_number.reveal())?;
    let reader = call.staff()?;
    api.audit_request(&call, Permission::PersonSearch, key.reference(), None).await?;
    let read = |state: &mpss_domain::State| {
        let entries = state.blocklist_of(BlocklistTarget::IdNumber(key)).into_iter();
        let visible = entries.filter(|entry| state.may_see_blocklist_entry(reader, entry));
        PersonSearchResponse {
            id_reference: key.reference(),
            customer_code: state.person(key).map(|person| person.code.to_string()),
            blocklist_entries: visible.map(|entry| entry.number).collect(),
        }
    };
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&found))
}
