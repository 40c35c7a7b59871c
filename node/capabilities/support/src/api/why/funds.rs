//! The state of the customer's money: the last clause of a sentence.
//!
//! An order is `reversed` or `refunded` as soon as the home province has accepted that, although a bank may take longer or
//! fail. Only the home province's events therefore show that the money is back.

use mpss_domain::orders::OrderEvent;
use mpss_domain::rails::call::{CallStep, Phase};
use mpss_domain::{Money, OrderStatus, PaymentStatus, Refusal};

use super::advice::{AWAIT_RETURN, Advice, IN_SUSPENSE};
use super::template::Template;
use super::timeline::{Audience, CallFacts, Event, Exchange, Timeline};

/// The state of an order's money. The variants from `Returned` on are ordered by their need for attention.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Funds {
    Free,
    NotDebited,
    NotDebitedYet,
    Undecided,
    Held,
    Debited,
    Released,
    /// The provider has not confirmed the release of its hold.
    Releasing,
    /// It is not known here whether there was a debit, and any debit is undone.
    ReturnedIfDebited,
    /// The provider has confirmed the reversal of a debit that it may have made.
    Undone,
    /// The provider has confirmed neither the debit nor its reversal, and is not asked again.
    AwaitingReconciliation,
    /// For a merchant: the buyer has paid.
    Paid,
    /// For a merchant: the buyer has paid, and gets the money back.
    ToBuyer,
    /// For a merchant: no payment is on record.
    NotEarned,
    /// The home province has accepted the return, and does not answer now.
    Accepted,
    AwaitingHome,
    Returned,
    ChargedBack,
    /// The return has failed or got no answer, and finance has resolved the difference.
    Reconciled,
    Returning,
    InSuspense,
}

impl Funds {
    /// `{returned}` is the amount that a reversal or refund returns.
    pub(super) const fn clause(self) -> Template {
        match self {
            Self::Free => ("本单免费，不涉及扣款", "the order was free"),
            Self::NotDebited => ("没有扣款", "nothing was debited"),
            Self::NotDebitedYet => ("目前没有扣款", "nothing has been debited so far"),
            Self::Undecided => ("是否扣款尚未确定", "it is not known yet whether money was debited"),
            Self::Held => ("{account}上已预留 {amount} 元", "{amount} yuan is held on {account}"),
            Self::Debited => ("{amount} 元已从{source}支付", "{amount} yuan was paid from {source}"),
            Self::Released => (
                "{account}上预留的 {returned} 元已解除，没有扣款",
                "the hold of {returned} yuan on {account} was released",
            ),
            Self::Releasing => (
                "没有扣款，但{provider}尚未确认解除预留的 {returned} 元",
                "nothing was debited, but {provider} has not confirmed that the hold of {returned} yuan is released",
            ),
            Self::ReturnedIfDebited => ("如有扣款，会自动原路退回", "any debit is returned automatically"),
            Self::Undone => ("如有扣款，{provider}已原路退回", "{provider} has undone any debit"),
            Self::AwaitingReconciliation => (
                "如有扣款，将在与{provider}对账后由财务退回",
                "finance returns any debit after reconciliation with {provider}",
            ),
            Self::Paid => ("买家已支付 {amount} 元", "the buyer paid {amount} yuan"),
            Self::ToBuyer => ("{returned} 元退还买家", "{returned} yuan goes back to the buyer"),
            Self::NotEarned => ("本单没有收款", "no payment was received"),
            Self::Accepted => {
                ("{home}已受理将 {returned} 元退回{source}", "{home} has agreed to return {returned} yuan to {source}")
            }
            Self::AwaitingHome => (
                "{returned} 元将在{home}确认后退回{source}",
                "{returned} yuan returns to {source} as soon as {home} confirms",
            ),
            Self::Returned => ("{returned} 元已退回{source}", "{returned} yuan is back {in} {source}"),
            Self::ChargedBack => {
                ("{returned} 元已由银行通过退单退回", "the bank has returned {returned} yuan by a chargeback")
            }
            Self::Reconciled => (
                "{returned} 元的退还已由财务对账处理，请以账户明细为准",
                "finance has reviewed the return of {returned} yuan, so check the statement for the result",
            ),
            Self::Returning => (
                "{returned} 元正在退回{source}，{provider}尚未确认",
                "{returned} yuan is on its way back to {source}, which {provider} has not confirmed yet",
            ),
            Self::InSuspense => (
                "但 {returned} 元没能确认退回{source}，已挂账等待财务处理",
                "but the return of {returned} yuan to {source} is not confirmed, and awaits a review by finance",
            ),
        }
    }

    /// Returns the next steps if the money matters more than the cause.
    pub(super) const fn advice(self) -> Option<&'static Advice> {
        match self {
            Self::AwaitingHome | Self::Returning => Some(AWAIT_RETURN),
            Self::InSuspense => Some(IN_SUSPENSE),
            _ => None,
        }
    }

    /// Returns the state of the money of an order that is declined, reversing or reversed.
    pub(super) fn after_failure(timeline: &Timeline, audience: Audience) -> Self {
        let was_paid =
            [OrderEvent::Paid, OrderEvent::Reserved, OrderEvent::LatePayment].map(|event| timeline.has(event));
        let was_paid = was_paid.contains(&true);
        if audience == Audience::Merchant {
            return if was_paid { Self::ToBuyer } else { Self::NotEarned };
        }
        let Some(payment) = timeline.payment() else {
            let is_unknown_at_home = timeline.events().any(|event| matches!(event, Event::NoPayment));
            // The home province also answers `already_reversed` after it has given up waiting for a bank.
            let is_declined = timeline.order_events().any(
                |(_, event)| matches!(event, OrderEvent::Declined(refusal) if refusal != Refusal::AlreadyReversed),
            );
            return match timeline.order().map(|order| order.status) {
                Some(OrderStatus::Reversing) if was_paid => Self::AwaitingHome,
                _ if was_paid => Self::Accepted,
                _ if is_declined || is_unknown_at_home => Self::NotDebited,
                _ => Self::ReturnedIfDebited,
            };
        };
        match payment.status {
            _ if !payment.is_accepted || payment.refusal.is_some() => Self::NotDebited,
            Some(PaymentStatus::Captured | PaymentStatus::Reserved) => Self::AwaitingHome,
            Some(PaymentStatus::Pending) => Self::ReturnedIfDebited,
            status => match timeline.calls().rfind(|call| call.exchange == Exchange::Reversal) {
                Some(call) => Self::of_reversal(call),
                None if status == Some(PaymentStatus::Released) => Self::Released,
                // The debit was never sent to the provider.
                None if timeline.calls().next().is_some() => Self::NotDebited,
                None => Self::Returned,
            },
        }
    }

    /// Returns the state of the money after the last call of a reversal.
    fn of_reversal(call: &CallFacts) -> Self {
        match (call.step, call.phase) {
            (CallStep::Release, Phase::Approved) => Self::Released,
            (CallStep::Release, _) => Self::Releasing,
            // The provider has declined the debit after all.
            (CallStep::Undo, Phase::NotDone) => Self::NotDebited,
            (CallStep::Undo, Phase::Approved) => Self::Undone,
            (CallStep::Undo, phase) if phase.is_final() => Self::AwaitingReconciliation,
            (CallStep::Undo, _) => Self::ReturnedIfDebited,
            _ => Self::of_return(call),
        }
    }

    /// Returns the state of the completed refunds that needs most attention, and the amount that is in that state.
    pub(super) fn after_refunds(timeline: &Timeline, audience: Audience, refunded: Money) -> (Self, Money) {
        if audience == Audience::Merchant {
            return (Self::ToBuyer, refunded);
        }
        if timeline.payment().is_none() {
            return (Self::Accepted, refunded);
        }
        let calls = || timeline.calls().filter(|call| matches!(call.exchange, Exchange::Refund(_)));
        match calls().map(Self::of_return).max().filter(|state| *state != Self::Returned) {
            Some(state) => {
                let amounts = calls().filter(|call| Self::of_return(call) == state).map(|call| call.amount.as_fen());
                (state, Money::fen(amounts.fold(0, i64::saturating_add)))
            }
            None => (Self::Returned, refunded),
        }
    }

    /// Returns the state of the money that a void or a refund returns.
    pub(super) fn of_return(call: &CallFacts) -> Self {
        match call.phase {
            Phase::Approved => Self::Returned,
            Phase::Declined(Refusal::ChargedBack) => Self::ChargedBack,
            phase if !phase.is_final() => Self::Returning,
            _ if call.is_in_suspense => Self::InSuspense,
            _ => Self::Reconciled,
        }
    }
}
