//! The staff's pages: the periodic reviews that are due, and the supervision of one merchant.

use mpss_client::compliance::merchants::{self, REVIEW_DAYS_AHEAD, SpRiskTerms, SpSupervisionResponse};
use mpss_client::{ApplicationResponse, Request};
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, SpId};
use mpss_pages::builder::{Cell, PageBuilder, Table, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{MERCHANT_REVIEWS, MERCHANTS};
use mpss_values as values;

use super::{
    add_documents, add_licence_notice, add_profile, add_standing, grade, grade_table, term_names, term_values, today,
};
use crate::pages::forms;
use crate::pages::till::terminals;

/// Number of reviews read at once.
const REVIEWS_MAX: &str = "500";
/// Number of days for which expiring documents are listed in advance.
const DOCUMENT_DAYS_AHEAD: u32 = 30;
/// Maximum number of expiring documents on the page.
const DOCUMENTS_MAX: usize = 500;

pub(super) async fn due_reviews(request: PageRequest) -> PageResult {
    request.require_staff(Permission::SpReview)?;
    let call = merchants::due_reviews(&[("limit", REVIEWS_MAX)]);
    let call = call.optional_query("cursor", request.query.non_empty("cursor"));
    let mut due = request.or_error_page(request.api().call(call).await)?;
    due.reviews.sort_by_cached_key(|task| task.due_on.clone());
    let (lang, mut page) = (request.lang, PageBuilder::named(&request, MERCHANT_REVIEWS));
    let is_enabled = request.policies(|policies| policies.compliance().merchants.reviews.enabled);
    page.hint(&match is_enabled {
        true => lang.t(
            format!("以下商户的复审已逾期，或将在 {REVIEW_DAYS_AHEAD} 天内到期。"),
            format!("These reviews are overdue, or due within {REVIEW_DAYS_AHEAD} days."),
        ),
        false => lang.t("现行策略未启用定期复审。", "The active policy requires no periodic reviews.").to_owned(),
    });
    let table =
        Table::new(lang.t(["商户", "风险等级", "复审期限", "状态"], ["Merchant", "Risk grade", "Due on", "Status"]));
    let table = page.listing(table, due.reviews, |task| {
        [
            Cell::text(&task.name).link(format!("{MERCHANTS}/{}/supervision", task.sp_id)).caption(&task.sp_id),
            grade(lang, task.risk_grade),
            Cell::nowrap(&task.due_on),
            match task.overdue {
                true => Cell::badge(lang.t("已逾期", "Overdue"), Tone::Bad),
                false => Cell::badge(lang.t("待复审", "Due"), Tone::Warn),
            },
        ]
    });
    page.table_or(table, lang.t("暂无待复审的商户。", "No reviews are due."));
    page.next_page(due.next_cursor.as_deref());

    let state = request.or_error_page(request.read(Permission::ApplicationRead).await)?;
    let today = today(&request);
    let mut documents: Vec<_> = state.documents_due(BusinessDay(today.0 + DOCUMENT_DAYS_AHEAD)).collect();
    documents.sort_by_key(|due| due.document.valid_until);
    let rows = documents.into_iter().take(DOCUMENTS_MAX).map(|due| {
        [
            Cell::text(&due.application.name).link(format!("{MERCHANTS}/{}/supervision", due.sp)),
            Cell::text(values::DocumentKind::from(due.document.kind).label(lang)),
            Cell::day(due.document.valid_until).highlighted(due.document.valid_until < today),
        ]
    });
    let table = Table::new(lang.t(["商户", "资质证件", "有效期至"], ["Merchant", "Document", "Valid until"]));
    page.section(lang.t("已过期或即将到期的证照", "Documents that have expired or expire soon"), table.with_rows(rows));
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ApplicationRead)?;
    let state = request.or_error_page(request.read(Permission::SpRead).await)?;
    let sp = request.id().parse::<SpId>().ok().and_then(|id| state.sp(id)).ok_or_else(|| request.not_found())?;
    let (id, api) = (sp.id.to_string(), request.api());
    let supervision = request.or_error_page(api.call(merchants::supervision(&id)).await)?;
    let application: Option<ApplicationResponse> = match supervision.application_id.as_deref() {
        Some(id) => Some(request.or_error_page(api.call(Request::at("GET", &["sp-applications", id])).await)?),
        None => None,
    };
    let tills = terminals::read(&request, &id).await?;
    let mut approvals = if request.can(Permission::SpGrade) { forms::pending(&request).await } else { Vec::new() };
    approvals.retain(|approval| forms::needs(approval, Permission::SpGrade) && approval.about.contains(&id));

    let lang = request.lang;
    let title = format!("{} · {}", lang.t("资质与风险", "Licence and risk"), sp.name);
    let mut page = PageBuilder::new(&request, &title, &format!("{MERCHANTS}/{id}/supervision"));
    // The first review of a merchant without a grade is the setting of one.
    if supervision.standing.risk_grade.is_some() {
        page.task_buttons(&["record_sp_review"], &[("id", &id)]);
    }
    page.task_buttons(&["set_sp_grade"], &[("id", &id)]);
    if let Some(application) = supervision.application_id.as_deref() {
        page.task_buttons(&["renew_sp_document"], &[("id", application)]);
    }
    page.quiet_button(lang.t("商户详情", "Merchant details"), format!("{MERCHANTS}/{id}"));
    add_licence_notice(&mut page, &state, sp.id);
    add_standing(&mut page, &supervision.standing);
    forms::add_pending(&mut page, &approvals);
    page.columns(|page| {
        page.panel(lang.t("复审与等级", "Review and grade"), None, |page| add_review(page, &supervision));
        page.panel(lang.t("准备金与付款账期", "Reserve and payout delay"), None, |page| {
            add_terms(page, &supervision)
        });
    });
    add_history(&mut page, &supervision);
    if let Some(application) = &application {
        page.heading(lang.t("入驻资料", "Application"));
        add_profile(&mut page, &application.profile);
        add_documents(&mut page, application);
    }
    page.heading(lang.t("终端与收款码", "Tills and signs"));
    terminals::add_table(&mut page, &tills);
    page.section(
        lang.t("各风险等级的限额与建议条款", "Limits and proposed terms by risk grade"),
        grade_table(lang, &state),
    );
    Ok(page.render(None))
}

/// Adds the dates of the reviews.
fn add_review(page: &mut PageBuilder<'_>, supervision: &SpSupervisionResponse) {
    let request = page.request;
    let last = supervision.reviewed_on.as_deref().unwrap_or(request.t("尚未复审", "Not reviewed yet"));
    page.facts(vec![
        (request.t("上次复审", "Last review"), Cell::text(last)),
        (request.t("下次复审期限", "Next review due"), Cell::maybe(supervision.review_due_on.as_ref())),
    ]);
}

/// Adds the terms that the grade proposes beside those of the agreement, and a link that adopts them.
fn add_terms(page: &mut PageBuilder<'_>, supervision: &SpSupervisionResponse) {
    let request = page.request;
    let lang = request.lang;
    let cells = |terms: &SpRiskTerms| term_values(lang, terms.reserve_ppm, terms.reserve_days, terms.delay_days);
    let (agreed, proposed) = (&supervision.agreed_terms, supervision.proposed_terms.as_ref());
    let mut table = Table::new(lang.t(["条款", "现行协议", "等级建议"], ["Term", "Agreed", "Proposed"])).side_by_side();
    let mut differs = false;
    let columns = cells(agreed).into_iter().zip(proposed.map(cells).unwrap_or_default());
    for (name, (agreed, proposed)) in term_names(lang).into_iter().zip(columns) {
        let is_new = !proposed.is_empty() && proposed.plain_text() != agreed.plain_text();
        differs |= is_new;
        table.row([Cell::text(name), agreed, proposed.highlighted(is_new)]);
    }
    page.table(table);
    if !differs {
        return;
    }
    page.hint(lang.t(
        "建议条款须由财务或运维写入协议，经复核后生效。",
        "The proposal applies only once finance or an operator has put it in the agreement, with approval.",
    ));
    let counterparty = format!("sp:{}", supervision.standing.sp_id);
    let values = [("counterparty", counterparty.as_str())];
    if let Some((_, link)) = request.task_link("set_agreement", &page.layout.here, &values) {
        page.links(vec![Cell::text(lang.t("按建议修改协议", "Put the proposal in the agreement")).link(link)]);
    }
}

fn add_history(page: &mut PageBuilder<'_>, supervision: &SpSupervisionResponse) {
    let lang = page.request.lang;
    let headings = lang
        .t(["事项", "时间", "风险等级", "经办人", "说明"], ["Event", "Time", "Risk grade", "By", "Finding or reason"]);
    let table = Table::new(headings).with_rows(supervision.history.iter().map(|entry| {
        [
            Cell::text(entry.event.label(lang)).caption(entry.work_order_id.as_deref().unwrap_or_default()),
            Cell::time(entry.at),
            grade(lang, entry.risk_grade),
            Cell::text(entry.by.as_deref().unwrap_or(lang.t("系统", "System"))),
            Cell::maybe(entry.note.as_ref()),
        ]
    }));
    page.heading(lang.t("管理记录", "History"));
    page.table_or(table, lang.t("暂无记录。", "No events yet."));
}
