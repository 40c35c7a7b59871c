//! Product upload by SPs, singly or as CSV (source §6.2). The products need a review like any others.
//!
//! The signature identifies the owner. A line that names another SP is refused as if that SP did not exist.

use axum::extract::State;
use mpss_api::access::credential::Credential;
use mpss_api::access::{MIB, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::{ProductRequest, ProductResponse};
use mpss_http::validation::json::Str;
use mpss_values::{Application, Input, Scope, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::own_key;
use crate::api::products;
use crate::api::products::files::{self, FileOwner, ResponseLine};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(upload, Credential::Sp),
        // More than the maximum number of lines can need.
        route!(send, Credential::Sp).body_limit(8 * MIB),
    ]
}

/// A product that an SP uploads itself.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SpUploadProduct)]
pub(crate) struct SpUploadRequest<'a> {
    /// Title shown to subscribers.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 100, example = "双色球")]
    title: Str<'a>,
    /// Kind of product.
    application: Input<Application>,
    /// The subscribers who may buy it.
    scope: Input<Scope>,
    /// The unit price, in yuan.
    price: Input<Yuan>,
    /// Whether an order may have any amount up to the price (自定金额). Only for `pay_per_use`; default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(example = false)]
    open_amount: bool,
    /// The time that the SP has to report the delivery result, in ms. The default depends on the application.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 86_400_000, example = 60_000)]
    delivery_deadline_ms: Option<u32>,
}

/// Upload a product of the SP for review.
///
/// Signed.
#[utoipa::path(
    post, path = "/v1/sp/products", tag = "sp", operation_id = "sp_upload_product",
    request_body = SpUploadRequest<'_>,
    responses((status = 201, description = "Uploaded, in review", body = ProductResponse)),
)]
pub(crate) async fn upload(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    let key = own_key(sp, &call)?;
    let input: SpUploadRequest<'_> = call.json()?;
    let own = ProductRequest {
        sp_id: sp.to_string().into(),
        title: input.title.as_str().into(),
        application: input.application.as_str().into(),
        scope: input.scope.as_str().into(),
        price: input.price.as_str().into(),
        open_amount: input.open_amount,
        delivery_deadline_ms: input.delivery_deadline_ms,
    };
    products::record(&api, call.request(key, &input), &own).await
}

/// Upload a batch file of the SP's products.
///
/// Like `POST /v1/product-files`, but the `sp_id` column is optional. Signed.
#[utoipa::path(
    post, path = "/v1/sp/product-files", tag = "sp", operation_id = "sp_send_product_file",
    request_body(content = String, content_type = "text/csv"),
    responses((
        status = 200, description = "A result for each line, and the counts",
        content_type = "application/x-ndjson", body = ResponseLine,
    )),
)]
pub(crate) async fn send(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    let key = own_key(sp, &call)?;
    call.query(&[])?;
    call.media_type("text/csv")?;
    files::import(api, &call, key, FileOwner::Only(sp)).await
}
