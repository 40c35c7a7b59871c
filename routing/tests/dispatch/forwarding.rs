//! Request forwarding: unchanged, for one hop, and with the caller's timeout.

use std::time::Duration;

use bytes::Bytes;
use mpss_routing::peer::PeerApi;
use mpss_routing::wire::FORWARDED_HEADER;
use mpss_routing::{PeerCall, PeerError, PeerReply};
use mpss_runtime::Clock;

use super::fixture::{fixture, home, ms};
use super::link::{LinkFault, problem};
use crate::virtual_time::run;

fn public_call(headers: &[(&str, &str)]) -> PeerCall {
    PeerCall {
        method: "POST".into(),
        path: "/v1/orders?explain=true".into(),
        headers: headers.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
        body: Bytes::from_static(b"{\"quantity\":1}"),
    }
}

#[test]
fn request_is_forwarded_unchanged_and_only_once() {
    let reply = PeerReply {
        status: 201,
        headers: vec![("idempotent-replayed".into(), "true".into()), ("connection".into(), "close".into())],
        body: Bytes::from_static(b"{\"order_id\":\"O\"}"),
    };
    let setup = fixture(vec![LinkFault::Responds(reply)], LinkFault::Unreachable);
    let call = public_call(&[("idempotency-key", "k1"), ("host", "node"), ("connection", "keep-alive")]);
    let back = run(&setup.clock, setup.dispatch.forward(home(), call.clone())).unwrap();
    assert_eq!((back.status, back.body), (201, Bytes::from_static(b"{\"order_id\":\"O\"}")));
    assert_eq!(back.headers, [("idempotent-replayed".to_owned(), "true".to_owned())]);
    let sent = setup.world.lock().unwrap().calls[0].clone();
    assert_eq!((sent.1, sent.2.path.as_str()), (PeerApi::Public, "/v1/orders?explain=true"));
    assert_eq!(sent.2.body, call.body);
    assert_eq!(sent.2.header("idempotency-key"), Some("k1"));
    assert_eq!(sent.2.header(FORWARDED_HEADER), Some("44"));
    assert_eq!((sent.2.header("host"), sent.2.header("connection")), (None, None));
    // The receiving province does not forward it again.
    let again = run(&setup.clock, setup.dispatch.forward(home(), sent.2));
    assert_eq!((again, setup.attempts()), (Err(PeerError::ForwardedBefore(home())), 1));
    assert_eq!(
        run(&setup.clock, setup.dispatch.forward(home(), public_call(&[("MPSS-Forwarded", "11")]))),
        Err(PeerError::ForwardedBefore(home()))
    );
}

#[test]
fn forwarding_distinguishes_unreachable_from_unknown_and_returns_any_status() {
    let setup = fixture(vec![LinkFault::Unreachable, LinkFault::ResponseLost], problem(503, &[("retry-after", "2")]));
    let forward = |call| run(&setup.clock, setup.dispatch.forward(home(), call));
    assert_eq!(forward(public_call(&[])), Err(PeerError::Unreachable(home())));
    assert_eq!(setup.clock.monotonic(), Duration::ZERO);
    assert_eq!(forward(public_call(&[])), Err(PeerError::Unknown(home())));
    assert_eq!(setup.clock.monotonic(), ms(8_000), "as long as a purchase there can take");
    let busy = forward(public_call(&[])).unwrap();
    assert_eq!((busy.status, busy.header("retry-after")), (503, Some("2")));
}

#[test]
fn forwarding_uses_caller_timeout() {
    for (headers, waited) in [
        (vec![("mpss-deadline-ms", "1500")], 1_500),
        (vec![("mpss-deadline-ms", "999999999")], 60_000),
        (vec![("prefer", "wait=20")], 28_000),
        (vec![("prefer", "Wait = 99")], 68_000),
        (vec![("mpss-deadline-ms", "soon")], 8_000),
    ] {
        let setup = fixture(vec![], LinkFault::RequestLost);
        assert_eq!(
            run(&setup.clock, setup.dispatch.forward(home(), public_call(&headers))),
            Err(PeerError::Unknown(home()))
        );
        assert_eq!(setup.clock.monotonic(), ms(waited), "{headers:?}");
        let world = setup.world.lock().unwrap();
        let timeouts: Vec<_> = world.calls[0].2.headers.iter().filter(|(name, _)| name == "mpss-deadline-ms").collect();
        assert_eq!(
            timeouts,
            [&("mpss-deadline-ms".to_owned(), waited.to_string())],
            "the header is sent once, with the effective timeout"
        );
    }
}
