//! Balance enquiry for a bound card.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::of_path;
use mpss_domain::AccountId;
use mpss_domain::base::ids::IssuedId;
use mpss_http::response;
use mpss_values as values;
use mpss_values::{Timestamp, Yuan};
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
    account_id: values::AccountId,
    /// The last four digits of the card.
    #[schema(example = "0001")]
    card_last_four: String,
    /// Available balance, in yuan.
    available: Yuan,
    /// Ledger balance in yuan, if the bank reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    ledger: Option<Yuan>,
    /// Time of the enquiry.
    as_of: Timestamp,
}

/// Get the balance of a bound card.
///
/// Queries the bank.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/bank-balance", tag = "accounts", operation_id = "get_bank_balance",
    params(("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001")),
    responses((status = 200, description = "Balance of the card", body = BankBalanceResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: AccountId = call.id()?;
    api.admit(call.source(), id.bits())?;
    let at = api.wall_time();
    let (card_last_four, balance) = api.home.bank_balance(id).await.map_err(of_path)?;
    Ok(response::found(&BankBalanceResponse {
        account_id: id.into(),
        card_last_four,
        available: Yuan(balance.available),
        ledger: balance.ledger.map(Yuan),
        as_of: at.into(),
    }))
}
