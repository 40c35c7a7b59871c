//! The signed-in subscriber's work orders (工单): their list, a new one, and one with its history.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::support::work_orders as api;
use mpss_domain::support::work_orders::WorkOrderKind;
use mpss_pages::builder::{Cell, History};
use mpss_pages::labelled::Labelled;
use mpss_pages::layout::{Layout, china_time};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::work_orders::{self, RATINGS, allows, entered};
use mpss_values as values;
use mpss_values::{WorkOrderActionKind, WorkOrderStatus};

const PATH: &str = "/support";

#[derive(Template)]
#[template(path = "portal/subscriber/support.html")]
struct ListPage {
    p: Layout,
    /// The subject and the status of each work order.
    rows: Vec<(Cell, Cell)>,
    /// URL of the next older page.
    earlier: Option<String>,
}

#[derive(Template)]
#[template(path = "portal/subscriber/support_new.html")]
struct NewPage<'a> {
    p: Layout,
    kinds: Vec<Choice>,
    order: &'a str,
    text: &'a str,
    /// The sentence with both deadlines.
    promise: String,
}

struct Choice {
    value: &'static str,
    name: &'static str,
    is_chosen: bool,
}

#[derive(Template)]
#[template(path = "portal/subscriber/work_order.html")]
struct WorkOrderPage<'a> {
    p: Layout,
    is_solved: bool,
    is_closed: bool,
    facts: Vec<(&'static str, Cell)>,
    history: History,
    /// The reply that was refused.
    text: &'a str,
    can_reply: bool,
    /// The label of the file input, if a file can be attached.
    file_label: Option<&'static str>,
    /// The value and the name of each rating; empty unless the work order can be closed or rated.
    ratings: Vec<(&'static str, &'static str)>,
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    let (lang, cursor) = (request.lang, request.query.non_empty("cursor").map(|cursor| ("cursor", cursor)));
    let found = request.or_error_page(request.api().call(api::work_orders(cursor.as_slice())).await)?;
    let rows = found.work_orders.iter().map(|row| {
        let subject = work_orders::subject(lang, row, PATH);
        let caption = format!("{} · {}", row.kind.label(lang), china_time(row.updated_at, 16));
        (subject.caption(caption), work_orders::status(lang, row))
    });
    let earlier = found.next_cursor.as_deref().map(|cursor| request.link(PATH, &[("cursor", cursor)]));
    let p = request.layout(lang.t("联系客服", "Customer service"), PATH);
    Ok(request.render(StatusCode::OK, &ListPage { p, rows: rows.collect(), earlier }))
}

pub(super) async fn show_form(request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    Ok(render_form(&request, None))
}

pub(super) async fn open(request: PageRequest) -> PageResult {
    let number = request.require_subscriber()?.to_string();
    Ok(match work_orders::open(&request, &number).await {
        Ok(id) => request.redirect(&format!("{PATH}/{id}")),
        Err(problem) => render_form(&request, Some(&problem)),
    })
}

fn render_form(request: &PageRequest, problem: Option<&ApiProblem>) -> Response {
    let lang = request.lang;
    let (p, status) = request.layout_with_error(lang.t("咨询与投诉", "Ask or complain"), "/support/new", problem);
    let kinds = WorkOrderKind::OF_SUBSCRIBERS.map(|kind| Choice {
        value: kind.name(),
        name: values::WorkOrderKind::from(kind).label(lang),
        is_chosen: kind.name() == entered(request, "kind"),
    });
    let policy = request.policies(|policies| *policies.service());
    let (hours, days) = (policy.first_reply_ms.div_ceil(3_600_000), policy.resolution_ms.div_ceil(86_400_000));
    let promise = lang.t(
        format!("我们将在 {hours} 小时内答复，{days} 天内处理完毕，并以短信通知您。"),
        format!("We will reply within {hours} h, resolve it within {days} days, and tell you by SMS."),
    );
    let page =
        NewPage { p, kinds: kinds.into(), order: entered(request, "order"), text: request.form.get("text"), promise };
    request.render(status, &page)
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    render(&request, None).await
}

pub(super) async fn submit(mut request: PageRequest) -> PageResult {
    let number = request.require_subscriber()?.to_string();
    match work_orders::submit(&mut request, &number).await {
        Ok(()) => Ok(request.redirect(&format!("{PATH}/{}", request.id()))),
        Err(problem) => render(&request, Some(&problem)).await,
    }
}

pub(super) async fn download(request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    work_orders::download(&request).await
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    let row = request.or_error_page(request.api().call(api::work_order(request.id())).await)?;
    let (lang, path) = (request.lang, format!("{PATH}/{}", row.work_order_id));
    let (p, status) = request.layout_with_error(lang.t("工单详情", "Work order"), &path, problem);
    let mut facts = work_orders::facts(request, &row);
    let order = row.order_id.as_ref().map(|id| Cell::text(id).link(format!("/orders/{id}")));
    facts.extend(order.map(|order| (lang.t("订单", "Order"), order)));
    let dispute = row.dispute_id.as_ref().map(|id| Cell::text(id).link(format!("/disputes/{id}")));
    facts.extend(dispute.map(|dispute| (lang.t("争议", "Dispute"), dispute)));
    let page = WorkOrderPage {
        p,
        is_solved: row.status == WorkOrderStatus::Solved,
        is_closed: row.status == WorkOrderStatus::Closed,
        facts,
        history: work_orders::history(lang, &row, &path),
        text: request.form.get("text"),
        can_reply: allows(&row, WorkOrderActionKind::Reply),
        file_label: allows(&row, WorkOrderActionKind::Attach).then(|| work_orders::file_label(lang)),
        ratings: if allows(&row, WorkOrderActionKind::Close) { RATINGS.options(lang) } else { Vec::new() },
    };
    Ok(request.render(status, &page))
}
