//! PIN cards through the public API. A PIN is in plaintext only in the upload and in the response to its buyer.

use mpss_secrets::card_cipher::CardCipher;

use super::*;

const PIN: [&str; 3] = ["730955118842907716", "661320058841907211", "AbCd1234"];

fn card(number: &str, pin: &str, expires: &str) -> Value {
    json!({"number": number, "pin": pin, "expires": expires})
}

/// Returns three valid cards and three invalid lines.
fn batch() -> Value {
    json!({"batch_id": "2026/001", "cards": [
        card("8888000000000001", PIN[0], "2099-12-31"),
        card("8888000000000002", PIN[1], "2099-12-30"),
        card("8888000000000001", PIN[2], "2099-12-31"),
        card("8888000000000003", PIN[2], "2020-12-31"),
        card("8888000000000004", "12 34", "2099-12-31"),
        card("8888", PIN[2], "2099-12-31"),
    ]})
}

impl TestApi {
    /// Publishes a `card_sale` product for one yuan.
    async fn card_product(&self) -> String {
        let sp = json!({"name": "cards", "webhook_url": "http://127.0.0.1:9/"});
        let sp = self.post("/v1/sps", "card-sp", sp).await.is(201).json();
        let upload = json!({
            "sp_id": sp["sp_id"], "title": "card", "application": "card_sale", "scope": "local", "price": "1.00",
        });
        let product = self.post("/v1/products", "card-upload", upload).await.is(201).json();
        let product = product["product_id"].as_str().unwrap().to_owned();
        let path = format!("/v1/products/{product}");
        self.post(&format!("{path}/review"), "card-review", json!({"decision": "approve"})).await.is(200);
        self.post(&format!("{path}/publish"), "card-publish", json!({})).await.is(200);
        product
    }

    async fn buy(&self, key: &str, last: u64, product: &str) -> String {
        let order = self.post("/v1/orders", key, purchase(last, product)).await.is(201).json();
        order["order_id"].as_str().unwrap().to_owned()
    }

    async fn counts(&self, product: &str) -> [u64; 6] {
        let stock = self.get(&format!("/v1/products/{product}/stock")).await.is(200).json();
        ["loaded", "in_stock", "reserved", "sold", "revealed", "expired"].map(|name| stock[name].as_u64().unwrap())
    }
}

#[tokio::test(start_paused = true)]
async fn cards_are_loaded_bought_and_revealed_to_their_buyer() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    api.account(2, 10).await;
    let product = api.card_product().await;
    assert_eq!(api.counts(&product).await, [0; 6]);

    // Each line has a result, and no part of a PIN is echoed.
    let path = format!("/v1/products/{product}/cards");
    let response = api.post(&path, "load", batch()).await.is(200);
    let body = response.json();
    let results: Vec<_> = body["results"].as_array().unwrap().iter().map(|part| part["result"].clone()).collect();
    assert_eq!(results, ["loaded", "loaded", "duplicate", "expired", "malformed", "malformed"]);
    assert_eq!((&body["loaded"], &body["batch_id"]), (&json!(2), &json!("2026/001")));
    assert_eq!(body["results"][1], json!({"line": 2, "number": "****0002", "result": "loaded"}));
    assert_eq!(body["results"][5], json!({"line": 6, "result": "malformed"}));
    assert!(PIN.iter().all(|pin| !String::from_utf8_lossy(&response.bytes).contains(pin)));
    assert_eq!(api.counts(&product).await, [2, 2, 0, 0, 0, 0]);

    // The same idempotency key gets the same bytes, and the same batch id the same results.
    let again = api.post(&path, "load", batch()).await.is(200);
    assert_eq!((again.bytes, again.headers.get("idempotent-replayed").is_some()), (response.bytes, true));
    let again = api.post(&path, "load-2", batch()).await.is(200);
    assert_eq!((again.header("idempotent-replayed"), &again.json()["results"]), (None, &body["results"]));
    // A different PIN makes a different batch, although no searchable digest contains a PIN.
    let mut other = batch();
    other["cards"][0]["pin"] = json!("1111");
    api.post(&path, "load", other.clone()).await.problem(422, "duplicate_request");
    api.post(&path, "load-3", other).await.problem(422, "batch_mismatch");
    assert_eq!(api.counts(&product).await, [2, 2, 0, 0, 0, 0]);

    // The platform sells and delivers in one step, taking the card that expires first.
    let first = api.buy("buy-1", 1, &product).await;
    let order = api.get(&format!("/v1/orders/{first}")).await.is(200).json();
    assert_eq!((&order["status"], order.get("deliver_by")), (&json!("delivered"), None), "{order}");
    let names: Vec<_> = order["timeline"].as_array().unwrap().iter().map(|entry| entry["detail"].clone()).collect();
    assert_eq!(names[2..], ["to be delivered from stock", "delivered from stock"]);
    assert!(PIN.iter().all(|pin| !order.to_string().contains(pin)));

    // Only the buyer can reveal it, and always gets the same card.
    let cards = format!("/v1/orders/{first}/cards");
    let by = |last| json!({"msisdn": local(last).to_string()});
    api.post(&cards, "reveal-0", by(2)).await.problem(422, "not_the_buyer");
    assert_eq!(api.counts(&product).await, [2, 1, 0, 1, 0, 0]);
    let shown = api.post(&cards, "reveal-1", by(1)).await.is(200);
    assert_eq!(shown.header("cache-control"), Some("no-store"));
    let body = shown.json();
    assert_eq!(body["cards"], json!([card("8888000000000002", PIN[1], "2099-12-30")]));
    assert!(body["shown_at"].as_str().unwrap().ends_with('Z'));
    let again = api.post(&cards, "reveal-1", by(1)).await.is(200);
    assert_eq!((again.bytes, again.headers.get("idempotent-replayed").is_some()), (shown.bytes, true));
    let again = api.post(&cards, "reveal-2", by(1)).await.is(200).json();
    assert_eq!((&again["cards"], &again["shown_at"]), (&body["cards"], &body["shown_at"]));
    assert_eq!(api.counts(&product).await, [2, 1, 0, 0, 1, 0]);
    let order = api.get(&format!("/v1/orders/{first}")).await.is(200).json();
    assert_eq!(order["timeline"][4]["detail"], "the buyer has seen the cards");

    // A revealed card stays sold.
    let reason = json!({"reason": "changed my mind"});
    api.post(&format!("/v1/orders/{first}/reversal"), "undo", reason.clone()).await.problem(422, "card_revealed");
    let refund = json!({"amount": "1.00", "reason": "changed my mind"});
    api.post(&format!("/v1/orders/{first}/refunds"), "refund", refund).await.problem(422, "card_revealed");
    // An unrevealed card returns to stock.
    let second = api.buy("buy-2", 1, &product).await;
    api.post("/v1/orders", "buy-3", purchase(2, &product)).await.problem(422, "out_of_stock");
    let half = json!({"amount": "0.50", "reason": "half a card"});
    api.post(&format!("/v1/orders/{second}/refunds"), "half", half).await.problem(422, "whole_units_only");
    api.post(&format!("/v1/orders/{second}/reversal"), "undo-2", reason).await.is(200);
    api.post(&format!("/v1/orders/{second}/cards"), "reveal-3", by(1)).await.problem(422, "already_reversed");
    let third = api.buy("buy-4", 2, &product).await;
    let shown = api.post(&format!("/v1/orders/{third}/cards"), "reveal-4", by(2)).await.is(200).json();
    assert_eq!(shown["cards"], json!([card("8888000000000001", PIN[0], "2099-12-31")]));
    assert_eq!(api.counts(&product).await, [2, 0, 0, 0, 2, 0]);
}

#[tokio::test(start_paused = true)]
async fn invalid_card_batch_names_the_field() {
    let api = TestApi::open().await;
    let product = api.card_product().await;
    let path = format!("/v1/products/{product}/cards");
    let valid = json!({"batch_id": "B", "cards": [card("88880001", "1234", "2099-12-31")]});
    for (pointer, value, code, field) in [
        ("/batch_id", json!("with space"), "invalid_id", "batch_id"),
        ("/batch_id", json!("b".repeat(33)), "invalid_id", "batch_id"),
        ("/cards", json!({}), "wrong_type", "cards"),
        ("/cards/0/number", json!(88_880_001), "wrong_type", "cards[0].number"),
        ("/cards/0/pin", json!(730_955), "wrong_type", "cards[0].pin"),
        ("/cards/0", json!({"number": "88880001", "expires": "2099-12-31"}), "missing_field", "cards[0].pin"),
        (
            "/cards/0",
            json!({"number": "88880001", "pin": "1234", "expires": "2099-12-31", "price": "1.00"}),
            "unknown_field",
            "cards[0].price",
        ),
    ] {
        let mut body = valid.clone();
        *body.pointer_mut(pointer).unwrap() = value;
        let response = api.post(&path, "key", body).await;
        assert_eq!(response.problem(400, code).as_deref(), Some(field));
        assert!(!String::from_utf8_lossy(&response.bytes).contains("730955"), "a PIN is never repeated");
    }
    api.post(&path, "none", json!({"batch_id": "B", "cards": []})).await.problem(422, "batch_size");
    let many: Vec<_> = (0..501).map(|at| card(&format!("{}", 88_880_000 + at), "1234", "2099-12-31")).collect();
    api.post(&path, "many", json!({"batch_id": "B", "cards": many})).await.problem(422, "batch_size");
    // The largest allowed batch fits into a request body.
    let largest: Vec<_> = (0..500).map(|at| card(&format!("{at:024}"), &format!("{at:032}"), "2099-12-31")).collect();
    let response = api.post(&path, "largest", json!({"batch_id": "B", "cards": largest})).await.is(200).json();
    assert_eq!(response["loaded"], 500);

    let other = api.product(Scope::Local).await;
    api.post(&format!("/v1/products/{other}/cards"), "other", valid.clone()).await.problem(422, "not_from_vault");
    api.account(1, 10).await;
    let order = api.buy("buy", 1, &other).await;
    api.post(&format!("/v1/orders/{order}/delivery"), "deliver", json!({"result": "accepted"})).await.is(200);
    let buyer = json!({"msisdn": local(1).to_string()});
    api.post(&format!("/v1/orders/{order}/cards"), "reveal", buyer.clone()).await.problem(422, "not_from_vault");
    let response = api.post(&format!("/v1/orders/{order}/cards"), "o2", json!({"msisdn": "110"})).await;
    assert_eq!(response.problem(400, "invalid_msisdn").as_deref(), Some("msisdn"));

    let (product, order) = ("G20260101120000000-44-00001", "O20260101120000000-44-00001");
    api.post(&format!("/v1/products/{product}/cards"), "p", valid).await.problem(404, "product_not_found");
    api.get(&format!("/v1/products/{product}/stock")).await.problem(404, "product_not_found");
    api.post(&format!("/v1/orders/{order}/cards"), "o", buyer).await.problem(404, "order_not_found");
}

#[tokio::test(start_paused = true)]
async fn without_vault_key_no_card_is_loaded_or_revealed() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let product = api.card_product().await;
    let path = format!("/v1/products/{product}/cards");
    let closed = api.second_node(|context| context.pins = None);
    execute(&closed, TestRequest::post(&path, "load", &batch())).await.problem(422, "vault_not_configured");
    assert_eq!(api.counts(&product).await, [0; 6]);
    // The refusal was not stored under the idempotency key.
    api.post(&path, "load", batch()).await.is(200);

    let order = api.buy("buy", 1, &product).await;
    let read =
        TestRequest::post(format!("/v1/orders/{order}/cards"), "reveal", &json!({"msisdn": local(1).to_string()}));
    let read = read.subscriber(local(1));
    execute(&closed, read.clone()).await.problem(422, "vault_not_configured");
    let wrong = api.second_node(|context| context.pins = Some(CardCipher::new(&[1; 32])));
    execute(&wrong, read.clone()).await.problem(500, "internal");
    // So the order can still be reversed, or a node with the key can reveal its cards.
    assert_eq!(api.counts(&product).await, [2, 1, 0, 1, 0, 0]);
    let shown = api.execute(read).await.is(200).json();
    assert_eq!(shown["cards"][0]["pin"], PIN[1]);
}

#[tokio::test(start_paused = true)]
async fn pin_is_never_written_to_disk() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let product = api.card_product().await;
    api.post(&format!("/v1/products/{product}/cards"), "load", batch()).await.is(200);
    let order = api.buy("buy", 1, &product).await;
    let by = json!({"msisdn": local(1).to_string()});
    let shown = api.post(&format!("/v1/orders/{order}/cards"), "reveal", by).await.is(200).json();
    assert_eq!(shown["cards"][0]["pin"], PIN[1]);
    let bytes = disk_contents(api).await;
    let holds = |text: &str| bytes.windows(text.len()).any(|window| window == text.as_bytes());
    assert!(holds("2026/001"), "the search finds the batch, so it covers the right files");
    assert!(PIN.iter().all(|pin| !holds(pin)), "a PIN is on disk in plaintext");
}
