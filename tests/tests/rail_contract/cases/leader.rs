//! Leaders that crash before or after sending, and two leaders that send the same call.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::{Command, Money, PaymentStatus, command};

use super::{is, paid, spendable};
use crate::fixture::{Check, Fixture, ensure};

pub(super) fn leader_crashes_before_sending(fixture: &mut Fixture) -> Check {
    fixture.begin_payment(1, 120);
    // Marked as sent, and never sent.
    fixture.begin();
    fixture.advance_without_leader(1_000);
    fixture.settle();
    if fixture.is_external() {
        is(fixture, 1, PaymentStatus::Reversed)?;
        spendable(fixture, 500)?;
    }
    Ok(())
}

pub(super) fn leader_crashes_after_sending(fixture: &mut Fixture) -> Check {
    fixture.begin_payment(1, 120);
    let started = fixture.begin();
    if fixture.is_external() {
        // The response is lost with the leader.
        fixture.send(&started);
    }
    fixture.advance_without_leader(2_000);
    fixture.settle();
    let known = !matches!(fixture.status(1), None | Some(PaymentStatus::Pending));
    ensure(known, || format!("{:?}", fixture.status(1)))
}

pub(super) fn leader_crashes_before_sending_capture(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.begin_capture(1, Some(100));
    fixture.begin();
    fixture.advance_without_leader(1_000);
    fixture.settle();
    is(fixture, 1, PaymentStatus::Captured)?;
    spendable(fixture, 400)
}

pub(super) fn leader_crashes_after_sending_refund(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.script_faults(&[]);
    let refund = mpss_domain::RefundId::from_bits(9);
    fixture.apply(Command::RefundPayment(command::RefundPayment {
        payment: Fixture::payment(1),
        refund,
        amount: Money::yuan(50),
    }));
    let started = fixture.begin();
    if fixture.is_external() {
        fixture.send(&started);
    }
    fixture.advance_without_leader(2_000);
    fixture.settle();
    spendable(fixture, 430)
}

pub(super) fn two_leaders_send_one_call(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.begin_capture(1, Some(100));
    let started = fixture.begin();
    // A deposed leader and its successor send the same call.
    for _ in 0..2 {
        if fixture.is_external() {
            let results = fixture.send(&started);
            fixture.apply(Command::RecordCalls(command::RecordCalls { results }));
        }
    }
    fixture.settle();
    spendable(fixture, 400)
}
