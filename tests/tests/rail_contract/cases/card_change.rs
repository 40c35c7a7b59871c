//! The bank replaces the card during or after a payment. On other rails the replacement does nothing.

use mpss_domain::rails::call::CallStep;
use mpss_domain::{Money, PaymentStatus};
use mpss_partners::faults::ScriptedFault;

use super::{is, spendable};
use crate::fixture::{Check, Fixture, Rail, ensure};

/// Replaces the card and keeps the debit mode.
fn replaced(fixture: &mut Fixture) {
    fixture.replace_card(fixture.rail == Rail::BankPreFreeze);
}

/// Replaces the card and switches the debit mode.
fn replaced_and_moved(fixture: &mut Fixture) {
    fixture.replace_card(fixture.rail != Rail::BankPreFreeze);
}

pub(super) fn hold_on_replaced_card_is_captured(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    replaced_and_moved(fixture);
    fixture.capture(1, Some(100));
    fixture.settle();
    is(fixture, 1, PaymentStatus::Captured)?;
    spendable(fixture, 400)
}

pub(super) fn hold_on_replaced_card_is_released(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    replaced(fixture);
    fixture.reverse(1);
    fixture.settle();
    spendable(fixture, 500)?;
    ensure(fixture.set_aside() == Money::ZERO, || format!("{} is set aside", fixture.set_aside()))
}

pub(super) fn payment_by_replaced_card_is_reversed(fixture: &mut Fixture) -> Check {
    fixture.pay(1, 120);
    fixture.capture(1, None);
    replaced_and_moved(fixture);
    fixture.reverse(1);
    fixture.settle();
    is(fixture, 1, PaymentStatus::Reversed)?;
    spendable(fixture, 500)
}

pub(super) fn payment_by_replaced_card_is_refunded(fixture: &mut Fixture) -> Check {
    fixture.pay(1, 120);
    fixture.capture(1, None);
    replaced_and_moved(fixture);
    fixture.refund(1, 1, 50);
    fixture.settle();
    spendable(fixture, 430)
}

pub(super) fn refund_retry_uses_original_card(fixture: &mut Fixture) -> Check {
    fixture.pay(1, 120);
    fixture.capture(1, None);
    fixture.script_faults(&[ScriptedFault::ResponseLost]);
    fixture.refund(1, 1, 50);
    let before = fixture.call(1, CallStep::Refund).map(|call| call.card.clone());
    replaced(fixture);
    fixture.settle();
    let after = fixture.call(1, CallStep::Refund).map(|call| call.card.clone());
    ensure(before == after, || format!("a refund began on {before:?} and ended on {after:?}"))?;
    spendable(fixture, 430)
}

pub(super) fn card_is_replaced_during_unknown_outcome(fixture: &mut Fixture) -> Check {
    fixture.script_faults(&[ScriptedFault::ResponseLost]);
    fixture.pay(1, 120);
    replaced(fixture);
    fixture.reverse(1);
    fixture.settle();
    spendable(fixture, 500)
}

pub(super) fn new_card_is_debited(fixture: &mut Fixture) -> Check {
    replaced_and_moved(fixture);
    fixture.pay(1, 120);
    fixture.capture(1, None);
    fixture.settle();
    is(fixture, 1, PaymentStatus::Captured)?;
    spendable(fixture, 380)
}
