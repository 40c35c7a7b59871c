//! Balance page of one counterparty, shared by finance and the merchant, and creation of its settlement
//! (accounting 5.5).

use mpss_api::ApiProblem;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::Party;
use mpss_domain::accounting::settlement::{Settlement, SettlementStatus};
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, Money};
use mpss_http::percent::encoded;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::console::Console;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{AGREEMENTS, BALANCES, SETTLEMENTS, payer_link};
use serde::Deserialize;
use serde_json::json;

use super::{monthly_statement, settlements, statement};

#[derive(Deserialize)]
struct SettlementResponse {
    settlement_id: String,
}

/// Returns a merchant's debt; zero for other counterparties.
pub(super) fn debt(party: &Party) -> Money {
    if matches!(party.counterparty, Counterparty::Sp(_)) { (-party.carried).max(Money::ZERO) } else { Money::ZERO }
}

/// Returns the last day of the latest finished period, or of the current period if none has finished.
fn settles_upto(console: &Console<'_>, counterparty: &Counterparty) -> Option<BusinessDay> {
    let period = console.state.terms_on(counterparty, console.today()).settle.period;
    let ends: Vec<_> = console.state.unsettled(counterparty).map(|(day, _)| period.end_of(day)).collect();
    ends.iter().rfind(|end| **end < console.today()).or(ends.first()).copied()
}

/// Returns the pending settlement or a preview of the next one; `None` if nothing is unsettled.
pub(super) fn next(console: &Console<'_>, counterparty: &Counterparty) -> Option<Settlement> {
    let drawn = console.state.settlements_of(counterparty).last().filter(|row| row.status == SettlementStatus::Drawn);
    drawn.cloned().or_else(|| console.state.settlement_preview(counterparty, settles_upto(console, counterparty)?))
}

/// Adds the key figures: next payment, unpaid settlements, undelivered orders, reserve and debt.
pub fn add_figures(console: &Console<'_>, page: &mut PageBuilder<'_>, counterparty: &Counterparty) {
    let (next, party) = (next(console, counterparty), console.state.party(counterparty));
    let (label, amount) = match &next {
        Some(next) if next.expected.is_positive() => (console.t("下期应收", "Next receivable"), next.expected),
        next => (console.t("下期结算金额", "Next payout"), next.as_ref().map_or(Money::ZERO, |next| next.payout)),
    };
    let when = next.map(|next| (next.upto_day, next.due_on)).map(|(upto, due)| match upto < console.today() {
        true => console.t(format!("付款日 {due}"), format!("due on {due}")),
        false => console.t(format!("截至目前；付款日 {due}"), format!("so far; due on {due}")),
    });
    let is_unpaid = |row: &&Settlement| {
        matches!(row.status, SettlementStatus::Approved | SettlementStatus::Instructed | SettlementStatus::Returned)
    };
    let unpaid: mpss_domain::Money =
        console.state.settlements_of(counterparty).filter(is_unpaid).map(|row| row.payout + row.expected).sum();
    let mut figures = vec![
        (label, Cell::yuan(amount).caption(when.unwrap_or_default())),
        (console.t("已结算，待到账", "Settled, awaiting payment"), Cell::yuan(unpaid)),
    ];
    if let Some(party) = party.filter(|_| matches!(counterparty, Counterparty::Sp(_))) {
        let since = party.debt_since.map(|day| console.t(format!("自 {day} 起"), format!("since {day}")));
        figures.extend([
            (console.t("待交付订单", "Pending delivery"), Cell::yuan(party.pending)),
            (console.t("风险准备金", "Reserve"), Cell::yuan(party.reserve())),
        ]);
        if debt(party).is_positive() {
            figures.push((
                console.t("欠款", "Debt"),
                Cell::yuan(debt(party)).highlighted(true).caption(since.unwrap_or_default()),
            ));
        }
        if party.pool != Money::ZERO {
            figures.push((console.t("奖池余额", "Prize pool balance"), Cell::yuan(party.pool)));
        }
    }
    page.figures(figures);
    if console.state.payout_account_failed(counterparty) {
        page.warning(console.t(
            "上一笔出款被银行退回。更换收款账户后才能再次出款。",
            "The bank returned the last payout. Payouts are on hold until the payout account is changed.",
        ));
    }
}

/// Adds the unsettled days, the reserve release schedule and past settlements.
pub fn add_lists(console: &Console<'_>, page: &mut PageBuilder<'_>, counterparty: &Counterparty) {
    let mut days = Table::new([
        console.t("日期", "Date"),
        console.t("交易额", "Gross"),
        console.t("退款与冲正", "Refunds and reversals"),
        console.t("手续费", "Fees"),
        console.t("净额", "Net"),
    ]);
    for (day, sums) in console.state.unsettled(counterparty) {
        let amounts = [sums.sales, -sums.returns, -sums.fees, sums.sales - sums.returns - sums.fees];
        days.row([Cell::day(day)].into_iter().chain(amounts.map(Cell::yuan)));
    }
    page.section(console.t("未结算交易", "Unsettled"), days);

    let mut reserves = Table::new([console.t("返还日期", "Release date"), console.t("金额", "Amount")]);
    for (day, amount) in console.state.party(counterparty).iter().flat_map(|party| &party.reserves) {
        reserves.row([Cell::day(*day), Cell::yuan(*amount)]);
    }
    page.section(console.t("风险准备金", "Reserve"), reserves);

    let mut all: Vec<_> = console.state.settlements_of(counterparty).collect();
    all.reverse();
    let table = page.listing(statement::empty_table(console), all, |row| statement::cells(console, row));
    page.heading(console.t("结算单", "Settlements"));
    page.table_or(table, console.t("暂无结算单。", "No settlements yet."));
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&Console::open(&request, Permission::AccountingRead).await?, None)
}

fn render(console: &Console<'_>, problem: Option<&ApiProblem>) -> PageResult {
    let state = &console.state;
    let counterparty = console.lookup(|state, counterparty: Counterparty| {
        (counterparty.settlement_account().is_some() && state.check_counterparty(&counterparty).is_ok())
            .then_some(counterparty)
    })?;
    let id = encoded(&counterparty.to_string());
    let here = format!("{BALANCES}/{id}");
    let mut page =
        console.page(&format!("{} · {}", console.t("结算", "Settlement"), console.party(&counterparty)), &here);
    add_figures(console, &mut page, &counterparty);
    page.links(vec![
        Cell::text(console.t("协议、费率与收款账户", "Agreement, fees and payout account"))
            .link(format!("{AGREEMENTS}/{id}")),
    ]);
    if let Counterparty::Corporate(payer) = counterparty {
        if let Some(row) = state.payer(payer).filter(|_| console.request.can(Permission::CorporateRead)) {
            page.quiet_button(console.t("付费账户", "Payer account"), payer_link(row.customer, payer));
        }
        page.note(
            console.t("付费账户于每月 5 日自动结算并托收。", "A payer account is settled and collected on the 5th."),
        );
    } else if counterparty.is_settled() && state.agreement_on(&counterparty, console.today()).is_none() {
        page.note(console.t("未签订协议，不能结算。", "Settlement requires an agreement with this counterparty."));
    } else if counterparty.is_settled()
        && console.request.can(Permission::SettlementCreate)
        && !settlements::has_pending_settlement(console, &counterparty)
    {
        let upto = settles_upto(console, &counterparty).unwrap_or(console.today()).min(console.days_ago(1));
        let day = Field::day("upto_day", console.t("结算截止日（须已日切）", "Settle through (a past business date)"))
            .value(upto)
            .required();
        page.form(Form::post(here).field(day).button(console.t("生成结算单", "Create settlement")));
    }
    add_lists(console, &mut page, &counterparty);
    if counterparty.is_settled() {
        monthly_statement::add_form(console, &mut page, format!("{BALANCES}/{id}/month"));
    }
    Ok(page.render(problem))
}

pub(super) async fn create_settlement(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::SettlementCreate).await?;
    match console
        .change(&["settlements"], json!({ "counterparty": request.id(), "upto_day": request.form.get("upto_day") }))
        .await
    {
        Ok(SettlementResponse { settlement_id }) => Ok(request.redirect(&format!("{SETTLEMENTS}/{settlement_id}"))),
        Err(problem) => render(&console, Some(&problem)),
    }
}
