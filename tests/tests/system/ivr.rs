//! IVR calls through a scripted gateway: balance query, freeze, a refused purchase, unfreeze, and order confirmation.
//! The leader is killed between steps.

#![allow(clippy::print_stdout, reason = "the test prints a summary")]

use std::time::{SystemTime, UNIX_EPOCH};

use mpss_client::{Request, Response, yuan};
use mpss_tests::fixture::{TIMEOUT, plan, with_cluster};
use mpss_tests::harness::{Harness, Job, Kind, NewProduct, PASSWORD, purchase};
use mpss_tests::seeded::SeededRng;
use mpss_tests::test_cluster::Plan;
use mpss_tests::{number_table, poll, reconcile};
use serde_json::{Value, json};

const PRICE: i64 = 1_250;
const MONEY: i64 = 10_000;

/// HMAC key of the gateway.
const GATEWAY_KEY: [u8; 32] = [0x7c; 32];

fn cluster_plan() -> Plan {
    plan(&["44"], 3)
        .set(format!("ivr.state_key = \"{}\"", "6e".repeat(32)))
        .set(format!("ivr_gateways.gz_1.key = \"{}\"", "7c".repeat(32)))
}

/// The gateway's state of a call.
struct Call<'a> {
    harness: Harness<'a>,
    call: &'a str,
    from: &'a str,
    started_at: String,
    step: u64,
    state: Option<String>,
}

fn now_ms() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970");
    u64::try_from(now.as_millis()).expect("not that late")
}

impl<'a> Call<'a> {
    fn new(harness: Harness<'a>, call: &'a str, from: &'a str) -> Self {
        let started_at = mpss_domain::LogTime(now_ms()).to_string();
        Self { harness, call, from, started_at, step: 1, state: None }
    }

    /// Sends the current step, possibly again.
    async fn send_step(&self, digits: Option<&str>) -> Response {
        let path = format!("/v1/ivr/calls/{}/steps", self.call);
        let body = json!({
            "caller": self.from, "called": "10001", "started_at": self.started_at, "step": self.step,
            "state": self.state, "digits": digits,
        });
        let key = format!("{}-{}", self.call, self.step);
        self.harness.send_ok("44", &Request::post(path, body).with_key(key).signed(&GATEWAY_KEY)).await
    }

    /// Advances to the next step and returns the prompt ids of `response`.
    fn advance(&mut self, response: &Response) -> Vec<String> {
        self.step += 1;
        self.state = response.body["state"].as_str().map(str::to_owned);
        let parts = response.body["prompts"].as_array().cloned().unwrap_or_default();
        parts.iter().filter_map(|part| Some(part["id"].as_str()?.to_owned())).collect()
    }

    /// Sends one step per entry of `keys` and returns the prompt ids and body of the last response.
    async fn enter(&mut self, keys: &[Option<&str>]) -> (Vec<String>, Value) {
        let mut last = (Vec::new(), Value::Null);
        for digits in keys {
            let response = self.send_step(*digits).await;
            last = (self.advance(&response), response.body);
        }
        last
    }
}

/// Waits for the confirmation request SMS and returns its code.
async fn code_sent_to(harness: Harness<'_>, msisdn: &str) -> String {
    poll::until("the confirmation SMS arrives", TIMEOUT, async || {
        let inbox = harness.cluster.sms_of(msisdn).await;
        let messages = inbox["sms"].as_array().cloned().unwrap_or_default();
        messages.iter().rev().find_map(|text| code_in(text["text"].as_str()?)).ok_or_else(|| inbox.to_string())
    })
    .await
}

/// Extracts the six-digit code from a confirmation request SMS.
fn code_in(text: &str) -> Option<String> {
    let (_, behind) = text.split_once("请回复Y")?;
    let digits: String = behind.chars().take(6).collect();
    (digits.len() == 6 && digits.bytes().all(|digit| digit.is_ascii_digit())).then_some(digits)
}

/// Waits until exactly one SMS to `msisdn` contains `fragment`.
async fn wait_for_sms(harness: Harness<'_>, msisdn: &str, fragment: &str) {
    poll::until(&format!("an SMS contains {fragment}"), TIMEOUT, async || {
        let inbox = harness.cluster.sms_of(msisdn).await.to_string();
        if inbox.matches(fragment).count() == 1 { Ok(()) } else { Err(inbox) }
    })
    .await;
}

#[test]
fn call_survives_leader_failure_between_steps() {
    with_cluster(cluster_plan(), async |harness| {
        let sp = harness.admit_sp("44", "by-voice").await;
        let product = harness.publish("44", &NewProduct::new(&sp, "a film", "local", PRICE)).await;
        let caller = number_table::subscriber_of("44", &mut SeededRng::new(6).fork("voice"));
        let account = harness.open_with("44", &caller, MONEY).await;

        let mut call = Call::new(harness, "c-1", &caller);
        let (prompts, response) = call.enter(&[None, Some("1"), Some("1"), Some(PASSWORD)]).await;
        assert_eq!(prompts[..4], ["account_virtual", "status_active", "available", "amount"], "{response}");
        assert_eq!(response["prompts"][3]["value"], json!(yuan(MONEY)));

        // Kill the leader between the password prompt and the input.
        let (prompts, _) = call.enter(&[Some("2")]).await;
        assert_eq!(prompts, ["enter_password"]);
        let leader = harness.cluster.leader("44").await;
        leader.process.kill();
        let frozen = call.send_step(Some(PASSWORD)).await;
        let again = call.send_step(Some(PASSWORD)).await;
        assert_eq!(again.body, frozen.body, "a repeated step gets the same response");
        assert_eq!(call.advance(&frozen)[0], "account_frozen", "{}", frozen.body);
        leader.process.start();
        harness.cluster.ready(&leader).await;

        let refused = harness
            .run(
                "44",
                Job { request: purchase("buys", &caller, &product, None), kind: Kind::Purchase { sp_accepts: true } },
            )
            .await
            .expect("a response");
        assert_eq!((refused.status, refused.code()), (422, "account_frozen"), "{}", refused.body);
        assert_eq!(harness.balance("44", &account).await, MONEY);

        let (prompts, response) = call.enter(&[Some("3"), Some(PASSWORD)]).await;
        assert_eq!(prompts[0], "account_unfrozen", "{response}");
        wait_for_sms(harness, &caller, "已冻结").await;
        wait_for_sms(harness, &caller, "已解冻").await;

        let body = json!({
            "msisdn": caller, "product_id": product, "quantity": 1, "account_kind": "virtual", "confirm_by_sms": true,
            "channel": "ivr",
        });
        let request = Request::post("/v1/orders", body).header("prefer", "return=representation").with_key("order");
        let placed =
            harness.run("44", Job { request, kind: Kind::Purchase { sp_accepts: true } }).await.expect("a response");
        assert_eq!(
            (placed.status, placed.expect_text("status").as_str()),
            (201, "awaiting_confirmation"),
            "{}",
            placed.body
        );
        let order = placed.expect_text("order_id");
        let code = code_sent_to(harness, &caller).await;
        let (prompts, _) = call.enter(&[Some("4"), Some("1")]).await;
        assert_eq!(prompts, ["enter_code"]);
        // Kill the leader again, and repeat the step as if its response was lost twice.
        let leader = harness.cluster.leader("44").await;
        leader.process.kill();
        let agreed = call.send_step(Some(&code)).await;
        for _ in 0..2 {
            assert_eq!(call.send_step(Some(&code)).await.body, agreed.body);
        }
        assert_eq!(call.advance(&agreed)[..3], ["purchase_agreed", "name", "amount"], "{}", agreed.body);
        leader.process.start();
        harness.cluster.ready(&leader).await;
        let delivered = poll::until(&format!("{order} is delivered"), TIMEOUT, async || {
            let response = harness.order("44", &order, 1).await?;
            if response.body["status"] == "delivered" { Ok(response.body) } else { Err(response.body.to_string()) }
        })
        .await;
        assert_eq!(delivered["channel"], "ivr");
        assert_eq!(harness.balance("44", &account).await, MONEY - PRICE);
        reconcile::check(harness).await;
        println!(
            "{order}: frozen, unfrozen and confirmed by IVR across two leader failures, {} debited once",
            yuan(PRICE)
        );
    });
}
