//! Counts debits for step-up authentication, the spending limits of persons and the allowance after a password reset.
//!
//! A debit counts in the log entry that accepts it, even if it is only held or still awaits its rail. Concurrent
//! requests therefore cannot exceed a limit.

use crate::accounts::AccountKind;
use crate::base::ids::{AccountId, PaymentId};
use crate::base::money::Money;
use crate::base::time::LogTime;
use crate::compliance::debit_facts::DebitFacts;
use crate::compliance::persons::hooks::Route;
use crate::compliance::{persons, step_up};
use crate::state::State;
use crate::support::recovery::guards;

/// Counts a debit that has passed all checks.
pub(crate) fn count(state: &mut State, facts: &DebitFacts) {
    if facts.amount.is_positive() {
        step_up::hooks::count_debit(state, facts);
        persons::hooks::count_debit(state, facts);
        guards::count_debit(state, facts);
    }
}

/// Takes back `amount` of a debit that was counted at `at` and has been reversed, released or declined.
pub(crate) fn uncount(state: &mut State, account: AccountId, amount: Money, at: LogTime) {
    // The counts of a number belong to its current owner.
    if !amount.is_positive() || state.former_owner_of(account).is_some() {
        return;
    }
    let row = state.known_account(account);
    let (msisdn, kind) = (row.msisdn, row.kind);
    step_up::hooks::uncount_debit(state, msisdn, amount, at);
    if kind == AccountKind::StoredValue {
        let route = if state.is_kept_by_upp(account) { Route::FromUpp } else { Route::Direct };
        persons::hooks::uncount_debit(state, msisdn, route, amount, at);
    }
    guards::uncount_debit(state, msisdn, amount, at);
}

/// Like [`uncount`], for a payment that has an account.
pub(crate) fn uncount_payment(state: &mut State, id: PaymentId, amount: Money) {
    let payment = state.payment(id).expect("the caller has found it");
    let (account, at) = (payment.account.expect("a counted payment has an account"), payment.at);
    uncount(state, account, amount, at);
}
