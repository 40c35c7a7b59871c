//! Batches of calls that move money.

use mpss_routing::wire::{BATCH_CALLS_MAX, BATCH_PATH, BatchCall, BatchReply, encode_line};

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
async fn empty_malformed_or_oversized_batch_changes_nothing() {
    let peer = TestPeer::open().await;
    let (one, before) = (line(PAYMENTS, &[], &peer.payment(100)), peer.balance());
    for body in [Vec::new(), [one.as_slice(), b"{\n".as_slice()].concat(), one.repeat(BATCH_CALLS_MAX + 1)] {
        assert_eq!(peer.send("POST", BATCH_PATH, body).await.0, 400);
    }
    assert_eq!(peer.balance(), before);
}
