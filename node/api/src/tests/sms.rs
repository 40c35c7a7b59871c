//! Inbound SMS from the SMSC, and delivery status of outbound SMS.

use mpss_domain::command;
use mpss_domain::sms::receipt::{Receipt, ReceiptFate};
use mpss_domain::sms::{PartNews, TextNews};
use mpss_domain::{Effect, EffectId, Verb};

use super::*;

const KEY: [u8; 32] = [0x6d; 32];
const PATH: &str = "/v1/sms/words";

/// Starts a province that accepts inbound SMS.
async fn shop() -> Shop {
    let mut trial = Trial::start().await;
    let mut settings = mpss_config::Settings::clone(&trial.context.settings);
    settings.outbox.sms_door_key = hex::encode(KEY);
    trial.context.settings = Arc::new(settings);
    Shop::open_over(trial, |_| {})
}

impl Shop {
    fn words(&self, key: &str, body: &Value, with: &[u8]) -> Asking {
        let now = self.trial.context.seams.clock.wall_ms();
        let bytes = serde_json::to_vec(body).unwrap();
        let signature = mpss_secrets::shared_key_signature::signed(with, now, "POST", PATH, &bytes);
        Asking::post(PATH, key, body).header("mpss-signature", signature)
    }

    async fn says(&self, key: &str, last: u64, text: &str) -> Told {
        let body = json!({"from": local(last).to_string(), "text": text});
        self.ask(self.words(key, &body, &KEY)).await
    }
}

#[tokio::test(start_paused = true)]
async fn sender_of_inbound_sms_is_the_actor_of_its_effects() {
    let shop = shop().await;
    let words = format!("KT {RIGHT}");
    let (told, proposals) = proposals(shop.says("k1", 1, &words)).await;
    told.is(200);
    let expected = ["the SMS centre, by shared key: RecordInboundSms", "a subscriber, by calling number: OpenAccount"];
    assert_eq!(proposals, expected);
}

#[tokio::test(start_paused = true)]
async fn inbound_sms_needs_smsc_signature() {
    let shop = shop().await;
    let body = json!({"from": local(1).to_string(), "text": format!("KT {RIGHT}")});
    for asking in [Asking::post(PATH, "k1", &body), shop.words("k2", &body, &[7; 32])] {
        assert_eq!(shop.ask(asking).await.problem(401, "bad_signature").as_deref(), Some("mpss-signature"));
    }
    assert!(shop.trial.context.replica.read(|state| state.subscriber(local(1)).is_none()));
    let told = shop.says("k3", 1, &format!("KT {RIGHT}")).await.is(200);
    assert_eq!(told.json()["status"], "heard");
    assert!(shop.trial.context.replica.read(|state| state.subscriber(local(1)).is_some()));
    // The same message under another key is a duplicate.
    let again = shop.says("k4", 1, &format!("KT {RIGHT}")).await.is(200);
    assert_eq!(again.header("idempotent-replayed"), Some("true"));
    let listed = shop.get(&format!("/v1/texts?msisdn={}", local(1))).await.is(200).json();
    assert_eq!(listed["texts"].as_array().unwrap().len(), 1, "{listed}");
    let long = json!({"from": local(1).to_string(), "text": "a".repeat(501)});
    assert_eq!(shop.ask(shop.words("k5", &long, &KEY)).await.problem(400, "invalid_text").as_deref(), Some("text"));
    let nobody = json!({"from": "1", "text": "YE"});
    assert_eq!(shop.ask(shop.words("k6", &nobody, &KEY)).await.problem(400, "invalid_msisdn").as_deref(), Some("from"));
}

#[tokio::test(start_paused = true)]
async fn delivery_status_of_each_sms_is_listed() {
    let shop = shop().await;
    for last in 1..=3 {
        shop.trial.open(local(last), Money::ZERO).await;
    }
    let path = format!("/v1/texts?msisdn={}", local(2));
    let listed = shop.get(&path).await.is(200).json();
    assert_eq!((&listed["totals"]["waiting"], &listed["texts"][0]["status"]), (&json!(3), &json!("waiting")));
    let find = |state: &mpss_domain::State| {
        let mut rows = state.effects_from(EffectId(0));
        rows.find(|row| matches!(row.effect, Effect::Sms { to, .. } if to == local(2))).map(|row| row.id)
    };
    let text = shop.trial.context.replica.read(find).unwrap();
    let say = |news: PartNews| TextNews { text, part: 0, news };
    let news = vec![say(PartNews::Asks { parts: 1 }), say(PartNews::Taken { message: "m1".into() })];
    shop.trial.propose(Verb::RecordTexts(command::RecordTexts { news, receipts: Vec::new() })).await;
    let listed = shop.get(&path).await.is(200).json();
    let row = &listed["texts"][0];
    assert_eq!((&row["status"], &row["tries"]), (&json!("sent"), &json!(1)));
    assert_eq!(row["messages"], json!([{"message_id": "m1", "status": "taken"}]));
    let fate = ReceiptFate::Failed { why: "UNDELIV 069".into() };
    let receipts = vec![Receipt { to: local(2), message: "m1".into(), reference: None, fate }];
    shop.trial.propose(Verb::RecordTexts(command::RecordTexts { news: Vec::new(), receipts })).await;
    let listed = shop.get(&path).await.is(200).json();
    let row = &listed["texts"][0];
    assert_eq!((&row["status"], &row["reason"]), (&json!("failed"), &json!("UNDELIV 069")));
    assert!(row["final_at"].is_string());
    assert_eq!((&listed["totals"]["failed"], &listed["totals"]["waiting"]), (&json!(1), &json!(2)));
    let totals = shop.ask(Asking::get("/v1/texts").token("dev-service")).await.is(200).json();
    assert_eq!((totals["texts"].as_array().unwrap().len(), &totals["totals"]["failed"]), (0, &json!(1)));
    assert_eq!(shop.get("/v1/texts?msisdn=1").await.problem(400, "invalid_msisdn").as_deref(), Some("msisdn"));
}
