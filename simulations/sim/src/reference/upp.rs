//! Orders of the UPP (source §6.3.4, §6.5.4). The UPP's own number identifies each order, reversal and refund, and the
//! order is an ordinary payment on any rail.

use mpss_domain::command::{ConfirmUpp, PayUpp, RefundUpp, ReverseUpp};
use mpss_domain::rails::upp::{UppNotification, UppOrder, UppRequest, UppResult, UppView};
use mpss_domain::{
    AccountSelector, Effect, LedgerAccount, Msisdn, Outcome, Payment, PaymentId, PaymentStatus, Refusal, UppNumber,
};

use super::controls::is_transient;
use super::payer::Authorization;
use super::payments::{Debit, is_undone};
use super::step::{Step, require};
use super::wallet::check_amount;

impl Step<'_> {
    /// Checks, in order: an earlier decision, amount, number, payer. A refusal of the payer is stored, unless it is
    /// transient.
    pub(super) fn pay_upp(&mut self, request: &PayUpp) -> Result<Outcome, Refusal> {
        let &PayUpp { number, msisdn, kind, amount, password_check, .. } = request;
        let content = UppRequest { kind, amount, title: request.title.clone() };
        if self.before.upp_order(number).is_some() {
            let (row, payment) = self.known_upp_order(number, msisdn)?;
            require(row.request.as_ref().is_none_or(|first| *first == content), Refusal::UppOrderMismatch)?;
            if let PaymentStatus::Declined(refusal) = payment.status {
                return Err(refusal);
            }
            return require(!is_undone(payment.status), Refusal::AlreadyReversed).map(|()| self.store_upp_order(row));
        }
        check_amount(amount)?;
        self.check_at_home(msisdn)?;
        let account = kind.map_or(AccountSelector::Default, AccountSelector::Kind);
        let by = Authorization::Password(password_check);
        let payer = self.follow_controls().and_then(|()| self.check_payer(msisdn, account, by, amount));
        if let Some(refusal) = payer.err().filter(|refusal| is_transient(*refusal)) {
            return Err(refusal);
        }
        let row = self.new_upp_order(number, msisdn);
        let payment = row.payment;
        let order = self.new_id(self.found.state.payment(payment).and_then(|payment| payment.order));
        let epoch = self.before.plan().epoch;
        let title = content.title.clone();
        let debit = Debit { payment, order, serving: self.province, msisdn, account, amount, epoch, title };
        match payer {
            Ok(payer) => self.debit(debit, payer, LedgerAccount::DueToUpp, false),
            Err(refusal) => {
                drop(self.rows.payments.insert(payment, self.new_payment(&debit, PaymentStatus::Declined(refusal))))
            }
        }
        let outcome = self.store_upp_order(UppOrder { request: Some(content), ..row });
        payer.map(|_| outcome)
    }

    /// Checks, in order: the order's number, another reversal, refunds, reversal window. An unknown order is recorded,
    /// so that it can never pay.
    pub(super) fn reverse_upp(&mut self, request: &ReverseUpp) -> Result<Outcome, Refusal> {
        let &ReverseUpp { number, msisdn, reversal, .. } = request;
        let row = if self.before.upp_order(number).is_some() {
            let (row, payment) = self.known_upp_order(number, msisdn)?;
            if let Some(first) = row.reversal {
                return require(first == reversal, Refusal::AlreadyReversed).map(|()| self.store_upp_order(row));
            }
            require(payment.refunds.is_empty(), Refusal::PartlyRefunded)?;
            let is_paid = matches!(payment.status, PaymentStatus::Captured | PaymentStatus::Reserved);
            let is_late = self.now.ms_since(payment.at) > self.before.policy().reversal_window_ms;
            require(!(is_paid && is_late), Refusal::ReversalWindowClosed)?;
            if !is_undone(payment.status) {
                let id = self.new_id(self.found.state.payment(payment.id).and_then(|payment| payment.reversal));
                self.undo_payment(payment.id, id);
            }
            row
        } else {
            self.check_at_home(msisdn)?;
            let row = self.new_upp_order(number, msisdn);
            let id = self.new_id(self.found.state.payment(row.payment).and_then(|payment| payment.reversal));
            let empty = self.empty_payment(row.payment, self.province, PaymentStatus::Reversed);
            self.rows
                .payments
                .insert(row.payment, Payment { reversal: Some(id), epoch: self.before.plan().epoch, ..empty });
            row
        };
        Ok(self.store_upp_order(UppOrder { reversal: Some(reversal), ..row }))
    }

    /// Checks, in order: amount, order, refund number reused with another amount, status, age, remaining amount. A
    /// refund implies the delivery.
    pub(super) fn refund_upp(&mut self, request: &RefundUpp) -> Result<Outcome, Refusal> {
        let &RefundUpp { number, msisdn, refund, amount } = request;
        check_amount(amount)?;
        let (mut row, payment) = self.known_upp_order(number, msisdn)?;
        if let Some(&(_, id)) = row.refunds.iter().find(|(known, _)| *known == refund) {
            require(payment.refunds.contains(&(id, amount)), Refusal::UppRefundMismatch)?;
            return Ok(self.store_upp_order(row));
        }
        check_decided(&payment)?;
        require(!is_undone(payment.status), Refusal::AlreadyReversed)?;
        require(!self.is_past_retention(payment.at), Refusal::RequestTooOld)?;
        require(payment.refunded + amount <= payment.amount, Refusal::RefundExceedsPaid)?;
        let issued = self.found.state.upp_order(number).and_then(|found| found.refunds.get(row.refunds.len()));
        let id = self.new_id(issued.map(|(_, id)| *id));
        self.capture(payment.id, payment.amount);
        self.refund_to_account(payment.id, id, amount);
        row.refunds.push((refund, id));
        Ok(self.store_upp_order(row))
    }

    /// Records the delivery, and captures a hold.
    pub(super) fn confirm_upp(&mut self, request: &ConfirmUpp) -> Result<Outcome, Refusal> {
        let (row, payment) = self.known_upp_order(request.number, request.msisdn)?;
        check_decided(&payment)?;
        self.capture(payment.id, payment.amount);
        Ok(self.store_upp_order(UppOrder { confirmed_at: row.confirmed_at.or(Some(self.now)), ..row }))
    }

    /// Reports the result of a pending payment, if its order is one of the UPP.
    pub(super) fn notify_upp(&mut self, payment: PaymentId) {
        if self.charged(payment).against != LedgerAccount::DueToUpp {
            return;
        }
        let result = match self.payment_mut(payment).status {
            PaymentStatus::Declined(refusal) => UppResult::Declined(refusal),
            PaymentStatus::Reversed => UppResult::Reversed,
            _ => UppResult::Paid,
        };
        if let Some(row) = self.before.upp_orders().find(|row| row.payment == payment) {
            self.effect(Effect::NotifyUpp { payment, number: row.number, result });
        }
    }

    fn known_upp_order(&self, number: UppNumber, msisdn: Msisdn) -> Result<(UppOrder, Payment), Refusal> {
        let row = self.before.upp_order(number).ok_or(Refusal::UppOrderNotFound)?;
        require(row.msisdn == msisdn, Refusal::UppOrderMismatch)?;
        Ok((row.clone(), self.payment(row.payment).ok_or(Refusal::PaymentNotFound)?))
    }

    fn new_upp_order(&mut self, number: UppNumber, msisdn: Msisdn) -> UppOrder {
        UppOrder {
            number,
            payment: self.new_id(self.found.state.upp_order(number).map(|row| row.payment)),
            msisdn,
            request: None,
            reversal: None,
            refunds: Vec::new(),
            confirmed_at: None,
            notification: UppNotification::NotNeeded,
        }
    }

    /// Compares an order, whose notification is compared as an effect, and returns its view.
    fn store_upp_order(&mut self, row: UppOrder) -> Outcome {
        let UppOrder { number, payment, msisdn, reversal, confirmed_at, notification, .. } = row;
        let found = self.found.state.upp_order(number).map(|found| UppOrder { notification, ..found.clone() });
        self.expect("the order of the UPP", &Some(row), &found);
        let Payment { order, amount, refunded, status, .. } = *self.payment_mut(payment);
        let view = UppView { number, payment, order, msisdn, amount, refunded, status, reversal, confirmed_at };
        Outcome::Upp(Box::new(view))
    }
}

const fn check_decided(payment: &Payment) -> Result<(), Refusal> {
    match payment.status {
        PaymentStatus::Pending => Err(Refusal::WrongOrderStatus),
        PaymentStatus::Declined(_) => Err(Refusal::UppOrderNotPaid),
        _ => Ok(()),
    }
}
