//! Replacement of a binding's card through the bank API.

use super::*;

const KEY: [u8; 32] = [9; 32];

impl TestApi {
    /// Starts a province with a bank key.
    async fn of_bank() -> Self {
        Self::of_bank_with(TestNode::start().await)
    }

    fn of_bank_with(mut node: TestNode) -> Self {
        node.context.rails.bank_inbound_key = Some(KEY.as_slice().into());
        Self::with_node(node, |_| {})
    }

    /// Signs a request as the bank.
    fn signed(&self, request: TestRequest) -> TestRequest {
        let at = self.node.context.env.clock.wall_ms();
        request.signed(&KEY, at)
    }

    async fn bank(&self, method: &'static str, path: &str, key: &str, body: Value) -> TestResponse {
        self.execute(self.signed(TestRequest::change(method, path, key, &body))).await
    }
}

fn bound_card(last_four: &str, mode: &str) -> Value {
    json!({
        "bank": "01020000", "card_token": format!("620000000000000{last_four}"), "card_last_four": last_four,
        "mode": mode,
    })
}

fn bind(last: u64, last_four: &str) -> Value {
    let mut body = bound_card(last_four, "pre_freeze");
    body["msisdn"] = json!(local(last).to_string());
    body["holder_checked"] = json!(true);
    body
}

#[tokio::test(start_paused = true)]
async fn bank_replaces_pending_and_bound_card() {
    let api = TestApi::of_bank().await;
    let bound = api.bank("POST", "/v1/bank/bindings", "bind", bind(1, "1234")).await.is(201).json();
    let binding = bound["binding_id"].as_str().unwrap().to_owned();
    let path = format!("/v1/bank/bindings/{binding}/card");
    let shown = format!("/v1/bank/bindings/{binding}");
    let code = |api: &TestApi| api.node.context.replica.read(|state| state.waiting_binding(local(1)).unwrap().code);

    let first = code(&api);
    let changed = api.bank("PUT", &path, "c1", bound_card("5678", "pre_freeze")).await.is(200);
    let mut body = changed.json();
    assert!(body["log_index"].take().is_number());
    assert_eq!(body, json!({"binding_id": binding, "card_last_four": "5678", "mode": "pre_freeze", "log_index": null}));
    let again = api.bank("PUT", &path, "c1", bound_card("5678", "pre_freeze")).await.is(200);
    assert_eq!(again.bytes, changed.bytes);
    api.bank("PUT", &path, "c1", bound_card("9999", "pre_freeze")).await.problem(422, "duplicate_request");
    let show = api.execute(api.signed(TestRequest::get(&*shown))).await.is(200).json();
    assert_eq!((&show["status"], &show["card_last_four"]), (&json!("waiting"), &json!("5678")));

    let confirm = |code: u32| json!({"msisdn": local(1).to_string(), "code": format!("{code:06}"), "payment_password": TEST_PASSWORD});
    let second = code(&api);
    if first != second {
        api.post("/v1/bindings/confirm", "old", confirm(first)).await.problem(422, "wrong_code");
    }
    let account = api.post("/v1/bindings/confirm", "confirm", confirm(second)).await.is(201).json();
    assert_eq!(account["kind"], "bank");
    api.bank("PUT", &path, "c2", bound_card("7777", "real_time")).await.is(200);
    let show = api.execute(api.signed(TestRequest::get(&*shown))).await.is(200).json();
    assert_eq!((&show["status"], &show["card_last_four"]), (&json!("active"), &json!("7777")));
    assert_eq!(api.bank("PUT", &path, "c1", bound_card("5678", "pre_freeze")).await.is(200).bytes, changed.bytes);

    api.execute(api.signed(TestRequest::post(format!("{shown}/revoke"), "end", &json!({})).body(Vec::new())))
        .await
        .is(200);
    api.bank("PUT", &path, "c3", bound_card("5678", "real_time")).await.problem(422, "binding_not_active");
}

#[tokio::test(start_paused = true)]
async fn bank_unfreezes_binding_that_it_froze() {
    let api = TestApi::of_bank().await;
    let bound = api.bank("POST", "/v1/bank/bindings", "bind", bind(1, "1234")).await.is(201).json();
    let binding = format!("/v1/bank/bindings/{}", bound["binding_id"].as_str().unwrap());
    let code = api.node.context.replica.read(|state| state.waiting_binding(local(1)).unwrap().code);
    let confirm =
        json!({"msisdn": local(1).to_string(), "code": format!("{code:06}"), "payment_password": TEST_PASSWORD});
    let account = api.post("/v1/bindings/confirm", "confirm", confirm).await.is(201).json();
    let account = format!("/v1/accounts/{}", account["account_id"].as_str().unwrap());
    let password = json!({"payment_password": TEST_PASSWORD});
    let unfreeze =
        |key: &str| api.signed(TestRequest::post(format!("{binding}/unfreeze"), key, &json!({})).body(Vec::new()));

    api.bank("POST", &format!("{binding}/freeze"), "f1", json!({})).await.is(200);
    api.post(&format!("{account}/unfreeze"), "u1", password.clone()).await.problem(422, "frozen_by_back_office");
    assert_eq!(api.execute(unfreeze("u2")).await.is(200).json()["status"], "active");
    api.post(&format!("{account}/freeze"), "f2", password.clone()).await.is(200);
    api.execute(unfreeze("u3")).await.problem(422, "account_not_frozen");
    api.post(&format!("{account}/unfreeze"), "u4", password).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn bank_and_upp_each_have_their_own_daily_changes() {
    const UPP_KEY: [u8; 32] = [7; 32];
    let mut node = TestNode::start_with(|settings| settings.http.partner_changes_max = 2).await;
    node.context.rails.upp_inbound_key = Some(UPP_KEY.as_slice().into());
    let api = TestApi::of_bank_with(node);
    for (path, key) in [("/v1/bank/bindings", KEY), ("/v1/upp/payments", UPP_KEY)] {
        for status in [400, 400, 429] {
            let now = api.node.context.env.clock.wall_ms();
            api.execute(TestRequest::post(path, "junk", &json!({})).signed(&key, now)).await.is(status);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn card_change_needs_bank_signature_and_all_fields() {
    let api = TestApi::of_bank().await;
    let unknown_path = "/v1/bank/bindings/B20260101120000000-44-00001/card";
    let valid = bound_card("5678", "real_time");
    api.bank("PUT", unknown_path, "no", valid.clone()).await.problem(404, "binding_not_found");
    let unsigned = TestRequest::change("PUT", unknown_path, "u", &valid);
    let forged = api.signed(unsigned.clone()).body(serde_json::to_vec(&bound_card("5679", "real_time")).unwrap());
    for request in [unsigned, forged] {
        api.execute(request).await.problem(401, "bad_signature");
    }
    for (field, value, code) in [
        ("bank", json!("0102"), "invalid_text"),
        ("card_token", json!("62000000"), "invalid_text"),
        ("card_last_four", json!("56789"), "invalid_text"),
        ("mode", json!("credit"), "invalid_choice"),
    ] {
        let mut body = valid.clone();
        body[field] = value;
        assert_eq!(api.bank("PUT", unknown_path, "bad", body).await.problem(400, code).as_deref(), Some(field));
    }
    let peers = "/v1/bank/bindings/B20260101120000000-51-00001/card";
    api.bank("PUT", peers, "there", valid).await.is(404);
    let calls = api.peers.calls();
    let (province, _, call) = calls.last().unwrap();
    assert_eq!((province.code(), call.path.as_str()), (51, peers));
    assert!(call.headers.iter().any(|(name, _)| name == "mpss-signature"), "it is forwarded with its signature");
}
