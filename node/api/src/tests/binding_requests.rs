//! Card binding that a subscriber requests: the simulated bank is notified over a socket and responds through the bank
//! API.

use mpss_core::supervision::Tree;
use mpss_gateways::bank::notices::HttpBankNotices;
use mpss_simulators::bank::{
    BindingRequestAnswer, BindingRequestDesk, BindingRequestScenario, HeardBindingRequest, token_of,
};
use mpss_test_province::{eventually, visitor};

use super::*;

const KEY: [u8; 32] = [9; 32];
const CARD: &str = "6222021234567890128";

/// A province with a bank that handles binding requests, and the worker that notifies it.
struct Desk {
    shop: Shop,
    bank: BindingRequestDesk,
    _end: tokio::sync::watch::Sender<bool>,
    _actors: Tree,
}

impl Desk {
    async fn open() -> Self {
        mpss_runtime::testing::advance_in_steps();
        let mut trial = Trial::start().await;
        trial.context.rails.bank_door_key = Some(KEY.as_slice().into());
        let [node, here] = [(); 2].map(|()| std::net::TcpListener::bind("127.0.0.1:0").unwrap());
        let url_of = |listener: &std::net::TcpListener| format!("http://{}", listener.local_addr().unwrap());
        let (node_url, url) = (url_of(&node), format!("{}/bank/v1/notices", url_of(&here)));
        let notices = HttpBankNotices::new(&url, KEY.to_vec(), Duration::from_millis(300));
        trial.context.rails.bank_notices = Some(Arc::new(notices.unwrap()));
        trial.home = Home::new(trial.context.clone());
        let actors = trial.actors().await;
        let bank =
            BindingRequestDesk::new(&node_url, KEY.to_vec()).unwrap().following(trial.context.seams.clock.clone());
        let shop = Shop::open_over(trial, |_| {});
        let (end, ended) = tokio::sync::watch::channel(false);
        tokio::spawn(mpss_simulators::serve(node, shop.router.clone(), ended.clone()));
        tokio::spawn(mpss_simulators::serve(here, bank.router(), ended));
        Self { shop, bank, _end: end, _actors: actors }
    }

    async fn ask(&self, last: u64, key: &str, card: &str) -> Told {
        self.shop.post("/v1/bindings", key, binding_request(last, card)).await
    }

    async fn show(&self, id: &str) -> Value {
        self.shop.get(&format!("/v1/bindings/{id}")).await.is(200).json()
    }

    /// Waits until a binding request has this status.
    async fn until(&self, id: &str, status: &str) -> Value {
        let binding_request = id.parse().unwrap();
        let is = |state: &mpss_domain::State| {
            (state.binding_request(binding_request)?.status.name() == status).then_some(())
        };
        self.shop.trial.until(status, is).await;
        let shown = self.show(id).await;
        assert_eq!(shown["status"], status, "{shown}");
        shown
    }

    async fn heard(&self, id: &str) -> HeardBindingRequest {
        eventually("the bank has heard", || {
            self.bank.binding_request(id).is_some_and(|binding_request| binding_request.answered.is_some())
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
    let desk = Desk::open().await;
    let asked = desk.ask(1, "ask", CARD).await.is(202);
    let body = asked.json();
    let id = body["wish_id"].as_str().unwrap().to_owned();
    assert_eq!(asked.header("location"), Some(&*format!("/v1/bindings/{id}")));
    assert_eq!((&body["status"], &body["card_last_four"]), (&json!("waiting"), &json!("0128")));
    let shown = desk.until(&id, "bound").await;
    let heard = desk.heard(&id).await;
    assert_eq!((heard.notices, heard.card.as_str()), (1, "622202*********0128"));
    assert_eq!(heard.answered.unwrap().status, 201);
    assert_eq!(desk.ask(1, "ask", CARD).await.is(202).bytes, asked.bytes, "the response is replayed");
    desk.ask(1, "ask", "4111111111111111").await.problem(422, "duplicate_request");

    let (code, card) = desk.shop.trial.context.replica.read(|state| {
        let binding = state.waiting_binding(local(1)).unwrap();
        (binding.code, binding.card.clone())
    });
    assert_eq!((card.last_four.as_str(), card.token.as_str()), ("0128", token_of(CARD).as_str()));
    let confirm = json!({"msisdn": local(1).to_string(), "code": format!("{code:06}"), "payment_password": RIGHT});
    assert_eq!(desk.shop.post("/v1/bindings/confirm", "confirm", confirm).await.is(201).json()["kind"], "bank");
    let binding = shown["binding_id"].as_str().unwrap();
    eventually("the bank is told", || desk.bank.binding(binding).as_deref() == Some("active")).await;
    desk.ask(1, "again", CARD).await.problem(422, "account_exists");
}

#[tokio::test(start_paused = true)]
async fn refused_binding_gives_reason_and_can_be_requested_again() {
    let desk = Desk::open().await;
    desk.bank.play(BindingRequestScenario { deaf: true, ..BindingRequestScenario::default() });
    let asked = desk.ask(1, "ask", CARD).await.is(202).json();
    let id = asked["wish_id"].as_str().unwrap();
    desk.ask(1, "more", CARD).await.problem(422, "wish_waits");
    assert_eq!(desk.show(id).await["status"], "waiting", "the bank does not listen yet");
    // The bank has not received the notification, which is retried until it does.
    let refuses = BindingRequestScenario {
        answer: BindingRequestAnswer::Refuses,
        reason: "not_the_holder".into(),
        ..BindingRequestScenario::default()
    };
    desk.bank.play(refuses);
    let shown = desk.until(id, "refused").await;
    assert_eq!(shown["refused_because"], "not_the_holder");
    assert_eq!(desk.heard(id).await.answered.unwrap().status, 200);
    let shown = desk.shop.trial.context.replica.read(|state| {
        let binding_request = state.binding_requests().next().unwrap();
        (format!("{binding_request:?}"), binding_request.number.as_bytes().is_empty())
    });
    assert!(!shown.0.contains(CARD) && shown.1, "{shown:?}");

    desk.bank
        .play(BindingRequestScenario { answer: BindingRequestAnswer::Silent, ..BindingRequestScenario::default() });
    let again = desk.ask(1, "again", CARD).await.is(202).json();
    desk.until(again["wish_id"].as_str().unwrap(), "told").await;
}

#[tokio::test(start_paused = true)]
async fn invalid_card_number_is_rejected_and_not_echoed() {
    let desk = Desk::open().await;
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
        let told = desk.shop.post("/v1/bindings", "bad", body).await;
        assert_eq!(told.problem(400, code).as_deref(), Some(field));
        let text = String::from_utf8_lossy(&told.bytes).into_owned();
        assert!(!text.contains("62220212345"), "{text}");
    }
    desk.shop.get("/v1/bindings/Q20260101120000000-44-00001").await.problem(404, "wish_not_found");
    // A request for another province's subscriber is forwarded.
    let mut body = binding_request(1, CARD);
    body["msisdn"] = json!(visitor(1).to_string());
    desk.shop.post("/v1/bindings", "there", body).await.is(404);
    assert_eq!(desk.shop.elsewhere.calls().len(), 1);
    // Binding needs a bank to notify and a key to encrypt the card number.
    let nobody = desk.shop.beside(|context| context.rails.bank_notices = None);
    ask(&nobody, Asking::post("/v1/bindings", "n", &binding_request(1, CARD)).subscriber(local(1)))
        .await
        .problem(422, "rail_unavailable");
    let open = desk.shop.beside(|context| context.pins = None);
    ask(&open, Asking::post("/v1/bindings", "n", &binding_request(1, CARD)).subscriber(local(1)))
        .await
        .problem(422, "vault_closed");
}

#[tokio::test(start_paused = true)]
async fn only_the_bank_can_respond_to_binding_request() {
    let desk = Desk::open().await;
    let path = "/v1/bank/wishes/Q20260101120000000-44-00001/refusal";
    let body = json!({"reason": "not_said"});
    desk.shop.post(path, "u", body.clone()).await.problem(401, "bad_signature");
    let signed = |asking: Asking| {
        let at = desk.shop.trial.context.seams.clock.wall_ms();
        let signature = mpss_secrets::shared_key_signature::signed(&KEY, at, asking.method, &asking.path, &asking.body);
        asking.header("mpss-signature", signature)
    };
    desk.shop.ask(signed(Asking::post(path, "s", &body))).await.problem(404, "wish_not_found");
    let told = desk.shop.ask(signed(Asking::post(path, "w", &json!({"reason": "bored"})))).await;
    assert_eq!(told.problem(400, "invalid_choice").as_deref(), Some("reason"));
    let bind = json!({
        "msisdn": local(1).to_string(), "bank": "01020000", "card_token": token_of(CARD), "card_last_four": "0128",
        "mode": "real_time", "holder_checked": true, "wish_id": "Q20260101120000000-44-00001",
    });
    let told = desk.shop.ask(signed(Asking::post("/v1/bank/bindings", "b", &bind))).await;
    assert_eq!(told.problem(422, "wish_not_found").as_deref(), Some("wish_id"));
}
