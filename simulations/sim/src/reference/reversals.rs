//! Reversals (冲正), which undo an order completely and permanently (source §6.5).

use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{ReversePayment, ReverseSale};
use mpss_domain::compliance::tills::SaleRecord;
use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::state::journal::{JournalBody, ManualChange, PostingReason};
use mpss_domain::{
    Effect, LedgerAccount, Money, Order, OrderId, OrderStatus, Outcome, Payment, PaymentId, PaymentStatus, Refusal,
    ReversalId, SmsContent,
};

use super::orders::{happened, paid_at};
use super::payments::{Charged, is_undone};
use super::step::{Step, require};
use super::wallet::Movement;

impl Step<'_> {
    pub(super) fn reverse_order(
        &mut self,
        id: OrderId,
        reason: ReversalReason,
        note: &str,
    ) -> Result<Outcome, Refusal> {
        self.check_reversible(id)?;
        self.reverse(id, reason);
        self.record_initiator(ManualChange::Reversal(id), "", note);
        Ok(Outcome::Order(id))
    }

    /// Checks, in order: order, earlier reversal, status, completed or pending refunds; once delivered, revealed cards,
    /// used tickets, shipment, closed draw, reversal window; an award.
    pub(super) fn check_reversible(&mut self, id: OrderId) -> Result<(), Refusal> {
        let order = self.order_to_return(id, Refusal::ReversalWindowClosed)?;
        require(!matches!(order.status, OrderStatus::Declined | OrderStatus::Expired), Refusal::WrongOrderStatus)?;
        require(order.refunded + order.refund_pending == Money::ZERO, Refusal::PartlyRefunded)?;
        if order.status == OrderStatus::Delivered {
            require(!happened(&order, OrderEvent::CardsRevealed), Refusal::CardRevealed)?;
            super::tickets::check_not_used(&order)?;
            require(!happened(&order, OrderEvent::Shipped), Refusal::AlreadyShipped)?;
            self.check_not_at_stake(&order)?;
            let is_in_window = self.now.ms_since(paid_at(&order)) <= self.before.policy().reversal_window_ms;
            require(is_in_window, Refusal::ReversalWindowClosed)?;
        }
        require(!self.is_awarded(id), Refusal::OrderAwarded)
    }

    /// Returns an order that is not reversed. One that was evicted and is past retention gets the refusal `too_old`.
    pub(super) fn order_to_return(&mut self, id: OrderId, too_old: Refusal) -> Result<Order, Refusal> {
        let is_old = id.province() == Some(self.province) && id.issued_at() < self.prunable_before();
        let may_be_evicted = is_old && self.order(id).is_none() && self.before.cold_policy().is_some();
        self.follow_refusal(|found| may_be_evicted && found == too_old)?;
        let order = self.known_order(id)?;
        require(!matches!(order.status, OrderStatus::Reversing | OrderStatus::Reversed), Refusal::AlreadyReversed)?;
        Ok(order)
    }

    /// Reverses a till's sale by its reference. A sale that has not arrived can then never pay.
    pub(super) fn reverse_sale(&mut self, request: &ReverseSale) -> Result<Outcome, Refusal> {
        let &ReverseSale { terminal, reference, unless_paid } = request;
        let sp = self.usable_terminal(terminal, false)?.terms.sp;
        let sale = self.order_with_reference(sp, reference).filter(|id| self.before.terminal_of(*id) == Some(terminal));
        let Some(id) = sale else {
            self.expect("the sale", &Some(SaleRecord::Cancelled), &self.found.state.till_sale(terminal, reference));
            return Ok(Outcome::Reversed);
        };
        match self.known_order(id)?.status {
            OrderStatus::Paying if unless_paid => self.reverse(id, ReversalReason::PaymentUnknown),
            OrderStatus::Declined | OrderStatus::Reversing | OrderStatus::Reversed => {}
            _ if unless_paid => {}
            _ => {
                let note = format!("terminal {terminal}");
                // If the SP's funds do not cover the reversal, a refund is held for the till.
                if self.found.refusal() == Some(Refusal::ReversalHeld) && self.check_reversible(id).is_ok() {
                    let amount = self.order_mut(id).amount;
                    let refund = self.begin_refund(id, amount);
                    self.record_initiator(ManualChange::Refund(id, refund), "", &note);
                }
                self.follow_controls()?;
                self.reverse_order(id, ReversalReason::SpRequested, &note)?;
            }
        }
        Ok(Outcome::Order(id))
    }

    /// Reverses an order whose payment has an unknown outcome.
    pub(super) fn abandon_payment(&mut self, id: OrderId) -> Result<Outcome, Refusal> {
        if matches!(self.known_order(id)?.status, OrderStatus::Paying | OrderStatus::AwaitingConfirmation) {
            self.reverse(id, ReversalReason::PaymentUnknown);
        }
        Ok(Outcome::Order(id))
    }

    /// Starts the reversal of an order. For a local buyer, the order is reversed at once.
    pub(super) fn reverse(&mut self, id: OrderId, reason: ReversalReason) {
        let reversal = self.new_id(self.upcoming(|body| match body {
            JournalBody::OrderMoved { event: OrderEvent::ReversalRequested(reversal, _), .. } => Some(*reversal),
            _ => None,
        }));
        let Order { sp, home, payment, status, .. } = *self.order_mut(id);
        let details = self.details_mut(id);
        let is_delivered_by_sp = details.cards.is_none() && details.terminal.is_none();
        self.end_wait(id);
        self.event(id, OrderEvent::ReversalRequested(reversal, reason));
        let was_sent_to_sp = is_delivered_by_sp && matches!(status, OrderStatus::Delivering | OrderStatus::Delivered);
        if was_sent_to_sp && reason != ReversalReason::SpRefused {
            self.effect(Effect::CancelWebhook { sp, order: id });
        }
        if home != self.province {
            return self.effect(Effect::ReversePayment { order: id, home });
        }
        if let Some(open) = self.before.confirmation(payment) {
            self.close_confirmation(open, PaymentStatus::Reversed, Some(reversal));
        } else {
            if status != OrderStatus::Delivered {
                self.end_order_of(payment);
            }
            self.undo_payment(payment, reversal);
        }
        self.order_mut(id).booked = false;
        self.event(id, OrderEvent::Reversed);
    }

    /// Completes a reversal that the home province has acknowledged, and undoes the local postings.
    pub(super) fn record_reversal(&mut self, id: OrderId) -> Result<Outcome, Refusal> {
        let order = self.known_order(id)?;
        if order.status != OrderStatus::Reversed {
            require(order.status == OrderStatus::Reversing, Refusal::WrongOrderStatus)?;
            self.end_wait(id);
            let amount = if happened(&order, OrderEvent::Paid) { order.amount } else { Money::ZERO };
            let payable = LedgerAccount::SpPayable(order.sp);
            self.post(PostingReason::Reversal(id), payable, LedgerAccount::DueFrom(order.home), amount);
            self.order_mut(id).booked = false;
            self.event(id, OrderEvent::Reversed);
        }
        Ok(Outcome::Order(id))
    }

    /// Reverses the payment of another province's order. An unknown payment is recorded so that it can never debit,
    /// unless it may have been pruned. The serving province has checked the reversal window.
    pub(super) fn reverse_payment(&mut self, request: &ReversePayment) -> Result<Outcome, Refusal> {
        let &ReversePayment { payment: id, reversal, order } = request;
        let serving = id.province().filter(|serving| *serving != self.province).ok_or(Refusal::PaymentMismatch)?;
        if let Some(open) = self.before.confirmation(id) {
            require(open.order == order, Refusal::PaymentMismatch)?;
            self.close_confirmation(open, PaymentStatus::Reversed, Some(reversal));
        } else if let Some(known) = self.payment(id) {
            require(known.order.is_none_or(|known| known == order), Refusal::PaymentMismatch)?;
            require(known.refunds.is_empty(), Refusal::PartlyRefunded)?;
            if known.status == PaymentStatus::Released {
                let row = Payment { status: PaymentStatus::Reversed, reversal: Some(reversal), ..known };
                self.rows.payments.insert(id, row);
            }
            self.undo_payment(id, reversal);
        } else {
            self.check_not_pruned(id.issued_at())?;
            let row = Payment { reversal: Some(reversal), ..self.empty_payment(id, serving, PaymentStatus::Reversed) };
            self.rows.payments.insert(id, row);
        }
        Ok(Outcome::Reversed)
    }

    /// Returns a payment's money, once, regardless of the account's status. On the day of the debit, it also restores
    /// the limit.
    pub(super) fn undo_payment(&mut self, id: PaymentId, reversal: ReversalId) {
        let payment = self.payment_mut(id);
        let status = payment.status;
        if is_undone(status) {
            return;
        }
        payment.reversal = Some(reversal);
        if let PaymentStatus::Declined(_) = status {
            payment.status = PaymentStatus::Reversed;
            return;
        }
        let Charged { order, account, kind, amount, against } = self.charged(id);
        self.uncount(id, amount);
        if self.rail_payment(id).is_some() {
            return self.undo_on_rail(id);
        }
        let credit = Movement::of(amount, PostingReason::Reversal(order), against);
        let content = if status == PaymentStatus::Reserved {
            self.payment_mut(id).status = PaymentStatus::Released;
            self.move_money(account, credit.holding(-amount));
            SmsContent::HoldReleased { order, amount, kind }
        } else {
            self.payment_mut(id).status = PaymentStatus::Reversed;
            match self.move_money(account, credit) {
                _ if amount == Money::ZERO => SmsContent::FreeOrderReversed { order },
                balance => SmsContent::Reversed { order, amount, balance },
            }
        };
        self.notify_owner(account, content);
    }
}
