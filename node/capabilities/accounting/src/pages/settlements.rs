//! Settlement overview: next payments, debts and reserves by counterparty; payouts; recent settlements.

use axum::http::StatusCode;
use mpss_domain::Money;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::settlement::SettlementStatus;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Form, PageBuilder, ROWS, Table, Tone};
use mpss_pages::console::Console;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{BALANCES, PENDING_APPROVALS, SETTLEMENTS};
use serde::de::IgnoredAny;

use super::{balance, payout_hold, payouts, statement, sweep};

/// Number of recent settlements and payout files shown.
const NEWEST: usize = 20;

/// Returns true if a settlement with `party` is pending approval.
pub(super) fn has_pending_settlement(console: &Console<'_>, party: &Counterparty) -> bool {
    let last = console.state.party(party).and_then(|party| console.state.settlement(party.last_settlement?));
    last.is_some_and(|row| row.status == SettlementStatus::Drawn)
}

/// Returns true if a period of `party` has ended and can be settled.
pub(super) fn is_due(console: &Console<'_>, party: &Counterparty) -> bool {
    party.is_settled()
        && console.state.agreement_on(party, console.today()).is_some()
        && console.state.next_period(party).is_some_and(|(last, _)| last < console.today())
        && !has_pending_settlement(console, party)
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    Ok(build(&Console::open(&request, Permission::AccountingRead).await?).render(None))
}

pub(super) async fn release(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::PayoutResume).await?;
    let body = match payout_hold::release_body(&console) {
        Ok(body) => body,
        Err(error) => return Ok(build(&console).render_with(StatusCode::BAD_REQUEST, Some(error))),
    };
    Ok(match console.change(&["payout-hold", "release"], body).await {
        Err(problem) if !super::awaits_approval(&problem) => build(&console).render(Some(&problem)),
        Ok(IgnoredAny) | Err(_) => request.redirect(PENDING_APPROVALS),
    })
}

pub(super) fn build<'a>(console: &Console<'a>) -> PageBuilder<'a> {
    let (state, mut page) = (&console.state, console.nav_page(SETTLEMENTS));
    let mut parties: Vec<_> = state.parties().filter(|party| party.counterparty.is_settled()).collect();
    let sum = |of: fn(&mpss_domain::accounting::clearing::Party) -> Money| {
        Cell::yuan(parties.iter().map(|party| of(party)).sum::<Money>())
    };
    page.figures(vec![
        (
            console.t("待出款", "Pending payouts"),
            Cell::yuan(payouts::payable(state).map(|row| row.payout).sum::<Money>()),
        ),
        (
            console.t("待收款", "Pending receipts"),
            Cell::yuan(state.parties().map(|party| party.expected).sum::<Money>()),
        ),
        (console.t("商户风险准备金", "Merchant reserves"), sum(|party| party.reserve())),
        (console.t("商户欠款", "Merchant debt"), sum(balance::debt)),
    ]);
    payout_hold::add(console, &mut page);
    payouts::add_payable(console, &mut page);
    page.links(vec![Cell::text(console.t("手续费结转", "Fee sweep")).link(sweep::SWEEP)]);

    parties.retain(|party| {
        console.request.matches_search(&[&console.party(&party.counterparty), &party.counterparty.to_string()])
    });
    parties.sort_by_cached_key(|party| !is_due(console, &party.counterparty));
    let is_long = parties.len() > ROWS;
    let table = Table::new([
        console.t("结算对象", "Counterparty"),
        console.t("下期应付", "Next payable"),
        console.t("下期应收", "Next receivable"),
        console.t("付款日", "Due date"),
        console.t("风险准备金", "Reserve"),
        console.t("欠款", "Debt"),
        console.t("状态", "Status"),
    ]);
    let table = page.listing(table, parties, |party| {
        let counterparty = &party.counterparty;
        let next = balance::next(console, counterparty);
        let status = match state.agreement_on(counterparty, console.today()) {
            None if counterparty.is_corporate() => Cell::badge(console.t("按月托收", "Collected monthly"), Tone::Plain),
            None => Cell::badge(console.t("未签协议", "No agreement"), Tone::Plain),
            Some(_) if state.payout_account_failed(counterparty) => {
                Cell::badge(console.t("账户需更换", "Account rejected by bank"), Tone::Bad)
            }
            Some(_) if has_pending_settlement(console, counterparty) => {
                Cell::badge(console.t("待复核", "Pending approval"), Tone::Plain)
            }
            Some(_) if is_due(console, counterparty) => Cell::badge(console.t("可结算", "Ready to settle"), Tone::Warn),
            Some(_) => Cell::default(),
        };
        [
            console.party_at(BALANCES, counterparty),
            Cell::yuan_if_any(next.as_ref().map_or(Money::ZERO, |next| next.payout)),
            Cell::yuan_if_any(next.as_ref().map_or(Money::ZERO, |next| next.expected)),
            next.map(|next| Cell::day(next.due_on)).unwrap_or_default(),
            Cell::yuan_if_any(party.reserve()),
            Cell::yuan_if_any(balance::debt(party)),
            status,
        ]
    });
    page.heading(console.t("商户与渠道", "Merchants and channels"));
    if is_long || console.request.query.non_empty("q").is_some() {
        page.form(Form::search(console.request, SETTLEMENTS, console.t("名称或编号", "Name or ID")));
    }
    page.table_or(table, console.t("暂无结算对象。", "No counterparties to settle with."));

    page.section(
        console.t("最近的结算单", "Recent settlements"),
        statement::table(console, state.newest_settlements().take(NEWEST)),
    );
    let files: Vec<_> = state.payout_files().collect();
    page.section(
        console.t("最近的出款文件", "Recent payout files"),
        payouts::files(console, files.into_iter().rev().take(NEWEST)),
    );
    page
}
