//! A forgotten or locked payment password.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::support::recovery::{self, SetPasswordByCodeRequest, UnlockByCodeRequest};
use mpss_client::{Request, Secret};
use mpss_http::validation::field;
use mpss_pages::layout::{FormError, Layout};
use mpss_pages::request::PageRequest;

const FORGOT: &str = "/forgot-password";
const RESET: &str = "/reset-password";

/// A page that must not depend on the number's accounts.
#[derive(Template)]
#[template(path = "portal/subscriber/reset_password.html")]
struct ResetPage {
    p: Layout,
    msisdn: String,
    asks_for_code: bool,
    is_sent: bool,
    is_done: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Step {
    Request,
    Enter,
    /// Like `Enter`, after this page has had an SMS sent.
    Sent,
    Done,
}

fn layout(request: &PageRequest, path: &str, problem: Option<&ApiProblem>) -> (Layout, StatusCode) {
    request.layout_with_error(request.t("忘记密码", "Forgot password"), path, problem)
}

fn render(request: &PageRequest, step: Step, (p, status): (Layout, StatusCode)) -> Response {
    let asks_for_code = step != Step::Request;
    let is_sent = step == Step::Sent;
    let is_done = step == Step::Done;
    request.render(status, &ResetPage { p, msisdn: request.form.number("msisdn"), asks_for_code, is_sent, is_done })
}

/// Sends a request about `msisdn`, with the idempotency key of the form.
async fn send(request: &PageRequest, msisdn: &str, call: Request) -> Result<(), ApiProblem> {
    field::msisdn("msisdn", msisdn)?;
    request.api().call(call.with_key(request.idempotency_key(msisdn)?)).await.map(drop)
}

pub(super) async fn show_forgot(request: PageRequest) -> Response {
    render(&request, Step::Request, layout(&request, FORGOT, None))
}

pub(super) async fn request_code(request: PageRequest) -> Response {
    let number = request.form.number("msisdn");
    match send(&request, &number, recovery::request_reset_code(&number)).await {
        Ok(()) => render(&request, Step::Sent, layout(&request, RESET, None)),
        Err(problem) => render(&request, Step::Request, layout(&request, FORGOT, Some(&problem))),
    }
}

pub(super) async fn show_reset(request: PageRequest) -> Response {
    render(&request, Step::Enter, layout(&request, RESET, None))
}

pub(super) async fn use_code(request: PageRequest) -> Response {
    let (form, number) = (&request.form, request.form.number("msisdn"));
    let sms_code = Secret::from(form.get("sms_code"));
    let id_document_end = form.non_empty("id_document_end").map(Secret::from);
    let call = if form.get("only") == "unlock" {
        recovery::unlock_by_code(&number, &UnlockByCodeRequest { sms_code, id_document_end })
    } else if form.get("new_payment_password") == form.get("again") {
        let new_payment_password = form.get("new_payment_password").into();
        recovery::set_password_by_code(
            &number,
            &SetPasswordByCodeRequest { sms_code, id_document_end, new_payment_password },
        )
    } else {
        let text = request.t("两次输入的新密码不一致。", "The passwords don't match.");
        let error = Some(FormError::new("again", text, "passwords_differ"));
        let p = Layout { error, ..layout(&request, RESET, None).0 };
        return render(&request, Step::Enter, (p, StatusCode::UNPROCESSABLE_ENTITY));
    };
    let problem = send(&request, &number, call).await.err();
    let step = if problem.is_none() { Step::Done } else { Step::Enter };
    render(&request, step, layout(&request, RESET, problem.as_ref()))
}
