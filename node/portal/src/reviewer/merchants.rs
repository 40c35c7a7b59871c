//! Merchant list, with suspension and reactivation.

use std::collections::BTreeMap;

use mpss_api::ApiProblem;
use mpss_domain::State;
use mpss_domain::products::ProductStatus;

use super::submit;
use crate::builder::{Cell, Form, PageBuilder, Table};
use crate::request::{PageRequest, PageResult};

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&request, None).await
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_reviewer()?;
    let state = request.or_error_page(request.portal.api.read(State::clone).await)?;
    let mut on_sale = BTreeMap::<_, usize>::new();
    for product in state.products().filter(|product| product.status == ProductStatus::Published) {
        *on_sale.entry(product.terms().sp).or_default() += 1;
    }
    let mut page = PageBuilder::new(request, request.t("商户", "Merchants"), "/review/sps");
    page.form(Form::search(request, "/review/sps", request.t("商户名称或编号", "Merchant name or ID")));

    let found = state.sps().filter(|sp| request.matches_search(&[&sp.name, &sp.id.to_string()]));
    let (merchants, paged) = page.paginate(found.collect());
    let mut table = Table::new([
        request.t("商户", "Merchant"),
        request.t("在售商品", "Products on sale"),
        request.t("风险等级", "Risk grade"),
        request.t("入驻时间", "Onboarded"),
        request.t("状态", "Status"),
        request.t("操作", "Actions"),
    ]);
    for sp in merchants {
        let (status, form) = if sp.suspended {
            ("suspended", Form::post(format!("/review/sps/{}/resume", sp.id)).button(request.t("恢复", "Reactivate")))
        } else {
            let consequence = request.t(
                "停用后，该商户的所有商品立即停止销售。已有订单不受影响，可随时恢复。",
                "All its products go off sale immediately. Existing orders are not affected, and you can reactivate it at any time.",
            );
            (
                "active",
                Form::post(format!("/review/sps/{}/suspend", sp.id)).confirm(request.t("停用", "Suspend"), consequence),
            )
        };
        table.row([
            Cell::text(&sp.name).caption(sp.id),
            Cell::count(on_sale.get(&sp.id).unwrap_or(&0)),
            Cell::maybe(state.grade_of(sp.id).map(|grade| grade.name().to_uppercase())),
            Cell::time(sp.admitted_at),
            Cell::status(request.lang, status),
            page.actions(&[form]),
        ]);
    }
    page.table_or(table, request.t("暂无商户。", "No merchants yet."));
    page.pagination(paged);
    Ok(page.render(problem))
}

pub(super) async fn suspend(request: PageRequest) -> PageResult {
    change(request, "suspend").await
}

pub(super) async fn resume(request: PageRequest) -> PageResult {
    change(request, "resume").await
}

async fn change(request: PageRequest, action: &str) -> PageResult {
    let reviewer = request.require_reviewer()?;
    match submit(&request, &reviewer, ["sps", action]).await {
        Ok(()) => Ok(request.redirect("/review/sps")),
        Err(problem) => render(&request, Some(&problem)).await,
    }
}
