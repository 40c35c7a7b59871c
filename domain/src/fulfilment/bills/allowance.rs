//! Bill ceilings, and when a bill is paid without the password (product §3: larger ceilings, lighter
//! authentication).
//!
//! A bill is held to ceilings of its own and not to the account's limits, and what bills use of a day is counted by
//! itself: rent is paid though a day's purchases have used the limit up, and the other way round.
//!
//! Without the password goes the bill of a customer for whom the same subscriber has paid with the password in force,
//! not too long ago, and up to a smaller amount: whoever has no password pays nobody's bills but those. A new password
//! forgets all of them.

use crate::accounts::{AccountKind, Subscriber};
use crate::base::ids::{Msisdn, PaymentId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::fulfilment::bills::{Allowances, BillCeilings, BillCustomer, BillPolicy, BillUse};
use crate::orders::payment::PaymentStatus;
use crate::state::State;
use crate::state::outcome::Outcome;

impl State {
    /// The policy for bills in force.
    #[must_use]
    pub fn bill_policy(&self) -> &BillPolicy {
        &self.bills.allowances.policy
    }

    /// What a subscriber's bills have used on `day` by one kind of account.
    #[must_use]
    pub fn bill_use(&self, msisdn: Msisdn, kind: AccountKind, day: BusinessDay) -> BillUse {
        let used = self.bills.allowances.used.get(&(msisdn, kind));
        used.filter(|(of, _)| *of == day).map(|(_, used)| *used).unwrap_or_default()
    }

    /// True when a payment is one for a bill.
    #[must_use]
    pub fn is_for_bill(&self, payment: PaymentId) -> bool {
        self.bills.allowances.payments.get(&payment).is_some()
    }
}

/// Puts newer rules for bills in force.
///
/// # Errors
/// [`Refusal::PolicyNotNewer`], also for one that makes no sense in itself.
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
    if credential.locked_until > state.now {
        return Err(Refusal::PasswordLocked(credential.locked_until));
    }
    let Allowances { policy, known, .. } = &state.bills.allowances;
    let known = customer.and_then(|customer| known.get(&(msisdn, customer))).is_some_and(|known| {
        known.verifier_version == credential.version && state.now < known.paid_at.plus_ms(policy.known_for_ms)
    });
    #[cfg(feature = "mutants")]
    let known = known || state.is_mutant(crate::base::mutant::Mutant::AnyBillWithoutPassword);
    let today = state.now.business_day();
    let kinds = [AccountKind::Communication, AccountKind::StoredValue, AccountKind::Bank];
    let used = kinds.iter().map(|kind| state.bill_use(msisdn, *kind, today).without_password);
    let used = used.fold(Money::ZERO, |sum, used| sum + used);
    let BillCeilings { per_payment, daily } = policy.without_password;
    if known && amount <= per_payment.min(limit) && used + amount <= daily {
        Ok(())
    } else {
        Err(Refusal::PasswordNeeded)
    }
}

/// Checks a bill's amount against the ceilings for one bill and for a day.
///
/// # Errors
/// [`Refusal::PerPaymentLimitExceeded`], then [`Refusal::DailyLimitExceeded`].
pub(crate) fn check_bill_ceilings(
    state: &State,
    subscriber: &Subscriber,
    kind: AccountKind,
    amount: Money,
) -> Result<(), Refusal> {
    let ceilings = state.bill_policy().ceilings(kind, subscriber.tier);
    if amount > ceilings.per_payment {
        return Err(Refusal::PerPaymentLimitExceeded);
    }
    let used = state.bill_use(subscriber.msisdn, kind, state.now.business_day()).all;
    if used + amount > ceilings.daily { Err(Refusal::DailyLimitExceeded) } else { Ok(()) }
}

/// See [`State::check_all`].
pub(crate) fn check_bill_use(state: &State) -> Result<(), String> {
    let Allowances { payments, used, .. } = &state.bills.allowances;
    let mut counted = Table::<(Msisdn, AccountKind), BillUse, 64>::default();
    for (id, row) in payments.iter() {
        let payment = state.payment(*id).ok_or_else(|| format!("{id} is for a bill and is forgotten"))?;
        let key = (payment.msisdn.ok_or_else(|| format!("{id} is for a bill and has no payer"))?, row.kind);
        let stands = !matches!(
            payment.status,
            PaymentStatus::Declined(_) | PaymentStatus::Reversed | PaymentStatus::Reversing | PaymentStatus::Released
        );
        if stands && used.get(&key).is_some_and(|(day, _)| *day == payment.day) {
            let mut sum = counted.get(&key).copied().unwrap_or_default();
            sum.all += payment.amount;
            if row.without_password {
                sum.without_password += payment.amount;
            }
            counted.insert(key, sum);
        }
    }
    for ((msisdn, kind), (day, told)) in used.iter() {
        let sum = counted.get(&(*msisdn, *kind)).copied().unwrap_or_default();
        // What was taken back after its day leaves its use to that day.
        let some_are_cold = state.cold_until().is_some();
        let adds_up = sum == *told || some_are_cold && sum.all <= told.all;
        if *day == state.now.business_day() && !adds_up {
            return Err(format!("bills of {msisdn} by {} use {sum:?} and are told {told:?}", kind.name()));
        }
    }
    Ok(())
}
