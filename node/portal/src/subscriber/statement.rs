//! Account statement, with date filter and pagination.

use askama::Template;
use mpss_api::ApiProblem;
use mpss_client::{AccountResponse, StatementEntry, StatementResponse, endpoints};
use mpss_domain::{BusinessDay, LogTime, Month};
use mpss_http::ErrorCode;
use mpss_http::percent::encoded;
use mpss_pages::labelled::Labelled;
use mpss_pages::layout::Layout;
use mpss_pages::request::{PageRequest, PageResult};

use super::{accounts, orders};

/// Entries per page.
const LINES: &str = "20";
/// Maximum number of entries that get a product title, because each needs a request.
const TITLES_MAX: usize = 50;

#[derive(Template)]
#[template(path = "portal/subscriber/statement.html")]
struct StatementPage {
    p: Layout,
    account: AccountResponse,
    lines: Vec<Line>,
    from: String,
    until: String,
    shortcuts: [(&'static str, String); 2],
    /// URL of the next older page.
    earlier: Option<String>,
    /// `true` if a lost record hides older entries.
    incomplete: bool,
}

/// A statement entry with its display names.
pub(crate) struct Line {
    pub(crate) entry: StatementEntry,
    /// Product title, or the entry kind if there is no product.
    pub(crate) title: String,
    /// The merchant, or the other side of a transfer.
    pub(crate) with: Option<String>,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let msisdn = request.require_subscriber()?;
    let own = request.or_error_page(accounts::accounts_of(&request, msisdn).await)?;
    let Some(account) = own.into_iter().find(|account| account.account_id.as_str() == request.id()) else {
        return Ok(request.not_found());
    };
    let (from, until) = (request.query.get("from").to_owned(), request.query.get("until").to_owned());
    let (entries, next_cursor, incomplete, problem) = match lines(&request, &account.account_id).await {
        Ok(statement) => (statement.entries, statement.next_cursor, statement.incomplete, None),
        Err(problem) => (Vec::new(), None, false, Some(problem)),
    };
    let path = format!("/accounts/{}", account.account_id);
    let (mut p, status) = request.layout_with_error(request.t("交易明细", "Transactions"), &path, problem.as_ref());
    if let Some(error) = p.error.as_mut().filter(|error| error.code == "invalid_time") {
        request
            .t("请按年-月-日填写日期，如 2026-12-26。", "Enter a date such as 2026-12-26.")
            .clone_into(&mut error.text);
    }
    let earlier = next_cursor.as_ref().map(|cursor| {
        let days = [("from", &from), ("until", &until)].map(|(name, day)| format!("{name}={}", encoded(day)));
        format!("{path}?{}&{}&cursor={}", days[0], days[1], encoded(cursor))
    });
    let lines = with_titles(&request, entries).await;
    let shortcuts = shortcuts(&request, &path);
    Ok(request.render(status, &StatementPage { p, account, lines, from, until, shortcuts, earlier, incomplete }))
}

/// Returns the label and the URL of the statement at `path` for this month and for the last.
pub(crate) fn shortcuts(request: &PageRequest, path: &str) -> [(&'static str, String); 2] {
    let current = Month::at(LogTime(request.portal.now_ms()));
    let months = [(request.t("本月", "This month"), current), (request.t("上月", "Last month"), current.minus(1))];
    months.map(|(label, month)| {
        let [from, until] = [month.first_day(), month.last_day()].map(|day| day.to_string());
        (label, request.link(path, &[("from", &from), ("until", &until), ("cursor", "")]))
    })
}

/// Adds display names to the entries and orders them newest first.
pub(crate) async fn with_titles(request: &PageRequest, entries: Vec<StatementEntry>) -> Vec<Line> {
    let newest = entries.iter().rev().filter_map(StatementEntry::order).take(TITLES_MAX);
    let orders = orders::orders_by_id(request, newest.collect()).await;
    let named = entries.into_iter().rev().map(|entry| {
        let product = entry.order().and_then(|id| orders.get(id)).map(|order| &order.product);
        let kind = || entry.kind.label(request.lang).to_owned();
        let title = product.map_or_else(kind, |product| product.title.to_string());
        let counterparty = product
            .map(|product| product.sp_name.to_string())
            .or_else(|| entry.counterparty.as_deref().map(str::to_owned));
        Line { title, with: counterparty.filter(|counterparty| !counterparty.is_empty()), entry }
    });
    named.collect()
}

/// Reads the page of a statement that the query selects with `from`, `until` and `cursor`. Both days are included.
pub(crate) async fn lines(request: &PageRequest, account: &str) -> Result<StatementResponse, ApiProblem> {
    let invalid = |name: &str, zh: &str, en: &str| ApiProblem {
        detail: en.to_owned(),
        detail_zh: zh.to_owned(),
        field: Some(name.to_owned()),
        ..ErrorCode::InvalidValue.into()
    };
    let day = |name: &str| {
        let error = || invalid(name, "请选择日期，如 2026-12-26。", "Choose a date, such as 2026-12-26.");
        request.query.non_empty(name).map(|text| BusinessDay::parse_lenient(text).ok_or_else(error)).transpose()
    };
    let first = day("from")?;
    let last = day("until")?;
    if first.zip(last).is_some_and(|(first, last)| last < first) {
        return Err(invalid("until", "结束日期不能早于开始日期。", "The end date must not be before the start date."));
    }
    let from = first.map(|day| day.start().to_string());
    let until = last.map(|day| day.next().start().to_string());
    let mut query = vec![("limit", LINES)];
    query.extend(from.as_deref().map(|from| ("from", from)));
    query.extend(until.as_deref().map(|until| ("to", until)));
    query.extend(request.query.non_empty("cursor").map(|cursor| ("cursor", cursor)));
    request.api().call(endpoints::statement(account).query(&query)).await
}
