//! A merchant's start page: sales, failed purchases and the next payout.

use mpss_accounting::pages::balance;
use mpss_compliance::pages::merchants;
use mpss_domain::accounting::Counterparty;
use mpss_domain::products::ProductStatus;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder};
use mpss_pages::console::Console;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{SP_DISPUTES, SP_HOME, SP_PRODUCTS, SP_STANDING, SP_WEBHOOKS};
use mpss_pages::webhook_log;

use crate::admission::checklist::Checklists;
use crate::console::sales;

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let console = Console::open(&request, Permission::SpOwn).await?;
    let mut page = PageBuilder::new(&request, &console.sp_name(sp), SP_HOME);
    if console.state.sp(sp).is_some_and(|row| row.suspended) {
        page.warning(console.t(
            "商户已被停用，所有商品均已停止销售。",
            "This merchant is suspended, so none of its products can be bought.",
        ));
    }
    if merchants::add_licence_notice(&mut page, &console.state, sp) {
        page.links(vec![Cell::text(console.t("查看资质与限额", "Show the licence and limits")).link(SP_STANDING)]);
    }
    if console.state.open_disputes(None).any(|row| row.sp == sp && row.may_be_answered()) {
        page.warning(console.t(
            "有争议等待您答复。逾期未答复的，争议金额可能从结算款中扣除。",
            "A dispute needs your answer. If you miss its deadline, its amount may be deducted from your settlement.",
        ));
        page.links(vec![Cell::text(console.t("查看争议", "Show the disputes")).link(SP_DISPUTES)]);
    }
    let approved = console.state.products().filter(|product| product.terms().sp == sp);
    let approved = approved.filter(|product| matches!(product.status, ProductStatus::Approved)).count();
    if approved > 0 {
        page.note(&console.t(
            format!("有 {approved} 件商品已通过审核，上架后才能销售。"),
            format!("Approved products that are not on sale until you publish them: {approved}."),
        ));
        page.links(vec![Cell::text(console.t("去上架", "Publish them")).link(SP_PRODUCTS)]);
    }
    Checklists::add_if_open(&mut page, &console.state, sp);
    page.everyday_tasks();
    webhook_log::add_summary(&mut page, sp, SP_WEBHOOKS).await;
    sales::add_of_merchant(&mut page, sp, console.today()).await;
    page.heading(console.t("结算", "Settlement"));
    balance::add_figures(&console, &mut page, &Counterparty::Sp(sp));
    Ok(page.render(None))
}
