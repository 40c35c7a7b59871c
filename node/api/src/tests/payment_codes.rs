//! One-time payment codes, through the public API.

use mpss_secrets::code_digits::CodeDigits;

use super::*;

impl TestApi {
    /// Publishes a pay-per-use product for two yuan.
    async fn pay_per_use_product(&self) -> String {
        let sp = json!({"name": "metro", "webhook_url": "http://metro"});
        let sp = self.post("/v1/sps", "metro", sp).await.is(201).json();
        let upload = json!({
            "sp_id": sp["sp_id"], "title": "a ride", "application": "pay_per_use", "scope": "local", "price": "2.00",
        });
        let product = self.post("/v1/products", "ride-upload", upload).await.is(201).json();
        let product = product["product_id"].as_str().unwrap().to_owned();
        let path = format!("/v1/products/{product}");
        self.post(&format!("{path}/review"), "ride-review", json!({"decision": "approve"})).await.is(200);
        self.post(&format!("{path}/publish"), "ride-publish", json!({})).await.is(200);
        assert_eq!(self.get(&path).await.is(200).json()["delivery_deadline_ms"], 15_000);
        product
    }

    async fn code(&self, account: &str, key: &str, amount: &str) -> TestResponse {
        let body = json!({"payment_password": TEST_PASSWORD, "amount": amount});
        self.post(&format!("/v1/accounts/{account}/payment-codes"), key, body).await
    }

    async fn present(&self, key: &str, product: &str, code: &str) -> TestResponse {
        self.post("/v1/pay-per-use/orders", key, presented(product, code)).await
    }

    async fn balance(&self, account: &str) -> Value {
        self.get(&format!("/v1/accounts/{account}")).await.is(200).json()["balance"].clone()
    }
}

fn presented(product: &str, code: &str) -> Value {
    json!({"product_id": product, "quantity": 1, "payment_code": code})
}

fn digits(response: &TestResponse) -> String {
    response.json()["payment_code"].as_str().unwrap().to_owned()
}

#[tokio::test(start_paused = true)]
async fn payment_code_pays_once_without_number_or_password() {
    let api = TestApi::open().await;
    let account = api.account(1, 100).await;
    let product = api.pay_per_use_product().await;
    let issued = api.code(&account, "code", "20.00").await.is(201);
    let body = issued.json();
    assert_eq!((&body["account_id"], &body["amount"]), (&json!(account), &json!("20.00")));
    let code = digits(&issued);
    assert!(code.starts_with("5144") && code.len() == 18);
    assert_eq!(api.code(&account, "code", "20.00").await.is(201).bytes, issued.bytes, "the response is replayed");
    assert_ne!(digits(&api.code(&account, "other", "20.00").await.is(201)), code);

    let ordered = api.present("buy", &product, &code).await.is(201);
    let order = ordered.json();
    assert_eq!((&order["amount"], &order["channel"]), (&json!("2.00"), &json!("pos")));
    assert_eq!(order["msisdn"], local(1).masked());
    assert_eq!(api.balance(&account).await, "98.00");
    assert_eq!(api.present("buy", &product, &code).await.is(201).bytes, ordered.bytes, "the response is replayed");
    api.present("more", &product, &code).await.problem(422, "payment_code_used");
    let other = digits(&api.code(&account, "third", "1.99").await.is(201));
    api.present("buy", &product, &other).await.problem(422, "duplicate_request");
    api.present("much", &product, &other).await.problem(422, "amount_above_code");
    assert_eq!(api.balance(&account).await, "98.00");
}

#[tokio::test(start_paused = true)]
async fn only_one_of_two_concurrent_uses_is_paid() {
    let api = TestApi::open().await;
    let account = api.account(1, 100).await;
    let product = api.pay_per_use_product().await;
    let code = digits(&api.code(&account, "code", "20.00").await.is(201));
    let machines = ["a", "b", "c", "d", "e", "f"].map(|key| api.present(key, &product, &code));
    let response = futures::future::join_all(machines).await;
    let accepted = response.iter().filter(|response| response.status == 201).count();
    for response in response.iter().filter(|response| response.status != 201) {
        response.problem(422, "payment_code_used");
    }
    assert_eq!((accepted, api.balance(&account).await), (1, json!("98.00")));
}

#[tokio::test(start_paused = true)]
async fn invalid_payment_code_is_rejected() {
    let api = TestApi::open().await;
    let account = api.account(1, 100).await;
    let product = api.pay_per_use_product().await;
    let valid = digits(&api.code(&account, "code", "20.00").await.is(201));
    let (body, check) = valid.split_at(valid.len() - 1);
    let slip = format!("{body}{}", (check.parse::<u8>().unwrap() + 1) % 10);
    for (code, name) in [(json!(slip), "invalid_value"), (json!("44"), "invalid_value"), (json!(44), "wrong_type")] {
        let mut body = presented(&product, "");
        body["payment_code"] = code;
        let response = api.post("/v1/pay-per-use/orders", "bad", body).await;
        assert_eq!(response.problem(400, name).as_deref(), Some("payment_code"));
        assert!(!String::from_utf8_lossy(&response.bytes).contains(&valid[..12]), "it is not repeated");
    }
    let guess = CodeDigits::draw(ProvinceId::new(44).unwrap(), &*api.node.context.env.random);
    api.present("guess", &product, guess.reveal()).await.problem(422, "payment_code_unknown");
    let book = api.product(Scope::Local).await;
    api.present("book", &book, &valid).await.problem(422, "not_pay_per_use");
    let nothing = "G20260101120000000-44-00001";
    api.present("nothing", nothing, &valid).await.problem(422, "product_not_found");
    // A code of a province that is not connected.
    let far = CodeDigits::draw(ProvinceId::new(65).unwrap(), &*api.node.context.env.random);
    api.present("far", &product, far.reveal()).await.problem(503, "unavailable");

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
    let product = api.pay_per_use_product().await;
    let code = digits(&api.code(&account, "code", "20.00").await.is(201));
    api.present("buy", &product, &code).await.is(201);
    let bytes = disk_contents(api).await;
    let holds = |text: &str| bytes.windows(text.len()).any(|window| window == text.as_bytes());
    assert!(holds("a ride"), "the search finds the product, so it covers the right files");
    assert!(!holds(&code), "a code is on disk in plaintext");
}
