//! The first page: the balance, what one can do with it, and what the number may buy here and now.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_channels::http::ApiProblem;

use crate::layout::Layout;
use crate::paging::Paged;
use crate::request::PageRequest;
use crate::view::{Account, Catalogue, CatalogueItem};

/// Products on one page; a search is offered when there are more.
const ROWS: usize = 30;

#[derive(Template)]
#[template(path = "portal/subscriber/home.html")]
struct HomePage {
    p: Layout,
    /// The subscriber's number; empty while it is not known.
    number: String,
    /// Said in every link, when the number did not sign in.
    guest: bool,
    /// The virtual account of whoever has signed in.
    wallet: Option<Account>,
    /// The home province of a visitor.
    roaming_from: Option<String>,
    products: Paged<CatalogueItem>,
    /// There are more products than one page has.
    many: bool,
    /// Search words, as typed; empty for all products.
    q: String,
    complete: bool,
}

impl PageRequest {
    /// Number whose products are shown: the signed-in subscriber's, or the one given.
    pub(super) fn number(&self) -> String {
        self.subscriber().map_or_else(|| self.query.number("number"), |msisdn| msisdn.to_string())
    }

    /// Products that `number` may buy here and now.
    pub(super) async fn catalogue(&self, number: &str, explain: bool) -> Result<Catalogue, ApiProblem> {
        let explain = if explain { "true" } else { "false" };
        self.api().get(&["catalogue"], &[("msisdn", number), ("explain", explain)]).await
    }

    /// The virtual account of whoever has signed in; none when it is closed.
    pub(super) async fn wallet(&self) -> Result<Option<Account>, ApiProblem> {
        let Some(msisdn) = self.subscriber() else { return Ok(None) };
        let accounts = self.accounts_of(msisdn).await?;
        Ok(accounts.into_iter().find(|account| account.kind == "virtual" && account.status != "closed"))
    }
}

pub(super) async fn show(request: PageRequest) -> Response {
    let (number, guest) = (request.number(), request.subscriber().is_none());
    let found = if number.is_empty() { None } else { Some(request.catalogue(&number, false).await) };
    let (catalogue, problem) = match found {
        Some(Ok(catalogue)) => (Some(catalogue), None),
        Some(Err(problem)) => (None, Some(problem)),
        None => (None, None),
    };
    // Goods are shown although the account can not be, and the other way round.
    let (wallet, problem) = match request.wallet().await {
        Ok(wallet) => (wallet, problem),
        Err(of_wallet) => (None, problem.or(Some(of_wallet))),
    };
    let title = if guest { request.t("商品", "Shop") } else { request.t("首页", "Home") };
    let (p, status) = request.layout_with_error(title, "/", problem.as_ref());
    let here = request.portal.context.province.to_string();
    let home = catalogue.as_ref().map(|catalogue| &catalogue.home_province).filter(|home| **home != here);
    let roaming_from = home.map(|home| request.province_name(home));
    let complete = catalogue.as_ref().is_none_or(|catalogue| catalogue.complete);
    let products = catalogue.map(|catalogue| catalogue.products).unwrap_or_default();
    let many = products.len() > ROWS;
    let wanted = products.into_iter().filter(|item| request.matches_search(&[&item.title, &item.sp_name])).collect();
    let products = request.paged("/", wanted, ROWS);
    let q = request.query.get("q").to_owned();
    let status = if guest || p.error.is_none() { status } else { StatusCode::OK };
    request.render(status, &HomePage { p, number, guest, wallet, roaming_from, products, many, q, complete })
}
