//! Unreachable provinces: pending work completes exactly once after recovery, and unaffected requests continue to
//! succeed.

use mpss_api_types::{Response, endpoints, yuan};
use mpss_tests::country::{NATIONAL, Node};
use mpss_tests::fixture::{LOST_PAYMENT_TIMEOUT_MS, PAYMENT_TIMEOUT_MS, TIMEOUT, plan, with_country};
use mpss_tests::seeded::Seeded;
use mpss_tests::trade::{Errand, Goods, Kind, Trade, purchase};
use mpss_tests::{books, number_table, patience};
use serde_json::{Value, json};

const PRICE: i64 = 100;
const MONEY: i64 = 10_000;
/// Payment timeout while the home province is frozen, in ms.
const SHORT_PAYMENT_TIMEOUT_MS: u64 = 3_000;

/// A roaming subscriber from 51, a local subscriber of 44, and a product of each scope.
struct Scene {
    visitor: String,
    local: String,
    for_visitors: String,
    for_locals: String,
    for_all: String,
}

async fn set_up(trade: Trade<'_>, name: &str) -> Scene {
    let sp = trade.admit_sp("44", &format!("sp-{name}")).await;
    let sp_of_all = trade.admit_sp(NATIONAL, &format!("sp-{name}")).await;
    let mut seeded = Seeded::new(9).fork(name);
    let [visitor, local] = ["51", "44"].map(|province| number_table::subscriber_of(province, &mut seeded));
    trade.open_with("51", &visitor, MONEY).await;
    trade.open_with("44", &local, MONEY).await;
    Scene {
        visitor,
        local,
        for_visitors: trade.publish("44", &Goods::new(&sp, "for visitors", "roaming", PRICE)).await,
        for_locals: trade.publish("44", &Goods::new(&sp, "for locals", "local", PRICE)).await,
        for_all: trade.publish(NATIONAL, &Goods::new(&sp_of_all, "for all", "national", PRICE)).await,
    }
}

fn only_node(trade: Trade<'_>, province: &str) -> std::sync::Arc<Node> {
    trade.country.nodes_of(province).remove(0)
}

/// Places a roaming order in 44.
async fn visitor_buys(trade: Trade<'_>, scene: &Scene, key: &str) -> Result<Response, String> {
    let ask = purchase(key, &scene.visitor, &scene.for_visitors, Some("44"));
    trade.run("44", Errand { ask, kind: Kind::Purchase { sp_accepts: true } }).await
}

async fn until_order(trade: Trade<'_>, order: &str, what: &str, is: impl Fn(&Value) -> bool) -> Value {
    patience::until(&format!("{order} is {what}"), TIMEOUT, async || {
        let answer = trade.order("44", order, 1).await?;
        if is(&answer.body) { Ok(answer.body) } else { Err(answer.body.to_string()) }
    })
    .await
}

#[test]
fn timed_out_payment_is_reversed_despite_late_response() {
    with_country(plan(&["44", "51"], 1), async |trade| {
        let scene = set_up(trade, "still").await;
        let home = only_node(trade, "51");
        // Province 44 now has the password encryption key of 51, without which it would not start a payment.
        let first = visitor_buys(trade, &scene, "still-before").await.expect("a response").expect_text("order_id");
        until_order(trade, &first, "delivered", |order| order["status"] == "delivered").await;
        trade.set_payment_timeout("44", SHORT_PAYMENT_TIMEOUT_MS).await;
        for round in 0..3 {
            // The suspended node accepts the connection but does not respond, so the outcome is unknown.
            home.process.freeze();
            let answer = visitor_buys(trade, &scene, &format!("still-{round}")).await.expect("a response");
            // The payment timeout may expire before the response is sent.
            let is_open = matches!(answer.expect_text("status").as_str(), "paying" | "reversing");
            assert!(answer.status == 201 && is_open, "{} {}", answer.status, answer.body);
            let order = answer.expect_text("order_id");
            let reversing = until_order(trade, &order, "reversing", |order| order["status"] == "reversing").await;
            let asked = reversing["timeline"].as_array().expect("a timeline").iter();
            let asked = asked.filter(|entry| entry["event"] == "reversal_asked").count();
            assert_eq!(asked, 1, "{reversing}");
            // It now receives the payment, its retries and the reversal, in any order.
            home.process.thaw();
            until_order(trade, &order, "reversed", |order| order["status"] == "reversed").await;
            let again = visitor_buys(trade, &scene, &format!("still-{round}")).await.expect("a response");
            assert_eq!((again.expect_text("order_id"), again.replayed), (order, true));
        }
        trade.set_payment_timeout("44", PAYMENT_TIMEOUT_MS).await;
        let account = trade.record.rows().wallets[&scene.visitor].account_id.clone();
        assert_eq!(trade.balance("51", &account).await, MONEY - PRICE);
        assert!(visitor_buys(trade, &scene, "still-after").await.expect("a response").is_success());
        books::check(trade).await;
    });
}

#[test]
fn home_province_outage_loses_no_money() {
    with_country(plan(&["44", "51"], 1), async |trade| {
        let scene = set_up(trade, "gone").await;
        trade.set_payment_timeout("44", LOST_PAYMENT_TIMEOUT_MS).await;
        let home = only_node(trade, "51");
        home.process.kill();
        let url = trade.country.urls("44").remove(0);
        let ask = purchase("gone-1", &scene.visitor, &scene.for_visitors, Some("44"));
        let errand = Errand { ask: ask.clone(), kind: Kind::Purchase { sp_accepts: true } };
        match trade.client.send_once(&url, &ask).await.expect("a response") {
            // The request was not applied, and the response says when to retry.
            answer if answer.status == 503 => assert!(answer.header("retry-after").is_some(), "{}", answer.body),
            answer => {
                assert!(matches!(answer.status, 201 | 504), "{} {}", answer.status, answer.body);
                trade.record.note("44", &errand.kind, &answer);
            }
        }
        // Purchases that do not need province 51 still work.
        assert!(trade.buy("44", "gone-local", &scene.local, &scene.for_locals).await.expect("a response").is_success());
        assert!(trade.buy("44", "gone-national", &scene.local, &scene.for_all).await.expect("a response").is_success());
        home.process.start();
        trade.country.ready(&home).await;
        // The retried request has one outcome, regardless of the first attempt.
        trade.run("44", errand).await.expect("a response");
        books::check(trade).await;
    });
}

#[test]
fn provinces_work_without_national_platform() {
    with_country(plan(&["44", "51"], 1).set("dispatch.circuit_failures = 5"), async |trade| {
        let scene = set_up(trade, "alone").await;
        let national = only_node(trade, NATIONAL);
        national.process.kill();
        assert!(
            trade.buy("44", "alone-local", &scene.local, &scene.for_locals).await.expect("a response").is_success()
        );
        assert!(visitor_buys(trade, &scene, "alone-visitor").await.expect("a response").is_success());
        let sent = trade.transfer("44", "alone-transfer", (&scene.local, &scene.visitor), 50).await;
        assert!(sent.expect("a response").is_success());
        let shown = trade.must("44", &endpoints::catalogue(&scene.local)).await.body;
        let ids: Vec<_> =
            shown["products"].as_array().expect("products").iter().map(|row| &row["product_id"]).collect();
        assert!(ids.contains(&&json!(scene.for_locals)), "{shown}");
        // A national purchase gets a retryable error and has no effect.
        let ask = purchase("alone-national", &scene.local, &scene.for_all, None);
        let url = trade.country.urls("44").remove(0);
        let refused = trade.client.send_once(&url, &ask).await.expect("a response");
        assert_eq!((refused.status, refused.header("retry-after").is_some()), (503, true), "{}", refused.body);
        national.process.start();
        trade.country.ready(&national).await;
        let errand = Errand { ask, kind: Kind::Purchase { sp_accepts: true } };
        assert!(trade.run("44", errand).await.expect("a response").is_success());
        books::check(trade).await;
    });
}

#[test]
fn refunds_reversals_and_transfers_wait_for_a_province_that_is_down() {
    with_country(plan(&["44", "51"], 1), async |trade| {
        let scene = set_up(trade, "later").await;
        let home = only_node(trade, "51");
        let mut orders = Vec::new();
        for number in 0..2 {
            let order = visitor_buys(trade, &scene, &format!("later-{number}"))
                .await
                .expect("a response")
                .expect_text("order_id");
            until_order(trade, &order, "delivered", |order| order["status"] == "delivered").await;
            orders.push(order);
        }
        home.process.kill();
        let refund = trade.refund("44", "later-refund", &orders[0], 30).await.expect("a response");
        assert_eq!((refund.status, refund.expect_text("status").as_str()), (201, "pending"), "{}", refund.body);
        let reversal = trade.reverse("44", "later-reversal", &orders[1]).await.expect("a response");
        assert_eq!((reversal.status, reversal.expect_text("status").as_str()), (200, "reversing"), "{}", reversal.body);
        let sent =
            trade.transfer("44", "later-transfer", (&scene.local, &scene.visitor), 70).await.expect("a response");
        assert_eq!((sent.status, sent.expect_text("status").as_str()), (201, "crediting"), "{}", sent.body);
        // Restart the serving province too: pending requests must come from its log, not from memory.
        let serving = only_node(trade, "44");
        serving.process.kill();
        serving.process.start();
        trade.country.ready(&serving).await;
        home.process.start();
        trade.country.ready(&home).await;
        until_order(trade, &orders[0], "refunded", |order| order["refunded"] == yuan(30)).await;
        until_order(trade, &orders[1], "reversed", |order| order["status"] == "reversed").await;
        books::check(trade).await;
        let account = trade.record.rows().wallets[&scene.visitor].account_id.clone();
        assert_eq!(trade.balance("51", &account).await, MONEY - PRICE + 30 + 70);
    });
}

#[test]
fn uncreditable_transfer_is_returned() {
    with_country(plan(&["44", "51"], 1), async |trade| {
        let scene = set_up(trade, "back").await;
        let nobody = number_table::subscriber_of("51", &mut Seeded::new(10));
        let sent = trade.transfer("44", "back", (&scene.local, &nobody), 70).await.expect("a response");
        assert!(sent.is_success(), "{}", sent.body);
        let id = sent.expect_text("transfer_id");
        patience::until("the money is back", TIMEOUT, async || {
            let now = trade.must("44", &endpoints::transfer(&id)).await.body;
            if now["status"] == "returned" { Ok(()) } else { Err(now.to_string()) }
        })
        .await;
        let account = trade.record.rows().wallets[&scene.local].account_id.clone();
        assert_eq!(trade.balance("44", &account).await, MONEY);
        books::check(trade).await;
    });
}
