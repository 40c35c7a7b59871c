//! The bank replaces the card during or after a payment. On other rails the replacement does nothing.

use mpss_domain::rails::call::CallStep;
use mpss_domain::{Money, PaymentStatus};
use mpss_simulators::manner::Trouble;

use super::{is, spendable};
use crate::bench::{Bench, Check, Rail, ensure};

/// Replaces the card and keeps the debit mode.
fn replaced(bench: &mut Bench) {
    bench.replace_card(bench.rail == Rail::BankPreFreeze);
}

/// Replaces the card and switches the debit mode.
fn replaced_and_moved(bench: &mut Bench) {
    bench.replace_card(bench.rail != Rail::BankPreFreeze);
}

pub(super) fn hold_on_replaced_card_is_captured(bench: &mut Bench) -> Check {
    bench.hold(1, 300);
    replaced_and_moved(bench);
    bench.capture(1, Some(100));
    bench.settle();
    is(bench, 1, PaymentStatus::Captured)?;
    spendable(bench, 400)
}

pub(super) fn hold_on_replaced_card_is_released(bench: &mut Bench) -> Check {
    bench.hold(1, 300);
    replaced(bench);
    bench.reverse(1);
    bench.settle();
    spendable(bench, 500)?;
    ensure(bench.set_aside() == Money::ZERO, || format!("{} is set aside", bench.set_aside()))
}

pub(super) fn payment_by_replaced_card_is_reversed(bench: &mut Bench) -> Check {
    bench.pay(1, 120);
    bench.capture(1, None);
    replaced_and_moved(bench);
    bench.reverse(1);
    bench.settle();
    is(bench, 1, PaymentStatus::Reversed)?;
    spendable(bench, 500)
}

pub(super) fn payment_by_replaced_card_is_refunded(bench: &mut Bench) -> Check {
    bench.pay(1, 120);
    bench.capture(1, None);
    replaced_and_moved(bench);
    bench.refund(1, 1, 50);
    bench.settle();
    spendable(bench, 430)
}

pub(super) fn refund_retry_uses_original_card(bench: &mut Bench) -> Check {
    bench.pay(1, 120);
    bench.capture(1, None);
    bench.troubles(&[Trouble::AnswerLost]);
    bench.refund(1, 1, 50);
    let before = bench.call(1, CallStep::Refund).map(|call| call.card.clone());
    replaced(bench);
    bench.settle();
    let after = bench.call(1, CallStep::Refund).map(|call| call.card.clone());
    ensure(before == after, || format!("a refund began on {before:?} and ended on {after:?}"))?;
    spendable(bench, 430)
}

pub(super) fn card_is_replaced_during_unknown_outcome(bench: &mut Bench) -> Check {
    bench.troubles(&[Trouble::AnswerLost]);
    bench.pay(1, 120);
    replaced(bench);
    bench.reverse(1);
    bench.settle();
    spendable(bench, 500)
}

pub(super) fn new_card_is_debited(bench: &mut Bench) -> Check {
    replaced_and_moved(bench);
    bench.pay(1, 120);
    bench.capture(1, None);
    bench.settle();
    is(bench, 1, PaymentStatus::Captured)?;
    spendable(bench, 380)
}
