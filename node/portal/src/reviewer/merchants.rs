//! Merchants: who sells here, and who may no longer.

use std::collections::BTreeMap;

use mpss_channels::http::ApiProblem;
use mpss_domain::State;
use mpss_domain::products::ProductStatus;

use super::act;
use crate::sheet::{Cell, Form, Sheet, Table};
use crate::visit::{Shown, Visit};

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, None).await
}

async fn page(visit: &Visit, why: Option<&ApiProblem>) -> Shown {
    visit.must_be_reviewer()?;
    let state = visit.told(visit.portal.api.look(State::clone).await)?;
    let mut on_sale = BTreeMap::<_, usize>::new();
    for product in state.products().filter(|product| product.status == ProductStatus::Published) {
        *on_sale.entry(product.terms().sp).or_default() += 1;
    }
    let mut sheet = Sheet::new(visit, visit.t("商户", "Merchants"), "/desk/sps");
    sheet.form(Form::search(visit, "/desk/sps", visit.t("商户名称或编号", "Merchant name or ID")));

    let found = state.sps().filter(|sp| visit.is_wanted(&[&sp.name, &sp.id.to_string()]));
    let (merchants, paged) = sheet.part_of(found.collect());
    let mut table = Table::new([
        visit.t("商户", "Merchant"),
        visit.t("在售商品", "Products on sale"),
        visit.t("风险等级", "Risk grade"),
        visit.t("入驻时间", "Onboarded"),
        visit.t("状态", "Status"),
        visit.t("操作", "Actions"),
    ]);
    for sp in merchants {
        let (status, form) = if sp.suspended {
            ("suspended", Form::post(format!("/desk/sps/{}/resume", sp.id)).button(visit.t("恢复", "Reactivate")))
        } else {
            let consequence = visit.t(
                "停用后，该商户的所有商品立即停止销售。已有订单不受影响，可随时恢复。",
                "All its products go off sale immediately. Existing orders are not affected, and you can reactivate it at any time.",
            );
            (
                "active",
                Form::post(format!("/desk/sps/{}/suspend", sp.id)).asking(visit.t("停用", "Suspend"), consequence),
            )
        };
        table.row([
            Cell::text(&sp.name).over(sp.id),
            Cell::count(on_sale.get(&sp.id).unwrap_or(&0)),
            Cell::maybe(state.grade_of(sp.id).map(|grade| grade.name().to_uppercase())),
            Cell::time(sp.admitted_at),
            Cell::status(visit.lang, status),
            sheet.actions(&[form]),
        ]);
    }
    sheet.table_or(table, visit.t("暂无商户。", "No merchants yet."));
    sheet.pages(paged);
    Ok(sheet.shown(why))
}

pub(super) async fn suspend(visit: Visit) -> Shown {
    change(visit, "suspend").await
}

pub(super) async fn resume(visit: Visit) -> Shown {
    change(visit, "resume").await
}

async fn change(visit: Visit, action: &str) -> Shown {
    let reviewer = visit.must_be_reviewer()?;
    match act(&visit, &reviewer, ["sps", action]).await {
        Ok(()) => Ok(visit.goes_to("/desk/sps")),
        Err(why) => page(&visit, Some(&why)).await,
    }
}
