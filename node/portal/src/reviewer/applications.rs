//! Review of merchant applications and their documents.

use mpss_api::ApiProblem;
use mpss_client::{ApplicationResponse, endpoints};
use mpss_compliance::pages::merchants;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::labels::label;
use mpss_pages::request::{PageRequest, PageResult};

use super::submit;

/// Number of applications per page, oldest first.
const ROWS: &str = "50";

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&request, None).await
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_reviewer()?;
    let list = endpoints::sp_applications("in_review").query(&[("limit", ROWS)]);
    let found = request.api().call(list.optional_query("cursor", request.query.non_empty("cursor"))).await;
    let found = request.or_error_page(found)?;
    let applications = found.applications;
    let mut page = PageBuilder::new(request, request.t("商户申请", "Merchant applications"), "/review/applications");
    page.operation_buttons(&["request_sp_admission"], &[]);
    if applications.is_empty() {
        page.empty_state(request.t("暂无待审核的商户申请。", "No applications to review."));
    }
    for application in &applications {
        page.card(&application.application_id, |page| add_application(request, page, application));
    }
    page.next_page(found.next_cursor.as_deref());
    if !applications.is_empty() {
        let state = request.or_error_page(request.read(Permission::SpRead).await)?;
        let grades = merchants::grade_table(request.lang, &state);
        page.section(request.t("各风险等级的限额与建议条款", "Limits and proposed terms by risk grade"), grades);
    }
    Ok(page.render(problem))
}

fn add_application(request: &PageRequest, page: &mut PageBuilder<'_>, application: &ApplicationResponse) {
    let ApplicationResponse { application_id, contact_name, contact_phone, settlement_bank, .. } = application;
    let masked = format!("**** {}", application.settlement_account_last_four);
    let account = format!("{settlement_bank} {}", application.settlement_account.as_ref().unwrap_or(&masked));
    page.heading(&application.name);
    page.facts(vec![
        (request.t("联系人", "Contact"), Cell::text(format!("{contact_name} {contact_phone}"))),
        (request.t("结算账户", "Settlement account"), Cell::text(account)),
        (request.t("通知地址", "Webhook URL"), Cell::text(&application.webhook_url)),
        (request.t("录入人", "Entered by"), Cell::text(&application.entered_by)),
        (request.t("申请时间", "Submitted at"), Cell::time(application.at)),
        (request.t("申请编号", "Application ID"), Cell::text(application_id)),
    ]);
    merchants::add_profile(page, &application.profile);
    let mut documents = Table::new([
        request.t("资质证件", "Document"),
        request.t("证件号码", "Number"),
        request.t("有效期至", "Valid until"),
        request.t("文件", "File"),
    ]);
    for document in &application.documents {
        let kind = label(request.lang, &document.kind);
        documents.row([kind, &*document.number, &*document.valid_until, &*document.file].map(Cell::text));
    }
    page.table(documents);

    let action = format!("/review/applications/{application_id}/review");
    let grade = Field::select("risk_grade", request.t("风险等级", "Risk grade"), [("a", "A"), ("b", "B"), ("c", "C")]);
    page.button_row(|page| {
        page.form(Form::post(&action).field(grade.value("b")).approving(request.t("通过", "Approve")));
        page.form(Form::rejection(request.lang, &action));
    });
}

pub(super) async fn review(request: PageRequest) -> PageResult {
    let reviewer = request.require_reviewer()?;
    match submit(&request, &reviewer, ["sp-applications", "review"]).await {
        Ok(()) => Ok(request.redirect("/review/applications")),
        Err(problem) => render(&request, Some(&problem)).await,
    }
}
