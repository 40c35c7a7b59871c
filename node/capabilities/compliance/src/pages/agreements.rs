//! The versions of the subscribers' service agreement.

use mpss_client::compliance::disclosures::{self, DisclosureText, ServiceAgreementResponse};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder, Table, Tone};
use mpss_pages::lang::Lang;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::SERVICE_AGREEMENTS;
use mpss_values::AgreementStatus;

use crate::pages::forms;

pub(crate) fn pages() -> Vec<Page> {
    vec![Page::at(SERVICE_AGREEMENTS).get(list), Page::at("/compliance/agreements/{id}").get(show)]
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
    page.task_buttons(&["publish_service_agreement"], &[]);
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
        page.card("text", |page| lang.t(zh, en).lines().for_each(|line| page.paragraph(line)));
        page.links(vec![Cell::text(lang.t("查看英文文本", "Show the Chinese text")).link(&page.layout.other_language)]);
    }
    Ok(page.render(None))
}
