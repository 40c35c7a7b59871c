//! The effects of actions on an order, and the reasons for their refusal, in words.

use mpss_client::support::Bilingual;
use mpss_domain::rails::funding::FundingSource;
use mpss_domain::{OrderId, OrderStatus, PaymentId, Refusal, State};
use mpss_values as values;
use mpss_values::{OrderActionKind, Yuan};

/// Returns the name of the account that has paid `order`, if the account is in this province.
pub(super) fn account(state: &State, order: OrderId, payment: PaymentId) -> Option<Bilingual> {
    // Another province may have named the payment.
    let account = state.payment(payment).filter(|payment| payment.order == Some(order))?.account?;
    Some(match state.link(account).map(|link| link.source) {
        Some(FundingSource::Card(card)) => {
            Bilingual::new(format!("尾号 {} 的银行卡", card.last_four), format!("card ****{}", card.last_four))
        }
        Some(FundingSource::PhoneBill(_)) => Bilingual::new("话费账户", "the phone bill"),
        Some(FundingSource::Upp) => Bilingual::new("钱包余额", "the wallet"),
        None if state.rail_payment(payment).is_none() => Bilingual::new("钱包余额", "the wallet"),
        // The card or the phone bill is no longer linked.
        None => return None,
    })
}

/// Returns the effect of a possible action on an order with this status. `amount` is in yuan.
pub(super) fn effect(
    action: OrderActionKind,
    status: values::OrderStatus,
    amount: Yuan,
    account: &Bilingual,
) -> Bilingual {
    let Bilingual { zh, en } = account;
    match (action, status) {
        (OrderActionKind::RefundOrder, _) => Bilingual::new(
            format!("{amount} 元退回{zh}，从商户的结算款中扣回。"),
            format!("{amount} yuan goes back to {en}, and is deducted from the merchant's settlement."),
        ),
        (OrderActionKind::RecordDelivery, _) => Bilingual::new(
            format!("代商户登记发货结果：接受则订单完成；拒绝则 {amount} 元退回{zh}。"),
            format!(
                "Records the merchant's answer. If it accepted, the order is complete; if it refused, {amount} yuan goes back to {en}."
            ),
        ),
        (_, values::OrderStatus::Delivering | values::OrderStatus::Delivered) => Bilingual::new(
            format!("撤销整笔订单，{amount} 元退回{zh}。"),
            format!("The whole order is cancelled, and {amount} yuan goes back to {en}."),
        ),
        _ => Bilingual::new(
            format!("撤销订单；如已扣款或冻结，{amount} 元退回{zh}。"),
            format!("The order is cancelled. If {amount} yuan was debited or held, it goes back to {en}."),
        ),
    }
}

/// Returns the reason why a refund or a reversal is refused. `status` is the order's, if it is known.
pub(super) fn refusal(refusal: Refusal, status: Option<OrderStatus>) -> Bilingual {
    let (zh, en) = match (refusal, status) {
        (Refusal::WrongOrderStatus, Some(OrderStatus::Declined | OrderStatus::Expired)) => {
            ("订单未扣款，无款可退。", "The order was not paid, so there is nothing to return.")
        }
        (Refusal::WrongOrderStatus, _) => (
            "只有已发货的订单才能退款，未完成的订单请冲正。",
            "Only a delivered order can be refunded. An unfinished order is reversed instead.",
        ),
        (Refusal::AlreadyReversed, _) => {
            ("订单已冲正或正在冲正。", "The order is reversed, or its reversal has begun.")
        }
        (Refusal::RefundExceedsPaid, _) => {
            ("订单的可退金额不足或已退完。", "The order has nothing left to refund, or not that much.")
        }
        (Refusal::PartlyRefunded, _) => {
            ("订单已有退款，不能再整笔冲正。", "The order has a refund, so it can no longer be reversed as a whole.")
        }
        (Refusal::ReversalWindowClosed, _) => ("已超过冲正期限。", "The period for a reversal has ended."),
        (Refusal::RequestTooOld, _) => ("已超过退款期限。", "The period for a refund has ended."),
        (Refusal::OrderNotFound, _) => {
            ("受理本申请的省份没有该订单。", "The province that handles this request has no such order.")
        }
        // The rule reports a zero amount like this.
        (Refusal::AmountOutOfRange, _) => (
            "提交申请时该订单不可退款，请重新申请。",
            "The order could not be refunded at the time of the request. Make a new request.",
        ),
        _ => return Bilingual::new(format!("{}。", refusal.message_zh().trim_end_matches('。')), refusal.message_en()),
    };
    Bilingual::new(zh, en)
}
