//! Home page: wallet balance, shortcuts and the product catalogue.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::{AccountResponse, CatalogueProduct, CatalogueResponse, endpoints};
use mpss_pages::layout::Layout;
use mpss_pages::paging::ListPage;
use mpss_pages::request::PageRequest;
use mpss_values::{AccountKind, AccountStatus};

use super::{accounts, agreement};

/// Products per page. Search is offered when there are more.
const ROWS: usize = 30;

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
    products: ListPage<CatalogueProduct>,
    /// True if the products exceed one page.
    many: bool,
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

/// Returns the products that `number` may buy in this province.
pub(super) async fn catalogue(
    request: &PageRequest,
    number: &str,
    explain: bool,
) -> Result<CatalogueResponse, ApiProblem> {
    let explain = if explain { "true" } else { "false" };
    request.api().call(endpoints::catalogue(number).query(&[("explain", explain)])).await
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
    let found = if number.is_empty() { None } else { Some(catalogue(&request, &number, false).await) };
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
    let products = catalogue.map(|catalogue| catalogue.products).unwrap_or_default();
    let many = products.len() > ROWS;
    let wanted = products.into_iter().filter(|item| request.matches_search(&[&item.title, &item.sp_name])).collect();
    let products = request.paged("/", wanted, ROWS);
    let q = request.query.get("q").to_owned();
    let status = if guest || p.error.is_none() { status } else { StatusCode::OK };
    let is_agreement_due = agreement::is_due(&request);
    let page =
        HomePage { p, number, guest, wallet, roaming_from, roaming_in, products, many, q, complete, is_agreement_due };
    request.render(status, &page)
}
