//! The trial balance of this province.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::amount::YuanSum;
use mpss_core::request_error::RequestError;
use mpss_http::response;
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    // `mpss status` checks that the books balance.
    vec![route!(show, BooksRead | MetricsRead)]
}

/// The trial balance at one log index. Debits equal credits.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = TrialBalance)]
pub(crate) struct TrialBalanceResponse {
    /// The ledger accounts. All subscribers' wallets are combined into one.
    accounts: Vec<TrialBalanceLine>,
    /// Sum of debits, in yuan.
    #[schema(value_type = String, example = "100.00")]
    debits: YuanSum,
    /// Sum of credits, in yuan.
    #[schema(value_type = String, example = "100.00")]
    credits: YuanSum,
    /// The log index at which this was read.
    log_index: u64,
    /// The state digest at that index, identical on all replicas.
    #[schema(example = "0f343b0931126a20f133d67c2b018a3b")]
    digest: String,
}

/// One ledger account.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = TrialBalanceLine)]
pub(crate) struct TrialBalanceLine {
    /// `wallets`, `sp_payable:S…`, `due_to:51`, `due_to:upp`, `due_from:51`, `agent_cash`, and so on.
    #[schema(example = "due_to:51")]
    name: String,
    /// Debit turnover since the beginning, in yuan.
    #[schema(value_type = String, example = "0.00")]
    debit: YuanSum,
    /// Credit turnover since the beginning, in yuan.
    #[schema(value_type = String, example = "12.30")]
    credit: YuanSum,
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
    Ok(response::found(&TrialBalanceResponse::of(&view)))
}

impl TrialBalanceResponse {
    /// Returns the trial balance of `state`.
    pub(crate) fn of(state: &mpss_domain::State) -> Self {
        let books = state.trial_balance();
        let lines = books.lines.into_iter().map(|line| TrialBalanceLine {
            name: line.name,
            debit: YuanSum(line.debit),
            credit: YuanSum(line.credit),
        });
        Self {
            accounts: lines.collect(),
            debits: YuanSum(books.debits),
            credits: YuanSum(books.credits),
            log_index: books.index,
            digest: format!("{:032x}", books.digest),
        }
    }
}
