//! Order details as merchants and finance staff see them.

use mpss_domain::Msisdn;

use crate::sheet::{Cell, Sheet, Table};
use crate::view::{Order, fen};
use crate::visit::Visit;
use crate::words::named;

/// Starts the page of `order` under the path `parent`: its facts, followed by `extra`, and its timeline.
pub(crate) fn details<'a>(
    visit: &'a Visit,
    parent: &str,
    order: &Order,
    extra: Vec<(&'static str, Cell)>,
) -> Sheet<'a> {
    let title = format!("{} · {}", visit.t("订单", "Order"), order.product.title);
    let mut sheet = Sheet::new(visit, &title, &format!("{parent}/{}", order.order_id));
    let buyer = order.msisdn.parse().map_or_else(|_| order.msisdn.clone(), Msisdn::masked);
    let mut facts = vec![
        (visit.t("状态", "Status"), Cell::status(visit.lang, &order.status)),
        (visit.t("金额", "Amount"), Cell::yuan(&order.amount)),
        (visit.t("已退款", "Refunded"), Cell::money_if_any(fen(&order.refunded))),
        (visit.t("数量", "Quantity"), Cell::count(order.quantity)),
        (visit.t("买家", "Buyer"), Cell::text(buyer)),
        (visit.t("下单时间", "Placed at"), Cell::timestamp(order.taken_at())),
        (visit.t("账单号", "Bill number"), Cell::maybe(order.bill_number.as_ref())),
        (visit.t("订单号", "Order number"), Cell::text(&order.order_id)),
    ];
    facts.extend(extra);
    sheet.facts(facts);

    let mut timeline = Table::new([visit.t("事件", "Event"), visit.t("时间", "Time")]);
    for entry in &order.timeline {
        timeline.row([Cell::text(named(visit.lang, &entry.event)), Cell::timestamp(&entry.at)]);
    }
    sheet.section(visit.t("订单进度", "Timeline"), timeline);
    sheet
}
