//! The catalogue: the products that a subscriber may buy, and why others are hidden. It uses the same visibility rule
//! as a purchase.

use std::sync::Arc;

use axum::extract::State;
use mpss_api::access::guesses::Source;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiState, VisitedPage};
use mpss_api::cursor;
use mpss_api::recent_reads::briefly;
use mpss_client::{CatalogueProduct, CatalogueResponse, HiddenProduct, endpoints};
use mpss_core::request_error::RequestError;
use mpss_domain::Msisdn;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::nation::{NationalProduct, NationalSp};
use mpss_domain::number_plan::visibility::visible;
use mpss_domain::products::{Application, Product, ProductStatus, Terms};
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
/// The size of the first page of another province's products, which all quick requests share.
const SHARED_PAGE_ROWS: usize = 50;
/// Maximum number of products that a request reads without a thread of its own.
const SHORT_SEARCH_READS_MAX: usize = 1_000;
/// Maximum number of long searches of authenticated callers that run or wait.
const LONG_SEARCHES_MAX: usize = 12;
/// The same for all other callers, including other provinces.
const ANONYMOUS_LONG_SEARCHES_MAX: usize = 4;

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
#[derive(Clone)]
struct Selection {
    after: Option<ProductId>,
    limit: usize,
    product: Option<ProductId>,
    application: Option<Application>,
    /// Search words, in lower case.
    search: String,
    explain: bool,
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
        let application =
            query.get("application").map(|name| field::parse_as::<values::Application>("application", name));
        Ok(Self {
            after: id("cursor")?,
            limit: query.limit("limit", PAGE.0, PAGE.1)?,
            product: id("product_id")?,
            application: application.transpose()?,
            search: search.trim().to_lowercase(),
            explain: query.flag("explain")?,
        })
    }

    /// Returns `true` if a product is of the requested kind, and has the search as its code or all of its words in its
    /// title and the name of its SP.
    fn matches(&self, terms: &Terms, sp_name: &str, code: impl FnOnce() -> String) -> bool {
        if self.application.is_some_and(|application| application != terms.application) {
            return false;
        }
        if self.search.is_empty() {
            return true;
        }
        let text = format!("{} {sp_name}", terms.title).to_lowercase();
        self.search.split_whitespace().all(|word| text.contains(word))
            || self.search.starts_with(|first: char| first.is_ascii_digit()) && self.search == code()
    }
}

/// A product, with the code and the text of the reason if it is hidden.
type Row = (CatalogueProduct, Option<(&'static str, &'static str)>);

/// A selection from the catalogue of one subscriber.
#[derive(Clone)]
struct Listing {
    selection: Selection,
    here: ProvinceId,
    home: ProvinceId,
    location: ProvinceId,
    /// False in a request from the home province, which has its own copies.
    has_national: bool,
}

impl Listing {
    fn section(&self, id: ProductId) -> Section {
        match id.province() {
            Some(province) if province == self.here => Section::Own,
            Some(province) if province.is_national() => Section::National,
            Some(province) if province == self.location => Section::Visited,
            _ => Section::Elsewhere,
        }
    }

    fn is_wanted(&self, id: ProductId) -> bool {
        self.selection.product.is_none_or(|product| product == id)
            && self.selection.after.is_none_or(|after| (self.section(id), id) > (self.section(after), after))
    }

    /// Returns the id at which the reading of `section` begins, and the maximum number of products to read.
    fn range(&self, section: Section) -> (Option<ProductId>, usize) {
        match (self.selection.product, self.selection.after) {
            (Some(product), _) => (Some(product), usize::from(self.section(product) == section)),
            (None, Some(after)) if self.section(after) == section => (Some(after), usize::MAX),
            (None, Some(after)) if self.section(after) > section => (None, 0),
            (None, _) => (None, usize::MAX),
        }
    }

    /// Returns this province's and the national products of the page, and the first of the next page. Returns `None` if
    /// that needs more than `reads_max` products to be read.
    fn stored_rows(&self, view: &mpss_domain::State, reads_max: usize) -> Option<Vec<Row>> {
        let selection = &self.selection;
        let (first, count) = self.range(Section::Own);
        let own = view.products_from(first).take(count).map(|product| {
            let terms = product.terms();
            let sp_name = view.sp(terms.sp).map_or("", |sp| &sp.name);
            // Unpublished products are not disclosed.
            let is_listed = product.status == ProductStatus::Published
                && self.is_wanted(product.id)
                && selection.matches(terms, sp_name, || super::code_of(view, product.id));
            let why_hidden = is_listed.then(|| hidden_because(view, product, self.home, self.location))?;
            (selection.explain || why_hidden.is_none()).then(|| (catalogue_product(view, product), why_hidden))
        });
        let (first, count) = if self.has_national { self.range(Section::National) } else { (None, 0) };
        let national = view.national_products_from(first).take(count).map(|(product, sp)| {
            let is_listed =
                self.is_wanted(product.id) && selection.matches(&product.terms, &sp.name, || product.code.to_string());
            is_listed.then(|| (national_product((product, sp)), None))
        });
        let mut all = own.chain(national);
        let rows: Vec<Row> = all.by_ref().take(reads_max).flatten().take(selection.limit + 1).collect();
        (rows.len() > selection.limit || all.next().is_none()).then_some(rows)
    }

    /// Like [`Self::stored_rows`], without a limit. A long search runs on a thread, one at a time. Anonymous callers have
    /// a queue of their own, so that they cannot fill the subscribers'.
    async fn search(&self, api: &ApiState, source: Source, view: &mpss_domain::State) -> Result<Vec<Row>, Problem> {
        if let Some(rows) = self.stored_rows(view, SHORT_SEARCH_READS_MAX) {
            return Ok(rows);
        }
        let is_authenticated = matches!(source, Source::Subscriber(_) | Source::Named(_));
        let queue_max = if is_authenticated { LONG_SEARCHES_MAX } else { ANONYMOUS_LONG_SEARCHES_MAX };
        let _slot = api.catalogue_searches.try_take(is_authenticated, queue_max).ok_or(ErrorCode::Busy)?;
        let turn = Arc::clone(&api.catalogue_search).lock_owned().await;
        let listing = self.clone();
        let view = Box::new(view.clone());
        let work = move || {
            let _turn = turn;
            listing.stored_rows(&view, usize::MAX).unwrap_or_default()
        };
        Ok(api.context.on_thread("catalogue search", work).await?)
    }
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
        ("application" = Option<values::Application>, Query, description = "Only products of this kind"),
        ("quick" = Option<bool>, Query, description = "Wait at most half a second each for the location and for the visited province, and accept their responses of the last minute instead"),
        ("search" = Option<String>, Query, max_length = 200, description = "A product code, or words that must all occur in the title or the SP's name, ignoring case"),
        ("cursor" = Option<values::ProductId>, Query, description = "`next_cursor` of the previous page", example = "G20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Rows on the page, 1 to 500; default 200"),
    ),
    responses((status = 200, description = "Products available", body = CatalogueResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let names = &["msisdn", "location", "explain", "product_id", "application", "search", "quick", "cursor", "limit"];
    let query = call.query(names)?;
    let msisdn = field::msisdn("msisdn", query.required("msisdn")?)?;
    let stated = query.get("location").map(|province| field::province("location", province)).transpose()?;
    let is_quick = query.flag("quick")?;
    let selection = Selection::read(&query)?;
    api.admit(call.source(), msisdn.number())?;
    let view = api.context.replica.read_linearizable(mpss_domain::State::clone).await.map_err(RequestError::from)?;
    if view.plan().epoch == 0 {
        return Err(Problem::detailed(ErrorCode::Unavailable, "no number plan is installed yet"));
    }
    let here = api.here();
    let home = view.home_of(msisdn).map_err(|refusal| Problem::refused(refusal).with_field("msisdn"))?;
    let is_at_home = home == here && !call.is_forwarded();
    let located = match stated {
        None if is_at_home => Box::pin(locate(&api, &call, msisdn, is_quick)).await,
        stated => Some(stated),
    };
    let location = located.flatten().unwrap_or(here);
    let listing = Listing { selection, here, home, location, has_national: !call.is_forwarded() };
    let selection = &listing.selection;
    let needs_visited = is_at_home
        && location != home
        && !location.is_national()
        && selection.after.is_none_or(|after| listing.section(after) <= Section::Visited)
        && selection.product.is_none_or(|product| listing.section(product) == Section::Visited);
    let visited = match needs_visited && api.context.is_connected(location) && view.check_connected(location).is_ok() {
        true => Box::pin(products_of(&api, location, msisdn, selection, is_quick)).await,
        false => Some(Arc::default()),
    };
    let complete = located.is_some()
        && visited.is_some()
        && (view.has_all_publications() || here.is_national() || !api.context.is_connected(ProvinceId::NATIONAL));
    let visited = visited.unwrap_or_default();
    let of_visited = || visited.products.iter().filter(|(id, _)| listing.is_wanted(**id));
    // The other sections wait until the visited province has sent its last page.
    let visited_cursor = of_visited().next_back().filter(|_| visited.has_more).map(|(id, _)| id.to_string());
    let stored = match visited_cursor {
        Some(_) => Vec::new(),
        None => Box::pin(listing.search(&api, call.source(), &view)).await?,
    };
    let rows = of_visited().map(|(_, product)| (product.clone(), None)).chain(stored);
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
        hidden: selection.explain.then_some(hidden),
        next_cursor: next_cursor.or(visited_cursor),
        log_index: view.index(),
    }))
}

/// Returns the province in which the network places a subscriber, if that subscriber has sent the request. The outer
/// `None` means that the network has not responded.
async fn locate(api: &ApiState, call: &ApiRequest, msisdn: Msisdn, is_quick: bool) -> Option<Option<ProvinceId>> {
    let Some(ismp) = api.context.rails.ismp.clone() else { return Some(None) };
    if !api.is_sent_by(call, msisdn).await.unwrap_or(false) {
        return Some(None);
    }
    let read = Box::pin(async move { ismp.location_of(msisdn).await.ok() });
    if is_quick { api.locations.get(msisdn, read).await } else { read.await }
}

/// Returns a page of the products that `visited` sells to a visitor, or `None` if it does not respond in time.
async fn products_of(
    api: &ApiState,
    visited: ProvinceId,
    msisdn: Msisdn,
    selection: &Selection,
    is_quick: bool,
) -> Option<Arc<VisitedPage>> {
    let is_shared = is_quick && selection.after.is_none() && selection.product.is_none() && selection.search.is_empty();
    let limit = if is_shared { SHARED_PAGE_ROWS } else { selection.limit };
    let application = selection.application.map(values::Application::from);
    // The block determines the home province, and the visited one need not learn who is browsing.
    let request = endpoints::catalogue(&format!("{}0000", msisdn.prefix()))
        .query(&[("location", &visited.to_string()), ("limit", &limit.to_string())])
        .optional_query("cursor", selection.after.map(|id| id.to_string()).as_deref())
        .optional_query("product_id", selection.product.map(|id| id.to_string()).as_deref())
        .optional_query("application", application.as_ref().map(values::Application::name))
        .optional_query("search", Some(selection.search.as_str()).filter(|words| !words.is_empty()));
    let read = Box::pin(request_page(api.clone(), visited, request.path, limit));
    if is_shared {
        api.visited_products.get((visited, application), read).await
    } else if is_quick {
        briefly(&api.context.env, read).await
    } else {
        read.await
    }
}

async fn request_page(api: ApiState, visited: ProvinceId, path: String, limit: usize) -> Option<Arc<VisitedPage>> {
    let call = PeerCall {
        method: "GET".to_owned(),
        path,
        headers: vec![(DEADLINE_HEADER.to_owned(), api.context.settings.dispatch.attempt_timeout_ms.to_string())],
        body: Default::default(),
    };
    let reply = api.context.dispatch.forward(visited, call).await.ok()?;
    let page: CatalogueResponse = serde_json::from_slice(&reply.body).ok()?;
    // Another province must not put its own title or price on a third party's product.
    let products = page.products.into_iter().take(limit).filter_map(|product| {
        let id = product.product_id.parse::<ProductId>().ok()?;
        (id.province() == Some(visited)).then_some((id, product))
    });
    Some(Arc::new(VisitedPage { products: products.collect(), has_more: page.next_cursor.is_some() }))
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
