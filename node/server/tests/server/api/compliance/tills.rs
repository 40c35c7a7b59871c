//! Tills, printed signs and password-free codes, through the public API.

use mpss_core::staff::built_in::add_sp_user;
use mpss_secrets::code_digits::CodeDigits;
use mpss_test_province::{sichuan, visitor};

use crate::api::*;

/// A till or sign of an SP that sells a product for at most one yuan.
pub(in crate::api) struct Till {
    sp: String,
    id: String,
    /// Empty unless it is a device.
    pub(in crate::api) token: String,
}

impl Till {
    /// Registers a terminal of a new SP, and makes the built-in SP user a user of that SP.
    pub(in crate::api) async fn register(api: &TestApi, kind: &str, scope: Scope) -> Self {
        let product = api.node.open_amount_product(scope).await;
        let sp = api.node.context.replica.read(|state| state.product(product).unwrap().terms().sp);
        add_sp_user(&api.node.context, sp).await.unwrap();
        let (path, key) = (format!("/v1/sps/{sp}/terminals"), sp.to_string());
        let terms = json!({"name": "front", "kind": kind, "product_id": product.to_string()});
        let first = api.post_as("dev-sp", &path, &key, terms.clone()).await.is(201).json();
        let again = api.post_as("dev-sp", &path, &key, terms).await.is(201).json();
        assert_eq!((&again["terminal_id"], &again["secret"]), (&first["terminal_id"], &Value::Null));
        let text = |name: &str| first[name].as_str().unwrap_or_default().to_owned();
        Self { sp: key, id: text("terminal_id"), token: text("secret") }
    }

    /// Registers another device of the same SP.
    pub(in crate::api) async fn neighbour(&self, api: &TestApi, name: &str) -> Self {
        let product =
            api.node.context.replica.read(|state| state.terminal(self.id.parse().unwrap()).unwrap().product_for(false));
        let terms = json!({"name": name, "kind": "device", "product_id": product.to_string()});
        let added = api.post_as("dev-sp", &format!("/v1/sps/{}/terminals", self.sp), name, terms).await.is(201).json();
        let text = |name: &str| added[name].as_str().unwrap().to_owned();
        Self { sp: self.sp.clone(), id: text("terminal_id"), token: text("secret") }
    }

    pub(in crate::api) fn path(&self, rest: &str) -> String {
        format!("/v1/terminals/{}{rest}", self.id)
    }

    /// Sells for 0.60 yuan, with the reference as the idempotency key.
    pub(in crate::api) async fn sell(&self, api: &TestApi, token: &str, reference: &str, code: &str) -> TestResponse {
        let sale = json!({"reference": reference, "payment_code": code, "amount": "0.60"});
        api.post_as(token, &self.path("/sales"), reference, sale).await
    }

    async fn reverse(&self, api: &TestApi, token: &str, reference: &str) -> TestResponse {
        let path = self.path(&format!("/sales/{reference}/reversal"));
        api.post_as(token, &path, &format!("reverse-{reference}"), json!({})).await
    }

    async fn get(&self, api: &TestApi, token: &str, rest: &str) -> TestResponse {
        api.execute(TestRequest::get(self.path(rest)).token(token)).await
    }
}

pub(super) async fn new_code(api: &TestApi, account: &str, key: &str) -> String {
    let body = json!({"payment_password": TEST_PASSWORD, "amount": "20.00"});
    let issued = api.post(&format!("/v1/accounts/{account}/payment-codes"), key, body).await.is(201).json();
    issued["payment_code"].as_str().unwrap().to_owned()
}

fn available(api: &TestApi, account: &str) -> String {
    api.node.context.replica.read(|state| state.account(account.parse().unwrap()).unwrap().available.to_string())
}

#[tokio::test(start_paused = true)]
async fn till_sells_and_reverses_by_its_reference_even_before_the_sale_arrives() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    let till = Till::register(&api, "device", Scope::Local).await;
    let code = new_code(&api, &account, "first").await;
    let sold = till.sell(&api, &till.token, "r1", &code).await.is(201);
    let sale = sold.json();
    assert_eq!((&sale["status"], &sale["msisdn_masked"]), (&json!("paid"), &json!(local(1).masked())));
    assert_eq!(till.sell(&api, &till.token, "r1", &code).await.is(201).bytes, sold.bytes);
    assert_eq!(till.get(&api, &till.token, "/sales/r1").await.is(200).json(), sale);
    let order = api.get(&format!("/v1/orders/{}", sale["order_id"].as_str().unwrap())).await.is(200).json();
    assert_eq!((&order["terminal_id"], &order["status"]), (&json!(till.id), &json!("delivered")));
    assert_eq!(available(&api, &account), "9.40");
    assert_eq!(till.reverse(&api, &till.token, "r1").await.is(200).json()["status"], "reversed");
    till.sell(&api, &till.token, "r1", &code).await.problem(422, "sale_reversed");

    let code = new_code(&api, &account, "second").await;
    till.get(&api, &till.token, "/sales/r2").await.problem(404, "order_not_found");
    let cancelled = till.reverse(&api, &till.token, "r2").await.is(200).json();
    assert_eq!((&cancelled["status"], &cancelled["order_id"]), (&json!("cancelled"), &Value::Null));
    till.sell(&api, &till.token, "r2", &code).await.problem(422, "sale_reversed");
    assert_eq!(available(&api, &account), "10.00");
    let bytes = disk_contents(api).await;
    assert!(!bytes.windows(till.token.len()).any(|window| window == till.token.as_bytes()), "the token is on disk");
}

#[tokio::test(start_paused = true)]
async fn evicted_sale_is_found_and_reversed_only_by_its_own_till() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    let till = Till::register(&api, "device", Scope::Local).await;
    let neighbour = till.neighbour(&api, "back").await;
    let sale = till.sell(&api, &till.token, "r1", &new_code(&api, &account, "first").await).await.is(201).json();
    api.node.evict_all().await;
    assert_eq!(till.get(&api, &till.token, "/sales/r1").await.is(200).json(), sale);
    neighbour.get(&api, &neighbour.token, "/sales/r1").await.problem(404, "order_not_found");
    let refused = neighbour.sell(&api, &neighbour.token, "r1", &new_code(&api, &account, "second").await).await;
    refused.problem(422, "reference_used");
    assert_eq!(refused.json()["order_id"], Value::Null);
    assert_eq!(neighbour.reverse(&api, &neighbour.token, "r1").await.is(200).json()["status"], "cancelled");
    assert_eq!(available(&api, &account), "9.40");
    api.node.evict_all().await;
    assert_eq!(till.reverse(&api, &till.token, "r1").await.is(200).json()["status"], "reversed");
    assert_eq!(available(&api, &account), "10.00");
}

#[tokio::test(start_paused = true)]
async fn token_of_a_till_reaches_only_its_own_sales_and_ends_with_a_block() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    let other = Till::register(&api, "device", Scope::Local).await;
    let till = Till::register(&api, "device", Scope::Local).await;
    let code = new_code(&api, &account, "code").await;
    for token in [till.token.as_str(), "dev-sp"] {
        other.sell(&api, token, "r1", &code).await.problem(404, "terminal_not_found");
        other.reverse(&api, token, "r1").await.problem(404, "terminal_not_found");
        other.get(&api, token, "/sales").await.problem(404, "terminal_not_found");
    }
    api.post_as("dev-sp", &other.path("/block"), "block", json!({})).await.problem(404, "terminal_not_found");
    for path in ["/v1/orders", "/v1/accounts"] {
        api.post_as(&till.token, path, "elsewhere", json!({})).await.problem(403, "not_permitted");
    }
    till.sell(&api, "dev-channel", "r1", &code).await.problem(403, "not_permitted");
    api.post_as(&till.token, &till.path("/block"), "own", json!({})).await.problem(401, "credential_invalid");

    let blocked = api.post_as("dev-sp", &till.path("/block"), "block-own", json!({})).await.is(200).json();
    assert!(blocked["blocked_at"].is_string(), "{blocked}");
    till.sell(&api, &till.token, "r1", &code).await.problem(401, "credential_invalid");
    till.sell(&api, "dev-sp", "r1", &code).await.problem(422, "terminal_blocked");
    other.sell(&api, &other.token, "r1", &code).await.is(201);
}

#[tokio::test(start_paused = true)]
async fn user_of_an_sp_sells_lists_and_refunds_at_the_portals_till() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    let till = Till::register(&api, "portal", Scope::Local).await;
    assert_eq!(till.token, "");
    let listed = api.execute(TestRequest::get(format!("/v1/sps/{}/terminals", till.sp)).token("dev-sp")).await;
    assert_eq!(listed.is(200).json()["terminals"][0]["terminal_id"], json!(till.id));
    for reference in ["r1", "r2"] {
        let code = new_code(&api, &account, reference).await;
        till.sell(&api, "dev-sp", reference, &code).await.is(201);
    }
    let first = till.get(&api, "dev-sp", "/sales?limit=1").await.is(200).json();
    let newest = first["next_cursor"].as_str().unwrap();
    assert_eq!((&first["sales"][0]["reference"], &first["sales"][0]["order_id"]), (&json!("r2"), &json!(newest)));
    let last = till.get(&api, "dev-sp", &format!("/sales?limit=1&cursor={newest}")).await.is(200).json();
    assert_eq!((&last["sales"][0]["reference"], &last["next_cursor"]), (&json!("r1"), &Value::Null));
    let refund = json!({"amount": "0.10", "reason": "a bruised apple"});
    api.post_as("dev-sp", &format!("/v1/orders/{newest}/refunds"), "refund", refund).await.is(201);
    assert_eq!(till.get(&api, "dev-sp", "/sales/r2").await.is(200).json()["refunded"], "0.10");
    assert_eq!(available(&api, &account), "8.90");
}

#[tokio::test(start_paused = true)]
async fn sale_without_a_payment_result_is_answered_as_reversed() {
    let api = TestApi::open().await;
    let till = Till::register(&api, "device", Scope::Roaming).await;
    // The home province names the code's owner, also in response to the payment, which leaves its result unknown.
    let account_id = "A20260101120000000-51-00001".to_owned();
    let owner = wire::CodeOwnerMessage { msisdn: visitor(1).to_string(), account_id };
    let body = wire::encode(&PeerResponse { result: PeerResult::CodeOf(owner), log_index: 1 });
    api.peers.replies(Reply::Responds(200, Vec::new(), String::from_utf8(body.to_vec()).unwrap()));
    let code = CodeDigits::draw(sichuan(), &*api.node.context.env.random);
    let started = api.node.context.env.clock.monotonic();
    till.sell(&api, &till.token, "r1", code.reveal()).await.problem(422, "sale_reversed");
    assert!(api.node.context.env.clock.monotonic() - started <= Duration::from_secs(3));
    let sale = till.get(&api, &till.token, "/sales/r1").await.is(200).json();
    assert!(sale["status"] == "reversed" && sale["order_id"].is_string(), "{sale}");
    till.sell(&api, &till.token, "r1", code.reveal()).await.problem(422, "sale_reversed");
}

#[tokio::test(start_paused = true)]
async fn password_free_code_needs_the_owners_recent_sign_in_and_the_switch() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    api.account(2, 10).await;
    let till = Till::register(&api, "device", Scope::Local).await;
    let (codes, own) = (format!("/v1/accounts/{account}/password-free-codes"), format!("/v1/subscribers/{}", local(1)));
    api.post(&codes, "early", json!({})).await.problem(422, "password_needed");
    let session = json!({"msisdn": local(1).to_string(), "payment_password": TEST_PASSWORD});
    let first = api.post("/v1/sessions", "sign-in", session.clone()).await.is(200).json();
    let in_first = |request: TestRequest| request.header("mpss-session", first["token"].as_str().unwrap().to_owned());
    let issue = |key: &str| in_first(TestRequest::post(&codes, key, &json!({})));
    let by_stranger = TestRequest::post(&codes, "stranger", &json!({})).subscriber(local(2));
    api.execute(by_stranger).await.problem(404, "account_not_found");
    let issued = api.execute(issue("code")).await.is(201).json();
    assert_eq!(issued["amount"], "200.00");
    let commands = api.node.commands();
    assert_eq!(api.execute(issue("code")).await.is(201).json(), issued);
    assert_eq!(api.node.commands(), commands, "a repeated request only reads");
    let sale = till.sell(&api, &till.token, "r1", issued["payment_code"].as_str().unwrap()).await.is(201).json();
    let wallet = api.get(&format!("{own}/till-wallet")).await.is(200).json();
    assert_eq!((&wallet["password_free_left"], &wallet["last_order_id"]), (&json!("999.40"), &sale["order_id"]));

    api.post(&format!("{own}/password-free/disable"), "off", json!({})).await.is(200);
    let enable = format!("{own}/password-free/enable");
    api.post(&enable, "guess", json!({"payment_password": "739165"})).await.problem(422, "wrong_password");
    api.execute(issue("while-off")).await.problem(422, "password_needed");
    api.post(&enable, "on", json!({"payment_password": TEST_PASSWORD})).await.is(200);
    api.execute(issue("while-on")).await.is(201);

    // Another sign-in gives the first session no new period. The password in that session does.
    api.node.advance_time(601_000).await;
    api.post("/v1/sessions", "elsewhere", session).await.is(200);
    api.execute(issue("stale")).await.problem(422, "password_needed");
    let renewal = TestRequest::post(&enable, "renew", &json!({"payment_password": TEST_PASSWORD}));
    api.execute(in_first(renewal)).await.is(200);
    api.execute(issue("renewed")).await.is(201);
}

#[tokio::test(start_paused = true)]
async fn concurrent_payments_at_a_sign_stay_within_the_daily_limit() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    api.set_policy("tills.sign_daily=2.00").await;
    let till = Till::register(&api, "portal", Scope::Local).await;
    api.get(&format!("/v1/signs/{}", till.id)).await.problem(404, "terminal_not_found");
    let sign = Till::register(&api, "sign", Scope::Local).await;
    let page = format!("/v1/signs/{}", sign.id);
    assert_eq!(api.get(&page).await.is(200).json()["price"], "1.00");
    let payments = format!("{page}/payments");
    let payment = json!({"msisdn": local(1).to_string(), "amount": "0.50", "payment_password": TEST_PASSWORD});
    let requests = ["a", "b", "c", "d", "e", "f"].map(|key| api.post(&payments, key, payment.clone()));
    for refused in futures::future::join_all(requests).await.iter().filter(|response| response.status != 201) {
        refused.problem(422, "sign_limit_exceeded");
    }
    assert_eq!(available(&api, &account), "8.00");
    api.post(&sign.path("/block"), "block", json!({})).await.is(200);
    api.get(&page).await.problem(422, "terminal_blocked");
}

#[tokio::test(start_paused = true)]
async fn visitors_payment_tells_the_home_province_that_it_is_at_a_sign() {
    let api = TestApi::open().await;
    let sign = Till::register(&api, "sign", Scope::Roaming).await;
    let result = PeerResult::refused(mpss_domain::Refusal::SignLimitExceeded);
    let body = wire::encode(&PeerResponse { result, log_index: 1 });
    api.peers.replies(Reply::Responds(200, Vec::new(), String::from_utf8(body.to_vec()).unwrap()));
    let payment = json!({"msisdn": visitor(1).to_string(), "amount": "0.50", "payment_password": TEST_PASSWORD});
    api.post(&format!("/v1/signs/{}/payments", sign.id), "pay", payment).await.problem(422, "sign_limit_exceeded");
    let sent: Value = serde_json::from_slice(&api.peers.calls()[0].2.body).unwrap();
    assert_eq!((&sent["at_sign"], &sent["amount_fen"]), (&json!(true), &json!(50)));
}
