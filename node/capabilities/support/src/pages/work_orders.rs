//! The console's lists of work orders and its form for a new one, for staff and for a merchant; an agent's
//! availability for calls.

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::support::work_orders as api;
use mpss_client::support::work_orders::{AvailabilityResponse, WorkOrderResponse};
use mpss_domain::staff::Permission;
use mpss_domain::support::work_orders::WorkOrderKind;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tab, Table, Tone};
use mpss_pages::labelled::{Labelled, Selectable};
use mpss_pages::layout::china_time;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{SP_SUPPORT, WORK_ORDERS};
use mpss_pages::task::Options;
use mpss_pages::task::input::{Input, choice, merchant, phone};
use mpss_pages::work_orders::{self, entered};
use mpss_values as values;
use mpss_values::{AgentStatus, MerchantTopic, SecondLineResult, WorkOrderStatus};

use super::work_order::{self, authorize};

/// The API's views, each with its Chinese and English name.
const VIEWS: [(&str, &str, &str); 8] = [
    ("open", "未结", "Open"),
    ("mine", "我的", "Mine"),
    ("unassigned", "待认领", "Unassigned"),
    ("call_backs", "待回电", "Call-backs"),
    ("second_line", "二线", "Second line"),
    ("reviewers", "审核员", "Reviewers"),
    ("overdue", "已超时", "Overdue"),
    ("all", "全部", "All"),
];

/// Number of work orders on a subscriber's page.
const RECENT: &str = "10";

pub(super) fn pages() -> Vec<Page> {
    vec![
        Page::at(WORK_ORDERS).get(list),
        Page::at("/service/work-orders/availability").post(set_availability),
        Page::at("/service/work-orders/new").get(show_form).post(open),
        Page::at("/service/work-orders/{id}").get(work_order::show).post(work_order::show),
        Page::at("/service/work-orders/{id}/actions").post(work_order::submit),
        Page::at("/service/work-orders/{id}/upload").upload(work_order::submit),
        Page::at("/service/work-orders/{id}/file").get(work_order::download),
        Page::for_merchants(SP_SUPPORT).get(list),
        Page::for_merchants("/sp/support/new").get(show_form).post(open),
        Page::for_merchants("/sp/support/{id}").get(work_order::show),
        Page::for_merchants("/sp/support/{id}/actions").post(work_order::submit),
        Page::for_merchants("/sp/support/{id}/upload").upload(work_order::submit),
        Page::for_merchants("/sp/support/{id}/file").get(work_order::download),
    ]
}

async fn list(request: PageRequest) -> PageResult {
    render_list(&request, None).await
}

/// Returns the views that the user can choose, with the default first.
fn views(request: &PageRequest) -> &'static [&'static str] {
    if request.own_sp().is_some() {
        &["all"]
    } else if request.portal.province().is_national() && request.can(Permission::DisputeDecide) {
        &["second_line", "mine", "open", "unassigned", "overdue", "all"]
    } else if request.can(Permission::RiskCaseHandle) {
        &["open", "mine", "unassigned", "overdue", "all"]
    } else if request.can(Permission::WorkOrderHandle) && !request.can(Permission::CallTake) {
        &["reviewers", "mine", "overdue", "all"]
    } else {
        &["open", "mine", "unassigned", "call_backs", "second_line", "reviewers", "overdue", "all"]
    }
}

async fn render_list(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    let lang = request.lang;
    let (_, path) = authorize(request)?;
    let views = views(request);
    let is_national = request.portal.province().is_national();
    let view = views.iter().copied().find(|view| *view == request.query.get("view")).unwrap_or(views[0]);
    let number = request.query.number("msisdn");
    let mut filters = vec![("view", view), ("msisdn", number.as_str())];
    filters.extend(["status", "kind", "order", "cursor"].map(|name| (name, request.query.get(name))));
    // The other views are the queues of a first line, which is local.
    let is_everywhere = is_national && matches!(view, "second_line" | "mine" | "overdue" | "all");
    filters.extend(is_everywhere.then_some(("everywhere", "true")));
    filters.retain(|(_, value)| !value.is_empty());
    let found = request.api().call(api::work_orders(&filters)).await;

    let mut page = PageBuilder::named(request, path);
    if request.can(Permission::WorkOrderOpen) {
        page.button(lang.t("新建工单", "New work order"), format!("{path}/new"));
    }
    if request.can(Permission::CallTake)
        && !is_national
        && let Ok(line) = request.api().call(api::availability()).await
    {
        add_availability(&mut page, &line);
    }
    if views.len() > 1 {
        let tabs = views.iter().filter_map(|name| VIEWS.iter().find(|(known, ..)| known == name));
        let tab = |&(name, zh, en): &(&str, &'static str, &'static str)| Tab {
            label: lang.t(zh, en),
            count: None,
            link: format!("{path}?view={name}"),
            is_current: name == view,
        };
        page.tabs(tabs.map(tab).collect());
    }
    page.form(filter_form(request, path).hidden("view", [view]));
    let found = match found {
        Ok(found) => found,
        Err(refused) => return Ok(page.render(Some(&refused))),
    };
    page.missing_provinces(&found.missing_provinces);
    let table = table(request, path, &found.work_orders);
    page.table_page(table, lang.t("暂无工单。", "No work orders."), found.next_cursor.as_deref());
    Ok(page.render(problem))
}

fn filter_form(request: &PageRequest, path: &str) -> Form {
    let lang = request.lang;
    let select = |name: &'static str, label, options: Vec<(&'static str, &'static str)>| {
        let options = [("", lang.t("全部", "All"))].into_iter().chain(options);
        Field::select(name, label, options).value(request.query.get(name))
    };
    let input = |name: &'static str, label| Field::text(name, label).value(request.query.get(name));
    let mut form = Form::get(path).field(select("status", lang.t("状态", "Status"), WorkOrderStatus::options(lang)));
    if request.own_sp().is_none() {
        form = form.field(select("kind", lang.t("类型", "Kind"), values::WorkOrderKind::options(lang)));
        form = form.field(input("msisdn", lang.t("手机号码", "Phone number")));
    }
    form.field(input("order", lang.t("订单号", "Order ID"))).button(lang.t("查询", "Filter"))
}

/// Returns a table of work orders, which link to their pages under `path`.
fn table(request: &PageRequest, path: &str, rows: &[WorkOrderResponse]) -> Table {
    let (lang, is_staff) = (request.lang, request.own_sp().is_none());
    let mut headings =
        lang.t(vec!["工单", "状态", "最近时限", "更新时间"], vec!["Work order", "Status", "Next deadline", "Updated"]);
    if is_staff {
        headings.extend(lang.t(["客户", "处理人"], ["Customer", "Assignee"]));
    }
    Table::new(headings).with_rows(rows.iter().map(|row| {
        let subject = work_orders::subject(lang, row, path);
        let second_line = match row.handling.as_ref().and_then(|handling| handling.second_line_result) {
            Some(SecondLineResult::Answered) => {
                lang.t("二线已答复，请告知客户", "The second line has answered; tell the customer")
            }
            Some(_) => lang.t("二线已退回，请补充材料", "The second line has returned it; add what is missing"),
            None => "",
        };
        let mut cells = vec![
            subject.caption(format!("{} · {}", row.kind.label(lang), row.work_order_id)),
            work_orders::status(lang, row).caption(second_line),
            next_deadline(request, row),
            Cell::nowrap(china_time(row.updated_at, 16)),
        ];
        if let Some(handling) = &row.handling {
            let customer = Cell::maybe(row.msisdn.as_deref().or(row.sp_name.as_deref()));
            let assignee = handling.second_line_assignee.as_ref().or(handling.assignee.as_ref());
            cells.push(customer.caption(request.province_name(&row.province)));
            cells.push(Cell::maybe(assignee).caption(handling.queue.label(lang)));
        }
        cells
    }))
}

/// Returns the earliest deadline that is not met, with the names of the missed ones.
fn next_deadline(request: &PageRequest, row: &WorkOrderResponse) -> Cell {
    let handling = row.handling.as_ref();
    let deadlines = [
        row.replied_at.is_none().then_some(&row.reply_due),
        row.call_back_due.as_ref(),
        handling.and_then(|handling| handling.pick_up_due.as_ref()),
        Some(&row.resolution_due),
    ];
    // Timestamps share one format and zone, so they sort as strings.
    let Some(due) = deadlines.into_iter().flatten().min().filter(|_| work_orders::has_deadlines(request, row)) else {
        return Cell::default();
    };
    let overdue = handling.into_iter().flat_map(|handling| &handling.overdue);
    let missed: Vec<_> = overdue.map(|deadline| deadline.label(request.lang)).collect();
    Cell::nowrap(china_time(due, 16)).highlighted(!missed.is_empty()).caption(missed.join(" · "))
}

/// Adds the latest work orders of a number to its subscriber's page.
pub async fn subscriber_section(request: &PageRequest, page: &mut PageBuilder<'_>, msisdn: &str) {
    if !request.can(Permission::WorkOrderRead) {
        return;
    }
    let found = request.api().call(api::work_orders(&[("msisdn", msisdn), ("limit", RECENT)])).await;
    page.heading(request.t("工单", "Work orders"));
    let Ok(found) = found else {
        return page.note(request.t("暂时无法查询工单。", "The work orders are not available at present."));
    };
    page.table_or(table(request, WORK_ORDERS, &found.work_orders), request.t("暂无工单。", "No work orders."));
    let query = format!("msisdn={}", mpss_http::percent::encoded(msisdn));
    let mut links = Vec::new();
    if request.can(Permission::WorkOrderOpen) && !request.portal.province().is_national() {
        links.push(Cell::text(request.t("新建工单", "New work order")).link(format!("{WORK_ORDERS}/new?{query}")));
    }
    if found.next_cursor.is_some() {
        links
            .push(Cell::text(request.t("全部工单", "All work orders")).link(format!("{WORK_ORDERS}?view=all&{query}")));
    }
    page.links(links);
}

fn add_availability(page: &mut PageBuilder<'_>, line: &AvailabilityResponse) {
    let (lang, action) = (page.request.lang, format!("{WORK_ORDERS}/availability"));
    let (status, tone, label) = match line.status {
        AgentStatus::Available => (lang.t("空闲", "Available"), Tone::Good, lang.t("继续接听", "Stay available")),
        AgentStatus::Busy => (lang.t("通话中", "On a call"), Tone::Warn, lang.t("通话结束", "Call finished")),
        _ => (lang.t("未签入", "Away"), Tone::Plain, lang.t("签入接听", "Take calls")),
    };
    let call = line.work_order_id.as_ref().map(|id| Cell::text(id).link(format!("{WORK_ORDERS}/{id}")));
    let extension = Field::input("extension", lang.t("分机号", "Extension"), "inputmode=numeric maxlength=8");
    page.panel(lang.t("接听来电", "Calls"), None, |page| {
        page.facts(vec![
            (lang.t("我的状态", "My status"), Cell::badge(status, tone)),
            (lang.t("自动签出时间", "Available until"), Cell::maybe(line.until.as_ref().map(|at| china_time(at, 16)))),
            (lang.t("最近来电", "Last call"), call.unwrap_or_default()),
        ]);
        let extension = extension.value(line.extension.as_deref().unwrap_or_default()).required();
        page.button_row(|page| {
            page.form(Form::post(&action).field(extension).button(label));
            if line.status != AgentStatus::Away {
                page.form(Form::post(&action).quiet(lang.t("签出", "Stop taking calls")));
            }
        });
    });
}

async fn set_availability(request: PageRequest) -> PageResult {
    let (user, path) = authorize(&request)?;
    let key = request.or_error_page(request.idempotency_key(&user))?;
    let call = api::set_availability(request.form.non_empty("extension")).with_key(key);
    match request.api().call(call).await {
        Ok(_) => Ok(request.redirect(path)),
        Err(problem) => render_list(&request, Some(&problem)).await,
    }
}

async fn show_form(request: PageRequest) -> PageResult {
    let (_, path) = authorize(&request)?;
    Ok(render_form(&request, path, None))
}

async fn open(request: PageRequest) -> PageResult {
    let (user, path) = authorize(&request)?;
    Ok(match work_orders::open(&request, &user).await {
        Ok(id) => request.redirect(&format!("{path}/{id}")),
        Err(problem) => render_form(&request, path, Some(&problem)),
    })
}

/// Returns the choice of a new work order's kind, with the fields of its customer. Loss reports, password resets and
/// disputes are not offered: they open their own work orders, and one opened here would freeze or refund nothing.
fn kind_of_staff() -> Input {
    let of_numbers =
        || WorkOrderKind::OF_SUBSCRIBERS.into_iter().chain([WorkOrderKind::RiskCase]).map(|kind| kind.name());
    let of_merchants = WorkOrderKind::Merchant.name();
    let kinds = Options::of::<values::WorkOrderKind>()
        .only(move |_, kind| kind == of_merchants || of_numbers().any(|offered| offered == kind));
    let number =
        phone("msisdn", "手机号码", "Phone number").optional().hint("内部工单不填。", "None for an internal one.");
    let topic = choice("topic", "事项", "Topic", Options::of::<MerchantTopic>());
    choice("kind", "类型", "Kind", kinds).when(of_numbers(), [number]).when([of_merchants], [merchant("sp"), topic])
}

fn render_form(request: &PageRequest, list: &str, problem: Option<&ApiProblem>) -> Response {
    if !request.can(Permission::WorkOrderOpen) {
        return request.not_found();
    }
    let lang = request.lang;
    let path = format!("{list}/new");
    let mut page = PageBuilder::new(request, lang.t("新建工单", "New work order"), &path);
    let mut form = Form::post(&path);
    if request.own_sp().is_none() {
        page.hint(lang.t(
            "客户可以看到工单内容，风险事件除外。新建工单不会改动账户：挂失、重置密码请在用户页面办理，争议请在订单页面发起。",
            "The customer sees the text, except that of a risk case. A work order changes no account: report a loss or \
             reset a password on the subscriber's page, and open a dispute on the order's.",
        ));
        // Most work orders are questions, and the number's field appears only with a kind.
        let given = ["kind", "msisdn", "sp", "topic"].map(|name| match (name, entered(request, name)) {
            ("kind", "") => (name.to_owned(), WorkOrderKind::Question.name().to_owned()),
            (_, text) => (name.to_owned(), text.to_owned()),
        });
        form = form.field(kind_of_staff().field(request, &given.into_iter().collect()));
    } else {
        let kinds =
            WorkOrderKind::OF_MERCHANTS.map(|kind| (kind.name(), values::WorkOrderKind::from(kind).label(lang)));
        let topic = Field::select("topic", lang.t("事项", "Topic"), MerchantTopic::options(lang));
        form = form
            .field(Field::select("kind", lang.t("类型", "Kind"), kinds).value(entered(request, "kind")))
            .field(topic.value(entered(request, "topic")));
    }
    let order = Field::text("order", lang.t("订单号（选填）", "Order ID (optional)"));
    let form = form.field(order.value(entered(request, "order")));
    let text = Field::text_area("text", lang.t("问题描述", "Description")).value(request.form.get("text"));
    page.form(form.field(text.required()).vertical().button(lang.t("提交", "Submit")));
    page.render(problem)
}
