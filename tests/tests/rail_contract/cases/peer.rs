//! A peer that is unreachable, does not respond, crashes or declines.

use mpss_domain::rails::call::{CallStep, Phase};
use mpss_domain::{PaymentStatus, Refusal};
use mpss_simulators::manner::Trouble;

use super::{is, paid, spendable};
use crate::bench::{Bench, Check, ensure};

pub(super) fn peer_is_unreachable(bench: &mut Bench) -> Check {
    bench.down(true);
    bench.pay(1, 120);
    if bench.is_outside() {
        let declined = bench.declined(1);
        ensure(declined == Some(Refusal::RailUnavailable), || format!("{:?}", bench.status(1)))?;
    }
    bench.down(false);
    paid(bench, 2, 120)
}

pub(super) fn peer_is_unreachable_for_capture(bench: &mut Bench) -> Check {
    bench.hold(1, 300);
    bench.down(true);
    bench.capture(1, Some(100));
    bench.pass(600_000);
    bench.down(false);
    bench.settle();
    is(bench, 1, PaymentStatus::Captured)?;
    spendable(bench, 400)
}

pub(super) fn peer_is_down_past_deadline(bench: &mut Bench) -> Check {
    bench.dead(true);
    bench.pay(1, 120);
    bench.settle();
    if bench.is_outside() {
        is(bench, 1, PaymentStatus::Reversed)?;
        let open = bench.state.calls().filter(|call| !call.phase.is_final()).count();
        ensure(open == 0, || format!("{open} calls are open past their deadline"))?;
        let undo = bench.call(1, CallStep::Undo).map(|call| call.phase);
        ensure(undo == Some(Phase::Abandoned), || format!("the reversal is {undo:?}"))?;
    }
    bench.dead(false);
    Ok(())
}

pub(super) fn peer_is_down_past_refund_deadline(bench: &mut Bench) -> Check {
    paid(bench, 1, 120)?;
    bench.dead(true);
    bench.refund(1, 1, 50);
    bench.settle();
    if bench.is_outside() {
        let suspense = bench.books("suspense");
        ensure(suspense == 5_000, || format!("{suspense} fen is in suspense"))?;
        spendable(bench, 380)?;
    }
    bench.dead(false);
    Ok(())
}

pub(super) fn peer_recovers_before_deadline(bench: &mut Bench) -> Check {
    paid(bench, 1, 120)?;
    bench.dead(true);
    bench.refund(1, 1, 50);
    bench.pass(6 * 3_600_000);
    bench.dead(false);
    bench.settle();
    spendable(bench, 430)?;
    let suspense = bench.books("suspense");
    ensure(suspense == 0, || format!("{suspense} fen is in suspense"))
}

pub(super) fn peer_crashes_after_executing(bench: &mut Bench) -> Check {
    bench.troubles(&[Trouble::Crash]);
    bench.pay(1, 120);
    bench.settle();
    let known = !matches!(bench.status(1), None | Some(PaymentStatus::Pending));
    ensure(known, || format!("{:?}", bench.status(1)))
}

pub(super) fn peer_declines_without_reason(bench: &mut Bench) -> Check {
    bench.troubles(&[Trouble::Refused]);
    bench.pay(1, 120);
    if bench.is_outside() {
        ensure(bench.declined(1) == Some(Refusal::DeclinedOutside), || format!("{:?}", bench.status(1)))?;
        spendable(bench, 500)?;
    }
    Ok(())
}
