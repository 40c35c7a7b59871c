//! Merchants and other counterparties: what each is paid or pays next, debts and reserves; payouts; the settlements so far.

use axum::response::Response;
use mpss_channels::http::ApiProblem;
use mpss_domain::Money;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::settlement::SettlementStatus;
use mpss_domain::staff::Act;

use super::desk::Desk;
use super::{payouts, standing, statement};
use crate::routes::{SETTLEMENTS, STANDING};
use crate::sheet::{Cell, Form, Table, Tone};
use crate::visit::{Shown, Visit};

/// Settlements under the list of counterparties; each of those has all of its own.
const NEWEST: usize = 20;

/// True while a settlement with `party` waits for its checker.
pub(super) fn is_drawn(desk: &Desk<'_>, party: &Counterparty) -> bool {
    let last = desk.state.party(party).and_then(|party| desk.state.settlement(party.last_settlement?));
    last.is_some_and(|row| row.status == SettlementStatus::Drawn)
}

/// True when a period of `party` is over, and can be settled now.
pub(super) fn is_due(desk: &Desk<'_>, party: &Counterparty) -> bool {
    party.is_settled()
        && desk.state.agreement_on(party, desk.today()).is_some()
        && desk.state.next_period(party).is_some_and(|(last, _)| last < desk.today())
        && !is_drawn(desk, party)
}

pub(super) async fn show(visit: Visit) -> Shown {
    Ok(page(&Desk::open(&visit, Act::AccountingRead).await?, None))
}

pub(super) fn page(desk: &Desk<'_>, why: Option<&ApiProblem>) -> Response {
    let (state, mut sheet) = (&desk.state, desk.main_sheet(SETTLEMENTS));
    let mut parties: Vec<_> = state.parties().filter(|party| party.counterparty.is_settled()).collect();
    let sum = |of: fn(&mpss_domain::accounting::lines::Party) -> Money| {
        Cell::money(parties.iter().map(|party| of(party)).sum())
    };
    sheet.figures(vec![
        (desk.t("待出款", "Pending payouts"), Cell::money(payouts::payable(state).map(|row| row.payout).sum())),
        (desk.t("待收款", "Pending receipts"), sum(|party| party.awaited)),
        (desk.t("商户风险准备金", "Merchant reserves"), sum(|party| party.reserve())),
        (desk.t("商户欠款", "Merchant debt"), sum(standing::debt)),
    ]);
    payouts::show_payable(desk, &mut sheet);

    parties.retain(|party| desk.visit.is_wanted(&[&desk.party(&party.counterparty), &party.counterparty.to_string()]));
    parties.sort_by_cached_key(|party| !is_due(desk, &party.counterparty));
    let (parties, paged) = sheet.part_of(parties);
    let mut table = Table::new([
        desk.t("结算对象", "Counterparty"),
        desk.t("下期应付", "Next payable"),
        desk.t("下期应收", "Next receivable"),
        desk.t("付款日", "Due date"),
        desk.t("风险准备金", "Reserve"),
        desk.t("欠款", "Debt"),
        desk.t("状态", "Status"),
    ]);
    for party in parties {
        let with = &party.counterparty;
        let next = standing::next(desk, with);
        let status = match state.agreement_on(with, desk.today()) {
            None => Cell::badge(desk.t("未签协议", "No agreement"), Tone::Plain),
            Some(_) if state.payout_account_failed(with) => {
                Cell::badge(desk.t("账户需更换", "Account rejected by bank"), Tone::Bad)
            }
            Some(_) if is_drawn(desk, with) => Cell::badge(desk.t("待复核", "Pending approval"), Tone::Plain),
            Some(_) if is_due(desk, with) => Cell::badge(desk.t("可结算", "Ready to settle"), Tone::Warn),
            Some(_) => Cell::default(),
        };
        table.row([
            desk.party_at(STANDING, with),
            Cell::money_if_any(next.as_ref().map_or(Money::ZERO, |next| next.payout)),
            Cell::money_if_any(next.as_ref().map_or(Money::ZERO, |next| next.expected)),
            next.map(|next| Cell::day(next.due_on)).unwrap_or_default(),
            Cell::money_if_any(party.reserve()),
            Cell::money_if_any(standing::debt(party)),
            status,
        ]);
    }
    sheet.heading(desk.t("商户与渠道", "Merchants and channels"));
    if paged.pages > 1 || desk.visit.query.said("q").is_some() {
        sheet.form(Form::search(desk.visit, SETTLEMENTS, desk.t("名称或编号", "Name or ID")));
    }
    sheet.table_or(table, desk.t("暂无结算对象。", "No counterparties to settle with."));
    sheet.pages(paged);

    let all: Vec<_> = state.settlements().collect();
    sheet.section(
        desk.t("最近的结算单", "Recent settlements"),
        statement::table(desk, all.into_iter().rev().take(NEWEST)),
    );
    let files: Vec<_> = state.payout_files().collect();
    sheet.section(
        desk.t("最近的出款文件", "Recent payout files"),
        payouts::files(desk, files.into_iter().rev().take(NEWEST)),
    );
    sheet.shown(why)
}
