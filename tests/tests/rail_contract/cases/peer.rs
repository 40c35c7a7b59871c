//! A peer that is unreachable, does not respond, crashes or declines.

use mpss_domain::rails::call::{CallStep, Phase};
use mpss_domain::{PaymentStatus, Refusal};
use mpss_partners::faults::ScriptedFault;

use super::{is, paid, spendable};
use crate::fixture::{Check, Fixture, ensure};

pub(super) fn peer_is_unreachable(fixture: &mut Fixture) -> Check {
    fixture.down(true);
    fixture.pay(1, 120);
    if fixture.is_external() {
        let declined = fixture.declined(1);
        ensure(declined == Some(Refusal::RailUnavailable), || format!("{:?}", fixture.status(1)))?;
    }
    fixture.down(false);
    paid(fixture, 2, 120)
}

pub(super) fn peer_is_unreachable_for_capture(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.down(true);
    fixture.capture(1, Some(100));
    fixture.advance(600_000);
    fixture.down(false);
    fixture.settle();
    is(fixture, 1, PaymentStatus::Captured)?;
    spendable(fixture, 400)
}

pub(super) fn peer_is_down_past_deadline(fixture: &mut Fixture) -> Check {
    fixture.dead(true);
    fixture.pay(1, 120);
    fixture.settle();
    if fixture.is_external() {
        is(fixture, 1, PaymentStatus::Reversed)?;
        let open = fixture.state.calls().filter(|call| !call.phase.is_final()).count();
        ensure(open == 0, || format!("{open} calls are open past their deadline"))?;
        let undo = fixture.call(1, CallStep::Undo).map(|call| call.phase);
        ensure(undo == Some(Phase::Abandoned), || format!("the reversal is {undo:?}"))?;
    }
    fixture.dead(false);
    Ok(())
}

pub(super) fn peer_is_down_past_refund_deadline(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.dead(true);
    fixture.refund(1, 1, 50);
    fixture.settle();
    if fixture.is_external() {
        let suspense = fixture.books("suspense");
        ensure(suspense == 5_000, || format!("{suspense} fen is in suspense"))?;
        spendable(fixture, 380)?;
    }
    fixture.dead(false);
    Ok(())
}

pub(super) fn peer_recovers_before_deadline(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    fixture.dead(true);
    fixture.refund(1, 1, 50);
    fixture.advance(6 * 3_600_000);
    fixture.dead(false);
    fixture.settle();
    spendable(fixture, 430)?;
    let suspense = fixture.books("suspense");
    ensure(suspense == 0, || format!("{suspense} fen is in suspense"))
}

pub(super) fn peer_crashes_after_executing(fixture: &mut Fixture) -> Check {
    fixture.script_faults(&[ScriptedFault::Crash]);
    fixture.pay(1, 120);
    fixture.settle();
    let known = !matches!(fixture.status(1), None | Some(PaymentStatus::Pending));
    ensure(known, || format!("{:?}", fixture.status(1)))
}

pub(super) fn peer_declines_without_reason(fixture: &mut Fixture) -> Check {
    fixture.script_faults(&[ScriptedFault::Refused]);
    fixture.pay(1, 120);
    if fixture.is_external() {
        ensure(fixture.declined(1) == Some(Refusal::DeclinedByProvider), || format!("{:?}", fixture.status(1)))?;
        spendable(fixture, 500)?;
    }
    Ok(())
}
