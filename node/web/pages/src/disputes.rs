//! The words and the requests that the dispute pages of staff, merchants and subscribers share.

use futures::future::BoxFuture;
use mpss_api::ApiProblem;
use mpss_client::support::disputes::{self, DisputeResponse, OpenDisputeRequest};
use mpss_http::ErrorCode;
use mpss_values::{DisputeId, DisputeOutcome, DisputeStatus};

use crate::labelled::Labelled;
use crate::lang::Lang;
use crate::layout::china_time;
use crate::request::{PageRequest, PageResult};
use crate::upload::Upload;

/// Returns the label of a dispute's status or, if it tells more, of its outcome.
pub fn state_of(lang: Lang, row: &DisputeResponse) -> &'static str {
    let outcome =
        row.outcome.filter(|outcome| !matches!(outcome, DisputeOutcome::Decided | DisputeOutcome::Unanswered));
    outcome.map_or_else(|| row.status.label(lang), |outcome| outcome.label(lang))
}

/// Says what happens next, and by when; `None` for a closed dispute.
pub fn next_step(lang: Lang, row: &DisputeResponse) -> Option<String> {
    let due = china_time(row.due?, 16);
    Some(match row.status {
        DisputeStatus::AwaitingMerchant => lang.t(
            format!("商户须在 {due} 前答复，否则由商户承担争议金额。"),
            format!("Unless the merchant answers before {due}, it bears the amount."),
        ),
        DisputeStatus::Unanswered => lang.t(
            format!("争议金额由商户承担。商户在 {due} 前仍可答复；已退款项不会向用户扣回。"),
            format!("The merchant bears the amount, but can still answer before {due}. The buyer keeps any refund."),
        ),
        DisputeStatus::Decided => lang.t(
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
pub fn open<'a>(request: &'a PageRequest, order: &'a str) -> BoxFuture<'a, Result<DisputeId, ApiProblem>> {
    Box::pin(async move {
        let (reason, text) = (request.form.get("reason").to_owned(), request.form.get("text").to_owned());
        let body = OpenDisputeRequest { reason: reason.into(), text, amount: Some(request.form.get("amount").into()) };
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
