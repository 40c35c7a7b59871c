//! Subscriber endpoints: accounts and real-name tier.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::SubscriberResponse;
use mpss_core::request_error::RequestError;
use mpss_domain::{Command, Refusal, command};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{Input, PhoneNumber};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::account_response::{add_upp_balance, current_account};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(show, SubscriberRead).forward_by_msisdn().delegated(),
        route!(record_tier, SubscriberTier).forward_by_msisdn().unmasked(),
    ]
}

/// Get a subscriber with its accounts.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}", tag = "accounts", operation_id = "get_subscriber",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "The subscriber", body = SubscriberResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let msisdn = call.msisdn()?;
    api.admit(call.source(), msisdn.number())?;
    let wall = api.wall_time();
    let found = api.context.replica.read_linearizable(|state| {
        let now = state.now().max(wall);
        let number_info = state.number_info(msisdn).ok_or(Refusal::UnknownNumber)?;
        let Some(subscriber) = state.subscriber(msisdn) else {
            // Another operator's number gets a specific refusal; one of ours simply has no accounts yet.
            state.home_of(msisdn)?;
            return Ok(None);
        };
        let accounts = subscriber.accounts.iter().flatten().filter_map(|id| state.account(*id));
        Ok(Some(SubscriberResponse {
            msisdn: msisdn.into(),
            operator: number_info.operator.into(),
            home_province: number_info.home.into(),
            customer_code: state.public_code(subscriber.customer_code).to_string(),
            tier: subscriber.tier.into(),
            language: subscriber.language.into(),
            accounts: accounts.map(|account| current_account(state, &account, now.business_day())).collect(),
            default_kind: subscriber.default_kind.into(),
            log_index: state.index(),
        }))
    });
    let found = found
        .await
        .map_err(RequestError::from)?
        .map_err(|refusal: Refusal| Problem::refused(refusal).for_path_resource())?;
    let mut body = found.ok_or(ErrorCode::SubscriberNotFound)?;
    for account in &mut body.accounts {
        add_upp_balance(&api.context, account).await;
    }
    Ok(response::found(&body))
}

/// Result of an identity check.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RecordTier, example = json!({ "tier": "full" }))]
pub(crate) struct TierRequest {
    /// The real-name tier established by the check.
    tier: Input<values::Tier>,
}

/// The tier of a subscriber.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = RecordedTier)]
pub(crate) struct TierResponse {
    /// The subscriber's phone number.
    msisdn: PhoneNumber,
    /// The new real-name tier.
    tier: values::Tier,
    /// Position in the home province's log.
    log_index: u64,
}

/// Record an identity check of a subscriber (实名核验).
///
/// The tier's limits apply immediately, and an SMS reports a change of tier. Limits set on individual accounts do not change,
/// except that those which a verified person has never chosen rise with the tier.
#[utoipa::path(
    put, path = "/v1/subscribers/{msisdn}/tier", tag = "accounts", operation_id = "record_tier",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    request_body = TierRequest,
    responses((status = 200, description = "Recorded", body = TierResponse)),
)]
pub(crate) async fn record_tier(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, msisdn) = (call.key()?, call.msisdn()?);
    let input: TierRequest = call.json()?;
    let tier = field::parse("tier", &input.tier)?;
    let command = Command::RecordTier(command::RecordTier { msisdn, tier });
    let reply = api.propose(call.request(key, &input), command).await.map_err(Problem::for_path_resource)?;
    let body = TierResponse { msisdn: msisdn.into(), tier: tier.into(), log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}
