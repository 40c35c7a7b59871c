//! The search for a person by ID number. It is a POST, so that no URL has the number.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::compliance::persons::{PersonSearchRequest, PersonSearchResponse};
use mpss_core::nation;
use mpss_core::request_error::RequestError;
use mpss_domain::compliance::blocklist::BlocklistTarget;
use mpss_domain::compliance::persons::PersonKey;
use mpss_domain::staff::Permission;
use mpss_domain::{CustomerCode, NationalCode, PublicCode};
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::card_cipher::identity::IdNumber;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(search, PersonSearch)]
}

/// The digests of an ID number.
pub(crate) struct IdDigests {
    pub(crate) key: PersonKey,
    /// `None` in a province that is on its own.
    pub(crate) national: Option<NationalCode>,
}

/// Returns the code under which this province stores the customer that the path names.
pub(super) async fn customer_in_path(api: &ApiState, call: &ApiRequest) -> Result<CustomerCode, Problem> {
    let code: PublicCode = call.id()?;
    let found = api.context.replica.read_linearizable(|state| state.provincial_code(code)).await;
    Ok(found.map_err(RequestError::from)?.ok_or(ErrorCode::SubscriberNotFound)?)
}

/// Validates the field `id_number`. The error never echoes the input.
pub(crate) fn digests_of(api: &ApiState, id_number: &str) -> Result<IdDigests, Problem> {
    let number = IdNumber::parse(id_number, api.wall_time().business_day()).map_err(|error| {
        Problem::field(ErrorCode::InvalidValue, "id_number", error.to_string())
            .in_chinese("请输入 18 位身份证号码，并核对每一位")
    })?;
    let national = nation::persons::key(&api.context).map(|key| key.code(&number));
    Ok(IdDigests { key: api.card_cipher()?.person_key(&number), national })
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
    let IdDigests { key, national } = digests_of(&api, input.id_number.reveal())?;
    let reader = call.staff()?;
    api.audit_request(&call, Permission::PersonSearch, key.reference(), None).await?;
    let read = |state: &mpss_domain::State| {
        // The entries of a known person already include those of the national code.
        let unknown = national.filter(|_| state.person(key).is_none()).map(BlocklistTarget::NationalCode);
        let entries =
            [BlocklistTarget::IdNumber(key)].into_iter().chain(unknown).flat_map(|target| state.blocklist_of(target));
        let visible = entries.filter(|entry| state.may_see_blocklist_entry(reader, entry));
        PersonSearchResponse {
            id_reference: key.reference(),
            customer_code: state.person(key).map(|person| state.public_code(person.code).to_string()),
            blocklist_entries: visible.map(|entry| entry.number).collect(),
        }
    };
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&found))
}
