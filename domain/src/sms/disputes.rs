//! SMS about a dispute.

use serde::{Deserialize, Serialize};

use crate::base::ids::OrderId;
use crate::base::money::Money;
use crate::base::time::LogTime;
use crate::sms::formats::{time_en, time_zh};

/// The content of an SMS about a dispute. Amounts are in fen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DisputeSms {
    /// The dispute was opened.
    Opened {
        /// The disputed order.
        order: OrderId,
        /// The amount claimed.
        amount: Money,
        /// The deadline for the decision.
        decide_by: LogTime,
    },
    /// The second line must decide, after an answer, an appeal or a declined refund.
    UnderReview {
        /// The disputed order.
        order: OrderId,
        /// The deadline for the decision.
        decide_by: LogTime,
    },
    /// The SP has missed its deadline.
    Unanswered {
        /// The disputed order.
        order: OrderId,
        /// The amount that is refunded.
        awarded: Money,
    },
    /// The SP has accepted the claim.
    Accepted {
        /// The disputed order.
        order: OrderId,
        /// The amount that is refunded.
        awarded: Money,
    },
    /// The second line has decided.
    Decided {
        /// The disputed order.
        order: OrderId,
        /// The amount awarded; zero if the claim is rejected.
        awarded: Money,
        /// The deadline for the buyer's appeal, if there can be one.
        appeal_by: Option<LogTime>,
    },
    /// The buyer has withdrawn the claim.
    Withdrawn {
        /// The disputed order.
        order: OrderId,
    },
    /// The money was returned in another way.
    Returned {
        /// The disputed order.
        order: OrderId,
    },
    /// The order can no longer be refunded.
    NotRefundable {
        /// The disputed order.
        order: OrderId,
    },
    /// For the SP's contact: a dispute needs an answer.
    AnswerNeeded {
        /// The disputed order.
        order: OrderId,
        /// The amount claimed.
        amount: Money,
        /// The SP's deadline.
        answer_by: LogTime,
    },
}

impl DisputeSms {
    pub(crate) fn chinese(&self) -> String {
        match *self {
            Self::Opened { order, amount, decide_by } => {
                format!(
                    "订单{order}的争议已受理，金额{amount}元，已通知商户答复，将于{}前处理完毕。",
                    time_zh(decide_by)
                )
            }
            Self::UnderReview { order, decide_by } => {
                format!("订单{order}的争议正在审核，将于{}前裁定。", time_zh(decide_by))
            }
            Self::Unanswered { order, awarded } => format!("商户未按期答复订单{order}的争议，{awarded}元将原路退回。"),
            Self::Accepted { order, awarded } => format!("商户已接受订单{order}的争议，{awarded}元将原路退回。"),
            Self::Decided { order, awarded, appeal_by } => {
                let result = if awarded.is_positive() {
                    format!("支持退款{awarded}元")
                } else {
                    "不支持退款".to_owned()
                };
                let appeal = appeal_by.map(|at| format!("如有异议，可于{}前申诉一次。", time_zh(at)));
                format!("订单{order}的争议已裁定：{result}。{}", appeal.as_deref().unwrap_or("已退款项不会扣回。"))
            }
            Self::Withdrawn { order } => format!("订单{order}的争议已撤回。"),
            Self::Returned { order } => format!("订单{order}的款项已退回，争议已办结。"),
            Self::NotRefundable { order } => format!("订单{order}已使用或已截止，无法退款，争议已办结。"),
            Self::AnswerNeeded { order, amount, answer_by } => format!(
                "贵商户的订单{order}发生争议，金额{amount}元。请于{}前登录商户控制台答复，逾期该款项可能从结算款中扣除。",
                time_zh(answer_by)
            ),
        }
    }

    pub(crate) fn english(&self) -> String {
        match *self {
            Self::Opened { order, amount, decide_by } => format!(
                "Your dispute of {amount} yuan about order {order} was sent to the merchant. Expect a result by {}.",
                time_en(decide_by)
            ),
            Self::UnderReview { order, decide_by } => {
                format!(
                    "Your dispute about order {order} is under review. Expect a decision by {}.",
                    time_en(decide_by)
                )
            }
            Self::Unanswered { order, awarded } => {
                format!("The merchant did not answer your dispute about order {order}, so {awarded} yuan is refunded.")
            }
            Self::Accepted { order, awarded } => {
                format!("The merchant accepted your dispute about order {order}, so {awarded} yuan is refunded.")
            }
            Self::Decided { order, awarded, appeal_by } => {
                let result =
                    if awarded.is_positive() { format!("upheld for {awarded} yuan") } else { "rejected".to_owned() };
                let appeal = appeal_by.map(|at| format!("You can appeal once in the portal until {}.", time_en(at)));
                let next = appeal.as_deref().unwrap_or("You keep any refund.");
                format!("Your dispute about order {order} was {result}. {next}")
            }
            Self::Withdrawn { order } => format!("Your dispute about order {order} was withdrawn."),
            Self::Returned { order } => format!("The money for order {order} was returned, so your dispute is closed."),
            Self::NotRefundable { order } => {
                format!("Order {order} was used or has closed and cannot be refunded, so your dispute is closed.")
            }
            Self::AnswerNeeded { order, amount, answer_by } => format!(
                "{amount} yuan of your sale {order} is disputed. Answer in the merchant console by {}, or it may be deducted.",
                time_en(answer_by)
            ),
        }
    }
}
