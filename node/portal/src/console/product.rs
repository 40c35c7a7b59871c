//! The products of all merchants, and one product with its terms and the differences between its versions.

use mpss_compliance::pages::merchants::{WordList, flag};
use mpss_domain::ProductId;
use mpss_domain::products::{Application, Terms};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Form, PageBuilder};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::products::{self, ProductRow};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{MERCHANTS, PRODUCTS};
use mpss_pages::terms;
use mpss_values::Yuan;
use serde_json::{Value, json};

use super::changes::{self, LastChanges};

fn to_json(terms: &Terms) -> Value {
    json!({
        "title": terms.title, "application": terms.application.name(), "scope": terms.scope.name(),
        "price": Yuan(terms.price).to_string(), "open_amount": terms.has_open_amount,
        "delivery_deadline_ms": terms.delivery_deadline_ms,
    })
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let mut rows = products::rows(&*request.or_error_page(request.read(Permission::ProductRead).await)?);
    rows.retain(|row| request.matches_search(&[&row.title, &row.product_id, &row.product_code, &row.merchant]));
    let (lang, mut page) = (request.lang, PageBuilder::named(&request, PRODUCTS));
    page.form(Form::search(&request, PRODUCTS, lang.t("商品名称、编号或商户", "Product name, ID or merchant")));
    let last = LastChanges::read(&mut page, "product").await;
    let headings = lang.t(["商品", "商户", "类型", "价格", "状态"], ["Product", "Merchant", "Type", "Price", "Status"]);
    let table = page.listing(last.table(lang, headings), rows, |row: ProductRow| {
        let cells = [
            Cell::text(&row.title).link(format!("{PRODUCTS}/{}", row.product_id)).caption(&row.product_id),
            Cell::text(&row.merchant).link(format!("{MERCHANTS}/{}", row.sp)),
            Cell::text(row.application.label(lang)).caption(row.scope.label(lang)),
            row.price_cell(lang),
            row.status_cell(lang),
        ];
        last.row(&row.product_id, cells)
    });
    page.table_or(table, lang.t("没有符合条件的商品。", "No matching products."));
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let console = Console::open(&request, Permission::ProductRead).await?;
    let product = console.lookup(|state, id: ProductId| state.product(id))?;
    let row = ProductRow::of(&console.state, product);
    let mut page = console.page(&row.title, &format!("{PRODUCTS}/{}", row.product_id));
    page.operation_buttons(&["change_product"], &[("id", &row.product_id)]);
    if matches!(product.terms().application, Application::CardSale) {
        page.operation_buttons(&["get_stock"], &[("id", &row.product_id)]);
    }
    page.facts(vec![
        (console.t("状态", "Status"), row.status_cell(console.lang)),
        (console.t("违禁词", "Prohibited words"), flag(console.lang, &WordList::of(&console.state), &row.title)),
        (console.t("商户", "Merchant"), Cell::text(&row.merchant).link(format!("{MERCHANTS}/{}", row.sp))),
        (console.t("商品编号", "Product ID"), Cell::text(&row.product_id)),
        (console.t("商品码", "Product code"), Cell::text(&row.product_code)),
        (console.t("版本", "Version"), Cell::text(row.version)),
        (console.t("提交审核", "Submitted for review"), Cell::time(row.uploaded_at).caption(&row.uploaded_by)),
    ]);
    changes::add_last(&mut page, "product", &row.product_id).await;
    page.table(terms::table(console.lang, &to_json(product.terms())));
    let versions: Vec<(u64, Value)> = (1_u64..).zip(product.versions.iter().map(to_json)).collect();
    terms::add_comparison(&mut page, &versions, &[]);
    Ok(page.render(None))
}
