//! Responses that neither pay nor refuse: busy, invalid request, unparsable and pending.

use std::time::Duration;

use bytes::Bytes;
use mpss_routing::wire::{PeerResponse, PeerResult, RemotePaymentStatus};
use mpss_routing::{PeerError, PeerReply};
use mpss_runtime::Clock;

use super::fixture::{fixture, home, ms};
use super::link::{LinkFault, ok, problem};

#[test]
fn busy_response_is_retried_after_retry_after() {
    let setup = fixture(vec![problem(503, &[("retry-after", "1")]), problem(429, &[])], LinkFault::Healthy);
    assert_eq!(setup.pay(1), Ok(Ok(1)));
    let world = setup.world.lock().unwrap();
    let pauses: Vec<Duration> = world.calls.windows(2).map(|pair| pair[1].0 - pair[0].0).collect();
    assert_eq!(pauses[0], ms(1_000), "Retry-After is longer than the backoff");
    assert!(pauses[1] <= ms(100), "Retry-After does not affect the next backoff: {pauses:?}");
}

#[test]
fn busy_until_deadline_returns_busy() {
    let setup = fixture(vec![], problem(503, &[("retry-after", "1")]));
    assert_eq!(setup.pay(1), Err(PeerError::Busy(home())));
    assert_eq!(setup.attempts(), 4, "now, after one, two and three seconds");
    // A retry after the payment deadline would be useless.
    let setup = self::fixture(vec![], problem(429, &[("retry-after", "4")]));
    assert_eq!((setup.pay(1), setup.attempts()), (Err(PeerError::Busy(home())), 1));
    assert_eq!(setup.clock.monotonic(), Duration::ZERO);
    assert!(setup.dispatch.open_circuits().is_empty());
}

#[test]
fn intermediary_503_is_unknown_outcome() {
    let plain = LinkFault::Responds(PeerReply { status: 503, headers: vec![], body: Bytes::new() });
    let setup = fixture(vec![], plain);
    assert_eq!(setup.pay(1), Err(PeerError::Unknown(home())));
}

#[test]
fn invalid_request_is_not_retried() {
    let setup = fixture(vec![], problem(400, &[]));
    assert_eq!(setup.pay(1), Err(PeerError::NotUnderstood { province: home(), status: 400 }));
    assert_eq!(setup.attempts(), 1);
}

#[test]
fn unparsable_response_is_treated_as_possible_debit() {
    let garbled = PeerReply { status: 200, headers: vec![], body: Bytes::from_static(b"{\"result\":") };
    let setup = fixture(vec![LinkFault::Responds(garbled)], LinkFault::Healthy);
    assert_eq!(setup.pay(1), Ok(Ok(1)), "retried with the same id");
    let setup =
        self::fixture(vec![], LinkFault::Responds(PeerReply { status: 500, headers: vec![], body: Bytes::new() }));
    assert_eq!(setup.pay(1), Err(PeerError::Unknown(home())));
}

#[test]
fn pending_payment_is_retried_and_keeps_circuit_closed() {
    let pending = PeerResponse { result: PeerResult::status(RemotePaymentStatus::Unknown, None), log_index: 1 };
    let setup = fixture(vec![LinkFault::Responds(ok(&pending)), LinkFault::Responds(ok(&pending))], LinkFault::Healthy);
    assert_eq!(setup.pay(1), Ok(Ok(1)));
    assert_eq!(setup.attempts(), 3);
    let setup = self::fixture(vec![], LinkFault::Responds(ok(&pending)));
    for serial in 0..5 {
        assert_eq!(setup.pay(serial), Err(PeerError::Unknown(home())), "left to the effect worker");
    }
    assert!(setup.dispatch.open_circuits().is_empty());
}
