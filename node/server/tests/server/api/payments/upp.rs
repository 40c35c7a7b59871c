//! The UPP API. The simulated UPP sends signed requests over a socket, and is notified of the results of phone bill
//! payments.

use mpss_core::supervision::Tree;
use mpss_domain::{AccountKind, Command, Operator, command};
use mpss_gateways::ismp::IsmpRail;
use mpss_gateways::upp::HttpUppWebhooks;
use mpss_gateways::upp_account::{HttpUppAccounts, UppRail};
use mpss_partners::faults::{FaultProfile, ScriptedFault};
use mpss_partners::ismp::IsmpSimulator;
use mpss_partners::upp::{Delivery, Fulfilment, NodeResponse, UppJob, UppOrderRecord, UppSimulator};
use mpss_partners::upp_accounts::VirtualAccount;
use mpss_test_province::{eventually, password, visitor};

use super::*;

const KEY: [u8; 32] = [7; 32];

/// A province with a simulated UPP and ISMP, a call driver and the worker that notifies the UPP.
struct UppFixture {
    api: TestApi,
    upp: UppSimulator,
    ismp: IsmpSimulator,
    tester: reqwest::Client,
    url: String,
    _end: tokio::sync::watch::Sender<bool>,
    _actors: Tree,
}

impl UppFixture {
    async fn open() -> Self {
        mpss_runtime::testing::advance_in_steps();
        let mut test_node = TestNode::start().await;
        let ismp = IsmpSimulator::new(1);
        test_node.context.rails.ismp = Some(Arc::new(IsmpRail::new(Arc::new(ismp.clone()))));
        test_node.context.rails.upp_inbound_key = Some(KEY.as_slice().into());
        let [node, here] = [(); 2].map(|()| std::net::TcpListener::bind("127.0.0.1:0").unwrap());
        let url_of = |listener: &std::net::TcpListener| format!("http://{}", listener.local_addr().unwrap());
        let (node_url, url) = (url_of(&node), url_of(&here));
        let webhooks = HttpUppWebhooks::new(
            &format!("{url}/upp/v1/webhooks"),
            KEY.to_vec(),
            Duration::from_millis(300),
            &Default::default(),
        );
        test_node.context.rails.upp_webhooks = Some(Arc::new(webhooks.unwrap()));
        let accounts =
            HttpUppAccounts::new(&url, KEY.to_vec(), test_node.context.env.clock.clone(), &Default::default()).unwrap();
        test_node.context.rails.upp = Some(Arc::new(UppRail::new(Arc::new(accounts))));
        test_node.home = Home::new(test_node.context.clone());
        let actors = test_node.actors().await;
        let upp = UppSimulator::new(1, &[node_url], KEY.to_vec()).with_clock(test_node.context.env.clock.clone());
        let api = TestApi::with_node(test_node, |_| {});
        let (end, ended) = tokio::sync::watch::channel(false);
        tokio::spawn(mpss_partners::serve(node, api.router.clone(), ended.clone()));
        tokio::spawn(mpss_partners::serve(here, upp.router(), ended));
        Self { api, upp, ismp, tester: reqwest::Client::new(), url, _end: end, _actors: actors }
    }

    /// Opens a phone bill account in addition to the stored-value account.
    async fn phone_bill(&self, last: u64) {
        let request = mpss_core::home::OpenAccount {
            kind: AccountKind::Communication,
            password: password(TEST_PASSWORD),
            ..mpss_test_province::opening(local(last), TEST_PASSWORD)
        };
        self.api.node.home.open_account(self.api.node.request(), request).await.unwrap();
    }

    async fn run(&self, number: &str, command: &str, body: Value) -> NodeResponse {
        self.upp.run(number, command, UppJob::once(body)).await.unwrap()
    }

    async fn pay(&self, number: &str, last: u64, kind: &str, fen: i64) -> NodeResponse {
        self.run(number, "payment", payment(last, kind, fen)).await
    }

    async fn about(&self, number: &str, command: &str, last: u64, more: Value) -> NodeResponse {
        let mut body = json!({"msisdn": local(last).to_string()});
        body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        self.run(number, command, body).await
    }

    async fn balance(&self, account: &str) -> String {
        self.api.get(&format!("/v1/accounts/{account}")).await.is(200).json()["balance"].as_str().unwrap().to_owned()
    }

    /// Returns the amount that the ledger owes the UPP, in yuan.
    async fn owed(&self) -> Value {
        let books = self.api.get("/v1/trial-balance").await.is(200).json();
        let lines = books["accounts"].as_array().unwrap();
        let line = lines.iter().find(|line| line["name"] == "due_to:upp");
        line.map_or(Value::Null, |line| json!([line["debit"], line["credit"]]))
    }

    /// Waits until the UPP's record of an order satisfies `is`.
    async fn until(&self, number: &str, description: &str, is: impl Fn(&UppOrderRecord) -> bool) -> UppOrderRecord {
        let known = || self.upp.book.lock().order(number).cloned().filter(|known| is(known));
        eventually(description, || known().is_some()).await;
        known().unwrap()
    }
}

fn payment(last: u64, kind: &str, fen: i64) -> Value {
    json!({
        "msisdn": local(last).to_string(), "account_kind": kind, "amount_fen": fen, "title": "a flight",
        "payment_password": TEST_PASSWORD,
    })
}

#[tokio::test(start_paused = true)]
async fn upp_order_is_paid_once_refunded_and_reversed_by_its_number() {
    let here = UppFixture::open().await;
    let alice = here.api.account(1, 100).await;
    // The same key gets the identical response; another key gets the current status.
    let job = UppJob { times: 2, ..UppJob::once(payment(1, "virtual", 2_000)) };
    let paid = here.upp.run("N1", "payment", job).await.unwrap();
    assert_eq!((paid.status, &paid.body["status"], &paid.body["amount_fen"]), (201, &json!("captured"), &json!(2_000)));
    let remembered = here.upp.book.lock().order("N1").cloned().unwrap();
    assert_eq!(remembered.responses[0], remembered.responses[1]);
    let again = here.pay("N1", 1, "virtual", 2_000).await;
    assert_eq!((again.status, &again.body["payment_id"]), (201, &paid.body["payment_id"]), "{again:?}");
    assert_eq!((here.balance(&alice).await, here.owed().await), ("80.00".into(), json!(["0.00", "20.00"])));
    let other = here.pay("N1", 1, "virtual", 2_001).await;
    assert_eq!((other.status, &other.body["code"]), (422, &json!("upp_order_mismatch")), "{other:?}");

    let confirmed = here.about("N1", "confirmation", 1, json!({})).await;
    assert!(confirmed.status == 200 && confirmed.body["confirmed_at"].is_string(), "{confirmed:?}");
    for _ in 0..2 {
        let refunded = here.about("N1", "refund", 1, json!({"refund_number": "R1", "amount_fen": 500})).await;
        assert_eq!((refunded.status, &refunded.body["refunded_fen"]), (200, &json!(500)), "{refunded:?}");
    }
    let excessive = here.about("N1", "refund", 1, json!({"refund_number": "R2", "amount_fen": 1_501})).await;
    assert_eq!((excessive.status, &excessive.body["code"]), (422, &json!("refund_exceeds_paid")), "{excessive:?}");
    let back = json!({"reversal_number": "V1", "reason": "the SP refused"});
    let late = here.about("N1", "reversal", 1, back.clone()).await;
    assert_eq!((late.status, &late.body["code"]), (422, &json!("partly_refunded")), "{late:?}");

    assert_eq!(here.pay("N2", 1, "virtual", 1_000).await.status, 201);
    for _ in 0..2 {
        let reversed = here.about("N2", "reversal", 1, back.clone()).await;
        assert_eq!((reversed.status, &reversed.body["status"]), (200, &json!("reversed")), "{reversed:?}");
    }
    assert_eq!((here.balance(&alice).await, here.owed().await), ("85.00".into(), json!(["15.00", "30.00"])));
    let shown = here.about("N2", "query", 1, json!({})).await;
    assert_eq!((shown.status, &shown.body["reversal_number"]), (200, &json!("V1")), "{shown:?}");
    // With another subscriber's number it is not found.
    let foreign = here.about("N2", "query", 2, json!({})).await;
    assert_eq!((foreign.status, &foreign.body["code"]), (404, &json!("upp_order_not_found")), "{foreign:?}");
}

#[tokio::test(start_paused = true)]
async fn payment_after_its_reversal_is_refused() {
    let here = UppFixture::open().await;
    let alice = here.api.account(1, 100).await;
    let back = json!({"reversal_number": "V1", "reason": "no answer"});
    let reversed = here.about("N1", "reversal", 1, back).await;
    assert_eq!((reversed.status, &reversed.body["amount_fen"]), (200, &json!(0)), "{reversed:?}");
    assert!(reversed.body.get("order_id").is_none(), "{reversed:?}");
    let late = here.pay("N1", 1, "virtual", 2_000).await;
    assert_eq!((late.status, &late.body["code"]), (422, &json!("already_reversed")), "{late:?}");
    // A confirmation of a delivery that should not have happened is accepted and moves no money.
    let confirmed = here.about("N1", "confirmation", 1, json!({})).await;
    assert_eq!((confirmed.status, &confirmed.body["status"]), (200, &json!("reversed")), "{confirmed:?}");
    assert_eq!((here.balance(&alice).await, here.owed().await), ("100.00".into(), Value::Null));
}

#[tokio::test(start_paused = true)]
async fn pending_payment_ends_with_notification_retried_until_accepted() {
    let here = UppFixture::open().await;
    here.api.account(1, 0).await;
    here.phone_bill(1).await;
    // The first notification is lost, and so is the response to the second. The third is identical.
    here.upp.faults.set_profile(FaultProfile {
        next: vec![ScriptedFault::Lost, ScriptedFault::ResponseLost],
        ..FaultProfile::default()
    });
    let pending = here.pay("N1", 1, "communication", 1_000).await;
    assert_eq!((pending.status, &pending.body["status"]), (202, &json!("pending")), "{pending:?}");
    let response = here.until("N1", "two webhooks", |order| order.webhooks >= 2).await;
    let webhook = response.webhook.unwrap();
    assert_eq!((webhook.status.as_str(), json!(webhook.webhook_id)), ("paid", pending.body["payment_id"].clone()));
    assert_eq!(here.simulator_state().await["refused"], 0, "the same key gets the same response");
    let shown = here.about("N1", "query", 1, json!({})).await;
    assert_eq!(shown.body["status"], "reserved", "{shown:?}");
    // The confirmation captures the hold.
    let confirmed = here.about("N1", "confirmation", 1, json!({})).await;
    assert_eq!((confirmed.status, &confirmed.body["status"]), (200, &json!("captured")), "{confirmed:?}");
    let settled = |state: &mpss_domain::State| state.calls().all(|call| call.phase.is_final()).then_some(());
    here.api.node.until("the capture", settled).await;
    assert_eq!(here.ismp.book.lock().line(local(1)).credit_fen, 99_000);
    here.api.node.until("the outbox is empty", all_notified).await;

    // The ISMP declines: the notification and all later responses have its error code.
    let refused = FaultProfile {
        next: vec![ScriptedFault::Refused],
        refusal: "insufficient_funds".into(),
        ..FaultProfile::default()
    };
    here.ismp.faults.set_profile(refused);
    assert_eq!(here.pay("N2", 1, "communication", 1_000).await.status, 202);
    let response = here.until("N2", "a webhook", |order| order.webhook.is_some()).await;
    let webhook = response.webhook.unwrap();
    assert_eq!((webhook.status.as_str(), webhook.code.as_deref()), ("declined", Some("insufficient_funds")));
    let again = here.pay("N2", 1, "communication", 1_000).await;
    assert_eq!((again.status, &again.body["code"]), (422, &json!("insufficient_funds")), "{again:?}");
}

#[tokio::test(start_paused = true)]
async fn upp_that_asks_for_a_pause_gets_no_webhook_during_it() {
    use mpss_gateways::NoResponse;
    use mpss_gateways::retry_after::RetryAfter;
    use mpss_gateways::upp::{UppWebhook, UppWebhooks};

    /// Reports the time of each webhook, in ms.
    struct BusyUpp(tokio::sync::mpsc::UnboundedSender<u64>);

    impl UppWebhooks for BusyUpp {
        fn notify(&self, _: UppWebhook, at_ms: u64) -> mpss_runtime::BoxFuture<'_, Result<(), NoResponse>> {
            let _ = self.0.send(at_ms);
            Box::pin(std::future::ready(Err(NoResponse::Throttled(429, RetryAfter::Delay(Duration::from_millis(300))))))
        }
    }

    let (mut here, (sender, mut times)) = (UppFixture::open().await, tokio::sync::mpsc::unbounded_channel());
    here._actors.stop().await;
    here.api.node.context.rails.upp_webhooks = Some(Arc::new(BusyUpp(sender)));
    here._actors = here.api.node.actors().await;
    here.api.account(1, 0).await;
    here.phone_bill(1).await;
    assert_eq!(here.pay("N1", 1, "communication", 1_000).await.status, 202);
    let (first, second) = (times.recv().await.unwrap(), times.recv().await.unwrap());
    assert!(second >= first + 300, "{first}, {second}");
}

fn all_notified(state: &mpss_domain::State) -> Option<()> {
    let mut rows = state.effects_from(mpss_domain::EffectId(0));
    (!rows.any(|row| matches!(row.effect, mpss_domain::Effect::NotifyUpp { .. }))).then_some(())
}

impl UppFixture {
    /// Returns the simulator's state, from its control API.
    async fn simulator_state(&self) -> Value {
        self.tester.get(format!("{}/simulator/upp", self.url)).send().await.unwrap().json().await.unwrap()
    }

    async fn set_simulator(&self, path: &str, body: &Value) {
        let response = self.tester.put(format!("{}{path}", self.url)).json(body).send().await.unwrap();
        assert!(response.status().is_success(), "{path}: {}", response.status());
    }
}

#[tokio::test(start_paused = true)]
async fn simulated_upp_follows_its_delivery_scenario() {
    let here = UppFixture::open().await;
    let alice = here.api.account(1, 100).await;
    here.phone_bill(1).await;
    let delivery = |fulfilment, after_ms| serde_json::to_value(Delivery { fulfilment, after_ms }).unwrap();
    here.set_simulator("/simulator/upp/delivery", &delivery(Fulfilment::Confirmed, 1)).await;
    // Triggered through the control API and sent twice; confirmed late and once.
    let job = json!({"times": 2, "body": payment(1, "virtual", 2_000)});
    let path = format!("{}/simulator/upp/orders/N1/payment", here.url);
    let received: Value = here.tester.post(path).json(&job).send().await.unwrap().json().await.unwrap();
    assert_eq!(received["status"], 201, "{received}");
    let confirmed = here.until("N1", "the confirmation", |order| order.responses.len() == 3).await;
    assert_eq!((confirmed.responses[2].0.as_str(), confirmed.responses[2].1.status), ("confirmation", 200));
    // Pending at first, and delivered once the notification reports the payment.
    assert_eq!(here.pay("N2", 1, "communication", 1_000).await.status, 202);
    let confirmed = here.until("N2", "the confirmation", |order| order.responses.len() == 2).await;
    assert_eq!(confirmed.responses[1].1.body["status"], "captured", "{confirmed:?}");
    // Its SP refuses: the UPP reverses.
    here.set_simulator("/simulator/upp/delivery", &delivery(Fulfilment::Refused, 0)).await;
    assert_eq!(here.pay("N3", 1, "virtual", 2_000).await.status, 201);
    let reversed = here.until("N3", "the reversal", |order| order.responses.len() == 2).await;
    assert_eq!(reversed.responses[1].1.body["status"], "reversed", "{reversed:?}");
    assert_eq!(here.balance(&alice).await, "80.00");
    // One order has its own scenario, and only its notification is lost.
    let lost = json!({"next": ["lost"]});
    here.set_simulator("/simulator/upp/orders/N5/faults", &lost).await;
    let confirmed = Some(Delivery { fulfilment: Fulfilment::Confirmed, after_ms: 0 });
    for number in ["N4", "N5"] {
        let job = UppJob { delivery: confirmed, ..UppJob::once(payment(1, "communication", 1_000)) };
        assert_eq!(here.upp.run(number, "payment", job).await.unwrap().status, 202);
        let response = here.until(number, "the confirmation", |order| order.responses.len() == 2).await;
        assert_eq!(
            (response.webhooks, &response.responses[1].1.body["status"]),
            (1, &json!("captured")),
            "{response:?}"
        );
    }
    assert_eq!(here.upp.faults.profile_for("N5").next, [], "its first notification was lost");
    let unknown = here.upp.run("N1", "no-such-operation", UppJob::once(payment(1, "virtual", 1))).await;
    assert!(unknown.is_err_and(|reason| reason.contains("reversal")));
}

#[tokio::test(start_paused = true)]
async fn unsigned_upp_request_is_rejected() {
    let here = UppFixture::open().await;
    here.api.account(1, 100).await;
    let now = here.api.node.context.env.clock.wall_ms();
    let mut body = payment(1, "virtual", 2_000);
    body["order_number"] = json!("N1");
    let bytes = serde_json::to_vec(&body).unwrap();
    let target = "/v1/upp/payments";
    let sign = |key: &[u8], at, target: &str, body: &[u8]| {
        mpss_secrets::shared_key_signature::signed(key, at, "POST", &format!("{target}\nk"), body)
    };
    let request = |signature: String| TestRequest::post(target, "k", &body).header("mpss-signature", signature);
    let before = here.api.node.commands();
    for signature in [
        String::new(),
        "t=1".into(),
        format!("t={now},v1="),
        sign(&[8; 32], now, target, &bytes),
        sign(&KEY, now - 301_000, target, &bytes),
        sign(&KEY, now + 301_000, target, &bytes),
        sign(&KEY, now, "/v1/upp/payments/N1/reversal", &bytes),
        sign(&KEY, now, target, b"{}"),
        sign(&KEY, now, target, &bytes).replace(&now.to_string(), &(now + 1).to_string()),
    ] {
        let response = here.api.execute(request(signature.clone())).await;
        assert_eq!(response.problem(401, "bad_signature").as_deref(), Some("mpss-signature"), "{signature}");
    }
    here.api.execute(request(String::new()).without("mpss-signature")).await.problem(401, "bad_signature");
    let unsigned = format!("/v1/upp/payments/N1?msisdn={}", local(1));
    here.api.get(&unsigned).await.problem(401, "bad_signature");
    for command in ["reversal", "refunds", "confirmation"] {
        here.api.post(&format!("{target}/N1/{command}"), "k", json!({})).await.problem(401, "bad_signature");
    }
    assert_eq!(here.api.node.commands(), before, "something moved");
    let without = here.api.second_node(|context| context.rails.upp_inbound_key = None);
    execute(&without, request(sign(&KEY, now, target, &bytes))).await.problem(401, "bad_signature");
    here.api.execute(request(sign(&KEY, now, target, &bytes))).await.is(201);
    // The simulator rejects an unsigned notification too.
    let forged = json!({"webhook_id": "P1", "order_number": "N1", "status": "reversed"});
    let response = here.tester.post(format!("{}/upp/v1/webhooks", here.url)).json(&forged).send().await.unwrap();
    assert_eq!((response.status().as_u16(), &here.simulator_state().await["refused"]), (401, &json!(1)));
}

#[tokio::test(start_paused = true)]
async fn invalid_upp_request_names_the_field() {
    let here = UppFixture::open().await;
    here.api.account(1, 100).await;
    let back = json!({"reversal_number": "V1", "reason": "r"});
    let give = json!({"refund_number": "R1", "amount_fen": 1});
    for (command, field, value, status, code) in [
        ("payment", "msisdn", json!("1"), 400, "invalid_msisdn"),
        ("payment", "account_kind", json!("gold"), 400, "invalid_choice"),
        ("payment", "amount_fen", json!(0), 400, "out_of_range"),
        ("payment", "amount_fen", json!("20.00"), 400, "wrong_type"),
        ("payment", "title", json!("\u{0}"), 400, "invalid_text"),
        ("payment", "payment_password", json!("12345"), 400, "invalid_password"),
        ("payment", "note", json!("x"), 400, "unknown_field"),
        ("reversal", "reversal_number", json!("a/b"), 400, "invalid_id"),
        ("reversal", "reason", json!("x".repeat(201)), 400, "invalid_text"),
        ("refund", "refund_number", json!(""), 400, "invalid_id"),
        ("refund", "amount_fen", json!(-1), 400, "out_of_range"),
    ] {
        let mut body = match command {
            "payment" => payment(1, "virtual", 2_000),
            "reversal" => back.clone(),
            _ => give.clone(),
        };
        body["msisdn"] = json!(local(1).to_string());
        body[field] = value.clone();
        let received = here.run("N1", command, body).await;
        assert_eq!(
            (received.status, &received.body["code"]),
            (status, &json!(code)),
            "{command} {field} {value}: {received:?}"
        );
        assert_eq!(received.body["field"], field, "{received:?}");
    }
    let long = "N".repeat(33);
    assert_eq!(here.pay(&long, 1, "virtual", 1).await.body["field"], "order_number");
    let received = here.about("N9", "confirmation", 1, json!({})).await;
    assert_eq!((received.status, &received.body["code"]), (404, &json!("upp_order_not_found")), "{received:?}");
    let stored = here.api.node.context.replica.read(|state| state.upp_orders().count());
    assert_eq!(stored, 0, "a file was stored");
    // A business refusal is stored under the order number.
    let poor = here.pay("N1", 1, "virtual", 10_001).await;
    assert_eq!((poor.status, &poor.body["code"]), (422, &json!("insufficient_funds")), "{poor:?}");
    let shown = here.about("N1", "query", 1, json!({})).await;
    assert_eq!(
        (&shown.body["status"], &shown.body["declined_because"]),
        (&json!("declined"), &json!("insufficient_funds")),
        "{shown:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn upp_request_for_another_province_is_forwarded_with_its_signature() {
    let here = UppFixture::open().await;
    let headers = vec![("content-type", "application/json"), ("location", "/v1/upp/payments/N1")];
    here.api.peers.replies(super::Reply::Responds(202, headers, "{\"status\":\"pending\"}".into()));
    let mut body = payment(1, "virtual", 2_000);
    body["msisdn"] = json!(visitor(1).to_string());
    let received = here.run("N1", "payment", body).await;
    assert_eq!((received.status, &received.body["status"]), (202, &json!("pending")), "{received:?}");
    let cases = [
        ("reversal", json!({"reversal_number": "V1", "reason": "r"})),
        ("refund", json!({"refund_number": "R1", "amount_fen": 1})),
        ("confirmation", json!({})),
        ("query", json!({})),
    ];
    for (command, mut body) in cases {
        body["msisdn"] = json!(visitor(1).to_string());
        assert_eq!(here.run("N1", command, body).await.status, 202, "{command}");
    }
    let calls = here.api.peers.calls();
    assert_eq!(calls.len(), 5);
    for (province, _, call) in calls {
        assert_eq!(province.code(), 51, "{}", call.path);
        let signature = call.headers.iter().find(|(name, _)| name == "mpss-signature").expect("it is forwarded");
        let now = here.api.node.context.env.clock.wall_ms();
        let target = mpss_secrets::shared_key_signature::with_request_id(&call.path, call.header("idempotency-key"));
        let valid =
            mpss_secrets::shared_key_signature::verify(&KEY, &signature.1, now, &call.method, &target, &call.body);
        assert_eq!(valid, Ok(()), "{}: home must be able to verify it", call.path);
    }
}

/// From now on the UPP holds the money of new virtual accounts. It is called over a socket, with signatures.
#[tokio::test(start_paused = true)]
async fn virtual_account_held_by_upp_is_opened_and_pays() {
    let mut here = UppFixture::open().await;
    // An account that was opened earlier stays here.
    let old = here.api.account(2, 50).await;
    let mut settings = (*here.api.node.context.settings).clone();
    settings.upp.virtual_accounts = "upp".into();
    let router = here.api.second_node(|context| context.settings = Arc::new(settings));
    let before = std::mem::replace(&mut here.api.router, router);
    let open =
        |last: u64| json!({"msisdn": local(last).to_string(), "kind": "virtual", "payment_password": TEST_PASSWORD});
    here.api.post("/v1/accounts", "o-1", open(1)).await.problem(422, "account_not_found");
    here.upp.accounts.book.lock().set_account(local(1), VirtualAccount { balance_fen: 5_000, reserved_fen: 0 });
    let opened = here.api.post("/v1/accounts", "o-2", open(1)).await.is(201);
    let body = opened.json();
    assert_eq!((&body["kind"], body.get("balance")), (&json!("virtual"), None), "{body}");
    assert_eq!(here.api.post("/v1/accounts", "o-2", open(1)).await.is(201).bytes, opened.bytes);
    let id = body["account_id"].as_str().unwrap().to_owned();
    let shown = here.api.get(&format!("/v1/accounts/{id}")).await.is(200).json();
    assert_eq!((&shown["balance"], shown.get("held")), (&json!("50.00"), None), "{shown}");
    assert_eq!(here.balance(&old).await, "50.00");
    here.upp
        .accounts
        .faults
        .set_profile(FaultProfile { next: vec![ScriptedFault::ResponseLost], ..FaultProfile::default() });
    let product = here.api.product(Scope::Local).await;
    // A purchase is reserved at the UPP, whose first response is lost, and captured on delivery.
    let order = here.api.post("/v1/orders", "b-1", purchase(1, &product)).await.is(201).json();
    let path = format!("/v1/orders/{}", order["order_id"].as_str().unwrap());
    let done = here.api.execute(TestRequest::get(path).header("prefer", "wait=20")).await.is(200).json();
    assert_eq!((&done["status"], &done["calls"][0]["rail"]), (&json!("delivered"), &json!("upp")), "{done}");
    let settled = |state: &mpss_domain::State| state.calls().all(|call| call.phase.is_final()).then_some(());
    here.api.node.until("the capture", settled).await;
    assert_eq!(
        here.upp.accounts.book.lock().account(local(1)),
        Some(VirtualAccount { balance_fen: 4_900, reserved_fen: 0 })
    );
    here.api.router = before;
}

#[tokio::test(start_paused = true)]
async fn migrated_wallets_are_topped_up_and_transfer_at_the_upp() {
    let here = UppFixture::open().await;
    let (alice, bob) = (here.api.account(1, 50).await, here.api.account(2, 20).await);
    let (path, proof) = (format!("/v1/accounts/{alice}/migration"), json!({"payment_password": TEST_PASSWORD}));
    let batch = json!({"account_ids": [bob]});
    here.api.post(&path, "m-1", proof.clone()).await.problem(422, "account_not_found");
    here.api.post("/v1/wallet-migrations", "m-2", batch.clone()).await.problem(422, "account_not_found");
    for last in [1, 2] {
        here.upp.accounts.book.lock().set_account(local(last), VirtualAccount::default());
    }
    let at_upp = |last| here.upp.accounts.book.lock().account(local(last)).unwrap().balance_fen;
    here.api.post(&path, "m-3", proof).await.is(200);
    here.api.post("/v1/wallet-migrations", "m-4", batch).await.is(200);
    let top_up = json!({"method": "cash", "amount": "1.00"});
    here.api.post(&format!("/v1/accounts/{alice}/top-ups"), "t-1", top_up).await.is(201);
    eventually("the sweeps", || (at_upp(1), at_upp(2)) == (5_100, 2_000)).await;

    let transfer = json!({
        "payer_msisdn": local(1).to_string(), "payee_msisdn": local(2).to_string(), "amount": "11.00",
        "payment_password": TEST_PASSWORD,
    });
    here.api.post("/v1/transfers", "t-2", transfer).await.is(201);
    eventually("the transfer", || (at_upp(1), at_upp(2)) == (4_000, 3_100)).await;
    assert_eq!(here.balance(&alice).await, "40.00");
    let subscriber = here.api.get(&format!("/v1/subscribers/{}", local(2))).await.is(200).json();
    assert_eq!(subscriber["accounts"][0]["balance"], "31.00");
}

#[tokio::test(start_paused = true)]
async fn order_from_before_porting_out_stays_at_home_province() {
    let here = UppFixture::open().await;
    let alice = here.api.account(1, 100).await;
    let paid = here.pay("N1", 1, "virtual", 2_000).await;
    assert_eq!(paid.status, 201, "{paid:?}");
    let port = command::RecordLineEvent {
        msisdn: local(1),
        sequence: 1,
        event: command::LineEvent::Ported(Operator::ChinaMobile),
    };
    assert_eq!(here.api.node.propose(Command::RecordLineEvent(port)).await.outcome, mpss_domain::Outcome::Done);
    // A retry of the earlier order gets its result; a new order is refused.
    let again = here.pay("N1", 1, "virtual", 2_000).await;
    assert_eq!((again.status, &again.body["payment_id"]), (201, &paid.body["payment_id"]), "{again:?}");
    let new = here.pay("N2", 1, "virtual", 2_000).await;
    assert_eq!((new.status, &new.body["code"]), (422, &json!("foreign_operator")), "{new:?}");
    let back = here.about("N1", "reversal", 1, json!({"reversal_number": "V1", "reason": "r"})).await;
    let left = here.api.node.context.replica.read(|state| state.account(alice.parse().unwrap()).unwrap().available);
    assert_eq!((back.status, left), (200, Money::yuan(100)), "{back:?}");
    // For another home province the request is forwarded.
    here.api.peers.replies(Reply::Responds(201, vec![], json!({"order_id": "O1"}).to_string()));
    let mut body = payment(1, "virtual", 2_000);
    body["msisdn"] = json!(visitor(1).to_string());
    assert_eq!(here.run("N3", "payment", body).await.status, 201);
    assert_eq!(here.api.peers.calls().pop().unwrap().0.code(), 51);
}

#[tokio::test(start_paused = true)]
async fn evicted_upp_order_is_found_by_its_number() {
    let here = UppFixture::open().await;
    let alice = here.api.account(1, 100).await;
    let paid = here.pay("N1", 1, "virtual", 2_000).await;
    here.api.node.evict_all().await;
    let shown = here.about("N1", "query", 1, json!({})).await;
    let again = here.pay("N1", 1, "virtual", 2_000).await;
    assert_eq!([&shown.body["payment_id"], &again.body["payment_id"]], [&paid.body["payment_id"]; 2], "{shown:?}");
    assert_eq!(here.balance(&alice).await, "80.00");
}
