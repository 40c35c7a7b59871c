//! Daily coverage of client funds (备付金) by the custody account (`docs/ACCOUNTING.md` §6.5).

use mpss_domain::BusinessDay;
use mpss_domain::accounting::days::custody::Custody;
use mpss_domain::staff::Permission;

use super::console::Console;
use super::labels::Labelled;
use crate::builder::{Cell, Chart, Table};
use crate::request::{PageRequest, PageResult};
use crate::routes::CUSTODY;

/// Number of days shown.
const DAYS: u32 = 30;

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::DayRead).await?;
    let (lang, first, mut page) = (console.lang, console.days_ago(DAYS), console.nav_page(CUSTODY));
    let days: Vec<_> =
        (first.0..console.today().0).map(BusinessDay).map(|day| (day, console.state.custody(day))).collect();
    let known: Vec<_> = days.iter().rev().filter_map(|(day, custody)| Some((*day, custody.as_ref()?))).collect();
    // Yesterday's bank statement may not have arrived yet.
    let Some(&(day, newest)) = known.iter().find(|(_, custody)| custody.balance.is_some()).or(known.first()) else {
        page.empty_state(console.t("首次日切后显示。", "Data is available after the first daily cut-off."));
        return Ok(page.render(None));
    };

    let (client, balance) =
        (console.t("客户备付金", "Client funds"), console.t("存管账户余额", "Custody account balance"));
    let names = [
        client,
        balance,
        console.t("未到期应收", "Receivables not yet due"),
        console.t("覆盖情况（仅余额）", "Coverage (balance only)"),
        console.t("覆盖情况（含应收）", "Coverage (with receivables)"),
    ];
    let cells = |custody: &Custody| {
        let balance = custody.balance.map_or_else(|| Cell::count("—"), Cell::money);
        [
            Cell::money(custody.money.client),
            balance,
            Cell::money(custody.money.due),
            custody.strict.badge(lang),
            custody.with_due.badge(lang),
        ]
    };
    page.hint(&lang.t(format!("{day} 日终。客户备付金是代用户、商户和他省保管的资金，须由存管账户余额和未到期应收足额覆盖。"), format!("As of the end of {day}. Client funds are held for subscribers, merchants and other provinces. The custody account balance plus receivables not yet due must cover them.")));
    page.figures(names.into_iter().zip(cells(newest)).collect());

    let series =
        |of: fn(&Custody) -> Option<_>| days.iter().map(|(_, custody)| custody.as_ref().and_then(of)).collect();
    page.heading(console.t("近 30 天", "Last 30 days"));
    page.chart(Chart::by_day(
        lang,
        first,
        &[(client, series(|day| Some(day.money.client))), (balance, series(|day| day.balance))],
    ));

    let mut owing =
        Table::new([console.t("往来单位", "Counterparty"), console.t("起始日", "Since"), console.t("金额", "Amount")]);
    for row in &newest.money.receivables {
        let overdue = if row.overdue { console.t("已逾期", "overdue") } else { "" };
        owing.row([
            Cell::text(console.party(&row.counterparty)),
            Cell::day(row.since),
            Cell::money(row.amount).highlighted(row.overdue).caption(overdue),
        ]);
    }
    page.section(console.t("已代收、尚未划入的款项", "Collected but not yet remitted"), owing);
    let mut table = Table::new([console.t("日期", "Date")].into_iter().chain(names));
    for (day, custody) in known {
        table.row([Cell::day(day)].into_iter().chain(cells(custody)));
    }
    page.section(console.t("每日核验", "Daily checks"), table);
    Ok(page.render(None))
}
