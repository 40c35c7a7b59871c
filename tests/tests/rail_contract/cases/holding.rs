//! Payments that are held first, and captured or released later.

use mpss_domain::{PaymentStatus, Refusal};

use super::{is, refused, set_aside, spendable};
use crate::fixture::{Check, Fixture, ensure};

pub(super) fn hold_reserves_funds(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    is(fixture, 1, PaymentStatus::Reserved)?;
    spendable(fixture, 200)?;
    fixture.pay(2, 201);
    ensure(fixture.declined(2) == Some(Refusal::InsufficientFunds), || "the held amount is counted twice".into())
}

pub(super) fn hold_is_captured_in_full(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.capture(1, None);
    is(fixture, 1, PaymentStatus::Captured)?;
    spendable(fixture, 200)?;
    set_aside(fixture, 0)
}

pub(super) fn partial_capture_releases_the_rest(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.capture(1, Some(70));
    is(fixture, 1, PaymentStatus::Captured)?;
    spendable(fixture, 430)?;
    set_aside(fixture, 0)?;
    let owed = fixture.books("due_to:51");
    ensure(owed == 7_000, || format!("{owed} fen is owed to the other province"))?;
    refused(&fixture.refund(1, 1, 71), Refusal::RefundExceedsPaid)
}

pub(super) fn duplicate_capture_debits_once(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.capture(1, Some(70));
    fixture.capture(1, Some(300));
    fixture.capture(1, None);
    spendable(fixture, 430)
}

pub(super) fn capture_above_hold_is_refused(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    refused(&fixture.capture(1, Some(301)), Refusal::AmountOutOfRange)?;
    refused(&fixture.capture(1, Some(0)), Refusal::AmountOutOfRange)?;
    is(fixture, 1, PaymentStatus::Reserved)
}

pub(super) fn capture_of_unknown_payment_is_refused(fixture: &mut Fixture) -> Check {
    refused(&fixture.capture(9, None), Refusal::PaymentNotFound)
}

pub(super) fn hold_is_released(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.reverse(1);
    spendable(fixture, 500)?;
    set_aside(fixture, 0)?;
    let owed = fixture.books("due_to:51");
    ensure(owed == 0, || format!("{owed} fen is owed to the other province"))
}

pub(super) fn capture_after_release_debits_nothing(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.reverse(1);
    fixture.capture(1, None);
    spendable(fixture, 500)?;
    refused(&fixture.hold(1, 300), Refusal::AlreadyReversed)
}
