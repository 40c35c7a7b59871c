//! Bills (缴费; source §4.4). A bill is paid once. Bills have their own limits, and a small one for a known customer
//! needs no password.

use mpss_domain::fulfilment::bills::{Bill, BillCustomer, CUSTOMERS_MAX};
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Account, AccountKind, Money, Order, OrderStatus, PasswordCheck, Payment, PaymentId, Refusal};

use super::step::{Step, require};

impl Step<'_> {
    /// A bill product requires a bill, and a bill belongs to at most one order that may still pay it.
    pub(super) fn check_bill(&self, terms: &Terms, bill: Option<Bill>) -> Result<(), Refusal> {
        let is_for_bills = terms.application == Application::BillPayment;
        let Some(bill) = bill else { return require(!is_for_bills, Refusal::BillNeeded) };
        require(is_for_bills, Refusal::NotForBills)?;
        let holds_bill = |order: &&Order| {
            use OrderStatus::{Declined, Expired, Refunded, Reversed};
            order.sp == terms.sp
                && !matches!(order.status, Declined | Expired | Reversed | Refunded)
                && self.before.bill_of(order.id).is_some_and(|other| other.number == bill.number)
        };
        match self.before.orders().find(holds_bill).map(|order| order.status) {
            None => Ok(()),
            Some(OrderStatus::Delivered) => Err(Refusal::BillPaid),
            Some(_) => Err(Refusal::BillBeingPaid),
        }
    }

    pub(super) fn check_bill_without_password(
        &mut self,
        account: &Account,
        customer: Option<BillCustomer>,
        amount: Money,
    ) -> Result<(), Refusal> {
        let policy = self.before.bill_policy();
        let version = self.subscriber(account.msisdn).map(|subscriber| subscriber.credential.version);
        let last = customer.and_then(|customer| self.memory.known_customers.get(&account.msisdn)?.get(&customer));
        let is_known =
            last.is_some_and(|(at, used)| Some(*used) == version && self.now.ms_since(*at) < policy.known_for_ms);
        self.require_remembered(is_known, Refusal::PasswordNeeded)?;
        let kinds = [AccountKind::Communication, AccountKind::StoredValue, AccountKind::Bank].into_iter();
        let usages = kinds.filter_map(|kind| self.bill_usage((account.msisdn, kind)));
        let used: Money = usages.map(|usage| usage.without_password).sum();
        let limits = policy.without_password;
        let fits = amount <= limits.per_payment.min(account.per_payment_limit) && used + amount <= limits.daily;
        require(fits, Refusal::PasswordNeeded)
    }

    pub(super) fn check_bill_limits(&self, account: &Account, amount: Money) -> Result<(), Refusal> {
        let tier = self.subscriber(account.msisdn).map(|subscriber| subscriber.tier).unwrap_or_default();
        let limits = self.before.bill_policy().limits(account.kind, tier);
        let used = self.bill_usage((account.msisdn, account.kind)).unwrap_or_default().all;
        require(amount <= limits.per_payment, Refusal::PerPaymentLimitExceeded)?;
        require(used + amount <= limits.daily, Refusal::DailyLimitExceeded)
    }

    /// Counts a bill against the limits for bills. With the password, its customer becomes known.
    pub(super) fn count_bill(
        &mut self,
        payment: PaymentId,
        account: &Account,
        customer: Option<BillCustomer>,
        password: Option<PasswordCheck>,
        amount: Money,
    ) {
        let usage = self.bill_usage_mut((account.msisdn, account.kind));
        usage.all += amount;
        let Some(password) = password else {
            usage.without_password += amount;
            self.memory.bills_without_password.insert(payment);
            return;
        };
        let Some(customer) = customer else { return };
        let known = self.memory.known_customers.entry(account.msisdn).or_default();
        known.insert(customer, (self.now, password.verifier_version));
        let others = known.iter().filter(|(other, _)| **other != customer);
        let oldest = others.map(|(other, (at, _))| (*at, *other)).min();
        if let Some((_, oldest)) = oldest.filter(|_| known.len() > CUSTOMERS_MAX) {
            known.remove(&oldest);
        }
    }

    /// Returns `amount` of a bill to today's limits.
    pub(super) fn uncount_bill(&mut self, payment: &Payment, kind: AccountKind, amount: Money) {
        let Some(msisdn) = payment.msisdn.filter(|_| payment.day == self.today && !self.memory.has_gaps) else {
            return;
        };
        let is_without_password = self.memory.bills_without_password.contains(&payment.id);
        let usage = self.bill_usage_mut((msisdn, kind));
        usage.all -= amount;
        if is_without_password {
            usage.without_password -= amount;
        }
    }
}
