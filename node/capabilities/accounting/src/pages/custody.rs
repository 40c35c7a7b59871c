//! Daily coverage of client funds (备付金) by the custody account (accounting 6.5).

use mpss_domain::BusinessDay;
use mpss_domain::accounting::days::custody::Custody;
use mpss_domain::accounting::reconciliation::bank_statements::BalanceStatus;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Chart, PageBuilder, ROWS, Table};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{CASH, CUSTODY, DIFFERENCES};

/// Number of days shown.
const DAYS: u32 = 30;

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::DayRead).await?;
    let lang = console.lang;
    let first = console.days_ago(DAYS);
    let mut page = console.nav_page(CUSTODY);
    let days: Vec<_> =
        (first.0..console.today().0).map(BusinessDay).map(|day| (day, console.state.custody(day))).collect();
    let known: Vec<_> = days.iter().rev().filter_map(|(day, custody)| Some((*day, custody.as_ref()?))).collect();
    // Yesterday's bank statement may not have arrived yet.
    let Some(&(day, newest)) = known
        .iter()
        .find(|(_, custody)| custody.shortfall.is_positive() || custody.balance.is_some() && !custody.provisional)
        .or(known.first())
    else {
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
        console.t("不明支出", "Unexplained debits"),
    ];
    let cells = |custody: &Custody| {
        let source =
            custody.accounts.iter().map(|row| row.status).filter(|status| *status != BalanceStatus::Stated).max();
        let balance = custody.balance.map_or_else(|| Cell::count("—"), Cell::yuan);
        [
            Cell::yuan(custody.money.client),
            balance.caption(source.map_or("", |status| status.label(lang))),
            Cell::yuan(custody.money.due),
            custody.strict.badge(lang),
            custody.with_due.badge(lang),
            Cell::yuan(custody.unexplained).highlighted(custody.unexplained.is_positive()),
        ]
    };
    page.hint(&lang.t(format!("{day} 日终。客户备付金是代用户、商户和他省保管的资金，须由存管账户余额和未到期应收足额覆盖。"), format!("As of the end of {day}. Client funds are held for subscribers, merchants and other provinces. The custody account balance plus receivables not yet due must cover them.")));
    page.figures(names.into_iter().zip(cells(newest)).collect());
    let income = newest.unverified_income;
    if income.is_positive() {
        page.hint(&lang.t(format!("利息等收入 {income} 元可能是应收款的回款，暂不计入覆盖金额。"), format!("Interest and other income of {income} could be payments of the receivables, and do not count as cover yet.")));
    }

    let series =
        |of: fn(&Custody) -> Option<_>| days.iter().map(|(_, custody)| custody.as_ref().and_then(of)).collect();
    page.heading(console.t("近 30 天", "Last 30 days"));
    page.chart(Chart::by_day(
        lang,
        first,
        &[(client, series(|day| Some(day.money.client))), (balance, series(|day| day.balance))],
    ));

    add_details(&console, &mut page, newest);
    let mut owing =
        Table::new([console.t("往来单位", "Counterparty"), console.t("起始日", "Since"), console.t("金额", "Amount")]);
    for row in &newest.money.receivables {
        let overdue = if row.overdue { console.t("已逾期", "overdue") } else { "" };
        owing.row([
            Cell::text(console.party(&row.counterparty)),
            Cell::day(row.since),
            Cell::yuan(row.amount).highlighted(row.overdue).caption(overdue),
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

/// Adds the unexplained debits of all days, the recent charges, and the parts of one day's balance and client funds.
fn add_details(console: &Console<'_>, page: &mut PageBuilder<'_>, custody: &Custody) {
    let (account, amount) = (console.t("存管账户", "Custody account"), console.t("金额", "Amount"));
    let mut debits = Table::new([account, console.t("日期", "Date"), amount]);
    for row in console.state.unexplained_entries().filter(|row| row.amount.is_negative()).take(ROWS) {
        let name = Cell::text(console.party(&row.account)).link(format!("{DIFFERENCES}/{}", row.difference));
        debits.row([name, Cell::day(row.day), Cell::yuan(-row.amount)]);
    }
    page.section(console.t("不明支出", "Unexplained debits"), debits);

    let mut charges = Table::new([account, console.t("日期", "Date"), amount]);
    for (entry, charge) in console.state.automatic_charges(console.days_ago(DAYS)..=console.today()) {
        let name = Cell::text(console.party(&entry.custody)).link(format!("{CASH}/{}", entry.id));
        charges.row([name, Cell::day(entry.day), Cell::yuan(charge)]);
    }
    page.section(console.t("自动入账的银行手续费", "Bank charges booked automatically"), charges);

    let mut accounts = Table::new([account, console.t("状态", "Status"), amount]);
    for row in &custody.accounts {
        let balance = row.balance.map(Cell::yuan).unwrap_or_default();
        accounts.row([Cell::text(console.party(&row.account)), row.status.badge(console.lang), balance]);
    }
    page.section(console.t("各账户余额", "Balances by account"), accounts);

    let mut parts = Table::new([console.t("项目", "Item"), amount]);
    for (liability, sum) in &custody.money.liabilities {
        parts.row([Cell::text(liability.label(console.lang)), Cell::yuan(*sum)]);
    }
    page.section(console.t("客户备付金构成", "Client funds by kind"), parts);
}
