//! Test data that the requests refer to, and the check that it is unchanged.

use mpss_api_types::Request;
use mpss_tests::fixture::TIMEOUT;
use mpss_tests::number_table;
use mpss_tests::seeded::Seeded;
use mpss_tests::trade::{Goods, PASSWORD, Trade};
use serde_json::Value;

/// Test data that the requests refer to.
pub(crate) struct Place {
    pub(crate) account: String,
    pub(crate) order: String,
    pub(crate) product: String,
    pub(crate) sp: String,
    pub(crate) buyer: String,
    pub(crate) payee: String,
}

pub(crate) async fn set_up(trade: Trade<'_>) -> Place {
    let mut seeded = Seeded::new(4);
    let [buyer, payee] = [(); 2].map(|()| number_table::subscriber_of("44", &mut seeded));
    let sp = trade.admit_sp("44", "sp").await;
    let product = trade.publish("44", &Goods::new(&sp, "thing", "local", 100)).await;
    let account = trade.open_with("44", &buyer, 100_000).await;
    trade.open("44", &payee, None).await;
    let order = trade.buy("44", "the-order", &buyer, &product).await.expect("a response").expect_text("order_id");
    mpss_tests::patience::until("delivered", TIMEOUT, async || {
        let status = trade.order("44", &order, 5).await?.expect_text("status");
        if status == "delivered" { Ok(()) } else { Err(status) }
    })
    .await;
    Place { account, order, product, sp, buyer, payee }
}

/// Returns the ledger, accounts, order and catalogue. The log index is left out, because recording a refusal advances
/// it.
pub(crate) async fn everything(trade: Trade<'_>, place: &Place) -> Value {
    let mut seen = Vec::new();
    for path in [
        "/v1/trial-balance".to_owned(),
        format!("/v1/accounts/{}", place.account),
        format!("/v1/subscribers/{}", place.payee),
        format!("/v1/subscribers/{}", place.buyer),
        format!("/v1/orders/{}", place.order),
        format!("/v1/catalogue?msisdn={}", place.buyer),
    ] {
        let mut body = trade.must("44", &Request::get(path)).await.body;
        forget_position(&mut body);
        seen.push(body);
    }
    Value::Array(seen)
}

fn forget_position(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|name, _| name != "log_index" && name != "digest");
            fields.values_mut().for_each(forget_position);
        }
        Value::Array(items) => items.iter_mut().for_each(forget_position),
        _ => {}
    }
}

pub(crate) async fn unharmed(trade: Trade<'_>, place: &Place, before: &Value, pid: Option<u32>) {
    let node = &trade.country.nodes_of("44")[0];
    assert!(node.process.runs() && node.process.pid() == pid, "the node exited");
    assert_eq!(everything(trade, place).await, *before, "the state changed");
    let log = node.process.log();
    assert!(!log.contains("panicked"), "a panic:\n{}", node.process.log_tail());
    // The same digits can occur by chance in a timestamp or an id.
    let is_word = |(at, _): (usize, _)| !log[..at].ends_with(|before: char| before == '.' || before.is_ascii_digit());
    assert!(!log.match_indices(PASSWORD).any(is_word), "a payment password is in the log");
}
