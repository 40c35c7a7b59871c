//! A product as staff see it: its terms, and the differences between its versions.

use mpss_core::amount::Yuan;
use mpss_domain::ProductId;
use mpss_domain::products::Terms;
use mpss_domain::staff::Permission;
use serde_json::{Value, json};

use super::changes;
use crate::builder::Cell;
use crate::finance::console::Console;
use crate::products::ProductRow;
use crate::request::{PageRequest, PageResult};
use crate::routes::{MERCHANTS, PRODUCTS};
use crate::terms;

fn to_json(terms: &Terms) -> Value {
    json!({
        "title": terms.title, "application": terms.application.name(), "scope": terms.scope.name(),
        "price": Yuan(terms.price).to_string(), "delivery_deadline_ms": terms.delivery_deadline_ms,
    })
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let console = Console::open(&request, Permission::ProductRead).await?;
    let product = console.lookup(|state, id: ProductId| state.product(id))?;
    let row = ProductRow::of(&console.state, product);
    let mut page = console.page(&row.title, &format!("{PRODUCTS}/{}", row.product_id));
    page.operation_buttons(&["change_product", "get_stock"], &[("id", &row.product_id)]);
    page.facts(vec![
        (console.t("状态", "Status"), row.status_cell(console.lang)),
        (console.t("商户", "Merchant"), Cell::text(&row.merchant).link(format!("{MERCHANTS}/{}", row.sp))),
        (console.t("商品编号", "Product ID"), Cell::text(&row.product_id)),
        (console.t("版本", "Version"), Cell::text(row.version)),
        (console.t("提交审核", "Submitted for review"), Cell::timestamp(&row.uploaded_at).caption(&row.uploaded_by)),
    ]);
    changes::add_last(&mut page, "product", &row.product_id).await;
    page.table(terms::table(console.lang, &to_json(product.terms())));
    let versions: Vec<(u64, Value)> = (1_u64..).zip(product.versions.iter().map(to_json)).collect();
    terms::add_comparison(&mut page, &versions, &[]);
    Ok(page.render(None))
}
