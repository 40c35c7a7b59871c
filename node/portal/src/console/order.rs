//! An order as staff see it. It is read through the API, which audits the access.

use mpss_api_types::endpoints;
use mpss_domain::staff::Permission;

use crate::builder::Cell;
use crate::labels::label;
use crate::request::{PageRequest, PageResult};
use crate::routes::{MERCHANTS, ORDERS};

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::OrderRead)?;
    let order = request.or_error_page(request.api().call(endpoints::order(request.id())).await)?;
    let account = order.account_kind.as_deref().map(|kind| label(request.lang, kind));
    let [home, serving] = [&order.home_province, &order.serving_province].map(|code| request.province_name(code));
    let merchant = Cell::text(&order.product.sp_name).link(format!("{MERCHANTS}/{}", order.product.sp_id));
    let extra = vec![
        (request.t("商户", "Merchant"), merchant),
        (request.t("付款账户", "Paid from"), Cell::maybe(account)),
        (request.t("归属省 → 受理省", "Home → serving province"), Cell::text(format!("{home} → {serving}"))),
        (request.t("支付编号", "Payment ID"), Cell::text(&order.payment_id)),
    ];
    let mut page = crate::orders::details(&request, ORDERS, &order, extra);
    if let Some(amount) = order.refundable() {
        page.operation_buttons(&["refund_order", "reverse_order"], &[("id", request.id()), ("amount", &amount)]);
    } else if order.status == "delivering" {
        page.operation_buttons(&["record_delivery", "reverse_order"], &[("id", request.id())]);
    }
    Ok(page.render(None))
}
