//! Wallet top-up (充值) by bank card or recharge card.

use askama::Template;
use axum::http::StatusCode;
use mpss_api::ApiProblem;
use mpss_client::{TopUpRequest, endpoints};
use mpss_pages::layout::{Layout, ResultBanner};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::{AccountKind, AccountStatus, TopUpStatus};

use super::result::ResultPage;
use super::{accounts, home};

/// Default amount, in yuan.
const DEFAULT_AMOUNT: &str = "100.00";

#[derive(Template)]
#[template(path = "portal/subscriber/top_up.html")]
struct TopUpPage {
    p: Layout,
    has_wallet: bool,
    has_card: bool,
    amount: String,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&request, None).await
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    let msisdn = request.require_subscriber()?;
    let accounts = request.or_error_page(accounts::accounts_of(request, msisdn).await)?;
    let has = |kind: AccountKind| {
        accounts.iter().any(|account| account.kind == kind && account.status != AccountStatus::Closed)
    };
    let (p, status) = request.layout_with_error(request.t("充值", "Top up"), "/top-up", problem);
    let amount = request.form.non_empty("amount").unwrap_or(DEFAULT_AMOUNT).to_owned();
    Ok(request.render(
        status,
        &TopUpPage { p, has_wallet: has(AccountKind::StoredValue), has_card: has(AccountKind::Bank), amount },
    ))
}

pub(super) async fn make(request: PageRequest) -> PageResult {
    let msisdn = request.require_subscriber()?;
    let wallet = request
        .or_error_page(home::wallet(&request).await)?
        .map(|account| account.account_id.to_string())
        .unwrap_or_default();
    let form = &request.form;
    let body = if form.get("method") == "recharge_card" {
        TopUpRequest {
            method: "recharge_card".into(),
            card_pin: Some(form.get("card_pin").into()),
            ..Default::default()
        }
    } else {
        let (amount, payment_password) = (Some(form.get("amount").into()), Some(form.get("payment_password").into()));
        TopUpRequest { method: "bank_card".into(), amount, card_pin: None, payment_password }
    };
    let done = async {
        let key = request.idempotency_key(&msisdn.to_string())?;
        request.api().call(endpoints::top_up_by_card(&wallet, &body).with_key(key)).await
    };
    match done.await {
        Ok(top_up) => Ok(request.redirect(&format!("/top-ups/{}", top_up.top_up_id))),
        Err(problem) => render(&request, Some(&problem)).await,
    }
}

pub(super) async fn result(request: PageRequest) -> PageResult {
    let number = request.require_subscriber()?.to_string();
    let found = request.api().call(endpoints::top_up(request.id())).await;
    let top_up = match found {
        Ok(top_up) if top_up.msisdn.as_deref() == Some(&number) => top_up,
        Err(problem) if problem.status != 404 && problem.status != 400 => return Ok(request.error_page(&problem)),
        _ => return Ok(request.not_found()),
    };
    let p = request.layout(request.t("充值", "Top up"), &format!("/top-ups/{}", top_up.top_up_id));
    let result = match top_up.status {
        TopUpStatus::Credited => ResultBanner::success(request.t("充值成功", "Top-up successful")),
        TopUpStatus::Refused => ResultBanner::failure(
            request.t("充值未成功", "Top-up failed"),
            top_up.refused_because.as_deref().map(|code| p.error_message(code)),
        ),
        _ => ResultBanner::pending(request.lang),
    };
    let facts = vec![
        (request.t("充值方式", "Method"), p.label(top_up.method).to_owned()),
        (request.t("时间", "Time"), p.datetime(top_up.at)),
        (request.t("交易单号", "Transaction ID"), top_up.top_up_id.to_string()),
    ];
    let page = ResultPage {
        p,
        result,
        status: top_up.status.to_string(),
        amount: top_up.amount,
        facts,
        next: "/",
        next_name: request.t("返回", "Back"),
        form: None,
    };
    Ok(page.or_retry("/top-up").respond(&request, StatusCode::OK))
}
