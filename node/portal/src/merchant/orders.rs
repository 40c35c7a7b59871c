//! A merchant's orders: by day and status, one of them with its refund, and all of them as a file.

use askama::Template;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use mpss_channels::http::{ApiProblem, encoded};
use mpss_channels::intake::{EdgeCode, Problem, field};
use mpss_core::amount::Yuan;
use mpss_core::request_error::RequestError;
use mpss_core::sp_orders::SpOrders;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{LogTime, OrderId, SpId, State};
use mpss_formats::csv::{Cell, Writer};
use serde_json::json;

use crate::page::Page;
use crate::paging::Paged;
use crate::view::{Anything, Order};
use crate::visit::{Refused, Shown, Visit};

/// Orders on one page.
const ROWS: usize = 50;
/// Orders in one file, about.
const FILE_ROWS_MAX: usize = 500_000;
/// Milliseconds of a day.
const DAY_MS: u64 = 86_400_000;

#[derive(Template)]
#[template(path = "portal/merchant/orders.html")]
struct Orders {
    p: Page,
    orders: Paged<Row>,
    day: String,
    status: String,
    statuses: &'static [&'static str],
    q: String,
    /// Address of the same orders as a file.
    file: String,
    /// Address of the orders before these, when they are not all.
    earlier: Option<String>,
}

#[derive(Template)]
#[template(path = "portal/merchant/order.html")]
struct OneOrder {
    p: Page,
    order: Order,
    /// The buyer's number, masked.
    buyer: String,
    /// What can still be refunded, in yuan; none when nothing can.
    refundable: Option<String>,
    /// As it was filled in.
    amount: String,
    reason: String,
}

/// An order as its merchant sees it.
struct Row {
    order_id: String,
    at: String,
    title: String,
    quantity: u32,
    amount: String,
    refunded: String,
    status: &'static str,
    /// The buyer's number, masked.
    buyer: String,
}

/// Order statuses to filter by.
const STATUSES: &[&str] =
    &["paid", "delivering", "delivered", "declined", "reversing", "reversed", "partly_refunded", "refunded"];

pub(super) async fn show(visit: Visit) -> Shown {
    let (_, sp) = visit.must_be_of_sp()?;
    let ((found, more_before), trouble) = match wanted(&visit, sp, 0).await {
        Ok(found) => (found, None),
        Err(why) => ((Vec::new(), None), Some(why)),
    };
    let (p, status) = visit.page_with(visit.t("订单", "Orders"), "/sp/orders", trouble.as_ref());
    let field = |name: &str| visit.query.get(name).to_owned();
    let asked = visit.query.without("page").filter(|(name, _)| !matches!(*name, "lang" | "before"));
    let asked: Vec<_> = asked.map(|(name, value)| format!("{name}={}", encoded(value))).collect();
    let shown = Orders {
        p,
        orders: visit.paged("/sp/orders", found, ROWS),
        day: field("day"),
        status: field("status"),
        statuses: STATUSES,
        q: field("q"),
        file: format!("/sp/orders.csv?{}", asked.join("&")),
        earlier: more_before
            .map(|before| format!("/sp/orders?{}&before={}", asked.join("&"), encoded(&before.to_string()))),
    };
    Ok(visit.shows(status, &shown))
}

/// The orders that the address asks for, the newest first, and the time before which there may be more. The search goes on
/// behind its first part until it has `at_least` so many.
async fn wanted(visit: &Visit, sp: SpId, at_least: usize) -> Result<(Vec<Row>, Option<LogTime>), ApiProblem> {
    let day = visit.query.said("day").map(|day| field::time("day", &format!("{day}T00:00:00+08:00"))).transpose()?;
    let before = visit.query.said("before").map(|before| field::time("before", before)).transpose()?;
    let mut taken = day.map_or(LogTime(0)..LogTime(u64::MAX), |from| from..from.plus_ms(DAY_MS));
    taken.end = taken.end.min(before.unwrap_or(taken.end));
    let (context, status, mut rows) = (&visit.portal.context, visit.query.get("status"), Vec::new());
    let mut keep = |state: &State, order: &mpss_domain::Order| {
        let row = Row::of(state, order);
        if (status.is_empty() || row.status == status) && visit.is_wanted(&[&row.title, &row.order_id, &row.buyer]) {
            rows.push(row);
        }
        rows.len()
    };
    if let Ok(id) = visit.query.get("q").trim().parse::<OrderId>() {
        let look = |state: &State| {
            state
                .order(id)
                .filter(|order| order.sp == sp && taken.contains(&id.issued_at()))
                .map(|order| keep(state, order))
        };
        context.replica.read_linearizable_about(id, look).await.map_err(RequestError::from)?;
        return Ok((rows, None));
    }
    let mut kept = 0;
    loop {
        let found = SpOrders::find(context, sp, taken.clone()).await?;
        found.orders().for_each(|order| kept = keep(found.state(), order));
        match found.more_before {
            Some(before) if kept < at_least => taken.end = before,
            more_before => return Ok((rows, more_before)),
        }
    }
}

impl Row {
    fn of(state: &State, order: &mpss_domain::Order) -> Self {
        Self {
            order_id: order.id.to_string(),
            at: order.timeline.first().map_or(LogTime(0), |entry| entry.at).to_string(),
            status: order.status.name(),
            title: state.terms_of(order).map_or_else(String::new, |terms| terms.title.clone()),
            quantity: order.quantity,
            amount: Yuan(order.amount).to_string(),
            refunded: Yuan(order.refunded).to_string(),
            buyer: order.msisdn.masked(),
        }
    }
}

/// The same orders as CSV, for a spreadsheet.
pub(super) async fn file(visit: Visit) -> Shown {
    let (_, sp) = visit.must_be_of_sp()?;
    let (rows, more_before) = visit.told(wanted(&visit, sp, FILE_ROWS_MAX).await)?;
    if more_before.is_some() {
        // A file that ends somewhere would be taken for all.
        let why =
            "there are too many orders for one file: choose a day or a status, or download the settlement's statement";
        return visit.told(Err(Problem::field(EdgeCode::InvalidChoice, "day", why).into()));
    }
    let mut writer = Writer::new(&["order_id", "at", "title", "quantity", "amount", "refunded", "status", "buyer"]);
    let page = visit.page("", "");
    for row in rows {
        writer.row(&[
            Cell::Plain(&row.order_id),
            Cell::Plain(&page.when(&row.at)),
            Cell::Named(&row.title),
            Cell::Count(row.quantity.into()),
            Cell::Plain(&row.amount),
            Cell::Plain(&row.refunded),
            Cell::Plain(row.status),
            Cell::Plain(&row.buyer),
        ]);
    }
    // Spreadsheets take a file for UTF-8 when it begins with this mark.
    let text = ["\u{feff}".as_bytes(), &writer.take()].concat();
    let type_and_name = [
        (CONTENT_TYPE, HeaderValue::from_static("text/csv; charset=utf-8")),
        (CONTENT_DISPOSITION, HeaderValue::from_static("attachment; filename=\"orders.csv\"")),
    ];
    Ok((StatusCode::OK, type_and_name, text).into_response())
}

/// The order in the path, when the merchant sold it.
async fn own_order(visit: &Visit, sp: SpId) -> Result<Order, Refused> {
    let id = visit.id().parse::<OrderId>().map_err(|_| visit.nowhere())?;
    let look = |state: &State| state.order(id).is_some_and(|order| order.sp == sp);
    let is_own = visit.portal.context.replica.read_linearizable_about(id, look).await;
    if !visit.told(is_own.map_err(|error| RequestError::from(error).into()))? {
        return Err(visit.nowhere().into());
    }
    visit.told(visit.api().get(&["orders", visit.id()], &[]).await)
}

pub(super) async fn show_one(visit: Visit) -> Shown {
    let (_, sp) = visit.must_be_of_sp()?;
    let order = own_order(&visit, sp).await?;
    Ok(page(&visit, order, None))
}

fn page(visit: &Visit, order: Order, why: Option<&ApiProblem>) -> Response {
    let (mut p, status) = visit.page_with(visit.t("订单", "Order"), &format!("/sp/orders/{}", order.order_id), why);
    p.refresh = order.is_open() && why.is_none();
    let refundable = order.refundable();
    let filled = |name: &str, usual: &str| visit.form.said(name).unwrap_or(usual).to_owned();
    let amount = filled("amount", refundable.as_deref().unwrap_or_default());
    let buyer =
        order.msisdn.parse::<mpss_domain::Msisdn>().map_or_else(|_| order.msisdn.clone(), |buyer| buyer.masked());
    visit.shows(status, &OneOrder { p, order, buyer, refundable, amount, reason: filled("reason", "") })
}

pub(super) async fn refund(visit: Visit) -> Shown {
    let (name, sp) = visit.must_be_of_sp()?;
    let order = own_order(&visit, sp).await?;
    let done = async {
        let body = json!({ "amount": visit.form.get("amount"), "reason": visit.form.get("reason") });
        let key = visit.request_key(&name)?;
        visit.api().post::<Anything>(&["orders", &order.order_id, "refunds"], &key, Some(&body)).await
    };
    match done.await {
        Ok(Anything {}) => Ok(visit.goes_to(&format!("/sp/orders/{}", order.order_id))),
        Err(why) => Ok(page(&visit, order, Some(&why))),
    }
}
