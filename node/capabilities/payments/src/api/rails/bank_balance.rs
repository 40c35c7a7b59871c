//! Balance enquiry for a bound card.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::of_path;
use mpss_core::amount::Yuan;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{AccountId, LogTime};
use mpss_http::response;
use mpss_http::validation::field::AsString;
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, OwnUse).forward_by_id::<AccountId>()]
}

/// Balance of a bound card.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = BankBalance)]
pub(crate) struct BankBalanceResponse {
    /// The account.
    #[schema(value_type = String, example = "A20260101120000000-44-00001")]
    account_id: AsString<AccountId>,
    /// The last four digits of the card.
    #[schema(example = "0001")]
    card_last_four: String,
    /// Available balance, in yuan.
    #[schema(value_type = String, example = "1234.56")]
    available: Yuan,
    /// Ledger balance in yuan, if the bank reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "1300.00")]
    ledger: Option<Yuan>,
    /// Time of the enquiry.
    #[schema(value_type = String, format = DateTime)]
    as_of: AsString<LogTime>,
}

/// Get the balance of a bound card.
///
/// Queries the bank.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/bank-balance", tag = "accounts", operation_id = "get_bank_balance",
    params(("id" = String, Path, description = "The account", example = "A20260101120000000-44-00001")),
    responses((status = 200, description = "Balance of the card", body = BankBalanceResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: AccountId = call.id()?;
    api.admit(call.source(), id.bits())?;
    let at = api.wall_time();
    let (card_last_four, balance) = api.home.bank_balance(id).await.map_err(of_path)?;
    Ok(response::found(&BankBalanceResponse {
        account_id: AsString(id),
        card_last_four,
        available: Yuan(balance.available),
        ledger: balance.ledger.map(Yuan),
        as_of: AsString(at),
    }))
}
