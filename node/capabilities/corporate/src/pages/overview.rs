//! A customer's start page: what needs attention, and the totals of each payer account.

use mpss_client::corporate::payers::PayerResponse;
use mpss_client::corporate::statements::{self, PayerStatementSummary};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Chart, PageBuilder, Series, Unit};
use mpss_pages::lang::Lang;
use mpss_pages::paging::ListPage;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::{CorporateStatus, PayerStatus};

use super::company::{Company, payer_path, read};
use super::{labels, members, payer};

/// Number of payer accounts on a page. Each takes two requests to the API.
const PAYERS_PER_PAGE: usize = 5;
/// Number of cycles in a chart.
const CHART_CYCLES: usize = 12;

pub(super) async fn show(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::CorporateRead).await?;
    let mut payers: Vec<_> = company.payers.iter().collect();
    payers.sort_by_key(|payer| (payer.status != PayerStatus::Overdue, payer.status == PayerStatus::Closed));
    let ListPage { items, page: number, pages, before, after } =
        request.paged(&company.path(""), payers, PAYERS_PER_PAGE);
    let mut shown = Vec::new();
    for payer in items {
        let cycles = read(&request, statements::statements(company.id(), &payer.payer_id)).await?.statements;
        shown.push((payer, cycles, payer::collections(&company, payer).await?));
    }

    let mut page = company.page(&company.customer.name, "");
    if !company.is_opened_by_staff() && !company.usable_payers().is_empty() {
        page.everyday_tasks();
    } else if let Some((label, link)) = members::addition(&company) {
        page.button(label, link);
    }
    if company.customer.status == CorporateStatus::Active {
        page.task_buttons(&["open_payer_account"], &[("id", company.id())]);
    }
    payer::add_customer_warning(&company, &mut page);
    for (payer, _, collections) in &shown {
        payer::add_warnings(&company, &mut page, payer, collections);
    }
    if shown.is_empty() {
        page.empty_state(company.no_payer_text());
    }
    for (payer, cycles, _) in &shown {
        page.columns(|page| {
            add_totals(&company, page, payer, cycles.first());
            let list = company.path(&format!("/statements?payer_id={}", payer.payer_id));
            page.panel(company.t("各账期代付金额", "Covered by cycle"), Some(list), |page| {
                if cycles.iter().any(|cycle| cycle.bills > 0) {
                    page.chart(chart(company.lang, cycles));
                } else {
                    page.hint(company.t(
                        "暂无代付记录。每月的话费在次月初出账后代付。",
                        "Nothing is covered yet. A month's bills are covered early in the next month.",
                    ));
                }
            });
        });
    }
    page.pagination(ListPage { items: Vec::new(), page: number, pages, before, after });
    Ok(page.render(None))
}

/// Adds the panel of a payer account. `open` is the statement of the open cycle.
fn add_totals(
    company: &Company<'_>,
    page: &mut PageBuilder<'_>,
    payer: &PayerResponse,
    open: Option<&PayerStatementSummary>,
) {
    let covered = open.map(|PayerStatementSummary { cycle, bills, covered, .. }| {
        Cell::yuan(covered)
            .caption(company.t(format!("{cycle} 账期，{bills} 张账单"), format!("Cycle {cycle}, bills: {bills}")))
            .link(company.path(&payer_path(&payer.payer_id, &format!("/statements/{cycle}"))))
    });
    page.panel(&payer.name, Some(company.path(&payer_path(&payer.payer_id, ""))), |page| {
        page.figures(vec![
            (company.t("本账期已代付", "Covered in this cycle"), covered.unwrap_or_default()),
            (company.t("应付金额", "Amount due"), payer::amount_due(company.lang, payer)),
        ]);
        page.facts(payer::facts(company, payer));
        let here = company.path(&payer_path(&payer.payer_id, ""));
        let may_prepay = payer.is_covering && company.request.can(Permission::PayerPrepay);
        let prepayment = may_prepay.then(|| (company.t("预存", "Prepay"), here));
        let ids = [("id", company.id()), ("payer", payer.payer_id.as_str())];
        let edit = company.request.task_link("change_payer_account", &company.path(""), &ids);
        let links = prepayment.into_iter().chain(edit.filter(|_| payer.status != PayerStatus::Closed));
        page.links(links.map(|(label, link)| Cell::text(label).link(link)).collect());
    });
}

/// Charts the covered amounts by fee item. `cycles` are ordered newest first.
fn chart(lang: Lang, cycles: &[PayerStatementSummary]) -> Chart {
    let (mut axis, mut bars) = (Vec::new(), vec![Series::default(); 6]);
    for cycle in cycles.iter().take(CHART_CYCLES).rev() {
        axis.push(cycle.cycle.to_string());
        for ((name, values), (item, amount)) in bars.iter_mut().zip(labels::items(lang, &cycle.items)) {
            item.clone_into(name);
            values.push(Some(amount.fen().into()));
        }
    }
    Chart::new(lang, Unit::Fen, (lang.t("账期", "Cycle"), &axis), &bars, None)
}
