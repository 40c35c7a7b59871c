//! Test data that the requests refer to, and the check that it is unchanged.

use mpss_client::Request;
use mpss_tests::fixture::TIMEOUT;
use mpss_tests::harness::{Harness, NewProduct, PASSWORD};
use mpss_tests::number_table;
use mpss_tests::seeded::SeededRng;
use serde_json::Value;

/// Test data that the requests refer to.
pub(crate) struct Fixture {
    pub(crate) account: String,
    pub(crate) order: String,
    pub(crate) product: String,
    pub(crate) sp: String,
    pub(crate) buyer: String,
    pub(crate) payee: String,
}

pub(crate) async fn set_up(harness: Harness<'_>) -> Fixture {
    let mut seeded = SeededRng::new(4);
    let [buyer, payee] = [(); 2].map(|()| number_table::subscriber_of("44", &mut seeded));
    let sp = harness.admit_sp("44", "sp").await;
    let product = harness.publish("44", &NewProduct::new(&sp, "thing", "local", 100)).await;
    let account = harness.open_with("44", &buyer, 100_000).await;
    harness.open("44", &payee, None).await;
    let order = harness.buy("44", "the-order", &buyer, &product).await.expect("a response").expect_text("order_id");
    mpss_tests::poll::until("delivered", TIMEOUT, async || {
        let status = harness.order("44", &order, 5).await?.expect_text("status");
        if status == "delivered" { Ok(()) } else { Err(status) }
    })
    .await;
    Fixture { account, order, product, sp, buyer, payee }
}

/// Returns the ledger, accounts, order and catalogue. The log index is left out, because recording a refusal advances
/// it.
pub(crate) async fn snapshot(harness: Harness<'_>, data: &Fixture) -> Value {
    let mut observed = Vec::new();
    for path in [
        "/v1/trial-balance".to_owned(),
        format!("/v1/accounts/{}", data.account),
        format!("/v1/subscribers/{}", data.payee),
        format!("/v1/subscribers/{}", data.buyer),
        format!("/v1/orders/{}", data.order),
        format!("/v1/catalogue?msisdn={}", data.buyer),
    ] {
        let mut body = harness.send_ok("44", &Request::get(path)).await.body;
        remove_log_position(&mut body);
        observed.push(body);
    }
    Value::Array(observed)
}

fn remove_log_position(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|name, _| name != "log_index" && name != "digest");
            fields.values_mut().for_each(remove_log_position);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_log_position),
        _ => {}
    }
}

pub(crate) async fn assert_unchanged(harness: Harness<'_>, data: &Fixture, before: &Value, pid: Option<u32>) {
    let node = &harness.cluster.nodes_of("44")[0];
    assert!(node.process.is_running() && node.process.pid() == pid, "the node exited");
    assert_eq!(snapshot(harness, data).await, *before, "the state changed");
    let log = node.process.log();
    assert!(!log.contains("panicked"), "a panic:\n{}", node.process.log_tail());
    // The same digits can occur by chance in a timestamp or an id.
    let is_word = |(at, _): (usize, _)| !log[..at].ends_with(|before: char| before == '.' || before.is_ascii_digit());
    assert!(!log.match_indices(PASSWORD).any(is_word), "a payment password is in the log");
}
