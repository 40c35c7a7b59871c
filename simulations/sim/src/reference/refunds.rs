//! Refunds (退款): separate transactions that return part or all of a payment to its account, in total never more than
//! was paid (source §6.5).

use mpss_domain::orders::OrderEvent;
use mpss_domain::state::journal::{ManualChange, PostingReason};
use mpss_domain::{
    Effect, LedgerAccount, Money, OrderId, OrderStatus, Outcome, PaymentId, RefundId, Refusal, SmsContent,
};

use super::Reference;
use super::purchase::check_amount;
use super::wallet::Movement;

impl Reference {
    /// Checks, in order: amount, order, reversal, delivery, revealed cards, closed draw, age of the payment, remaining
    /// amount, whole units and bills, used tickets.
    pub(super) fn refund_order(&mut self, id: OrderId, amount: Money, reason: &str) -> Result<Outcome, Refusal> {
        check_amount(amount)?;
        let order = self.sale(id)?;
        match order.status() {
            OrderStatus::Reversing | OrderStatus::Reversed => return Err(Refusal::AlreadyReversed),
            OrderStatus::Delivered | OrderStatus::PartlyRefunded | OrderStatus::Refunded => {}
            _ => return Err(Refusal::WrongOrderStatus),
        }
        order.check_not_revealed()?;
        self.check_not_at_stake(order)?;
        let paid_at = order.paid_at().expect("what was delivered was paid");
        if paid_at.0.saturating_add(self.policy.retention_ms) < self.now.0 {
            return Err(Refusal::RequestTooOld);
        }
        let set_aside: Money = order.pending_refunds().map(|(_, amount)| amount).sum();
        if order.refunded() + set_aside + amount > order.amount {
            return Err(Refusal::RefundExceedsPaid);
        }
        order.check_whole_units(amount)?;
        order.check_whole_bill(amount)?;

        let home = order.home;
        let sp = order.sp;
        let payment = order.payment;
        let refund: RefundId = self.ids.next(self.now, self.province);
        self.event(id, OrderEvent::RefundRequested(refund, amount));
        if home == self.province {
            self.refund_to_account(payment, refund, amount, LedgerAccount::SpPayable(sp));
            self.event(id, OrderEvent::Refunded(refund, amount));
        } else {
            self.effect(Effect::RefundPayment { order: id, refund, amount, home });
        }
        self.ordered(ManualChange::Refund(id, refund), "", reason);
        Ok(Outcome::Refund(id, refund))
    }

    /// Records the home province's response to a refund. Only the first response counts.
    pub(super) fn record_refund(
        &mut self,
        id: OrderId,
        refund: RefundId,
        result: Result<(), Refusal>,
    ) -> Result<Outcome, Refusal> {
        let order = self.sale(id)?;
        let (home, sp) = (order.home, order.sp);
        let in_flight = order.pending_refunds().find(|(known, _)| *known == refund);
        if let Some((_, amount)) = in_flight {
            let is_it = |requested: &Effect| matches!(requested, Effect::RefundPayment { refund: known, .. } if *known == refund);
            self.complete_requests(is_it);
            match result {
                Ok(()) => {
                    let (sp, home) = (LedgerAccount::SpPayable(sp), LedgerAccount::DueFrom(home));
                    self.post(PostingReason::Refund(id, refund), sp, home, amount);
                    self.event(id, OrderEvent::Refunded(refund, amount));
                }
                Err(refusal) => self.event(id, OrderEvent::RefundDeclined(refund, refusal)),
            }
        } else if !order.has(|event| matches!(event, OrderEvent::RefundRequested(known, _) if *known == refund)) {
            return Err(Refusal::WrongOrderStatus);
        }
        Ok(Outcome::Refund(id, refund))
    }

    /// Credits a refund, regardless of the account's status. It does not restore the daily limit.
    pub(super) fn refund_to_account(&mut self, id: PaymentId, refund: RefundId, amount: Money, against: LedgerAccount) {
        let payment = self.payments.get_mut(&id).expect("a refunded payment exists");
        payment.refunds.push((refund, amount));
        let (order, msisdn, account) = payment.parties();
        let back = Movement::of(amount, PostingReason::Refund(order, refund), against);
        let balance = self.move_money(account, &back);
        self.send_sms(msisdn, SmsContent::Refunded { order, amount, balance });
    }
}
