//! Product endpoints: upload, change, review, publish, withdraw, delete and get.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_client::{ProductPage, ProductRequest, ProductResponse, ReviewProductRequest};
use mpss_compliance::api::merchants::words::WordList;
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::products::{Product, ProductStatus, Terms};
use mpss_domain::{Command, Outcome, ProductId, ProvinceId, Refusal, SpId, command};
use mpss_http::validation::field;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::ReviewDecision;
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) mod catalogue;
pub(crate) mod files;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(upload, ProductUpload).unmasked(),
        route!(list, ProductRead).unmasked(),
        route!(show, SpRead).forward_by_id::<ProductId>().unmasked(),
        route!(change, ProductUpload).forward_by_id::<ProductId>().unmasked(),
        route!(review, ProductReview).forward_by_id::<ProductId>(),
        route!(publish, ProductPublish).forward_by_id::<ProductId>(),
        route!(withdraw, ProductWithdraw).forward_by_id::<ProductId>(),
        route!(delete, ProductDelete).forward_by_id::<ProductId>(),
    ]
}

/// The maximum page size.
const PAGE_MAX: usize = 500;
/// The default page size.
const PAGE_DEFAULT: usize = 100;
/// The maximum delivery deadline: one day, in ms.
const DELIVERY_DEADLINE_MS_MAX: u32 = 86_400_000;

/// Validates the terms.
pub(super) fn validate_terms(request: &ProductRequest<'_>) -> Result<Terms, Problem> {
    let application = field::parse("application", &request.application)?;
    let deadline = (request.delivery_deadline_ms)
        .map(|ms| field::within("delivery_deadline_ms", ms, 1..=DELIVERY_DEADLINE_MS_MAX))
        .transpose()?;
    Ok(Terms {
        sp: field::parse("sp_id", &request.sp_id)?,
        title: text::text("title", request.title.as_str(), text::TITLE_CHARS_MAX)?,
        application,
        scope: field::parse("scope", &request.scope)?,
        price: field::parse("price", &request.price)?,
        has_open_amount: request.open_amount,
        delivery_deadline_ms: deadline.unwrap_or(application.default_delivery_deadline_ms()),
    })
}

fn code_of(state: &mpss_domain::State, id: ProductId) -> String {
    state.product_code(id).map(|code| code.to_string()).unwrap_or_default()
}

/// Returns the code of a product that the log entry `index` has created or changed.
async fn code_at(api: &ApiState, index: u64, id: ProductId) -> Result<String, Problem> {
    let code = api.context.replica.read_at(index, |state| code_of(state, id)).await;
    code.map_err(|_| RequestError::Unknown.into())
}

fn product_response(product: &Product, code: String, log_index: u64) -> ProductResponse {
    let rejected_because = match &product.status {
        ProductStatus::Rejected { reason } => Some(reason.clone()),
        _ => None,
    };
    ProductResponse {
        status: (&product.status).into(),
        rejected_because,
        version: Some(product.versions.len()),
        uploaded_at: Some(product.uploaded_at.into()),
        ..upload_response(product.id, code, product.terms(), &product.uploaded_by, log_index)
    }
}

/// Returns the response to an upload. It depends only on the request, the id and the code, so a replay is identical.
fn upload_response(id: ProductId, product_code: String, terms: &Terms, by: &str, log_index: u64) -> ProductResponse {
    ProductResponse {
        product_id: id.into(),
        product_code,
        province: id.province().unwrap_or(ProvinceId::NATIONAL).into(),
        sp_id: terms.sp.into(),
        title: terms.title.clone(),
        application: terms.application.into(),
        scope: terms.scope.into(),
        price: terms.price.into(),
        open_amount: terms.has_open_amount,
        delivery_deadline_ms: terms.delivery_deadline_ms,
        status: ProductStatus::InReview.into(),
        rejected_because: None,
        prohibited_words: Vec::new(),
        version: None,
        uploaded_by: by.to_owned(),
        uploaded_at: None,
        log_index,
    }
}

/// Proposes a new product for an authenticated caller.
pub(super) async fn record(api: &ApiState, request: CallerRequest, input: &ProductRequest<'_>) -> HandlerResult {
    let (terms, by) = (validate_terms(input)?, request.caller.name().map(|name| name.to_string()).unwrap_or_default());
    let command =
        Command::UploadProduct(command::UploadProduct { target: command::UploadTarget::New, terms: terms.clone() });
    let reply = api.propose(request, command).await?;
    let Outcome::Product(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let body = upload_response(id, code_at(api, reply.index, id).await?, &terms, &by, reply.index);
    Ok(response::created(&body, &reply, &format!("/v1/products/{id}")))
}

/// Upload a product for review.
///
/// Another user must review the product before it can be published.
#[utoipa::path(
    post, path = "/v1/products", tag = "catalogue", operation_id = "upload_product",
    request_body = ProductRequest<'_>,
    responses((status = 201, description = "Uploaded, in review", body = ProductResponse)),
)]
pub(crate) async fn upload(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: ProductRequest<'_> = call.json()?;
    let terms = validate_terms(&input)?;
    api.check_province(terms.sp.province())?;
    record(&api, call.request(key, &input), &input).await
}

/// Change a product.
///
/// The product returns to review and is not sold until approved. Changing only the delivery deadline needs no review,
/// unless a reviewer shortens it.
/// Existing orders keep their terms.
#[utoipa::path(
    put, path = "/v1/products/{id}", tag = "catalogue", operation_id = "change_product",
    params(("id" = values::ProductId, Path, description = "The product", example = "G20260101120000000-44-00001")),
    request_body = ProductRequest<'_>,
    responses((status = 200, description = "Changed; `status` shows whether it needs a review", body = ProductResponse)),
)]
pub(crate) async fn change(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, ProductId) = (call.key()?, call.id()?);
    let input: ProductRequest<'_> = call.json()?;
    let (terms, by) = (validate_terms(&input)?, call.staff_name()?);
    let command = Command::UploadProduct(command::UploadProduct {
        target: command::UploadTarget::Existing(id),
        terms: terms.clone(),
    });
    let reply = api.propose(call.request(key, &input), command).await.map_err(missing_product)?;
    let status = match reply.outcome {
        Outcome::DeadlineChanged { on_sale: true, .. } => ProductStatus::Published,
        Outcome::DeadlineChanged { on_sale: false, .. } => ProductStatus::Approved,
        _ => ProductStatus::InReview,
    };
    let code = code_at(&api, reply.index, id).await?;
    let body = ProductResponse { status: status.into(), ..upload_response(id, code, &terms, &by, reply.index) };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// Returns 404 for a missing product only, because the SP is named in the body.
fn missing_product(problem: Problem) -> Problem {
    if problem.code() == Refusal::ProductNotFound.code() { problem.for_path_resource() } else { problem }
}

/// Get a product.
#[utoipa::path(
    get, path = "/v1/products/{id}", tag = "catalogue", operation_id = "get_product",
    params(("id" = values::ProductId, Path, description = "The product", example = "G20260101120000000-44-00001")),
    responses((status = 200, description = "The product", body = ProductResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: ProductId = call.id()?;
    let read = |state: &mpss_domain::State| state.listed_product(id).cloned().map(|product| (product, state.index()));
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let (product, index) = found.ok_or_else(|| Problem::refused(Refusal::ProductNotFound).for_path_resource())?;
    let viewer = call.caller.principal().and_then(|principal| principal.sp);
    let uploaders: Vec<_> = api
        .context
        .replica
        .read(|state| product.uploaded_by.split('、').map(|name| state.actor_shown_to(viewer, name)).collect());
    let code = api.context.replica.read(|state| code_of(state, id));
    // A merchant who saw the flags could try titles until one passes.
    let flags = |state: &mpss_domain::State| WordList::of(state).matches(&product.terms().title);
    let prohibited_words = if viewer.is_none() { api.context.replica.read(flags) } else { Vec::new() };
    Ok(response::found(&ProductResponse {
        uploaded_by: uploaders.join("、"),
        prohibited_words,
        ..product_response(&product, code, index)
    }))
}

/// List products.
///
/// Returns the products of this province.
#[utoipa::path(
    get, path = "/v1/products", tag = "catalogue", operation_id = "list_products",
    params(
        ("sp_id" = Option<values::SpId>, Query, description = "Only products of this SP"),
        ("status" = Option<values::ListedProductStatus>, Query, description = "Only this status", example = "in_review"),
        ("flagged" = Option<bool>, Query, description = "Only products whose title contains a prohibited word"),
        ("cursor" = Option<values::ProductId>, Query, description = "`next_cursor` of the previous page", example = "G20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Products on the page, 1 to 500; default 100"),
    ),
    responses((status = 200, description = "A page", body = ProductPage)),
)]
pub(crate) async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["sp_id", "status", "flagged", "cursor", "limit"])?;
    let only_flagged = query.flag("flagged")?;
    let limit = query.limit("limit", PAGE_DEFAULT, PAGE_MAX)?;
    let sp: Option<SpId> = query.get("sp_id").map(|text| field::id("sp_id", text)).transpose()?;
    let after: Option<ProductId> = query.get("cursor").map(|text| field::id("cursor", text)).transpose()?;
    let status = query.value::<values::ListedProductStatus>("status")?;
    let view = api.context.replica.read_linearizable(mpss_domain::State::clone).await.map_err(RequestError::from)?;
    let words = WordList::of(&view);
    let mut found = view.products().filter(|product| {
        product.status != ProductStatus::Deleted
            && after.is_none_or(|after| product.id > after)
            && sp.is_none_or(|sp| product.terms().sp == sp)
            && status.is_none_or(|status| status == (&product.status).into())
            && (!only_flagged || !words.matches(&product.terms().title).is_empty())
    });
    let index = view.index();
    let products: Vec<ProductResponse> = found
        .by_ref()
        .take(limit)
        .map(|product| ProductResponse {
            prohibited_words: words.matches(&product.terms().title),
            ..product_response(product, code_of(&view, product.id), index)
        })
        .collect();
    let more = found.next().is_some();
    let next_cursor = products.last().filter(|_| more).map(|product| product.product_id.to_string());
    Ok(response::found(&ProductPage { products, next_cursor, log_index: index }))
}

/// The result of changing a product's status.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ProductStatusChange)]
pub(crate) struct ProductStatusChange {
    /// Id of the product.
    product_id: values::ProductId,
    /// The new status.
    status: values::ProductStatus,
    /// Position in the province's log.
    log_index: u64,
}

/// Approve or reject a product.
#[utoipa::path(
    post, path = "/v1/products/{id}/review", tag = "catalogue", operation_id = "review_product",
    params(("id" = values::ProductId, Path, description = "The product", example = "G20260101120000000-44-00001")),
    request_body = ReviewProductRequest<'_>,
    responses((status = 200, description = "Approved or rejected", body = ProductStatusChange)),
)]
pub(crate) async fn review(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, product): (_, ProductId) = (call.key()?, call.id()?);
    let input: ReviewProductRequest<'_> = call.json()?;
    let approve = field::parse("decision", &input.decision)? == ReviewDecision::Approve;
    let reason = input.reason.as_ref().map(|reason| text::text("reason", reason.as_str(), text::REASON_CHARS_MAX));
    let rejected = match (approve, reason.transpose()?) {
        (true, _) => None,
        (false, Some(reason)) => Some(reason),
        (false, None) => return Err(Problem::field(ErrorCode::MissingField, "reason", "required to reject")),
    };
    let status = if approve { values::ProductStatus::Approved } else { values::ProductStatus::Rejected };
    let request = call.request(key, &input);
    let review = command::ReviewProduct { product, rejected, version: input.version.or(approve.then_some(1)) };
    step(&api, request, product, Command::ReviewProduct(review), status).await
}

/// Publish an approved product (上架).
#[utoipa::path(
    post, path = "/v1/products/{id}/publish", tag = "catalogue", operation_id = "publish_product",
    params(("id" = values::ProductId, Path, description = "The product", example = "G20260101120000000-44-00001")),
    responses((status = 200, description = "Published", body = ProductStatusChange)),
)]
pub(crate) async fn publish(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, product): (_, ProductId) = (call.key()?, call.id()?);
    call.no_body()?;
    let request = call.request(key, &());
    step(
        &api,
        request,
        product,
        Command::PublishProduct(command::PublishProduct { product }),
        ProductStatus::Published.into(),
    )
    .await
}

/// Withdraw a product from sale (下架).
#[utoipa::path(
    post, path = "/v1/products/{id}/withdraw", tag = "catalogue", operation_id = "withdraw_product",
    params(("id" = values::ProductId, Path, description = "The product", example = "G20260101120000000-44-00001")),
    responses((status = 200, description = "Withdrawn", body = ProductStatusChange)),
)]
pub(crate) async fn withdraw(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, product): (_, ProductId) = (call.key()?, call.id()?);
    call.no_body()?;
    let request = call.request(key, &());
    step(
        &api,
        request,
        product,
        Command::WithdrawProduct(command::WithdrawProduct { product }),
        ProductStatus::Withdrawn.into(),
    )
    .await
}

/// Delete a product that is not on sale.
///
/// Existing orders keep their terms, and the id is never reused.
#[utoipa::path(
    post, path = "/v1/products/{id}/delete", tag = "catalogue", operation_id = "delete_product",
    params(("id" = values::ProductId, Path, description = "The product", example = "G20260101120000000-44-00001")),
    responses((status = 200, description = "Deleted", body = ProductStatusChange)),
)]
pub(crate) async fn delete(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, product): (_, ProductId) = (call.key()?, call.id()?);
    call.no_body()?;
    let request = call.request(key, &());
    step(
        &api,
        request,
        product,
        Command::DeleteProduct(command::DeleteProduct { product }),
        ProductStatus::Deleted.into(),
    )
    .await
}

/// Proposes a status change. The new status follows from the command, so it is not read back.
async fn step(
    api: &ApiState,
    request: CallerRequest,
    product: ProductId,
    command: Command,
    status: values::ProductStatus,
) -> HandlerResult {
    let reply = api.propose(request, command).await.map_err(Problem::for_path_resource)?;
    let body = ProductStatusChange { product_id: product.into(), status, log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}
