//! Limits of bill payments, including password-free ones (source §4.4), computed as sums over all active bill
//! payments.

use std::collections::BTreeMap;

use mpss_domain::fulfilment::bills::{BillCustomer, BillLimits, BillPolicy, BillUsage, CUSTOMERS_MAX};
use mpss_domain::{AccountKind, LogTime, Money, Msisdn, Outcome, PasswordCheck, Refusal, State};

use super::Reference;
use super::days::day_of;
use super::difference::same;
use super::payments::Decision;

/// How the payer authorised a payment.
#[derive(Debug, Clone, Copy)]
pub(super) enum Authorization {
    Password(PasswordCheck),
    /// A customer's bill, with or without a password.
    Bill(Option<BillCustomer>, Option<PasswordCheck>),
}

/// Record of a bill payment.
#[derive(Debug, Clone, Copy)]
pub(super) struct BillPayment {
    kind: AccountKind,
    customer: Option<BillCustomer>,
    /// The version of the password that was given.
    password: Option<u32>,
}

/// The bill policy, and each subscriber's last password-authorised payment per customer.
#[derive(Debug, Clone, Default)]
pub(super) struct BillRules {
    pub(super) policy: BillPolicy,
    known: BTreeMap<Msisdn, BTreeMap<BillCustomer, (LogTime, u32)>>,
}

impl Reference {
    pub(super) fn set_bill_policy(&mut self, policy: &BillPolicy) -> Result<Outcome, Refusal> {
        if policy.version <= self.bills.policy.version || !policy.is_consistent() {
            return Err(Refusal::PolicyNotNewer);
        }
        self.bills.policy = policy.clone();
        Ok(Outcome::Done)
    }

    /// Sums today's active bill payments that match `wanted`.
    fn bills_today(&self, wanted: impl Fn(&Decision, BillPayment) -> bool) -> Money {
        let today = day_of(self.now);
        let stand = self
            .payments
            .values()
            .filter(|payment| payment.day == today && payment.reversal.is_none() && payment.declined.is_none());
        stand
            .filter(|payment| payment.bill.is_some_and(|bill| wanted(payment, bill)))
            .map(|payment| payment.amount)
            .sum()
    }

    pub(super) fn check_no_password(
        &self,
        msisdn: Msisdn,
        customer: Option<BillCustomer>,
        (amount, limit): (Money, Money),
    ) -> Result<(), Refusal> {
        let subscriber = &self.subscribers[&msisdn];
        self.check_unlocked(msisdn, true)?;
        let BillLimits { per_payment, daily } = self.bills.policy.without_password;
        let known = customer.and_then(|customer| self.bills.known.get(&msisdn)?.get(&customer));
        let known = known.is_some_and(|(at, version)| {
            *version == subscriber.version && self.now.ms_since(*at) < self.bills.policy.known_for_ms
        });
        let used = self.bills_today(|payment, bill| payment.msisdn == Some(msisdn) && bill.password.is_none());
        let fits = amount <= per_payment && amount <= limit && used + amount <= daily;
        if known && fits { Ok(()) } else { Err(Refusal::PasswordNeeded) }
    }

    pub(super) fn check_bill_limits(&self, msisdn: Msisdn, kind: AccountKind, amount: Money) -> Result<(), Refusal> {
        let limits = self.bills.policy.limits(kind, self.subscribers[&msisdn].tier);
        if amount > limits.per_payment {
            return Err(Refusal::PerPaymentLimitExceeded);
        }
        let used = self.bills_today(|payment, bill| payment.msisdn == Some(msisdn) && bill.kind == kind);
        if used + amount > limits.daily { Err(Refusal::DailyLimitExceeded) } else { Ok(()) }
    }

    pub(super) fn of_bill(kind: AccountKind, by: Authorization) -> Option<BillPayment> {
        match by {
            Authorization::Password(_) => None,
            Authorization::Bill(customer, check_result) => Some(BillPayment {
                kind,
                customer,
                password: check_result.map(|check_result| check_result.verifier_version),
            }),
        }
    }

    /// Remembers the customer if the bill was paid with the password.
    pub(super) fn know_customer(&mut self, msisdn: Msisdn, bill: BillPayment) {
        let (Some(customer), Some(version)) = (bill.customer, bill.password) else { return };
        let known = self.bills.known.entry(msisdn).or_default();
        known.insert(customer, (self.now, version));
        if known.len() > CUSTOMERS_MAX {
            let others = known.iter().filter(|(other, _)| **other != customer);
            let oldest = others.min_by_key(|(other, (at, _))| (*at, **other)).map(|(other, _)| *other);
            known.remove(&oldest.expect("there are others"));
        }
    }

    pub(super) fn compare_bill_usage(&self, state: &State, out: &mut Vec<String>) {
        for msisdn in self.subscribers.keys() {
            let kind = AccountKind::StoredValue;
            let of = |payment: &Decision, bill: BillPayment| payment.msisdn == Some(*msisdn) && bill.kind == kind;
            let all = self.bills_today(of);
            let without_password = self.bills_today(|payment, bill| of(payment, bill) && bill.password.is_none());
            let found = state.bill_usage(*msisdn, kind, day_of(self.now));
            same(out, format!("the bill usage of {msisdn}"), &BillUsage { all, without_password }, &found);
        }
        same(out, "the bill policy".to_owned(), &self.bills.policy, state.bill_policy());
    }
}
