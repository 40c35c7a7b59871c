//! Replication of national products: each province's leader polls the national platform for changes.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::national_products::ProductChangesResponse;
use mpss_core::request_error::RequestError;
use mpss_domain::products::national_products::CHANGES_PER_IMPORT_MAX;
use mpss_domain::{ProvinceId, State as ProvinceState};
use mpss_http::{ErrorCode, Problem, response};

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, CatalogueRead)]
}

/// List changes to national products.
///
/// Returns the changes after a given number. A province forwards the request to the national platform.
#[utoipa::path(
    get, path = "/v1/national-products", tag = "catalogue", operation_id = "list_national_product_changes",
    params(
        ("after" = Option<u64>, Query, minimum = 0, maximum = 9223372036854775807_u64, description = "Changes after this number, 0 to 9223372036854775807; default 0"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Maximum number of changes, 1 to 500; default 500"),
    ),
    responses((status = 200, description = "Changes", body = ProductChangesResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["after", "limit"])?;
    let limit = query.limit("limit", CHANGES_PER_IMPORT_MAX, CHANGES_PER_IMPORT_MAX)?;
    let number = |text: &str| {
        let known = text.parse().ok().filter(|number| i64::try_from(*number).is_ok());
        known.ok_or_else(|| Problem::field(ErrorCode::OutOfRange, "after", "the number of a change"))
    };
    let after: u64 = query.get("after").map_or(Ok(0), number)?;
    if !api.here().is_national() {
        return api.forward(&call, ProvinceId::NATIONAL).await;
    }
    let read = |state: &ProvinceState| ProductChangesResponse::of(state, after, limit);
    Ok(response::found(&api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?))
}
