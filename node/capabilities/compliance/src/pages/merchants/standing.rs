//! A merchant's own licence, grade, limits and notices. The page shows no finding, reason or risk case.

use mpss_client::compliance::merchants;
use mpss_domain::compliance::merchants::{HISTORY_MAX, SupervisionEvent};
use mpss_domain::sps::admission::AdmissionStatus;
use mpss_domain::staff::Permission;
use mpss_domain::{SpId, State};
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{SP_STANDING, SP_SUPPORT};
use mpss_values as values;
use mpss_values::DocumentKind;

use super::{add_licence_notice, add_standing, grade};

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let standing = request.or_error_page(request.api().call(merchants::standing(&sp.to_string())).await)?;
    // The API has just made a linearizable read.
    let state = request.or_error_page(request.read(Permission::SpOwn).await)?;
    let (lang, mut page) = (request.lang, PageBuilder::named(&request, SP_STANDING));
    add_licence_notice(&mut page, &state, sp);
    add_standing(&mut page, &standing);
    if standing.daily_limit.is_some() {
        page.hint(lang.t(
            "每日收款限额按北京时间零点重置。冲正会释放额度，退款不会。",
            "The daily limit starts again at midnight, China time. A reversal gives its amount back to the limit; a refund does not.",
        ));
    }

    let mut documents = Table::new(lang.t(["资质证件", "证件号码", "有效期至"], ["Document", "Number", "Valid until"]));
    for document in state.application_of(sp).into_iter().flat_map(|application| &application.documents) {
        let kind = Cell::text(DocumentKind::from(document.kind).label(lang));
        documents.row([kind, Cell::text(&document.number), Cell::day(document.valid_until)]);
    }
    page.section(lang.t("资质证件", "Documents"), documents);
    let support =
        lang.t("提交工单，更新证照或申请调整等级", "Open a work order to renew a licence or ask about your grade");
    page.links(vec![Cell::text(support).link(SP_SUPPORT)]);
    page.heading(lang.t("通知", "Notices"));
    page.table_or(notices(lang, &state, sp), lang.t("暂无通知。", "No notices."));
    Ok(page.render(None))
}

/// Returns the events that the merchant was notified of, newest first. All changes of the grade look the same, and a
/// case that has changed nothing is left out.
fn notices(lang: Lang, state: &State, sp: SpId) -> Table {
    let history = state.supervision_history(sp);
    let mut before = match state.application_of(sp).map(|application| &application.status) {
        // The grade before the oldest entry is no longer known.
        _ if history.len() == HISTORY_MAX => history[0].grade,
        Some(AdmissionStatus::Admitted { grade, .. }) => Some(*grade),
        _ => None,
    };
    let mut rows = Vec::new();
    for entry in history {
        let has_changed = std::mem::replace(&mut before, entry.grade) != entry.grade;
        let event = match entry.event {
            SupervisionEvent::Suspended | SupervisionEvent::Resumed => entry.event,
            _ if has_changed => SupervisionEvent::Graded,
            _ => continue,
        };
        let after = grade(lang, entry.grade.map(Into::into));
        rows.push([Cell::text(values::SupervisionEvent::from(event).label(lang)), after, Cell::time(entry.at)]);
    }
    Table::new(lang.t(["事项", "商户等级", "时间"], ["Notice", "Grade", "Time"])).with_rows(rows.into_iter().rev())
}
