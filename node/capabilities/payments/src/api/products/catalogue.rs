//! The catalogue: the products that a subscriber may buy, and why others are hidden. It uses the same visibility rule
//! as a purchase.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::{CatalogueProduct, CatalogueResponse, HiddenProduct};
use mpss_core::request_error::RequestError;
use mpss_domain::Msisdn;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::nation::{NationalProduct, NationalSp};
use mpss_domain::number_plan::visibility::visible;
use mpss_domain::products::{Product, ProductStatus};
use mpss_domain::{ProvinceId, Refusal};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_routing::PeerCall;
use mpss_routing::wire::DEADLINE_HEADER;
use mpss_values as values;

/// Maximum number of products that a visited province sends. A longer response could exceed the limit of the peer link.
const VISITED_PRODUCTS_MAX: usize = 5_000;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, CatalogueRead)]
}

/// List the products available to a subscriber.
///
/// Availability depends on the subscriber's home province and current location. The home province also lists the
/// products of the visited one. It asks the network for the location only if the request has the subscriber's session, or
/// comes from a channel that verifies numbers, so that the catalogue does not disclose where a subscriber is.
#[utoipa::path(
    get, path = "/v1/catalogue", tag = "catalogue", operation_id = "get_catalogue",
    params(
        ("msisdn" = values::PhoneNumber, Query, description = "The subscriber's number", example = "18912345678"),
        ("location" = Option<values::ProvinceId>, Query, description = "The subscriber's current province; defaults to the network's location, or else the province of the receiving node", example = "44"),
        ("explain" = Option<bool>, Query, description = "Also list products that are hidden, with the reason"),
    ),
    responses((status = 200, description = "Products available", body = CatalogueResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["msisdn", "location", "explain"])?;
    let msisdn = field::msisdn("msisdn", query.required("msisdn")?)?;
    let stated = query.get("location").map(|province| field::province("location", province)).transpose()?;
    let explain = query.flag("explain")?;
    api.admit(call.source(), msisdn.number())?;
    let view = api.context.replica.read_linearizable(mpss_domain::State::clone).await.map_err(RequestError::from)?;
    if view.plan().epoch == 0 {
        return Err(Problem::detailed(ErrorCode::Unavailable, "no number plan is installed yet"));
    }
    let home = view.home_of(msisdn).map_err(|refusal| Problem::refused(refusal).with_field("msisdn"))?;
    let is_at_home = home == api.here() && !call.is_forwarded();
    let located = if stated.is_none() && is_at_home { Box::pin(locate(&api, &call, msisdn)).await } else { None };
    let location = stated.or(located).unwrap_or(api.here());
    let is_roaming = is_at_home && location != home && !location.is_national();
    let visited = match is_roaming && api.context.is_connected(location) && view.check_connected(location).is_ok() {
        true => Box::pin(products_of(&api, location, msisdn)).await,
        false => Some(Vec::new()),
    };
    let complete = visited.as_ref().is_some_and(|products| products.len() < VISITED_PRODUCTS_MAX)
        && (view.has_all_publications() || api.here().is_national() || !api.context.is_connected(ProvinceId::NATIONAL));
    let mut products = visited.unwrap_or_default();
    let mut hidden = Vec::new();
    for product in view.products().filter(|product| product.status != ProductStatus::Deleted) {
        if call.is_forwarded() && products.len() == VISITED_PRODUCTS_MAX {
            break;
        }
        let hidden_reason = hidden_because(&view, product, home, location);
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
    // The home province has its own copies.
    products.extend(view.national_products().filter(|_| !call.is_forwarded()).map(national_product));
    Ok(response::found(&CatalogueResponse {
        msisdn: msisdn.into(),
        home_province: home.into(),
        location: location.into(),
        products,
        complete,
        hidden: explain.then_some(hidden),
        log_index: view.index(),
    }))
}

/// Returns the province in which the network places a subscriber, if that subscriber has sent the request.
async fn locate(api: &ApiState, call: &ApiRequest, msisdn: Msisdn) -> Option<ProvinceId> {
    let ismp = api.context.rails.ismp.as_ref()?;
    api.is_sent_by(call, msisdn).await.ok().filter(|is_own| *is_own)?;
    ismp.location_of(msisdn).await.ok().flatten()
}

/// Returns the products that `visited` sells to a visitor, or `None` if it does not respond.
async fn products_of(api: &ApiState, visited: ProvinceId, msisdn: Msisdn) -> Option<Vec<CatalogueProduct>> {
    let call = PeerCall {
        method: "GET".to_owned(),
        path: format!("/v1/catalogue?msisdn={msisdn}&location={visited}"),
        headers: vec![(DEADLINE_HEADER.to_owned(), api.context.settings.dispatch.attempt_timeout_ms.to_string())],
        body: Default::default(),
    };
    let reply = api.context.dispatch.forward(visited, call).await.ok()?;
    let mut products = serde_json::from_slice::<CatalogueResponse>(&reply.body).ok()?.products;
    // Another province must not put its own title or price on a third party's product.
    products.retain(|product| {
        product.product_id.parse::<mpss_domain::ProductId>().is_ok_and(|id| id.province() == Some(visited))
    });
    Some(products)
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

fn national_product((product, sp): (&NationalProduct, &NationalSp)) -> CatalogueProduct {
    CatalogueProduct {
        product_id: product.id.into(),
        product_code: product.code.to_string(),
        province: ProvinceId::NATIONAL.into(),
        sp_id: sp.id.into(),
        sp_name: sp.name.clone(),
        title: product.terms.title.clone(),
        application: product.terms.application.into(),
        scope: product.terms.scope.into(),
        price: product.terms.price.into(),
        delivery_deadline_ms: product.terms.delivery_deadline_ms,
        version: Some(product.version),
        sold_out: false,
    }
}
