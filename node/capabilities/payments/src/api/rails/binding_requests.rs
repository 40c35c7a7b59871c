//! Card-binding requests (绑卡申请). A subscriber requests a binding, the bank is notified, and it responds at its own
//! endpoint (source §5.1). The card number is plaintext only in the request and in the notification to the
//! bank.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::{of_path, unexpected};
use mpss_client::{BindCardRequest, BindingRequestResponse};
use mpss_core::home::RequestedCard;
use mpss_core::request_error::RequestError;
use mpss_domain::rails::binding_request::{BindingRequest, BindingRequestStatus};
use mpss_domain::{BindingRequestId, Outcome, Refusal, State as ProvinceState};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::pan::Pan;
use mpss_values as values;
use mpss_values::Input;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::bank::digits;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(refuse, Credential::Bank).forward_by_id::<BindingRequestId>(),
        route!(create, OwnUse),
        route!(show, SubscriberRead).forward_by_id::<BindingRequestId>().delegated(),
    ]
}

fn current_response(binding_request: &BindingRequest, log_index: u64) -> BindingRequestResponse {
    BindingRequestResponse {
        binding_request_id: binding_request.id.into(),
        status: binding_request.status.into(),
        msisdn: binding_request.msisdn.into(),
        bank: binding_request.bank.clone(),
        card_last_four: binding_request.last_four.clone(),
        binding_id: match binding_request.status {
            BindingRequestStatus::Bound(binding) => Some(binding.into()),
            _ => None,
        },
        refused_because: match binding_request.status {
            BindingRequestStatus::Refused(reason) => Some(reason.into()),
            _ => None,
        },
        until: binding_request.until.into(),
        log_index,
    }
}

/// Returns the binding request as it was when created, so that a replay is identical.
fn initial_response(binding_request: &BindingRequest, log_index: u64) -> BindingRequestResponse {
    BindingRequestResponse {
        status: BindingRequestStatus::Waiting.into(),
        binding_id: None,
        refused_because: None,
        ..current_response(binding_request, log_index)
    }
}

/// Request a card binding (绑卡申请).
///
/// The phone number must be the subscriber's own. The bank is notified and either binds the card or gives a reason. The
/// subscriber confirms the binding with a code sent by SMS.
#[utoipa::path(
    post, path = "/v1/bindings", tag = "accounts", operation_id = "request_binding",
    request_body = BindCardRequest<'_>,
    responses((status = 202, description = "The bank is being notified", body = BindingRequestResponse)),
)]
pub(crate) async fn create(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: BindCardRequest<'_> = call.json()?;
    let msisdn = field::parse("msisdn", &input.msisdn)?;
    let bank = digits("bank", input.bank.as_str(), 8..=11)?.to_owned();
    let malformed = || {
        Problem::field(ErrorCode::InvalidValue, "card_number", "not a valid card number")
            .in_chinese("银行卡号有误，请核对每一位")
    };
    let number =
        Pan::new(&field::ungrouped(input.card_number.reveal())).filter(Pan::is_luhn_valid).ok_or_else(malformed)?;
    api.check_number(&call, msisdn)?;
    api.admit(call.source(), msisdn.number())?;
    if let Some(owner) = api.remote_home(msisdn)? {
        return api.forward(&call, owner).await;
    }
    let rails = &api.context.rails;
    if rails.bank_webhook(rails.bank_of_card(number.digits())).is_none() {
        let detail = "this bank accepts no binding requests here; the operator must configure its webhook URL";
        return Err(Problem::refused(Refusal::RailUnavailable).with_detail(detail));
    }
    let cipher = api.context.pins.as_ref().ok_or_else(|| Problem::new(ErrorCode::VaultNotConfigured))?;
    // The request id covers a keyed digest, because the card number must not be stored in plaintext.
    let request = call.request(key, &(&input, cipher.digest([number.digits()])));
    let reply = api.home.request_binding(request, cipher, RequestedCard { msisdn, bank, number }).await?;
    let Outcome::BindingRequest(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let read = |state: &ProvinceState| {
        state.binding_request(id).map(|binding_request| initial_response(binding_request, reply.index))
    };
    // The request is recorded. If this replica cannot read it in time, the caller must retry.
    let found = api.context.replica.read_at(reply.index, read).await;
    let body = found.map_err(|_| Problem::new(ErrorCode::OutcomeUnknown))?.ok_or_else(|| unexpected(&reply))?;
    Ok(response::accepted(&body, &reply, &format!("/v1/bindings/{id}")))
}

/// Get a card-binding request.
#[utoipa::path(
    get, path = "/v1/bindings/{id}", tag = "accounts", operation_id = "get_binding_request",
    params(("id" = values::BindingRequestId, Path, description = "The card-binding request", example = "Q20260101120000000-44-00001")),
    responses((status = 200, description = "The card-binding request", body = BindingRequestResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: BindingRequestId = call.id()?;
    let read = |state: &ProvinceState| {
        state.binding_request(id).map(|binding_request| current_response(binding_request, state.index()))
    };
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&found.ok_or_else(|| Problem::refused(Refusal::BindingRequestNotFound).for_path_resource())?))
}

/// The bank's refusal to bind a card.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RefuseBinding)]
pub(crate) struct RefuseBindingRequest {
    /// Reason for which a bank refuses to bind a card.
    reason: Input<values::BindingRequestRefusal>,
}

/// A binding request that the bank has refused.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = BindingRefused)]
pub(crate) struct BindingRefusedResponse {
    /// The binding request's id.
    binding_request_id: values::BindingRequestId,
    /// The reason.
    reason: values::BindingRequestRefusal,
    /// Position in the home province's log.
    log_index: u64,
}

/// Refuse a card-binding request.
///
/// The subscriber is notified. Called by the bank.
#[utoipa::path(
    post, path = "/v1/bank/binding-requests/{id}/refusal", tag = "bank", operation_id = "refuse_binding_request",
    params(
        ("id" = values::BindingRequestId, Path, description = "The card-binding request", example = "Q20260101120000000-44-00001"),
    ),
    request_body = RefuseBindingRequest,
    responses((status = 200, description = "Refused", body = BindingRefusedResponse)),
)]
pub(crate) async fn refuse(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, BindingRequestId) = (call.key()?, call.id()?);
    let input: RefuseBindingRequest = call.json()?;
    let reason = field::parse("reason", &input.reason)?;
    let reply = api.home.refuse_binding_request(call.request(key, &input), id, reason).await.map_err(of_path)?;
    let body = BindingRefusedResponse { binding_request_id: id.into(), reason: reason.into(), log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}
