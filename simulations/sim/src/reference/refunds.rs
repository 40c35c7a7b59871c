//! Refunds (退款): separate transactions that return part or all of a payment to its account, in total never more than
//! was paid (source §6.5).

use mpss_domain::command::{RecordRefund, RefundOrder, RefundPayment};
use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::rails::call::{CallStep, Subject};
use mpss_domain::state::journal::{JournalBody, ManualChange, PostingReason};
use mpss_domain::{
    Effect, LedgerAccount, Money, Order, OrderId, OrderStatus, Outcome, PaymentId, PaymentStatus, RefundId, Refusal,
    SmsContent,
};

use super::orders::{happened, paid_at};
use super::payments::{Charged, is_undone};
use super::step::{Step, require};
use super::wallet::{Movement, check_amount};

impl Step<'_> {
    /// Checks, in order: amount, order, reversal, delivery, revealed cards, closed draw, age of the payment, remaining
    /// amount, whole units, used tickets, whole bills, an award.
    pub(super) fn refund_order(&mut self, request: &RefundOrder) -> Result<Outcome, Refusal> {
        let &RefundOrder { order: id, amount, .. } = request;
        check_amount(amount)?;
        let order = self.order_to_return(id, Refusal::RequestTooOld)?;
        require(happened(&order, OrderEvent::Delivered), Refusal::WrongOrderStatus)?;
        require(!happened(&order, OrderEvent::CardsRevealed), Refusal::CardRevealed)?;
        self.check_not_at_stake(&order)?;
        require(!self.is_past_retention(paid_at(&order)), Refusal::RequestTooOld)?;
        self.check_refundable(id, amount)?;
        let details = self.details_mut(id).clone();
        let is_in_units = details.cards.is_some() || details.tickets.is_some();
        require(!is_in_units || amount.as_fen() % unit_price(&order) == 0, Refusal::WholeUnitsOnly)?;
        super::tickets::check_enough_unused(&order, details.tickets.as_deref(), amount)?;
        require(details.bill.is_none() || amount == order.amount, Refusal::WholeUnitsOnly)?;
        require(!self.is_awarded(id), Refusal::OrderAwarded)?;
        let refund = self.begin_refund(id, amount);
        self.record_initiator(ManualChange::Refund(id, refund), "", &request.note);
        Ok(Outcome::Refund(id, refund))
    }

    /// Checks the rules that apply to every refund, regardless of the command that starts it.
    pub(super) fn check_refundable(&self, id: OrderId, amount: Money) -> Result<(), Refusal> {
        let order = self.known_order(id)?;
        let is_delivered = matches!(order.status, OrderStatus::Delivered | OrderStatus::PartlyRefunded);
        require(
            is_delivered && order.refunded + order.refund_pending + amount <= order.amount,
            Refusal::RefundExceedsPaid,
        )
    }

    /// Serves the ISAG, whose protocol has one operation for both: reverses the whole amount while that is possible, and
    /// refunds otherwise.
    pub(super) fn reverse_or_refund(&mut self, request: &RefundOrder) -> Result<Outcome, Refusal> {
        let id = request.order;
        let is_whole = self.order(id).is_some_and(|order| {
            order.amount == request.amount && matches!(order.status, OrderStatus::Delivering | OrderStatus::Delivered)
        });
        let lacks_funds = self.upcoming(|body| is_hold_of_refund(body).then_some(())).is_some();
        if is_whole && !lacks_funds && self.check_reversible(id).is_ok() {
            self.reverse_order(id, ReversalReason::SpRequested, &request.note)
        } else {
            self.refund_order(request)
        }
    }

    /// Sets the amount aside, and returns it unless the state machine holds the refund for lack of the SP's funds.
    pub(super) fn begin_refund(&mut self, id: OrderId, amount: Money) -> RefundId {
        let refund = self.new_id(self.upcoming(|body| match body {
            JournalBody::OrderMoved { event: OrderEvent::RefundRequested(refund, _), .. } => Some(*refund),
            _ => None,
        }));
        self.event(id, OrderEvent::RefundRequested(refund, amount));
        if self.found.trade.get(self.trade.len()).is_some_and(is_hold_of_refund) {
            self.omit("whether an SP's funds cover a refund");
            self.event(id, OrderEvent::RefundHeld(refund));
        } else {
            self.send_refund(id, refund, amount);
        }
        refund
    }

    /// Returns the amount of a refund that was held and has no result.
    pub(super) fn held_amount(&self, id: OrderId, refund: RefundId) -> Option<Money> {
        let order = self.order(id).filter(|order| happened(order, OrderEvent::RefundHeld(refund)))?;
        let is_decided = order.timeline.iter().any(|entry| {
            matches!(entry.event, OrderEvent::Refunded(other, _) | OrderEvent::RefundDeclined(other, _) if other == refund)
        });
        requested_amount(&order, refund).filter(|_| !is_decided)
    }

    /// Pays a refund to a local buyer, or forwards it to the home province.
    pub(super) fn send_refund(&mut self, id: OrderId, refund: RefundId, amount: Money) {
        let Order { home, payment, .. } = *self.order_mut(id);
        if home == self.province {
            self.refund_to_account(payment, refund, amount);
            self.event(id, OrderEvent::Refunded(refund, amount));
        } else {
            self.effect(Effect::RefundPayment { order: id, refund, amount, home });
        }
    }

    /// Records the home province's response to a refund. Only the first response counts.
    pub(super) fn record_refund(&mut self, response: &RecordRefund) -> Result<Outcome, Refusal> {
        let &RecordRefund { order: id, refund, result } = response;
        let order = self.known_order(id)?;
        let amount = requested_amount(&order, refund).ok_or(Refusal::WrongOrderStatus)?;
        if self
            .complete_requests(|effect| matches!(effect, Effect::RefundPayment { refund: sent, .. } if *sent == refund))
        {
            if result.is_ok() {
                let payable = LedgerAccount::SpPayable(order.sp);
                self.post(PostingReason::Refund(id, refund), payable, LedgerAccount::DueFrom(order.home), amount);
            }
            let declined = |refusal| OrderEvent::RefundDeclined(refund, refusal);
            self.event(id, result.map_or_else(declined, |()| OrderEvent::Refunded(refund, amount)));
        }
        Ok(Outcome::Refund(id, refund))
    }

    /// Checks, in order: amount, payment of another province's order, refund id reused with another amount, reversal,
    /// remaining amount.
    pub(super) fn refund_payment(&mut self, request: &RefundPayment) -> Result<Outcome, Refusal> {
        let &RefundPayment { payment: id, refund, amount } = request;
        check_amount(amount)?;
        let payment = self.payment(id).ok_or(Refusal::PaymentNotFound)?;
        require(payment.serving != self.province, Refusal::PaymentMismatch)?;
        if let Some((_, first)) = payment.refunds.iter().find(|(known, _)| *known == refund) {
            return require(*first == amount, Refusal::PaymentMismatch).map(|()| Outcome::Refunded);
        }
        require(!is_undone(payment.status), Refusal::AlreadyReversed)?;
        // Only delivered orders are refunded, so the capture of a hold is on its way.
        self.capture(id, payment.amount);
        let is_paid = !matches!(payment.status, PaymentStatus::Pending | PaymentStatus::Declined(_));
        require(is_paid && payment.refunded + amount <= payment.amount, Refusal::RefundExceedsPaid)?;
        self.refund_to_account(id, refund, amount);
        Ok(Outcome::Refunded)
    }

    /// Credits a refund, regardless of the account's status. It does not restore the daily limit.
    pub(super) fn refund_to_account(&mut self, id: PaymentId, refund: RefundId, amount: Money) {
        let Charged { order, account, against, .. } = self.charged(id);
        let payment = self.payment_mut(id);
        payment.refunds.push((refund, amount));
        payment.refunded += amount;
        payment.status =
            if payment.refunded < payment.amount { PaymentStatus::PartlyRefunded } else { PaymentStatus::Refunded };
        let reason = PostingReason::Refund(order, refund);
        if self.rail_payment(id).is_some() {
            return self.return_on_rail(id, CallStep::Refund, Subject::Refund(id, refund), reason, amount);
        }
        let balance = self.move_money(account, Movement::of(amount, reason, against));
        self.notify_owner(account, SmsContent::Refunded { order, amount, balance });
    }
}

/// Returns the price of one unit of an order, in fen.
pub(super) fn unit_price(order: &Order) -> i64 {
    order.amount.as_fen() / i64::from(order.quantity)
}

fn requested_amount(order: &Order, refund: RefundId) -> Option<Money> {
    order.timeline.iter().find_map(|entry| match entry.event {
        OrderEvent::RefundRequested(requested, amount) if requested == refund => Some(amount),
        _ => None,
    })
}

const fn is_hold_of_refund(body: &JournalBody) -> bool {
    matches!(body, JournalBody::OrderMoved { event: OrderEvent::RefundHeld(_), .. })
}
