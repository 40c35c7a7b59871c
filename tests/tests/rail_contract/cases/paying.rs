//! Payments in one step.

use mpss_domain::{Outcome, Refusal};

use super::{paid, refused, set_aside, spendable};
use crate::fixture::{Check, Fixture, ensure};

pub(super) fn payment_debits(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    spendable(fixture, 380)?;
    set_aside(fixture, 0)?;
    let owed = fixture.books("due_to:51");
    ensure(owed == 12_000, || format!("{owed} fen is owed to the other province"))
}

pub(super) fn duplicate_payment_debits_once(fixture: &mut Fixture) -> Check {
    fixture.pay(1, 120);
    let again = fixture.pay(1, 120);
    ensure(!matches!(again, Outcome::Refused(_)), || format!("the retry returned {again:?}"))?;
    fixture.capture(1, None);
    let again = fixture.pay(1, 120);
    ensure(matches!(again, Outcome::Paid(_)), || format!("the retry returned {again:?}"))?;
    refused(&fixture.pay(1, 121), Refusal::PaymentMismatch)?;
    spendable(fixture, 380)
}

pub(super) fn payment_above_balance_is_declined(fixture: &mut Fixture) -> Check {
    fixture.pay(1, 499);
    fixture.pay(2, 2);
    ensure(fixture.declined(2) == Some(Refusal::InsufficientFunds), || format!("{:?}", fixture.status(2)))?;
    refused(&fixture.pay(2, 2), Refusal::InsufficientFunds)
}

pub(super) fn declined_payment_stays_declined(fixture: &mut Fixture) -> Check {
    fixture.pay(1, 499);
    fixture.pay(2, 2);
    fixture.add_funds();
    refused(&fixture.pay(2, 2), Refusal::InsufficientFunds)?;
    fixture.pay(3, 2);
    ensure(fixture.declined(3).is_none(), || "a new payment is declined too".into())
}

pub(super) fn two_payments_both_debit(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    paid(fixture, 2, 80)?;
    spendable(fixture, 300)
}
