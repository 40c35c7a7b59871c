//! Home page: wallet balance, shortcuts and the product catalogue.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::{AccountResponse, CatalogueProduct, CatalogueResponse, endpoints};
use mpss_pages::layout::Layout;
use mpss_pages::request::PageRequest;
use mpss_values::{AccountKind, AccountStatus};

use super::{accounts, agreement};

/// Products per page. Search is offered when there are more.
const ROWS: &str = "30";

#[derive(Template)]
#[template(path = "portal/subscriber/home.html")]
struct HomePage {
    p: Layout,
    /// The subscriber's number; empty if unknown.
    number: String,
    /// True if not signed in, in which case links carry the number.
    guest: bool,
    /// The signed-in subscriber's wallet.
    wallet: Option<AccountResponse>,
    /// Home province of a roaming subscriber.
    roaming_from: Option<String>,
    /// The other province in which a subscriber of this one is now.
    roaming_in: Option<String>,
    products: Vec<CatalogueProduct>,
    /// URL of the first page, unless this is it.
    first: Option<String>,
    /// URL of the next page.
    next: Option<String>,
    /// True if the products exceed one page, or are the result of a search.
    has_search: bool,
    /// Search words, as typed; empty for all products.
    q: String,
    complete: bool,
    /// True if the subscriber has a version of the service agreement to accept.
    is_agreement_due: bool,
}

/// Returns the signed-in subscriber's number, or the query parameter `number`.
pub(super) fn number(request: &PageRequest) -> String {
    request.subscriber().map_or_else(|| request.query.number("number"), |msisdn| msisdn.to_string())
}

/// Returns the requested page of the products that `number` may buy.
async fn catalogue(request: &PageRequest, number: &str) -> Result<CatalogueResponse, ApiProblem> {
    let page = endpoints::catalogue(number)
        .query(&[("limit", ROWS)])
        .optional_query("search", request.query.non_empty("q"))
        .optional_query("cursor", request.query.non_empty("cursor"));
    request.api().call(page).await
}

/// Returns the signed-in subscriber's wallet, unless it is closed.
pub(super) async fn wallet(request: &PageRequest) -> Result<Option<AccountResponse>, ApiProblem> {
    let Some(msisdn) = request.subscriber() else { return Ok(None) };
    let accounts = accounts::accounts_of(request, msisdn).await?;
    Ok(accounts
        .into_iter()
        .find(|account| account.kind == AccountKind::StoredValue && account.status != AccountStatus::Closed))
}

pub(super) async fn show(request: PageRequest) -> Response {
    let (number, guest) = (number(&request), request.subscriber().is_none());
    let found = if number.is_empty() { None } else { Some(catalogue(&request, &number).await) };
    let (catalogue, problem) = match found {
        Some(Ok(catalogue)) => (Some(catalogue), None),
        Some(Err(problem)) => (None, Some(problem)),
        None => (None, None),
    };
    // The catalogue and the wallet are shown independently of each other's errors.
    let (wallet, problem) = match wallet(&request).await {
        Ok(wallet) => (wallet, problem),
        Err(of_wallet) => (None, problem.or(Some(of_wallet))),
    };
    let title = if guest { request.t("商品", "Shop") } else { request.t("首页", "Home") };
    let (p, status) = request.layout_with_error(title, "/", problem.as_ref());
    let here = request.portal.province().into();
    let home = catalogue.as_ref().map(|catalogue| &catalogue.home_province).filter(|home| **home != here);
    let roaming_from = home.map(|home| request.province_name(home));
    let visited = catalogue.as_ref().map(|catalogue| &catalogue.location).filter(|location| **location != here);
    let roaming_in = visited.map(|location| request.province_name(location));
    let complete = catalogue.as_ref().is_none_or(|catalogue| catalogue.complete);
    let (products, next_cursor) = catalogue.map(|page| (page.products, page.next_cursor)).unwrap_or_default();
    let first = request.query.non_empty("cursor").map(|_| request.link("/", &[("cursor", "")]));
    let next = next_cursor.map(|cursor| request.link("/", &[("cursor", &cursor)]));
    let q = request.query.get("q").to_owned();
    let has_search = first.is_some() || next.is_some() || !q.is_empty();
    let status = if guest || p.error.is_none() { status } else { StatusCode::OK };
    let is_agreement_due = agreement::is_due(&request);
    let page = HomePage {
        p,
        number,
        guest,
        wallet,
        roaming_from,
        roaming_in,
        products,
        first,
        next,
        has_search,
        q,
        complete,
        is_agreement_due,
    };
    request.render(status, &page)
}
