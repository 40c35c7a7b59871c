//! A person's name and ID number, or the form with which an officer requests access to them.

use mpss_api::ApiProblem;
use mpss_client::compliance::persons;
use mpss_domain::State;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder};
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};

use crate::pages::forms;

pub(crate) const PERSONS: &str = "/compliance/persons";

pub(crate) fn pages() -> Vec<Page> {
    vec![Page::at("/compliance/persons/{id}").get(show).post(request_access)]
}

/// Returns the fact that links to this page, if the user may request access.
pub(crate) fn link(request: &PageRequest, customer_code: &str) -> Option<(&'static str, Cell)> {
    let cell =
        Cell::text(request.t("查看（须复核）", "Show (needs a checker)")).link(format!("{PERSONS}/{customer_code}"));
    request.can(Permission::PersonAccess).then_some((title(request), cell))
}

fn title(request: &PageRequest) -> &'static str {
    request.lang.t("姓名和身份证号码", "Name and ID number")
}

async fn show(request: PageRequest) -> PageResult {
    Box::pin(render(&request, None)).await
}

async fn request_access(request: PageRequest) -> PageResult {
    request.require_staff(Permission::PersonAccess)?;
    let call = persons::request_identity_access(request.id(), request.form.get("reason"));
    match forms::submit(&request, call, &format!("{PERSONS}/{}", request.id()), "change_saved").await {
        Ok(redirect) => Ok(redirect),
        Err(problem) => Box::pin(render(&request, Some(&problem))).await,
    }
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_staff(Permission::PersonAccess)?;
    let lang = request.lang;
    let code = request.id();
    // The state is asked first, so that opening the form is not audited as a read of the identity.
    let is_readable = |state: &State| {
        let person = state.person_with_code(code.parse().ok()?)?;
        Some(person.is_readable_by(request.principal.as_deref()?.name, state.now()))
    };
    let is_readable = request.read_local(Permission::PersonAccess, is_readable).ok_or_else(|| request.not_found())?;
    let path = format!("{PERSONS}/{code}");
    let mut approvals = forms::pending(request).await;
    approvals.retain(|approval| approval.about.contains(&format!("person:{code}")));
    let mut facts = vec![(lang.t("客户编码", "Customer code"), Cell::text(code))];
    if is_readable {
        let identity = request.or_error_page(request.api().call(persons::full_identity(code)).await)?;
        facts.push((lang.t("姓名", "Name"), Cell::text(identity.full_name)));
        facts.push((lang.t("身份证号码", "ID number"), Cell::text(identity.id_number)));
    }

    let mut page = PageBuilder::new(request, title(request), &path);
    page.facts(facts);
    forms::add_pending(&mut page, &approvals);
    if is_readable {
        page.note(lang.t(
            "本次查看已记入审计日志。请勿将以上信息写入备注或附件。",
            "The audit log has this view. Do not copy the details into notes or attachments.",
        ));
    } else {
        let reason = Field::text("reason", lang.t("查看事由", "Reason")).value(request.form.get("reason")).required();
        let effect = lang.t(
            "另一名合规人员复核通过后，您可在两小时内查看。",
            "After a second officer's approval, you can read them for two hours.",
        );
        page.form(Form::post(&path).field(reason).confirm(lang.t("申请查看", "Request access"), effect));
    }
    Ok(page.render(problem))
}
