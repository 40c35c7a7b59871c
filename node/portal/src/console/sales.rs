//! Figures and charts of sales, from the business statistics. They appear on the overview and on a merchant's pages.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use mpss_client::{Figures, PurchasePeriod, StatisticsResponse, endpoints};
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, LogTime, SpId};
use mpss_pages::builder::{Cell, Chart, PageBuilder, Series, Table, Unit};
use mpss_pages::lang::Lang;
use mpss_pages::layout::FormError;
use mpss_pages::routes::{MERCHANTS, STATISTICS};
use mpss_support::order_list::causes;
use mpss_values::OrderListStatus::{self, Failed, Returned, Succeeded};

use super::{presets, service_levels};
use crate::orders::figure_link;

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
    let lang = page.layout.lang;
    let today = now.business_day();
    let to = today.to_string();
    let day = read(page, &[("rows", "sp"), ("columns", "result"), ("to", &to)]).await?;
    let links = presets::of_province(page.request, today);
    page.links(links);
    let link = |status| figure_link(page.request, status, today..=today, &[]);
    let figures = key_figures(lang, Some(&day.total), link);
    page.figures(figures);
    let periods = service_levels::add_recent(page).await;
    Some(ProvinceSales { today, day, periods })
}

/// Adds the province's charts, and its rankings of today.
pub(super) fn add_charts_of_province(page: &mut PageBuilder<'_>, sales: ProvinceSales) {
    let lang = page.layout.lang;
    let to = sales.today.to_string();
    let day = sales.day;
    let today = sales.today..=sales.today;
    if let Some(periods) = sales.periods {
        service_levels::add_charts(page, &periods);
    }
    page.columns(|page| {
        let title = lang.t("今日成交最多的商户", "Top merchants today");
        page.panel(title, Some(format!("{STATISTICS}?rows=sp&from={to}&to={to}")), |page| {
            let name =
                |sp: &str| Cell::text(day.names.get(sp).map_or(sp, String::as_str)).link(format!("{MERCHANTS}/{sp}"));
            let headings = [lang.t("商户", "Merchant"), lang.t("成交金额", "Sales")];
            let sums = day.row_totals.iter().filter_map(|row| Some((row.keys.first()?.as_str(), amount(&row.figures))));
            let link = |sp: &str| figure_link(page.request, Succeeded, today.clone(), &[("sp", sp)]);
            let table = ranking(headings, sums.collect(), Unit::Fen, name, link);
            page.table_or(table, lang.t("今日暂无成交。", "No sales today."));
        });
        let title = lang.t("今日失败原因", "Why purchases failed today");
        add_reasons(page, title, &day, (today, &[]), format!("rows=result&columns=sp&from={to}&to={to}"));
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
    let whole = BusinessDay(today.0.saturating_sub(DAYS - 1))..=today;
    let filters = [("sp", sp.as_str())];
    let mut all =
        key_figures(lang, find(&month, to), |status| figure_link(page.request, status, today..=today, &filters));
    let sold = Cell::fen(amount(&month.total)).link_if(figure_link(page.request, Succeeded, whole.clone(), &filters));
    all.push((lang.t("近 30 天成交金额", "Sales in 30 days"), sold));
    page.figures(all);

    let figures: Vec<_> = days.iter().map(|day| find(&month, day)).collect();
    let period = format!("sp={sp}&from={from}&to={to}");
    let titles = [lang.t("近 30 天订单", "Orders, last 30 days"), lang.t("近 30 天成交金额", "Sales, last 30 days")];
    add_charts(page, titles, (lang.t("日期", "Date"), &days), &figures, format!("rows=day&{period}"));
    let title = lang.t("近 30 天失败原因", "Why purchases failed in 30 days");
    add_reasons(page, title, &month, (whole, &filters), format!("rows=day&columns=result&measure=rejected&{period}"));
}

fn find<'a>(statistics: &'a StatisticsResponse, row: &str) -> Option<&'a Figures> {
    statistics.row_totals.iter().find(|group| group.keys == [row]).map(|group| &group.figures)
}

/// Returns the figures of today. `link` returns the URL of today's orders with a status.
pub(super) fn key_figures(
    lang: Lang,
    today: Option<&Figures>,
    link: impl Fn(OrderListStatus) -> Option<String>,
) -> Vec<(&'static str, Cell)> {
    let (orders, rejected) = today.map_or((0, 0), |today| (today.orders, today.rejected));
    let returned = today.map_or(0, |today| today.refunded.0 + today.reversed.0);
    let rate = (1_000 * orders).checked_div(orders + rejected).map(|rate| format!("{}.{}%", rate / 10, rate % 10));
    let rate = rate.map(|rate| lang.t(format!("成功率 {rate}"), format!("Success rate {rate}")));
    vec![
        (lang.t("今日成交金额", "Sales today"), Cell::fen(today.map_or(0, amount)).link_if(link(Succeeded))),
        (lang.t("今日成交笔数", "Orders today"), Cell::count(orders).link_if(link(Succeeded))),
        (
            lang.t("今日失败笔数", "Failed today"),
            Cell::count(rejected).link_if(link(Failed)).caption(rate.unwrap_or_default()),
        ),
        (lang.t("今日退款与冲正", "Refunded and reversed today"), Cell::fen(returned).link_if(link(Returned))),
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

/// Adds the most frequent reasons of the failed purchases with `filters` on `days`. The columns of `statistics` are
/// results.
fn add_reasons(
    page: &mut PageBuilder<'_>,
    title: &str,
    statistics: &StatisticsResponse,
    (days, filters): (RangeInclusive<BusinessDay>, &[(&str, &str)]),
    query: String,
) {
    let lang = page.layout.lang;
    let request = page.request;
    let mut counts = BTreeMap::<&str, i128>::new();
    for (result, figures) in statistics.column_totals.iter().filter_map(|it| Some((it.keys.first()?, &it.figures))) {
        let cause = if request.own_sp().is_some() { causes::for_merchant(result) } else { result };
        *counts.entry(cause).or_default() += i128::from(figures.rejected);
    }
    let link = |cause: &str| figure_link(request, Failed, days.clone(), &[filters, &[("cause", cause)]].concat());
    let name = |cause: &str| Cell::text(causes::label(lang, cause)).link_if(link(cause));
    let headings = [lang.t("原因", "Reason"), lang.t("笔数", "Purchases")];
    let table = ranking(headings, counts.into_iter().collect(), Unit::Count, name, link);
    page.panel(title, Some(format!("{STATISTICS}?{query}")), |page| {
        page.table_or(table, lang.t("没有失败的交易。", "No purchase failed."));
    });
}

/// Ranks keys by their values. `link` returns the URL of the orders that a key's value counts.
fn ranking(
    headings: [&str; 2],
    mut all: Vec<(&str, i128)>,
    unit: Unit,
    name: impl Fn(&str) -> Cell,
    link: impl Fn(&str) -> Option<String>,
) -> Table {
    all.retain(|(_, value)| *value > 0);
    all.sort_by_key(|(_, value)| Reverse(*value));
    let total = all.iter().map(|(_, value)| value).sum();
    let row = |(key, value)| [name(key), unit.cell(value).share(value, total).link_if(link(key))];
    Table::new(headings).with_rows(all.into_iter().take(TOP).map(row))
}
