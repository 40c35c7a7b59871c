//! The list of merchants, and one merchant with its sales, products and webhooks.

use std::collections::BTreeMap;

use mpss_client::endpoints;
use mpss_domain::products::ProductStatus;
use mpss_domain::sps::Sp;
use mpss_domain::staff::Permission;
use mpss_domain::{SpId, State};
use mpss_pages::builder::{Cell, Form, PageBuilder, Table};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{AGREEMENTS, BALANCES, MERCHANTS, ORDERS, PRODUCTS};
use mpss_pages::{products, webhook_log};
use mpss_values::Application;

use super::changes::{self, LastChanges};
use super::sales;
use crate::admission::checklist::Checklists;

pub(super) async fn list(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let state = request.or_error_page(request.read(Permission::ProductRead).await)?;
    let mut page = PageBuilder::named(&request, MERCHANTS);
    page.task_buttons(&["request_sp_admission"], &[]);
    page.form(Form::search(&request, MERCHANTS, request.t("商户名称或编号", "Merchant name or ID")));
    let last = LastChanges::read(&mut page, "sp").await;
    let mut found: Vec<_> = state.sps().filter(|sp| request.matches_search(&[&sp.name, &sp.id.to_string()])).collect();
    if request.query.has("awaiting") {
        let checklists = Checklists::of(&state);
        found.retain(|sp| state.application_of(sp.id).is_some_and(|row| checklists.awaits(&request, row)));
        page.note(request.t(
            "以下新商户有待您办理的入驻步骤，请打开商户查看清单。",
            "These new merchants have a step for you. Open one to see its checklist.",
        ));
    }
    let table = table(&page, &state, found, &last);
    page.table_or(table, request.t("没有符合条件的商户。", "No matching merchants."));
    Ok(page.render(None))
}

/// Returns the list of `merchants`, with the buttons that suspend and reactivate them.
pub(super) fn table(page: &PageBuilder<'_>, state: &State, merchants: Vec<&Sp>, last: &LastChanges) -> Table {
    let (request, mut on_sale) = (page.request, BTreeMap::<_, usize>::new());
    for product in state.products().filter(|product| product.status == ProductStatus::Published) {
        *on_sale.entry(product.terms().sp).or_default() += 1;
    }
    let headings = [
        request.t("商户", "Merchant"),
        request.t("在售商品", "Products on sale"),
        request.t("风险等级", "Risk grade"),
        request.t("入驻时间", "Onboarded"),
        request.t("状态", "Status"),
        request.t("操作", "Actions"),
    ];
    page.listing(last.table(request.lang, headings), merchants, |sp| {
        let cells = [
            Cell::text(&sp.name).link(format!("{MERCHANTS}/{}", sp.id)).caption(sp.id),
            Cell::count(on_sale.get(&sp.id).unwrap_or(&0)),
            Cell::maybe(state.grade_of(sp.id).map(|grade| grade.name().to_uppercase())),
            Cell::time(sp.admitted_at),
            status(request, sp),
            page.actions(switch(request, sp).as_slice()),
        ];
        last.row(&sp.id.to_string(), cells)
    })
}

fn status(request: &PageRequest, sp: &Sp) -> Cell {
    Cell::status(request.lang, if sp.suspended { "suspended" } else { "active" })
}

/// Returns the form that suspends or reactivates a merchant.
fn switch(request: &PageRequest, sp: &Sp) -> Option<Form> {
    let action = |operation| request.row_action(operation, MERCHANTS, &[("id", &sp.id.to_string())]);
    if sp.suspended {
        return Some(action("resume_sp")?.quiet(request.t("恢复", "Reactivate")));
    }
    let consequence = request.t(
        "停用后，该商户的所有商品立即停止销售。已有订单不受影响，恢复须经复核。",
        "All its products go off sale immediately. Existing orders are not affected. Reactivation needs approval.",
    );
    Some(action("suspend_sp")?.confirm(request.t("停用", "Suspend"), consequence))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let console = Console::open(&request, Permission::ProductRead).await?;
    let sp = console.lookup(|state, id: SpId| state.sp(id))?;
    let id = sp.id.to_string();
    let mut page = console.page(&sp.name, &format!("{MERCHANTS}/{id}"));
    if !sp.suspended {
        page.task_buttons(&["upload_product"], &[("sp_id", &id)]);
    }
    if let Some(link) = crate::orders::link(&request, &[("sp", &id)]) {
        page.quiet_button(request.t("订单", "Orders"), link);
    }
    page.quiet_button(console.t("密钥", "Keys"), format!("{MERCHANTS}/{id}/keys"));
    if request.can(Permission::ApplicationRead) {
        page.quiet_button(console.t("资质与风险", "Licence and risk"), format!("{MERCHANTS}/{id}/supervision"));
    }
    if request.can(Permission::AccountingRead) {
        page.quiet_button(console.t("协议与费率", "Agreement and fees"), format!("{AGREEMENTS}/sp%3A{id}"));
        page.quiet_button(console.t("结算", "Settlement"), format!("{BALANCES}/sp%3A{id}"));
    }
    let task = |task| request.task_link(task, &page.layout.here, &[("id", &id)]);
    let tasks = [task("set_sp_webhook"), task(if sp.suspended { "resume_sp" } else { "suspend_sp" })];
    let mut rows = products::rows(&console.state);
    rows.retain(|row| row.sp == sp.id);
    let pool = console.state.prize_pool(sp.id);
    let has_pool = pool.is_positive() || rows.iter().any(|row| row.application == Application::Lottery);
    let pool = request.read_local(Permission::AwardRead, |_| has_pool.then(|| Cell::yuan(pool)));
    let tasks = tasks.into_iter().chain([task("move_prize_pool").filter(|_| has_pool)]);
    tasks.flatten().for_each(|(label, link)| page.quiet_button(label, link));
    let contact = request.read_local(Permission::ApplicationRead, |state| {
        state.application_of(sp.id).map(|row| Cell::text(&row.contact.name).caption(&row.contact.phone))
    });
    Checklists::add_if_open(&mut page, &console.state, sp.id);
    page.facts(vec![
        (console.t("状态", "Status"), status(&request, sp)),
        (console.t("商户编号", "Merchant ID"), Cell::text(&id)),
        (console.t("入驻时间", "Onboarded"), Cell::time(sp.admitted_at)),
        (console.t("通知地址", "Webhook URL"), Cell::text(&sp.webhook_url)),
        (console.t("联系人", "Contact"), contact.unwrap_or_default()),
        (console.t("奖池余额", "Prize pool"), pool.unwrap_or_default()),
    ]);
    changes::add_last(&mut page, "sp", &id).await;

    let on_sale = rows.iter().filter(|row| row.status == ProductStatus::Published.into()).count();
    if sp.suspended {
        page.warning(console.t(
            "商户已被停用，所有商品均已停止销售。",
            "This merchant is suspended, so none of its products can be bought.",
        ));
    } else if on_sale < rows.len() {
        let all = rows.len();
        page.note(
            &console
                .t(format!("{all} 件商品中有 {on_sale} 件在售。"), format!("Products on sale: {on_sale} of {all}.")),
        );
    }
    webhook_log::add_summary(&mut page, sp.id, &format!("{MERCHANTS}/{id}/webhooks")).await;
    sales::add_of_merchant(&mut page, sp.id, console.today()).await;

    let table = Table::new([
        console.t("商品", "Product"),
        console.t("类型", "Type"),
        console.t("价格", "Price"),
        console.t("最近修改", "Last change"),
        console.t("状态", "Status"),
    ]);
    let table = page.listing(table, rows, |row| {
        [
            Cell::text(&row.title).link(format!("{PRODUCTS}/{}", row.product_id)).caption(&row.product_id),
            Cell::text(row.application.label(console.lang)).caption(row.scope.label(console.lang)),
            Cell::yuan(row.price),
            Cell::time(row.uploaded_at).caption(&row.uploaded_by),
            row.status_cell(console.lang),
        ]
    });
    page.heading(console.t("商品", "Products"));
    page.table_or(table, console.t("暂无商品。", "No products yet."));
    Ok(page.render(None))
}

pub(super) async fn keys(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let console = Console::open(&request, Permission::ProductRead).await?;
    let sp = console.lookup(|state, id: SpId| state.sp(id))?;
    let title = format!("{} · {}", console.t("密钥", "Keys"), sp.name);
    let mut page = console.page(&title, &format!("{MERCHANTS}/{}/keys", sp.id));
    page.quiet_button(console.t("← 返回", "← Back"), format!("{MERCHANTS}/{}", sp.id));
    crate::merchant::keys::render(page, sp.id).await
}

pub(super) async fn webhooks(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let console = Console::open(&request, Permission::ProductRead).await?;
    let sp = console.lookup(|state, id: SpId| state.sp(id))?;
    let log = request.or_error_page(request.api().call(endpoints::webhook_log(&sp.id.to_string())).await)?;
    let title = format!("{} · {}", console.t("通知记录", "Webhooks"), sp.name);
    let mut page = console.page(&title, &format!("{MERCHANTS}/{}/webhooks", sp.id));
    webhook_log::add(&mut page, sp.id, log, request.can(Permission::OrderRead).then_some(ORDERS));
    page.quiet_button(console.t("← 返回", "← Back"), format!("{MERCHANTS}/{}", sp.id));
    Ok(page.render(None))
}
