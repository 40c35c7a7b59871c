//! Suspense: its balance over a month, its items by counterparty and age, and the items themselves (accounting 4.3).

use std::collections::BTreeMap;

use mpss_channels::http::encoded;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::AGE_BANDS;
use mpss_domain::staff::Act;
use mpss_domain::{BusinessDay, Money};

use super::desk::Desk;
use crate::routes::{DIFFERENCES, SUSPENSE};
use crate::sheet::{Cell, Plot, Table};
use crate::visit::{Shown, Visit};

/// Days in the plot.
const PLOT_DAYS: u32 = 30;

/// An amount of `suspense`, positive in credit, as accountants write it: without a sign, with its side.
pub(super) fn with_side(desk: &Desk<'_>, amount: Money) -> Cell {
    let side = match amount.as_fen().signum() {
        1 => desk.t("贷方", "credit"),
        -1 => desk.t("借方", "debit"),
        _ => "",
    };
    Cell::money(amount.abs()).over(side)
}

pub(super) fn balance(desk: &Desk<'_>) -> Cell {
    with_side(desk, desk.state.suspense_items().map(|row| row.item).sum())
}

/// What the sign of an amount in suspense means.
pub(super) fn signs(desk: &Desk<'_>) -> &'static str {
    desk.t("挂账金额正数为贷方，负数为借方。", "Positive suspense amounts are credits; negative amounts are debits.")
}

pub(super) async fn show(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    let (state, today, mut sheet) = (&desk.state, desk.today(), desk.main_sheet(SUSPENSE));
    let items: Vec<_> = state.suspense_items().collect();
    let sum = |keeps: fn(Money) -> bool| items.iter().map(|row| row.item).filter(|item| keeps(*item)).sum::<Money>();
    let (credit, debit) = (sum(Money::is_positive), sum(Money::is_negative));
    sheet.figures(vec![
        (desk.t("余额", "Balance"), balance(&desk)),
        (desk.t("贷方合计", "Total credits"), Cell::money(credit)),
        (desk.t("借方合计", "Total debits"), Cell::money(-debit)),
        (desk.t("笔数", "Items"), Cell::count(items.len())),
    ]);

    let first = desk.days_ago(PLOT_DAYS - 1);
    let at_cuts = (first.0..today.0).map(|day| state.day(BusinessDay(day)).map(|row| row.suspense));
    let balances = at_cuts.chain([Some(credit + debit)]).collect();
    sheet.heading(desk.t("近 30 天余额", "Balance, last 30 days"));
    sheet.plot(Plot::by_day(
        desk.lang,
        first,
        &[(desk.t("日终余额（今日为当前余额）", "End-of-day balance (current balance for today)"), balances)],
    ));
    sheet.hint(signs(&desk));
    sheet.section(desk.t("账龄", "Ageing"), ageing(&desk));

    let (rows, paged) = sheet.part_of(items);
    let mut table = Table::new([
        desk.t("差错", "Difference"),
        desk.t("对账方", "Counterparty"),
        desk.t("账龄（天）", "Age (days)"),
        desk.t("金额", "Amount"),
        desk.t("状态", "Status"),
    ]);
    for row in rows {
        let is_old = row.age_days(today) > state.terms_on(&row.counterparty, today).suspense_days.into();
        let [what, .., status] = super::differences::cells(&desk, row);
        table.row([
            what.to(format!("{DIFFERENCES}/{}", row.id)).over(row.day),
            Cell::text(desk.party(&row.counterparty)),
            Cell::count(row.age_days(today)).marked(is_old),
            Cell::money(row.item),
            status,
        ]);
    }
    sheet.heading(desk.t("挂账明细", "Items, oldest first"));
    sheet.table_or(table, desk.t("暂无挂账。", "No suspense items."));
    sheet.pages(paged);
    Ok(sheet.shown(None))
}

fn ageing(desk: &Desk<'_>) -> Table {
    type Bands = [(usize, Money); AGE_BANDS.len() + 1];
    let (mut by_party, mut all) = (BTreeMap::<&Counterparty, Bands>::new(), Bands::default());
    for row in desk.state.suspense_items() {
        for bands in [by_party.entry(&row.counterparty).or_default(), &mut all] {
            let (count, sum) = &mut bands[row.age_band(desk.today())];
            (*count, *sum) = (*count + 1, *sum + row.item);
        }
    }
    let cells = |bands: Bands| {
        bands.map(|(count, sum)| match count {
            0 => Cell::count(""),
            1 => Cell::money(sum).over(desk.t("1 笔", "1 item")),
            _ => Cell::money(sum).over(desk.t(format!("{count} 笔"), format!("{count} items"))),
        })
    };

    let firsts = [0].into_iter().chain(AGE_BANDS.map(|last| last + 1));
    let bands =
        firsts.zip(AGE_BANDS).map(|(first, last)| desk.t(format!("{first}–{last} 天"), format!("{first}–{last} days")));
    let oldest = AGE_BANDS[AGE_BANDS.len() - 1];
    let older = desk.t(format!("{oldest} 天以上"), format!("Over {oldest} days"));
    let mut table = Table::new([desk.t("对账方", "Counterparty").to_owned()].into_iter().chain(bands).chain([older]));
    for (party, bands) in by_party {
        let name =
            Cell::text(desk.party(party)).to(format!("{DIFFERENCES}?counterparty={}", encoded(&party.to_string())));
        table.row([name].into_iter().chain(cells(bands)));
    }
    table.total([Cell::text(desk.t("合计", "Total"))].into_iter().chain(cells(all)));
    table
}
