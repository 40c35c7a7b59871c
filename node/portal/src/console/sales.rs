//! Figures and charts of sales, from the business statistics. They appear on the overview and on a merchant's pages.

use std::cmp::Reverse;

use mpss_client::{Figures, PurchasePeriod, StatisticsGroup, StatisticsResponse, endpoints};
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, LogTime, SpId};
use mpss_pages::builder::{Cell, Chart, PageBuilder, Series, Table, Unit};
use mpss_pages::labels::result_name;
use mpss_pages::lang::Lang;
use mpss_pages::layout::FormError;
use mpss_pages::routes::{MERCHANTS, STATISTICS};

use super::{presets, service_levels};

/// Number of days in a merchant's charts.
const DAYS: u32 = 30;
/// Number of rows in a ranking.
const TOP: usize = 6;

/// Returns statistics if the user may read them. A failure becomes a warning, so that the rest of the page is shown.
pub(super) async fn read(page: &mut PageBuilder<'_>, query: &[(&str, &str)]) -> Option<StatisticsResponse> {
    let request = page.request;
    if !request.can(Permission::StatisticsRead) {
        return None;
    }
    let read = request.api().call(endpoints::statistics(query)).await;
    read.map_err(|problem| page.warning(&FormError::of(&problem, request.lang).text)).ok()
}

pub(super) fn amount(figures: &Figures) -> i128 {
    figures.amount.0
}

/// The data of the overview's charts and rankings.
pub(super) struct ProvinceSales {
    today: BusinessDay,
    day: StatisticsResponse,
    periods: Option<Vec<PurchasePeriod>>,
}

/// Adds the province's key figures of today, and of the last hour and day.
pub(super) async fn add_figures_of_province(page: &mut PageBuilder<'_>, now: LogTime) -> Option<ProvinceSales> {
    let (lang, today) = (page.layout.lang, now.business_day());
    let to = today.to_string();
    let day = read(page, &[("rows", "sp"), ("columns", "result"), ("to", &to)]).await?;
    let links = presets::of_province(page.request, today);
    page.links(links);
    page.figures(key_figures(lang, Some(&day.total)));
    let periods = service_levels::add_recent(page).await;
    Some(ProvinceSales { today, day, periods })
}

/// Adds the province's charts, and its rankings of today.
pub(super) fn add_charts_of_province(page: &mut PageBuilder<'_>, sales: ProvinceSales) {
    let lang = page.layout.lang;
    let to = sales.today.to_string();
    let day = sales.day;
    if let Some(periods) = sales.periods {
        service_levels::add_charts(page, &periods);
    }
    page.columns(|page| {
        let title = lang.t("今日成交最多的商户", "Top merchants today");
        page.panel(title, Some(format!("{STATISTICS}?rows=sp&from={to}&to={to}")), |page| {
            let name =
                |sp: &str| Cell::text(day.names.get(sp).map_or(sp, String::as_str)).link(format!("{MERCHANTS}/{sp}"));
            let headings = [lang.t("商户", "Merchant"), lang.t("成交金额", "Sales")];
            page.table_or(
                ranking(headings, &day.row_totals, Unit::Fen, name),
                lang.t("今日暂无成交。", "No sales today."),
            );
        });
        let title = lang.t("今日失败原因", "Why purchases failed today");
        add_reasons(page, title, &day, format!("rows=result&columns=sp&from={to}&to={to}"));
    });
}

/// Adds a merchant's sales of today and of the last 30 days.
pub(crate) async fn add_of_merchant(page: &mut PageBuilder<'_>, sp: SpId, today: BusinessDay) {
    let days: Vec<_> = (today.0.saturating_sub(DAYS - 1)..=today.0).map(|day| BusinessDay(day).to_string()).collect();
    let lang = page.layout.lang;
    let sp = sp.to_string();
    let from = &days[0];
    let to = &days[days.len() - 1];
    let query = [("rows", "day"), ("columns", "result"), ("sp", &sp), ("from", from), ("to", to)];
    let Some(month) = read(page, &query).await else { return };
    let mut all = key_figures(lang, find(&month, to));
    all.push((lang.t("近 30 天成交金额", "Sales in 30 days"), Cell::fen(amount(&month.total))));
    page.figures(all);

    let figures: Vec<_> = days.iter().map(|day| find(&month, day)).collect();
    let period = format!("sp={sp}&from={from}&to={to}");
    let titles = [lang.t("近 30 天订单", "Orders, last 30 days"), lang.t("近 30 天成交金额", "Sales, last 30 days")];
    add_charts(page, titles, (lang.t("日期", "Date"), &days), &figures, format!("rows=day&{period}"));
    let title = lang.t("近 30 天失败原因", "Why purchases failed in 30 days");
    add_reasons(page, title, &month, format!("rows=day&columns=result&measure=rejected&{period}"));
}

fn find<'a>(statistics: &'a StatisticsResponse, row: &str) -> Option<&'a Figures> {
    statistics.row_totals.iter().find(|group| group.keys == [row]).map(|group| &group.figures)
}

pub(super) fn key_figures(lang: Lang, today: Option<&Figures>) -> Vec<(&'static str, Cell)> {
    let (orders, rejected) = today.map_or((0, 0), |today| (today.orders, today.rejected));
    let returned = today.map_or(0, |today| today.refunded.0 + today.reversed.0);
    let rate = (1_000 * orders).checked_div(orders + rejected).map(|rate| format!("{}.{}%", rate / 10, rate % 10));
    let failed = lang.t(format!("失败 {rejected} 笔"), format!("{rejected} failed"));
    vec![
        (lang.t("今日成交金额", "Sales today"), Cell::fen(today.map_or(0, amount))),
        (lang.t("今日成交笔数", "Orders today"), Cell::count(orders)),
        (lang.t("今日成功率", "Success rate today"), Cell::count(rate.as_deref().unwrap_or("—")).caption(failed)),
        (lang.t("今日退款与冲正", "Refunded and reversed today"), Cell::fen(returned)),
    ]
}

/// Adds charts of orders and of sales over `axis`. `query` selects the same figures on the statistics page.
fn add_charts(
    page: &mut PageBuilder<'_>,
    [of_orders, of_sales]: [&str; 2],
    axis: (&str, &[String]),
    figures: &[Option<&Figures>],
    query: String,
) {
    let lang = page.layout.lang;
    let series = |name: &str, value: fn(&Figures) -> i128| -> Series {
        (name.to_owned(), figures.iter().map(|figures| figures.map(value)).collect())
    };
    let orders = [
        series(lang.t("成功", "Completed"), |figures| figures.orders.into()),
        series(lang.t("失败", "Failed"), |figures| figures.rejected.into()),
    ];
    let sales = [series(lang.t("成交金额", "Sales"), amount)];
    page.columns(|page| {
        for (title, measure, unit, bars) in
            [(of_orders, "orders", Unit::Count, &orders[..]), (of_sales, "amount", Unit::Fen, &sales)]
        {
            let details = format!("{STATISTICS}?{query}&measure={measure}");
            page.panel(title, Some(details), |page| page.chart(Chart::new(lang, unit, axis, bars, None)));
        }
    });
}

/// Adds the most frequent reasons of failed purchases. The columns of `statistics` are results.
fn add_reasons(page: &mut PageBuilder<'_>, title: &str, statistics: &StatisticsResponse, query: String) {
    let lang = page.layout.lang;
    let name = |result: &str| Cell::text(result_name(lang, result)).caption(result);
    let table =
        ranking([lang.t("原因", "Reason"), lang.t("笔数", "Purchases")], &statistics.column_totals, Unit::Count, name);
    page.panel(title, Some(format!("{STATISTICS}?{query}")), |page| {
        page.table_or(table, lang.t("没有失败的交易。", "No purchase failed."));
    });
}

/// Ranks `groups` by their sales if `unit` is fen, and otherwise by their failed purchases.
fn ranking(headings: [&str; 2], groups: &[StatisticsGroup], unit: Unit, name: impl Fn(&str) -> Cell) -> Table {
    let value = |figures: &Figures| if unit == Unit::Fen { amount(figures) } else { figures.rejected.into() };
    let mut all: Vec<_> =
        groups.iter().filter_map(|group| Some((group.keys.first()?, value(&group.figures)))).collect();
    all.retain(|(_, value)| *value > 0);
    all.sort_by_key(|(_, value)| Reverse(*value));
    let total = all.iter().map(|(_, value)| value).sum();
    Table::new(headings)
        .with_rows(all.into_iter().take(TOP).map(|(key, value)| [name(key), unit.cell(value).share(value, total)]))
}
