//! A merchant's own products.

use mpss_domain::ProductId;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Form, PageBuilder, Table};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::products::rows;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::SP_PRODUCTS;

use crate::console::product;

pub(super) async fn list(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let mut all = rows(&*request.or_error_page(request.read(Permission::SpOwn).await)?);
    all.retain(|row| row.sp == sp && request.matches_search(&[&row.title, &row.product_id, &row.product_code]));
    let mut page = PageBuilder::new(&request, request.t("我的商品", "My products"), SP_PRODUCTS);
    page.task_buttons(&["upload_product"], &[]);
    page.form(Form::search(&request, SP_PRODUCTS, request.t("商品名称或编号", "Product name or ID")));

    let table = Table::new([
        request.t("商品", "Product"),
        request.t("类型", "Type"),
        request.t("适用用户", "Available to"),
        request.t("价格", "Price"),
        request.t("状态", "Status"),
        request.t("操作", "Actions"),
    ]);
    let table = page.listing(table, all, |row| {
        [
            Cell::text(&row.title).link(format!("/sp/products/{}", row.product_id)),
            Cell::text(row.application.label(request.lang)),
            Cell::text(row.scope.label(request.lang)),
            row.price_cell(request.lang),
            row.status_cell(request.lang),
            page.actions(&product::forms(&request, &row, &[], SP_PRODUCTS)),
        ]
    });
    let placeholder = if request.query.get("q").trim().is_empty() {
        request.t("暂无商品。", "No products yet.")
    } else {
        request.t("没有符合条件的商品。", "No products match your search.")
    };
    page.table_or(table, placeholder);
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let console = Console::open(&request, Permission::SpOwn).await?;
    let own = console.lookup(|state, id: ProductId| state.listed_product(id).filter(|row| row.terms().sp == sp))?;
    Ok(product::start(&console, own).render(None))
}
