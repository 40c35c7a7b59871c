//! The fee sweep: its limits, the request, and earlier sweeps (accounting 5.9).

use mpss_domain::accounting::Counterparty;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, ROWS};
use mpss_pages::console::Console;
use mpss_pages::request::{PageRequest, PageResult};

use super::{agreements, statement};

pub(super) const SWEEP: &str = "/finance/settlements/sweep";

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let state = &console.state;
    let payee = Counterparty::OwnFunds;
    let limits = state.sweep_limits();
    let account = agreements::current_account(state, &payee);
    let mut page = console.page(console.t("手续费结转", "Fee sweep"), SWEEP);
    if account.is_some() && limits.available().is_positive() {
        page.task_buttons(&["sweep_fees"], &[("amount_fen", &limits.available().to_string())]);
    }
    if let Some((_, link)) = request.task_link("set_payout_account", SWEEP, &[("counterparty", &payee.to_string())]) {
        page.button(console.t("设置自有资金账户", "Set the company account"), link);
    }
    page.figures(vec![
        (console.t("未结转净收入", "Net income not swept"), Cell::yuan(limits.earned)),
        (console.t("备付金盈余", "Custody surplus"), Cell::yuan(limits.surplus)),
        (console.t("可结转金额", "Available"), Cell::yuan(limits.available()).highlighted(true)),
    ]);
    let account = account.map_or_else(|| Cell::text(console.t("未设置", "Not set")), Cell::text);
    page.facts(vec![(console.t("自有资金账户", "Company account"), account)]);
    if let Ok(surplus) = limits.calculation {
        page.heading(console.t("备付金盈余的计算", "Calculation of the surplus"));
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
    let all: Vec<_> = state.settlements_of(&payee).collect();
    page.section(console.t("结转记录", "Sweeps"), statement::table(&console, all.into_iter().rev().take(ROWS)));
    Ok(page.render(None))
}
