//! The parts of the work-order pages that staff, merchants and subscribers share: names, history and submitted forms.

use axum::body::Bytes;
use futures::future::BoxFuture;
use mpss_api::ApiProblem;
use mpss_client::support::work_orders as api;
use mpss_client::support::work_orders::{
    EscalateRequest, LinkRequest, OpenWorkOrderRequest, WorkOrderEntry, WorkOrderResponse,
};
use mpss_domain::staff::{Permission, Role};
use mpss_domain::{SpId, State};
use mpss_http::ErrorCode;
use mpss_values as values;
use mpss_values::{Audience, Timestamp, WorkOrderActionKind, WorkOrderAuthor, WorkOrderCustomer, WorkOrderId};

use crate::builder::{Cell, History, HistoryItem};
use crate::form::Fields;
use crate::labelled::Labelled;
use crate::lang::Lang;
use crate::layout::china_time;
use crate::request::{PageRequest, PageResult};
use crate::task::Options;
use crate::task::input::{Input, choice, merchant};

/// The form field that names one of [`WorkOrderResponse::actions`].
pub const OPERATION: &str = "operation";

/// The values of an enumeration of the API, each with its Chinese and English name.
pub struct Names(pub &'static [(&'static str, &'static str, &'static str)]);

impl Names {
    /// Returns the name of a value; empty if it has none.
    pub fn of(&self, lang: Lang, value: &str) -> &'static str {
        self.0.iter().find(|(known, ..)| *known == value).map_or("", |&(_, zh, en)| lang.t(zh, en))
    }

    /// Returns each value with its name.
    pub fn options(&self, lang: Lang) -> Vec<(&'static str, &'static str)> {
        self.0.iter().map(|&(value, zh, en)| (value, lang.t(zh, en))).collect()
    }
}

/// The ratings that a customer can give.
pub const RATINGS: Names = Names(&[
    ("", "暂不评价", "No rating"),
    ("5", "非常满意", "Very satisfied"),
    ("4", "满意", "Satisfied"),
    ("3", "一般", "Neutral"),
    ("2", "不满意", "Dissatisfied"),
    ("1", "非常不满意", "Very dissatisfied"),
]);

/// Returns the badge of a work order's status.
pub fn status(lang: Lang, row: &WorkOrderResponse) -> Cell {
    row.status.badge(lang)
}

/// Returns the start of a work order's text, which links to its page under `list`.
pub fn subject(lang: Lang, row: &WorkOrderResponse, list: &str) -> Cell {
    Cell::text(lang.t(&row.summary.zh, &row.summary.en)).link(format!("{list}/{}", row.work_order_id))
}

/// Returns `true` if the deadlines are running and concern the reader, unlike a merchant whom staff have only asked.
pub fn has_deadlines(request: &PageRequest, row: &WorkOrderResponse) -> bool {
    !matches!(row.status, values::WorkOrderStatus::Solved | values::WorkOrderStatus::Closed)
        && (request.own_sp().is_none() || row.customer == WorkOrderCustomer::Merchant)
}

/// Returns `true` if the reader of `row` may take `action` now.
pub fn allows(row: &WorkOrderResponse, action: WorkOrderActionKind) -> bool {
    row.actions.contains(&action)
}

/// Returns the facts that every reader sees: status, kind and the deadlines that are still running.
pub fn facts(request: &PageRequest, row: &WorkOrderResponse) -> Vec<(&'static str, Cell)> {
    let lang = request.lang;
    let time = |at: Option<Timestamp>| Cell::maybe(at.map(|at| china_time(at, 16)));
    let running = |due: Timestamp| Cell::maybe(has_deadlines(request, row).then(|| china_time(due, 16)));
    let reply_due = if row.replied_at.is_none() { running(row.reply_due) } else { Cell::default() };
    let mut facts = vec![
        (lang.t("状态", "Status"), status(lang, row)),
        (lang.t("工单号", "Work order ID"), Cell::text(&row.work_order_id)),
        (lang.t("类型", "Kind"), Cell::text(row.kind.label(lang))),
        (lang.t("事项", "Topic"), Cell::maybe(row.topic.as_ref().map(|topic| topic.label(lang)))),
        (lang.t("提交时间", "Opened"), time(Some(row.opened_at))),
        (lang.t("回电时限", "Call-back by"), time(row.call_back_due)),
        (lang.t("答复时限", "First reply by"), reply_due),
        (lang.t("处理时限", "Resolution by"), running(row.resolution_due)),
        (lang.t("异议期限", "Open to objection until"), time(row.closes_at)),
        (lang.t("评价", "Rating"), Cell::maybe(row.rating.map(|rating| RATINGS.of(lang, &rating.to_string())))),
    ];
    facts.retain(|(_, cell)| !cell.is_empty());
    facts
}

/// Returns the history of the work order whose page is at `path`.
pub fn history(lang: Lang, row: &WorkOrderResponse, path: &str) -> History {
    let is_staff = row.handling.is_some();
    let item = |entry: &WorkOrderEntry| {
        let author = match (entry.author, &entry.staff) {
            (WorkOrderAuthor::Staff, Some(name)) if is_staff => name.clone(),
            (WorkOrderAuthor::Staff, Some(number)) => format!("{} {number}", lang.t("客服", "Agent")),
            (WorkOrderAuthor::Staff, None) => lang.t("客服", "Customer service").to_owned(),
            (WorkOrderAuthor::Subscriber, _) if is_staff => lang.t("用户", "The subscriber").to_owned(),
            (WorkOrderAuthor::Merchant, _) if is_staff => lang.t("商户", "The merchant").to_owned(),
            (WorkOrderAuthor::Subscriber | WorkOrderAuthor::Merchant, _) => lang.t("您", "You").to_owned(),
            _ => lang.t("系统", "The system").to_owned(),
        };
        let mut paragraphs: Vec<String> = entry.text.iter().cloned().collect();
        paragraphs.extend(entry.system_text.as_ref().map(|text| lang.t(&text.zh, &text.en).clone()));
        if let Some(escalation) = &entry.escalation {
            let parts = [
                (lang.t("升级原因：", "Reason: "), escalation.reason.label(lang)),
                (lang.t("客户诉求：", "The customer wants: "), escalation.wanted.as_str()),
                (lang.t("已核实情况：", "Checked: "), escalation.checked.as_str()),
            ];
            let given = parts.into_iter().filter(|(_, text)| !text.is_empty());
            paragraphs.extend(given.map(|(label, text)| format!("{label}{text}")));
        }
        let readers = match entry.audience {
            Audience::Internal => lang.t("仅内部可见", "Internal"),
            Audience::Merchant if is_staff => lang.t("与商户往来", "With the merchant"),
            _ => "",
        };
        let file = entry.attachment.as_ref().map(|file| {
            (
                format!("{} ({} KB)", file.name, file.bytes.div_ceil(1_024)),
                format!("{path}/file?entry={}", entry.number),
            )
        });
        let event = match (row.kind, entry.kind) {
            (values::WorkOrderKind::RiskCase, values::WorkOrderEntryKind::Opened) => {
                lang.t("生成了风险事件", "opened the case")
            }
            (_, kind) => kind.label(lang),
        };
        let time = china_time(entry.at, 16);
        HistoryItem { author, event, time, readers, paragraphs, file }
    };
    History { items: row.entries.iter().map(item).collect() }
}

/// Returns the label of the file input.
pub fn file_label(lang: Lang) -> &'static str {
    lang.t("附件（图片、PDF 或文本，不超过 5 MB）", "Attachment (image, PDF or text; up to 5 MB)")
}

/// Returns the submitted value of a field, or else the one that the page's link suggests.
pub fn entered<'a>(request: &'a PageRequest, name: &str) -> &'a str {
    request.form.non_empty(name).unwrap_or_else(|| request.query.get(name))
}

/// Returns the id of the merchant that the input `name` of `form` names, if any. The id may be another province's.
///
/// # Errors
/// The text is neither an id nor the name of a merchant.
pub fn chosen_merchant(request: &PageRequest, form: &Fields, name: &str) -> Result<Option<String>, ApiProblem> {
    if let Ok(id) = form.get(name).parse::<SpId>() {
        return Ok(Some(id.to_string()));
    }
    let id = merchant(name).optional().read(request, form).map_err(|error| ApiProblem {
        detail: error.text.clone(),
        detail_zh: error.text,
        field: Some(name.to_owned()),
        ..ErrorCode::InvalidChoice.into()
    })?;
    Ok(id.as_str().map(str::to_owned))
}

/// Returns the input for a colleague who does the same work as the user.
pub fn assignee() -> Input {
    let colleagues = Options::new(|scope| {
        let team = |role: &Role| if *role == Role::Service2 { Role::Service1 } else { *role };
        let handlers = Permission::WorkOrderHandle.rule().makers;
        let own = scope.request.principal.iter().flat_map(|user| &user.roles);
        let teams: Vec<_> = own.filter(|role| handlers.contains(role) && **role != Role::Sp).map(team).collect();
        let read = |state: &State| {
            let users = state.staff_users().filter(|(_, user)| !user.suspended);
            let members = users.filter(|(_, user)| user.grant.roles.iter().any(|role| teams.contains(&team(role))));
            Some(members.map(|(name, _)| (name.to_string(), name.to_string())).collect())
        };
        scope.request.read_local(Permission::WorkOrderHandle, read).unwrap_or_default()
    });
    choice("assignee", "处理人", "Assignee", colleagues)
}

/// Opens the work order of the submitted form as `user`, and returns its id.
pub fn open<'a>(request: &'a PageRequest, user: &'a str) -> BoxFuture<'a, Result<WorkOrderId, ApiProblem>> {
    Box::pin(async move {
        let (form, field) = (&request.form, |name: &str| request.form.non_empty(name).map(str::to_owned));
        let body = OpenWorkOrderRequest {
            kind: form.get("kind").into(),
            text: form.get("text").to_owned(),
            msisdn: form.non_empty("msisdn").map(|_| form.number("msisdn")).map(Into::into),
            order_id: field("order").map(Into::into),
            sp_id: chosen_merchant(request, form, "sp")?.map(Into::into),
            topic: field("topic")
                .filter(|_| request.own_sp().is_some() || form.get("kind") == "merchant")
                .map(Into::into),
        };
        let call = api::open_work_order(&body).with_key(request.idempotency_key(user)?);
        Ok(request.api().call(call).await?.work_order_id)
    })
}

/// Applies the submitted form, which may carry a file, to the work order of the path as `user`.
pub fn submit<'a>(request: &'a mut PageRequest, user: &'a str) -> BoxFuture<'a, Result<(), ApiProblem>> {
    Box::pin(async move {
        let upload = request.upload.take();
        let (id, form) = (request.id(), &request.form);
        let operation = form.get(OPERATION);
        // The forms of a page share a request id.
        let key = request.idempotency_key(&format!("{user} {id} {operation}"))?;
        let (text, optional) =
            (|name: &str| form.get(name).to_owned(), |name: &str| form.non_empty(name).map(str::to_owned));
        let call = match operation {
            "attach" => {
                let file = upload.ok_or(ErrorCode::BodyIncomplete)?;
                let call = api::attach(id, file.file_name(), form.get("internal") == "true", Bytes::new());
                return request.api().upload(call.with_key(key), file.into_body()).await.map(drop);
            }
            "assign" => api::assign(id, form.non_empty("assignee")),
            "link" => api::link(
                id,
                &LinkRequest {
                    order_id: optional("order").map(Into::into),
                    sp_id: chosen_merchant(request, form, "sp")?.map(Into::into),
                },
            ),
            "escalate" => api::escalate(
                id,
                &EscalateRequest { reason: text("cause").into(), wanted: text("wanted"), checked: text("checked") },
            ),
            "pick_up" => api::pick_up(id),
            "close" => api::close(id, form.get("rating").parse().ok()),
            _ => api::add_entry(id, operation, form.get("text")),
        };
        request.api().call(call.with_key(key)).await.map(drop)
    })
}

/// Streams the attachment of the entry that the query names. The API's headers make it a download.
pub fn download(request: &PageRequest) -> BoxFuture<'_, PageResult> {
    Box::pin(async move {
        let number = request.query.get("entry").parse::<u32>().map_err(|_| request.not_found())?;
        let file = request.or_error_page(request.api().download(api::attachment(request.id(), number)).await)?;
        Ok(request.with_cookies(file))
    })
}
