//! Submission of the compliance officer's forms, and the requests that then await a checker.

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::Request;
use mpss_client::approvals::ApprovalResponse;
use mpss_domain::staff::Permission;
use mpss_http::ErrorCode;
use mpss_http::validation::text;
use mpss_pages::approval::{request_title, subject_names};
use mpss_pages::builder::{Cell, Field, PageBuilder, Tone};
use mpss_pages::notice;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::PENDING_APPROVALS;

/// The field with the reason for the checker, in a form whose API request has none.
const PURPOSE: &str = "purpose";

pub(crate) fn purpose_field(request: &PageRequest) -> Field {
    Field::text(PURPOSE, request.t("事由（供复核人参考）", "Reason, for the checker")).value(request.form.get(PURPOSE))
}

/// Returns the idempotency key of the submitted form. The forms of a page share a request id, but not their path.
pub(crate) fn key(request: &PageRequest) -> Result<String, ApiProblem> {
    request.idempotency_key(&format!("{} {}", request.staff_name().unwrap_or_default(), request.path))
}

/// Sends the change that the form requests, and redirects to `back` with the notice `done`, or with the notice that the
/// change awaits a checker.
pub(crate) async fn submit(
    request: &PageRequest,
    call: Request,
    back: &str,
    done: &str,
) -> Result<Response, ApiProblem> {
    let purpose = request.form.non_empty(PURPOSE).map(|purpose| text::text(PURPOSE, purpose, text::REASON_CHARS_MAX));
    let api = request.api_with_reason(purpose.transpose()?.unwrap_or_default());
    let notice = match api.call(call.with_key(key(request)?)).await {
        Ok(_) => done,
        Err(problem) if problem.code == ErrorCode::AwaitsApproval.code() => "awaits_approval",
        Err(problem) => return Err(problem),
    };
    Ok(request.redirect(&notice::link(back, notice)))
}

/// Returns the oldest pending requests that the user has made or may approve; none if they cannot be read.
pub(crate) async fn pending(request: &PageRequest) -> Vec<ApprovalResponse> {
    request.api().call(Request::<Vec<ApprovalResponse>>::at("GET", &["approvals"])).await.unwrap_or_default()
}

pub(crate) fn needs(approval: &ApprovalResponse, permission: Permission) -> bool {
    approval.permission == permission.rule().name
}

/// Adds a card with links to `approvals`, unless there are none.
pub(crate) fn add_pending(page: &mut PageBuilder<'_>, approvals: &[ApprovalResponse]) {
    let request = page.request;
    let lang = page.layout.lang;
    let item = |approval: &ApprovalResponse| {
        let mut title = subject_names(request, approval);
        title.insert(0, request_title(request, approval).to_owned());
        let state = match approval.refusal {
            None => Cell::badge(lang.t("待您复核", "Yours to approve"), Tone::Warn),
            Some(_) => Cell::badge(lang.t("待复核", "Awaits a checker"), Tone::Plain),
        };
        let caption = format!("{} · {}", approval.maker, approval.reason);
        let link = format!("{PENDING_APPROVALS}?id={}", approval.approval_id);
        (Cell::text(title.join(" · ")).link(link).caption(caption.trim_end_matches([' ', '·'])), state)
    };
    if !approvals.is_empty() {
        page.card("pending", |page| {
            page.heading(lang.t("待复核的申请", "Pending requests"));
            page.list(approvals.iter().map(item).collect());
        });
    }
}
