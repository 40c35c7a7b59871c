//! Tests of what opens and closes a province's circuit breaker.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::{LogTime, OrderId, PaymentId, ProvinceId, Refusal, ReversalId};
use mpss_routing::wire::PeerResult;
use mpss_routing::{AcceptedPayment, PeerError};
use mpss_runtime::Clock;

use super::fixture::{fixture, fixture_with, here, home, message, ms};
use super::link::{LinkFault, Rule, problem};
use crate::virtual_time::run;

#[test]
fn open_circuit_fails_payments_fast_until_probe_succeeds() {
    let setup = fixture(vec![], LinkFault::Unreachable);
    // The first payment's own attempts open the circuit, but it keeps waiting for the province to recover.
    assert_eq!(setup.pay(1), Err(PeerError::Unreachable(home())));
    assert_eq!(setup.dispatch.open_circuits(), [home()]);
    let (attempts, now) = (setup.attempts(), setup.clock.monotonic());
    assert_eq!(setup.pay(2), Err(PeerError::Unreachable(home())));
    assert_eq!((setup.attempts(), setup.clock.monotonic()), (attempts, now), "not sent, not waited for");
    // Other provinces are unaffected.
    let other = ProvinceId::new(11).unwrap();
    setup.world.lock().unwrap().then = LinkFault::Healthy;
    let paid = run(&setup.clock, setup.dispatch.pay(other, message(3)));
    assert_eq!(paid, Ok(Ok(AcceptedPayment { held: false, log_index: 1 })));
    // After the open period, the next payment probes and closes the circuit.
    run(&setup.clock, setup.clock.sleep(ms(2_000)));
    assert_eq!(setup.pay(4), Ok(Ok(2)));
    assert!(setup.dispatch.open_circuits().is_empty());
}

#[test]
fn reversal_probes_and_closes_open_circuit() {
    let setup = fixture(vec![], LinkFault::RequestLost);
    assert_eq!(setup.pay(1), Err(PeerError::Unknown(home())));
    while setup.dispatch.open_circuits().is_empty() {
        assert!(setup.pay(1).is_err());
    }
    let at = LogTime(1_795_437_296_789);
    let reverse = || {
        let payment = PaymentId::issue(at, here(), 1);
        let reversal = ReversalId::issue(at, here(), 1);
        run(&setup.clock, setup.dispatch.reverse(home(), payment, reversal, OrderId::issue(at, here(), 1)))
    };
    assert_eq!(reverse(), Err(PeerError::Unknown(home())), "it was sent");
    assert_eq!(setup.pay(2), Err(PeerError::Unreachable(home())), "still open");
    setup.world.lock().unwrap().then = LinkFault::Healthy;
    assert_eq!(reverse(), Ok(Ok(77)));
    assert_eq!(setup.pay(2), Ok(Ok(1)));
}

#[test]
fn gateway_timeouts_open_circuit_but_refusals_do_not() {
    let refuse: Rule = Box::new(|_| PeerResult::refused(Refusal::InsufficientFunds));
    let setup = fixture_with(vec![], LinkFault::Healthy, 1, refuse);
    for serial in 0..50 {
        assert_eq!(setup.pay(serial), Ok(Err(Refusal::InsufficientFunds)));
    }
    assert!(setup.dispatch.open_circuits().is_empty());
    let setup = self::fixture(vec![], problem(504, &[]));
    assert_eq!(setup.pay(1), Err(PeerError::Unknown(home())));
    assert_eq!(setup.dispatch.open_circuits(), [home()]);
}
