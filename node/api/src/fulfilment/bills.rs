//! Bill enquiry (缴费): the amount due is asked at the bill's SP (product specification §3). It is paid like any other
//! order, at `/v1/orders`.

use axum::extract::State;
use mpss_core::amount::Yuan;
use mpss_core::serving::BillStanding;
use mpss_domain::ProductId;
use mpss_gateways::sp::BillStatus;
use mpss_http::validation::field::{self, Shown};
use mpss_http::{Problem, response};
use serde::Serialize;
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(query, CatalogueRead).forward_by_id::<ProductId>()]
}

/// A bill as its SP says it is.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Bill)]
pub(crate) struct BillBody<'a> {
    /// The product it is paid with.
    #[schema(value_type = String, example = "G20260101120000000-44-00001")]
    product_id: Shown<ProductId>,
    /// Its number.
    #[schema(example = "E-2026-10-008650")]
    bill_number: &'a str,
    /// `due`, `being_paid` (by an order here), `paid` or `unknown`.
    #[schema(example = "due")]
    status: &'static str,
    /// Amount due in yuan; the order that pays it names the same amount.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "86.50")]
    amount: Option<Yuan>,
    /// Name of the customer, as far as the SP shows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "李*")]
    payer: Option<String>,
    /// Billing period, as its SP writes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "2026-10")]
    period: Option<String>,
}

/// Look up a bill (缴费).
///
/// The amount due is asked at the bill's SP. No money is held.
#[utoipa::path(
    get, path = "/v1/products/{id}/bill", tag = "catalogue", operation_id = "query_bill",
    params(
        ("id" = String, Path, description = "The product that pays such bills", example = "G20260101120000000-44-00001"),
        ("number" = String, Query, pattern = "^[!-~]{1,32}$", description = "The bill's number", example = "E-2026-10-008650"),
    ),
    responses((status = 200, description = "The bill as it stands", body = BillBody<'_>)),
)]
pub(crate) async fn query(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let query = call.query(&["number"])?;
    let id: ProductId = call.id()?;
    let text = query.required("number")?;
    let number = field::id("number", text)?;
    let standing = api.serving.query_bill(id, number).await.map_err(|not_done| Problem::from(not_done).of_path())?;
    let BillStanding { status, amount, payer, period, customer: _, being_paid } = standing;
    let status = match status {
        BillStatus::Due | BillStatus::Unknown if being_paid => "being_paid",
        BillStatus::Due => "due",
        BillStatus::Paid => "paid",
        BillStatus::Unknown => "unknown",
    };
    let amount = amount.filter(|_| status == "due").map(Yuan);
    Ok(response::found(&BillBody { product_id: Shown(id), bill_number: text, status, amount, payer, period }))
}
