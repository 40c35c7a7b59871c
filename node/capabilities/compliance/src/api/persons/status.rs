//! The real-name status of a number or a person.

use axum::extract::State;
use mpss_api::access::record::Record;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::compliance::persons::{PersonCheckInfo, PersonInfo, PersonSpendingInfo, PersonStatusResponse};
use mpss_core::request_error::RequestError;
use mpss_domain::accounts::Tier;
use mpss_domain::compliance::persons::{Person, PersonPolicy};
use mpss_domain::{BusinessDay, CustomerCode, Money, Msisdn};
use mpss_http::{ErrorCode, response};
use mpss_values as values;
use mpss_values::{IdDocumentStatus, IdentitySource, SpendingPeriod};

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(of_number, SubscriberRead).forward_by_msisdn().delegated(),
        route!(of_person, PersonRead).record(Record::Person),
    ]
}

/// Get the real-name status of a number (实名信息).
///
/// Has the tier, the masked name and document, the recorded checks, the person's other numbers and the spending limit.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}/identity", tag = "accounts", operation_id = "get_identity",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "The current status", body = PersonStatusResponse)),
)]
async fn of_number(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let msisdn = call.msisdn()?;
    api.admit(call.source(), msisdn.number())?;
    respond(&api, &call, Customer::Number(msisdn)).await
}

/// Get a verified person of this province.
///
/// The person can be read until the erasure, even without a number.
#[utoipa::path(
    get, path = "/v1/persons/{id}", tag = "accounts", operation_id = "get_person",
    params(("id" = String, Path, description = "The customer code", pattern = "^([0-9]{13}|[0-9]{24})$", example = "4400000000016")),
    responses((status = 200, description = "The person", body = PersonStatusResponse)),
)]
async fn of_person(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    respond(&api, &call, Customer::Person(super::search::customer_in_path(&api, &call).await?)).await
}

#[derive(Clone, Copy)]
enum Customer {
    Number(Msisdn),
    Person(CustomerCode),
}

async fn respond(api: &ApiState, call: &ApiRequest, customer: Customer) -> HandlerResult {
    // Staff get their masks from the access check. The holder of one phone must not learn the person's other numbers.
    let own = match customer {
        Customer::Number(msisdn) if call.caller.principal().is_none() => Some(msisdn),
        _ => None,
    };
    let read = |state: &mpss_domain::State| status(api, state, customer, own);
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&found.ok_or(ErrorCode::SubscriberNotFound)?))
}

fn status(
    api: &ApiState,
    state: &mpss_domain::State,
    customer: Customer,
    own: Option<Msisdn>,
) -> Option<PersonStatusResponse> {
    let (policy, today) = (&state.compliance_policy().persons, state.now().max(api.wall_time()).business_day());
    let (code, tier, attempts_left) = match customer {
        Customer::Number(msisdn) => {
            let subscriber = state.subscriber(msisdn)?;
            (subscriber.customer_code, subscriber.tier, Some(state.verifications_left(msisdn, today)))
        }
        Customer::Person(code) => (code, state.person_with_code(code)?.tier(), None),
    };
    Some(PersonStatusResponse {
        customer_code: state.public_code(code).to_string(),
        tier: tier.into(),
        person: state.person_with_code(code).map(|person| describe(api, &person, policy, today, own)),
        spending: state.spending_limit(code, tier, today).map(|spending| PersonSpendingInfo {
            period: if spending.is_yearly { SpendingPeriod::Year } else { SpendingPeriod::Total },
            limit: spending.limit.into(),
            used: spending.used.into(),
            remaining: (spending.limit - spending.used).max(Money::ZERO).into(),
            transfers_allowed: tier != Tier::Anonymous || policy.spending.anonymous_transfers,
        }),
        basic_sources: policy.basic_sources,
        full_sources: policy.full_sources,
        online_checks: api.context.rails.identity.is_some(),
        attempts_left,
        log_index: state.index(),
    })
}

fn describe(
    api: &ApiState,
    person: &Person,
    policy: &PersonPolicy,
    today: BusinessDay,
    own: Option<Msisdn>,
) -> PersonInfo {
    let masked = api.context.pins.as_ref().and_then(|cipher| cipher.masked_identity(&person.identity).ok());
    let (name_masked, id_number_masked) =
        masked.map_or_else(|| ("***".to_owned(), "*".repeat(18)), |masked| (masked.name, masked.id_number));
    let document_status = match person.identity.valid_until {
        _ if person.is_lapsed => IdDocumentStatus::Lapsed,
        Some(last) if last < today => IdDocumentStatus::Expired,
        _ => IdDocumentStatus::Valid,
    };
    let online = person.checks.iter().map(|(source, at)| (source.into(), *at));
    let checks = online.chain(person.checked_in_person_at.map(|at| (IdentitySource::InPerson, at)));
    let shown = |number: &Msisdn| {
        if own.is_none_or(|own| own == *number) { (*number).into() } else { values::PhoneNumber::masked(*number) }
    };
    PersonInfo {
        name_masked,
        id_number_masked,
        valid_until: person.identity.valid_until.map(Into::into),
        document_status,
        lapses_on: person.lapses_on(policy).map(Into::into),
        checks: checks.map(|(source, at)| PersonCheckInfo { source, at: at.into() }).collect(),
        numbers: person.numbers.iter().map(shown).collect(),
        erased_at: person.erased_at(policy).map(Into::into),
    }
}
