//! Idempotency: a repeated key gets the identical response, or a refusal if the request differs.

use super::*;

/// Sends a request twice with the same key, and once more with a different body.
async fn twice(api: &TestApi, status: u16, make: impl Fn() -> TestRequest, other: Option<Value>) -> Value {
    let first = api.execute(make()).await.is(status);
    assert_eq!(first.header("idempotent-replayed"), None);
    let again = api.execute(make()).await.is(status);
    assert_eq!(again.bytes, first.bytes, "the replayed response is identical");
    assert_eq!(again.header("idempotent-replayed"), Some("true"));
    for name in ["mpss-log-index", "location", "content-type"] {
        assert_eq!(again.header(name), first.header(name), "{name}");
    }
    if let Some(other) = other {
        let refused = api.execute(make().body(serde_json::to_vec(&other).unwrap())).await;
        refused.problem(422, "duplicate_request");
    }
    first.json()
}

#[tokio::test(start_paused = true)]
async fn every_change_is_replayed_later() {
    let api = TestApi::open().await;
    let msisdn = local(1).to_string();
    let open = json!({"msisdn": msisdn, "kind": "virtual", "payment_password": TEST_PASSWORD});
    let make_open = || TestRequest::post("/v1/accounts", "open", &open);
    let other = json!({"msisdn": msisdn, "kind": "virtual", "payment_password": TEST_PASSWORD, "daily_limit": "5.00"});
    let account = twice(&api, 201, make_open, Some(other)).await;
    let account = account["account_id"].as_str().unwrap().to_owned();
    let opened = api.execute(make_open()).await;

    let top_up = json!({"method": "cash", "amount": "50.00"});
    let path = format!("/v1/accounts/{account}/top-ups");
    let other = json!({"method": "cash", "amount": "50.01"});
    twice(&api, 201, || TestRequest::post(path.clone(), "top-up", &top_up), Some(other)).await;

    let product = api.product(Scope::Local).await;
    let buy = purchase(1, &product);
    let make_buy = || TestRequest::post("/v1/orders", "buy", &buy);
    let mut other = buy.clone();
    other["quantity"] = json!(2);
    let order = twice(&api, 201, make_buy, Some(other)).await;
    let order = order["order_id"].as_str().unwrap().to_owned();
    let bought = api.execute(make_buy()).await;

    let delivery = json!({"result": "accepted"});
    let path = format!("/v1/orders/{order}/delivery");
    twice(&api, 200, || TestRequest::post(path.clone(), "deliver", &delivery), Some(json!({"result": "refused"})))
        .await;
    let path = format!("/v1/orders/{order}/refunds");
    let refund = json!({"amount": "0.40", "reason": "broken"});
    let make_refund = || TestRequest::post(path.clone(), "refund", &refund);
    twice(&api, 201, make_refund, Some(json!({"amount": "0.41", "reason": "broken"}))).await;
    let refunded = api.execute(make_refund()).await;
    let rest = json!({"amount": "0.60", "reason": "all of it"});
    twice(&api, 201, || TestRequest::post(path.clone(), "rest", &rest), None).await;

    let reversed = api.post("/v1/orders", "second", purchase(1, &product)).await.is(201).json();
    let path = format!("/v1/orders/{}/reversal", reversed["order_id"].as_str().unwrap());
    twice(
        &api,
        200,
        || TestRequest::post(path.clone(), "reverse", &json!({"reason": "no"})),
        Some(json!({"reason": "yes"})),
    )
    .await;

    api.account(2, 0).await;
    let send = json!({
        "payer_msisdn": msisdn, "payee_msisdn": local(2).to_string(), "amount": "4.00", "payment_password": TEST_PASSWORD,
    });
    twice(&api, 201, || TestRequest::post("/v1/transfers", "send", &send), None).await;

    for (step, body) in [
        ("freeze", json!({"payment_password": TEST_PASSWORD})),
        ("unfreeze", json!({"payment_password": TEST_PASSWORD})),
    ] {
        twice(&api, 200, || TestRequest::post(format!("/v1/accounts/{account}/{step}"), step, &body), None).await;
    }
    let change = json!({"payment_password": TEST_PASSWORD, "daily_limit": "2000.00"});
    twice(&api, 200, || TestRequest::change("PATCH", format!("/v1/accounts/{account}"), "change", &change), None).await;

    // The state has changed since, but the first responses are replayed.
    for (make, response) in [(make_open(), opened), (make_buy(), bought), (make_refund(), refunded)] {
        assert_eq!(api.execute(make).await.bytes, response.bytes);
    }
    let close = json!({"payment_password": TEST_PASSWORD, "pay_out": true});
    twice(&api, 200, || TestRequest::post(format!("/v1/accounts/{account}/close"), "close", &close), None).await;
}

#[tokio::test(start_paused = true)]
async fn callers_with_the_same_key_do_not_affect_each_other() {
    let api = TestApi::open().await;
    let terms = json!({"daily_limit": "100.00", "days": 1});
    let create = TestRequest::change("PUT", "/v1/channels/kiosk", "create", &terms).token("dev-operator");
    let created = api.execute(create).await.is(202).json();
    let decision = format!("/v1/approvals/{}/decision", created["approval_id"].as_str().unwrap());
    api.post_as("dev-security", &decision, "approve", json!({"approved": true})).await.is(200);
    let other_agent = created["secret"].as_str().unwrap();

    let account = api.account(1, 0).await;
    let product = api.product(Scope::Local).await;
    let buy = |last| TestRequest::post("/v1/orders", "1004", &purchase(last, &product));
    api.execute(buy(1)).await.problem(422, "insufficient_funds");
    api.account(2, 10).await;
    let cash = json!({"method": "cash", "amount": "50.00"});
    let top_up = TestRequest::post(format!("/v1/accounts/{account}/top-ups"), "1004", &cash);
    let forwarded = |name: &str| buy(1).header("mpss-forwarded", "44").header("mpss-forwarded-channel", name);
    for request in
        [top_up.clone().token("dev-agent"), top_up.token(other_agent), buy(2), forwarded("a"), forwarded("b")]
    {
        twice(&api, 201, || request.clone(), None).await;
    }
    api.execute(buy(1).header("mpss-forwarded-channel", "a")).await.problem(400, "invalid_value");

    let funded = api.account(3, 10).await;
    let path = format!("/v1/accounts/{funded}/close");
    let close = json!({"payment_password": TEST_PASSWORD, "pay_out": true});
    api.post_as("dev-agent", &path, "close", close.clone()).await.is(200);
    api.post_as(other_agent, &path, "close", close).await.is(422);
}

#[tokio::test(start_paused = true)]
async fn product_and_policy_changes_are_replayed() {
    let api = TestApi::open().await;
    let admit = json!({"name": "sp", "webhook_url": "http://127.0.0.1:9/"});
    let sp = twice(
        &api,
        201,
        || TestRequest::post("/v1/sps", "admit", &admit),
        Some(json!({"name": "SP", "webhook_url": "http://127.0.0.1:9/"})),
    )
    .await;
    let sp = sp["sp_id"].as_str().unwrap().to_owned();
    let upload = json!({"sp_id": sp, "title": "t", "application": "ticketing", "scope": "local", "price": "1.00"});
    let make_upload = || TestRequest::post("/v1/products", "upload", &upload);
    let product = twice(&api, 201, make_upload, None).await["product_id"].as_str().unwrap().to_owned();
    let uploaded = api.execute(make_upload()).await;
    let review = json!({"decision": "approve"});
    let path = |step: &str| format!("/v1/products/{product}/{step}");
    twice(&api, 200, || TestRequest::post(path("review"), "review", &review), None).await;
    twice(&api, 200, || TestRequest::post(path("publish"), "publish", &json!({})), None).await;
    twice(&api, 200, || TestRequest::post(path("withdraw"), "withdraw", &json!({})), None).await;
    twice(&api, 200, || TestRequest::change("PUT", format!("/v1/products/{product}"), "put", &upload), None).await;
    assert_eq!(api.execute(make_upload()).await.bytes, uploaded.bytes);
    twice(&api, 200, || TestRequest::post(format!("/v1/sps/{sp}/suspend"), "suspend", &json!({})), None).await;
    let mut policy = api.get("/v1/policy").await.json();
    policy["version"] = json!(9);
    twice(&api, 200, || TestRequest::change("PUT", "/v1/policy", "policy", &policy), None).await;
}

#[tokio::test(start_paused = true)]
async fn white_space_and_field_order_do_not_change_the_request() {
    let api = TestApi::open().await;
    let account = api.account(1, 0).await;
    let path = format!("/v1/accounts/{account}/top-ups");
    let request = |body: &'static str| TestRequest::post(path.clone(), "k", &Value::Null).body(body);
    let first = api.execute(request(r#"{"method":"cash","amount":"1.00"}"#)).await.is(201);
    let again = api.execute(request(" {\n\"amount\" : \"\\u0031.00\",\t\"method\":\"cash\"} ")).await.is(201);
    assert_eq!((again.bytes, again.headers.contains_key("idempotent-replayed")), (first.bytes, true));
}

#[tokio::test(start_paused = true)]
async fn replay_needs_the_same_password_and_counts_in_the_lockout() {
    let api = TestApi::open().await;
    let account = api.account(1, 0).await;
    let freeze = |digits: &str| {
        TestRequest::post(format!("/v1/accounts/{account}/freeze"), "f", &json!({"payment_password": digits}))
    };
    api.execute(freeze("444445")).await.problem(422, "wrong_password");
    let first = api.execute(freeze(TEST_PASSWORD)).await.is(200);
    for _ in 0..4 {
        assert_eq!(api.execute(freeze(TEST_PASSWORD)).await.is(200).bytes, first.bytes);
        api.execute(freeze("555555")).await.problem(422, "duplicate_request");
    }
    api.execute(freeze(TEST_PASSWORD)).await.problem(504, "outcome_unknown");
    let during_lock = |digits: &str| freeze(digits).header("idempotency-key", "g");
    let locked = api.execute(during_lock(TEST_PASSWORD)).await;
    locked.problem(422, "password_locked");
    assert_eq!(api.execute(during_lock("555555")).await.bytes, locked.bytes);

    api.node.advance_time(86_400_000).await;
    assert_eq!(api.execute(freeze(TEST_PASSWORD)).await.is(200).bytes, first.bytes);
    // The fifth mismatch withholds this response for good.
    api.execute(freeze("555555")).await.problem(422, "duplicate_request");
    api.execute(freeze(TEST_PASSWORD)).await.problem(422, "duplicate_request");
}

#[tokio::test(start_paused = true)]
async fn refusal_is_replayed() {
    let api = TestApi::open().await;
    api.account(1, 0).await;
    let product = api.product(Scope::Local).await;
    let buy = || TestRequest::post("/v1/orders", "buy", &purchase(1, &product));
    let first = api.execute(buy()).await;
    first.problem(422, "insufficient_funds");
    api.post("/v1/accounts", "x", json!({})).await.is(400);
    api.node
        .home
        .top_up_cash(api.node.request(), api.node.open(local(2), Money::ZERO).await, Money::yuan(1))
        .await
        .unwrap();
    let again = api.execute(buy()).await;
    assert_eq!(again.bytes, first.bytes);
    assert_eq!(again.header("idempotent-replayed"), Some("true"));
}

#[tokio::test(start_paused = true)]
async fn same_key_on_another_resource_is_another_request() {
    let api = TestApi::open().await;
    let account = api.account(1, 0).await;
    let body = json!({"payment_password": TEST_PASSWORD});
    api.post(&format!("/v1/accounts/{account}/freeze"), "same", body.clone()).await.is(200);
    api.post(&format!("/v1/accounts/{account}/unfreeze"), "same", body).await.problem(422, "duplicate_request");
}

#[tokio::test(start_paused = true)]
async fn pushed_top_up_is_credited_once_with_any_key() {
    const KEY: [u8; 32] = [9; 32];
    let mut node = TestNode::start().await;
    node.context.rails.bank_inbound_key = Some(KEY.as_slice().into());
    let api = TestApi::with_node(node, |_| {});
    api.account(1, 0).await;
    let now = api.node.context.env.clock.wall_ms();
    let push = |key: &str, body: &Value| TestRequest::post("/v1/bank/top-ups", key, body).signed(&KEY, now);
    let mut body = json!({"msisdn": local(1).to_string(), "amount": "100.00"});
    api.execute(push("a", &body)).await.problem(400, "missing_field");
    body["bank_reference"] = json!("R1");
    let first = api.execute(push("a", &body)).await.is(201);
    api.execute(push("a", &body).header("idempotency-key", "b")).await.problem(401, "bad_signature");
    assert_eq!(api.execute(push("b", &body)).await.is(201).bytes, first.bytes);
    body["amount"] = json!("1.00");
    api.execute(push("c", &body)).await.problem(422, "duplicate_request");
}
