//! Draws of a lottery, through the public API.

use mpss_domain::{Command, CommandEnvelope};

use super::*;

impl TestApi {
    async fn lottery(&self) -> String {
        let sp = json!({"name": "lottery", "webhook_url": "http://lottery"});
        let sp = self.post("/v1/sps", "lottery", sp).await.is(201).json();
        let upload = json!({
            "sp_id": sp["sp_id"], "title": "双色球", "application": "lottery", "scope": "local", "price": "2.00",
            "delivery_deadline_ms": 90_000,
        });
        let product = self.post("/v1/products", "lottery-upload", upload).await.is(201).json();
        let product = product["product_id"].as_str().unwrap().to_owned();
        let path = format!("/v1/products/{product}");
        self.post(&format!("{path}/review"), "lottery-review", json!({"decision": "approve"})).await.is(200);
        self.post(&format!("{path}/publish"), "lottery-publish", json!({})).await.is(200);
        product
    }

    async fn put_draw(&self, product: &str, key: &str, body: Value) -> TestResponse {
        self.execute(TestRequest::change("PUT", format!("/v1/products/{product}/draw"), key, &body)).await
    }
}

#[tokio::test(start_paused = true)]
async fn bets_belong_to_the_open_draw() {
    let api = TestApi::open().await;
    api.account(1, 100).await;
    let product = api.lottery().await;
    let path = format!("/v1/products/{product}/draw");
    api.get(&path).await.problem(404, "draw_not_found");
    let before = api.post("/v1/orders", "before", purchase(1, &product)).await.is(201).json();
    assert_eq!(before.get("draw_id"), None);

    let draw = json!({"draw_id": "26130", "closes_at": "2099-01-01T00:00:00Z"});
    let opened = api.put_draw(&product, "open", draw.clone()).await.is(200);
    assert_eq!(api.put_draw(&product, "open", draw).await.is(200).bytes, opened.bytes);
    let shown = api.get(&path).await.is(200).json();
    assert_eq!((&shown["draw_id"], &shown["closes_at"]), (&json!("26130"), &json!("2099-01-01T00:00:00.000Z")));
    let bet = api.post("/v1/orders", "bet", purchase(1, &product)).await.is(201).json();
    assert_eq!(bet["draw_id"], "26130");

    for (field, value, code) in [
        ("draw_id", json!("with space"), "invalid_id"),
        ("closes_at", json!("tomorrow"), "invalid_time"),
        ("closes_at", json!(7), "wrong_type"),
    ] {
        let mut body = json!({"draw_id": "26131", "closes_at": "2099-01-01T00:00:00Z"});
        body[field] = value;
        assert_eq!(api.put_draw(&product, "bad", body).await.problem(400, code).as_deref(), Some(field));
    }
    let past = json!({"draw_id": "26131", "closes_at": "2020-01-01T00:00:00Z"});
    let response = api.put_draw(&product, "past", past.clone()).await;
    assert_eq!(response.problem(422, "draw_in_past").as_deref(), Some("closes_at"));
    let other = api.product(Scope::Local).await;
    let nothing = "G20260101120000000-44-00001";
    api.put_draw(nothing, "no", past).await.problem(404, "product_not_found");
    api.get(&format!("/v1/products/{nothing}/draw")).await.problem(404, "product_not_found");
    api.get(&format!("/v1/products/{other}/draw")).await.problem(404, "draw_not_found");
}

#[tokio::test(start_paused = true)]
async fn cancelled_draw_refunds_every_bet() {
    let api = TestApi::open().await;
    let account = api.account(1, 100).await;
    let product = api.lottery().await;
    let path = format!("/v1/products/{product}/draw");
    api.put_draw(&product, "open", json!({"draw_id": "26130", "closes_at": "2099-01-01T00:00:00Z"})).await.is(200);
    api.post("/v1/orders", "bet", purchase(1, &product)).await.is(201);
    let balance = async || api.get(&format!("/v1/accounts/{account}")).await.is(200).json()["balance"].clone();
    assert_eq!(balance().await, "98.00");

    let cancel = json!({"draw_id": "26130"});
    let unknown = json!({"draw_id": "26131"});
    api.post(&format!("{path}/cancel"), "unknown", unknown).await.problem(404, "draw_unknown");
    let pending =
        api.post_as("dev-reviewer", &format!("{path}/cancel"), "request", cancel.clone()).await.is(202).json();
    let request = TestRequest::get(format!("/v1/approvals/{}", pending["approval_id"].as_str().unwrap()));
    let shown = api.execute(request.token("dev-finance")).await.is(200).json();
    let stakes = shown["changes"].as_array().unwrap().iter().find(|change| change["field"] == "stakes").unwrap();
    assert_eq!(stakes["after"], "2.00");
    let response = api.post(&format!("{path}/cancel"), "cancel", cancel.clone()).await.is(200);
    assert_eq!((&response.json()["product_id"], &response.json()["draw_id"]), (&json!(product), &json!("26130")));
    assert_eq!(api.post(&format!("{path}/cancel"), "cancel", cancel).await.is(200).bytes, response.bytes);
    assert!(api.get(&path).await.is(200).json()["cancelled_at"].is_string());
    let late = api.post("/v1/orders", "late", purchase(1, &product)).await;
    late.problem(422, "draw_closed");
    api.node.context.replica.propose(CommandEnvelope::internal(Command::Tick)).await.unwrap();
    assert_eq!(balance().await, "100.00");
}

#[tokio::test(start_paused = true)]
async fn cancelled_draw_refunds_the_bets_after_a_lost_one() {
    let api = TestApi::open().await;
    let _actors = api.node.actors().await;
    let (account, product) = (api.account(1, 100).await, api.lottery().await);
    api.put_draw(&product, "open", json!({"draw_id": "26130", "closes_at": "2099-01-01T00:00:00Z"})).await.is(200);
    let bet = api.post("/v1/orders", "lost", purchase(1, &product)).await.is(201).json();
    let responses = vec![(bet["order_id"].as_str().unwrap().parse().unwrap(), true)];
    api.node.propose(Command::RecordDeliveries(mpss_domain::command::RecordDeliveries { responses })).await;
    api.node.evict_all().await;
    lost_records::lose_journal(&api.node).await;
    api.post("/v1/orders", "intact", purchase(1, &product)).await.is(201);

    api.post(&format!("/v1/products/{product}/draw/cancel"), "cancel", json!({"draw_id": "26130"})).await.is(200);
    for _ in 0..25 {
        api.node.advance_time(1).await;
    }
    let account = account.parse().unwrap();
    api.node.until("the refund", |state| (state.account(account)?.available == Money::yuan(98)).then_some(())).await;
}
