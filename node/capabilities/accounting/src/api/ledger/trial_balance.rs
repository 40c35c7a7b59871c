//! The trial balance of this province.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::{TrialBalanceLine, TrialBalanceResponse};
use mpss_core::request_error::RequestError;
use mpss_http::response;
use mpss_values::YuanSum;

pub(crate) fn routes() -> Vec<Route> {
    // `mpss status` checks that the books balance.
    vec![route!(show, BooksRead | MetricsRead)]
}

/// Get the trial balance.
///
/// Covers this province.
#[utoipa::path(
    get, path = "/v1/trial-balance", tag = "operation", operation_id = "get_trial_balance",
    responses((status = 200, description = "The trial balance", body = TrialBalanceResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    // Sum a clone of the state, so that a large ledger does not block other requests.
    let view = api.context.replica.read_linearizable(mpss_domain::State::clone).await.map_err(RequestError::from)?;
    Ok(response::found(&trial_balance(&view)))
}

/// Returns the trial balance of `state`.
pub(crate) fn trial_balance(state: &mpss_domain::State) -> TrialBalanceResponse {
    let books = state.trial_balance();
    let lines = books.lines.into_iter().map(|line| TrialBalanceLine {
        name: line.name,
        debit: YuanSum(line.debit),
        credit: YuanSum(line.credit),
    });
    TrialBalanceResponse {
        accounts: lines.collect(),
        debits: YuanSum(books.debits),
        credits: YuanSum(books.credits),
        log_index: books.index,
        digest: format!("{:032x}", books.digest),
    }
}
