//! The start page of a compliance officer: the work that is due.

use mpss_client::compliance::automatic_limits::{self, AutomaticLimitSummary};
use mpss_client::compliance::{reports, risk};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{COMPLIANCE, PENDING_APPROVALS, REGULATOR_REPORTS, RISK_CASES};
use mpss_values::AutomaticLimitStatus;

use crate::pages::{cases, forms, rules};

pub(crate) fn pages() -> Vec<Page> {
    vec![Page::at(COMPLIANCE).get(show)]
}

async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::RiskCaseHandle)?;
    let (lang, api) = (request.lang, request.api());
    let open = request.or_error_page(api.call(risk::risk_cases(&[("status", "open"), ("limit", "10")])).await)?;
    let overdue = request.or_error_page(api.call(risk::risk_cases(&[("overdue", "true"), ("limit", "1")])).await)?;
    let months = request.or_error_page(api.call(reports::reports(&[("limit", "1")])).await)?;
    let limits = request.or_error_page(api.call(automatic_limits::summary()).await)?;
    let approvals = forms::pending(&request).await;
    let decidable = approvals.iter().filter(|approval| approval.refusal.is_none()).count();
    let is_monitoring = request.policies(|policies| policies.compliance().risk.enabled);

    let mut page = PageBuilder::named(&request, COMPLIANCE);
    page.everyday_tasks();
    page.figures(vec![
        (lang.t("待认定的风险事件", "Open cases"), Cell::count(open.total.unwrap_or_default()).link(RISK_CASES)),
        (
            lang.t("其中已超时", "Overdue"),
            Cell::count(overdue.total.unwrap_or_default())
                .highlighted(!overdue.cases.is_empty())
                .link(format!("{RISK_CASES}?view=overdue")),
        ),
        (lang.t("待您复核", "Yours to approve"), Cell::count(decidable).link(PENDING_APPROVALS)),
    ]);
    if !is_monitoring {
        rules::add_disabled_note(&mut page);
    }
    if let Some(month) =
        months.reports.iter().find(|row| row.may_request && row.editions.is_empty()).map(|row| &row.month)
    {
        let task =
            lang.t(format!("{month} 的监管报表尚未生成"), format!("The report for {month} is not generated yet"));
        page.button_row(|page| page.links(vec![Cell::text(task).link(format!("{REGULATOR_REPORTS}/{month}"))]));
    }
    page.heading(lang.t("最早的待认定事件", "Oldest open cases"));
    page.table_or(cases::table(&request, &open.cases), lang.t("暂无待认定的风险事件。", "No open cases."));
    forms::add_pending(&mut page, &approvals);
    add_grades(&mut page, &limits);
    Ok(page.render(None))
}

/// Adds the number of subscribers in each grade of the automatic limits, if those apply.
fn add_grades(page: &mut PageBuilder<'_>, limits: &AutomaticLimitSummary) {
    if limits.status != AutomaticLimitStatus::On {
        return;
    }
    let lang = page.layout.lang;
    let total: i128 = limits.grades.iter().map(|row| i128::from(row.subscribers)).sum();
    let rows = limits.grades.iter().map(|row| {
        [
            Cell::text(row.grade),
            Cell::count(format!("{}%", row.percent)),
            Cell::count(row.subscribers).share(row.subscribers.into(), total),
        ]
    });
    let headings =
        lang.t(["等级", "占实名等级日限额", "用户数"], ["Grade", "Share of the tier's daily limit", "Subscribers"]);
    page.section(lang.t("自动限额", "Automatic limits"), Table::new(headings).with_rows(rows));
    let running = || Cell::text(lang.t("正在评定", "Running now"));
    let next = limits.next_grading_at.map_or_else(running, Cell::time);
    page.facts(vec![(lang.t("下次评定", "Next grading"), next)]);
}
