//! Suspense page: 30-day balance, ageing by counterparty, and open items (accounting 4.3).

use std::collections::BTreeMap;

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::AGE_BANDS;
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, Money};
use mpss_http::percent::encoded;
use mpss_pages::builder::{Cell, Chart, Table};
use mpss_pages::console::Console;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{DIFFERENCES, SUSPENSE};

/// Number of days in the chart.
const CHART_DAYS: u32 = 30;

/// Formats a suspense amount (positive for credit) as an unsigned amount with its side.
pub(super) fn with_side(console: &Console<'_>, amount: Money) -> Cell {
    let side = match amount.as_fen().signum() {
        1 => console.t("贷方", "credit"),
        -1 => console.t("借方", "debit"),
        _ => "",
    };
    Cell::yuan(amount.abs()).caption(side)
}

pub(super) fn balance(console: &Console<'_>) -> Cell {
    with_side(console, console.state.suspense_items().map(|row| row.item).sum())
}

/// Returns the legend for signed suspense amounts.
pub(super) fn signs(console: &Console<'_>) -> &'static str {
    console.t("挂账金额正数为贷方，负数为借方。", "Positive suspense amounts are credits; negative amounts are debits.")
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let state = &console.state;
    let today = console.today();
    let mut page = console.nav_page(SUSPENSE);
    let items: Vec<_> = state.suspense_items().collect();
    let sum = |keeps: fn(Money) -> bool| items.iter().map(|row| row.item).filter(|item| keeps(*item)).sum::<Money>();
    let (credit, debit) = (sum(Money::is_positive), sum(Money::is_negative));
    page.figures(vec![
        (console.t("余额", "Balance"), balance(&console)),
        (console.t("贷方合计", "Total credits"), Cell::yuan(credit)),
        (console.t("借方合计", "Total debits"), Cell::yuan(-debit)),
        (console.t("笔数", "Items"), Cell::count(items.len())),
    ]);

    let first = console.days_ago(CHART_DAYS - 1);
    let at_cuts = (first.0..today.0).map(|day| state.day(BusinessDay(day)).map(|row| row.suspense));
    let balances = at_cuts.chain([Some(credit + debit)]).collect();
    page.heading(console.t("近 30 天余额", "Balance, last 30 days"));
    page.chart(Chart::by_day(
        console.lang,
        first,
        &[(console.t("日终余额（今日为当前余额）", "End-of-day balance (current balance for today)"), balances)],
    ));
    page.hint(signs(&console));
    page.section(console.t("账龄", "Ageing"), ageing(&console));

    let table = Table::new([
        console.t("差错", "Difference"),
        console.t("对账方", "Counterparty"),
        console.t("账龄（天）", "Age (days)"),
        console.t("金额", "Amount"),
        console.t("状态", "Status"),
    ]);
    let table = page.listing(table, items, |row| {
        let is_old = row.age_days(today) > state.terms_on(&row.counterparty, today).suspense_days.into();
        let [difference_cell, .., status] = super::differences::cells(&console, row);
        [
            difference_cell.link(format!("{DIFFERENCES}/{}", row.id)).caption(row.day),
            Cell::text(console.party(&row.counterparty)),
            Cell::count(row.age_days(today)).highlighted(is_old),
            Cell::yuan(row.item),
            status,
        ]
    });
    page.heading(console.t("挂账明细", "Items, oldest first"));
    page.table_or(table, console.t("暂无挂账。", "No suspense items."));
    Ok(page.render(None))
}

fn ageing(console: &Console<'_>) -> Table {
    type Bands = [(usize, Money); AGE_BANDS.len() + 1];
    let (mut by_party, mut all) = (BTreeMap::<&Counterparty, Bands>::new(), Bands::default());
    for row in console.state.suspense_items() {
        for bands in [by_party.entry(&row.counterparty).or_default(), &mut all] {
            let (count, sum) = &mut bands[row.age_band(console.today())];
            (*count, *sum) = (*count + 1, *sum + row.item);
        }
    }
    let cells = |bands: Bands| {
        bands.map(|(count, sum)| match count {
            0 => Cell::count(""),
            1 => Cell::yuan(sum).caption(console.t("1 笔", "1 item")),
            _ => Cell::yuan(sum).caption(console.t(format!("{count} 笔"), format!("{count} items"))),
        })
    };

    let band_starts = [0].into_iter().chain(AGE_BANDS.map(|last| last + 1));
    let bands = band_starts
        .zip(AGE_BANDS)
        .map(|(first, last)| console.t(format!("{first}–{last} 天"), format!("{first}–{last} days")));
    let oldest = AGE_BANDS[AGE_BANDS.len() - 1];
    let older = console.t(format!("{oldest} 天以上"), format!("Over {oldest} days"));
    let mut table =
        Table::new([console.t("对账方", "Counterparty").to_owned()].into_iter().chain(bands).chain([older]));
    for (party, bands) in by_party {
        let name = Cell::text(console.party(party))
            .link(format!("{DIFFERENCES}?counterparty={}", encoded(&party.to_string())));
        table.row([name].into_iter().chain(cells(bands)));
    }
    table.total([Cell::text(console.t("合计", "Total"))].into_iter().chain(cells(all)));
    table
}
