//! Disputes, as staff and the users of a merchant see them. The API says what each user may do.

use mpss_api::ApiProblem;
use mpss_client::support::disputes::{self, DisputeDecisionRequest, DisputeResponse};
use mpss_domain::staff::Permission;
use mpss_http::ErrorCode;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tab, Table, Tone};
use mpss_pages::disputes::{attach, next_step, open, send_entry, state_of};
use mpss_pages::labelled::{Labelled, Selectable};
use mpss_pages::page::Page;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::{DIFFERENCES, DISPUTES, ORDERS, SP_DISPUTES, WORK_ORDERS};
use mpss_values::{DisputeActionKind, DisputeEvent, DisputeGround, DisputeStatus};

pub(super) fn pages() -> Vec<Page> {
    vec![
        Page::at(DISPUTES).get(list),
        Page::at("/service/disputes/new").get(new).post(create),
        Page::at("/service/disputes/{id}").get(show).post(show),
        Page::at("/service/disputes/{id}/entries").post(add_entry),
        Page::at("/service/disputes/{id}/decision").post(decide),
        Page::at("/service/disputes/{id}/upload").upload(upload),
        Page::at("/service/disputes/{id}/file").get(file),
        Page::for_merchants(SP_DISPUTES).get(list),
        Page::for_merchants("/sp/disputes/{id}").get(show),
        Page::for_merchants("/sp/disputes/{id}/entries").post(add_entry),
        Page::for_merchants("/sp/disputes/{id}/upload").upload(upload),
        Page::for_merchants("/sp/disputes/{id}/file").get(file),
    ]
}

/// Returns the path of the list that the request belongs to, if the user may see it.
fn base(request: &PageRequest) -> Result<&'static str, ErrorPage> {
    if request.is_for_merchants {
        request.require_merchant().map(|_| SP_DISPUTES)
    } else {
        request.require_staff(Permission::DisputeRead).map(|()| DISPUTES)
    }
}

fn badge(request: &PageRequest, row: &DisputeResponse) -> Cell {
    let tone = match row.status {
        _ if row.is_overdue => Tone::Bad,
        DisputeStatus::Closed => Tone::Plain,
        _ => Tone::Warn,
    };
    Cell::badge(state_of(request.lang, row), tone)
}

fn due(request: &PageRequest, row: &DisputeResponse) -> Cell {
    let cell = row.due.map(Cell::time).unwrap_or_default();
    if row.is_overdue { cell.caption(request.t("已超期", "Overdue")) } else { cell }
}

fn table(request: &PageRequest, base: &str, rows: &[DisputeResponse]) -> Table {
    let headings =
        request.t(["争议", "商品", "金额", "状态", "期限"], ["Dispute", "Product", "Amount", "Status", "Due"]);
    Table::new(headings).with_rows(rows.iter().map(|row| {
        [
            Cell::text(row.reason.label(request.lang))
                .link(request.record_link(base, &row.dispute_id))
                .caption(&row.dispute_id),
            Cell::text(&row.title).caption(&row.sp_name),
            Cell::yuan(row.amount),
            badge(request, row),
            due(request, row),
        ]
    }))
}

async fn list(request: PageRequest) -> PageResult {
    let (base, view) = (base(&request)?, request.query.non_empty("view").unwrap_or("open"));
    let mut filters = vec![("view", view), ("everywhere", "true")];
    filters.extend(request.query.non_empty("cursor").map(|cursor| ("cursor", cursor)));
    let found = request.or_error_page(request.api().call(disputes::disputes(&filters)).await)?;
    let mut page = PageBuilder::named(&request, base);
    let views = [
        ("open", request.t("未办结", "Open")),
        ("to_decide", request.t("待裁定", "To be decided")),
        ("overdue", request.t("已超期", "Overdue")),
        ("all", request.t("全部", "All")),
    ];
    let tabs = views.map(|(name, label)| Tab {
        label,
        count: None,
        link: format!("{base}?view={name}"),
        is_current: name == view,
    });
    page.tabs(tabs.into());
    page.missing_provinces(&found.missing_provinces);
    page.table_or(table(&request, base, &found.disputes), request.t("没有争议。", "There are no disputes."));
    page.next_page(found.next_cursor.as_deref());
    Ok(page.render(None))
}

/// Adds the disputes about an order to its page, and for customer service a link that opens one.
pub async fn order_section(request: &PageRequest, page: &mut PageBuilder<'_>, order: &str) {
    if !request.can(Permission::DisputeRead) {
        return;
    }
    let Ok(found) = request.api().call(disputes::disputes_of_order(order)).await else {
        return page.hint(request.t("暂时无法查询该订单的争议。", "The order's disputes cannot be read at present."));
    };
    let base = if request.own_sp().is_some() { SP_DISPUTES } else { DISPUTES };
    page.section(request.t("争议", "Disputes"), table(request, base, &found.disputes));
    if found.disputable.is_some() && request.can(Permission::DisputeOpen) {
        let target = request.link("/service/disputes/new", &[("order", order)]);
        page.links(vec![Cell::text(request.t("代用户发起争议", "Open a dispute for the buyer")).link(target)]);
    }
}

async fn new(request: PageRequest) -> PageResult {
    opening_page(&request, None).await
}

async fn create(request: PageRequest) -> PageResult {
    request.require_staff(Permission::DisputeOpen)?;
    match open(&request, request.query.get("order")).await {
        Ok(id) => Ok(request.redirect(&request.record_link(DISPUTES, &id))),
        Err(problem) => opening_page(&request, Some(&problem)).await,
    }
}

async fn opening_page(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_staff(Permission::DisputeOpen)?;
    let (order, lang) = (request.query.non_empty("order").ok_or_else(|| request.not_found())?, request.lang);
    let found = request.or_error_page(request.api().call(disputes::disputes_of_order(order)).await)?;
    let mut page = PageBuilder::new(request, lang.t("发起争议", "Open a dispute"), &request.path);
    page.facts(vec![(lang.t("订单", "Order"), Cell::text(order).link(request.record_link(ORDERS, order)))]);
    if let Some(obstacle) = &found.obstacle {
        page.note(lang.t(&obstacle.zh, &obstacle.en));
    }
    if let Some(most) = found.disputable {
        let reasons = DisputeGround::options(lang);
        let amount = request.form.non_empty("amount").map_or_else(|| most.to_string(), str::to_owned);
        let form = Form::post(request.link(&request.path, &[]))
            .field(Field::select("reason", lang.t("争议原因", "Ground"), reasons).value(request.form.get("reason")))
            .field(Field::amount("amount", lang.t("金额（元）", "Amount (yuan)")).value(amount))
            .field(text_field(
                request,
                lang.t("用户陈述（商户可见）", "The buyer's statement, which the merchant sees"),
            ));
        page.form(form.vertical().button(lang.t("发起争议", "Open the dispute")));
    }
    Ok(page.render(problem))
}

fn text_field(request: &PageRequest, label: &'static str) -> Field {
    Field::text_area("text", label).value(request.form.get("text")).required()
}

async fn show(request: PageRequest) -> PageResult {
    dispute_page(&request, None).await
}

async fn dispute_page(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    let (base, lang) = (base(request)?, request.lang);
    let row = request.or_error_page(request.api_for_display().call(disputes::dispute(request.id())).await)?;
    let (path, is_staff) = (format!("{base}/{}", row.dispute_id), base == DISPUTES);
    let title = format!("{}{}", lang.t("争议：", "Dispute: "), row.reason.label(lang));
    let mut page = PageBuilder::new(request, &title, &path);
    if request.query.get("pending") == "true" {
        page.status(
            lang.t("裁定已提交复核，复核通过后生效。", "The decision takes effect when a checker approves it.")
                .to_owned(),
        );
    }
    page.figures(vec![
        (lang.t("状态", "Status"), badge(request, &row)),
        (lang.t("争议金额", "Claimed"), Cell::yuan(row.amount)),
        (lang.t("商户承担", "Borne by the merchant"), Cell::yuan(row.awarded)),
        (lang.t("已退款", "Refunded"), Cell::yuan(row.refunded)),
    ]);
    if let Some(next) = next_step(lang, &row) {
        page.note(&next);
    }
    let orders = if is_staff { ORDERS } else { "/sp/orders" };
    let is_local = row.home_province == request.portal.province().into();
    let record = |id: Option<&str>, list: &str, is_readable: bool| {
        Cell::maybe(id).link_if(id.filter(|_| is_readable).map(|id| format!("{list}/{id}")))
    };
    let order_link =
        (!is_staff || request.can(Permission::OrderRead)).then(|| request.record_link(orders, &row.order_id));
    page.facts(vec![
        (lang.t("争议编号", "Dispute ID"), Cell::text(&row.dispute_id)),
        (lang.t("订单", "Order"), Cell::text(&row.order_id).link_if(order_link)),
        (lang.t("商品", "Product"), Cell::text(&row.title).caption(&row.sp_name)),
        (lang.t("用户", "Buyer"), Cell::text(&row.msisdn).caption(request.province_name(&row.home_province))),
        (lang.t("期限", "Due"), due(request, &row)),
        (
            lang.t("平台补付商户（须财务复核）", "Repayment, subject to approval"),
            row.compensated.map(Cell::yuan).unwrap_or_default(),
        ),
        (
            lang.t("工单", "Work order"),
            record(row.work_order_id.as_deref(), WORK_ORDERS, request.can(Permission::WorkOrderRead)),
        ),
        (
            lang.t("差错", "Difference"),
            record(row.difference_id.as_deref(), DIFFERENCES, is_local && request.can(Permission::AccountingRead)),
        ),
        (lang.t("调账", "Adjustment"), Cell::maybe(row.adjustment_id.as_ref())),
    ]);
    if is_staff {
        page.unmask_form();
    }
    add_history(&mut page, &row, &path);
    add_forms(&mut page, &row, &path);
    Ok(page.render(problem))
}

fn add_history(page: &mut PageBuilder<'_>, row: &DisputeResponse, path: &str) {
    let lang = page.request.lang;
    let entries = row.history.iter().map(|entry| {
        let shows_amount =
            matches!(entry.event, DisputeEvent::Decided | DisputeEvent::Unanswered | DisputeEvent::Closed);
        let party = Cell::text(entry.party.map_or(lang.t("平台", "Platform"), |party| party.label(lang)));
        [
            Cell::time(entry.at),
            Cell::text(entry.event.label(lang)),
            party.caption(entry.by.as_deref().unwrap_or_default()),
            if shows_amount { Cell::yuan(entry.awarded) } else { Cell::default() },
            Cell::text(&entry.text),
        ]
    });
    let headings = lang.t(["时间", "事件", "操作方", "商户承担", "内容"], ["Time", "Event", "By", "Awarded", "Text"]);
    page.section(lang.t("处理经过", "History"), Table::new(headings).with_rows(entries));
    let files = row.evidence.iter().map(|evidence| {
        let file = Cell::text(&evidence.file.name).link(format!("{path}/file?number={}", evidence.number));
        [file, Cell::text(evidence.party.label(lang)), Cell::time(evidence.at)]
    });
    let headings = lang.t(["文件", "提交方", "时间"], ["File", "By", "Time"]);
    page.section(lang.t("证据", "Evidence"), Table::new(headings).with_rows(files));
}

fn add_forms(page: &mut PageBuilder<'_>, row: &DisputeResponse, path: &str) {
    let (request, lang) = (page.request, page.request.lang);
    let may = |action: DisputeActionKind| row.actions.contains(&action);
    let entry = |action: &str| Form::post(format!("{path}/entries")).hidden("action", [action]);
    if may(DisputeActionKind::Decide) {
        page.heading(lang.t("裁定", "Decide"));
        let label =
            lang.t("商户承担的金额（元，含已退款；0 为驳回）", "Borne by the merchant (yuan, with refunds; 0 rejects)");
        let form = Form::post(format!("{path}/decision"))
            .hidden("version", [row.version])
            .field(Field::amount("amount", label).value(request.form.get("amount")))
            .field(text_field(request, lang.t("理由（双方可见）", "Reason, which both parties see")));
        page.form(form.vertical().button(lang.t("作出裁定", "Decide")));
    }
    // The first possible statement is the one that matters most.
    let statements: [(DisputeActionKind, &str); _] = [
        (DisputeActionKind::Answer, lang.t("答复并提请审核", "Contest the claim")),
        (DisputeActionKind::Appeal, lang.t("申诉", "Appeal")),
        (DisputeActionKind::Comment, lang.t("补充说明", "Add a statement")),
    ];
    if let Some((action, label)) = statements.into_iter().find(|(action, _)| may(*action)) {
        page.heading(label);
        let field = match request.own_sp() {
            Some(_) => lang.t("商户陈述（用户可见）", "Your statement, which the buyer sees"),
            None => lang.t("用户陈述（商户可见）", "The buyer's statement, which the merchant sees"),
        };
        page.form(entry(action.name()).field(text_field(request, field)).vertical().button(label));
    }
    if may(DisputeActionKind::Attach) {
        let file =
            Field::file(lang.t("证据文件（双方可见，不超过 5 MB）", "Evidence, which both parties see (up to 5 MB)"));
        page.form(Form::post(format!("{path}/upload")).field(file).quiet(lang.t("上传", "Upload")));
    }
    if may(DisputeActionKind::Accept) {
        let consequence = lang.t(
            "争议金额将从结算款中扣除，且不能申诉。",
            "The amount is deducted from your settlement, without appeal.",
        );
        page.form(entry("accept").confirm(lang.t("接受争议", "Accept the claim"), consequence));
    }
    if may(DisputeActionKind::Withdraw) {
        let consequence = lang.t("争议将办结，不予退款。", "The dispute is closed without a refund.");
        page.form(entry("withdraw").confirm(lang.t("代用户撤回", "Withdraw for the buyer"), consequence));
    }
}

/// Returns to the dispute after a change, or shows it with the error.
async fn finish(request: &PageRequest, result: Result<(), ApiProblem>) -> PageResult {
    let base = base(request)?;
    match result {
        Ok(()) => Ok(request.redirect(&request.record_link(base, request.id()))),
        Err(problem) if problem.code == ErrorCode::AwaitsApproval.code() => {
            Ok(request.redirect(&format!("{base}/{}?pending=true", request.id())))
        }
        Err(problem) => dispute_page(request, Some(&problem)).await,
    }
}

async fn add_entry(request: PageRequest) -> PageResult {
    base(&request)?;
    let result = send_entry(&request).await;
    finish(&request, result).await
}

async fn upload(mut request: PageRequest) -> PageResult {
    base(&request)?;
    let file = request.upload.take();
    let result = attach(&request, file).await;
    finish(&request, result).await
}

async fn decide(request: PageRequest) -> PageResult {
    request.require_staff(Permission::DisputeDecide)?;
    let body = DisputeDecisionRequest {
        version: request.form.get("version").parse().unwrap_or_default(),
        amount: request.form.get("amount").into(),
        text: request.form.get("text").to_owned(),
    };
    let key = request.or_error_page(mpss_pages::disputes::key(&request, "decision"))?;
    let result = request.api().call(disputes::decide(request.id(), &body).with_key(key)).await.map(drop);
    finish(&request, result).await
}

async fn file(request: PageRequest) -> PageResult {
    base(&request)?;
    mpss_pages::disputes::download(&request).await
}
