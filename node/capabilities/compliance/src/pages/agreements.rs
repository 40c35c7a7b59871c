//! The versions of the subscribers' service agreement, and the publication of a new one.

use mpss_api::ApiProblem;
use mpss_client::compliance::disclosures::{self, DisclosureText, ServiceAgreementDraft, ServiceAgreementResponse};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table, Tone};
use mpss_pages::lang::Lang;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::SERVICE_AGREEMENTS;
use mpss_values::AgreementStatus;

use crate::pages::forms;

const NEW: &str = "/compliance/agreements/new";

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at(SERVICE_AGREEMENTS).get(list),
        Page::at(NEW).get(show_form).post(publish),
        Page::at("/compliance/agreements/{id}").get(show),
    ]
}

fn status(lang: Lang, row: &ServiceAgreementResponse) -> Cell {
    match row.status {
        AgreementStatus::Active => Cell::badge(lang.t("现行", "Active"), Tone::Good),
        AgreementStatus::Announced => Cell::badge(lang.t("已公告", "Announced"), Tone::Warn),
        AgreementStatus::Withdrawn => Cell::badge(lang.t("已撤回", "Withdrawn"), Tone::Plain),
        _ => Cell::badge(lang.t("已被取代", "Superseded"), Tone::Plain),
    }
}

fn title(lang: Lang, version: u16) -> String {
    lang.t(format!("服务协议第 {version} 版"), format!("Service agreement, version {version}"))
}

async fn list(request: PageRequest) -> PageResult {
    request.require_staff(Permission::RegulatorReportRead)?;
    let call = disclosures::agreements(&[]).optional_query("cursor", request.query.non_empty("cursor"));
    let (lang, found) = (request.lang, request.or_error_page(request.api().call(call).await)?);
    let mut approvals = forms::pending(&request).await;
    approvals.retain(|approval| forms::needs(approval, Permission::ServiceAgreementPublish));
    let mut page = PageBuilder::named(&request, SERVICE_AGREEMENTS);
    if request.can(Permission::ServiceAgreementPublish) {
        page.button(lang.t("发布新版本", "Publish a new version"), NEW);
    }
    forms::add_pending(&mut page, &approvals);
    if found.sending_notices {
        page.note(
            lang.t("正在向用户发送新版本的短信通知。", "Subscribers are being told of the newest version by SMS."),
        );
    }
    let rows = found.versions.iter().map(|row| {
        let name = Cell::text(title(lang, row.version)).link(format!("{SERVICE_AGREEMENTS}/{}", row.version));
        [
            name.caption(lang.t(&row.changes.zh, &row.changes.en)),
            status(lang, row),
            row.published_at.map_or_else(Cell::default, Cell::time),
            Cell::nowrap(row.effective_on.as_deref().unwrap_or_default()),
        ]
    });
    let headings = lang.t(
        ["版本与修改摘要", "状态", "公告时间", "生效日期"],
        ["Version and changes", "Status", "Announced", "First day"],
    );
    page.table(Table::new(headings).with_rows(rows));
    page.next_page(found.next_cursor.as_deref());
    Ok(page.render(None))
}

async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::RegulatorReportRead)?;
    let (lang, version) = (request.lang, request.id().parse::<u16>().map_err(|_| request.not_found())?);
    let row = request.or_error_page(request.api().call(disclosures::agreement(version)).await)?;
    let mut page = PageBuilder::new(&request, &title(lang, version), &format!("{SERVICE_AGREEMENTS}/{version}"));
    page.facts(vec![
        (lang.t("状态", "Status"), status(lang, &row)),
        (lang.t("公告时间", "Announced"), row.published_at.map_or_else(Cell::default, Cell::time)),
        (lang.t("生效日期", "First day"), Cell::maybe(row.effective_on.as_ref())),
        (lang.t("修改摘要", "Changes"), Cell::text(lang.t(&row.changes.zh, &row.changes.en))),
        ("SHA-256", Cell::text(&row.sha256)),
    ]);
    if let Some(DisclosureText { zh, en }) = &row.text {
        page.columns(|page| {
            for (language, text) in [(lang.t("中文", "Chinese"), zh), (lang.t("英文", "English"), en)] {
                page.panel(language, None, |page| text.lines().for_each(|line| page.paragraph(line)));
            }
        });
    }
    Ok(page.render(None))
}

async fn show_form(request: PageRequest) -> PageResult {
    render_form(&request, None).await
}

async fn publish(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ServiceAgreementPublish)?;
    let text = |name: &str| request.form.get(name).to_owned();
    let call = disclosures::publish(&ServiceAgreementDraft {
        text_zh: text("text_zh"),
        text_en: text("text_en"),
        changes_zh: text("changes_zh"),
        changes_en: text("changes_en"),
        effective_on: request.form.non_empty("effective_on").map(Into::into),
    });
    match forms::submit(&request, call, SERVICE_AGREEMENTS, "change_saved").await {
        Ok(redirect) => Ok(redirect),
        Err(problem) => render_form(&request, Some(&problem)).await,
    }
}

/// Shows the form, which starts with the text of the newest version.
async fn render_form(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_staff(Permission::ServiceAgreementPublish)?;
    let (lang, api) = (request.lang, request.api());
    let found = request.or_error_page(api.call(disclosures::agreements(&[("limit", "1")])).await)?;
    let version = found.versions.first().map_or(1, |row| row.version);
    let newest = request.or_error_page(api.call(disclosures::agreement(version)).await)?;
    let mut page = PageBuilder::new(request, lang.t("发布新版服务协议", "Publish a new service agreement"), NEW);
    let earliest = &found.earliest_effective_on;
    page.hint(&lang.t(
        format!("每行为一段。复核通过后，系统将短信通知本省全部用户。如今日通过复核，最早于 {earliest} 生效。"),
        format!("Each line is a paragraph. After the approval, every subscriber of this province gets an SMS. A version that is approved today applies from {earliest} at the earliest."),
    ));
    if newest.status == AgreementStatus::Announced {
        page.note(&lang.t(
            format!("第 {version} 版已公告但尚未生效，发布新版本将撤回该版。"),
            format!("Version {version} is announced and not active yet. A new version withdraws it."),
        ));
    }
    let (DisclosureText { zh, en }, form) = (newest.text.unwrap_or_default(), &request.form);
    let area = |name: &'static str, label: &'static str, current: &str| {
        Field::text_area(name, label).value(form.non_empty(name).unwrap_or(current)).required()
    };
    let line = |name: &'static str, label: &'static str| {
        Field::input(name, label, "maxlength=1000").value(form.get(name)).required()
    };
    let fields = [
        area("text_zh", lang.t("中文全文", "Chinese text"), &zh),
        area("text_en", lang.t("英文全文", "English text"), &en),
        line("changes_zh", lang.t("修改摘要（中文）", "Summary of the changes, in Chinese")),
        line("changes_en", lang.t("修改摘要（英文）", "Summary of the changes, in English")),
        Field::day("effective_on", lang.t("生效日期（留空则取最早日期）", "First day (empty for the earliest)"))
            .value(form.get("effective_on")),
        forms::purpose_field(request),
    ];
    let form = fields.into_iter().fold(Form::post(NEW).vertical(), Form::field);
    page.form(form.button(lang.t("提交复核", "Request approval")));
    Ok(page.render(problem))
}
