//! Lost, late and duplicated requests and responses.

use mpss_domain::rails::call::{CallReport, CallResult, CallStep, Phase};
use mpss_domain::{Command, PaymentStatus, command};
use mpss_partners::faults::ScriptedFault;

use super::{is, paid, set_aside, spendable};
use crate::fixture::{Check, Fixture, Rail, ensure};

pub(super) fn payment_request_is_lost(fixture: &mut Fixture) -> Check {
    fixture.script_faults(&[ScriptedFault::Lost]);
    fixture.pay(1, 120);
    fixture.settle();
    if fixture.is_external() {
        is(fixture, 1, PaymentStatus::Reversed)?;
        spendable(fixture, 500)?;
    }
    Ok(())
}

pub(super) fn payment_response_is_lost(fixture: &mut Fixture) -> Check {
    fixture.script_faults(&[ScriptedFault::ResponseLost]);
    fixture.pay(1, 120);
    fixture.settle();
    match fixture.rail {
        Rail::StoredValue => is(fixture, 1, PaymentStatus::Captured),
        // A status query shows that the payment was executed.
        Rail::Communication | Rail::Upp => is(fixture, 1, PaymentStatus::Reserved),
        // Without status queries, the payment is reversed.
        Rail::BankRealTime | Rail::BankPreFreeze => {
            is(fixture, 1, PaymentStatus::Reversed)?;
            spendable(fixture, 500)
        }
    }
}

pub(super) fn hold_response_is_lost(fixture: &mut Fixture) -> Check {
    fixture.script_faults(&[ScriptedFault::ResponseLost]);
    fixture.hold(1, 300);
    fixture.settle();
    let known = matches!(fixture.status(1), Some(PaymentStatus::Reserved | PaymentStatus::Reversed));
    ensure(known, || format!("{:?}", fixture.status(1)))
}

pub(super) fn capture_response_is_lost(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.script_faults(&[ScriptedFault::ResponseLost, ScriptedFault::ResponseLost]);
    fixture.capture(1, Some(100));
    fixture.settle();
    is(fixture, 1, PaymentStatus::Captured)?;
    spendable(fixture, 400)?;
    set_aside(fixture, 0)
}

pub(super) fn release_response_is_lost(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.script_faults(&[ScriptedFault::ResponseLost]);
    fixture.reverse(1);
    fixture.settle();
    spendable(fixture, 500)
}

pub(super) fn reversal_response_is_lost(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.script_faults(&[ScriptedFault::ResponseLost, ScriptedFault::ResponseLost]);
    fixture.reverse(1);
    fixture.settle();
    is(fixture, 1, PaymentStatus::Reversed)?;
    spendable(fixture, 500)
}

pub(super) fn refund_response_is_lost(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.script_faults(&[ScriptedFault::ResponseLost]);
    fixture.refund(1, 1, 50);
    fixture.settle();
    spendable(fixture, 430)
}

pub(super) fn capture_request_is_lost(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.script_faults(&[ScriptedFault::Lost]);
    fixture.capture(1, Some(100));
    fixture.settle();
    is(fixture, 1, PaymentStatus::Captured)?;
    spendable(fixture, 400)
}

pub(super) fn release_request_is_lost(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.script_faults(&[ScriptedFault::Lost]);
    fixture.reverse(1);
    fixture.settle();
    spendable(fixture, 500)
}

pub(super) fn reversal_request_is_lost(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.script_faults(&[ScriptedFault::Lost, ScriptedFault::Lost]);
    fixture.reverse(1);
    fixture.settle();
    is(fixture, 1, PaymentStatus::Reversed)?;
    spendable(fixture, 500)
}

pub(super) fn refund_request_is_lost(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.script_faults(&[ScriptedFault::Lost]);
    fixture.refund(1, 1, 50);
    fixture.settle();
    spendable(fixture, 430)
}

pub(super) fn refund_responses_are_lost_repeatedly(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.script_faults(&[ScriptedFault::ResponseLost; 9]);
    fixture.refund(1, 1, 50);
    fixture.settle();
    spendable(fixture, 430)?;
    if let Some(call) = fixture.call(1, CallStep::Refund) {
        ensure(call.phase == Phase::Approved && call.sent == 10, || format!("{:?} after {}", call.phase, call.sent))?;
    }
    Ok(())
}

pub(super) fn late_approval_after_reversal(fixture: &mut Fixture) -> Check {
    fixture.script_faults(&[ScriptedFault::Late]);
    fixture.begin_payment(1, 120);
    let started = fixture.begin();
    let results = if fixture.is_external() { fixture.send(&started) } else { Vec::new() };
    fixture.begin_reversal(1);
    // The timeout is recorded first, then the delayed approval arrives.
    fixture.apply(Command::RecordCalls(command::RecordCalls { results }));
    for request in &started {
        let response = CallResult::Approved { reference: "late".into() };
        fixture.apply(Command::RecordCalls(command::RecordCalls {
            results: vec![CallReport { call: request.call.id, result: response }],
        }));
    }
    fixture.settle();
    is(fixture, 1, PaymentStatus::Reversed)?;
    for request in &started {
        let call = fixture.state.call(request.call.id).expect("kept");
        ensure(call.late_approval.is_some(), || "the late approval is not recorded".into())?;
    }
    spendable(fixture, 500)
}

pub(super) fn payment_response_is_duplicated(fixture: &mut Fixture) -> Check {
    fixture.script_faults(&[ScriptedFault::Twice]);
    paid(fixture, 1, 120)?;
    spendable(fixture, 380)
}

pub(super) fn capture_response_is_duplicated(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.script_faults(&[ScriptedFault::Twice]);
    fixture.capture(1, Some(100));
    fixture.settle();
    spendable(fixture, 400)
}

pub(super) fn refund_response_is_duplicated(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.script_faults(&[ScriptedFault::Twice]);
    fixture.refund(1, 1, 50);
    spendable(fixture, 430)
}
