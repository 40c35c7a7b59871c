//! The admission of merchants: the list of applications, one application with its scans, and its [checklist].

use axum::http::HeaderValue;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use mpss_api::admission::document_response;
use mpss_api::attachments::picture_type;
use mpss_client::approvals::ApprovalResponse;
use mpss_client::{ApplicationResponse, endpoints};
use mpss_compliance::pages::merchants::{add_documents, add_profile, scan_link};
use mpss_domain::sps::admission::{AdmissionStatus, SpApplication};
use mpss_domain::staff::Permission;
use mpss_domain::{SpApplicationId, State};
use mpss_pages::approval::Description;
use mpss_pages::builder::{Cell, Form, PageBuilder, Tab, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::label;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{APPLICATIONS, MERCHANTS};
use mpss_values as values;

pub(crate) mod checklist;

use checklist::Checklists;

/// The name of each tab, and its label in Chinese and in English. The first is the default.
const LISTS: [(&str, &str, &str); 3] =
    [("open", "办理中", "In progress"), ("complete", "已完成", "Complete"), ("rejected", "已驳回", "Rejected")];

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at(APPLICATIONS).get(list),
        Page::at("/review/applications/{id}").get(show),
        Page::at("/review/applications/{id}/scan").get(scan),
    ]
}

async fn list(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ApplicationRead)?;
    let state = request.or_error_page(request.read(Permission::ApplicationRead).await)?;
    let lang = request.lang;
    let checklists = Checklists::of(&state);
    let mut all: Vec<_> = state.sp_applications().map(|row| (row, checklists.next_step(lang, row))).collect();
    let list_of = |(row, next): &(&SpApplication, Option<&str>)| match row.status {
        AdmissionStatus::Rejected { .. } => LISTS[2].0,
        _ if next.is_none() => LISTS[1].0,
        _ => LISTS[0].0,
    };
    let (current, ..) = LISTS.into_iter().find(|(name, ..)| *name == request.query.get("list")).unwrap_or(LISTS[0]);
    let mut page = PageBuilder::named(&request, APPLICATIONS);
    page.task_buttons(&["request_sp_admission"], &[]);
    let tabs = LISTS.map(|(name, zh, en)| Tab {
        label: lang.t(zh, en),
        count: Some(all.iter().filter(|row| list_of(row) == name).count()),
        link: format!("{APPLICATIONS}?list={name}"),
        is_current: name == current,
    });
    page.tabs(tabs.into());
    page.form(Form::search(&request, APPLICATIONS, lang.t("商户名称", "Merchant name")).hidden("list", [current]));

    all.retain(|row| list_of(row) == current && request.matches_search(&[&row.0.name]));
    // Those that await a reviewer come first.
    all.sort_by_key(|(row, _)| row.status != AdmissionStatus::InReview);
    let headings = lang.t(["商户", "申请时间", "审核结果", "下一步"], ["Merchant", "Submitted", "Review", "Next step"]);
    let table = page.listing(Table::new(headings), all, |(row, next)| {
        [
            Cell::text(&row.name).link(format!("{APPLICATIONS}/{}", row.id)),
            Cell::time(row.at).caption(&row.by),
            values::AdmissionStatus::from(&row.status).badge(lang),
            Cell::maybe(next),
        ]
    });
    page.table_or(table, lang.t("没有符合条件的申请。", "No matching applications."));
    Ok(page.render(None))
}

async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ApplicationRead)?;
    let id: SpApplicationId = request.id().parse().map_err(|_| request.not_found())?;
    let application = request.or_error_page(request.api().call(endpoints::sp_application(request.id())).await)?;
    let state = request.or_error_page(request.read(Permission::SpRead).await)?;
    let row = state.sp_application(id).ok_or_else(|| request.not_found())?;
    let lang = request.lang;
    let mut page = PageBuilder::new(&request, &row.name, &format!("{APPLICATIONS}/{id}"));
    let values = [("id", request.id())];
    match &row.status {
        AdmissionStatus::InReview if !request.can(Permission::SpAdmit) => {
            page.note(lang.t("本申请正在等待审核员审核。", "This application awaits a reviewer."));
        }
        AdmissionStatus::InReview if request.staff_name() == Some(&row.by) => {
            page.note(lang.t(
                "本申请由您录入，须由另一名审核员审核。",
                "You entered this application, so another reviewer must check it.",
            ));
        }
        AdmissionStatus::InReview => page.task_buttons(&["approve_sp_application", "reject_sp_application"], &values),
        AdmissionStatus::Rejected { reason, .. } => {
            page.warning(&lang.t(format!("申请已驳回：{reason}"), format!("Rejected: {reason}")));
        }
        AdmissionStatus::Admitted { sp, .. } => {
            page.quiet_button(lang.t("商户详情", "Merchant details"), format!("{MERCHANTS}/{sp}"));
            page.task_buttons(&["renew_sp_document"], &values);
            Checklists::of(&state).add(&mut page, row);
        }
    }
    add_application(&mut page, &application);
    let headings = lang.t(["证照", "证件号码", "有效期至", "扫描件"], ["Document", "Number", "Valid until", "Scan"]);
    let replaced = row.replaced_documents.iter().rev().map(|old| {
        let scan = document_response(old).sha256.map(|digest| scan_link(request.id(), &digest));
        let kind = Cell::text(label(lang, old.kind.name()));
        [kind, Cell::text(&old.number), Cell::day(old.valid_until), Cell::text(&old.file).link_if(scan)]
    });
    page.section(lang.t("已被更新的证照", "Replaced documents"), Table::new(headings).with_rows(replaced));
    if row.status == AdmissionStatus::InReview {
        Checklists::of(&state).add(&mut page, row);
    }
    Ok(page.render(None))
}

fn add_application(page: &mut PageBuilder<'_>, application: &ApplicationResponse) {
    let lang = page.request.lang;
    let ApplicationResponse { application_id, contact_name, contact_phone, settlement_bank, .. } = application;
    let masked = format!("**** {}", application.settlement_account_last_four);
    let account = Cell::text(application.settlement_account.as_ref().unwrap_or(&masked)).caption(settlement_bank);
    page.facts(vec![
        (
            lang.t("审核结果", "Review"),
            application.status.badge(lang).caption(application.reviewed_by.as_deref().unwrap_or_default()),
        ),
        (lang.t("申请时间", "Submitted at"), Cell::time(application.at).caption(&application.entered_by)),
        (lang.t("申请编号", "Application ID"), Cell::text(application_id)),
        (lang.t("联系人", "Contact"), Cell::text(contact_name).caption(contact_phone)),
        (lang.t("申请时的结算账户", "Settlement account, as applied for"), account),
        (lang.t("申请时的通知地址", "Webhook URL, as applied for"), Cell::text(&application.webhook_url)),
    ]);
    add_profile(page, &application.profile);
    add_documents(page, application);
    for document in application.documents.iter().filter(|document| picture_type(&document.file).is_some()) {
        if let Some(sha256) = &document.sha256 {
            page.picture(scan_link(application_id, sha256), label(lang, &document.kind));
        }
    }
}

/// Shows a scan that is a picture. Any other is a download, because a PDF file can have scripts.
async fn scan(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ApplicationRead)?;
    let call = endpoints::scan(request.id(), request.query.get("sha256"));
    let mut file = request.or_error_page(request.api().download(call).await)?;
    let disposition = file.headers().get(CONTENT_DISPOSITION).and_then(|value| value.to_str().ok());
    if let Some(media_type) = disposition.and_then(picture_type) {
        file.headers_mut().remove(CONTENT_DISPOSITION);
        file.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    }
    Ok(file)
}

/// Describes a request to renew a document, with a link to its scan; `None` for any other request.
pub(crate) fn describe_renewal(request: &PageRequest, approval: &ApprovalResponse) -> Option<Description> {
    if approval.permission != Permission::SpDocument.rule().name {
        return None;
    }
    let lang = request.lang;
    let id = approval.about.first()?;
    let new = |field: &str| {
        approval.changes.iter().find(|change| change.field == field).map_or("", |change| change.after.as_str())
    };
    let (name, old) = request.read_local(Permission::ApplicationRead, |state: &State| {
        let row = state.sp_application(id.parse().ok()?)?;
        Some((row.name.clone(), row.documents.iter().find(|document| document.kind.name() == new("kind")).cloned()))
    })?;
    let old = old.as_ref();
    let old_scan = old.and_then(|old| document_response(old).sha256).map(|digest| scan_link(id, &digest));
    let new_scan = Some(new("sha256")).filter(|digest| !digest.is_empty()).map(|digest| scan_link(id, digest));
    let mut table = Table::new(lang.t(["项目", "现行", "拟改为"], ["Item", "Current", "Proposed"])).side_by_side();
    let mut row = |name: &str, old: Cell, new: Cell| table.row([Cell::text(name), old, new]);
    row(lang.t("证件号码", "Number"), Cell::maybe(old.map(|old| &old.number)), Cell::text(new("document_number")));
    row(lang.t("有效期至", "Valid until"), Cell::maybe(old.map(|old| old.valid_until)), Cell::text(new("valid_until")));
    let old_file = Cell::maybe(old.map(|old| &old.file)).link_if(old_scan);
    row(lang.t("扫描件", "Scan"), old_file, Cell::text(new("file")).link_if(new_scan));
    Some(Description {
        subject: Cell::text(name).link(format!("{APPLICATIONS}/{id}")),
        facts: vec![(lang.t("证照类型", "Kind"), Cell::text(label(lang, new("kind"))))],
        tables: vec![(lang.t("变更内容", "Changes"), table)],
        ..Description::default()
    })
}
