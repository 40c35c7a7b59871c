//! The tasks on an order.

use mpss_api::ApiProblem;
use mpss_client::OrderResponse;
use mpss_domain::Money;
use mpss_pages::builder::{Cell, PageBuilder};
use mpss_pages::layout::{self, FormError};
use mpss_pages::task::input::{choice, text, yuan};
use mpss_pages::task::{Options, Scope, Task};
use mpss_values::{OrderStatus, ShipmentStatus};
use serde::Deserialize;

fn unit_price(order: &OrderResponse) -> Money {
    Money::fen(order.amount.0.as_fen() / i64::from(order.quantity.max(1)))
}

/// Describes the order, unless its province does not respond.
fn add_order(page: &mut PageBuilder<'_>, scope: &Scope<'_>) {
    let Ok(order) = OrderResponse::deserialize(scope.record) else { return };
    let request = scope.request;
    let units = (order.quantity > 1).then(|| format!("{} × {}", layout::yuan(unit_price(&order)), order.quantity));
    let merchant = request.own_sp().is_none().then_some(&order.product.sp_name);
    page.facts(vec![
        (request.t("商品", "Product"), Cell::text(&order.product.title)),
        (request.t("商户", "Merchant"), Cell::maybe(merchant)),
        (request.t("买家", "Buyer"), Cell::text(&order.msisdn)),
        (request.t("订单金额", "Amount of the order"), Cell::yuan(order.amount).caption(units.unwrap_or_default())),
        (request.t("已退款", "Refunded"), Cell::yuan_if_any(order.refunded)),
        (request.t("退款处理中", "Being refunded"), Cell::yuan_if_any(order.refund_pending)),
    ]);
}

/// Says which amounts can be refunded, if the API has refused the amount.
fn explain_amount(scope: &Scope<'_>, problem: &ApiProblem) -> Option<FormError> {
    let order = OrderResponse::deserialize(scope.record).ok()?;
    let price = layout::yuan(unit_price(&order));
    let left = layout::yuan(order.refundable()?);
    let (zh, en) = match problem.code.as_str() {
        "refund_exceeds_paid" => (format!("最多可退 {left}。"), format!("You can refund at most {left}.")),
        "whole_units_only" if order.quantity == 1 => {
            (format!("该订单只能全额退款，即 {left}。"), format!("This order can only be refunded in full: {left}."))
        }
        "whole_units_only" => (
            format!("只能按整张退款：每张 {price}，最多可退 {left}。"),
            format!("Refund whole units only: {price} each, and at most {left}."),
        ),
        "ticket_used" => (
            format!("已使用的票不能退款。只能退未使用的票，每张 {price}。"),
            format!("A used ticket cannot be refunded. Refund only the unused ones, at {price} each."),
        ),
        _ => return None,
    };
    Some(FormError::new("amount", &scope.lang.t(zh, en), &problem.code))
}

pub(crate) fn tasks() -> Vec<Task> {
    let task = |operation, zh: &str, en: &str| {
        Task::new(operation, zh, en)
            .subject(text("id", "订单号", "Order number"))
            .reads("/v1/orders/{id}")
            .preface(add_order)
    };
    let results = [
        ("accepted", "已交付，交易成功", "Delivered: complete the order"),
        ("refused", "无法交付，款项退回买家", "Not deliverable: return the money"),
    ];
    vec![
        task("refund_order", "退款", "Refund")
            .intro(
                "款项将退回买家的付款账户，退款后无法撤销。",
                "The money goes back to the account that paid. A refund cannot be undone.",
            )
            .explains(explain_amount)
            .done("退款已受理，结果见订单进度。", "The refund is accepted. The timeline shows its result.")
            .inputs([
                yuan("amount", "退款金额", "Refund amount")
                    .hint("可以只退一部分；票券须按整张退款。", "You can refund a part, but only whole tickets."),
                text("reason", "退款原因", "Reason"),
            ]),
        task("reverse_order", "冲正", "Reverse")
            .intro(
                "撤销整笔交易，款项全额退回买家。冲正后无法恢复。",
                "The whole order is cancelled and the buyer gets all the money back. This cannot be undone.",
            )
            .inputs([text("reason", "冲正原因", "Reason")]),
        task("record_delivery", "登记交付", "Record delivery").inputs([
            choice("result", "交付结果", "Result", Options::fixed(results)),
            text("reason", "说明", "Reason").optional(),
        ]),
        task("record_shipment", "登记发货", "Record shipment")
            .intro("买家将收到含运单号的短信。", "The buyer gets an SMS with the tracking number.")
            .inputs([text("carrier", "快递公司", "Carrier"), text("tracking_number", "运单号", "Tracking number")]),
    ]
}

/// Adds the button that records the shipment of `order`, if it awaits one.
pub(crate) fn add_shipment_button(page: &mut PageBuilder<'_>, order: &OrderResponse) {
    let is_kept = matches!(order.status, OrderStatus::Delivered | OrderStatus::PartlyRefunded);
    if is_kept && order.shipment.as_ref().is_some_and(|shipment| shipment.status == ShipmentStatus::NotShipped) {
        page.task_buttons(&["record_shipment"], &[("id", &order.order_id.to_string())]);
    }
}
