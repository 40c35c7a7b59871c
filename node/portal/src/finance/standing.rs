//! The standing of one counterparty, as finance and the merchant itself see it (accounting 5.5); drawing its settlement.

use mpss_channels::http::{ApiProblem, encoded};
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::lines::Party;
use mpss_domain::accounting::settlement::{Settlement, SettlementStatus};
use mpss_domain::staff::Act;
use mpss_domain::{BusinessDay, Money};
use serde::Deserialize;
use serde_json::json;

use super::desk::Desk;
use super::{settlements, statement};
use crate::routes::{SETTLEMENTS, STANDING, TERMS};
use crate::sheet::{Cell, Field, Form, Sheet, Table};
use crate::visit::{Shown, Visit};

#[derive(Deserialize)]
struct Drawn {
    settlement_id: String,
}

/// What a merchant owes us.
pub(super) fn debt(party: &Party) -> Money {
    if matches!(party.counterparty, Counterparty::Sp(_)) { (-party.carried).max(Money::ZERO) } else { Money::ZERO }
}

/// The last day of the newest period that is over, or else of the one that is running.
fn settles_upto(desk: &Desk<'_>, with: &Counterparty) -> Option<BusinessDay> {
    let period = desk.state.terms_on(with, desk.today()).settle.period;
    let ends: Vec<_> = desk.state.unsettled(with).map(|(day, _)| period.end_of(day)).collect();
    ends.iter().rfind(|end| **end < desk.today()).or(ends.first()).copied()
}

/// The next settlement, as it would be now; `None` while no line waits for one.
pub(super) fn next(desk: &Desk<'_>, with: &Counterparty) -> Option<Settlement> {
    let drawn = desk.state.settlements_of(with).last().filter(|row| row.status == SettlementStatus::Drawn);
    drawn.cloned().or_else(|| desk.state.settlement_preview(with, settles_upto(desk, with)?))
}

/// What is paid next and when, what is on its way, pending, reserve and debt.
pub(crate) fn show_figures(desk: &Desk<'_>, sheet: &mut Sheet<'_>, with: &Counterparty) {
    let (next, party) = (next(desk, with), desk.state.party(with));
    let (label, amount) = match &next {
        Some(next) if next.expected.is_positive() => (desk.t("下期应收", "Next receivable"), next.expected),
        next => (desk.t("下期结算金额", "Next payout"), next.as_ref().map_or(Money::ZERO, |next| next.payout)),
    };
    let when = next.map(|next| (next.upto_day, next.due_on)).map(|(upto, due)| match upto < desk.today() {
        true => desk.t(format!("付款日 {due}"), format!("due on {due}")),
        false => desk.t(format!("截至目前；付款日 {due}"), format!("so far; due on {due}")),
    });
    let is_unpaid = |row: &&Settlement| {
        matches!(row.status, SettlementStatus::Approved | SettlementStatus::Instructed | SettlementStatus::Returned)
    };
    let unpaid = desk.state.settlements_of(with).filter(is_unpaid).map(|row| row.payout + row.expected).sum();
    let mut figures = vec![
        (label, Cell::money(amount).over(when.unwrap_or_default())),
        (desk.t("已结算，待到账", "Settled, awaiting payment"), Cell::money(unpaid)),
    ];
    if let Some(party) = party.filter(|_| matches!(with, Counterparty::Sp(_))) {
        let since = party.debt_since.map(|day| desk.t(format!("自 {day} 起"), format!("since {day}")));
        figures.extend([
            (desk.t("待交付订单", "Pending delivery"), Cell::money(party.pending)),
            (desk.t("风险准备金", "Reserve"), Cell::money(party.reserve())),
        ]);
        if debt(party).is_positive() {
            figures
                .push((desk.t("欠款", "Debt"), Cell::money(debt(party)).marked(true).over(since.unwrap_or_default())));
        }
        if party.pool != Money::ZERO {
            figures.push((desk.t("奖池余额", "Prize pool balance"), Cell::money(party.pool)));
        }
    }
    sheet.figures(figures);
    if desk.state.payout_account_failed(with) {
        sheet.warning(desk.t(
            "上一笔出款被银行退回。更换收款账户后才能再次出款。",
            "The bank returned the last payout. Payouts are on hold until the payout account is changed.",
        ));
    }
}

/// The days that are not settled, the parts of the reserve, and the settlements so far.
pub(crate) fn show_lists(desk: &Desk<'_>, sheet: &mut Sheet<'_>, with: &Counterparty) {
    let mut days = Table::new([
        desk.t("日期", "Date"),
        desk.t("交易额", "Gross"),
        desk.t("退款与冲正", "Refunds and reversals"),
        desk.t("手续费", "Fees"),
        desk.t("净额", "Net"),
    ]);
    for (day, sums) in desk.state.unsettled(with) {
        let amounts = [sums.sales, -sums.back, -sums.fees, sums.sales - sums.back - sums.fees];
        days.row([Cell::day(day)].into_iter().chain(amounts.map(Cell::money)));
    }
    sheet.section(desk.t("未结算交易", "Unsettled"), days);

    let mut reserves = Table::new([desk.t("返还日期", "Release date"), desk.t("金额", "Amount")]);
    for (day, amount) in desk.state.party(with).iter().flat_map(|party| &party.reserves) {
        reserves.row([Cell::day(*day), Cell::money(*amount)]);
    }
    sheet.section(desk.t("风险准备金", "Reserve"), reserves);

    let mut all: Vec<_> = desk.state.settlements_of(with).collect();
    all.reverse();
    let (rows, paged) = sheet.part_of(all);
    sheet.heading(desk.t("结算单", "Settlements"));
    sheet.table_or(statement::table(desk, rows), desk.t("暂无结算单。", "No settlements yet."));
    sheet.pages(paged);
}

pub(super) async fn show(visit: Visit) -> Shown {
    page(&Desk::open(&visit, Act::AccountingRead).await?, None)
}

fn page(desk: &Desk<'_>, why: Option<&ApiProblem>) -> Shown {
    let state = &desk.state;
    let with = desk.named(|state, with: Counterparty| {
        (with.is_settled() && state.check_counterparty(&with).is_ok()).then_some(with)
    })?;
    let id = encoded(&with.to_string());
    let here = format!("{STANDING}/{id}");
    let mut sheet = desk.sheet(&format!("{} · {}", desk.t("结算", "Settlement"), desk.party(&with)), &here);
    show_figures(desk, &mut sheet, &with);
    sheet.links(vec![
        Cell::text(desk.t("协议、费率与收款账户", "Agreement, fees and payout account")).to(format!("{TERMS}/{id}")),
    ]);
    if state.agreement_on(&with, desk.today()).is_none() {
        sheet.note(desk.t("未签订协议，不能结算。", "Settlement requires an agreement with this counterparty."));
    } else if desk.visit.may(Act::SettlementMake) && !settlements::is_drawn(desk, &with) {
        let upto = settles_upto(desk, &with).unwrap_or(desk.today()).min(desk.days_ago(1));
        let day = Field::day("upto_day", desk.t("结算截止日（须已日切）", "Settle through (a past business date)"))
            .filled(upto)
            .required();
        sheet.form(Form::post(here).field(day).button(desk.t("生成结算单", "Create settlement")));
    }
    show_lists(desk, &mut sheet, &with);
    Ok(sheet.shown(why))
}

pub(super) async fn draw(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::SettlementMake).await?;
    match desk
        .change(&["settlements"], json!({ "counterparty": visit.id(), "upto_day": visit.form.get("upto_day") }))
        .await
    {
        Ok(Drawn { settlement_id }) => Ok(visit.goes_to(&format!("{SETTLEMENTS}/{settlement_id}"))),
        Err(why) => page(&desk, Some(&why)),
    }
}
