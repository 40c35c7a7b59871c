//! Endpoints for collections (托收): lists, another attempt, and the release after a restore.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_api::submit::submit;
use mpss_client::corporate::payers::{CollectionListResponse, CollectionResponse, ReleaseCollectionRequest};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{ReleaseCollection, RetryCollection};
use mpss_domain::corporate::payers::Collection;
use mpss_domain::{Command, CorporateId, Month, PayerId, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;

use crate::api::payers::{self, PAGE_DEFAULT, PAGE_MAX};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(list, CorporateRead).forward_by_id::<CorporateId>(),
        route!(list_all, CorporateRead),
        route!(retry, CollectionRetry).forward_by_id::<CorporateId>(),
        route!(release, PayoutResume).forward_by_id::<CorporateId>(),
    ]
}

fn status_of(state: &ProvinceState, row: &Collection) -> values::CollectionStatus {
    if state.is_collection_held(row) { values::CollectionStatus::Held } else { row.status.into() }
}

fn render(state: &ProvinceState, row: &Collection) -> Option<CollectionResponse> {
    let payer = state.payer(row.payer)?;
    Some(CollectionResponse {
        corporate_id: payer.customer.into(),
        corporate_name: state.corporate_customer(payer.customer)?.name.clone(),
        payer_id: payer.id.into(),
        payer_name: payer.name.clone(),
        cycle: row.cycle.into(),
        amount: row.amount.into(),
        settlement_id: row.settlement.into(),
        status: status_of(state, row),
        attempts: row.attempts,
        failure: row.failure.map(|refusal| refusal.code().to_owned()),
        attempted_at: row.attempted_at.map(|(_, latest)| latest.into()),
        next_attempt_at: row.next_attempt_at.map(Into::into),
        overdue_since: row.overdue_since.map(Into::into),
        collected_at: row.collected_at.map(Into::into),
    })
}

/// Parses a cursor, and returns the first key after it.
fn key_after(cursor: &str) -> Result<(PayerId, Month), Problem> {
    let (payer, cycle) = cursor.split_once('.').unwrap_or_default();
    Ok((field::id("cursor", payer)?, field::id::<Month>("cursor", cycle)?.next()))
}

/// Responds with a page of the collections of `payer`, or of all payer accounts.
fn page(state: &ProvinceState, call: &ApiRequest, payer: Option<PayerId>) -> HandlerResult {
    let query = call.query(&["status", "cursor", "limit"])?;
    let limit = query.limit("limit", PAGE_DEFAULT, PAGE_MAX)?;
    let status = query.value::<values::CollectionStatus>("status")?;
    let start = (payer.unwrap_or(PayerId::from_bits(0)), Month::MIN);
    let first = query.get("cursor").map_or(Ok(start), key_after)?.max(start);
    let in_scope = state.collections_from(first).take_while(|row| payer.is_none_or(|payer| row.payer == payer));
    let is_wanted = |row: &&Collection| status.is_none_or(|status| status == status_of(state, row));
    let (page, next_cursor) =
        cursor::scan_page(in_scope, limit, is_wanted, |row| format!("{}.{}", row.payer, row.cycle));
    let collections = page.into_iter().filter_map(|row| render(state, row)).collect();
    Ok(response::found(&CollectionListResponse { collections, next_cursor }))
}

/// List the collections (托收) of a payer account.
///
/// A cycle is debited at 09:00 on the 5th of the next month, and again 1, 3 and 7 days later if that fails. A cycle with
/// nothing due has no collection. Rows are kept for at least 400 days.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}/collections", tag = "corporate", operation_id = "list_payer_collections",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
        ("status" = Option<values::CollectionStatus>, Query, description = "Only collections with this status", example = "overdue"),
        ("cursor" = Option<String>, Query, description = "The cursor from the previous page", pattern = "^H<id>[.]20([2-7][0-9]|8[0-8])-(0[1-9]|1[0-2])$", example = "H20260101120000000-44-00001.2026-11"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 200, description = "Maximum number of rows, 1 to 200; default 50"),
    ),
    responses((status = 200, description = "A page of collections", body = CollectionListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let state = payers::view(&api).await?;
    page(&state, &call, Some(payers::find(&state, &call)?.id))
}

/// List the collections of all corporate customers.
#[utoipa::path(
    get, path = "/v1/corporate-collections", tag = "corporate", operation_id = "list_corporate_collections",
    params(
        ("status" = Option<values::CollectionStatus>, Query, description = "Only collections with this status", example = "overdue"),
        ("cursor" = Option<String>, Query, description = "The cursor from the previous page", pattern = "^H<id>[.]20([2-7][0-9]|8[0-8])-(0[1-9]|1[0-2])$", example = "H20260101120000000-44-00001.2026-11"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 200, description = "Maximum number of rows, 1 to 200; default 50"),
    ),
    responses((status = 200, description = "A page of collections", body = CollectionListResponse)),
)]
async fn list_all(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let state = payers::view(&api).await?;
    page(&state, &call, None)
}

/// Collect an overdue amount again.
///
/// Queues one debit, at the earliest an hour after the previous one; after ten attempts, a day. Coverage resumes when
/// nothing is overdue.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}/collections/{cycle}/attempts", tag = "corporate", operation_id = "retry_collection",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
        ("cycle" = values::Month, Path, description = "The cycle", example = "2026-11"),
    ),
    responses((status = 200, description = "The debit is queued; the list of collections shows its result", body = OperationResult)),
)]
async fn retry(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, (customer, payer)) = (call.key()?, payers::ids(&call)?);
    call.no_body()?;
    let command = RetryCollection { customer, payer, cycle: field::id("cycle", call.param("cycle"))? };
    submit(&api, call.request(key, &()), Command::RetryCollection(command), None).await
}

/// Release a collection that is held after a restore.
///
/// The lost log may have debited it. Release the payouts and import the bank's files of the lost period first. Takes
/// effect once finance staff approve.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}/collections/{cycle}/release", tag = "corporate", operation_id = "release_collection",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
        ("cycle" = values::Month, Path, description = "The cycle", example = "2026-11"),
    ),
    request_body = ReleaseCollectionRequest,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn release(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let (customer, payer) = payers::ids(&call)?;
    let body = call.json::<ReleaseCollectionRequest>()?;
    let lost_debit = field::optional("difference_id", &body.difference_id)?;
    let command = ReleaseCollection { customer, payer, cycle: field::id("cycle", call.param("cycle"))?, lost_debit };
    submit(&api, call.request(key, &body), Command::ReleaseCollection(command), None).await
}
