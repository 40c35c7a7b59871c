//! The list of orders of staff and merchants, and its export.

use axum::extract::State;
use bytes::Bytes;
use futures::StreamExt as _;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::download;
use mpss_client::support::order_list::{ListedOrder, OrderList, OrderListTotal};
use mpss_core::context::Context;
use mpss_core::request_error::RequestError;
use mpss_core::statistics::orders::{self, Cursor, Extent, Found, OrderFilter, Row, Tally};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::{ColdRef, NaturalKey};
use mpss_domain::staff::{Permission, Principal};
use mpss_domain::statistics::{EventKind, PurchaseResult};
use mpss_domain::{Msisdn, State as ProvinceState};
use mpss_formats::csv::{Cell, Writer};
use mpss_http::query::Query;
use mpss_http::{ErrorCode, Problem, response};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::layout::china_time;
use mpss_values::{self as values, OrderListStatus, YuanSum};

use self::parameters::{Filters, Search};

pub mod causes;
mod parameters;

pub use self::parameters::FILTERS;

/// Default number of rows in a page.
const PAGE_ROWS: usize = 50;
/// Maximum number of rows in a page.
const PAGE_ROWS_MAX: usize = 500;
/// Maximum number of rows in a file, which a spreadsheet can still open.
const FILE_ROWS_MAX: u64 = 1_000_000;

pub(super) fn routes() -> Vec<Route> {
    // The handlers mask the buyers. A merchant's own reference may look like a phone number.
    vec![route!(list, OrderList).unmasked(), route!(export, OrderList).unmasked()]
}

/// What a caller may see of a row.
#[derive(Clone, Copy)]
struct Reader {
    is_merchant: bool,
    sees_buyers: bool,
}

impl Reader {
    fn of(user: &Principal) -> Self {
        Self { is_merchant: user.sp.is_some(), sees_buyers: user.may_initiate(Permission::OrderRead) }
    }

    /// Adds the current state of each row's order, and the names.
    async fn describe(self, context: &Context, rows: &[Row]) -> Result<Vec<ListedOrder>, RequestError> {
        let own = rows.iter().filter_map(|row| row.order).filter(|id| id.province() == Some(context.province));
        let state = orders::state_with(context, own.map(Into::into).collect()).await?;
        Ok(rows.iter().map(|row| self.describe_row(&state, row)).collect())
    }

    fn describe_row(self, state: &ProvinceState, row: &Row) -> ListedOrder {
        let order = row.order.and_then(|id| state.order(id));
        let terms = order.and_then(|order| state.terms_of(order));
        let terms = terms.or_else(|| Some(state.product(row.key.product?)?.terms()));
        let reversal = order.and_then(|order| Some(PurchaseResult::Undelivered(order.reversal()?.1)));
        let cause = row.cause().or(reversal).map(PurchaseResult::name);
        let reference = row.order.and_then(|id| state.reference_of(id)).filter(|_| self.sees_buyers);
        ListedOrder {
            at: row.at.into(),
            event: match row.kind {
                None => OrderListStatus::InProgress,
                Some(EventKind::Sale) => OrderListStatus::Succeeded,
                Some(EventKind::Failure) => OrderListStatus::Failed,
                Some(EventKind::Refund) => OrderListStatus::Refunded,
                Some(EventKind::Reversal(_)) => OrderListStatus::Reversed,
                Some(EventKind::Prize) => OrderListStatus::Prize,
            },
            amount: row.amount.into(),
            serving_province: row.key.serving.into(),
            order_id: row.order.map(Into::into),
            status: order.map(|order| order.status.into()),
            cause: cause.map(|cause| if self.is_merchant { causes::for_merchant(cause) } else { cause }.to_owned()),
            quantity: order.map(|order| order.quantity),
            refunded: order.map(|order| order.refunded.into()),
            refundable: order.and_then(|order| state.full_refund(order.id, state.now()).ok()).map(Into::into),
            buyer: (self.sees_buyers && (row.order.is_some() || !self.is_merchant)).then(|| row.buyer.masked()),
            reference: reference.map(|reference| match reference.as_str().parse::<Msisdn>() {
                Ok(number) if !self.is_merchant => number.masked(),
                _ => reference.to_string(),
            }),
            product_id: row.key.product.map(Into::into),
            title: terms.map(|terms| terms.title.clone()),
            sp_id: row.key.sp.map(Into::into),
            sp_name: row.key.sp.and_then(|id| state.sp(id)).map(|sp| sp.name.clone()),
            channel: row.key.channel.map(Into::into),
        }
    }
}

/// Returns the filter that `given` describes, and the first part of its list or the part at `cursor`.
async fn find(
    context: &Context,
    user: &Principal,
    given: &Query,
    (cursor, extent): (Option<Cursor>, Extent),
) -> Result<(OrderFilter, Found), Problem> {
    let state = context.replica.read_linearizable(|state| Box::new(state.clone())).await.map_err(RequestError::from)?;
    let Search { filter, order, reference } = parameters::read(given, user, &state)?;
    let seller = user.sp.or(given.value::<values::SpId>("sp")?);
    let reference = seller.zip(reference);
    let by_id = order.filter(|id| id.province() == Some(context.province)).map(ColdRef::from);
    let by_reference = reference.map(|(sp, reference)| NaturalKey::Reference(sp, reference).into());
    let state = orders::state_with(context, by_id.into_iter().chain(by_reference).collect()).await?;
    let named = order.and_then(|id| state.order(id));
    let named = named.or_else(|| reference.and_then(|(sp, reference)| state.order_by_reference(sp, reference)));
    let found = match named.filter(|order| user.sp.is_none_or(|own| own == order.sp)) {
        Some(order) => Found {
            rows: vec![Row::of_order(&state, order)],
            next: None,
            tally: Some(Tally { count: 1, amount: order.amount.as_fen().into(), is_upper_bound: false }),
            is_incomplete: false,
        },
        None => orders::find(context, &filter, cursor, extent).await?,
    };
    Ok((filter, found))
}

/// List orders (订单列表).
///
/// Newest first. The rows are the events that the business statistics count, on the day of the event, so a figure and
/// the list with the same filters agree. They include the purchases that were refused without an order, and the orders
/// in progress. An SP's user gets only that SP's rows, and `payment_declined` for each cause that describes the buyer.
#[utoipa::path(
    get, path = "/v1/orders", tag = "orders", operation_id = "list_orders",
    params(
        Filters,
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Maximum number of rows; defaults to 50"),
    ),
    responses((status = 200, description = "One page", body = OrderList)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let given = call.query(parameters::OF_PAGE)?;
    let user = call.staff()?;
    let invalid = |()| Problem::field(ErrorCode::InvalidCursor, "cursor", "use next_cursor of the previous page");
    let cursor = given.get("cursor").map(str::parse).transpose().map_err(invalid)?;
    let extent = Extent::Page(given.limit("limit", PAGE_ROWS, PAGE_ROWS_MAX)?);
    let (filter, found) = Box::pin(find(&api.context, user, &given, (cursor, extent))).await?;
    let tally = found.tally.filter(|tally| !tally.is_upper_bound);
    Ok(response::found(&OrderList {
        from: filter.from.0.into(),
        to: filter.to.0.into(),
        rows: Reader::of(user).describe(&api.context, &found.rows).await?,
        total: tally.map(|tally| OrderListTotal { count: tally.count, amount: YuanSum(tally.amount) }),
        next_cursor: found.next.map(|cursor| cursor.to_string()),
        incomplete: found.is_incomplete,
    }))
}

/// Export orders as CSV.
///
/// The file has all rows of `GET /v1/orders` with the same filters, in words. A request that may select more than
/// 1 000 000 rows is refused. A user, or all users of an SP, may export 20 times an hour.
#[utoipa::path(
    get, path = "/v1/order-export", tag = "orders", operation_id = "export_orders",
    params(Filters, ("language" = Option<values::Language>, Query, description = "Language of the file; defaults to `zh`")),
    responses((status = 200, description = "The file", body = String, content_type = "text/csv")),
)]
async fn export(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let given = call.query(parameters::OF_FILE)?;
    let user = call.staff()?;
    given.value::<values::Language>("language")?;
    let lang = given.get("language").and_then(Lang::parse).unwrap_or(Lang::Chinese);
    let (filter, found) = Box::pin(find(&api.context, user, &given, (None, Extent::FilePart))).await?;
    let Some(tally) = found.tally.filter(|tally| tally.count <= FILE_ROWS_MAX) else {
        // A truncated file would be mistaken for a complete one.
        let detail = "a file has at most 1 000 000 rows; choose a shorter period, a merchant or a status";
        let problem = Problem::field(ErrorCode::OutOfRange, "from", detail);
        return Err(problem.in_chinese("一次最多导出 100 万笔，请缩短日期范围，或按商户、状态筛选"));
    };
    api.admit_export(user)?;
    let seller = given.get("sp").unwrap_or("*");
    let about = format!("export {}..{} sp:{seller} rows:{}", filter.from.0, filter.to.0, tally.count);
    Box::pin(api.audit_request(&call, Permission::OrderList, about, None)).await?;
    let name = format!("orders-{}-{}", filter.from.0, filter.to.0);
    let reader = Reader::of(user);
    let file = File { context: api.context.clone(), filter, found, reader, lang, writer: Writer::new(&headings(lang)) };
    let parts = futures::stream::try_unfold(Some(file), |file| async move {
        let Some(mut file) = file else { return Ok(None) };
        let (bytes, is_last) = file.next_part().await?;
        Ok::<_, RequestError>(Some((bytes, (!is_last).then_some(file))))
    });
    // Spreadsheets need the byte order mark to detect UTF-8.
    let mark = futures::stream::iter([Ok(Bytes::from_static("\u{feff}".as_bytes()))]);
    download::csv(&name, mark.chain(parts).boxed()).await
}

fn headings(lang: Lang) -> Vec<&'static str> {
    let all = lang.t(
        "时间,类型,订单号,商户订单号,商户,商品,数量,金额（元）,订单已退款（元）,当前状态,原因,渠道,买家",
        "Time,Event,Order number,Merchant's reference,Merchant,Product,Quantity,Amount (yuan),\
         Refunded of the order (yuan),Current status,Cause,Channel,Buyer",
    );
    all.split(',').collect()
}

/// An export that is being written.
struct File {
    context: Context,
    filter: OrderFilter,
    /// The rows that are found and not written yet.
    found: Found,
    reader: Reader,
    lang: Lang,
    writer: Writer,
}

impl File {
    /// Returns the next lines, and `true` if they are the last.
    async fn next_part(&mut self) -> Result<(Bytes, bool), RequestError> {
        while let Some(cursor) = self.found.next.filter(|_| self.found.rows.is_empty()) {
            self.found = orders::find(&self.context, &self.filter, Some(cursor), Extent::FilePart).await?;
        }
        let rows: Vec<_> = self.found.rows.drain(..PAGE_ROWS_MAX.min(self.found.rows.len())).collect();
        for row in self.reader.describe(&self.context, &rows).await? {
            self.write(&row);
        }
        let is_last = self.found.rows.is_empty() && self.found.next.is_none();
        if is_last && self.found.is_incomplete {
            let mut cells: Vec<_> = headings(self.lang).iter().map(|_| Cell::Empty).collect();
            cells[0] = Cell::Plain(self.lang.t("部分记录已丢失，本文件不完整", "Incomplete: some records are lost"));
            self.writer.row(&cells);
        }
        Ok((self.writer.take().into(), is_last))
    }

    fn write(&mut self, row: &ListedOrder) {
        fn text(value: Option<impl ToString>) -> String {
            value.map(|value| value.to_string()).unwrap_or_default()
        }
        let lang = self.lang;
        self.writer.row(&[
            Cell::Plain(&china_time(row.at, 19)),
            Cell::Plain(row.event.label(lang)),
            Cell::Plain(&text(row.order_id.as_ref())),
            Cell::Named(row.reference.as_deref().unwrap_or_default()),
            Cell::Named(row.sp_name.as_deref().unwrap_or_default()),
            Cell::Named(row.title.as_deref().unwrap_or_default()),
            Cell::Plain(&text(row.quantity)),
            Cell::Plain(&row.amount.to_string()),
            Cell::Plain(&text(row.refunded)),
            Cell::Plain(row.status.map_or("", |status| status.label(lang))),
            Cell::Named(row.cause.as_deref().map_or("", |cause| causes::label(lang, cause))),
            Cell::Plain(row.channel.map_or("", |channel| channel.label(lang))),
            Cell::Plain(row.buyer.as_deref().unwrap_or_default()),
        ]);
    }
}
