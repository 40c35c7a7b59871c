//! Endpoints for the bank (source §6.1.2 and 6.1.3): bind and unbind cards, push top-ups and freeze accounts. Each
//! request is signed with a shared key, which identifies the bank. Another bank's bindings are reported as not found.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::{of_path, unexpected};
use mpss_client::{BankBindRequest, ConfirmBindingRequest};
use mpss_core::home::ConfirmBinding;
use mpss_core::request_error::RequestError;
use mpss_domain::rails::funding::{Binding, BindingStatus, Card};
use mpss_domain::{AccountId, BindingId, Outcome, Refusal, State as ProvinceState};
use mpss_http::validation::field;
use mpss_http::validation::json::Str;
use mpss_http::validation::request_id::RequestKey;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem, response};
use mpss_mutants::{Mutant, is_planted};
use mpss_values as values;
use mpss_values::{BindingMode, Input, PhoneNumber, Timestamp, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::accounts::account_changed;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(bind, Credential::Bank),
        route!(show, Credential::Bank).forward_by_id::<BindingId>(),
        route!(unbind, Credential::Bank).forward_by_id::<BindingId>(),
        route!(freeze, Credential::Bank).forward_by_id::<BindingId>(),
        route!(unfreeze, Credential::Bank).forward_by_id::<BindingId>(),
        route!(push, Credential::Bank),
        route!(confirm, AccountUse),
    ]
}

/// A binding, as the bank sees it.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Binding)]
pub(crate) struct BindingResponse {
    /// The binding's id.
    binding_id: values::BindingId,
    /// Status of the binding of a bank card.
    status: values::BindingStatus,
    /// The subscriber's number.
    msisdn: PhoneNumber,
    /// The card's last four digits.
    #[schema(example = "1234")]
    card_last_four: String,
    /// The bank account, once the binding is active.
    #[serde(skip_serializing_if = "Option::is_none")]
    account_id: Option<values::AccountId>,
    /// The home province's log index at which this was read.
    log_index: u64,
}

impl BindingResponse {
    fn new(binding: &Binding, log_index: u64) -> Self {
        let account_id = match binding.status {
            BindingStatus::Active(account) => Some(account.into()),
            _ => None,
        };
        Self {
            binding_id: binding.id.into(),
            status: binding.status.into(),
            msisdn: binding.msisdn.into(),
            card_last_four: binding.card.last_four.clone(),
            account_id,
            log_index,
        }
    }
}

pub(crate) fn digits<'a>(
    name: &'static str,
    text: &'a str,
    lengths: std::ops::RangeInclusive<usize>,
) -> Result<&'a str, Problem> {
    if lengths.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Ok(text);
    }
    let detail = format!("{} to {} digits", lengths.start(), lengths.end());
    Err(Problem::field(ErrorCode::InvalidText, name, detail))
}

/// Validates the card fields of a bank's request.
pub(crate) fn card(
    call: &ApiRequest,
    bank: &Str<'_>,
    token: &Str<'_>,
    last_four: &Str<'_>,
    mode: &Input<BindingMode>,
) -> Result<Card, Problem> {
    Ok(Card {
        bank: digits("bank", bank.as_str(), 8..=11)?.to_owned(),
        token: digits("card_token", token.as_str(), 13..=19)?.to_owned(),
        last_four: digits("card_last_four", last_four.as_str(), 4..=4)?.to_owned(),
        pre_freeze: field::parse("mode", mode)? == BindingMode::PreFreeze,
        bank_name: call.caller.bank_name(),
    })
}

/// Bind a card to a number.
///
/// The subscriber is sent a code to confirm it with. Called by the bank.
#[utoipa::path(
    post, path = "/v1/bank/bindings", tag = "bank", operation_id = "bind_card",
    request_body = BankBindRequest<'_>,
    responses((status = 201, description = "A confirmation code was sent to the subscriber", body = BindingResponse)),
)]
pub(crate) async fn bind(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: BankBindRequest<'_> = call.json()?;
    let msisdn = field::parse("msisdn", &input.msisdn)?;
    if !input.holder_checked {
        return Err(Problem::field(
            ErrorCode::InvalidChoice,
            "holder_checked",
            "must be true: a card can be bound only to its holder's number",
        ));
    }
    let card = card(&call, &input.bank, &input.card_token, &input.card_last_four, &input.mode)?;
    let binding_request = field::optional("binding_request_id", &input.binding_request_id)?;
    if let Some(owner) = api.remote_home(msisdn)? {
        return api.forward(&call, owner).await;
    }
    let request = call.request(key, &input);
    let reply = match binding_request {
        Some(binding_request) => {
            api.home.bind_requested_card(request, binding_request, msisdn, card).await.map_err(of_binding_request)?
        }
        None => api.home.bind_card(request, msisdn, card).await?,
    };
    let Outcome::Binding(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let body = BindingResponse {
        binding_id: id.into(),
        status: BindingStatus::Waiting.into(),
        msisdn: msisdn.into(),
        card_last_four: input.card_last_four.as_str().to_owned(),
        account_id: None,
        log_index: reply.index,
    };
    Ok(response::created(&body, &reply, &format!("/v1/bank/bindings/{id}")))
}

/// Attributes errors about the binding request to the field that names it.
fn of_binding_request(error: RequestError) -> Problem {
    let problem = Problem::from(error);
    if problem.code().starts_with("binding_request_") { problem.with_field("binding_request_id") } else { problem }
}

/// Get a card binding.
///
/// Called by the bank.
#[utoipa::path(
    get, path = "/v1/bank/bindings/{id}", tag = "bank", operation_id = "get_binding",
    params(
        ("id" = values::BindingId, Path, description = "The binding", example = "B20260101120000000-44-00001"),
    ),
    responses((status = 200, description = "The binding", body = BindingResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: BindingId = call.id()?;
    let bank = call.caller.bank_name();
    let read =
        |state: &ProvinceState| state.binding_at(bank, id).map(|binding| BindingResponse::new(&binding, state.index()));
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&found.ok_or_else(|| Problem::refused(Refusal::BindingNotFound).for_path_resource())?))
}

/// Revoke a card binding.
///
/// Closes the account on the card. Called by the bank.
#[utoipa::path(
    post, path = "/v1/bank/bindings/{id}/revoke", tag = "bank", operation_id = "unbind_card",
    params(
        ("id" = values::BindingId, Path, description = "The binding", example = "B20260101120000000-44-00001"),
    ),
    responses((status = 200, description = "Revoked", body = BindingRevokedResponse)),
)]
pub(crate) async fn unbind(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, BindingId) = (call.key()?, call.id()?);
    call.no_body()?;
    let reply = api.home.unbind_card(call.request(key, &()), id).await.map_err(of_path)?;
    let body = BindingRevokedResponse { binding_id: id.into(), log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// A revoked binding.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = BindingRevoked)]
pub(crate) struct BindingRevokedResponse {
    /// The binding's id.
    binding_id: values::BindingId,
    /// Position in the home province's log.
    log_index: u64,
}

/// A top-up that the bank pushes.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PushTopUp)]
pub(crate) struct PushTopUpRequest<'a> {
    /// Number of the virtual account's owner.
    msisdn: Input<PhoneNumber>,
    /// Amount in yuan.
    amount: Input<Yuan>,
    /// The bank's unique reference, which identifies the top-up here and in its reconciliation file.
    #[serde(borrow)]
    #[schema(value_type = String, example = "20260101000042")]
    bank_reference: Str<'a>,
}

/// A top-up that the bank has pushed.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PushedTopUp)]
pub(crate) struct PushTopUpResponse {
    /// The top-up.
    top_up_id: values::TopUpId,
    /// Amount in yuan.
    amount: Yuan,
    /// Position in the home province's log.
    log_index: u64,
}

/// Push a top-up into a virtual account (划账充值).
///
/// Called by the bank. `bank_reference` serves as the request id: a repetition gets the first response, even with
/// another `Idempotency-Key`.
#[utoipa::path(
    post, path = "/v1/bank/top-ups", tag = "bank", operation_id = "push_top_up",
    request_body = PushTopUpRequest<'_>,
    responses((status = 201, description = "Credited", body = PushTopUpResponse)),
)]
pub(crate) async fn push(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.key()?;
    let input: PushTopUpRequest<'_> = call.json()?;
    let msisdn = field::parse("msisdn", &input.msisdn)?;
    let money = field::parse("amount", &input.amount)?;
    let reference = text::code("bank_reference", input.bank_reference.as_str())?;
    let key = RequestKey::of_reference(&reference);
    let key = if is_planted(Mutant::BankTopUpReplayed) { call.key()? } else { key };
    if let Some(owner) = api.remote_home(msisdn)? {
        return api.forward(&call, owner).await;
    }
    let reply = api.home.push_top_up(call.request(key, &input), msisdn, money, reference).await?;
    let Outcome::ToppedUp { top_up, amount, .. } = reply.outcome else { return Err(unexpected(&reply)) };
    let body = PushTopUpResponse { top_up_id: top_up.into(), amount: Yuan(amount), log_index: reply.index };
    Ok(response::changed(StatusCode::CREATED, &body, &reply))
}

/// A request to freeze an account.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = FreezeByBank)]
pub(crate) struct BankFreezeRequest {
    /// The time at which the account is unfrozen automatically (RFC 3339).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    until: Option<Input<Timestamp>>,
}

/// Freeze the account on a card (账户冻结).
///
/// Called by the bank.
#[utoipa::path(
    post, path = "/v1/bank/bindings/{id}/freeze", tag = "bank", operation_id = "freeze_by_bank",
    params(
        ("id" = values::BindingId, Path, description = "The binding", example = "B20260101120000000-44-00001"),
    ),
    request_body = BankFreezeRequest,
    responses((status = 200, description = "Frozen", body = mpss_client::AccountResponse)),
)]
pub(crate) async fn freeze(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, BindingId) = (call.key()?, call.id()?);
    let input: BankFreezeRequest = call.json()?;
    let until = field::optional("until", &input.until)?;
    let account = account_on(&api, &call, id).await?;
    let reply = api.home.freeze_by_back_office(call.request(key, &input), account, until).await?;
    account_changed(&api, StatusCode::OK, &reply).await
}

/// Unfreeze the account on a card (解冻).
///
/// Called by the bank. Lifts a freeze ordered by the bank or customer service, which the payment password cannot lift.
/// A freeze ordered by the subscriber remains.
#[utoipa::path(
    post, path = "/v1/bank/bindings/{id}/unfreeze", tag = "bank", operation_id = "unfreeze_by_bank",
    params(
        ("id" = values::BindingId, Path, description = "The binding", example = "B20260101120000000-44-00001"),
    ),
    responses((status = 200, description = "Unfrozen", body = mpss_client::AccountResponse)),
)]
pub(crate) async fn unfreeze(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, BindingId) = (call.key()?, call.id()?);
    call.no_body()?;
    let account = account_on(&api, &call, id).await?;
    let reply = api.home.unfreeze_by_back_office(call.request(key, &()), account).await?;
    account_changed(&api, StatusCode::OK, &reply).await
}

/// Returns the account of an active binding of the calling bank.
async fn account_on(api: &ApiState, call: &ApiRequest, binding: BindingId) -> Result<AccountId, Problem> {
    let bank = call.caller.bank_name();
    let read = |state: &ProvinceState| state.binding_at(bank, binding).map(|binding| binding.status);
    match api.context.replica.read_linearizable(read).await.map_err(RequestError::from)? {
        Some(BindingStatus::Active(account)) => Ok(account),
        _ => Err(Problem::refused(Refusal::BindingNotFound).for_path_resource()),
    }
}

/// Confirm a card binding.
///
/// Requires the code that was sent by SMS, and opens the bank account (source §6.1.2).
#[utoipa::path(
    post, path = "/v1/bindings/confirm", tag = "accounts", operation_id = "confirm_binding",
    request_body = ConfirmBindingRequest<'_>,
    responses((status = 201, description = "The account is open", body = mpss_client::AccountResponse)),
)]
pub(crate) async fn confirm(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: ConfirmBindingRequest<'_> = call.json()?;
    let code = digits("code", &field::ungrouped(input.code.reveal()), 6..=6)?.parse().expect("six digits are a number");
    let confirm = ConfirmBinding {
        msisdn: field::parse("msisdn", &input.msisdn)?,
        code,
        password: field::password("payment_password", input.payment_password.reveal())?,
        daily_limit: field::optional("daily_limit", &input.daily_limit)?,
        per_payment_limit: field::optional("per_payment_limit", &input.per_payment_limit)?,
    };
    api.admit(call.source(), confirm.msisdn.number())?;
    if let Some(owner) = api.remote_home(confirm.msisdn)? {
        return api.forward(&call, owner).await;
    }
    let reply = api.home.confirm_binding(call.request(key, &input), confirm).await?;
    account_changed(&api, StatusCode::CREATED, &reply).await
}
