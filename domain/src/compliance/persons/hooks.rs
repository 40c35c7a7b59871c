//! The spending limits of the control step, and the other calls that movements of an account make.

use crate::compliance::persons::queries::person_head;
use mpss_mutants::mutant;

use crate::accounts::Tier;
use crate::base::ids::{CustomerCode, Msisdn};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::compliance::debit_facts::{DebitFacts, Purpose};
use crate::compliance::persons::Spending;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

fn is_counted(state: &State, from_balance: bool, amount: Money) -> bool {
    state.compliance.policy.persons.spending.enabled && from_balance && amount.is_positive()
}

/// The way that a debit leaves a wallet.
#[derive(Clone, Copy)]
pub(crate) enum Route {
    /// From the balance in this province to a payee.
    Direct,
    /// From that balance to the subscriber's account at the UPP.
    ToUpp,
    /// From that account to a payee.
    FromUpp,
}

impl Route {
    fn of(state: &State, debit: &DebitFacts) -> Self {
        let is_here = || state.account(debit.account).is_some_and(|row| debit.amount <= row.available);
        match debit.purpose {
            Purpose::Sweep => Self::ToUpp,
            _ if !state.is_kept_by_upp(debit.account) => Self::Direct,
            Purpose::Transfer if is_here() => Self::Direct,
            _ => Self::FromUpp,
        }
    }

    /// Returns the changes of the customer's spending and of [`Spending::at_upp`] by `amount`, which is negative for a
    /// debit that is taken back. Money that is swept and then paid from the UPP counts once.
    fn changes(self, state: &State, code: CustomerCode, amount: Money) -> (Money, Money) {
        let (paid, moved) = match self {
            Self::Direct => return (amount, Money::ZERO),
            Self::ToUpp => (Money::ZERO, amount),
            Self::FromUpp => (amount, -amount),
        };
        let before = state.compliance.persons.spending.get(&code).map_or(Money::ZERO, |row| row.at_upp);
        (paid + (before + moved).max(Money::ZERO) - before.max(Money::ZERO), moved)
    }
}

/// Checks that the payer is verified if the policy requires that, and a debit of stored value against the spending
/// limit of the payer's tier.
///
/// # Errors
/// [`Refusal::IdentityRequired`] if a verification would allow more, otherwise [`Refusal::YearlyLimitExceeded`].
pub(crate) fn check_debit(state: &State, debit: &DebitFacts) -> Result<(), Refusal> {
    // Where every tier must be earned, the lowest one needs one outside source, whichever account pays.
    if state.compliance.policy.persons.unverified_tier_max() == Tier::Anonymous
        && debit.amount.is_positive()
        && state.person_of(debit.msisdn).is_none()
        && state.subscriber(debit.msisdn).is_some_and(|payer| payer.tier == Tier::Anonymous)
    {
        return Err(Refusal::IdentityRequired);
    }
    if !is_counted(state, debit.from_balance, debit.amount) {
        return Ok(());
    }
    let Some(payer) = state.subscriber(debit.msisdn) else { return Ok(()) };
    let may_send = payer.tier != Tier::Anonymous || state.compliance.policy.persons.spending.anonymous_transfers;
    if matches!(debit.purpose, Purpose::Transfer) && !may_send {
        return Err(Refusal::IdentityRequired);
    }
    let (amount, _) = Route::of(state, debit).changes(state, payer.customer_code, debit.amount);
    let exceeds = |tier: Tier| {
        let spending = state.spending_limit(payer.customer_code, tier, state.now.business_day());
        mutant!(SpendingLimitPerNumber, return mutant_exceeds(state, payer.customer_code, tier, amount));
        spending.is_some_and(|spending| spending.used + amount > spending.limit)
    };
    // An expired document must not allow more than a valid one.
    let lapsed = person_head(state, payer.customer_code).filter(|person| person.is_lapsed);
    let lapsed = lapsed.and_then(|_| state.person_with_code(payer.customer_code));
    if exceeds(payer.tier) || lapsed.is_some_and(|person| exceeds(person.granted)) {
        return Err(if payer.tier == Tier::Full { Refusal::YearlyLimitExceeded } else { Refusal::IdentityRequired });
    }
    Ok(())
}

/// Counts a debit or a hold of stored value.
pub(crate) fn count_debit(state: &mut State, debit: &DebitFacts) {
    if !is_counted(state, debit.from_balance, debit.amount) {
        return;
    }
    let Some(code) = state.subscriber(debit.msisdn).map(|payer| payer.customer_code) else { return };
    let (amount, at_upp) = Route::of(state, debit).changes(state, code, debit.amount);
    let nothing = Spending::starting(state.now.business_day());
    let before = state.compliance.persons.spending.get(&code).unwrap_or(nothing);
    let row = before.plus(Spending { total: amount, in_year: amount, at_upp, ..nothing });
    state.compliance.persons.spending.insert(code, &row);
    state.entry.digest.feed(&(code, row));
}

/// Takes back a debit that was accepted at `at`, and was reversed, was released or has failed.
pub(crate) fn uncount_debit(state: &mut State, msisdn: Msisdn, route: Route, amount: Money, at: LogTime) {
    if !state.compliance.persons.was_counting_at(at) {
        return;
    }
    let counted_on = at.business_day();
    let Some(code) = state.subscriber(msisdn).map(|payer| payer.customer_code) else { return };
    let (change, at_upp) = route.changes(state, code, -amount);
    let amount = -change;
    // An earlier debit belongs to a person for whom the number is no longer verified.
    let Some(mut row) = state.compliance.persons.spending.get(&code).filter(|row| row.since <= counted_on) else {
        return;
    };
    row.at_upp += at_upp;
    row.total -= amount.min(row.total);
    if row.year == Spending::year_of(counted_on) {
        row.in_year -= amount.min(row.in_year);
    }
    row.in_year = row.in_year.min(row.total);
    if let Some((_, spent)) = row.lapse.as_mut().filter(|(from, _)| *from <= at) {
        *spent -= amount.min(*spent);
    }
    state.compliance.persons.spending.insert(code, &row);
    state.entry.digest.feed(&(code, row));
}

/// Schedules a review of the number's person, because an opened or closed account may end or start the retention period.
pub(crate) fn on_account_opened_or_closed(state: &mut State, msisdn: Msisdn) {
    let code = state.subscriber(msisdn).map(|owner| owner.customer_code);
    if let Some(code) = code.filter(|code| person_head(state, *code).is_some()) {
        state.timers.insert(Timer::new(state.now, TimerKind::Person(code)), ());
    }
}

fn mutant_exceeds(state: &State, customer: crate::base::ids::CustomerCode, tier: Tier, amount: Money) -> bool {
    let numbers = state.person_with_code(customer).map_or(1, |person| person.numbers.len() as i64);
    let spending = state.spending_limit(customer, tier, state.now.business_day());
    spending.is_some_and(|row| (row.used + amount).as_fen() > numbers * row.limit.as_fen())
}
