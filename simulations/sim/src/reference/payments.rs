//! Payments in the home province (source §6.3.3). A payment id debits at most once and never after its reversal, even
//! if messages are duplicated, late or reordered. Stored value moves at once; `rails.rs` has the other accounts.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{CapturePayment, PayRequest, PaymentKind};
use mpss_domain::orders::confirmation::{Confirmation, StepUpSubject};
use mpss_domain::state::journal::PostingReason;
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, LedgerAccount, LogTime, Money, Msisdn, OrderId, Outcome, Payment,
    PaymentId, PaymentStatus, ProvinceId, Refusal, Scope, SmsContent,
};

use super::confirmations::Reason;
use super::controls::is_transient;
use super::memory::Attempt;
use super::payer::{Authorization, Payer};
use super::purchase::check_visible;
use super::step::{Step, require};
use super::wallet::{Movement, check_amount};

/// Minimum time for which a hold that was requested as such stays open, in ms.
const HOLD_MIN_MS: u64 = 2 * 3_600_000;

/// The debit that an order asks for.
pub(super) struct Debit {
    pub(super) payment: PaymentId,
    pub(super) order: OrderId,
    pub(super) serving: ProvinceId,
    pub(super) msisdn: Msisdn,
    pub(super) account: AccountSelector,
    pub(super) amount: Money,
    pub(super) epoch: u64,
    pub(super) title: String,
}

/// A payment that has reached an account.
#[derive(Clone, Copy)]
pub(super) struct Charged {
    pub(super) order: OrderId,
    pub(super) account: AccountId,
    pub(super) kind: AccountKind,
    pub(super) amount: Money,
    /// The SP, province or UPP that is owed the money.
    pub(super) against: LedgerAccount,
}

impl Step<'_> {
    /// Checks, in order: the id belongs to another serving province, an earlier decision, the id's age, amount, number,
    /// scope, payer, location. Refusals from the amount on are stored, unless they are transient.
    pub(super) fn pay(&mut self, request: &PayRequest) -> Result<Outcome, Refusal> {
        let id = request.payment;
        require(request.serving != self.province && id.province() == Some(request.serving), Refusal::PaymentMismatch)?;
        if let Some(known) = self.payment(id) {
            return repeat_payment(&known, request);
        }
        if let Some(open) = self.before.confirmation(id) {
            return repeat_confirmation(open, request);
        }
        require(!self.is_past_retention(id.issued_at()), Refusal::RequestTooOld)?;
        self.check_not_pruned(id.issued_at())?;
        self.try_to_pay(request).inspect_err(|refusal| {
            if !is_transient(*refusal) {
                self.rows.payments.insert(id, self.new_payment(&debit_of(request), PaymentStatus::Declined(*refusal)));
            }
        })
    }

    fn try_to_pay(&mut self, request: &PayRequest) -> Result<Outcome, Refusal> {
        let &PayRequest { payment, serving, msisdn, scope, location, amount, password_check, .. } = request;
        let may_be_free = match &request.kind {
            PaymentKind::Plain | PaymentKind::ByPhone(_) | PaymentKind::Code(_) => true,
            PaymentKind::Confirmed { confirmation, .. } => !confirmation.reserve,
            PaymentKind::Hold | PaymentKind::Bill { .. } | PaymentKind::Sign => false,
        };
        if amount != Money::ZERO || !may_be_free {
            check_amount(amount)?;
        }
        self.follow_controls()?;
        self.check_home(msisdn, self.province, request.epoch)?;
        // The national platform sells exactly the national products.
        require((serving == ProvinceId::NATIONAL) == (scope == Scope::National), Refusal::WrongPlatformForScope)?;
        check_visible(scope, serving, self.province, serving)?;
        let mut subject = StepUpSubject::Purchase;
        let by = match request.kind {
            PaymentKind::Confirmed { ref merchant, confirmation } => {
                check_visible(scope, serving, self.province, location)?;
                self.check_confirmable(msisdn)?;
                self.request_confirmation(debit_of(request), Reason::Consent(merchant, confirmation));
                return Ok(Outcome::ConfirmationRequested(payment));
            }
            PaymentKind::Plain | PaymentKind::Hold | PaymentKind::Sign => Authorization::Password(password_check),
            PaymentKind::ByPhone(_) => {
                // The subscriber may already have been told that the order has failed.
                self.follow_refusal(|found| found == Refusal::AlreadyReversed)?;
                Authorization::Password(password_check)
            }
            PaymentKind::Bill { customer, without_password } => {
                subject = StepUpSubject::Bill(customer);
                Authorization::Bill(customer, (!without_password).then_some(password_check))
            }
            PaymentKind::Code(code) => Authorization::Code(code),
        };
        let payer = self.check_payer(msisdn, request.account, by, amount)?;
        // Only a caller with the payer's proof learns where the subscriber is.
        check_visible(scope, serving, self.province, location)?;
        let reserve = request.kind == PaymentKind::Hold;
        if let Some(code) = self.follow_step_up(msisdn)? {
            self.request_confirmation(debit_of(request), Reason::StepUp { code, subject, reserve });
            return Ok(Outcome::StepUpRequested(payment));
        }
        self.debit(debit_of(request), payer, LedgerAccount::DueTo(serving), reserve);
        Ok(outcome_of(self.payment_mut(payment).status, payer.account.id))
    }

    /// Returns a payment that is decided now, before it has reached an account.
    pub(super) fn new_payment(&self, debit: &Debit, status: PaymentStatus) -> Payment {
        let &Debit { payment, order, serving, msisdn, amount, epoch, .. } = debit;
        Payment {
            order: Some(order),
            msisdn: Some(msisdn),
            amount,
            epoch,
            ..self.empty_payment(payment, serving, status)
        }
    }

    pub(super) fn empty_payment(&self, id: PaymentId, serving: ProvinceId, status: PaymentStatus) -> Payment {
        Payment {
            id,
            order: None,
            msisdn: None,
            account: None,
            serving,
            amount: Money::ZERO,
            refunded: Money::ZERO,
            status,
            epoch: 0,
            day: self.today,
            at: self.now,
            index: self.index,
            reversal: None,
            refunds: Vec::new(),
            policy_version: self.before.policy_version(),
            is_rest_returned: false,
        }
    }

    /// Debits a checked payer; with `hold`, only holds the amount. It counts against the limits at once, on every rail.
    pub(super) fn debit(&mut self, debit: Debit, payer: Payer, against: LedgerAccount, hold: bool) {
        let Debit { payment: id, order, msisdn, amount, .. } = debit;
        let account = payer.account.id;
        let status = match payer.rail {
            Some(_) => PaymentStatus::Pending,
            None if hold => PaymentStatus::Reserved,
            None => PaymentStatus::Captured,
        };
        self.rows.payments.insert(id, Payment { account: Some(account), ..self.new_payment(&debit, status) });
        match payer.by {
            Authorization::Bill(customer, password) => self.count_bill(id, &payer.account, customer, password, amount),
            _ => self.account_mut(account).used += amount,
        }
        if let Authorization::Code(code) = payer.by {
            self.use_code(code, id);
        }
        if let Some(rail) = payer.rail {
            return self.authorize(rail, debit, against, hold);
        }
        let movement = Movement::of(-amount, PostingReason::Purchase(order), against);
        let balance = self.move_money(account, movement.holding(if hold { amount } else { Money::ZERO }));
        if hold {
            self.set_hold_deadline(id);
        }
        if amount == Money::ZERO {
            *self.attempts(msisdn, Attempt::FreeOrder) += 1;
            self.send_sms(msisdn, SmsContent::FreeOrderPlaced { order, title: debit.title });
        } else {
            self.send_sms(msisdn, SmsContent::Debited { order, title: debit.title, amount, balance });
        }
    }

    /// A hold is captured at the end of the reversal window, or before its provider lets it expire. An SP may still
    /// charge only a part of a hold that was requested as such, so that is never captured early.
    pub(super) fn set_hold_deadline(&mut self, id: PaymentId) {
        let window_ms = self.before.policy().reversal_window_ms;
        let deadline = match self.rail_payment(id).filter(|row| !row.hold) {
            None => self.after_ms(window_ms.max(HOLD_MIN_MS)),
            Some(row) => {
                row.capture_by.unwrap_or(LogTime(u64::MAX)).max(self.after_ms(1)).min(self.after_ms(window_ms))
            }
        };
        self.memory.hold_deadlines.insert(id, deadline);
    }

    pub(super) fn charged(&mut self, id: PaymentId) -> Charged {
        let Payment { order, account, serving, amount, .. } = *self.payment_mut(id);
        let (order, account) = order.zip(account).expect("the payment has reached an account");
        let of_wallet = || match self.order(order) {
            _ if serving != self.province => LedgerAccount::DueTo(serving),
            Some(order) => LedgerAccount::SpPayable(order.sp),
            None => LedgerAccount::DueToUpp,
        };
        let against = self.rail_payment(id).map_or_else(of_wallet, |row| row.against);
        Charged { order, account, kind: self.account_mut(account).kind, amount, against }
    }

    /// Returns `amount` to the limit that a payment has used.
    pub(super) fn uncount(&mut self, id: PaymentId, amount: Money) {
        let Charged { account, kind, .. } = self.charged(id);
        let payment = self.payment_mut(id).clone();
        if self.before.is_for_bill(id) {
            self.uncount_bill(&payment, kind, amount);
        } else {
            self.restore_limit(account, payment.day, amount);
        }
    }

    /// Counts the end of a local order, which has kept its account from being closed.
    pub(super) fn end_order_of(&mut self, payment: PaymentId) {
        let account = self.charged(payment).account;
        self.end_open_order(account);
    }

    /// Captures `amount` of a hold and releases the rest. Does nothing unless the payment is held.
    pub(super) fn capture(&mut self, id: PaymentId, amount: Money) {
        if self.payment_mut(id).status != PaymentStatus::Reserved {
            return;
        }
        let Charged { order, account, kind, amount: held, against } = self.charged(id);
        let rest = held - amount;
        let payment = self.payment_mut(id);
        payment.status = PaymentStatus::Captured;
        payment.amount = amount;
        self.uncount(id, rest);
        if self.rail_payment(id).is_some() {
            return self.capture_on_rail(id, rest);
        }
        self.move_money(account, Movement::of(Money::ZERO, PostingReason::Purchase(order), against).holding(-amount));
        if rest.is_positive() {
            self.move_money(account, Movement::of(rest, PostingReason::Reversal(order), against).holding(-rest));
            self.notify_owner(account, SmsContent::PartlyCharged { order, charged: amount, released: rest, kind });
        }
    }

    /// Captures the hold of another province's order. If its timer has captured more, the difference is returned, once.
    pub(super) fn capture_payment(&mut self, request: &CapturePayment) -> Result<Outcome, Refusal> {
        let payment = self.payment(request.payment).ok_or(Refusal::PaymentNotFound)?;
        require(payment.serving != self.province, Refusal::PaymentMismatch)?;
        let amount = request.amount.unwrap_or(payment.amount);
        match payment.status {
            PaymentStatus::Reserved => {
                require(amount.is_positive() && amount <= payment.amount, Refusal::AmountOutOfRange)?;
                self.capture(payment.id, amount);
            }
            PaymentStatus::Captured | PaymentStatus::PartlyRefunded
                if amount < payment.amount && !payment.is_rest_returned =>
            {
                require(amount.is_positive() && amount >= payment.refunded, Refusal::AmountOutOfRange)?;
                self.return_rest(payment.id, payment.amount - amount);
            }
            _ => {}
        }
        Ok(Outcome::Done)
    }

    fn return_rest(&mut self, id: PaymentId, rest: Money) {
        let Charged { order, account, against, .. } = self.charged(id);
        let payment = self.payment_mut(id);
        payment.amount -= rest;
        payment.is_rest_returned = true;
        if payment.refunded == payment.amount {
            payment.status = PaymentStatus::Refunded;
        }
        self.uncount(id, rest);
        if self.rail_payment(id).is_some() {
            return self.refund_rest_on_rail(id, rest);
        }
        let balance = self.move_money(account, Movement::of(rest, PostingReason::Reversal(order), against));
        self.notify_owner(account, SmsContent::Refunded { order, amount: rest, balance });
    }
}

/// Returns `true` if a payment was reversed, even if its money is still on its way back.
pub(super) const fn is_undone(status: PaymentStatus) -> bool {
    matches!(status, PaymentStatus::Reversing | PaymentStatus::Reversed | PaymentStatus::Released)
}

fn debit_of(request: &PayRequest) -> Debit {
    let &PayRequest { payment, order, serving, msisdn, account, amount, epoch, .. } = request;
    Debit { payment, order, serving, msisdn, account, amount, epoch, title: request.title.clone() }
}

const fn outcome_of(status: PaymentStatus, account: AccountId) -> Outcome {
    match status {
        PaymentStatus::Pending => Outcome::PaymentPending(account),
        PaymentStatus::Reserved => Outcome::Held(account),
        _ => Outcome::Paid(account),
    }
}

/// Returns the response to a repeated request. A reversal that has overtaken its payment has no content to compare.
fn repeat_payment(known: &Payment, request: &PayRequest) -> Result<Outcome, Refusal> {
    let is_other_account =
        matches!(request.account, AccountSelector::Id(id) if known.account.is_some_and(|used| used != id));
    let is_same =
        (known.order, known.msisdn, known.amount) == (Some(request.order), Some(request.msisdn), request.amount);
    require(known.order.is_none() || is_same && !is_other_account, Refusal::PaymentMismatch)?;
    match (known.status, known.account) {
        (PaymentStatus::Declined(refusal), _) => Err(refusal),
        (status, Some(account)) if !is_undone(status) => Ok(outcome_of(status, account)),
        _ => Err(Refusal::AlreadyReversed),
    }
}

fn repeat_confirmation(open: &Confirmation, request: &PayRequest) -> Result<Outcome, Refusal> {
    let is_same = (open.order, open.msisdn, open.amount) == (request.order, request.msisdn, request.amount);
    require(is_same && [open.account, AccountSelector::Default].contains(&request.account), Refusal::PaymentMismatch)?;
    Ok(if open.step_up.is_none() || matches!(request.kind, PaymentKind::Confirmed { .. }) {
        Outcome::ConfirmationRequested(open.payment)
    } else {
        Outcome::StepUpRequested(open.payment)
    })
}
