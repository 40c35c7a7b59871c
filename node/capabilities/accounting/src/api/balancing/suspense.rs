//! Suspense items (挂账) and their ageing (accounting 4.2, 4.3).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_core::accounting::differences::ageing;
use mpss_domain::accounting::balancing::Difference;
use mpss_http::response;
use mpss_values as values;
use mpss_values::{AgeBand, Counterparty, DifferenceClass, DifferenceId, Timestamp};
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, AccountingRead).unmasked()]
}

/// The `suspense` account. A credit is positive: the counterparty's books show more than ours.
#[derive(Debug, Serialize, ToSchema)]
struct Suspense {
    /// Balance in fen, which is the sum of all items.
    balance_fen: i64,
    /// Items, oldest first.
    items: Vec<SuspenseItem>,
    /// Cursor of the next page of items; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
    /// All items by counterparty and age.
    ageing: Vec<SuspenseBand>,
}

/// The amount that one difference holds in suspense.
#[derive(Debug, Serialize, ToSchema)]
struct SuspenseItem {
    /// Id of the difference.
    difference_id: DifferenceId,
    /// The counterparty.
    counterparty: Counterparty,
    /// Amount in fen.
    fen: i64,
    /// Time at which the difference was found.
    since: Timestamp,
    /// Age in accounting days.
    age_days: u32,
    /// The class of the difference.
    kind: DifferenceClass,
}

/// The items of one counterparty in one age band.
#[derive(Debug, Serialize, ToSchema)]
struct SuspenseBand {
    /// The counterparty.
    counterparty: Counterparty,
    /// The age, in days.
    band: AgeBand,
    /// Number of items.
    items: u64,
    /// Sum of the debit items, in fen.
    debit_fen: i64,
    /// Sum of the credit items, in fen.
    credit_fen: i64,
}

/// Get the items in suspense.
#[utoipa::path(
    get, path = "/v1/suspense", tag = "accounting", operation_id = "get_suspense",
    params(
        ("cursor" = Option<values::DifferenceId>, Query, description = "`next_cursor` of the previous page", example = "D20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Page size, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "The account of this node's province", body = Suspense)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["cursor", "limit"])?;
    let state = rows::newest(&api).await?;
    let (page, next_cursor) = cursor::page(&query, state.suspense_items(), |row| row.id)?;
    let item = |row: &Difference| SuspenseItem {
        difference_id: row.id.into(),
        counterparty: (&row.counterparty).into(),
        fen: row.item.as_fen(),
        since: row.since.into(),
        age_days: row.age_days(state.open_day()),
        kind: row.class.into(),
    };
    let bands = ageing(&state).into_iter().map(|((counterparty, band), aged)| SuspenseBand {
        counterparty: counterparty.into(),
        band: AgeBand::ALL[band],
        items: aged.items,
        debit_fen: aged.debit.as_fen(),
        credit_fen: aged.credit.as_fen(),
    });
    let ageing: Vec<_> = bands.collect();
    let balance_fen = ageing.iter().map(|band| band.credit_fen - band.debit_fen).sum();
    Ok(response::found(&Suspense { balance_fen, items: page.into_iter().map(item).collect(), next_cursor, ageing }))
}
