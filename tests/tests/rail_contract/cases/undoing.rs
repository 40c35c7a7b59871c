//! Reversals and refunds: each returns money once, in any order of arrival.

use mpss_domain::rails::call::{Answer, CallStep, Phase};
use mpss_domain::{Outcome, PaymentStatus, Refusal};
use mpss_simulators::manner::Trouble;

use super::{is, paid, refused, spendable};
use crate::bench::{Bench, Check, Rail, ensure};

pub(super) fn captured_payment_is_reversed(bench: &mut Bench) -> Check {
    paid(bench, 1, 120)?;
    let outcome = bench.reverse(1);
    ensure(outcome == Outcome::Reversed, || format!("{outcome:?}"))?;
    is(bench, 1, PaymentStatus::Reversed)?;
    spendable(bench, 500)
}

pub(super) fn duplicate_reversal_credits_once(bench: &mut Bench) -> Check {
    paid(bench, 1, 120)?;
    bench.reverse(1);
    let again = bench.reverse(1);
    ensure(again == Outcome::Reversed, || format!("{again:?}"))?;
    spendable(bench, 500)
}

pub(super) fn reversal_precedes_payment(bench: &mut Bench) -> Check {
    bench.reverse(1);
    refused(&bench.pay(1, 120), Refusal::AlreadyReversed)?;
    refused(&bench.hold(1, 120), Refusal::AlreadyReversed)?;
    spendable(bench, 500)
}

pub(super) fn reversal_precedes_first_call(bench: &mut Bench) -> Check {
    bench.begin_payment(1, 120);
    bench.begin_reversal(1);
    bench.drive();
    is(bench, 1, PaymentStatus::Reversed)?;
    spendable(bench, 500)?;
    let sent = bench.state.calls_of(Bench::payment(1)).any(|call| call.sent > 0);
    ensure(!sent, || "an unnecessary call was sent".into())
}

pub(super) fn reversal_during_unknown_outcome(bench: &mut Bench) -> Check {
    bench.troubles(&[Trouble::AnswerLost]);
    bench.begin_payment(1, 120);
    let begun = bench.begin();
    if bench.is_outside() {
        // The peer has executed the call, but the province does not know.
        let answers = bench.send(&begun);
        ensure(answers.iter().all(|answer| answer.answer == Answer::NoAnswer), || format!("{answers:?}"))?;
    }
    bench.begin_reversal(1);
    bench.drive();
    is(bench, 1, PaymentStatus::Reversed)?;
    spendable(bench, 500)
}

pub(super) fn partial_refund(bench: &mut Bench) -> Check {
    paid(bench, 1, 120)?;
    let outcome = bench.refund(1, 1, 50);
    ensure(outcome == Outcome::Refunded, || format!("{outcome:?}"))?;
    is(bench, 1, PaymentStatus::PartlyRefunded)?;
    spendable(bench, 430)
}

pub(super) fn two_refunds_return_everything(bench: &mut Bench) -> Check {
    paid(bench, 1, 120)?;
    bench.refund(1, 1, 50);
    bench.refund(1, 2, 70);
    is(bench, 1, PaymentStatus::Refunded)?;
    bench.settle();
    spendable(bench, 500)
}

pub(super) fn refund_above_payment_is_refused(bench: &mut Bench) -> Check {
    paid(bench, 1, 120)?;
    bench.refund(1, 1, 50);
    refused(&bench.refund(1, 2, 71), Refusal::RefundExceedsPaid)?;
    spendable(bench, 430)
}

pub(super) fn duplicate_refund_credits_once(bench: &mut Bench) -> Check {
    paid(bench, 1, 120)?;
    bench.refund(1, 1, 50);
    bench.refund(1, 1, 50);
    refused(&bench.refund(1, 1, 51), Refusal::PaymentMismatch)?;
    spendable(bench, 430)
}

pub(super) fn refund_after_reversal_is_refused(bench: &mut Bench) -> Check {
    paid(bench, 1, 120)?;
    bench.reverse(1);
    refused(&bench.refund(1, 1, 50), Refusal::AlreadyReversed)
}

pub(super) fn reversal_after_refund_is_refused(bench: &mut Bench) -> Check {
    paid(bench, 1, 120)?;
    bench.refund(1, 1, 50);
    refused(&bench.reverse(1), Refusal::PartlyRefunded)
}

pub(super) fn reversal_after_day_cut(bench: &mut Bench) -> Check {
    paid(bench, 1, 120)?;
    bench.cut_day();
    bench.reverse(1);
    bench.settle();
    is(bench, 1, PaymentStatus::Reversed)?;
    if matches!(bench.rail, Rail::BankRealTime | Rail::BankPreFreeze) {
        let refund = bench.call(1, CallStep::Refund).map(|call| call.phase);
        ensure(refund == Some(Phase::Approved), || format!("the engine made up for the void with {refund:?}"))?;
    }
    spendable(bench, 500)
}
