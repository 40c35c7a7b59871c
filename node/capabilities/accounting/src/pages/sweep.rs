//! The fee sweep: its limits, the request, and earlier sweeps (accounting 5.9).

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_domain::accounting::Counterparty;
use mpss_domain::staff::Permission;
use mpss_http::validation::amount;
use mpss_pages::builder::{Cell, Field, Form, ROWS};
use mpss_pages::console::Console;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::PENDING_APPROVALS;
use serde::de::IgnoredAny;
use serde_json::json;

use super::{agreements, statement};

pub(super) const SWEEP: &str = "/finance/settlements/sweep";

pub(super) async fn show(request: PageRequest) -> PageResult {
    Ok(render(&Console::open(&request, Permission::AccountingRead).await?, None))
}

pub(super) async fn submit(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::FeeSweep).await?;
    let requested = async {
        let fen = amount::amount("amount", request.form.get("amount").trim()).map_err(ApiProblem::from)?.as_fen();
        console.change(&["fee-sweeps"], json!({ "amount_fen": fen })).await
    };
    Ok(match requested.await {
        Ok(IgnoredAny) => request.redirect(PENDING_APPROVALS),
        Err(problem) => render(&console, Some(&problem)),
    })
}

fn render(console: &Console<'_>, problem: Option<&ApiProblem>) -> Response {
    let (state, payee) = (&console.state, Counterparty::OwnFunds);
    let (limits, mut page) = (state.sweep_limits(), console.page(console.t("手续费结转", "Fee sweep"), SWEEP));
    page.figures(vec![
        (console.t("未结转净收入", "Net income not swept"), Cell::yuan(limits.earned)),
        (console.t("备付金盈余", "Custody surplus"), Cell::yuan(limits.surplus)),
        (console.t("可结转金额", "Available"), Cell::yuan(limits.available()).highlighted(true)),
    ]);
    let account = agreements::account(console, &payee, state.payout_account_version(&payee));
    let account = account.map_or_else(|| Cell::text(console.t("未设置", "Not set")), Cell::text);
    page.facts(vec![(console.t("自有资金账户", "Company account"), account)]);
    if let Ok(surplus) = limits.calculation {
        page.facts(vec![
            (console.t("对账单日期", "Statement date"), Cell::text(surplus.day)),
            (console.t("备付金余额", "Custody balance"), Cell::yuan(surplus.balance)),
            (console.t("减：客户资金", "Less client money"), Cell::yuan(surplus.client)),
            (console.t("加：未逾期在途资金", "Plus money in transit, not overdue"), Cell::yuan(surplus.in_transit)),
            (console.t("减：未到账手续费", "Less fees not collected yet"), Cell::yuan(surplus.uncollected_fees)),
            (console.t("减：此后的结转及费用", "Less later sweeps and costs"), Cell::yuan(surplus.spent_since)),
        ]);
    }
    let (zh, en) = limits.constraint().explain();
    page.hint(console.t(zh, en));
    if console.request.can(Permission::FeeSweep) {
        let amount = Field::amount("amount", console.t("金额（元）", "Amount (yuan)")).value(limits.available());
        page.form(Form::post(SWEEP).field(amount.required()).button(console.t("提交复核", "Submit for approval")));
    }
    let all: Vec<_> = state.settlements_of(&payee).collect();
    page.section(console.t("结转记录", "Sweeps"), statement::table(console, all.into_iter().rev().take(ROWS)));
    page.render(problem)
}
