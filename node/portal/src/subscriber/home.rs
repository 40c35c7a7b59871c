//! Home page: the balance, quick actions, the latest transactions and a few products.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::{AccountResponse, endpoints};
use mpss_pages::layout::Layout;
use mpss_pages::request::PageRequest;
use mpss_values::{AccountKind, AccountStatus};

use super::shop::{self, ProductLists};
use super::statement::{Line, with_titles};
use super::{accounts, agreement};

/// The number of the wallet's latest transactions.
const LINES: &str = "3";
/// Maximum number of products of the visited province, and of the others.
const PRODUCTS_MAX: usize = 6;

#[derive(Template)]
#[template(path = "portal/subscriber/home.html")]
struct HomePage {
    p: Layout,
    number: String,
    wallet: Option<AccountResponse>,
    /// True if the subscriber is known to have no open wallet.
    lacks_wallet: bool,
    lines: Vec<Line>,
    lists: ProductLists,
    /// True if the subscriber has a version of the service agreement to accept.
    is_agreement_due: bool,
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
    let Some(msisdn) = request.subscriber() else { return Box::pin(shop::show(request)).await };
    let number = msisdn.to_string();
    // The wallet and the products are shown independently of each other's errors.
    let api = request.api();
    let products = api.call(shop::catalogue(&number));
    let (money, catalogue) = futures::future::join(Box::pin(wallet_with_lines(&request)), products).await;
    let (p, _) = request.layout_with_error(request.t("首页", "Home"), "/", money.as_ref().err());
    let lacks_wallet = matches!(money, Ok((None, _)));
    let (wallet, lines) = money.unwrap_or_default();
    let mut lists = catalogue.map(|catalogue| ProductLists::of(&request, catalogue)).unwrap_or_default();
    lists.visited.truncate(PRODUCTS_MAX);
    lists.others.truncate(PRODUCTS_MAX);
    let is_agreement_due = agreement::is_due(&request);
    request.render(StatusCode::OK, &HomePage { p, number, wallet, lacks_wallet, lines, lists, is_agreement_due })
}

async fn wallet_with_lines(request: &PageRequest) -> Result<(Option<AccountResponse>, Vec<Line>), ApiProblem> {
    let Some(wallet) = wallet(request).await? else { return Ok((None, Vec::new())) };
    let statement = request.api().call(endpoints::statement(&wallet.account_id).query(&[("limit", LINES)])).await;
    let lines = with_titles(request, statement.map(|statement| statement.entries).unwrap_or_default()).await;
    Ok((Some(wallet), lines))
}
