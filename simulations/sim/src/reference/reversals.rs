//! Reversals (冲正), which undo an order completely and permanently (source §6.5).

use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::state::journal::{ManualChange, PostingReason};
use mpss_domain::{
    Effect, LedgerAccount, Money, OrderId, OrderStatus, Outcome, PaymentId, Refusal, ReversalId, SmsContent,
};

use super::Reference;
use super::days::day_of;
use super::orders::is_request_for;
use super::wallet::Movement;

impl Reference {
    /// Checks, in order: order, earlier reversal, status, completed or pending refunds, revealed cards, used tickets,
    /// shipment, closed draw, reversal window.
    pub(super) fn reverse_order(
        &mut self,
        id: OrderId,
        reason: ReversalReason,
        note: &str,
    ) -> Result<Outcome, Refusal> {
        let order = self.sale(id)?;
        let status = order.status();
        if matches!(status, OrderStatus::Reversing | OrderStatus::Reversed) {
            return Err(Refusal::AlreadyReversed);
        }
        if status == OrderStatus::Declined {
            return Err(Refusal::WrongOrderStatus);
        }
        if order.refunded().is_positive() || order.pending_refunds().next().is_some() {
            return Err(Refusal::PartlyRefunded);
        }
        if status == OrderStatus::Delivered {
            order.check_not_revealed()?;
            order.check_not_used()?;
            order.check_not_sent()?;
            self.check_not_at_stake(order)?;
            let paid_at = order.paid_at().expect("what was delivered was paid");
            if paid_at.0.saturating_add(self.policy.reversal_window_ms) < self.now.0 {
                return Err(Refusal::ReversalWindowClosed);
            }
        }
        self.reverse(id, reason);
        self.ordered(ManualChange::Reversal(id), "", note);
        Ok(Outcome::Order(id))
    }

    /// Reverses an order whose payment has an unknown outcome.
    pub(super) fn abandon_payment(&mut self, id: OrderId) -> Result<Outcome, Refusal> {
        if self.sale(id)?.status() == OrderStatus::Paying {
            self.reverse(id, ReversalReason::PaymentUnknown);
        }
        Ok(Outcome::Order(id))
    }

    /// Completes a reversal that the home province has acknowledged, and undoes the local postings.
    pub(super) fn record_reversal(&mut self, id: OrderId) -> Result<Outcome, Refusal> {
        let order = self.sale(id)?;
        let status = order.status();
        let booked = order.is_booked();
        let home = order.home;
        let sp = order.sp;
        let amount = order.amount;
        match status {
            OrderStatus::Reversed => {}
            OrderStatus::Reversing => {
                self.complete_requests(|effect| is_request_for(effect, id));
                if booked {
                    let (sp, home) = (LedgerAccount::SpPayable(sp), LedgerAccount::DueFrom(home));
                    self.post(PostingReason::Reversal(id), sp, home, amount);
                }
                self.event(id, OrderEvent::Reversed);
            }
            _ => return Err(Refusal::WrongOrderStatus),
        }
        Ok(Outcome::Order(id))
    }

    /// Starts the reversal of an order that is paying, delivering or delivered. For a local subscriber it completes at
    /// once.
    pub(super) fn reverse(&mut self, id: OrderId, reason: ReversalReason) {
        let reversal: ReversalId = self.ids.next(self.now, self.province);
        let order = &self.orders[&id];
        let sp = order.sp;
        let home = order.home;
        let payment = order.payment;
        // The SP is never notified of orders from the vault.
        let sp_was_notified = order.has(|event| *event == OrderEvent::DeliveryRequested) && !order.from_vault;
        self.complete_requests(|effect| is_request_for(effect, id));
        self.event(id, OrderEvent::ReversalRequested(reversal, reason));
        if sp_was_notified && reason != ReversalReason::SpRefused {
            self.effect(Effect::CancelWebhook { sp, order: id });
        }
        if home == self.province {
            self.undo_payment(payment, reversal, LedgerAccount::SpPayable(sp));
            self.event(id, OrderEvent::Reversed);
        } else {
            self.effect(Effect::ReversePayment { order: id, home });
        }
    }

    /// Returns the money, regardless of the account's status. On the day of the debit, it also restores the daily
    /// limit.
    pub(super) fn undo_payment(&mut self, id: PaymentId, reversal: ReversalId, against: LedgerAccount) {
        let payment = self.payments.get_mut(&id).expect("what is undone was paid");
        payment.reversal = Some(reversal);
        let amount = payment.amount;
        let (order, msisdn, account) = payment.parties();
        let counted = payment.bill.is_none() && payment.day == day_of(self.now);
        let use_undone = if counted { -amount } else { Money::ZERO };
        let back = Movement::of(amount, PostingReason::Reversal(order), against).using(use_undone);
        let balance = self.move_money(account, &back);
        let content = match amount {
            Money::ZERO => SmsContent::FreeOrderReversed { order },
            _ => SmsContent::Reversed { order, amount, balance },
        };
        self.send_sms(msisdn, content);
    }
}
