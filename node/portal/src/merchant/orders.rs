//! A merchant's orders: by day and status, one of them with its refund, and all of them as a file.

use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use mpss_channels::http::{ApiProblem, encoded};
use mpss_channels::intake::field;
use mpss_core::amount::Yuan;
use mpss_core::request_error::RequestError;
use mpss_core::sp_orders::SpOrders;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{LogTime, OrderId, SpId, State};
use mpss_formats::csv::{Cell, Writer};
use serde_json::json;

use crate::page::moment;
use crate::sheet::{Cell, Field, Form, Sheet, Table};
use crate::view::{Anything, Order, fen};
use crate::visit::{Refused, Shown, Visit};
use crate::words::named;

/// Orders in one file, about.
const FILE_ROWS_MAX: usize = 500_000;
/// Milliseconds of a day.
const DAY_MS: u64 = 86_400_000;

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
    let mut sheet = Sheet::new(&visit, visit.t("订单", "Orders"), "/sp/orders");
    let (query, status) = (&visit.query, visit.t("状态", "Status"));
    let statuses = STATUSES.iter().map(|status| (*status, named(visit.lang, status)));
    let statuses = [("", visit.t("全部", "All"))].into_iter().chain(statuses);
    sheet.form(
        Form::search(&visit, "/sp/orders", visit.t("商品、订单号或买家", "Product, order number or buyer"))
            .field(Field::day("day", visit.t("日期", "Date")).filled(query.get("day")))
            .field(Field::choice("status", status, statuses).filled(query.get("status"))),
    );

    let (rows, paged) = sheet.part_of(found);
    let mut table = Table::new([
        visit.t("商品", "Product"),
        visit.t("下单时间", "Placed at"),
        visit.t("买家", "Buyer"),
        visit.t("数量", "Quantity"),
        visit.t("金额", "Amount"),
        visit.t("已退款", "Refunded"),
        status,
    ]);
    for row in &rows {
        table.row([
            Cell::text(&row.title).to(format!("/sp/orders/{}", row.order_id)).over(&row.order_id),
            Cell::timestamp(&row.at),
            Cell::text(&row.buyer),
            Cell::count(row.quantity),
            Cell::yuan(&row.amount),
            Cell::money_if_any(fen(&row.refunded)),
            Cell::status(visit.lang, row.status),
        ]);
    }
    sheet.table_or(table, visit.t("没有符合条件的订单。", "No matching orders."));
    sheet.pages(paged);

    let filter = query.without("page").filter(|(name, _)| !matches!(*name, "lang" | "before"));
    let filter = filter.map(|(name, value)| format!("{name}={}", encoded(value))).collect::<Vec<_>>().join("&");
    let export = Cell::text(visit.t("导出 CSV", "Export as CSV")).to(format!("/sp/orders.csv?{filter}"));
    let earlier = more_before.map(|before| {
        let link = format!("/sp/orders?{filter}&before={}", encoded(&before.to_string()));
        Cell::text(visit.t("查询更早的订单", "Search earlier orders")).to(link)
    });
    sheet.links((!rows.is_empty()).then_some(export).into_iter().chain(earlier).collect());
    Ok(sheet.shown(trouble.as_ref()))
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
        let text = visit.t(
            "订单过多，无法一次导出。请按日期或状态筛选，或下载结算单。",
            "Too many orders to export at once. Filter by date or status, or download the settlement statement.",
        );
        return Ok(visit.message(StatusCode::BAD_REQUEST, text, "invalid_choice"));
    }
    let mut writer = Writer::new(&["order_id", "at", "title", "quantity", "amount", "refunded", "status", "buyer"]);
    for row in rows {
        writer.row(&[
            csv::Cell::Plain(&row.order_id),
            csv::Cell::Plain(&moment(&row.at, 19)),
            csv::Cell::Named(&row.title),
            csv::Cell::Count(row.quantity.into()),
            csv::Cell::Plain(&row.amount),
            csv::Cell::Plain(&row.refunded),
            csv::Cell::Plain(row.status),
            csv::Cell::Plain(&row.buyer),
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
    Ok(page(&visit, &order, None))
}

fn page(visit: &Visit, order: &Order, why: Option<&ApiProblem>) -> Response {
    let mut sheet = crate::orders::details(visit, "/sp/orders", order, Vec::new());
    sheet.page.refresh = order.is_open();
    if let Some(refundable) = order.refundable() {
        let amount = Field::amount("amount", visit.t("退款金额（元）", "Refund amount (yuan)"));
        let reason = Field::text("reason", visit.t("退款原因", "Reason"));
        let consequence = visit.t(
            "款项将退回买家的付款账户，退款后无法撤销。",
            "The money goes back to the account it was paid from. A refund can't be undone.",
        );
        let form = Form::post(format!("/sp/orders/{}/refund", order.order_id))
            .field(amount.filled(visit.form.said("amount").unwrap_or(&refundable)))
            .field(reason.filled(visit.form.get("reason")).required());
        sheet.form(form.asking(visit.t("退款", "Refund"), consequence));
    }
    sheet.shown(why)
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
        Err(why) => Ok(page(&visit, &order, Some(&why))),
    }
}
