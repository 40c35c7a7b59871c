//! Links to the statistics that answer common questions.

use mpss_domain::BusinessDay;
use mpss_pages::builder::Cell;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::STATISTICS;

/// Returns a link to the statistics of `query` for the `days` days that end with `last`.
fn link(label: &str, query: &str, last: BusinessDay, days: u32) -> Cell {
    let first = BusinessDay(last.0.saturating_sub(days - 1));
    Cell::text(label).link(format!("{STATISTICS}?{query}&from={first}&to={last}"))
}

/// Returns the links about the province, or about the nation at the national platform.
pub(super) fn of_province(request: &PageRequest, today: BusinessDay) -> Vec<Cell> {
    let yesterday = BusinessDay(today.0.saturating_sub(1));
    let mut all = vec![link(
        request.t("昨日漫游交易额", "Yesterday's roaming turnover"),
        "rows=home&scope=roaming",
        yesterday,
        1,
    )];
    if !request.portal.province().is_national() {
        let label = request.t("昨日本省用户省外消费", "Yesterday's purchases in other provinces");
        all.push(link(label, "rows=serving&area=away", yesterday, 1));
    }
    all.extend([
        link(request.t("商户每日成交", "Sales by merchant and day"), "rows=sp&columns=day", today, 14),
        link(request.t("商户失败原因", "Failures by merchant"), "rows=sp&columns=result&measure=rejected", today, 7),
    ]);
    all
}

/// Returns the links that show why the sales of the merchant with the id `sp` have changed.
pub(super) fn of_merchant(request: &PageRequest, sp: &str, today: BusinessDay) -> Vec<Cell> {
    let all = [
        (request.t("每日成交", "Sales by day"), "rows=day"),
        (request.t("每日失败原因", "Failures by day and reason"), "rows=day&columns=result&measure=rejected"),
        (request.t("各商品每日成交", "Sales by day and product"), "rows=day&columns=product"),
    ];
    all.into_iter().map(|(label, query)| link(label, &format!("{query}&sp={sp}"), today, 30)).collect()
}
