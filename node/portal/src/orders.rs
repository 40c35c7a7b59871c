//! Order details as merchants and finance staff see them.

use mpss_api_types::OrderResponse;
use mpss_domain::Msisdn;

use crate::builder::{Cell, PageBuilder, Table};
use crate::labels::label;
use crate::request::PageRequest;

/// Starts the page of `order` under the path `parent`: its facts, followed by `extra`, and its timeline.
pub(crate) fn details<'a>(
    request: &'a PageRequest,
    parent: &str,
    order: &OrderResponse,
    extra: Vec<(&'static str, Cell)>,
) -> PageBuilder<'a> {
    let title = format!("{} · {}", request.t("订单", "Order"), order.product.title);
    let mut page = PageBuilder::new(request, &title, &format!("{parent}/{}", order.order_id));
    let buyer = order.msisdn.parse().map_or_else(|_| order.msisdn.to_string(), Msisdn::masked);
    let mut facts = vec![
        (request.t("状态", "Status"), Cell::status(request.lang, &order.status)),
        (request.t("金额", "Amount"), Cell::yuan(&order.amount)),
        (request.t("已退款", "Refunded"), Cell::yuan_if_any(&order.refunded)),
        (request.t("数量", "Quantity"), Cell::count(order.quantity)),
        (request.t("买家", "Buyer"), Cell::text(buyer)),
        (request.t("下单时间", "Placed at"), Cell::timestamp(order.placed_at())),
        (request.t("账单号", "Bill number"), Cell::maybe(order.bill_number.as_ref())),
        (request.t("订单号", "Order number"), Cell::text(&order.order_id)),
    ];
    facts.extend(extra);
    page.facts(facts);

    let mut timeline = Table::new([request.t("事件", "Event"), request.t("时间", "Time")]);
    for entry in &order.timeline {
        timeline.row([Cell::text(label(request.lang, &entry.event)), Cell::timestamp(&entry.at)]);
    }
    page.section(request.t("订单进度", "Timeline"), timeline);
    page
}
