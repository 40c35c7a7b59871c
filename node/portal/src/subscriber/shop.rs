//! The shop: the products that a subscriber may buy, by category or search. Those of the visited province come first.

use askama::Template;
use axum::response::Response;
use mpss_client::{CatalogueProduct, CatalogueResponse, Request, endpoints};
use mpss_domain::ProvinceId;
use mpss_pages::labelled::Labelled;
use mpss_pages::layout::Layout;
use mpss_pages::request::PageRequest;
use mpss_values::Application;

const PATH: &str = "/shop";
/// Products per page.
const ROWS: &str = "24";
/// The categories, in the order in which the page lists them.
const CATEGORIES: [Application; 6] = [
    Application::BillPayment,
    Application::Ticketing,
    Application::CardSale,
    Application::Shopping,
    Application::Lottery,
    Application::PayPerUse,
];

#[derive(Template)]
#[template(path = "portal/subscriber/shop.html")]
struct ShopPage {
    p: Layout,
    /// The number that a guest has entered; `None` for a subscriber who is signed in.
    guest: Option<String>,
    /// The home of a guest from another province.
    home: Option<HomeProvince>,
    /// `None` until a guest has entered a valid number.
    lists: Option<ProductLists>,
    /// The URL and the name of each category, and whether it is the current one.
    categories: Vec<(String, &'static str, bool)>,
    category: Option<Application>,
    /// Search words, as typed.
    q: String,
    /// URL of the first page, unless this is it.
    first: Option<String>,
    /// URL of the next page.
    next: Option<String>,
}

/// A page of the catalogue. The default is one that could not be read.
#[derive(Default)]
pub(super) struct ProductLists {
    /// The name of the other province in which the subscriber is now.
    pub(super) visited_province: Option<String>,
    pub(super) visited: Vec<CatalogueProduct>,
    pub(super) others: Vec<CatalogueProduct>,
    pub(super) is_complete: bool,
    /// The query of a link to a product, which has a guest's number.
    pub(super) query: String,
}

impl ProductLists {
    pub(super) fn of(request: &PageRequest, catalogue: CatalogueResponse) -> Self {
        let CatalogueResponse { msisdn, location, products, complete, .. } = catalogue;
        let is_roaming = location.value() != request.portal.province();
        let (visited, others) = products.into_iter().partition(|product| is_roaming && product.province == location);
        Self {
            visited_province: is_roaming.then(|| request.province_name(&location)),
            visited,
            others,
            is_complete: complete,
            query: if request.subscriber().is_some() { String::new() } else { format!("?number={msisdn}") },
        }
    }
}

/// The home province of a visitor, who can sign in only there.
pub(super) struct HomeProvince {
    pub(super) name: String,
    /// The URL of its subscriber portal, if known.
    pub(super) url: Option<String>,
}

impl HomeProvince {
    /// Returns `None` if `home` is this province.
    pub(super) async fn of(request: &PageRequest, home: ProvinceId) -> Option<Self> {
        if home == request.portal.province() {
            return None;
        }
        Some(Self { name: request.province_name(&home.to_string()), url: request.portal.portal_url_of(home).await })
    }
}

/// Returns the signed-in subscriber's number, or the query parameter `number`.
pub(super) fn number(request: &PageRequest) -> String {
    request.subscriber().map_or_else(|| request.query.number("number"), |msisdn| msisdn.to_string())
}

/// Returns the request for the first page of the products that `number` may buy. It does not wait for a slow province.
pub(super) fn catalogue(number: &str) -> Request<CatalogueResponse> {
    endpoints::catalogue(number).query(&[("quick", "true"), ("limit", ROWS)])
}

pub(super) async fn show(request: PageRequest) -> Response {
    let number = number(&request);
    let category = CATEGORIES.into_iter().find(|category| category.name() == request.query.get("category"));
    let cursor = request.query.non_empty("cursor");
    let call = catalogue(&number)
        .optional_query("application", category.as_ref().map(Application::name))
        .optional_query("search", request.query.non_empty("q"))
        .optional_query("cursor", cursor);
    let found = if number.is_empty() { None } else { Some(request.api().call(call).await) };
    let problem = found.as_ref().and_then(|found| found.as_ref().err());
    let (p, status) = request.layout_with_error(request.t("商城", "Shop"), PATH, problem);
    let mut home = None;
    let mut next = None;
    let lists = match found {
        Some(Ok(catalogue)) => {
            home = HomeProvince::of(&request, catalogue.home_province.value()).await;
            next = catalogue.next_cursor.as_ref().map(|cursor| request.link(PATH, &[("cursor", cursor)]));
            Some(ProductLists::of(&request, catalogue))
        }
        Some(Err(_)) if p.field_error("msisdn").is_none() || request.subscriber().is_some() => {
            Some(ProductLists::default())
        }
        _ => None,
    };
    let tab = |of: Option<Application>| {
        let url = request.link(PATH, &[("category", of.as_ref().map_or("", Application::name)), ("cursor", "")]);
        (url, of.map_or(request.t("全部", "All"), |of| of.label(request.lang)), of == category)
    };
    let page = ShopPage {
        p,
        guest: request.subscriber().is_none().then_some(number),
        home,
        lists,
        categories: std::iter::once(None).chain(CATEGORIES.map(Some)).map(tab).collect(),
        category,
        q: request.query.get("q").to_owned(),
        first: cursor.map(|_| request.link(PATH, &[("cursor", "")])),
        next,
    };
    request.render(status, &page)
}
