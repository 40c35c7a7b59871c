//! The balance of a bound bank card. The bank is queried each time the page is opened.

use axum::http::StatusCode;
use mpss_client::Request;
use mpss_pages::layout::ResultBanner;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::{Timestamp, Yuan};
use serde::Deserialize;

use super::result::ResultPage;

#[derive(Deserialize)]
struct BankBalance {
    card_last_four: String,
    available: Yuan,
    as_of: Timestamp,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    let query = Request::<BankBalance>::at("GET", &["accounts", request.id(), "bank-balance"]);
    let balance = request.or_error_page(request.api().call(query).await)?;
    let title = request.t("银行卡可用余额", "Available on your bank card");
    let p = request.layout(title, &format!("/accounts/{}/bank-balance", request.id()));
    let facts = vec![
        (request.t("卡号尾号", "Card ending in"), balance.card_last_four),
        (request.t("查询时间", "As of"), p.datetime(balance.as_of)),
    ];
    let page = ResultPage {
        p,
        result: ResultBanner::success(title),
        status: String::new(),
        amount: Some(balance.available),
        facts,
        next: "/accounts",
        next_name: request.t("返回", "Back"),
        form: None,
    };
    Ok(page.respond(&request, StatusCode::OK))
}
