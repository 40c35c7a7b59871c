//! Batches of calls that move money.

use futures::future::join_all;
use mpss_routing::http::{NoReply, NodeLink};
use mpss_routing::peer::PeerApi;
use mpss_routing::wire::{
    BATCH_CALLS_MAX, BATCH_PATH, BatchCall, BatchReply, FORWARDED_HEADER, PURCHASE_PATH, encode_line,
};
use mpss_routing::{HttpPeers, PeerCall, PeerReply, PeerTransport};
use mpss_runtime::BoxFuture;

use super::*;

fn line(path: &str, headers: &[(&str, &str)], body: &Value) -> Vec<u8> {
    let headers = headers.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
    encode_line(&BatchCall { path: path.to_owned(), headers, body: body.to_string() })
}

/// Sends a batch from `province`, and returns the replies in the order of their arrival.
async fn send_batch(peer: &TestPeer, province: u8, lines: &[Vec<u8>]) -> Vec<BatchReply> {
    let request = Request::post(BATCH_PATH).extension(NodeName { province, number: 1 });
    let response = peer.router.clone().oneshot(request.body(Body::from(lines.concat())).unwrap()).await.unwrap();
    assert_eq!(response.status(), 200);
    let body = response.into_body().collect().await.unwrap().to_bytes();
    std::str::from_utf8(&body).unwrap().lines().map(|text| serde_json::from_str(text).unwrap()).collect()
}

#[tokio::test(start_paused = true)]
async fn bad_calls_of_a_batch_fail_alone_and_a_repeated_batch_applies_once() {
    let peer = TestPeer::open().await;
    let (good, mut swapped) = (peer.payment(100), peer.payment(100));
    swapped["encrypted_password"] = good["encrypted_password"].clone();
    let lines = [
        line(PAYMENTS, &[], &good),
        line(PAYMENTS, &[], &swapped),
        line(PAYMENTS, &[], &json!({})),
        line("/peer/v1/payments?unsigned", &[], &peer.payment(100)),
        line(BATCH_PATH, &[], &json!({})),
        line(PAYMENTS, &[("no name", "")], &peer.payment(100)),
        line(PAYMENTS, &[], &peer.payment(200)),
    ];
    let before = peer.balance();
    for is_repeated in [false, true] {
        let mut replies = send_batch(&peer, 51, &lines).await;
        assert!(is_repeated || replies[0].status == 400, "a reply does not wait for the calls before it");
        replies.sort_by_key(|reply| reply.call);
        let statuses: Vec<_> = replies.iter().map(|reply| reply.status).collect();
        assert_eq!(statuses, [200, 400, 400, 400, 400, 400, 200]);
        assert_eq!(peer.balance(), before - 300);
    }
}

#[tokio::test(start_paused = true)]
async fn call_in_a_batch_is_checked_against_the_certificate() {
    let peer = TestPeer::open().await;
    assert_eq!(send_batch(&peer, 11, &[line(PAYMENTS, &[], &peer.payment(100))]).await[0].status, 403);
}

#[tokio::test(start_paused = true)]
async fn only_a_purchase_of_the_certified_province_reaches_the_public_api_from_a_batch() {
    let peer = TestPeer::open().await;
    for (path, claimed, status) in [
        (PURCHASE_PATH, "51", 200),
        (PURCHASE_PATH, "11", 403),
        ("/v1/orders?a", "51", 400),
        ("/v1/transfers", "51", 400),
    ] {
        let replies = send_batch(&peer, 51, &[line(path, &[(FORWARDED_HEADER, claimed)], &json!({}))]).await;
        assert_eq!((replies[0].status, replies[0].body == "51"), (status, status == 200), "{path} of {claimed}");
    }
}

#[tokio::test(start_paused = true)]
async fn empty_malformed_or_oversized_batch_changes_nothing() {
    let peer = TestPeer::open().await;
    let (one, before) = (line(PAYMENTS, &[], &peer.payment(100)), peer.balance());
    for body in [Vec::new(), [one.as_slice(), b"{\n".as_slice()].concat(), one.repeat(BATCH_CALLS_MAX + 1)] {
        assert_eq!(peer.send("POST", BATCH_PATH, body).await.0, 400);
    }
    assert_eq!(peer.balance(), before);
}

#[tokio::test(start_paused = true)]
async fn calls_of_a_batch_complete_although_the_response_is_not_read() {
    let peer = TestPeer::open().await;
    let (body, before) = (line(PAYMENTS, &[], &peer.payment(100)), peer.balance());
    let request = Request::post(BATCH_PATH).body(Body::from(body)).unwrap();
    let _unread = peer.router.clone().oneshot(request).await.unwrap();
    mpss_test_province::eventually("the debit", || peer.balance() == before - 100).await;
}

/// A link from province 51 to a router. It counts the requests, each of which a node with TLS signs once.
struct CountingLink(Router, parking_lot::Mutex<usize>);

impl NodeLink for CountingLink {
    fn send<'a>(&'a self, _: &'a str, call: &'a PeerCall, _: Duration) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        *self.1.lock() += 1;
        let request = Request::post(call.path.as_str()).extension(NodeName { province: 51, number: 1 });
        let response = self.0.clone().oneshot(request.body(Body::from(call.body.clone())).unwrap());
        Box::pin(async move {
            let (parts, body) = response.await.unwrap().into_parts();
            let body = body.collect().await.unwrap().to_bytes();
            Ok(PeerReply { status: parts.status.as_u16(), headers: Vec::new(), body })
        })
    }
}

#[tokio::test(start_paused = true)]
async fn concurrent_debits_of_another_province_share_one_request() {
    let peer = TestPeer::open().await;
    let Context { env, province, .. } = &peer.node.context;
    let link = Arc::new(CountingLink(peer.router.clone(), parking_lot::Mutex::default()));
    let peers = HttpPeers::over(link.clone(), env.clock.clone(), [(*province, vec!["home".to_owned()])].into());
    let (peers, before) = (peers.with_batches(env.spawner.clone()), peer.balance());
    let debits = (0..10).map(|_| {
        let method = "POST".to_owned();
        let path = PAYMENTS.to_owned();
        let body = peer.payment(10).to_string().into();
        let call = PeerCall { method, path, headers: Vec::new(), body };
        peers.call(*province, PeerApi::Peer, call, Duration::from_secs(60))
    });
    for reply in join_all(debits).await {
        assert_eq!(reply.unwrap().status, 200);
    }
    assert_eq!((peer.balance(), *link.1.lock()), (before - 100, 1));
}

#[tokio::test(start_paused = true)]
async fn debit_with_a_byte_order_mark_is_refused() {
    let peer = TestPeer::open().await;
    let (body, before) = (format!("\u{feff}{}", peer.payment(100)), peer.balance());
    let call = BatchCall { path: PAYMENTS.to_owned(), headers: Vec::new(), body };
    assert_eq!(send_batch(&peer, 51, &[encode_line(&call)]).await[0].status, 400);
    assert_eq!(peer.balance(), before);
}
