//! Limits for bills, and payment of bills without the password (source §4.4: higher limits, lighter
//! authentication).
//!
//! Bills have their own limits and daily usage, separate from the account's: rent can be paid after purchases have
//! exhausted the daily limit, and vice versa.
//!
//! A bill needs no password if it is within lower limits and the subscriber has recently paid for the same customer
//! with the current password. An attacker without the password can therefore pay only those customers' bills. Changing
//! the password invalidates all known customers.

use mpss_mutants::{Mutant, is_planted};

use crate::accounts::{AccountKind, Subscriber};
use crate::base::ids::{Msisdn, PaymentId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::fulfilment::bills::{Allowances, BillCustomer, BillLimits, BillPolicy, BillUsage};
use crate::orders::payment::PaymentStatus;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

impl State {
    /// Returns the active bill policy.
    #[must_use]
    pub fn bill_policy(&self) -> &BillPolicy {
        &self.bills.allowances.policy
    }

    /// Returns the subscriber's bill usage on `day` for one kind of account.
    #[must_use]
    pub fn bill_usage(&self, msisdn: Msisdn, kind: AccountKind, day: BusinessDay) -> BillUsage {
        let used = self.bills.allowances.used.get(&(msisdn, kind));
        used.filter(|(of, _)| *of == day).map(|(_, used)| *used).unwrap_or_default()
    }

    /// Returns `true` if the payment is for a bill.
    #[must_use]
    pub fn is_for_bill(&self, payment: PaymentId) -> bool {
        self.bills.allowances.payments.get(&payment).is_some()
    }
}

/// Activates a newer bill policy.
///
/// # Errors
/// [`Refusal::PolicyNotNewer`], also if the policy is inconsistent.
pub(crate) fn set_bill_policy(state: &mut State, policy: &BillPolicy) -> Result<Outcome, Refusal> {
    if policy.version <= state.bill_policy().version || !policy.is_consistent() {
        return Err(Refusal::PolicyNotNewer);
    }
    state.entry.digest.feed(policy);
    state.bills.allowances.policy = policy.clone();
    Ok(Outcome::Done)
}

/// Checks that a bill may be paid without the password.
///
/// # Errors
/// [`Refusal::PasswordLocked`], then [`Refusal::PasswordNeeded`].
pub(crate) fn check_without_password(
    state: &State,
    subscriber: &Subscriber,
    limit: Money,
    customer: Option<BillCustomer>,
    amount: Money,
) -> Result<(), Refusal> {
    let &Subscriber { msisdn, ref credential, .. } = subscriber;
    if let Some(until) = credential.lock_end(true, state.now, state.policy.password_failures_max) {
        return Err(Refusal::PasswordLocked(until));
    }
    let Allowances { policy, known, .. } = &state.bills.allowances;
    let known = customer.and_then(|customer| known.get(&(msisdn, customer))).is_some_and(|known| {
        known.verifier_version == credential.version && state.now < known.paid_at.plus_ms(policy.known_for_ms)
    });
    let known = known || is_planted(Mutant::AnyBillWithoutPassword);
    let today = state.now.business_day();
    let kinds = [AccountKind::Communication, AccountKind::StoredValue, AccountKind::Bank];
    let used = kinds.iter().map(|kind| state.bill_usage(msisdn, *kind, today).without_password);
    let used = used.fold(Money::ZERO, |sum, used| sum + used);
    let BillLimits { per_payment, daily } = policy.without_password;
    if known && amount <= per_payment.min(limit) && used + amount <= daily {
        Ok(())
    } else {
        Err(Refusal::PasswordNeeded)
    }
}

/// Checks a bill's amount against the per-payment and daily limits for bills.
///
/// # Errors
/// [`Refusal::PerPaymentLimitExceeded`], then [`Refusal::DailyLimitExceeded`].
pub(crate) fn check_bill_limits(
    state: &State,
    subscriber: &Subscriber,
    kind: AccountKind,
    amount: Money,
) -> Result<(), Refusal> {
    let limits = state.bill_policy().limits(kind, subscriber.tier);
    if amount > limits.per_payment {
        return Err(Refusal::PerPaymentLimitExceeded);
    }
    let used = state.bill_usage(subscriber.msisdn, kind, state.now.business_day()).all;
    if used + amount > limits.daily { Err(Refusal::DailyLimitExceeded) } else { Ok(()) }
}

/// Checks that today's recorded bill usage matches the payments, for [`State::check_all`].
pub(crate) fn check_bill_usage(state: &State) -> Result<(), String> {
    let Allowances { payments, used, .. } = &state.bills.allowances;
    let mut counted = Table::<(Msisdn, AccountKind), BillUsage, 64>::default();
    for (id, row) in payments.iter() {
        let payment = state.payment(*id).ok_or_else(|| format!("{id} is for a bill but was pruned"))?;
        let key = (payment.msisdn.ok_or_else(|| format!("{id} is for a bill and has no payer"))?, row.kind);
        let is_effective = !matches!(
            payment.status,
            PaymentStatus::Declined(_) | PaymentStatus::Reversed | PaymentStatus::Reversing | PaymentStatus::Released
        );
        if is_effective && used.get(&key).is_some_and(|(day, _)| *day == payment.day) {
            let mut sum = counted.get(&key).copied().unwrap_or_default();
            sum.all += payment.amount;
            if row.without_password {
                sum.without_password += payment.amount;
            }
            counted.insert(key, sum);
        }
    }
    for ((msisdn, kind), (day, recorded)) in used.iter() {
        let sum = counted.get(&(*msisdn, *kind)).copied().unwrap_or_default();
        // Only today is compared, because a later reversal does not reduce a past day's usage. Evicted payments are
        // missing from `sum`.
        let some_are_cold = state.cold_until().is_some();
        let adds_up = sum == *recorded || some_are_cold && sum.all <= recorded.all;
        if *day == state.now.business_day() && !adds_up {
            return Err(format!(
                "bills of {msisdn} by {} total {sum:?}, but the recorded usage is {recorded:?}",
                kind.name()
            ));
        }
    }
    Ok(())
}

impl StaffCommand for BillPolicy {
    fn case(&self, state: &State) -> Case {
        Case::new(Permission::PolicySet, "bill-policy").before(state.bill_policy()).after(self)
    }
}
