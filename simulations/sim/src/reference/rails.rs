//! Payments from the phone bill, a bank card or an account at the UPP (source §5.1, §5.3): the call that each step
//! makes, and what its result posts. Nothing is posted while the result of an authorization is unknown.

use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::rails::call::{Call, CallStep, Phase, Subject};
use mpss_domain::rails::funding::RailPayment;
use mpss_domain::state::journal::PostingReason;
use mpss_domain::{
    LedgerAccount, Money, OrderId, OrderStatus, Payment, PaymentId, PaymentStatus, RailName, Refusal, SmsContent,
};

use super::calls::Provider;
use super::payments::{Charged, Debit};
use super::step::Step;

/// Returns the receivable from a rail's provider. The two rails of an additional bank share one.
pub(super) const fn clearing(rail: RailName) -> LedgerAccount {
    match rail {
        RailName::NamedBankRealTime(bank) | RailName::NamedBankPreFreeze(bank) => LedgerAccount::BankClearing(bank),
        _ => LedgerAccount::RailClearing(rail),
    }
}

impl Step<'_> {
    /// Asks the provider to hold the amount of a pending payment or, if it cannot hold, to debit it.
    pub(super) fn authorize(&mut self, rail: RailName, debit: Debit, against: LedgerAccount, hold: bool) {
        let Debit { payment, amount, title, .. } = debit;
        let row = RailPayment { rail, requested: amount, against, hold, title, calls: Vec::new(), capture_by: None };
        self.rows.rail_payments.insert(payment, row);
        let step = if Provider::of(rail).holds { CallStep::Hold } else { CallStep::Debit };
        self.add_call(rail, step, Subject::Payment(payment), amount, None);
    }

    /// Completes a payment that is now captured. `rest` is the part of its hold that is not.
    pub(super) fn capture_on_rail(&mut self, id: PaymentId, rest: Money) {
        let Charged { order, account, kind, amount, against } = self.charged(id);
        let rail = self.rail_payment_mut(id).rail;
        if !Provider::of(rail).holds {
            return self.refund_rest_on_rail(id, rest);
        }
        if rest.is_positive() {
            self.move_external(account, rest, PostingReason::Reversal(order), LedgerAccount::RailHeld(rail), against);
            self.notify_owner(account, SmsContent::PartlyCharged { order, charged: amount, released: rest, kind });
        }
        let hold = self.call_for(id, &[CallStep::Hold]);
        self.add_call(rail, CallStep::Capture, Subject::Payment(id), amount, hold.as_ref());
    }

    /// Refunds the part that the provider has taken, but the order has not charged.
    pub(super) fn refund_rest_on_rail(&mut self, id: PaymentId, rest: Money) {
        if rest.is_positive() {
            let reason = PostingReason::Reversal(self.charged(id).order);
            self.return_on_rail(id, CallStep::Refund, Subject::Remainder(id), reason, rest);
        }
    }

    /// Takes `amount` back from the payee, and asks the provider to return it.
    pub(super) fn return_on_rail(
        &mut self,
        id: PaymentId,
        step: CallStep,
        subject: Subject,
        reason: PostingReason,
        amount: Money,
    ) {
        let RailPayment { rail, against, .. } = *self.rail_payment_mut(id);
        self.post(reason, against, LedgerAccount::RailReturning(rail), amount);
        let debit = self.call_for(id, &[CallStep::Debit, CallStep::Capture]);
        self.add_call(rail, step, subject, amount, debit.as_ref());
    }

    /// Undoes a payment: gives up its authorization, releases its hold, or returns its debit.
    pub(super) fn undo_on_rail(&mut self, id: PaymentId) {
        let Charged { order, account, kind, amount, against } = self.charged(id);
        let rail = self.rail_payment_mut(id).rail;
        let provider = Provider::of(rail);
        let reason = PostingReason::Reversal(order);
        let authorization = self.call_for(id, &[CallStep::Hold, CallStep::Debit]);
        match self.payment_mut(id).status {
            PaymentStatus::Pending => {
                self.payment_mut(id).status = PaymentStatus::Reversed;
                if let Some(call) = authorization {
                    self.give_up_authorization(call.id);
                }
            }
            PaymentStatus::Reserved if provider.holds => {
                self.payment_mut(id).status = PaymentStatus::Released;
                self.move_external(account, amount, reason, LedgerAccount::RailHeld(rail), against);
                self.add_call(rail, CallStep::Release, Subject::Payment(id), amount, authorization.as_ref());
                self.notify_owner(account, SmsContent::HoldReleased { order, amount, kind });
            }
            _ => {
                self.payment_mut(id).status = PaymentStatus::Reversing;
                let step = if provider.voids { CallStep::Void } else { CallStep::Refund };
                self.return_on_rail(id, step, Subject::Payment(id), reason, amount);
            }
        }
    }

    /// Returns a payment's first call with one of these steps.
    fn call_for(&self, id: PaymentId, steps: &[CallStep]) -> Option<Call> {
        self.calls_of(Subject::Payment(id)).into_iter().find(|call| steps.contains(&call.step))
    }

    /// Applies the approval of a payment's call.
    pub(super) fn payment_call_approved(&mut self, id: PaymentId, call: &Call) {
        let Charged { order, account, kind, .. } = self.charged(id);
        let &Call { rail, amount, .. } = call;
        match call.step {
            CallStep::Hold => self.payment_made(id, PaymentStatus::Reserved, LedgerAccount::RailHeld(rail)),
            // On a rail without holds, the debit stands in for one.
            CallStep::Debit if self.rail_payment_mut(id).hold => {
                self.payment_made(id, PaymentStatus::Reserved, clearing(rail));
            }
            CallStep::Debit => self.payment_made(id, PaymentStatus::Captured, clearing(rail)),
            CallStep::Capture => {
                self.post(PostingReason::Settled(call.id), clearing(rail), LedgerAccount::RailHeld(rail), amount);
            }
            // The statement shows returned money only once it has reached the subscriber.
            CallStep::Void | CallStep::Refund => {
                let refunded = SmsContent::RefundedExternal { order, amount, kind };
                let (reason, content) = match call.subject {
                    Subject::Payment(_) => {
                        self.payment_mut(id).status = PaymentStatus::Reversed;
                        (PostingReason::Reversal(order), SmsContent::ReversedExternal { order, amount, kind })
                    }
                    Subject::Refund(_, refund) => (PostingReason::Refund(order, refund), refunded),
                    _ => (PostingReason::Settled(call.id), refunded),
                };
                self.move_external(account, amount, reason, clearing(rail), LedgerAccount::RailReturning(rail));
                self.notify_owner(account, content);
            }
            _ => {}
        }
    }

    fn payment_made(&mut self, id: PaymentId, status: PaymentStatus, at_rail: LedgerAccount) {
        let Charged { order, account, kind, amount, against } = self.charged(id);
        let RailPayment { hold, title, .. } = self.rail_payment_mut(id).clone();
        self.decide_pending(id, status);
        self.move_external(account, -amount, PostingReason::Purchase(order), at_rail, against);
        if status == PaymentStatus::Reserved {
            self.set_hold_deadline(id);
        }
        self.notify_owner(account, SmsContent::PaidExternal { order, title, amount, kind });
        if let Some(order) = self.local_order_of(id) {
            self.end_wait(order);
            if hold { self.reserved(order) } else { self.paid(order) }
        }
    }

    /// Applies a payment's call that was declined, never sent, or left to reconciliation.
    pub(super) fn payment_call_failed(&mut self, id: PaymentId, call: &Call) {
        let &Call { rail, amount, .. } = call;
        let reason = PostingReason::Settled(call.id);
        match (call.step, call.phase) {
            (CallStep::Hold | CallStep::Debit, Phase::Declined(refusal)) => self.payment_declined(id, refusal),
            (CallStep::Hold | CallStep::Debit, _) => self.payment_declined(id, Refusal::RailUnavailable),
            (CallStep::Capture, _) => self.post(reason, LedgerAccount::Suspense, LedgerAccount::RailHeld(rail), amount),
            // A bank declines voids after its day cut.
            (CallStep::Void, Phase::Declined(_)) => {
                let debit = call.original.as_ref().and_then(|original| self.call(original.call));
                self.add_call(rail, CallStep::Refund, call.subject, amount, debit.as_ref());
            }
            (CallStep::Void | CallStep::Refund, _) => {
                self.post(reason, LedgerAccount::RailReturning(rail), LedgerAccount::Suspense, amount);
            }
            // A hold expires by itself.
            _ => {}
        }
    }

    fn payment_declined(&mut self, id: PaymentId, refusal: Refusal) {
        let Payment { status: PaymentStatus::Pending, amount, .. } = *self.payment_mut(id) else { return };
        self.decide_pending(id, PaymentStatus::Declined(refusal));
        self.uncount(id, amount);
        if let Some(order) = self.local_order_of(id) {
            self.end_order_of(id);
            self.end_wait(order);
            self.event(order, OrderEvent::Declined(refusal));
        }
    }

    /// Reverses a pending payment whose authorization has no result. It can then never succeed.
    pub(super) fn payment_unresolved(&mut self, id: PaymentId) {
        let Payment { status: PaymentStatus::Pending, amount, .. } = *self.payment_mut(id) else { return };
        let reversal = self.new_id(self.found.state.payment(id).and_then(|payment| payment.reversal));
        let payment = self.payment_mut(id);
        payment.status = PaymentStatus::Reversed;
        payment.reversal = Some(reversal);
        self.uncount(id, amount);
        self.notify_upp(id);
        if let Some(order) =
            self.local_order_of(id).filter(|order| self.order_mut(*order).status == OrderStatus::Paying)
        {
            self.end_order_of(id);
            self.end_wait(order);
            self.event(order, OrderEvent::ReversalRequested(reversal, ReversalReason::PaymentUnknown));
            self.event(order, OrderEvent::Reversed);
        }
    }

    fn decide_pending(&mut self, id: PaymentId, status: PaymentStatus) {
        self.payment_mut(id).index = self.index;
        self.payment_mut(id).status = status;
        self.notify_upp(id);
    }

    fn local_order_of(&mut self, id: PaymentId) -> Option<OrderId> {
        let Charged { order, against, .. } = self.charged(id);
        matches!(against, LedgerAccount::SpPayable(_)).then_some(order)
    }
}
