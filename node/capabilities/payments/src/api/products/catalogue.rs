//! The catalogue: the products that a subscriber may buy, and why others are hidden. It uses the same visibility rule
//! as a purchase.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::{CatalogueProduct, CatalogueResponse, HiddenProduct};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::number_plan::visibility::visible;
use mpss_domain::products::{Product, ProductStatus};
use mpss_domain::{ProvinceId, Refusal};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, CatalogueRead)]
}

/// List the products available to a subscriber.
///
/// Availability depends on the subscriber's home province and current location. The location is verified only at
/// purchase, so that the catalogue does not disclose where a subscriber is.
#[utoipa::path(
    get, path = "/v1/catalogue", tag = "catalogue", operation_id = "get_catalogue",
    params(
        ("msisdn" = values::PhoneNumber, Query, description = "The subscriber's number", example = "18912345678"),
        ("location" = Option<values::ProvinceId>, Query, description = "The subscriber's current province; defaults to the province of the receiving node", example = "44"),
        ("explain" = Option<bool>, Query, description = "Also list products that are hidden, with the reason"),
    ),
    responses((status = 200, description = "Products available", body = CatalogueResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["msisdn", "location", "explain"])?;
    let msisdn = field::msisdn("msisdn", query.required("msisdn")?)?;
    let location = query.get("location").map_or(Ok(api.here()), |province| field::province("location", province))?;
    let explain = query.flag("explain")?;
    api.admit(call.source(), msisdn.number())?;
    let view = api.context.replica.read_linearizable(mpss_domain::State::clone).await.map_err(RequestError::from)?;
    if view.plan().epoch == 0 {
        return Err(Problem::detailed(ErrorCode::Unavailable, "no number plan is installed yet"));
    }
    let number_info = view
        .plan()
        .home_of(msisdn, view.now().max(api.wall_time()))
        .map_err(|refusal| Problem::refused(refusal).with_field("msisdn"))?;
    let (mut products, mut hidden) = (Vec::new(), Vec::new());
    for product in view.products().filter(|product| product.status != ProductStatus::Deleted) {
        let hidden_reason = hidden_because(&view, product, number_info.home, location);
        match hidden_reason {
            None => products.push(catalogue_product(&view, product)),
            // Unpublished products are not disclosed.
            Some(_) if product.status != ProductStatus::Published => {}
            Some((cause, reason)) if explain => {
                hidden.push(HiddenProduct {
                    product: catalogue_product(&view, product),
                    cause: cause.to_owned(),
                    reason: reason.to_owned(),
                });
            }
            Some(_) => {}
        }
    }
    let mut complete = true;
    if !api.here().is_national() {
        match api.national_products(&view, msisdn).await {
            Some(national_products) => products.extend(national_products),
            None => complete = false,
        }
    }
    Ok(response::found(&CatalogueResponse {
        msisdn: msisdn.into(),
        home_province: number_info.home.into(),
        location: location.into(),
        products,
        complete,
        national_upto: Some(view.national_products_upto()).filter(|upto| *upto > 0),
        hidden: explain.then_some(hidden),
        log_index: view.index(),
    }))
}

fn hidden_because(
    state: &mpss_domain::State,
    product: &Product,
    home: ProvinceId,
    location: ProvinceId,
) -> Option<(&'static str, &'static str)> {
    let refused = |refusal: Refusal| Some((refusal.code(), refusal.message_en()));
    if product.status != ProductStatus::Published {
        return refused(Refusal::ProductNotPublished);
    }
    if state.sp(product.terms().sp).is_none_or(|sp| sp.suspended) {
        return refused(Refusal::SpSuspended);
    }
    let hidden = visible(product.terms().scope, state.province(), home, location).err()?;
    Some((hidden.name(), hidden.explain()))
}

fn catalogue_product(state: &mpss_domain::State, product: &Product) -> CatalogueProduct {
    let terms = product.terms();
    CatalogueProduct {
        product_id: product.id.into(),
        product_code: super::code_of(state, product.id),
        province: product.id.province().unwrap_or(ProvinceId::NATIONAL).into(),
        sp_id: terms.sp.into(),
        sp_name: state.sp(terms.sp).map_or_else(String::new, |sp| sp.name.clone()),
        title: terms.title.clone(),
        application: terms.application.into(),
        scope: terms.scope.into(),
        price: terms.price.into(),
        delivery_deadline_ms: terms.delivery_deadline_ms,
        version: u32::try_from(product.versions.len()).ok(),
        sold_out: state.stock(product.id).is_some_and(|stock| stock.in_stock == 0),
    }
}
