//! One payment over a faulty link: retries use the same id, debit at most once, and report a true result.

use std::time::Duration;

use mpss_domain::{LogTime, Refusal};
use mpss_routing::PeerError;
use mpss_routing::peer::PeerApi;
use mpss_routing::wire::{PaymentMessage, PeerResult, decode};
use mpss_runtime::Clock;

use super::fixture::{fixture, fixture_with, home, message, ms};
use super::link::{LinkFault, Rule, problem};

#[test]
fn healthy_link_needs_one_attempt() {
    let setup = fixture(vec![], LinkFault::Healthy);
    assert_eq!(setup.pay(1), Ok(Ok(1)));
    assert_eq!((setup.attempts(), setup.captured(), setup.clock.monotonic()), (1, 1, Duration::ZERO));
    let world = setup.world.lock().unwrap();
    let (_, api, call, deadline) = &world.calls[0];
    assert_eq!((*api, call.method.as_str(), call.path.as_str()), (PeerApi::Peer, "POST", "/peer/v1/payments"));
    assert_eq!(call.header("content-type"), Some("application/json"));
    assert_eq!(call.header("mpss-deadline-ms"), Some("2000"), "the timeout is sent");
    assert_eq!(*deadline, ms(2_000));
    assert_eq!(decode::<PaymentMessage>(&call.body), Ok(message(1)));
}

#[test]
fn lost_request_is_retried() {
    let setup = fixture(vec![LinkFault::RequestLost], LinkFault::Healthy);
    assert_eq!(setup.pay(1), Ok(Ok(1)));
    assert_eq!((setup.attempts(), setup.captured()), (2, 1));
}

#[test]
fn lost_response_does_not_debit_twice() {
    let setup = fixture(vec![LinkFault::ResponseLost], LinkFault::Healthy);
    assert_eq!(setup.pay(1), Ok(Ok(1)), "the first response is replayed");
    assert_eq!((setup.attempts(), setup.captured()), (2, 1));
    let world = setup.world.lock().unwrap();
    assert_eq!(world.calls[0].2.body, world.calls[1].2.body, "the same message with the same id");
}

#[test]
fn late_response_causes_retry() {
    let setup = fixture(vec![LinkFault::ResponseAfter(ms(2_001))], LinkFault::Healthy);
    assert_eq!(setup.pay(1), Ok(Ok(1)));
    assert_eq!((setup.attempts(), setup.captured()), (2, 1));
    // A response exactly at the timeout counts.
    let setup = self::fixture(vec![LinkFault::ResponseAfter(ms(2_000))], LinkFault::Unreachable);
    assert_eq!(setup.pay(1), Ok(Ok(1)));
    assert_eq!(setup.attempts(), 1);
}

#[test]
fn duplicate_or_delayed_request_debits_once() {
    let setup = fixture(vec![LinkFault::Duplicated], LinkFault::RequestLost);
    assert_eq!((setup.pay(1), setup.captured()), (Ok(Ok(1)), 1));
    let setup = self::fixture(vec![LinkFault::ArrivesAfter(ms(2_010)), LinkFault::Healthy], LinkFault::RequestLost);
    assert_eq!((setup.pay(1), setup.captured()), (Ok(Ok(1)), 1));
}

#[test]
fn refusal_is_not_retried() {
    for refusal in [Refusal::InsufficientFunds, Refusal::PasswordLocked(LogTime(1_795_440_000_000)), Refusal::NotHome] {
        let rule: Rule = Box::new(move |_| PeerResult::refused(refusal));
        let setup = fixture_with(vec![], LinkFault::Healthy, 1, rule);
        assert_eq!(setup.pay(1), Ok(Err(refusal)));
        assert_eq!((setup.attempts(), setup.captured()), (1, 0));
        assert!(setup.dispatch.open_circuits().is_empty());
    }
}

#[test]
fn transient_refusal_after_in_flight_attempt_is_unknown() {
    let refuse: Rule = Box::new(|_| PeerResult::refused(Refusal::NotHome));
    let setup = fixture_with(vec![LinkFault::ArrivesAfter(ms(10_000))], LinkFault::Healthy, 1, refuse);
    assert_eq!(setup.pay(1), Err(PeerError::Unknown(home())));
    // A refusal that is stored under the payment id settles the outcome.
    let refuse: Rule = Box::new(|_| PeerResult::refused(Refusal::InsufficientFunds));
    let setup = fixture_with(vec![LinkFault::ArrivesAfter(ms(10_000))], LinkFault::Healthy, 1, refuse);
    assert_eq!((setup.pay(1), setup.captured()), (Ok(Err(Refusal::InsufficientFunds)), 0));
}

#[test]
fn no_response_returns_unknown_within_deadline() {
    for then in [LinkFault::RequestLost, LinkFault::ResponseLost] {
        let setup = fixture(vec![], then);
        assert_eq!(setup.pay(1), Err(PeerError::Unknown(home())));
        let took = setup.clock.monotonic();
        assert!(took <= ms(4_000) && took > ms(3_000), "{took:?}");
        assert!(setup.attempts() >= 2 && setup.captured() <= 1);
    }
}

#[test]
fn unreachable_province_is_retried_with_backoff_and_never_debits() {
    let setup = fixture(vec![], LinkFault::Unreachable);
    assert_eq!(setup.pay(1), Err(PeerError::Unreachable(home())));
    assert_eq!(setup.captured(), 0);
    assert!(setup.clock.monotonic() < ms(4_000));
    let pauses: Vec<Duration> =
        setup.world.lock().unwrap().calls.windows(2).map(|pair| pair[1].0 - pair[0].0).collect();
    for (pause, longest) in pauses.iter().zip([50, 100, 200, 400]) {
        assert!((ms(longest / 2)..=ms(longest)).contains(pause), "{pauses:?}: doubling, with jitter");
    }
}

#[test]
fn one_unknown_attempt_makes_payment_unknown() {
    let before = fixture(vec![LinkFault::ResponseLost], LinkFault::Unreachable);
    assert_eq!((before.pay(1), before.captured()), (Err(PeerError::Unknown(home())), 1));
    let after = fixture(vec![LinkFault::Unreachable, LinkFault::ArrivesAfter(ms(9_000))], LinkFault::Unreachable);
    assert_eq!((after.pay(1), after.captured()), (Err(PeerError::Unknown(home())), 1));
    let busy = fixture(vec![LinkFault::ResponseLost], problem(503, &[]));
    assert_eq!(busy.pay(1), Err(PeerError::Unknown(home())));
    let gone = fixture(vec![LinkFault::ResponseLost], LinkFault::NotConnected);
    assert_eq!(gone.pay(1), Err(PeerError::Unknown(home())));
    let lost = fixture(vec![LinkFault::ResponseLost], problem(400, &[]));
    assert_eq!(lost.pay(1), Err(PeerError::Unknown(home())));
}

#[test]
fn unconfigured_province_fails_immediately() {
    let setup = fixture(vec![], LinkFault::NotConnected);
    assert_eq!(setup.pay(1), Err(PeerError::NotConnected(home())));
    assert_eq!((setup.attempts(), setup.clock.monotonic()), (1, Duration::ZERO));
}
