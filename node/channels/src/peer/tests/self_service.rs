//! Forwarded SMS, and offers and orders by product code.

use mpss_core::self_service::messages::{OFFERS_PATH, ORDERS_PATH, SMS_PATH};
use mpss_domain::{Channel, Effect, EffectId, Msisdn, SmsContent};
use mpss_test_province::{HomeFaults, visitor};

use super::*;

impl TestPeer {
    /// Posts with the certificate of `province`.
    pub(super) async fn post_from(&self, province: u8, path: &str, body: &Value) -> (u16, Value) {
        let request = Request::builder().method("POST").uri(path).extension(NodeName { province, number: 1 });
        let request = request.body(Body::from(body.to_string())).unwrap();
        let (parts, body) = self.router.clone().oneshot(request).await.unwrap().into_parts();
        (parts.status.as_u16(), serde_json::from_slice(&body.collect().await.unwrap().to_bytes()).unwrap())
    }

    async fn forward_sms(&self, from: Msisdn, text: &str, id: Option<&str>) -> Value {
        let body = json!({ "received_in": "51", "from": from.to_string(), "text": text, "request_id": id });
        let (status, result) = self.post_from(51, SMS_PATH, &body).await;
        assert_eq!(status, 200, "{result}");
        result
    }

    fn sms_to(&self, msisdn: Msisdn) -> Vec<SmsContent> {
        self.node.context.replica.read(|state| {
            let all = state.effects_from(EffectId(0)).filter_map(|row| match &row.effect {
                Effect::Sms { to, content, .. } if *to == msisdn => Some(content.clone()),
                _ => None,
            });
            all.collect()
        })
    }
}

#[tokio::test(start_paused = true)]
async fn forwarded_sms_runs_once_and_its_result_goes_only_to_the_phone() {
    let peer = TestPeer::open().await;
    peer.node.open(local(2), Money::ZERO).await;
    let transfer = format!("ZF {} 3 {TEST_PASSWORD}", local(2));
    assert_eq!(peer.forward_sms(local(1), &transfer, Some("1")).await, json!({ "kind": "done", "replayed": false }));
    peer.node.advance_time(600_000).await;
    assert_eq!(peer.forward_sms(local(1), &transfer, Some("1")).await["replayed"], true);
    assert_eq!(peer.balance(), 700);
    let mut stale = json!({ "received_in": "51", "from": local(1).to_string(), "text": transfer, "request_id": "2" });
    stale["received_at"] = json!({ "stamp": 1_700_000_000_000_u64, "is_stale": true });
    assert_eq!(peer.post_from(51, SMS_PATH, &stale).await.0, 200);
    assert!(format!("{:?}", peer.sms_to(local(1)).last()).contains("Stale(Pay)"));

    for text in ["YE", "ZF 18900000002 3 591837"] {
        let before = peer.sms_to(local(1)).len();
        assert_eq!(peer.forward_sms(local(1), text, None).await, json!({ "kind": "done", "replayed": false }));
        assert_eq!(peer.sms_to(local(1)).len(), before + 1, "{text}");
    }
    assert_eq!(peer.balance(), 700);
    assert_eq!(peer.forward_sms(visitor(1), "YE", None).await["number"], Refusal::NotHome.number(), "not sent on");
    let as_another = json!({ "received_in": "51", "from": local(1).to_string(), "text": "YE" });
    assert_eq!(peer.post_from(11, SMS_PATH, &as_another).await.0, 403);
}

#[tokio::test(start_paused = true)]
async fn forwarded_sms_opens_an_account_only_with_the_code_sent_to_the_phone() {
    let peer = TestPeer::open().await;
    let has_account = || peer.node.context.replica.read(|state| state.subscriber(local(2)).is_some());
    peer.forward_sms(local(2), &format!("KT {TEST_PASSWORD}"), None).await;
    let sent = peer.sms_to(local(2));
    let SmsContent::ConfirmOpening { code, .. } = sent[0] else { panic!("{sent:?}") };
    peer.forward_sms(local(2), &format!("YZ {:06} {TEST_PASSWORD}", (code + 1) % 1_000_000), None).await;
    assert!(!has_account());
    peer.forward_sms(local(2), &format!("YZ {code:06} {TEST_PASSWORD}"), None).await;
    assert!(has_account());
}

#[tokio::test(start_paused = true)]
async fn roaming_product_is_ordered_once_by_the_home_province_at_the_quoted_amount() {
    let peer = TestPeer::open().await;
    peer.node.product(Scope::Roaming).await;
    peer.node.product(Scope::Local).await;
    let offer = |code: &str| json!({ "msisdn": visitor(1).to_string(), "product_code": code });
    let expected = json!({ "kind": "offer", "title": "a thing", "merchant": "an SP", "price_fen": 100 });
    assert_eq!(peer.post_from(51, OFFERS_PATH, &offer("4400016")).await.1, expected);
    assert_eq!(peer.post_from(51, OFFERS_PATH, &offer("4400024")).await.1["detail"], "not_home_subscriber");

    let order = |id: &str, fen: i64| {
        json!({
            "offer": offer("4400016"), "request_id": id, "quantity": 2, "amount_fen": fen, "account_kind": "virtual",
            "authorization": "of-51", "channel": "sms", "received_in": "44",
        })
    };
    assert_eq!(peer.post_from(11, ORDERS_PATH, &order("1", 200)).await.0, 403, "not the buyer's home");
    assert_eq!(peer.post_from(51, ORDERS_PATH, &order("2", 100)).await.1["number"], Refusal::PriceChanged.number());
    for replayed in [false, true] {
        let (_, result) = peer.post_from(51, ORDERS_PATH, &order("3", 200)).await;
        assert_eq!(result, json!({ "kind": "done", "replayed": replayed }));
    }
    let orders: Vec<_> =
        peer.node.context.replica.read(|state| state.orders().map(|order| (order.amount, order.channel)).collect());
    assert_eq!((orders, peer.node.peers.records().movements), (vec![(Money::fen(200), Channel::Sms)], 1));
}

#[tokio::test(start_paused = true)]
async fn order_whose_payment_never_reaches_the_home_province_is_reported_as_refused() {
    let peer = TestPeer::open().await;
    peer.node.product(Scope::Roaming).await;
    peer.node.peers.behave(HomeFaults::Unreachable);
    let order = json!({
        "offer": { "msisdn": visitor(1).to_string(), "product_code": "4400016" }, "request_id": "1", "quantity": 1,
        "amount_fen": 100, "authorization": "of-51", "channel": "ivr", "received_in": "44",
    });
    for _ in 0..2 {
        let (_, result) = peer.post_from(51, ORDERS_PATH, &order).await;
        assert_eq!(result["number"], Refusal::Unresolved.number(), "{result}");
        peer.node.peers.behave(HomeFaults::Responds);
    }
    assert_eq!(peer.node.peers.records().movements, 0);
}

#[tokio::test(start_paused = true)]
async fn wrong_password_in_a_forwarded_sms_counts_against_its_province() {
    let peer =
        TestPeer::with_node(TestNode::start_with(|settings| settings.http.province_failures_max = 1).await).await;
    peer.node.open(local(2), Money::ZERO).await;
    let transfer = async |yuan: u8, password: &str| {
        peer.forward_sms(local(1), &format!("ZF {} {yuan} {password}", local(2)), None).await
    };
    assert_eq!(transfer(1, TEST_PASSWORD).await, transfer(2, "000001").await);
    assert_eq!(transfer(3, TEST_PASSWORD).await["number"], Refusal::ProvinceBusy.number());
    assert_eq!(peer.balance(), 900);
}

#[tokio::test(start_paused = true)]
async fn province_gets_only_half_of_the_requests_in_progress() {
    let node = TestNode::start_with(|settings| settings.http.requests_in_flight_max = 4).await;
    let peer = TestPeer::with_node(node).await;
    let send = async |from: u8| {
        let sms = json!({ "received_in": from.to_string(), "from": local(1).to_string(), "text": "YE" });
        peer.post_from(from, SMS_PATH, &sms).await.0
    };
    assert_eq!(futures::future::join_all([51, 51, 51, 11].map(send)).await, [200, 200, 503, 200]);
}

#[tokio::test(start_paused = true)]
async fn province_beyond_its_daily_changes_forwards_no_sms() {
    let peer = TestPeer::with_node(TestNode::start_with(|settings| settings.http.partner_changes_max = 1).await).await;
    let sms = |from: u8| json!({ "received_in": from.to_string(), "from": local(1).to_string(), "text": "YE" });
    for (province, status) in [(51, 200); 10].into_iter().chain([(51, 429), (11, 200)]) {
        assert_eq!(peer.post_from(province, SMS_PATH, &sms(province)).await.0, status);
    }
}
