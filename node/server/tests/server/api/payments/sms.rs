//! Inbound SMS from the SMSC, and delivery status of outbound SMS.

use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use mpss_domain::sms::{PartUpdate, SmsUpdate};
use mpss_domain::{Command, Effect, EffectId, command};

use super::*;

const KEY: [u8; 32] = [0x6d; 32];
const PATH: &str = "/v1/sms/inbound";

/// Starts a province that accepts inbound SMS.
async fn sms_api() -> TestApi {
    let mut node = TestNode::start().await;
    let mut settings = mpss_config::Settings::clone(&node.context.settings);
    settings.outbox.sms_inbound_key = hex::encode(KEY);
    node.context.settings = Arc::new(settings);
    TestApi::with_node(node, |_| {})
}

impl TestApi {
    fn inbound_sms(&self, key: &str, body: &Value, counterparty: &[u8]) -> TestRequest {
        let now = self.node.context.env.clock.wall_ms();
        TestRequest::post(PATH, key, body).signed(counterparty, now)
    }

    async fn receive_sms(&self, key: &str, last: u64, text: &str) -> TestResponse {
        let body = json!({"from": local(last).to_string(), "text": text});
        self.execute(self.inbound_sms(key, &body, &KEY)).await
    }
}

#[tokio::test(start_paused = true)]
async fn sender_of_inbound_sms_is_the_actor_of_its_effects() {
    let api = sms_api().await;
    let names = format!("KT {TEST_PASSWORD}");
    let (response, proposals) = proposals(api.receive_sms("k1", 1, &names)).await;
    response.is(200);
    let expected = [
        "the SMSC, by shared key: RecordInboundSms",
        "a subscriber, by calling number: OpenAccountByCode",
        "a subscriber, by calling number: ReplyBySms",
    ];
    assert_eq!(proposals, expected);
}

#[tokio::test(start_paused = true)]
async fn inbound_sms_needs_smsc_signature() {
    let api = sms_api().await;
    let body = json!({"from": local(1).to_string(), "text": format!("KT {TEST_PASSWORD}")});
    for request in [TestRequest::post(PATH, "k1", &body), api.inbound_sms("k2", &body, &[7; 32])] {
        assert_eq!(api.execute(request).await.problem(401, "bad_signature").as_deref(), Some("mpss-signature"));
    }
    let listed = async || api.get(&format!("/v1/sms?msisdn={}", local(1))).await.is(200).json()["sms"].take();
    assert_eq!(listed().await, json!([]));
    let response = api.receive_sms("k3", 1, &format!("KT {TEST_PASSWORD}")).await.is(200);
    assert_eq!(response.json()["status"], "received");
    assert!(api.node.context.replica.read(|state| state.subscriber(local(1)).is_none()), "the key alone opens nothing");
    // The same message under another key is a duplicate.
    let again = api.receive_sms("k4", 1, &format!("KT {TEST_PASSWORD}")).await.is(200);
    assert_eq!(again.header("idempotent-replayed"), Some("true"));
    assert_eq!(listed().await.as_array().unwrap().len(), 2, "one code and one instruction");
    let long = json!({"from": local(1).to_string(), "text": "a".repeat(501)});
    assert_eq!(
        api.execute(api.inbound_sms("k5", &long, &KEY)).await.problem(400, "invalid_text").as_deref(),
        Some("text")
    );
    let invalid_sender = json!({"from": "1", "text": "YE"});
    assert_eq!(
        api.execute(api.inbound_sms("k6", &invalid_sender, &KEY)).await.problem(400, "invalid_msisdn").as_deref(),
        Some("from")
    );
}

#[tokio::test(start_paused = true)]
async fn captured_inbound_sms_is_a_duplicate_while_its_signature_is_valid() {
    let api = sms_api().await;
    api.account(1, 10).await;
    let request = api.inbound_sms("k", &json!({"from": local(1).to_string(), "text": "YE"}), &KEY);
    api.execute(request.clone()).await.is(200);
    api.node.context.env.clock.sleep(Duration::from_secs(130)).await;
    assert_eq!(api.execute(request).await.is(200).header("idempotent-replayed"), Some("true"));
}

#[tokio::test(start_paused = true)]
async fn inbound_command_with_an_old_time_is_refused_by_sms() {
    let api = sms_api().await;
    api.account(1, 10).await;
    let text = format!("DJ {TEST_PASSWORD}");
    let body = json!({"from": local(1).to_string(), "text": text, "received_at": "2021-03-01T08:00:00+08:00"});
    let (response, proposals) = proposals(api.execute(api.inbound_sms("k", &body, &KEY))).await;
    response.is(200);
    assert_eq!(proposals[1..], ["a subscriber, by calling number: ReplyBySms"]);
}

#[tokio::test(start_paused = true)]
async fn delivery_status_of_each_sms_is_listed() {
    let api = sms_api().await;
    for last in 1..=3 {
        api.node.open(local(last), Money::ZERO).await;
    }
    let path = format!("/v1/sms?msisdn={}", local(2));
    let listed = api.get(&path).await.is(200).json();
    assert!(listed.get("totals").is_none(), "{listed}");
    let listed = api.execute(TestRequest::get(&path).token("dev-service")).await.is(200).json();
    assert_eq!((&listed["totals"]["waiting"], &listed["sms"][0]["status"]), (&json!(3), &json!("waiting")));
    let find = |state: &mpss_domain::State| {
        let mut rows = state.effects_from(EffectId(0));
        rows.find(|row| matches!(row.effect, Effect::Sms { to, .. } if to == local(2))).map(|row| row.id)
    };
    let sms = api.node.context.replica.read(find).unwrap();
    let first_part = |update: PartUpdate| SmsUpdate { sms, part: 0, update };
    let updates = vec![
        first_part(PartUpdate::Submitting { parts: 1 }),
        first_part(PartUpdate::Accepted { message: "m1".into() }),
    ];
    api.node.propose(Command::RecordSmsResults(command::RecordSmsResults { updates, receipts: Vec::new() })).await;
    let listed = api.get(&path).await.is(200).json();
    let row = &listed["sms"][0];
    assert_eq!((&row["status"], &row["attempts"]), (&json!("sent"), &json!(1)));
    assert_eq!(row["messages"], json!([{"message_id": "m1", "status": "accepted"}]));
    let outcome = ReceiptStatus::Failed { reason: "UNDELIV 069".into() };
    let receipts = vec![Receipt { to: local(2), message: "m1".into(), reference: None, status: outcome }];
    api.node.propose(Command::RecordSmsResults(command::RecordSmsResults { updates: Vec::new(), receipts })).await;
    let listed = api.get(&path).await.is(200).json();
    let row = &listed["sms"][0];
    assert_eq!((&row["status"], &row["reason"]), (&json!("failed"), &json!("UNDELIV 069")));
    assert!(row["final_at"].is_string());
    let listed = api.execute(TestRequest::get(&path).token("dev-service")).await.is(200).json();
    assert_eq!((&listed["totals"]["failed"], &listed["totals"]["waiting"]), (&json!(1), &json!(2)));
    let totals = api.execute(TestRequest::get("/v1/sms").token("dev-service")).await.is(200).json();
    assert_eq!((totals["sms"].as_array().unwrap().len(), &totals["totals"]["failed"]), (0, &json!(1)));
    assert_eq!(api.get("/v1/sms?msisdn=1").await.problem(400, "invalid_msisdn").as_deref(), Some("msisdn"));
}

#[tokio::test(start_paused = true)]
async fn sms_are_paged_from_the_newest_to_the_oldest() {
    let api = sms_api().await;
    api.account(1, 10).await;
    api.receive_sms("balance", 1, "YE").await.is(200);
    let path = format!("/v1/sms?msisdn={}", local(1));
    let mut walked = api.walk_pages(&path, "sms").await;
    walked.reverse();
    assert_eq!(api.get(&path).await.json()["sms"], json!(walked));
    api.get(&format!("{path}&cursor=x")).await.problem(400, "invalid_cursor");
}
