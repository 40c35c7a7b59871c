//! Bill enquiry (缴费): queries the bill's SP for the amount due. A bill is paid like any
//! other order, at `/v1/orders`.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::BillResponse;
use mpss_core::serving::BillDetails;
use mpss_domain::ProductId;
use mpss_gateways::sp::BillStatus;
use mpss_http::validation::field;
use mpss_http::{Problem, response};

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(query, CatalogueRead).forward_by_id::<ProductId>()]
}

/// Look up a bill (缴费).
///
/// Queries the bill's SP for the amount due. No money is held.
#[utoipa::path(
    get, path = "/v1/products/{id}/bill", tag = "catalogue", operation_id = "query_bill",
    params(
        ("id" = String, Path, description = "The product that pays such bills", example = "G20260101120000000-44-00001"),
        ("number" = String, Query, pattern = "^[!-~]{1,32}$", description = "The bill's number", example = "E-2026-10-008650"),
    ),
    responses((status = 200, description = "The bill's current status", body = BillResponse)),
)]
pub(crate) async fn query(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["number"])?;
    let id: ProductId = call.id()?;
    let text = query.required("number")?;
    let number = field::id("number", text)?;
    let details = api.serving.query_bill(id, number).await.map_err(|error| Problem::from(error).for_path_resource())?;
    let BillDetails { status, amount, payer, period, customer: _, being_paid } = details;
    let status = match status {
        BillStatus::Due | BillStatus::Unknown if being_paid => "being_paid",
        BillStatus::Due => "due",
        BillStatus::Paid => "paid",
        BillStatus::Unknown => "unknown",
    };
    let amount = amount.filter(|_| status == "due").map(|amount| amount.to_string());
    Ok(response::found(&BillResponse {
        product_id: id.to_string(),
        bill_number: text.to_owned(),
        status: status.to_owned(),
        amount,
        payer,
        period,
    }))
}
