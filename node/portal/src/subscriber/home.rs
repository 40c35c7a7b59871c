//! The first page: the balance, what one can do with it, and what the number may buy here and now.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_channels::http::ApiProblem;

use crate::page::Page;
use crate::paging::Paged;
use crate::view::{Account, Catalogue, Goods};
use crate::visit::Visit;

/// Products on one page; a search is offered when there are more.
const ROWS: usize = 30;

#[derive(Template)]
#[template(path = "portal/subscriber/home.html")]
struct Shown {
    p: Page,
    /// The subscriber's number; empty while it is not known.
    number: String,
    /// Said in every link, when the number did not sign in.
    guest: bool,
    /// The virtual account of whoever has signed in.
    wallet: Option<Account>,
    /// The home province of a visitor.
    visits_from: Option<String>,
    goods: Paged<Goods>,
    /// There are more products than one page has.
    many: bool,
    /// Search words, as typed; empty for all products.
    q: String,
    complete: bool,
}

impl Visit {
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

pub(super) async fn show(visit: Visit) -> Response {
    let (number, guest) = (visit.number(), visit.subscriber().is_none());
    let found = if number.is_empty() { None } else { Some(visit.catalogue(&number, false).await) };
    let (catalogue, why) = match found {
        Some(Ok(catalogue)) => (Some(catalogue), None),
        Some(Err(why)) => (None, Some(why)),
        None => (None, None),
    };
    // Goods are shown although the account can not be, and the other way round.
    let (wallet, why) = match visit.wallet().await {
        Ok(wallet) => (wallet, why),
        Err(of_wallet) => (None, why.or(Some(of_wallet))),
    };
    let title = if guest { visit.t("商品", "Shop") } else { visit.t("首页", "Home") };
    let (p, status) = visit.page_with(title, "/", why.as_ref());
    let here = visit.portal.context.province.to_string();
    let home = catalogue.as_ref().map(|catalogue| &catalogue.home_province).filter(|home| **home != here);
    let visits_from = home.map(|home| visit.province_name(home));
    let complete = catalogue.as_ref().is_none_or(|catalogue| catalogue.complete);
    let goods = catalogue.map(|catalogue| catalogue.products).unwrap_or_default();
    let many = goods.len() > ROWS;
    let wanted = goods.into_iter().filter(|goods| visit.is_wanted(&[&goods.title, &goods.sp_name])).collect();
    let goods = visit.paged("/", wanted, ROWS);
    let q = visit.query.get("q").to_owned();
    let status = if guest || p.trouble.is_none() { status } else { StatusCode::OK };
    visit.shows(status, &Shown { p, number, guest, wallet, visits_from, goods, many, q, complete })
}
