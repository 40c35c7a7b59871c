//! Step-up authentication and the velocity limits, at home and roaming.

use mpss_domain::OrderId;
use mpss_test_province::visitor;

use crate::api::payments::confirmations::confirmation;
use crate::api::*;

fn purchase_of(yuan: u32, product: &str) -> Value {
    let mut body = purchase(1, product);
    body["quantity"] = json!(yuan);
    body
}

fn transfer_of(amount: &str) -> Value {
    json!({
        "payer_msisdn": local(1).to_string(), "payee_msisdn": local(2).to_string(), "amount": amount,
        "payment_password": TEST_PASSWORD,
    })
}

async fn balance(api: &TestApi, account: &str) -> Value {
    api.get(&format!("/v1/accounts/{account}")).await.is(200).json()["balance"].clone()
}

#[tokio::test(start_paused = true)]
async fn order_above_the_day_total_is_paid_by_its_code() {
    let api = TestApi::open().await;
    let account = api.account(1, 2_000).await;
    let product = api.product(Scope::Local).await;
    api.set_policy("step_up.enabled=true").await;
    let paid = api.post("/v1/orders", "first", purchase_of(1_000, &product)).await.is(201);
    assert_eq!(paid.json()["status"], "delivering");
    let placed = api.post("/v1/orders", "second", purchase_of(1, &product)).await.is(201);
    assert_eq!(placed.json()["status"], "awaiting_confirmation");
    assert_eq!(balance(&api, &account).await, "1000.00");

    let order = placed.json()["order_id"].as_str().unwrap().to_owned();
    api.post("/v1/confirmations", "yes", confirmation(&order, &api.code_sent(), "agree")).await.is(201);
    assert_eq!(balance(&api, &account).await, "999.00");
    let again = api.post("/v1/orders", "second", purchase_of(1, &product)).await.is(201);
    assert_eq!(again.bytes, placed.bytes);
}

#[tokio::test(start_paused = true)]
async fn transfer_one_fen_above_the_day_total_is_paid_by_its_code() {
    let api = TestApi::open().await;
    let account = api.account(1, 2_000).await;
    api.account(2, 0).await;
    api.set_policy("step_up.enabled=true").await;
    let paid = api.post("/v1/transfers", "first", transfer_of("1000.00")).await.is(201);
    assert_eq!(paid.json()["status"], "completed");
    assert_eq!(paid.json()["policy_version"], api.node.context.replica.view().policy_version());
    let placed = api.post("/v1/transfers", "second", transfer_of("0.01")).await.is(201);
    assert_eq!(placed.json()["status"], "awaiting_confirmation");

    let id = placed.json()["transfer_id"].as_str().unwrap().to_owned();
    let body = json!({"msisdn": local(1).to_string(), "transfer_id": id, "code": api.code_sent(), "decision": "agree"});
    let mut both = body.clone();
    both["order_id"] = json!(id.replacen('T', "O", 1));
    let field = api.post("/v1/confirmations", "both", both).await.problem(400, "conflicting_fields");
    assert_eq!(field.as_deref(), Some("transfer_id"));
    api.node.advance_time(1_000).await;
    let confirmed = api.post("/v1/confirmations", "yes", body).await.is(201).json();
    assert_eq!((&confirmed["transfer_id"], confirmed.get("order_id")), (&json!(id), None));
    assert_eq!(api.get(&format!("/v1/transfers/{id}")).await.is(200).json()["status"], "completed");
    assert_eq!(balance(&api, &account).await, "999.99");
    let again = api.post("/v1/transfers", "second", transfer_of("0.01")).await.is(201);
    assert_eq!(again.bytes, placed.bytes);
}

#[tokio::test(start_paused = true)]
async fn refused_transfer_is_listed_among_the_rejections_as_a_transfer() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    api.account(2, 0).await;
    api.post("/v1/transfers", "send", transfer_of("10.01")).await.problem(422, "insufficient_funds");
    let found = api.get(&format!("/v1/subscribers/{}/rejections", local(1))).await.is(200).json();
    let row = &found["rejections"][0]["purchase"];
    assert_eq!((&row["is_transfer"], &row["at_upp"]), (&json!(true), &json!(false)));
    assert!(row["explanation"]["sentence"]["en"].as_str().unwrap().starts_with("The transfer of 10.01 yuan failed"));
}

#[tokio::test(start_paused = true)]
async fn concurrent_orders_do_not_exceed_the_velocity_limit() {
    let api = TestApi::open().await;
    let account = api.account(1, 2_000).await;
    let product = api.product(Scope::Local).await;
    api.set_policy("step_up.velocity.enabled=true step_up.velocity.refuse_above=10").await;
    let keys: Vec<String> = (0..25).map(|number| format!("order-{number}")).collect();
    let orders = keys.iter().map(|key| api.post("/v1/orders", key, purchase_of(11, &product)));
    let responses = futures::future::join_all(orders).await;
    assert_eq!(responses.iter().filter(|response| response.json()["code"] == "too_frequent").count(), 15);
    assert_eq!(balance(&api, &account).await, "1890.00");
}

#[tokio::test(start_paused = true)]
async fn visitors_order_awaits_the_code_that_the_home_province_has_sent() {
    let api = TestApi::open().await;
    let mut body = purchase_of(1, &api.product(Scope::Roaming).await);
    body["msisdn"] = json!(visitor(1).to_string());
    let awaits = json!({"result": {"kind": "status", "status": "awaiting_code"}, "log_index": 5}).to_string();
    api.peers.replies(Reply::Responds(200, vec![("content-type", "application/json")], awaits));
    let placed = api.post("/v1/orders", "roam", body.clone()).await.is(201);
    assert_eq!(placed.json()["status"], "awaiting_confirmation");

    // The effect worker polls the test node's fake home province, whose subscriber confirms at the third poll.
    let order: OrderId = placed.json()["order_id"].as_str().unwrap().parse().unwrap();
    let _actors = api.node.actors().await;
    api.node.until("the order is paid", |state| state.order(order)?.paid_at()).await;
    assert_eq!(api.post("/v1/orders", "roam", body).await.is(201).bytes, placed.bytes);
}
