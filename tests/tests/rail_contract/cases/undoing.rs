//! Reversals and refunds: each returns money once, in any order of arrival.

use mpss_domain::rails::call::{CallResult, CallStep, Phase};
use mpss_domain::{Outcome, PaymentStatus, Refusal};
use mpss_partners::faults::ScriptedFault;

use super::{is, paid, refused, spendable};
use crate::fixture::{Check, Fixture, Rail, ensure};

pub(super) fn captured_payment_is_reversed(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    let outcome = fixture.reverse(1);
    ensure(outcome == Outcome::Reversed, || format!("{outcome:?}"))?;
    is(fixture, 1, PaymentStatus::Reversed)?;
    spendable(fixture, 500)
}

pub(super) fn duplicate_reversal_credits_once(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.reverse(1);
    let again = fixture.reverse(1);
    ensure(again == Outcome::Reversed, || format!("{again:?}"))?;
    spendable(fixture, 500)
}

pub(super) fn reversal_precedes_payment(fixture: &mut Fixture) -> Check {
    fixture.reverse(1);
    refused(&fixture.pay(1, 120), Refusal::AlreadyReversed)?;
    refused(&fixture.hold(1, 120), Refusal::AlreadyReversed)?;
    spendable(fixture, 500)
}

pub(super) fn reversal_precedes_first_call(fixture: &mut Fixture) -> Check {
    fixture.begin_payment(1, 120);
    fixture.begin_reversal(1);
    fixture.drive();
    is(fixture, 1, PaymentStatus::Reversed)?;
    spendable(fixture, 500)?;
    let sent = fixture.state.calls_of(Fixture::payment(1)).any(|call| call.sent > 0);
    ensure(!sent, || "an unnecessary call was sent".into())
}

pub(super) fn reversal_during_unknown_outcome(fixture: &mut Fixture) -> Check {
    fixture.script_faults(&[ScriptedFault::ResponseLost]);
    fixture.begin_payment(1, 120);
    let started = fixture.begin();
    if fixture.is_external() {
        // The peer has executed the call, but the province does not know.
        let results = fixture.send(&started);
        ensure(results.iter().all(|response| response.result == CallResult::NoResponse), || format!("{results:?}"))?;
    }
    fixture.begin_reversal(1);
    fixture.drive();
    is(fixture, 1, PaymentStatus::Reversed)?;
    spendable(fixture, 500)
}

pub(super) fn partial_refund(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    let outcome = fixture.refund(1, 1, 50);
    ensure(outcome == Outcome::Refunded, || format!("{outcome:?}"))?;
    is(fixture, 1, PaymentStatus::PartlyRefunded)?;
    spendable(fixture, 430)
}

pub(super) fn two_refunds_return_everything(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.refund(1, 1, 50);
    fixture.refund(1, 2, 70);
    is(fixture, 1, PaymentStatus::Refunded)?;
    fixture.settle();
    spendable(fixture, 500)
}

pub(super) fn refund_above_payment_is_refused(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.refund(1, 1, 50);
    refused(&fixture.refund(1, 2, 71), Refusal::RefundExceedsPaid)?;
    spendable(fixture, 430)
}

pub(super) fn duplicate_refund_credits_once(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.refund(1, 1, 50);
    fixture.refund(1, 1, 50);
    refused(&fixture.refund(1, 1, 51), Refusal::PaymentMismatch)?;
    spendable(fixture, 430)
}

pub(super) fn refund_after_reversal_is_refused(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.reverse(1);
    refused(&fixture.refund(1, 1, 50), Refusal::AlreadyReversed)
}

pub(super) fn reversal_after_refund_is_refused(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.refund(1, 1, 50);
    refused(&fixture.reverse(1), Refusal::PartlyRefunded)
}

pub(super) fn reversal_after_day_cut(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.cut_day();
    fixture.reverse(1);
    fixture.settle();
    is(fixture, 1, PaymentStatus::Reversed)?;
    if matches!(fixture.rail, Rail::BankRealTime | Rail::BankPreFreeze) {
        let refund = fixture.call(1, CallStep::Refund).map(|call| call.phase);
        ensure(refund == Some(Phase::Approved), || format!("the engine made up for the void with {refund:?}"))?;
    }
    spendable(fixture, 500)
}
