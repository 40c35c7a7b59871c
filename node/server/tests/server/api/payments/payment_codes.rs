//! One-time payment codes, through the public API.

use mpss_secrets::code_digits::CodeDigits;

use super::compliance::tills::Till;
use super::*;

impl TestApi {
    async fn code(&self, account: &str, key: &str, amount: &str) -> TestResponse {
        let body = json!({"payment_password": TEST_PASSWORD, "amount": amount});
        self.post(&format!("/v1/accounts/{account}/payment-codes"), key, body).await
    }

    async fn present(&self, key: &str, till: &Till, code: &str) -> TestResponse {
        till.sell(self, &till.token, key, code).await
    }

    async fn balance(&self, account: &str) -> Value {
        self.get(&format!("/v1/accounts/{account}")).await.is(200).json()["balance"].clone()
    }
}

fn digits(response: &TestResponse) -> String {
    response.json()["payment_code"].as_str().unwrap().to_owned()
}

#[tokio::test(start_paused = true)]
async fn payment_code_pays_once_without_number_or_password() {
    let api = TestApi::open().await;
    let account = api.account(1, 100).await;
    let till = Till::register(&api, "device", Scope::Local).await;
    let issued = api.code(&account, "code", "20.00").await.is(201);
    let body = issued.json();
    assert_eq!((&body["account_id"], &body["amount"]), (&json!(account), &json!("20.00")));
    let code = digits(&issued);
    assert!(code.starts_with("5144") && code.len() == 18);
    assert_eq!(api.code(&account, "code", "20.00").await.is(201).bytes, issued.bytes, "the response is replayed");
    assert_ne!(digits(&api.code(&account, "other", "20.00").await.is(201)), code);

    let ordered = api.present("buy", &till, &code).await.is(201);
    let order = ordered.json();
    assert_eq!(order["amount"], "0.60");
    assert_eq!(order["msisdn_masked"], local(1).masked());
    assert_eq!(api.balance(&account).await, "99.40");
    assert_eq!(api.present("buy", &till, &code).await.is(201).bytes, ordered.bytes, "the response is replayed");
    api.present("more", &till, &code).await.problem(422, "payment_code_used");
    let other = digits(&api.code(&account, "third", "0.59").await.is(201));
    api.present("buy", &till, &other).await.problem(422, "duplicate_request");
    api.present("much", &till, &other).await.problem(422, "amount_above_code");
    assert_eq!(api.balance(&account).await, "99.40");
}

#[tokio::test(start_paused = true)]
async fn only_one_of_two_concurrent_uses_is_paid() {
    let api = TestApi::open().await;
    let account = api.account(1, 100).await;
    let till = Till::register(&api, "device", Scope::Local).await;
    let code = digits(&api.code(&account, "code", "20.00").await.is(201));
    let machines = ["a", "b", "c", "d", "e", "f"].map(|key| api.present(key, &till, &code));
    let response = futures::future::join_all(machines).await;
    let accepted = response.iter().filter(|response| response.status == 201).count();
    for response in response.iter().filter(|response| response.status != 201) {
        response.problem(422, "payment_code_used");
    }
    assert_eq!((accepted, api.balance(&account).await), (1, json!("99.40")));
}

#[tokio::test(start_paused = true)]
async fn invalid_payment_code_is_rejected() {
    let api = TestApi::open().await;
    let account = api.account(1, 100).await;
    let till = Till::register(&api, "device", Scope::Local).await;
    let valid = digits(&api.code(&account, "code", "20.00").await.is(201));
    let (body, check) = valid.split_at(valid.len() - 1);
    let slip = format!("{body}{}", (check.parse::<u8>().unwrap() + 1) % 10);
    for (code, name) in [(json!(slip), "invalid_value"), (json!("44"), "invalid_value"), (json!(44), "wrong_type")] {
        let body = json!({"reference": "bad", "payment_code": code});
        let response = api.post_as(&till.token, &till.path("/sales"), "bad", body).await;
        assert_eq!(response.problem(400, name).as_deref(), Some("payment_code"));
        assert!(!String::from_utf8_lossy(&response.bytes).contains(&valid[..12]), "it is not repeated");
    }
    let guess = CodeDigits::draw(ProvinceId::new(44).unwrap(), &*api.node.context.env.random);
    api.present("guess", &till, guess.reveal()).await.problem(422, "payment_code_unknown");
    let other = json!({"reference": "other", "payment_code": valid, "product_id": "G20260101120000000-44-00001"});
    api.post_as(&till.token, &till.path("/sales"), "other", other).await.problem(422, "product_not_found");
    let unstated = json!({"reference": "unstated", "payment_code": valid});
    let refused = api.post_as(&till.token, &till.path("/sales"), "unstated", unstated).await;
    assert_eq!(refused.problem(422, "amount_needed").as_deref(), Some("amount"));
    let high = json!({"reference": "high", "payment_code": valid, "amount": "1.01"});
    let refused = api.post_as(&till.token, &till.path("/sales"), "high", high).await;
    assert_eq!(refused.json()["detail"], "The amount must be at most 1.00 yuan, which is the product's price.");
    // A code of a province that is not connected.
    let far = CodeDigits::draw(ProvinceId::new(65).unwrap(), &*api.node.context.env.random);
    api.present("far", &till, far.reveal()).await.problem(503, "unavailable");

    for (field, value, status, code) in [
        ("payment_password", json!("739165"), 422, "wrong_password"),
        ("amount", json!("0.00"), 422, "amount_out_of_range"),
        ("amount", json!("1000.01"), 422, "per_payment_limit_exceeded"),
    ] {
        let mut body = json!({"payment_password": TEST_PASSWORD, "amount": "20.00"});
        body[field] = value;
        let path = format!("/v1/accounts/{account}/payment-codes");
        api.post(&path, &format!("{code}-{field}"), body).await.problem(status, code);
    }
    let unknown_account = "A20260101120000000-44-00001";
    api.code(unknown_account, "nobody", "20.00").await.problem(404, "account_not_found");
    for key in ["second", "third"] {
        api.code(&account, key, "20.00").await.is(201);
    }
    api.code(&account, "fourth", "20.00").await.problem(422, "payment_codes_open");
    let closed = api.second_node(|context| context.pins = None);
    let body = json!({"payment_password": TEST_PASSWORD, "amount": "20.00"});
    let request = TestRequest::post(format!("/v1/accounts/{account}/payment-codes"), "closed", &body);
    execute(&closed, request).await.problem(422, "vault_not_configured");
}

#[tokio::test(start_paused = true)]
async fn payment_code_is_never_written_to_disk() {
    let api = TestApi::open().await;
    let account = api.account(1, 100).await;
    let till = Till::register(&api, "device", Scope::Local).await;
    let code = digits(&api.code(&account, "code", "20.00").await.is(201));
    api.present("buy", &till, &code).await.is(201);
    let bytes = disk_contents(api).await;
    let holds = |text: &str| bytes.windows(text.len()).any(|window| window == text.as_bytes());
    assert!(holds("a thing"), "the search finds the product, so it covers the right files");
    assert!(!holds(&code), "a code is on disk in plaintext");
}
