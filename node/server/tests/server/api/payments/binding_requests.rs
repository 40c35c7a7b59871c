//! Card binding that a subscriber requests: the simulated bank is notified over a socket and responds through the bank
//! API.

use mpss_core::supervision::Tree;
use mpss_gateways::bank::webhooks::HttpBankWebhooks;
use mpss_partners::bank::{
    BindingDecision, BindingRequestScenario, BindingRequestSimulator, ReceivedBindingRequest, token_of,
};
use mpss_test_province::{eventually, visitor};

use super::*;

const KEY: [u8; 32] = [9; 32];
const CARD: &str = "6222021234567890128";

/// A province with a bank that handles binding requests, and the worker that notifies it.
struct BindingFixture {
    api: TestApi,
    bank: BindingRequestSimulator,
    _end: tokio::sync::watch::Sender<bool>,
    _actors: Tree,
}

impl BindingFixture {
    async fn open() -> Self {
        mpss_runtime::testing::advance_in_steps();
        let mut test_node = TestNode::start().await;
        test_node.context.rails.bank_inbound_key = Some(KEY.as_slice().into());
        let [node, here] = [(); 2].map(|()| std::net::TcpListener::bind("127.0.0.1:0").unwrap());
        let url_of = |listener: &std::net::TcpListener| format!("http://{}", listener.local_addr().unwrap());
        let (node_url, url) = (url_of(&node), format!("{}/bank/v1/webhooks", url_of(&here)));
        let webhooks = HttpBankWebhooks::new(&url, KEY.to_vec(), Duration::from_millis(300), &Default::default());
        test_node.context.rails.bank_webhooks = Some(Arc::new(webhooks.unwrap()));
        test_node.home = Home::new(test_node.context.clone());
        let actors = test_node.actors().await;
        let bank =
            BindingRequestSimulator::new(&node_url, KEY.to_vec()).with_clock(test_node.context.env.clock.clone());
        let api = TestApi::with_node(test_node, |_| {});
        let (end, ended) = tokio::sync::watch::channel(false);
        tokio::spawn(mpss_partners::serve(node, api.router.clone(), ended.clone()));
        tokio::spawn(mpss_partners::serve(here, bank.router(), ended));
        Self { api, bank, _end: end, _actors: actors }
    }

    async fn execute(&self, last: u64, key: &str, card: &str) -> TestResponse {
        self.api.post("/v1/bindings", key, binding_request(last, card)).await
    }

    async fn show(&self, id: &str) -> Value {
        self.api.get(&format!("/v1/bindings/{id}")).await.is(200).json()
    }

    /// Waits until a binding request has this status.
    async fn until(&self, id: &str, status: &str) -> Value {
        let binding_request = id.parse().unwrap();
        let is = |state: &mpss_domain::State| {
            (state.binding_request(binding_request)?.status.name() == status).then_some(())
        };
        self.api.node.until(status, is).await;
        let shown = self.show(id).await;
        assert_eq!(shown["status"], status, "{shown}");
        shown
    }

    async fn received_by_bank(&self, id: &str) -> ReceivedBindingRequest {
        eventually("the bank receives the request", || {
            self.bank.binding_request(id).is_some_and(|binding_request| binding_request.response.is_some())
        })
        .await;
        self.bank.binding_request(id).unwrap()
    }
}

fn binding_request(last: u64, card: &str) -> Value {
    json!({"msisdn": local(last).to_string(), "bank": "01020000", "card_number": card})
}

#[tokio::test(start_paused = true)]
async fn card_is_requested_bound_by_the_bank_and_confirmed() {
    let fixture = BindingFixture::open().await;
    let requested = fixture.execute(1, "request-1", CARD).await.is(202);
    let body = requested.json();
    let id = body["binding_request_id"].as_str().unwrap().to_owned();
    assert_eq!(requested.header("location"), Some(&*format!("/v1/bindings/{id}")));
    assert_eq!((&body["status"], &body["card_last_four"]), (&json!("waiting"), &json!("0128")));
    let shown = fixture.until(&id, "bound").await;
    let received = fixture.received_by_bank(&id).await;
    assert_eq!((received.webhooks, received.card.as_str()), (1, "622202*********0128"));
    assert_eq!(received.response.unwrap().status, 201);
    assert_eq!(fixture.execute(1, "request-1", CARD).await.is(202).bytes, requested.bytes, "the response is replayed");
    fixture.execute(1, "request-1", "4111111111111111").await.problem(422, "duplicate_request");

    let (code, card) = fixture.api.node.context.replica.read(|state| {
        let binding = state.waiting_binding(local(1)).unwrap();
        (binding.code, binding.card.clone())
    });
    assert_eq!((card.last_four.as_str(), card.token.as_str()), ("0128", token_of(CARD).as_str()));
    let confirm =
        json!({"msisdn": local(1).to_string(), "code": format!("{code:06}"), "payment_password": TEST_PASSWORD});
    assert_eq!(fixture.api.post("/v1/bindings/confirm", "confirm", confirm).await.is(201).json()["kind"], "bank");
    let binding = shown["binding_id"].as_str().unwrap();
    eventually("the bank is notified", || fixture.bank.binding(binding).as_deref() == Some("active")).await;
    fixture.execute(1, "again", CARD).await.problem(422, "account_exists");
}

#[tokio::test(start_paused = true)]
async fn refused_binding_gives_reason_and_can_be_requested_again() {
    let fixture = BindingFixture::open().await;
    fixture.bank.set_scenario(BindingRequestScenario { unavailable: true, ..BindingRequestScenario::default() });
    let requested = fixture.execute(1, "request-1", CARD).await.is(202).json();
    let id = requested["binding_request_id"].as_str().unwrap();
    fixture.execute(1, "more", CARD).await.problem(422, "binding_request_pending");
    assert_eq!(fixture.show(id).await["status"], "waiting", "the bank does not listen yet");
    // The bank has not received the notification, which is retried until it does.
    let refuses = BindingRequestScenario {
        decision: BindingDecision::Refuses,
        reason: "not_the_holder".into(),
        ..BindingRequestScenario::default()
    };
    fixture.bank.set_scenario(refuses);
    let shown = fixture.until(id, "refused").await;
    assert_eq!(shown["refused_because"], "not_the_holder");
    assert_eq!(fixture.received_by_bank(id).await.response.unwrap().status, 200);
    let shown = fixture.api.node.context.replica.read(|state| {
        let binding_request = state.binding_requests().next().unwrap();
        (format!("{binding_request:?}"), binding_request.number.as_bytes().is_empty())
    });
    assert!(!shown.0.contains(CARD) && shown.1, "{shown:?}");

    fixture.bank.set_scenario(BindingRequestScenario {
        decision: BindingDecision::Silent,
        ..BindingRequestScenario::default()
    });
    let again = fixture.execute(1, "again", "6222 0212-3456 7890 128").await.is(202).json();
    assert_eq!(again["card_last_four"], "0128");
    fixture.until(again["binding_request_id"].as_str().unwrap(), "acknowledged").await;
}

#[tokio::test(start_paused = true)]
async fn invalid_card_number_is_rejected_and_not_echoed() {
    let fixture = BindingFixture::open().await;
    for (field, value, code) in [
        ("card_number", json!("6222021234567890129"), "invalid_value"),
        ("card_number", json!("62220212345"), "invalid_value"),
        ("card_number", json!("62220212345678901a8"), "invalid_value"),
        ("card_number", json!(6_222_021_234_567_890_128_u64), "wrong_type"),
        ("bank", json!("bank"), "invalid_text"),
        ("msisdn", json!("1"), "invalid_msisdn"),
    ] {
        let mut body = binding_request(1, CARD);
        body[field] = value.clone();
        let response = fixture.api.post("/v1/bindings", "bad", body).await;
        assert_eq!(response.problem(400, code).as_deref(), Some(field));
        let text = String::from_utf8_lossy(&response.bytes).into_owned();
        assert!(!text.contains("62220212345"), "{text}");
    }
    fixture.api.get("/v1/bindings/Q20260101120000000-44-00001").await.problem(404, "binding_request_not_found");
    // A request for another province's subscriber is forwarded.
    let mut body = binding_request(1, CARD);
    body["msisdn"] = json!(visitor(1).to_string());
    fixture.api.post("/v1/bindings", "there", body).await.is(404);
    assert_eq!(fixture.api.peers.calls().len(), 1);
    // Binding needs a bank to notify and a key to encrypt the card number.
    let without_webhooks = fixture.api.second_node(|context| context.rails.bank_webhooks = None);
    execute(&without_webhooks, TestRequest::post("/v1/bindings", "n", &binding_request(1, CARD)).subscriber(local(1)))
        .await
        .problem(422, "rail_unavailable");
    let open = fixture.api.second_node(|context| context.pins = None);
    execute(&open, TestRequest::post("/v1/bindings", "n", &binding_request(1, CARD)).subscriber(local(1)))
        .await
        .problem(422, "vault_not_configured");
}

#[tokio::test(start_paused = true)]
async fn only_the_bank_can_respond_to_binding_request() {
    let fixture = BindingFixture::open().await;
    let path = "/v1/bank/binding-requests/Q20260101120000000-44-00001/refusal";
    let body = json!({"reason": "unspecified"});
    fixture.api.post(path, "u", body.clone()).await.problem(401, "bad_signature");
    let signed = |request: TestRequest| {
        let at = fixture.api.node.context.env.clock.wall_ms();
        request.signed(&KEY, at)
    };
    fixture.api.execute(signed(TestRequest::post(path, "s", &body))).await.problem(404, "binding_request_not_found");
    let response = fixture.api.execute(signed(TestRequest::post(path, "w", &json!({"reason": "bored"})))).await;
    assert_eq!(response.problem(400, "invalid_choice").as_deref(), Some("reason"));
    let bind = json!({
        "msisdn": local(1).to_string(), "bank": "01020000", "card_token": token_of(CARD), "card_last_four": "0128",
        "mode": "real_time", "holder_checked": true, "binding_request_id": "Q20260101120000000-44-00001",
    });
    let response = fixture.api.execute(signed(TestRequest::post("/v1/bank/bindings", "b", &bind))).await;
    assert_eq!(response.problem(422, "binding_request_not_found").as_deref(), Some("binding_request_id"));
}
