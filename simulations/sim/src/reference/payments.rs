//! Payments in the home province for orders placed elsewhere (source §6.3.3). A payment id debits at most once and
//! never after its reversal, even if messages are duplicated, late or reordered.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::{
    AccountId, AccountSelector, BusinessDay, LedgerAccount, LogTime, Money, Msisdn, OrderId, Outcome, Payment,
    PaymentId, PaymentStatus, ProvinceId, RefundId, Refusal, ReversalId, Scope,
};

use super::bill_limits::{Authorization, BillPayment};
use super::days::day_of;
use super::purchase::{Debit, check_amount, check_visible};
use super::{Reference, is_transient};

/// Recorded decision about a payment id.
#[derive(Debug, Clone)]
pub(super) struct Decision {
    /// `None` if the reversal arrived before the payment.
    pub(super) order: Option<OrderId>,
    pub(super) msisdn: Option<Msisdn>,
    pub(super) account: Option<AccountId>,
    pub(super) serving: ProvinceId,
    pub(super) amount: Money,
    pub(super) epoch: u64,
    pub(super) day: BusinessDay,
    pub(super) at: LogTime,
    pub(super) index: u64,
    pub(super) declined: Option<Refusal>,
    pub(super) reversal: Option<ReversalId>,
    pub(super) refunds: Vec<(RefundId, Money)>,
    /// Set if the payment was for a bill.
    pub(super) bill: Option<BillPayment>,
}

impl Decision {
    pub(super) fn refunded(&self) -> Money {
        self.refunds.iter().map(|(_, amount)| *amount).sum()
    }

    pub(super) fn status(&self) -> PaymentStatus {
        match self.declined {
            _ if self.reversal.is_some() => PaymentStatus::Reversed,
            Some(refusal) => PaymentStatus::Declined(refusal),
            None if self.refunded() == Money::ZERO => PaymentStatus::Captured,
            None if self.refunded() < self.amount => PaymentStatus::PartlyRefunded,
            None => PaymentStatus::Refunded,
        }
    }

    /// Returns the order, payer and account of a debited payment.
    pub(super) fn parties(&self) -> (OrderId, Msisdn, AccountId) {
        let whom = (self.order, self.msisdn, self.account);
        let (Some(order), Some(msisdn), Some(account)) = whom else { unreachable!("nothing was debited: {self:?}") };
        (order, msisdn, account)
    }

    /// Returns the expected row.
    pub(super) fn row(&self, id: PaymentId) -> Payment {
        Payment {
            id,
            order: self.order,
            msisdn: self.msisdn,
            account: self.account,
            serving: self.serving,
            amount: self.amount,
            refunded: self.refunded(),
            status: self.status(),
            epoch: self.epoch,
            day: self.day,
            at: self.at,
            index: self.index,
            reversal: self.reversal,
            refunds: self.refunds.clone(),
            // The reference does not see every change of the policy, so the version is not compared.
            policy_version: 0,
            is_rest_returned: false,
        }
    }

    /// Returns the response to a repeated request.
    fn replay(&self, request: &PayRequest) -> Result<Outcome, Refusal> {
        if let Some(order) = self.order {
            let other_account = match request.account {
                AccountSelector::Id(requested) => self.account.is_some_and(|used| used != requested),
                AccountSelector::Kind(_) | AccountSelector::Default => false,
            };
            let requested = (request.order, Some(request.msisdn), request.amount);
            if requested != (order, self.msisdn, self.amount) || other_account {
                return Err(Refusal::PaymentMismatch);
            }
        }
        if self.reversal.is_some() {
            return Err(Refusal::AlreadyReversed);
        }
        match self.declined {
            Some(refusal) => Err(refusal),
            None => Ok(Outcome::Paid(self.parties().2)),
        }
    }
}

impl Reference {
    /// Checks, in order: the id belongs to another serving province, an earlier decision, the id's age, amount, number,
    /// scope, payer, location. Refusals from the amount on are stored, unless they are transient.
    pub(super) fn pay(&mut self, request: &PayRequest, by: Authorization) -> Result<Outcome, Refusal> {
        if request.serving == self.province || request.payment.province() != Some(request.serving) {
            return Err(Refusal::PaymentMismatch);
        }
        if let Some(known) = self.payments.get(&request.payment) {
            return known.replay(request);
        }
        self.check_age(request.payment.issued_at())?;
        let decided = self.try_to_pay(request, by);
        if let Err(refusal) = decided
            && !is_transient(refusal)
        {
            let decision = Decision {
                order: Some(request.order),
                msisdn: Some(request.msisdn),
                amount: request.amount,
                epoch: request.epoch,
                declined: Some(refusal),
                ..self.empty_payment(request.serving)
            };
            self.payments.insert(request.payment, decision);
        }
        decided.map(Outcome::Paid)
    }

    fn try_to_pay(&mut self, request: &PayRequest, by: Authorization) -> Result<AccountId, Refusal> {
        if request.amount != Money::ZERO || matches!(by, Authorization::Bill(..)) {
            check_amount(request.amount)?;
        }
        if self.province == ProvinceId::NATIONAL {
            return Err(Refusal::NotHome);
        }
        self.check_home(request.msisdn, self.province, request.epoch)?;
        // The national platform sells exactly the national products.
        if (request.serving == ProvinceId::NATIONAL) != (request.scope == Scope::National) {
            return Err(Refusal::WrongPlatformForScope);
        }
        check_visible(request.scope, request.serving, self.province, request.serving)?;
        let (account, bill) = self.check_payer(request.msisdn, request.account, by, request.amount)?;
        check_visible(request.scope, request.serving, self.province, request.location)?;
        self.debit(&Debit {
            payment: request.payment,
            order: request.order,
            serving: request.serving,
            msisdn: request.msisdn,
            account,
            amount: request.amount,
            epoch: request.epoch,
            against: LedgerAccount::DueTo(request.serving),
            title: &request.title,
            bill,
        });
        Ok(account)
    }

    /// Reverses the payment of another province's order. An unknown payment is recorded so that it can never debit,
    /// unless it may have been pruned. A payment of a different order or with a refund is refused. The serving province
    /// has checked the reversal window.
    pub(super) fn reverse_payment(
        &mut self,
        id: PaymentId,
        reversal: ReversalId,
        order: OrderId,
    ) -> Result<Outcome, Refusal> {
        let serving = id.province().ok_or(Refusal::PaymentMismatch)?;
        if serving == self.province {
            return Err(Refusal::PaymentMismatch);
        }
        let Some(known) = self.payments.get_mut(&id) else {
            self.check_not_pruned(id.issued_at())?;
            let forbidden = Decision { reversal: Some(reversal), ..self.empty_payment(serving) };
            self.payments.insert(id, forbidden);
            return Ok(Outcome::Reversed);
        };
        if known.order.is_some_and(|known| known != order) {
            return Err(Refusal::PaymentMismatch);
        }
        match known.status() {
            PaymentStatus::Reversed => {}
            PaymentStatus::Captured => self.undo_payment(id, reversal, LedgerAccount::DueTo(serving)),
            PaymentStatus::Declined(_) => known.reversal = Some(reversal),
            _ => return Err(Refusal::PartlyRefunded),
        }
        Ok(Outcome::Reversed)
    }

    /// Checks, in order: amount, payment of another province's order, refund id reused with another amount, reversal,
    /// remaining amount.
    pub(super) fn refund_payment(
        &mut self,
        id: PaymentId,
        refund: RefundId,
        amount: Money,
    ) -> Result<Outcome, Refusal> {
        check_amount(amount)?;
        let payment = self.payments.get(&id).ok_or(Refusal::PaymentNotFound)?;
        let serving = payment.serving;
        if serving == self.province {
            return Err(Refusal::PaymentMismatch);
        }
        if let Some((_, before)) = payment.refunds.iter().find(|(known, _)| *known == refund) {
            return if *before == amount { Ok(Outcome::Refunded) } else { Err(Refusal::PaymentMismatch) };
        }
        if payment.reversal.is_some() {
            return Err(Refusal::AlreadyReversed);
        }
        let paid = if payment.declined.is_some() { Money::ZERO } else { payment.amount };
        if payment.refunded() + amount > paid {
            return Err(Refusal::RefundExceedsPaid);
        }
        self.refund_to_account(id, refund, amount, LedgerAccount::DueTo(serving));
        Ok(Outcome::Refunded)
    }

    fn empty_payment(&self, serving: ProvinceId) -> Decision {
        Decision {
            order: None,
            msisdn: None,
            account: None,
            serving,
            amount: Money::ZERO,
            epoch: 0,
            day: day_of(self.now),
            at: self.now,
            index: self.index,
            declined: None,
            reversal: None,
            refunds: Vec::new(),
            bill: None,
        }
    }
}
