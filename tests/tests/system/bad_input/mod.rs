//! Invalid input at the public API. Each request has one known defect, and the response must name it (4xx,
//! problem+json, code, number, field). No state changes, and the node neither panics nor hangs.
//!
//! `MPSS_TEST_SEED` selects other random choices.

mod broken_http;
mod defects;
mod fixture;
mod forms;
mod raw_http;
mod responses;
mod values;

use std::sync::Mutex;
use std::time::Instant;

use futures::future::join_all;
use mpss_tests::fixture::{plan, with_cluster};
use mpss_tests::harness::Harness;
use mpss_tests::seeded::SeededRng;
use mpss_tests::test_cluster::{Mode, Plan, UNLIMITED_SUBSCRIBERS};

use broken_http::broken_http;
use defects::random_invalid_request;
use fixture::{assert_unchanged, set_up, snapshot};
use forms::forms;
use responses::lane;

const LANES: usize = 8;
const BODY_BYTES_MAX: usize = 65_536;

/// These tests write raw bytes to one socket, which needs the single plaintext listener of development mode.
fn cluster_plan() -> Plan {
    plan(&["44"], 1)
        .mode(Mode::Development)
        .set(UNLIMITED_SUBSCRIBERS)
        .set(format!("http.body_bytes_max = {BODY_BYTES_MAX}"))
}

async fn requests(harness: Harness<'_>, count: usize) {
    let mut seeded = SeededRng::from_environment();
    let cluster = harness.cluster;
    let data = set_up(harness).await;
    let before = snapshot(harness, &data).await;
    let node = &cluster.nodes_of("44")[0];
    let pid = node.process.pid();

    let forms = forms(&data);
    let mut lanes = vec![Vec::new(); LANES];
    for number in 0..count {
        lanes[number % LANES].push(random_invalid_request(&forms, number, &mut seeded));
    }
    let (started, tally) = (Instant::now(), Mutex::default());
    let violations: Vec<_> =
        join_all(lanes.into_iter().map(|batch| lane(node.public, batch, &tally))).await.into_iter().flatten().collect();
    eprintln!("{count} invalid requests in {:?}: {:?}", started.elapsed(), tally.lock().expect("a count"));
    let shown = violations.iter().take(40).cloned().collect::<Vec<_>>().join("\n");
    assert!(violations.is_empty(), "{} of {count} responses are wrong, such as:\n{shown}", violations.len());
    assert_unchanged(harness, &data, &before, pid).await;
}

#[test]
fn invalid_requests_are_rejected_without_effect() {
    with_cluster(cluster_plan(), async |harness| requests(harness, 3_000).await);
}

#[test]
#[ignore = "full tier: 30 000 requests"]
fn thirty_thousand_invalid_requests_have_no_effect() {
    with_cluster(cluster_plan(), async |harness| requests(harness, 30_000).await);
}

#[test]
fn malformed_http_is_rejected() {
    with_cluster(cluster_plan().set("http.header_timeout_ms = 5000"), broken_http);
}
