//! The items of `suspense` (挂账) and their ages (accounting 4.2, 4.3).

use axum::extract::State;
use mpss_core::accounting::differences::{BANDS, ageing};
use mpss_domain::accounting::balancing::Difference;
use mpss_http::response;
use serde::Serialize;
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::accounting::rows;
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, AccountingRead).unmasked()]
}

/// The account `suspense`. Amounts are positive in credit: the other side has more than our books.
#[derive(Debug, Serialize, ToSchema)]
struct Suspense {
    /// Its balance, which is the sum of all items.
    balance_fen: i64,
    /// Its items, the oldest first.
    items: Vec<SuspenseItem>,
    /// Cursor of the next page of items; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
    /// All items by counterparty and age.
    ageing: Vec<SuspenseBand>,
}

/// What one difference holds in suspense.
#[derive(Debug, Serialize, ToSchema)]
struct SuspenseItem {
    /// The difference.
    #[schema(example = "D20260101120000000-44-00001")]
    difference_id: String,
    /// The other side.
    #[schema(example = "bank")]
    counterparty: String,
    /// Its amount.
    fen: i64,
    /// When it was found.
    #[schema(format = DateTime)]
    since: String,
    /// Accounting days since then.
    age_days: u32,
    /// The class of the difference.
    #[schema(example = "theirs_only")]
    kind: &'static str,
}

/// The items of one counterparty in one band of ages.
#[derive(Debug, Serialize, ToSchema)]
struct SuspenseBand {
    /// The other side.
    #[schema(example = "bank")]
    counterparty: String,
    /// In days: `0_to_1`, `2_to_3`, `4_to_7`, `8_to_30` or `over_30`.
    #[schema(example = "0_to_1")]
    band: &'static str,
    /// Number of items.
    items: u64,
    /// Sum of those in debit.
    debit_fen: i64,
    /// Sum of those in credit.
    credit_fen: i64,
}

/// Get the items in suspense.
#[utoipa::path(
    get, path = "/v1/suspense", tag = "accounting", operation_id = "show_suspense",
    params(
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the page before", example = "D20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, description = "Items on the page, 1 to 5000; 1000 when not given"),
    ),
    responses((status = 200, description = "Of the province whose node is asked", body = Suspense)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let query = call.query(&["cursor", "limit"])?;
    let state = rows::newest(&api).await?;
    let (page, next_cursor) = rows::page(&query, state.suspense_items(), |row| row.id)?;
    let item = |row: &Difference| SuspenseItem {
        difference_id: row.id.to_string(),
        counterparty: row.counterparty.to_string(),
        fen: row.item.as_fen(),
        since: row.since.to_string(),
        age_days: row.age_days(state.open_day()),
        kind: row.class.name(),
    };
    let bands = ageing(&state).into_iter().map(|((with, band), aged)| SuspenseBand {
        counterparty: with.to_string(),
        band: BANDS[band],
        items: aged.items,
        debit_fen: aged.debit.as_fen(),
        credit_fen: aged.credit.as_fen(),
    });
    let ageing: Vec<_> = bands.collect();
    let balance_fen = ageing.iter().map(|band| band.credit_fen - band.debit_fen).sum();
    Ok(response::found(&Suspense { balance_fen, items: page.into_iter().map(item).collect(), next_cursor, ageing }))
}
