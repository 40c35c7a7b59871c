//! A province's postings against other provinces: the detail behind `due_to:` and `due_from:` in its trial balance.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor::journal_cursor;
use mpss_channels::peer::postings::{self, PostingQuery};
use mpss_client::PostingPage;
use mpss_domain::{LogTime, OrderId, RecordPosition};
use mpss_http::response;
use mpss_http::validation::field;
use mpss_values as values;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(list, BooksRead)]
}

/// List postings against other provinces.
///
/// For each reference, the amounts in this province and in the other one sum to zero once nothing is in flight.
#[utoipa::path(
    get, path = "/v1/clearing-postings", tag = "operation", operation_id = "list_clearing_postings",
    params(
        ("from" = Option<values::Timestamp>, Query, description = "Not before this time (RFC 3339)", example = "2026-01-01T00:00:00+08:00"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("booked_in" = Option<values::ProvinceId>, Query, description = "Ask this province for its postings against this one", example = "51"),
        ("order_id" = Option<values::OrderId>, Query, description = "Instead of postings, return the status of this order of a visiting subscriber", example = "O20260101120000000-44-00001"),
    ),
    responses((status = 200, description = "A page", body = PostingPage)),
)]
pub(crate) async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["from", "cursor", "booked_in", "order_id"])?;
    let booked_in = query.get("booked_in").map(|code| field::province("booked_in", code)).transpose()?;
    let order = query.get("order_id").map(|id| field::id::<OrderId>("order_id", id)).transpose()?;
    let request = PostingQuery {
        from: query.get("from").map(|text| field::time("from", text)).transpose()?.unwrap_or(LogTime(0)),
        cursor: journal_cursor(&query)?.map(RecordPosition::number),
        order_id: order.map(|order| order.to_string()),
    };
    let page = match booked_in.filter(|province| *province != api.context.province) {
        Some(province) => Box::pin(postings::fetch(&api.context, province, &request)).await?,
        None => Box::pin(postings::read(&api.context, None, &request)).await?,
    };
    Ok(response::found(&page))
}
