//! Bank accounts for payouts to counterparties (accounting 5.6). An account number is in plaintext only in the request
//! body, for its checker, and in payout files.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::payees::{check_owner, encrypted};
use mpss_client::PayoutAccountRequest;
use mpss_domain::accounting::Counterparty;
use mpss_domain::command::SetPayoutAccount;
use mpss_domain::sps::admission::SettlementAccount;
use mpss_domain::{Command, Refusal, SpId, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem};
use mpss_values as values;
use mpss_values::PayoutAccountStatus;
use serde::Serialize;
use serde_json::{Value, json};
use utoipa::ToSchema;

use super::Terms;
use super::agreements::CounterpartyPath;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(show_of_sp, AccountingRead | SpOwn).forward_by_id::<SpId>().unmasked(),
        route!(set_of_sp, AgreementSet).forward_by_id::<SpId>().unmasked(),
        route!(show, AccountingRead).forward_by_counterparty().unmasked(),
        route!(set, AgreementSet).forward_by_counterparty().unmasked(),
    ]
}

/// The account that a counterparty is paid into.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PayoutAccount)]
struct PayoutAccountResponse<'a> {
    /// The counterparty.
    counterparty: values::Counterparty,
    /// Account holder.
    name: &'a str,
    /// The bank's 12-digit CNAPS code, its BIC, or its name.
    bank: &'a str,
    /// The last four digits of its number.
    #[schema(example = "2345")]
    last_four: &'a str,
    /// `active`, or `returned` once a payout to it was returned.
    status: PayoutAccountStatus,
}

fn account_json(counterparty: &Counterparty, name: &str, account: &SettlementAccount) -> Value {
    let SettlementAccount { bank, last_four, .. } = account;
    json!(PayoutAccountResponse {
        counterparty: counterparty.into(),
        name,
        bank,
        last_four,
        status: PayoutAccountStatus::Active
    })
}

fn newest<'a>(state: &'a ProvinceState, counterparty: &Counterparty) -> Option<(&'a str, &'a SettlementAccount)> {
    state.payout_account(counterparty, state.payout_account_version(counterparty))
}

async fn show_of(api: &ApiState, call: &ApiRequest, counterparty: Counterparty) -> HandlerResult {
    let read = |state: &ProvinceState| {
        let (name, account) = newest(state, &counterparty).ok_or(Refusal::SettlementAccountMissing)?;
        let mut body = account_json(&counterparty, name, account);
        if state.payout_account_failed(&counterparty) {
            body["status"] = "returned".into();
        }
        Ok(body)
    };
    Terms::PayoutAccount(counterparty.clone()).show(api, call, read).await
}

async fn set_of(api: &ApiState, call: &ApiRequest, counterparty: Counterparty) -> HandlerResult {
    let request: PayoutAccountRequest<'_> = call.json()?;
    let name = request.name.as_deref().map(|name| text::text("name", name, text::NAME_CHARS_MAX)).transpose()?;
    let bank = text::text("bank", &request.bank, text::NAME_CHARS_MAX)?;
    let number = field::bank_account("number", request.number.reveal())?;
    let number = number.as_str();
    let vault = api.card_cipher()?;
    // The keyed digest stands in for the account number, so that a repeated request is recognized.
    let content = (&request, vault.digest([counterparty.to_string().as_str(), number]));
    let terms = Terms::PayoutAccount(counterparty.clone());
    let make = |state: &ProvinceState| {
        let known = newest(state, &counterparty).map(|(name, _)| name).or_else(|| match &counterparty {
            Counterparty::Sp(sp) => state.sp(*sp).map(|sp| sp.name.as_str()),
            Counterparty::Agent(name) => Some(name.as_str()),
            _ => None,
        });
        let holder = name
            .as_deref()
            .or(known)
            .ok_or_else(|| Problem::field(ErrorCode::MissingField, "name", "the account holder is required"))?;
        if let Counterparty::Owner(wallet) = &counterparty {
            check_owner(api, state, *wallet, holder)?;
        }
        let new = SetPayoutAccount { account: encrypted(api, holder, bank, number)?, counterparty };
        Ok(Command::SetPayoutAccount(Box::new(new)))
    };
    terms.change(api, call, &content, make).await
}

/// Get the account that an SP is paid into.
#[utoipa::path(
    get, path = "/v1/sps/{id}/payout-account", tag = "accounting", operation_id = "get_sp_payout_account",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "The last approved account, or else the one in the application", body = PayoutAccountResponse<'_>)),
)]
async fn show_of_sp(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    show_of(&api, &call, Counterparty::Sp(call.id()?)).await
}

/// Propose another account for an SP.
#[utoipa::path(
    put, path = "/v1/sps/{id}/payout-account", tag = "accounting", operation_id = "set_sp_payout_account",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    request_body = PayoutAccountRequest<'_>,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn set_of_sp(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    set_of(&api, &call, Counterparty::Sp(call.id()?)).await
}

/// Get the account that a counterparty is paid into.
#[utoipa::path(
    get, path = "/v1/agreements/{counterparty}/payout-account", tag = "accounting", operation_id = "get_payout_account",
    params(CounterpartyPath), responses((status = 200, description = "The last approved account", body = PayoutAccountResponse<'_>)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    show_of(&api, &call, CounterpartyPath::of(&call)?.counterparty).await
}

/// Propose another account for a counterparty.
#[utoipa::path(
    put, path = "/v1/agreements/{counterparty}/payout-account", tag = "accounting", operation_id = "set_payout_account",
    params(CounterpartyPath), request_body = PayoutAccountRequest<'_>,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    set_of(&api, &call, CounterpartyPath::of(&call)?.counterparty).await
}
