//! Tests of batches between provinces, on paused time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{join, join_all};
use mpss_domain::ProvinceId;
use mpss_routing::http::{BodySink, NoReply, NodeLink};
use mpss_routing::peer::PeerApi;
use mpss_routing::wire::{
    BATCH_PATH, BatchCall, BatchReply, FORWARDED_PATH, NOT_DONE_HEADER, PAYMENTS_PATH, PURCHASE_PATH, decode_batch,
    encode_line,
};
use mpss_routing::{HttpPeers, PeerCall, PeerError, PeerReply, PeerTransport};
use mpss_runtime::BoxFuture;
use mpss_runtime::real::{TokioClock, TokioSpawner};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

const ROUND_TRIP: Duration = Duration::from_millis(5);
const TIMEOUT: Duration = Duration::from_secs(2);

/// Nodes that echo each body, except `slow`, which gets no reply, and `keyless`, which node `a` does not execute.
/// Node `hung` never responds, node `cut off` responds with 504, and node `closed` refuses every batch.
#[derive(Default)]
struct Home {
    /// The node and the size of each batch.
    batches: Mutex<Vec<(String, usize)>>,
}

impl NodeLink for Home {
    fn send<'a>(&'a self, _: &'a str, call: &'a PeerCall, _: Duration) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        assert_eq!(call.path, FORWARDED_PATH, "a call that moves money was sent outside a batch");
        Box::pin(async { Ok(PeerReply { status: 200, headers: Vec::new(), body: "alone".into() }) })
    }

    fn sign_batch(&self, _: ProvinceId, calls: &[BatchCall]) -> Vec<(String, String)> {
        calls.iter().map(|call| ("signed".to_owned(), call.body.clone())).collect()
    }

    fn stream_from_province<'a>(
        &'a self,
        _: ProvinceId,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
        sink: BodySink,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        Box::pin(async move {
            assert_eq!(call.path, BATCH_PATH);
            let calls = decode_batch(&call.body).expect("a batch");
            let signed = call.headers.iter().filter(|(name, _)| name == "signed").map(|(_, body)| body);
            assert!(signed.eq(calls.iter().map(|call| &call.body)), "the signed calls are those that are sent");
            self.batches.lock().push((url.to_owned(), calls.len()));
            sleep(ROUND_TRIP).await;
            if url == "closed" {
                return Ok(PeerReply { status: 403, headers: Vec::new(), body: Bytes::new() });
            }
            let mut is_complete = true;
            for (position, one) in calls.into_iter().enumerate().rev() {
                if one.body == "slow" || url == "hung" {
                    is_complete = false;
                    continue;
                }
                let mut reply = BatchReply { call: position, status: 200, headers: Vec::new(), body: one.body };
                if reply.body == "keyless" && url == "a" {
                    reply.status = 503;
                    reply.headers.push((NOT_DONE_HEADER.to_owned(), "1".to_owned()));
                }
                if url == "cut off" {
                    reply.status = 504;
                }
                for chunk in encode_line(&reply).chunks(16) {
                    sink.send(Bytes::copy_from_slice(chunk)).expect("the client reads");
                }
            }
            if !is_complete {
                sleep(timeout).await;
            }
            Ok(PeerReply { status: 200, headers: Vec::new(), body: Bytes::new() })
        })
    }
}

fn province() -> ProvinceId {
    ProvinceId::new(51).expect("Sichuan")
}

fn connect(nodes: &[&str]) -> (HttpPeers, Arc<Home>) {
    let home = Arc::new(Home::default());
    let urls = BTreeMap::from([(province(), nodes.iter().map(|&node| node.to_owned()).collect())]);
    let peers = HttpPeers::over(home.clone(), Arc::new(TokioClock::new()), urls);
    (peers.with_batches(Arc::new(TokioSpawner::new())), home)
}

async fn pay(peers: &HttpPeers, body: &str) -> Result<PeerReply, PeerError> {
    let (method, path) = ("POST".to_owned(), PAYMENTS_PATH.to_owned());
    let call = PeerCall { method, path, headers: Vec::new(), body: body.to_owned().into() };
    peers.call(province(), PeerApi::Peer, call, TIMEOUT).await
}

async fn forward_purchase(peers: &HttpPeers, body: impl AsRef<[u8]>) -> Result<PeerReply, PeerError> {
    let call = PeerCall {
        method: "POST".to_owned(),
        path: PURCHASE_PATH.to_owned(),
        headers: Vec::new(),
        body: body.as_ref().to_vec().into(),
    };
    peers.call(province(), PeerApi::Public, call, TIMEOUT).await
}

/// Pays, checks the reply and returns how long it took.
async fn timed(peers: &HttpPeers, body: &str) -> Duration {
    let started = Instant::now();
    let reply = pay(peers, body).await.expect("a reply");
    assert_eq!((reply.status, &reply.body[..]), (200, body.as_bytes()));
    started.elapsed()
}

#[tokio::test(start_paused = true)]
async fn concurrent_payments_take_few_requests_and_get_their_own_replies() {
    let (peers, home) = connect(&["a", "b", "c"]);
    let bodies: Vec<_> = (0..200).map(|number: u32| number.to_string()).collect();
    let times = join_all(bodies.iter().map(|body| timed(&peers, body))).await;
    assert!(times.iter().all(|time| *time <= 3 * ROUND_TRIP), "{times:?}");
    let batches = home.batches.lock().clone();
    assert!(batches.len() <= 5 && batches.iter().all(|batch| batch.1 <= 64), "{batches:?}");
}

#[tokio::test(start_paused = true)]
async fn payments_one_at_a_time_are_not_delayed_and_reach_all_nodes() {
    let (peers, home) = connect(&["a", "b", "c"]);
    for _ in 0..120 {
        assert!(timed(&peers, "one").await < 2 * ROUND_TRIP);
    }
    for node in ["a", "b", "c"] {
        assert!(home.batches.lock().iter().filter(|batch| batch.0 == node).count() >= 20, "{node}");
    }
}

#[tokio::test(start_paused = true)]
async fn slow_payment_is_unknown_and_holds_up_no_other() {
    let (peers, _) = connect(&["a"]);
    let (slow, time) = join(pay(&peers, "slow"), timed(&peers, "in its batch")).await;
    assert_eq!(slow, Err(PeerError::Unknown(province())));
    assert!(time < 2 * ROUND_TRIP, "{time:?}");
    let later = async {
        sleep(Duration::from_millis(1)).await;
        timed(&peers, "behind its batch").await
    };
    let (_, time) = join(pay(&peers, "slow"), later).await;
    assert!(time < 6 * ROUND_TRIP, "{time:?}");
}

#[tokio::test(start_paused = true)]
async fn payment_that_a_node_did_not_execute_goes_to_the_next_node_alone() {
    let (peers, home) = connect(&["a", "b"]);
    join(timed(&peers, "keyless"), timed(&peers, "other")).await;
    assert_eq!(*home.batches.lock(), [("a".to_owned(), 2), ("b".to_owned(), 1)]);
}

#[tokio::test(start_paused = true)]
async fn hung_node_gets_no_further_turns_and_its_batch_is_not_sent_again() {
    let (peers, home) = connect(&["hung", "b"]);
    assert_eq!(pay(&peers, "first").await, Err(PeerError::Unknown(province())));
    for _ in 0..200 {
        timed(&peers, "later").await;
    }
    assert_eq!(home.batches.lock().len(), 201);
}

/// Sends six payments at a time for 100 seconds, and returns the size of each batch that `node` has received.
async fn batches_after_bursts(peers: &HttpPeers, home: &Home, node: &str) -> Vec<usize> {
    let started = Instant::now();
    while started.elapsed() < Duration::from_secs(100) {
        join(join_all((0..6).map(|_| pay(peers, "one"))), sleep(Duration::from_millis(150))).await;
    }
    home.batches.lock().iter().filter(|batch| batch.0 == node).map(|batch| batch.1).collect()
}

#[tokio::test(start_paused = true)]
async fn node_that_keeps_failing_gets_one_call_every_30_seconds() {
    for node in ["hung", "cut off"] {
        let (peers, home) = connect(&[node, "b", "c"]);
        assert_eq!(batches_after_bursts(&peers, &home, node).await, [6, 1, 1, 1], "{node}");
    }
}

#[tokio::test(start_paused = true)]
async fn node_that_responds_to_its_probe_gets_whole_turns_again() {
    let (peers, home) = connect(&["a", "b", "c"]);
    assert!(pay(&peers, "slow").await.is_err());
    assert_eq!(batches_after_bursts(&peers, &home, "a").await[..4], [1, 1, 6, 6]);
}

#[tokio::test(start_paused = true)]
async fn refusal_of_a_batch_reaches_each_caller() {
    let (peers, _) = connect(&["closed"]);
    for reply in join_all([pay(&peers, "one"), pay(&peers, "two")]).await {
        assert_eq!(reply.expect("a reply").status, 403);
    }
}

#[tokio::test(start_paused = true)]
async fn forwarded_purchases_share_a_batch_with_each_other_but_not_with_payments() {
    let (peers, home) = connect(&["a"]);
    let purchases = join_all((0..10).map(|_| forward_purchase(&peers, "purchase")));
    let (replies, _) = join(purchases, timed(&peers, "payment")).await;
    assert!(replies.iter().all(|reply| reply.as_ref().is_ok_and(|reply| reply.body == "purchase")));
    assert_eq!(*home.batches.lock(), [("a".to_owned(), 10), ("a".to_owned(), 1)]);
}

#[tokio::test(start_paused = true)]
async fn node_loses_its_turn_for_a_purchase_that_times_out_but_not_for_a_buyer_who_disconnects() {
    for (wait, expected) in [(ROUND_TRIP, "a"), (TIMEOUT - ROUND_TRIP, "b")] {
        let (peers, home) = connect(&["a", "b"]);
        assert!(tokio::time::timeout(wait, forward_purchase(&peers, "slow")).await.is_err());
        // Both nodes have had five turns, so it is the turn of the first again.
        sleep(TIMEOUT - wait).await;
        forward_purchase(&peers, "next").await.expect("a reply");
        assert_eq!(home.batches.lock()[1].0, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn purchase_that_fits_no_line_travels_alone_and_fails_no_other() {
    let (peers, home) = connect(&["a"]);
    let bodies =
        [b"first".to_vec(), vec![b'\n'; 33_000], vec![1; 8_192], vec![1; 11_000], vec![0xff], b"last".to_vec()];
    let replies = join_all(bodies.iter().map(|body| forward_purchase(&peers, body))).await;
    let is_alone: Vec<_> = replies.into_iter().map(|reply| reply.expect("a reply").body == "alone").collect();
    assert_eq!(is_alone, [false, true, false, true, true, false]);
    assert_eq!(*home.batches.lock(), [("a".to_owned(), 3)]);
}
