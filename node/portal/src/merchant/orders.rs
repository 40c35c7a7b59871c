//! A merchant's orders: search, details, refunds and CSV export.

use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use mpss_api::ApiProblem;
use mpss_client::support::why::explain_order;
use mpss_client::{OrderResponse, endpoints};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::base::time::DAY_MS;
use mpss_domain::cold::NaturalKey;
use mpss_domain::staff::Permission;
use mpss_domain::{LogTime, OrderId, SpId, State};
use mpss_formats::csv;
use mpss_http::percent::encoded;
use mpss_http::validation::field;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::label;
use mpss_pages::layout::china_time;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_values::{OrderStatus, Timestamp, Yuan};

/// Approximate maximum number of orders in an export.
const FILE_ROWS_MAX: usize = 500_000;

/// An order as its merchant sees it.
struct Row {
    order_id: String,
    /// The merchant's own number; may be empty.
    reference: String,
    at: Timestamp,
    title: String,
    quantity: u32,
    amount: Yuan,
    refunded: Yuan,
    status: OrderStatus,
    /// The buyer's number, masked.
    buyer: String,
}

/// The orders that match a query.
#[derive(Default)]
struct Matches {
    /// The orders, newest first.
    rows: Vec<Row>,
    /// The time before which there may be more.
    more_before: Option<LogTime>,
    /// `true` if some may be lost.
    incomplete: bool,
}

/// Order statuses to filter by.
const STATUSES: &[&str] =
    &["paid", "delivering", "delivered", "declined", "reversing", "reversed", "partly_refunded", "refunded"];

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let (Matches { rows: found, more_before, incomplete }, error) = match search(&request, sp, 0).await {
        Ok(found) => (found, None),
        Err(problem) => (Matches::default(), Some(problem)),
    };
    let mut page = PageBuilder::new(&request, request.t("订单", "Orders"), "/sp/orders");
    let (query, status) = (&request.query, request.t("状态", "Status"));
    let statuses = STATUSES.iter().map(|status| (*status, label(request.lang, status)));
    let statuses = [("", request.t("全部", "All"))].into_iter().chain(statuses);
    page.form(
        Form::search(
            &request,
            "/sp/orders",
            request.t("商品、订单号、商户订单号或买家", "Product, order number, your reference or buyer"),
        )
        .field(Field::day("day", request.t("日期", "Date")).value(query.get("day")))
        .field(Field::select("status", status, statuses).value(query.get("status"))),
    );

    if incomplete {
        page.warning(request.t("部分记录已丢失，列表不完整。", "This list is incomplete: some records are lost."));
    }
    let table = Table::new([
        request.t("商品", "Product"),
        request.t("下单时间", "Placed at"),
        request.t("买家", "Buyer"),
        request.t("数量", "Quantity"),
        request.t("金额", "Amount"),
        request.t("已退款", "Refunded"),
        status,
    ]);
    let sum = |of: fn(&Row) -> Yuan| Cell::yuan(found.iter().map(|row| of(row).0).sum::<mpss_domain::Money>());
    let total = [
        Cell::text(request.t("所列订单合计", "All listed orders")),
        Cell::default(),
        Cell::default(),
        Cell::count(found.iter().map(|row| u64::from(row.quantity)).sum::<u64>()),
        sum(|row| row.amount),
        sum(|row| row.refunded),
        Cell::default(),
    ];
    let mut table = page.listing(table, found, |row| {
        let numbers = if row.reference.is_empty() {
            row.order_id.clone()
        } else {
            format!("{} · {}", row.order_id, row.reference)
        };
        [
            Cell::text(&row.title).link(format!("/sp/orders/{}", row.order_id)).caption(numbers),
            Cell::time(row.at),
            Cell::text(&row.buyer),
            Cell::count(row.quantity),
            Cell::yuan(row.amount),
            Cell::yuan_if_any(row.refunded),
            row.status.badge(request.lang),
        ]
    });
    table.total(total);
    let filter = query.without("page").filter(|(name, _)| !matches!(*name, "lang" | "before" | "sort"));
    let filter = filter.map(|(name, value)| format!("{name}={}", encoded(value))).collect::<Vec<_>>().join("&");
    let table = table.exported_at(format!("/sp/orders.csv?{filter}"));
    page.table_or(table, request.t("没有符合条件的订单。", "No matching orders."));
    let earlier = more_before.map(|before| {
        let link = format!("/sp/orders?{filter}&before={}", encoded(&before.to_string()));
        Cell::text(request.t("查询更早的订单", "Search earlier orders")).link(link)
    });
    page.links(earlier.into_iter().collect());
    Ok(page.render(error.as_ref()))
}

/// Returns the orders that match the query. Reads further batches until `at_least` orders are found.
async fn search(request: &PageRequest, sp: SpId, at_least: usize) -> Result<Matches, ApiProblem> {
    let day =
        request.query.non_empty("day").map(|day| field::time("day", &format!("{day}T00:00:00+08:00"))).transpose()?;
    let before = request.query.non_empty("before").map(|before| field::time("before", before)).transpose()?;
    let mut period = day.map_or(LogTime(0)..LogTime(u64::MAX), |from| from..from.plus_ms(DAY_MS));
    period.end = period.end.min(before.unwrap_or(period.end));
    let records = request.read(Permission::OrderRead).await?;
    let status = request.query.get("status");
    let mut rows = Vec::new();
    let mut keep = |state: &State, order: &mpss_domain::Order| {
        let row = Row::of(state, order);
        if (status.is_empty() || row.status.name() == status)
            && request.matches_search(&[&row.title, &row.order_id, &row.reference, &row.buyer])
        {
            rows.push(row);
        }
        rows.len()
    };
    if let Ok(id) = request.query.get("q").trim().parse::<OrderId>() {
        let state = records.with_evicted(vec![id.into()]).await?;
        if let Some(order) = state.order(id).filter(|order| order.sp == sp && period.contains(&id.issued_at())) {
            keep(&state, order);
        }
        return Ok(Matches { rows, ..Matches::default() });
    }
    if let Ok(reference) = request.query.get("q").trim().parse() {
        let state = records.with_evicted(vec![NaturalKey::Reference(sp, reference).into()]).await?;
        let found = state.order_by_reference(sp, reference).filter(|order| period.contains(&order.id.issued_at()));
        if let Some(order) = found {
            keep(&state, order);
            return Ok(Matches { rows, ..Matches::default() });
        }
    }
    let (mut retained, mut incomplete) = (0, false);
    loop {
        let found = records.find_orders(sp, period.clone()).await?;
        found.orders().for_each(|order| retained = keep(found.state(), order));
        incomplete |= found.incomplete;
        match found.more_before {
            Some(before) if retained < at_least => period.end = before,
            more_before => return Ok(Matches { rows, more_before, incomplete }),
        }
    }
}

impl Row {
    fn of(state: &State, order: &mpss_domain::Order) -> Self {
        Self {
            order_id: order.id.to_string(),
            reference: state.reference_of(order.id).map(|reference| reference.to_string()).unwrap_or_default(),
            at: order.timeline.first().map_or(LogTime(0), |entry| entry.at).into(),
            status: order.status.into(),
            title: state.terms_of(order).map_or_else(String::new, |terms| terms.title.clone()),
            quantity: order.quantity,
            amount: Yuan(order.amount),
            refunded: Yuan(order.refunded),
            buyer: order.msisdn.masked(),
        }
    }
}

/// Exports the matching orders as CSV.
pub(super) async fn file(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let Matches { rows, more_before, incomplete } = request.or_error_page(search(&request, sp, FILE_ROWS_MAX).await)?;
    if more_before.is_some() {
        // A truncated export would be mistaken for a complete one.
        let text = request.t(
            "订单过多，无法一次导出。请按日期或状态筛选，或下载结算单。",
            "Too many orders to export at once. Filter by date or status, or download the settlement statement.",
        );
        return Ok(request.message(StatusCode::BAD_REQUEST, text, "invalid_choice"));
    }
    let mut writer = csv::Writer::new(&[
        "order_id",
        "at",
        "title",
        "quantity",
        "amount",
        "refunded",
        "status",
        "buyer",
        "reference",
    ]);
    for row in rows {
        writer.row(&[
            csv::Cell::Plain(&row.order_id),
            csv::Cell::Plain(&china_time(row.at, 19)),
            csv::Cell::Named(&row.title),
            csv::Cell::Count(row.quantity.into()),
            csv::Cell::Plain(&row.amount.to_string()),
            csv::Cell::Plain(&row.refunded.to_string()),
            csv::Cell::Plain(row.status.name()),
            csv::Cell::Plain(&row.buyer),
            csv::Cell::Named(&row.reference),
        ]);
    }
    if incomplete {
        writer.row(&["incomplete: record_lost", "", "", "", "", "", "", "", ""].map(csv::Cell::Plain));
    }
    // Spreadsheets need the byte order mark to detect UTF-8.
    let text = ["\u{feff}".as_bytes(), &writer.take()].concat();
    let type_and_name = [
        (CONTENT_TYPE, HeaderValue::from_static("text/csv; charset=utf-8")),
        (CONTENT_DISPOSITION, HeaderValue::from_static("attachment; filename=\"orders.csv\"")),
    ];
    Ok((StatusCode::OK, type_and_name, text).into_response())
}

/// Returns the order in the path, or a 404 page if it belongs to another merchant.
async fn own_order(request: &PageRequest, sp: SpId) -> Result<OrderResponse, ErrorPage> {
    let id = request.id().parse::<OrderId>().map_err(|_| request.not_found())?;
    let own = |state: &State| {
        state.order(id).filter(|order| order.sp == sp).map(|order| (state.reference_of(id), Some(order.msisdn)))
    };
    let found = request.or_error_page(request.find(Permission::SpOwn, id, id.to_string(), own).await)?;
    let reference = found.ok_or_else(|| request.not_found())?.map(Into::into);
    let order = request.or_error_page(request.api().call(endpoints::order(request.id())).await)?;
    // The API masks a reference that looks like a phone number.
    Ok(OrderResponse { reference, ..order })
}

pub(super) async fn show_one(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let order = own_order(&request, sp).await?;
    Ok(render(&request, &order, None).await)
}

async fn render(request: &PageRequest, order: &OrderResponse, problem: Option<&ApiProblem>) -> Response {
    let why = request.api().call(explain_order(&order.order_id)).await.ok().map(|why| why.explanation);
    let path = format!("/sp/orders/{}", order.order_id);
    let mut page = mpss_pages::orders::start(request, &path, Some(order.product.title.as_str()), why.as_ref());
    mpss_pages::orders::add_facts(&mut page, order, Vec::new());
    Box::pin(mpss_support::pages::disputes::order_section(request, &mut page, &order.order_id)).await;
    mpss_pages::orders::add_events(&mut page, order);
    page.layout.refresh = order.is_open();
    if let Some(refundable) = order.refundable() {
        let amount = Field::amount("amount", request.t("退款金额（元）", "Refund amount (yuan)"));
        let reason = Field::text("reason", request.t("退款原因", "Reason"));
        let consequence = request.t(
            "款项将退回买家的付款账户，退款后无法撤销。",
            "The money goes back to the account it was paid from. A refund can't be undone.",
        );
        let form = Form::post(format!("/sp/orders/{}/refund", order.order_id))
            .field(amount.value(request.form.non_empty("amount").unwrap_or(&refundable.to_string())))
            .field(reason.value(request.form.get("reason")).required());
        page.form(form.confirm(request.t("退款", "Refund"), consequence));
    }
    page.render(problem)
}

pub(super) async fn refund(request: PageRequest) -> PageResult {
    let (name, sp) = request.require_merchant()?;
    let order = own_order(&request, sp).await?;
    let done = async {
        let call = endpoints::refund_order(&order.order_id, request.form.get("amount"), request.form.get("reason"));
        request.api().call(call.with_key(request.idempotency_key(&name)?)).await
    };
    match done.await {
        Ok(_) => Ok(request.redirect(&format!("/sp/orders/{}", order.order_id))),
        Err(problem) => Ok(render(&request, &order, Some(&problem)).await),
    }
}
