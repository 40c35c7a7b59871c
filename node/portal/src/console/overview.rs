//! The start page of staff: sales, the user's tasks and the replicas, as far as the user's permissions reach.

use mpss_accounting::pages::overview::tasks;
use mpss_client::approvals::ApprovalResponse;
use mpss_client::compliance::merchants::REVIEW_DAYS_AHEAD;
use mpss_client::{AlarmState, Request, endpoints};
use mpss_domain::products::ProductStatus;
use mpss_domain::sps::admission::AdmissionStatus;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{ALARMS, APPLICATIONS, CLUSTER, HOME, MERCHANT_REVIEWS, PENDING_APPROVALS, REVIEW};

use super::cluster::{node_name, node_path};
use super::health::Group;
use super::{nation, sales};

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let console = Console::open(&request, Permission::ProductRead).await?;
    let (lang, mut page) = (console.lang, PageBuilder::named(&request, HOME));
    page.live();
    page.everyday_tasks();

    let approvals: Vec<ApprovalResponse> =
        request.or_error_page(request.api().call(Request::at("GET", &["approvals"])).await)?;
    let tasks = own_tasks(&console, approvals.iter().filter(|approval| approval.refusal.is_none()).count());
    let group = if request.can(Permission::GroupRead) { Group::read(&request).await.ok() } else { None };
    let sold = if request.portal.province().is_national() && request.can(Permission::GroupRead) {
        Box::pin(nation::add_overview(&console, &mut page)).await;
        None
    } else {
        sales::add_figures_of_province(&mut page, console.now()).await
    };
    let checklist = if group.is_some() { Box::pin(request.api().call(endpoints::go_live())).await.ok() } else { None };
    let topology = if group.is_some() { Box::pin(request.api().call(endpoints::topology())).await.ok() } else { None };
    page.columns(|page| {
        page.waiting_work(tasks);
        if let Some(group) = group {
            let replicas = group.replicas.iter().map(|replica| {
                let place = topology.iter().flat_map(|all| &all.nodes).find(|known| known.node == replica.node);
                let name = Cell::text(node_name(lang, replica.node)).caption(replica.role.label(lang));
                (name.link(node_path(replica.node)), replica.status(lang, place))
            });
            page.panel(lang.t("集群", "Cluster"), Some(CLUSTER.to_owned()), |page| page.list(replicas.collect()));
        }
    });
    if let Some(checklist) = checklist.filter(|checklist| !checklist.missing.is_empty()) {
        let items = checklist
            .missing
            .iter()
            .map(|item| (Cell::with_code(lang.t(&item.description_zh, &item.description)), Cell::default()));
        page.panel(lang.t("上线前待完成", "Before going live"), None, |page| page.list(items.collect()));
    }
    if let Some(sold) = sold {
        sales::add_charts_of_province(&mut page, sold);
    }
    Ok(page.render(None))
}

/// Returns the work that waits for the user, with the number of items. The user may decide `approvals` requests.
fn own_tasks(console: &Console<'_>, approvals: usize) -> Vec<(&'static str, &'static str, usize)> {
    let (state, request) = (&console.state, console.request);
    let mut all = vec![(console.t("复核待审事项", "Decide pending approvals"), PENDING_APPROVALS, approvals)];
    if request.can(Permission::ProductReview) {
        let products = state.products().filter(|product| product.status == ProductStatus::InReview).count();
        let applications = state.sp_applications().filter(|row| row.status == AdmissionStatus::InReview).count();
        all.push((console.t("审核商品", "Review products"), REVIEW, products));
        all.push((console.t("审核商户申请", "Review merchant applications"), APPLICATIONS, applications));
    }
    let checklists = crate::admission::checklist::Checklists::of(state);
    let admitted = state.sp_applications().filter(|row| checklists.awaits(request, row)).count();
    all.push((console.t("为新商户办理入驻步骤", "Set up new merchants"), "/merchants?awaiting=me", admitted));
    if request.can(Permission::SpReview) {
        let last_day = console.today().0 + u32::from(REVIEW_DAYS_AHEAD);
        let due = state.sps().filter(|sp| state.sp_review_due(sp.id).is_some_and(|day| day.0 <= last_day)).count();
        all.push((console.t("定期复审商户", "Carry out periodic reviews of merchants"), MERCHANT_REVIEWS, due));
    }
    if request.can(Permission::ReconAdjust) {
        let own =
            tasks(console).into_iter().filter(|(permission, ..)| permission.is_some_and(|held| request.can(held)));
        all.extend(own.map(|(_, name, path, count)| (name, path, count)));
    }
    if request.can(Permission::GroupRead) && request.can(Permission::AlarmAcknowledge) {
        let unacknowledged =
            request.portal.alarms().open().iter().filter(|alarm| alarm.state == AlarmState::Open).count();
        all.push((console.t("处理告警", "Handle alarms"), ALARMS, unacknowledged));
    }
    all
}
