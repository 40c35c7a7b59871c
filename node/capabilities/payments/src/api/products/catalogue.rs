//! The catalogue: the products that a subscriber may buy, and why others are hidden. It uses the same visibility rule
//! as a purchase.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_client::{CatalogueProduct, CatalogueResponse, HiddenProduct, endpoints};
use mpss_core::request_error::RequestError;
use mpss_domain::Msisdn;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::nation::{NationalProduct, NationalSp};
use mpss_domain::number_plan::visibility::visible;
use mpss_domain::products::{Product, ProductStatus};
use mpss_domain::{ProductId, ProvinceId, Refusal};
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_routing::PeerCall;
use mpss_routing::wire::DEADLINE_HEADER;
use mpss_values as values;

/// Default and maximum page size.
const PAGE: (usize, usize) = (200, 500);
const SEARCH_CHARS_MAX: usize = 200;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, CatalogueRead)]
}

/// The sections of a catalogue, in the order in which they are listed. Each ascends by product id.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Section {
    /// Has no products. A cursor is here if the subscriber has left its province, and the list then starts again.
    Elsewhere,
    Visited,
    Own,
    National,
}

/// The part of the catalogue that a request asks for.
struct Selection {
    after: Option<ProductId>,
    limit: usize,
    product: Option<ProductId>,
    /// Search words, in lower case.
    search: String,
}

impl Selection {
    fn read(query: &Query) -> Result<Self, Problem> {
        let id = |name: &'static str| query.get(name).map(|text| field::id::<ProductId>(name, text)).transpose();
        let search = query.get("search").unwrap_or_default();
        if search.chars().count() > SEARCH_CHARS_MAX {
            return Err(Problem::field(
                ErrorCode::InvalidText,
                "search",
                format!("at most {SEARCH_CHARS_MAX} characters"),
            ));
        }
        let limit = query.limit("limit", PAGE.0, PAGE.1)?;
        Ok(Self { after: id("cursor")?, limit, product: id("product_id")?, search: search.trim().to_lowercase() })
    }
}

/// Returns the products on sale whose code is `words`, or whose title and SP have all of them. It reads every product.
async fn search(api: &ApiState, view: Box<mpss_domain::State>, words: String) -> Result<BTreeSet<ProductId>, Problem> {
    let _slot = api.catalogue_searches.try_acquire().ok_or(ErrorCode::Busy)?;
    let turn = Arc::clone(&api.catalogue_search).lock_owned().await;
    let work = move || {
        let _turn = turn;
        let matches = |product: CatalogueProduct| {
            let text = format!("{} {}", product.title, product.sp_name).to_lowercase();
            words == product.product_code || words.split_whitespace().all(|word| text.contains(word))
        };
        let own = view
            .products()
            .filter(|product| product.status == ProductStatus::Published && matches(catalogue_product(&view, product)));
        let national = view.national_products().filter(|row| matches(national_product(*row)));
        own.map(|product| product.id).chain(national.map(|(product, _)| product.id)).collect()
    };
    Ok(api.context.on_thread("catalogue search", work).await?)
}

/// A page of the visited province's products.
#[derive(Default)]
struct VisitedPage {
    products: BTreeMap<ProductId, CatalogueProduct>,
    has_more: bool,
}

/// List the products available to a subscriber.
///
/// Availability depends on the subscriber's home province and current location. The home province also lists the
/// products of the visited one. It asks the network for the location only if the request has the subscriber's session, or
/// comes from a channel that verifies numbers, so that the catalogue does not disclose where a subscriber is.
///
/// Hidden products count toward `limit`.
#[utoipa::path(
    get, path = "/v1/catalogue", tag = "catalogue", operation_id = "get_catalogue",
    params(
        ("msisdn" = values::PhoneNumber, Query, description = "The subscriber's number", example = "18912345678"),
        ("location" = Option<values::ProvinceId>, Query, description = "The subscriber's current province; defaults to the network's location, or else the province of the receiving node", example = "44"),
        ("explain" = Option<bool>, Query, description = "Also list products that are hidden, with the reason"),
        ("product_id" = Option<values::ProductId>, Query, description = "Only this product", example = "G20260101120000000-44-00001"),
        ("search" = Option<String>, Query, max_length = 200, description = "A product code, or words that must all occur in the title or the SP's name, ignoring case"),
        ("cursor" = Option<values::ProductId>, Query, description = "`next_cursor` of the previous page", example = "G20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Rows on the page, 1 to 500; default 200"),
    ),
    responses((status = 200, description = "Products available", body = CatalogueResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["msisdn", "location", "explain", "product_id", "search", "cursor", "limit"])?;
    let msisdn = field::msisdn("msisdn", query.required("msisdn")?)?;
    let stated = query.get("location").map(|province| field::province("location", province)).transpose()?;
    let explain = query.flag("explain")?;
    let selection = Selection::read(&query)?;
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
    let here = api.here();
    let section = |id: ProductId| match id.province() {
        Some(province) if province == here => Section::Own,
        Some(province) if province.is_national() => Section::National,
        Some(province) if province == location => Section::Visited,
        _ => Section::Elsewhere,
    };
    let is_wanted = |id: ProductId| {
        selection.product.is_none_or(|product| product == id)
            && selection.after.is_none_or(|after| (section(id), id) > (section(after), after))
    };
    let needs_visited = is_roaming
        && selection.after.is_none_or(|after| section(after) <= Section::Visited)
        && selection.product.is_none_or(|product| section(product) == Section::Visited);
    let visited = match needs_visited && api.context.is_connected(location) && view.check_connected(location).is_ok() {
        true => Box::pin(products_of(&api, location, msisdn, &query, selection.limit)).await,
        false => Some(VisitedPage::default()),
    };
    let complete = visited.is_some()
        && (view.has_all_publications() || here.is_national() || !api.context.is_connected(ProvinceId::NATIONAL));
    let mut visited = visited.unwrap_or_default();
    visited.products.retain(|id, _| is_wanted(*id));
    // The other sections wait until the visited province has sent its last page.
    let visited_cursor = visited.products.keys().next_back().filter(|_| visited.has_more).map(ToString::to_string);

    let found = if selection.search.is_empty() {
        None
    } else {
        Some(Box::pin(search(&api, Box::new(view.clone()), selection.search.clone())).await?)
    };
    let is_wanted = |id: ProductId| is_wanted(id) && found.as_ref().is_none_or(|found| found.contains(&id));
    // Unpublished products are not disclosed.
    let published = view.products().filter(|product| product.status == ProductStatus::Published);
    let own = published.filter(|product| is_wanted(product.id)).filter_map(|product| {
        let why_hidden = hidden_because(&view, product, home, location);
        (explain || why_hidden.is_none()).then(|| (catalogue_product(&view, product), why_hidden))
    });
    // The home province has its own copies.
    let national = view.national_products().filter(|(product, _)| !call.is_forwarded() && is_wanted(product.id));
    let stored = own.chain(national.map(|row| (national_product(row), None))).take_while(|_| visited_cursor.is_none());
    let rows = visited.products.into_values().map(|product| (product, None)).chain(stored);
    let (page, next_cursor) = cursor::take_page(rows, selection.limit, |(product, _)| product.product_id.to_string());
    let mut products = Vec::new();
    let mut hidden = Vec::new();
    for (product, why_hidden) in page {
        match why_hidden {
            None => products.push(product),
            Some((cause, reason)) => hidden.push(HiddenProduct { product, cause: cause.into(), reason: reason.into() }),
        }
    }
    Ok(response::found(&CatalogueResponse {
        msisdn: msisdn.into(),
        home_province: home.into(),
        location: location.into(),
        products,
        complete,
        hidden: explain.then_some(hidden),
        next_cursor: next_cursor.or(visited_cursor),
        log_index: view.index(),
    }))
}

/// Returns the province in which the network places a subscriber, if that subscriber has sent the request.
async fn locate(api: &ApiState, call: &ApiRequest, msisdn: Msisdn) -> Option<ProvinceId> {
    let ismp = api.context.rails.ismp.as_ref()?;
    api.is_sent_by(call, msisdn).await.ok().filter(|is_own| *is_own)?;
    ismp.location_of(msisdn).await.ok().flatten()
}

/// Returns a page of the products that `visited` sells to a visitor, or `None` if it does not respond.
async fn products_of(
    api: &ApiState,
    visited: ProvinceId,
    msisdn: Msisdn,
    query: &Query,
    limit: usize,
) -> Option<VisitedPage> {
    let request = endpoints::catalogue(&msisdn.to_string())
        .query(&[("location", &visited.to_string()), ("limit", &limit.to_string())])
        .optional_query("cursor", query.get("cursor"))
        .optional_query("product_id", query.get("product_id"))
        .optional_query("search", query.get("search"));
    let call = PeerCall {
        method: "GET".to_owned(),
        path: request.path,
        headers: vec![(DEADLINE_HEADER.to_owned(), api.context.settings.dispatch.attempt_timeout_ms.to_string())],
        body: Default::default(),
    };
    let reply = api.context.dispatch.forward(visited, call).await.ok()?;
    let page: CatalogueResponse = serde_json::from_slice(&reply.body).ok()?;
    // Another province must not put its own title or price on a third party's product.
    let products = page.products.into_iter().filter_map(|product| {
        let id = product.product_id.parse::<ProductId>().ok()?;
        (id.province() == Some(visited)).then_some((id, product))
    });
    Some(VisitedPage { products: products.collect(), has_more: page.next_cursor.is_some() })
}

fn hidden_because(
    state: &mpss_domain::State,
    product: &Product,
    home: ProvinceId,
    location: ProvinceId,
) -> Option<(&'static str, &'static str)> {
    if state.sp(product.terms().sp).is_none_or(|sp| sp.suspended) {
        return Some((Refusal::SpSuspended.code(), Refusal::SpSuspended.message_en()));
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
        open_amount: terms.has_open_amount,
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
        open_amount: product.terms.has_open_amount,
        delivery_deadline_ms: product.terms.delivery_deadline_ms,
        version: Some(product.version),
        sold_out: false,
    }
}
