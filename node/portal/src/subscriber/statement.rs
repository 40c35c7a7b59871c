//! The statement of an account, by days and pages.

use askama::Template;
use mpss_channels::http::{ApiProblem, encoded};

use crate::page::Page;
use crate::view::{Account, Entry, Statement};
use crate::visit::{Shown, Visit};

/// Lines on one page.
const LINES: &str = "20";
/// Milliseconds of a day.
const DAY_MS: u64 = 86_400_000;

#[derive(Template)]
#[template(path = "portal/subscriber/statement.html")]
struct Lines {
    p: Page,
    account: Account,
    lines: Vec<Line>,
    from: String,
    until: String,
    /// The lines before these.
    earlier: Option<String>,
}

/// A line, named as the subscriber knows it.
struct Line {
    entry: Entry,
    /// What was bought; the kind of the entry where nothing was.
    title: String,
    /// The merchant, or the other side of a transfer.
    with: Option<String>,
}

pub(super) async fn show(visit: Visit) -> Shown {
    let msisdn = visit.must_be_subscriber()?;
    let own = visit.told(visit.accounts_of(msisdn).await)?;
    let Some(account) = own.into_iter().find(|account| account.account_id == visit.id()) else {
        return Ok(visit.nowhere());
    };
    let (from, until) = (visit.query.get("from").to_owned(), visit.query.get("until").to_owned());
    let (statement, why) = match lines(&visit, &account.account_id).await {
        Ok(statement) => (statement, None),
        Err(why) => (Statement { entries: Vec::new(), next_cursor: None }, Some(why)),
    };
    let path = format!("/accounts/{}", account.account_id);
    let (p, status) = visit.page_with(visit.t("交易明细", "Transactions"), &path, why.as_ref());
    let earlier = statement.next_cursor.as_ref().map(|cursor| {
        let days = [("from", &from), ("until", &until)].map(|(name, day)| format!("{name}={}", encoded(day)));
        format!("{path}?{}&{}&cursor={}", days[0], days[1], encoded(cursor))
    });
    let lines = named(&visit, statement.entries).await;
    Ok(visit.shows(status, &Lines { p, account, lines, from, until, earlier }))
}

/// The entries with their names, the newest first.
async fn named(visit: &Visit, entries: Vec<Entry>) -> Vec<Line> {
    let orders = visit.orders_named(entries.iter().filter_map(Entry::order).collect()).await;
    let named = entries.into_iter().rev().map(|entry| {
        let product = entry.order().and_then(|id| orders.get(id)).map(|order| &order.product);
        let kind = || crate::words::named(visit.lang, &entry.kind).to_owned();
        let title = product.map_or_else(kind, |product| product.title.clone());
        let with = product.map(|product| product.sp_name.clone()).or_else(|| entry.counterparty.clone());
        Line { title, with: with.filter(|with| !with.is_empty()), entry }
    });
    named.collect()
}

async fn lines(visit: &Visit, account: &str) -> Result<Statement, ApiProblem> {
    let day = |name: &'static str| {
        let text = visit.query.said(name)?;
        Some(mpss_channels::intake::field::time(name, &format!("{text}T00:00:00+08:00")))
    };
    let from = day("from").transpose()?.map(|time| time.to_string());
    // The day itself is part of it.
    let until = day("until").transpose()?.map(|time| time.plus_ms(DAY_MS).to_string());
    let mut query = vec![("limit", LINES)];
    query.extend(from.as_deref().map(|from| ("from", from)));
    query.extend(until.as_deref().map(|until| ("to", until)));
    query.extend(visit.query.said("cursor").map(|cursor| ("cursor", cursor)));
    visit.api().get(&["accounts", account, "statement"], &query).await
}
