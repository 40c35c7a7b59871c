//! The service agreement (服务协议): its public versions, and a subscriber's acceptance of a new one.

use askama::Template;
use axum::http::StatusCode;
use mpss_api::ApiProblem;
use mpss_client::compliance::disclosures::{
    self, DisclosureText, ServiceAgreementAcceptance, ServiceAgreementConsent, ServiceAgreementResponse,
};
use mpss_pages::lang::Lang;
use mpss_pages::layout::Layout;
use mpss_pages::request::{PageRequest, PageResult, next_query};
use mpss_values::{AgreementStatus, Day};

#[derive(Template)]
#[template(path = "portal/subscriber/agreement.html")]
struct AgreementPage {
    p: Layout,
    shown: Option<Version>,
    /// The page that follows the acceptance; `None` if the version is only being read.
    next: Option<String>,
    acceptances: Vec<ServiceAgreementAcceptance>,
}

/// A version in the language of the page.
struct Version {
    number: u16,
    sha256: String,
    status: &'static str,
    effective_on: Option<Day>,
    changes: String,
    paragraphs: Vec<String>,
}

impl Version {
    fn new(lang: Lang, row: ServiceAgreementResponse) -> Self {
        let text = row.text.unwrap_or_default();
        Self {
            number: row.version,
            sha256: row.sha256,
            status: status_name(lang, row.status),
            effective_on: row.effective_on,
            changes: in_language(lang, &row.changes).to_owned(),
            paragraphs: in_language(lang, &text).lines().map(str::to_owned).collect(),
        }
    }
}

pub(super) fn in_language(lang: Lang, text: &DisclosureText) -> &str {
    lang.t(text.zh.as_str(), text.en.as_str())
}

pub(super) fn status_name(lang: Lang, status: AgreementStatus) -> &'static str {
    match status {
        AgreementStatus::Announced => lang.t("即将生效", "Announced"),
        AgreementStatus::Active => lang.t("现行", "Active"),
        AgreementStatus::Superseded => lang.t("已被替代", "Superseded"),
        _ => lang.t("已撤回", "Withdrawn"),
    }
}

/// Returns the URL of the version that the opening of an account accepts.
pub(super) fn active_url(request: &PageRequest) -> String {
    let version = request.policies(|policies| policies.agreement_version());
    format!("/about/agreements/{version}")
}

/// Returns `true` if the signed-in subscriber has a version to accept.
pub(super) fn is_due(request: &PageRequest) -> bool {
    request.read_own(|state, own| state.agreement_to_accept(own).map(drop)).is_some()
}

/// Returns the URL that leads to the page `next`, by way of the acceptance if one is due.
pub(super) fn before(request: &PageRequest, next: &str) -> String {
    if is_due(request) { format!("/agreement?{}", next_query(next)) } else { next.to_owned() }
}

fn title(request: &PageRequest) -> &'static str {
    request.t("服务协议", "Service agreement")
}

/// Shows a version to any visitor.
pub(super) async fn show_version(request: PageRequest) -> PageResult {
    let Ok(number) = request.id().parse::<u16>() else { return Ok(request.not_found()) };
    let row = request.or_error_page(request.api().call(disclosures::agreement(number)).await)?;
    let p = request.layout(title(&request), &format!("/about/agreements/{number}"));
    let page = AgreementPage { p, shown: Some(Version::new(request.lang, row)), next: None, acceptances: Vec::new() };
    Ok(request.render(StatusCode::OK, &page))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&request, None).await
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    let number = request.require_subscriber()?.to_string();
    let standing = request.or_error_page(request.api().call(disclosures::standing(&number)).await)?;
    let (p, status) = request.layout_with_error(title(request), "/agreement", problem);
    let shown = standing.to_accept.map(|row| Version::new(request.lang, row));
    let next = Some(request.next_page().unwrap_or("/").to_owned());
    Ok(request.render(status, &AgreementPage { p, shown, next, acceptances: standing.acceptances }))
}

pub(super) async fn accept(request: PageRequest) -> PageResult {
    let (form, number) = (&request.form, request.require_subscriber()?.to_string());
    let Ok(version) = form.get("version").parse() else { return Ok(request.not_found()) };
    let consent = ServiceAgreementConsent { version, sha256: form.get("sha256").to_owned() };
    let done = async {
        request.api().call(disclosures::accept(&number, &consent).with_key(request.idempotency_key(&number)?)).await
    };
    match done.await {
        Ok(_) => Ok(request.redirect(request.next_page().unwrap_or("/"))),
        Err(problem) => render(&request, Some(&problem)).await,
    }
}
