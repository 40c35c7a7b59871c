//! The words and the requests that the dispute pages of staff, merchants and subscribers share.

use futures::future::BoxFuture;
use mpss_api::ApiProblem;
use mpss_client::support::disputes::{self, DisputeResponse, OpenDisputeRequest};
use mpss_http::ErrorCode;

use crate::lang::Lang;
use crate::layout::china_time;
use crate::request::{PageRequest, PageResult};
use crate::upload::Upload;

/// The grounds on which a buyer can open a dispute.
pub const REASONS: [&str; 5] = ["not_delivered", "not_as_described", "duplicate", "unauthorized", "other"];

/// Grounds, statuses, outcomes, events and parties, in Chinese and English.
const WORDS: &[(&str, &str, &str)] = &[
    ("not_delivered", "未收到商品或服务", "Not received"),
    ("not_as_described", "无法使用或与描述不符", "Faulty or not as described"),
    ("duplicate", "重复扣款", "Paid twice"),
    ("unauthorized", "非本人交易", "Not authorized"),
    ("other", "其他", "Other"),
    ("chargeback", "银行退单", "Chargeback"),
    ("awaiting_merchant", "待商户答复", "Awaiting the merchant"),
    ("unanswered", "商户未按期答复", "Not answered in time"),
    ("under_review", "审核中", "Under review"),
    ("decided", "已裁定", "Decided"),
    ("appealed", "已申诉", "Appealed"),
    ("closed", "已办结", "Closed"),
    ("accepted", "商户已接受", "Accepted by the merchant"),
    ("withdrawn", "已撤回", "Withdrawn"),
    ("returned", "款项已另行退回", "Money already returned"),
    ("not_refundable", "已无法退款", "No longer refundable"),
    ("chargeback_resolved", "退单已另行处理", "Chargeback resolved"),
    ("opened", "发起争议", "Opened"),
    ("answered", "商户答复", "Contested"),
    ("commented", "补充说明", "Statement added"),
    ("refund_failed", "退款未成功", "Refund failed"),
    ("customer", "用户", "Buyer"),
    ("merchant", "商户", "Merchant"),
];

/// Returns the label of a value in a dispute.
pub fn word(lang: Lang, value: &str) -> &'static str {
    WORDS.iter().find(|(known, ..)| *known == value).map_or(lang.t("其他", "Other"), |(_, zh, en)| lang.t(*zh, *en))
}

/// Returns the label of a dispute's status or, if it tells more, of its outcome.
pub fn state_of(lang: Lang, row: &DisputeResponse) -> &'static str {
    word(
        lang,
        row.outcome.as_deref().filter(|outcome| !matches!(*outcome, "decided" | "unanswered")).unwrap_or(&row.status),
    )
}

/// Says what happens next, and by when; `None` for a closed dispute.
pub fn next_step(lang: Lang, row: &DisputeResponse) -> Option<String> {
    let due = china_time(row.due.as_deref()?, 16);
    Some(match row.status.as_str() {
        "awaiting_merchant" => lang.t(
            format!("商户须在 {due} 前答复，否则由商户承担争议金额。"),
            format!("Unless the merchant answers before {due}, it bears the amount."),
        ),
        "unanswered" => lang.t(
            format!("争议金额由商户承担。商户在 {due} 前仍可答复；已退款项不会向用户扣回。"),
            format!("The merchant bears the amount, but can still answer before {due}. The buyer keeps any refund."),
        ),
        "decided" => lang.t(
            format!("未获支持的一方可在 {due} 前申诉一次。"),
            format!("A party that has lost can appeal once, before {due}."),
        ),
        _ => lang.t(format!("客服将在 {due} 前作出裁定。"), format!("Customer service will decide before {due}.")),
    })
}

/// Returns the idempotency key of `action`. The forms of one page share their request id.
pub fn key(request: &PageRequest, action: &str) -> Result<String, ApiProblem> {
    let subscriber = request.subscriber().map(|msisdn| msisdn.to_string()).unwrap_or_default();
    request.idempotency_key(&format!("{} {action}", request.staff_name().unwrap_or(&subscriber)))
}

/// Opens a dispute with the submitted form, and returns its id.
pub fn open<'a>(request: &'a PageRequest, order: &'a str) -> BoxFuture<'a, Result<String, ApiProblem>> {
    Box::pin(async move {
        let (reason, text) = (request.form.get("reason").to_owned(), request.form.get("text").to_owned());
        let body = OpenDisputeRequest { reason, text, amount: Some(request.form.get("amount").to_owned()) };
        let call = disputes::open_dispute(order, &body).with_key(key(request, "open")?);
        Ok(request.api().call(call).await?.dispute_id)
    })
}

/// Sends the action of the submitted form.
pub fn send_entry(request: &PageRequest) -> BoxFuture<'_, Result<(), ApiProblem>> {
    Box::pin(async move {
        let action = request.form.get("action");
        let call =
            disputes::add_entry(request.id(), action, request.form.non_empty("text")).with_key(key(request, action)?);
        request.api().call(call).await.map(drop)
    })
}

/// Attaches the uploaded file.
pub fn attach(request: &PageRequest, file: Option<Upload>) -> BoxFuture<'_, Result<(), ApiProblem>> {
    Box::pin(async move {
        let file = file.ok_or(ErrorCode::BodyIncomplete)?;
        let call = disputes::attach(request.id(), file.file_name()).with_key(key(request, "attach")?);
        request.api().upload(call, file.into_body()).await.map(drop)
    })
}

/// Returns the file whose `number` is in the query.
pub fn download(request: &PageRequest) -> BoxFuture<'_, PageResult> {
    Box::pin(async move {
        let file = request.api().download(disputes::attachment(request.id(), request.query.get("number"))).await;
        Ok(request.with_cookies(request.or_error_page(file)?))
    })
}
