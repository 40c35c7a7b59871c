//! Corporate products (集团产品) and their coverage.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::corporate::members::{
    CorporateProductCoverageRequest, CorporateProductListResponse, CorporateProductRemovalRequest,
    CorporateProductRequest, CorporateProductResponse,
};
use mpss_domain::base::billed_number::{BilledNumber, ProductNumber};
use mpss_domain::command::{ChangeCorporateProduct, CorporateProductChange};
use mpss_domain::corporate::coverages::{CoverageRule, SettlementMethod};
use mpss_domain::{Command, CorporateId, Money, Refusal};
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::CoverageKind;

use crate::api::coverage;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(list, CorporateRead).forward_by_id::<CorporateId>(),
        route!(set, CorporateProductSet).forward_by_id::<CorporateId>(),
        route!(cover, MemberSet).forward_by_id::<CorporateId>(),
        route!(uncover, MemberRemove).forward_by_id::<CorporateId>(),
        route!(terminate, CorporateProductSet).forward_by_id::<CorporateId>(),
    ]
}

/// Returns the command that changes the product in the path.
fn command(call: &ApiRequest, change: CorporateProductChange) -> Result<Command, Problem> {
    let (customer, number) = (call.id()?, field::id("product", call.param("product"))?);
    Ok(Command::ChangeCorporateProduct(Box::new(ChangeCorporateProduct { customer, number, change })))
}

const fn field_of(refusal: Refusal) -> Option<&'static str> {
    match refusal {
        Refusal::PayerNotFound | Refusal::PayerClosed => Some("payer_id"),
        Refusal::FullCoverageOnly => Some("rule"),
        Refusal::SettlementMethodMissing => Some("settlement_method"),
        _ => None,
    }
}

fn settlement_method(name: &str, handset: Option<&str>) -> Result<SettlementMethod, Problem> {
    let method = match field::parse_as::<values::SettlementMethod>("settlement_method", name)? {
        values::SettlementMethod::Cash => Some(SettlementMethod::Cash),
        values::SettlementMethod::BankTransfer => Some(SettlementMethod::BankTransfer),
        values::SettlementMethod::Handset => None,
    };
    match (method, handset) {
        (Some(method), None) => Ok(method),
        (None, Some(msisdn)) => field::msisdn("handset_msisdn", msisdn).map(SettlementMethod::Handset),
        (None, None) => Err(Problem::field(ErrorCode::MissingField, "handset_msisdn", "required if a handset pays")),
        (Some(_), Some(_)) => {
            Err(Problem::field(ErrorCode::ConflictingFields, "handset_msisdn", "only if a handset pays"))
        }
    }
}

/// List the products of a corporate customer.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}/products", tag = "corporate", operation_id = "list_corporate_products",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("cursor" = Option<String>, Query, description = "The cursor from the previous page", pattern = "^[0-9]{8,18}$", example = "02012345678"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Maximum number of products, 1 to 500; default 50"),
    ),
    responses((status = 200, description = "A page of products", body = CorporateProductListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (customer, query) = (call.id::<CorporateId>()?, call.query(&["cursor", "limit"])?);
    let from = query.get("cursor").map_or(Ok(ProductNumber::MIN), |cursor| field::id("cursor", cursor))?;
    let limit = query.limit("limit", 50, 500)?;
    let state = coverage::view_of(&api, customer).await?;
    let mut rows = state.corporate_products(customer, from);
    let page = rows.by_ref().take(limit).map(|row| {
        let number = BilledNumber::Product(row.number);
        CorporateProductResponse {
            product_number: row.number.to_string(),
            name: row.name.clone(),
            method_before: row.before.into(),
            method_after: row.after.map(Into::into),
            handset_msisdn: row.method().handset().map(Into::into),
            coverage: state.coverage(number).map(|current| coverage::render(&state, customer, number, current)),
        }
    });
    let products = page.collect();
    let next_cursor = rows.next().map(|row| row.number.to_string());
    Ok(response::found(&CorporateProductListResponse { products, next_cursor }))
}

/// Register or change a corporate product (登记集团产品).
///
/// Check the owner and the settlement method against the operator's records first. The method of a covered product
/// cannot change, and a covered number cannot pay for a product.
#[utoipa::path(
    put, path = "/v1/corporate-customers/{id}/products/{product}", tag = "corporate", operation_id = "set_corporate_product",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("product" = String, Path, description = "The product number", pattern = "^[0-9]{8,18}$", example = "02012345678"),
    ),
    request_body = CorporateProductRequest,
    responses((status = 200, description = "Approved and recorded", body = OperationResult)),
)]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, body) = (call.key()?, call.json::<CorporateProductRequest>()?);
    let name = text::text("name", &body.name, text::NAME_CHARS_MAX)?;
    let method = settlement_method(&body.settlement_method, body.handset_msisdn.as_deref())?;
    let command = command(&call, CorporateProductChange::Register { name, method })?;
    coverage::submit(&api, call.request(key, &body), command, field_of).await
}

/// Cover a corporate product.
///
/// The payer account pays its bills in full from the current month on. A product that a handset pays for cannot be
/// covered. A request by staff needs a checker.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/products/{product}/coverage", tag = "corporate", operation_id = "cover_corporate_product",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("product" = String, Path, description = "The product number", pattern = "^[0-9]{8,18}$", example = "02012345678"),
    ),
    request_body = CorporateProductCoverageRequest,
    responses((status = 200, description = "Covered", body = OperationResult)),
)]
async fn cover(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, body) = (call.key()?, call.json::<CorporateProductCoverageRequest>()?);
    // The state machine accepts only the first rule, so the others need no amount or items.
    let rule = match field::optional("rule", &body.rule)? {
        None | Some(CoverageKind::Full) => CoverageRule::Full,
        Some(CoverageKind::Fixed) => CoverageRule::Fixed(Money::ZERO),
        Some(CoverageKind::ByItem) => CoverageRule::ByItem(Vec::new()),
    };
    let command =
        command(&call, CorporateProductChange::Cover { payer: field::parse("payer_id", &body.payer_id)?, rule })?;
    coverage::submit(&api, call.request(key, &body), command, field_of).await
}

/// End the coverage of a corporate product.
///
/// Needs the settlement method that applies from the current month on, and is refused while the product's fees are
/// unsettled. Naming a handset requires the permission to register products, and a checker.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/products/{product}/removal", tag = "corporate", operation_id = "uncover_corporate_product",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("product" = String, Path, description = "The product number", pattern = "^[0-9]{8,18}$", example = "02012345678"),
    ),
    request_body = CorporateProductRemovalRequest,
    responses(
        (status = 200, description = "Ended", body = OperationResult),
        (status = 202, description = "Pending approval by a second user; nothing has changed yet", body = OperationResult),
    ),
)]
async fn uncover(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, body) = (call.key()?, call.json::<CorporateProductRemovalRequest>()?);
    let method = body.settlement_method.as_deref().map(|name| settlement_method(name, body.handset_msisdn.as_deref()));
    let command = command(&call, CorporateProductChange::Uncover(method.transpose()?))?;
    coverage::submit(&api, call.request(key, &body), command, field_of).await
}

/// Terminate a corporate product (退订集团产品).
///
/// Its coverage must have ended.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/products/{product}/termination", tag = "corporate", operation_id = "terminate_corporate_product",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("product" = String, Path, description = "The product number", pattern = "^[0-9]{8,18}$", example = "02012345678"),
    ),
    responses((status = 200, description = "Approved and terminated", body = OperationResult)),
)]
async fn terminate(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, ()) = (call.key()?, call.no_body()?);
    let command = command(&call, CorporateProductChange::Terminate)?;
    coverage::submit(&api, call.request(key, &()), command, field_of).await
}
