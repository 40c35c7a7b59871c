//! A roaming subscriber orders on the web without a payment password and confirms by SMS. The order is placed in 44 and
//! debited in 51 (source §6.3.1 step 1 and 6.3.3).

#![allow(clippy::print_stdout, reason = "the test prints a summary")]

use mpss_client::{Request, Response, yuan};
use mpss_tests::fixture::{TIMEOUT, plan, with_cluster};
use mpss_tests::harness::{Harness, Job, Kind, NewProduct};
use mpss_tests::seeded::SeededRng;
use mpss_tests::test_cluster::Secret;
use mpss_tests::{number_table, poll, reconcile};
use serde_json::{Value, json};

const PRICE: i64 = 1_250;
const MONEY: i64 = 10_000;

/// Returns a roaming order without a password.
fn on_the_web(key: &str, visitor: &str, product: &str) -> Job {
    let body = json!({
        "msisdn": visitor, "product_id": product, "quantity": 1, "account_kind": "virtual", "confirm_by_sms": true,
        "channel": "web", "location": "44",
    });
    Job {
        request: Request::post("/v1/orders", body).header("prefer", "return=representation").with_key(key),
        kind: Kind::Purchase { sp_accepts: true },
    }
}

/// Delivers an inbound SMS as the home province's SMSC would.
async fn sends(harness: Harness<'_>, key: &str, from: &str, text: &str) -> Response {
    let body = json!({ "from": from, "text": text });
    let secret = harness.cluster.secret(Secret::Sms("51".parse().expect("a province")));
    harness.send_ok("51", &Request::post("/v1/sms/inbound", body).with_key(key).signed(&secret)).await
}

/// Waits for a confirmation request SMS with a code other than `before`, and returns the code.
async fn code_sent_to(harness: Harness<'_>, msisdn: &str, before: Option<&str>) -> String {
    poll::until("the confirmation SMS arrives", TIMEOUT, async || {
        let inbox = harness.cluster.sms_of(msisdn).await;
        let messages = inbox["sms"].as_array().cloned().unwrap_or_default();
        let codes = messages.iter().rev().filter_map(|text| code_in(text["text"].as_str()?));
        codes.filter(|code| Some(code.as_str()) != before).take(1).next().ok_or_else(|| inbox.to_string())
    })
    .await
}

/// Extracts the six-digit code from a confirmation request SMS.
fn code_in(text: &str) -> Option<String> {
    let (_, behind) = text.split_once("请回复Y")?;
    let digits: String = behind.chars().take(6).collect();
    digits.bytes().all(|digit| digit.is_ascii_digit()).then_some(digits)
}

async fn until_order(harness: Harness<'_>, order: &str, status: &str) -> Value {
    poll::until(&format!("{order} is {status}"), TIMEOUT, async || {
        let response = harness.order("44", order, 1).await?;
        if response.body["status"] == status { Ok(response.body) } else { Err(response.body.to_string()) }
    })
    .await
}

#[test]
fn ordered_on_the_web_in_44_confirmed_by_sms_debited_in_51() {
    with_cluster(plan(&["44", "51"], 3), async |harness| {
        let sp = harness.admit_sp("44", "lounge").await;
        let product = harness.publish("44", &NewProduct::new(&sp, "a lounge", "roaming", PRICE)).await;
        let visitor = number_table::subscriber_of("51", &mut SeededRng::new(5).fork("roaming by sms"));
        let account = harness.open_with("51", &visitor, MONEY).await;

        let placed = harness.run("44", on_the_web("order", &visitor, &product)).await.expect("a response");
        assert_eq!(
            (placed.status, placed.expect_text("status").as_str()),
            (201, "awaiting_confirmation"),
            "{}",
            placed.body
        );
        let order = placed.expect_text("order_id");
        let code = code_sent_to(harness, &visitor, None).await;
        assert_eq!(harness.balance("51", &account).await, MONEY, "no debit before the confirmation");

        // A bare yes has no effect. Then the SMSC delivers the correct reply three times.
        sends(harness, "bare", &visitor, "Y").await;
        until_order(harness, &order, "awaiting_confirmation").await;
        for again in 0..3 {
            sends(harness, &format!("yes-{again}"), &visitor, &format!("Ｙ {code}")).await;
        }
        let delivered = until_order(harness, &order, "delivered").await;
        assert_eq!((&delivered["serving_province"], &delivered["home_province"]), (&json!("44"), &json!("51")));
        assert_eq!(delivered["channel"], "web");
        assert_eq!(harness.balance("51", &account).await, MONEY - PRICE);
        let events: Vec<&str> = delivered["timeline"]
            .as_array()
            .expect("a timeline")
            .iter()
            .filter_map(|entry| entry["event"].as_str())
            .collect();
        assert_eq!(events, ["created", "confirmation_requested", "paid", "delivery_requested", "delivered"]);
        let due = |trial_balance: &Value, name: &str, side: &str| {
            let lines = trial_balance["accounts"].as_array().cloned().unwrap_or_default();
            lines.iter().find(|line| line["name"] == name).map(|line| line[side].clone())
        };
        let home = harness.send_ok("51", &Request::get("/v1/trial-balance")).await.body;
        let serving = harness.send_ok("44", &Request::get("/v1/trial-balance")).await.body;
        assert_eq!(due(&home, "due_to:44", "credit"), Some(json!(yuan(PRICE))), "{home}");
        assert_eq!(due(&serving, "due_from:51", "debit"), Some(json!(yuan(PRICE))), "{serving}");

        // The subscriber declines a second order.
        let placed = harness.run("44", on_the_web("another", &visitor, &product)).await.expect("a response");
        let refused = placed.expect_text("order_id");
        let other = code_sent_to(harness, &visitor, Some(&code)).await;
        sends(harness, "no", &visitor, &format!("N{other}")).await;
        until_order(harness, &refused, "declined").await;
        assert_eq!(harness.balance("51", &account).await, MONEY - PRICE);
        let messages = poll::until("the debit is reported by SMS", TIMEOUT, async || {
            let messages = harness.cluster.sms_of(&visitor).await.to_string();
            if messages.contains("已付12.50元") { Ok(messages) } else { Err(messages) }
        })
        .await;
        assert_eq!(messages.matches("已付12.50元").count(), 1, "the debit is reported once: {messages}");
        reconcile::check(harness).await;
        println!("{order}: placed in 44, confirmed by SMS, {} debited in 51; {refused}: declined by SMS", yuan(PRICE));
    });
}
