//! The order behind a difference or a line of a statement, with its timeline. It is read at the API, which audits the look.

use mpss_domain::Msisdn;
use mpss_domain::staff::Act;

use super::ORDERS;
use super::desk::Desk;
use crate::sheet::{Cell, Table};
use crate::view::{Order, fen};
use crate::visit::{Shown, Visit};

pub(super) async fn show(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    if !visit.may(Act::OrderLook) {
        return Err(visit.nowhere().into());
    }
    let order: Order = visit.told(visit.api().get(&["orders", visit.id()], &[]).await)?;
    let p = visit.page("", "");
    let mut sheet = desk.sheet(
        &format!("{} · {}", desk.t("订单", "Order"), order.product.title),
        &format!("{ORDERS}/{}", order.order_id),
    );
    let buyer = order.msisdn.parse().map_or_else(|_| order.msisdn.clone(), Msisdn::masked);
    sheet.facts(vec![
        (desk.t("状态", "Status"), Cell::text(p.named(&order.status))),
        (desk.t("金额", "Amount"), Cell::money(fen(&order.amount))),
        (desk.t("已退款", "Refunded"), Cell::money_if_any(fen(&order.refunded))),
        (desk.t("商户", "Merchant"), Cell::text(&order.product.sp_name)),
        (desk.t("买家", "Buyer"), Cell::text(buyer)),
        (desk.t("付款账户", "Paid from"), Cell::maybe(order.account_kind.as_deref().map(|kind| p.named(kind)))),
        (desk.t("订单号", "Order number"), Cell::text(&order.order_id)),
    ]);
    let mut timeline = Table::new([desk.t("事件", "Event"), desk.t("时间", "Time")]);
    for happened in &order.timeline {
        timeline.row([Cell::text(p.named(&happened.event)), Cell::text(p.when(&happened.at))]);
    }
    sheet.section(desk.t("订单进度", "Timeline"), timeline);
    Ok(sheet.shown(None))
}
