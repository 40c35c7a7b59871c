//! Order page for finance staff. The order is read through the API, which audits the access.

use mpss_api_types::endpoints;
use mpss_domain::staff::Permission;

use super::console::Console;
use crate::builder::Cell;
use crate::labels::label;
use crate::request::{PageRequest, PageResult};
use crate::routes::ORDERS;

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    if !request.can(Permission::OrderRead) {
        return Err(request.not_found().into());
    }
    let order = request.or_error_page(request.api().call(endpoints::order(request.id())).await)?;
    let account = order.account_kind.as_deref().map(|kind| label(console.lang, kind));
    let extra = vec![
        (console.t("商户", "Merchant"), Cell::text(&order.product.sp_name)),
        (console.t("付款账户", "Paid from"), Cell::maybe(account)),
    ];
    Ok(crate::orders::details(&request, ORDERS, &order, extra).render(None))
}
