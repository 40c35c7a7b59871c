//! Custody (备付金): client money against the balance of the custody account, day by day (accounting 6.5).

use mpss_domain::BusinessDay;
use mpss_domain::accounting::days::custody::Custody;
use mpss_domain::staff::Act;

use super::desk::Desk;
use super::names::Named;
use crate::routes::CUSTODY;
use crate::sheet::{Cell, Plot, Table};
use crate::visit::{Shown, Visit};

/// Days on the page.
const DAYS: u32 = 30;

pub(super) async fn show(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::DayRead).await?;
    let (lang, first, mut sheet) = (desk.lang, desk.days_ago(DAYS), desk.main_sheet(CUSTODY));
    let days: Vec<_> = (first.0..desk.today().0).map(BusinessDay).map(|day| (day, desk.state.custody(day))).collect();
    let known: Vec<_> = days.iter().rev().filter_map(|(day, custody)| Some((*day, custody.as_ref()?))).collect();
    // The statement of yesterday comes in the course of today.
    let Some(&(day, newest)) = known.iter().find(|(_, custody)| custody.balance.is_some()).or(known.first()) else {
        sheet.nothing(desk.t("首次日切后显示。", "Data is available after the first daily cut-off."));
        return Ok(sheet.shown(None));
    };

    let (client, balance) = (desk.t("客户备付金", "Client funds"), desk.t("存管账户余额", "Custody account balance"));
    let names = [
        client,
        balance,
        desk.t("未到期应收", "Receivables not yet due"),
        desk.t("覆盖情况（仅余额）", "Coverage (balance only)"),
        desk.t("覆盖情况（含应收）", "Coverage (with receivables)"),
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
    sheet.hint(&lang.t(format!("{day} 日终。客户备付金是代用户、商户和他省保管的资金，须由存管账户余额和未到期应收足额覆盖。"), format!("As of the end of {day}. Client funds are held for subscribers, merchants and other provinces. The custody account balance plus receivables not yet due must cover them.")));
    sheet.figures(names.into_iter().zip(cells(newest)).collect());

    let series =
        |of: fn(&Custody) -> Option<_>| days.iter().map(|(_, custody)| custody.as_ref().and_then(of)).collect();
    sheet.heading(desk.t("近 30 天", "Last 30 days"));
    sheet.plot(Plot::by_day(
        lang,
        first,
        &[(client, series(|day| Some(day.money.client))), (balance, series(|day| day.balance))],
    ));

    let mut owing =
        Table::new([desk.t("往来单位", "Counterparty"), desk.t("起始日", "Since"), desk.t("金额", "Amount")]);
    for row in &newest.money.receivables {
        let overdue = if row.overdue { desk.t("已逾期", "overdue") } else { "" };
        owing.row([
            Cell::text(desk.party(&row.counterparty)),
            Cell::day(row.since),
            Cell::money(row.amount).marked(row.overdue).over(overdue),
        ]);
    }
    sheet.section(desk.t("已代收、尚未划入的款项", "Collected but not yet remitted"), owing);
    let mut table = Table::new([desk.t("日期", "Date")].into_iter().chain(names));
    for (day, custody) in known {
        table.row([Cell::day(day)].into_iter().chain(cells(custody)));
    }
    sheet.section(desk.t("每日核验", "Daily checks"), table);
    Ok(sheet.shown(None))
}
