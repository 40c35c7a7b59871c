//! Invalid input at the public API. Each request has one known defect, and the response must name it (4xx,
//! problem+json, code, number, field). No state changes, and the node neither panics nor hangs.
//!
//! `MPSS_TEST_SEED` selects other random choices.

mod answers;
mod broken_http;
mod forms;
mod place;
mod raw_http;
mod values;
mod wrong;

use std::sync::Mutex;
use std::time::Instant;

use futures::future::join_all;
use mpss_tests::country::{Mode, Plan, UNLIMITED_SUBSCRIBERS};
use mpss_tests::fixture::{plan, with_country};
use mpss_tests::seeded::Seeded;
use mpss_tests::trade::Trade;

use answers::lane;
use broken_http::broken_http;
use forms::forms;
use place::{everything, set_up, unharmed};
use wrong::wrong;

const LANES: usize = 8;
const BODY_BYTES_MAX: usize = 65_536;

/// These tests write raw bytes to one socket, which needs the single plaintext listener of development mode.
fn country() -> Plan {
    plan(&["44"], 1)
        .mode(Mode::Development)
        .set(UNLIMITED_SUBSCRIBERS)
        .set(format!("door.body_bytes_max = {BODY_BYTES_MAX}"))
}

async fn requests(trade: Trade<'_>, count: usize) {
    let mut seeded = Seeded::from_environment();
    let country = trade.country;
    let place = set_up(trade).await;
    let before = everything(trade, &place).await;
    let node = &country.nodes_of("44")[0];
    let pid = node.process.pid();

    let forms = forms(&place);
    let mut lanes = vec![Vec::new(); LANES];
    for number in 0..count {
        lanes[number % LANES].push(wrong(&forms, number, &mut seeded));
    }
    let (begun, tally) = (Instant::now(), Mutex::default());
    let complaints: Vec<_> =
        join_all(lanes.into_iter().map(|asks| lane(node.public, asks, &tally))).await.into_iter().flatten().collect();
    eprintln!("{count} invalid requests in {:?}: {:?}", begun.elapsed(), tally.lock().expect("a count"));
    let shown = complaints.iter().take(40).cloned().collect::<Vec<_>>().join("\n");
    assert!(complaints.is_empty(), "{} of {count} responses are wrong, such as:\n{shown}", complaints.len());
    unharmed(trade, &place, &before, pid).await;
}

#[test]
fn invalid_requests_are_rejected_without_effect() {
    with_country(country(), async |trade| requests(trade, 3_000).await);
}

#[test]
#[ignore = "full tier: 30 000 requests"]
fn thirty_thousand_invalid_requests_have_no_effect() {
    with_country(country(), async |trade| requests(trade, 30_000).await);
}

#[test]
fn malformed_http_is_rejected() {
    with_country(country().set("door.header_deadline_ms = 5000"), broken_http);
}
