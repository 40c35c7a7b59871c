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
use mpss_values as values;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(query, CatalogueRead).forward_by_id::<ProductId>()]
}

/// Look up a bill (缴费).
///
/// Queries the bill's SP for the amount due. No money is held.
#[utoipa::path(
    get, path = "/v1/products/{id}/bill", tag = "catalogue", operation_id = "query_bill",
    params(
        ("id" = values::ProductId, Path, description = "The product that pays such bills", example = "G20260101120000000-44-00001"),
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
        BillStatus::Due | BillStatus::Unknown if being_paid => values::BillStatus::BeingPaid,
        BillStatus::Due => values::BillStatus::Due,
        BillStatus::Paid => values::BillStatus::Paid,
        BillStatus::Unknown => values::BillStatus::Unknown,
    };
    let amount = amount.filter(|_| status == values::BillStatus::Due).map(Into::into);
    Ok(response::found(&BillResponse {
        product_id: id.into(),
        bill_number: number.into(),
        status,
        amount,
        payer,
        period,
    }))
}
