//! Account opening (开户). A visitor proves possession of the phone with a code that is sent by SMS, and is then signed
//! in. A signed-in subscriber needs only the password.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::{OpenAccountRequest, endpoints};
use mpss_domain::Msisdn;
use mpss_domain::accounts::Language;
use mpss_pages::layout::{FormError, Layout};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::session::Identity;
use mpss_values::{AccountKind, AccountStatus};

use super::{accounts, agreement};

/// Account kinds opened on this page. Bank accounts are opened by binding a card.
const KINDS: [AccountKind; 2] = [AccountKind::StoredValue, AccountKind::Communication];

#[derive(Template)]
#[template(path = "portal/subscriber/open.html")]
struct OpenAccountPage {
    p: Layout,
    /// Account kinds that the subscriber does not have yet.
    kinds: Vec<AccountKind>,
    has_card: bool,
    agreement_url: String,
}

/// The page for a visitor, which must not depend on the number's accounts.
#[derive(Template)]
#[template(path = "portal/subscriber/open_by_code.html")]
struct OpenByCodePage {
    p: Layout,
    msisdn: String,
    /// True if the page asks for the code, and false if it asks for the number.
    is_code_sent: bool,
    kinds: Vec<AccountKind>,
    /// The chosen account kind.
    chosen: String,
    /// The SMS service number.
    service: String,
    agreement_url: String,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    match request.subscriber() {
        Some(msisdn) => render(&request, msisdn, None).await,
        None => Ok(render_for_visitor(&request, false, None)),
    }
}

fn title(request: &PageRequest) -> &'static str {
    request.t("开通账户", "Open an account")
}

async fn render(request: &PageRequest, msisdn: Msisdn, problem: Option<&ApiProblem>) -> PageResult {
    let accounts = request.or_error_page(accounts::accounts_of(request, msisdn).await)?;
    let has = |kind: AccountKind| {
        accounts.iter().any(|account| account.kind == kind && account.status != AccountStatus::Closed)
    };
    let kinds = KINDS.into_iter().filter(|kind| !has(*kind)).collect();
    let (p, status) = request.layout_with_error(title(request), "/open", problem);
    let agreement_url = agreement::active_url(request);
    Ok(request.render(status, &OpenAccountPage { p, kinds, has_card: has(AccountKind::Bank), agreement_url }))
}

fn visitor_page(request: &PageRequest, p: Layout, is_code_sent: bool) -> OpenByCodePage {
    OpenByCodePage {
        p,
        msisdn: request.form.number("msisdn"),
        is_code_sent,
        kinds: KINDS.to_vec(),
        chosen: request.form.non_empty("kind").unwrap_or(KINDS[0].name()).to_owned(),
        service: request.portal.settings().smpp.source.clone(),
        agreement_url: agreement::active_url(request),
    }
}

fn render_for_visitor(request: &PageRequest, is_code_sent: bool, problem: Option<&ApiProblem>) -> Response {
    let (p, status) = request.layout_with_error(title(request), "/open", problem);
    request.render(status, &visitor_page(request, p, is_code_sent))
}

fn opening<'a>(request: &'a PageRequest, number: &'a str) -> OpenAccountRequest<'a> {
    let mut body = OpenAccountRequest::new(number, request.form.get("kind"), request.form.get("payment_password"));
    body.language = Some(request.t("zh", "en").into());
    body
}

pub(super) async fn open(request: PageRequest) -> PageResult {
    let Some(msisdn) = request.subscriber() else {
        // A subscriber's form has no number. Its session has ended.
        if request.form.all("msisdn").is_empty() {
            return Err(request.not_signed_in());
        }
        if request.form.all("code").is_empty() {
            return Ok(send_code(&request).await);
        }
        return Ok(Box::pin(open_by_code(request)).await);
    };
    let number = msisdn.to_string();
    let done = async {
        let body = opening(&request, &number);
        request.api().call(endpoints::open_account(&body).with_key(request.idempotency_key(&number)?)).await
    };
    match done.await {
        Ok(_) => Ok(request.redirect("/accounts")),
        Err(problem) => render(&request, msisdn, Some(&problem)).await,
    }
}

async fn send_code(request: &PageRequest) -> Response {
    let (number, language) = (request.form.number("msisdn"), request.t(Language::Chinese, Language::English));
    let sent = async { request.api().send_opening_code(&request.idempotency_key(&number)?, &number, language).await };
    let problem = sent.await.err();
    render_for_visitor(request, problem.is_none(), problem.as_ref())
}

async fn open_by_code(mut request: PageRequest) -> Response {
    let number = request.form.number("msisdn");
    if request.form.get("payment_password") != request.form.get("again") {
        let text = request.t("两次输入的密码不一致。", "The passwords don't match.");
        let error = Some(FormError::new("again", text, "passwords_differ"));
        let p = Layout { error, ..request.layout(title(&request), "/open") };
        return request.render(StatusCode::UNPROCESSABLE_ENTITY, &visitor_page(&request, p, true));
    }
    let opened = async {
        let mut body = opening(&request, &number);
        body.sms_code = Some(request.form.get("code").into());
        request.api().open_account_by_code(&request.idempotency_key(&number)?, &body).await
    };
    if let Err(problem) = opened.await {
        return render_for_visitor(&request, true, Some(&problem));
    }
    let signed_in = request.api().sign_in(&number, request.form.get("payment_password")).await;
    // The account is open, so a failure must not lead back to its form.
    let Ok((msisdn, version)) = signed_in else { return request.redirect("/sign-in") };
    request.begin_session(Identity::Subscriber { msisdn: msisdn.number(), version });
    request.redirect(&agreement::before(&request, "/accounts"))
}
