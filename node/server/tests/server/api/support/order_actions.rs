//! The actions on an order, and refunds of an incident.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::{AccountKind, AccountSelector, Command, OrderId, PasswordCheck, PaymentId, command};
use mpss_test_province::sichuan;

use crate::api::payments::bank_balance::bound;
use crate::api::*;

const AGENT: &str = "dev-service";
const SUPERVISOR: &str = "dev-supervisor";
const INCIDENTS: &str = "/v1/incident-refunds";

async fn read(api: &TestApi, token: &str, path: &str) -> TestResponse {
    api.execute(TestRequest::get(path).token(token)).await
}

async fn buy(api: &TestApi, key: &str, last: u64, product: &str) -> String {
    let order = api.post("/v1/orders", key, purchase(last, product)).await.is(201).json();
    order["order_id"].as_str().unwrap().to_owned()
}

async fn deliver(api: &TestApi, order: &str) {
    let responses = vec![(order.parse().unwrap(), true)];
    api.node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses })).await;
}

/// Returns the field `first` of each row, or else its field `second`.
fn either(rows: &Value, first: &str, second: &str) -> Vec<String> {
    let value = |row: &Value| row[first].as_str().or(row[second].as_str()).unwrap().to_owned();
    rows.as_array().unwrap().iter().map(value).collect()
}

#[tokio::test(start_paused = true)]
async fn actions_give_their_effect_or_the_refusal_of_the_rule() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let order = buy(&api, "buy", 1, &api.product(Scope::Local).await).await;
    let path = format!("/v1/orders/{order}/actions");

    let body = read(&api, AGENT, &path).await.is(200).json();
    assert_eq!(either(&body["actions"], "amount", "refusal"), ["wrong_order_status", "1.00", "1.00"]);
    assert_eq!(body["actions"][2]["action"], "record_delivery");

    deliver(&api, &order).await;
    api.post(&format!("/v1/orders/{order}/refunds"), "part", json!({"amount": "0.40", "reason": "late"})).await.is(201);
    let body = read(&api, AGENT, &path).await.is(200).json();
    assert_eq!(either(&body["actions"], "amount", "refusal"), ["0.60", "partly_refunded"]);
    let text = &body["actions"][0]["text"];
    assert!(text["en"].as_str().unwrap().starts_with("0.60 yuan goes back to the wallet"), "{text}");
    assert!(text["zh"].as_str().unwrap().starts_with("0.60 元退回钱包余额"), "{text}");
    let reversal = api.post(&format!("/v1/orders/{order}/reversal"), "undo", json!({"reason": "late"})).await;
    reversal.problem(422, "partly_refunded");
    api.execute(TestRequest::get(&path).subscriber(local(2))).await.problem(404, "order_not_found");

    // The serving province knows the actions on a roaming order, and only this one the card.
    bound(&api, 2, false).await;
    let now = api.node.context.replica.read(mpss_domain::State::now);
    let (order, payment) = (OrderId::issue(now, sichuan(), 1), PaymentId::issue(now, sichuan(), 2));
    let pay = command::PayRequest {
        payment,
        order,
        serving: sichuan(),
        msisdn: local(2),
        epoch: 1,
        scope: Scope::Roaming,
        location: sichuan(),
        account: AccountSelector::Kind(AccountKind::Bank),
        amount: Money::yuan(60),
        title: "a thing".into(),
        password_check: PasswordCheck { verifier_version: 1, matches: true, by_owner: false },
        kind: command::PaymentKind::Plain,
    };
    api.node.propose(Command::Pay(Box::new(pay))).await;
    let action = json!({"action": "refund_order", "amount": "60.00", "text": {"zh": "", "en": "some account"}});
    let theirs = json!({
        "order_id": order.to_string(), "payment_id": payment.to_string(), "status": "delivered", "actions": [action],
    });
    api.peers.replies(Reply::Responds(200, Vec::new(), theirs.to_string()));
    let effect = async |order: OrderId| {
        let body = read(&api, AGENT, &format!("/v1/orders/{order}/actions")).await.is(200).json();
        body["actions"][0]["text"]["en"].as_str().unwrap().to_owned()
    };
    let text = effect(order).await;
    assert!(text.starts_with("60.00 yuan goes back to card ****4567"), "{text}");
    assert_eq!(effect(OrderId::issue(now, sichuan(), 3)).await, "some account", "the payment is another order's");
}

#[tokio::test(start_paused = true)]
async fn incident_of_evicted_orders_is_refunded_once_with_a_result_for_each() {
    let api = TestApi::open().await;
    api.node.until("a cold policy", mpss_domain::State::cold_policy).await;
    let actors = api.node.actors().await;
    let accounts = [api.node.open(local(1), Money::yuan(10)).await, api.node.open(local(2), Money::yuan(10)).await];
    let balances = || api.node.context.replica.read(|state| accounts.map(|id| state.account(id).unwrap().available));
    let product = api.product(Scope::Local).await;
    let mut orders = Vec::new();
    for (key, last) in [("a", 1), ("b", 2), ("c", 2)] {
        let order = buy(&api, key, last, &product).await;
        deliver(&api, &order).await;
        orders.push(order);
    }
    let refund =
        command::RefundOrder { order: orders[2].parse().unwrap(), amount: Money::yuan(1), note: String::new() };
    api.node.propose(Command::RefundOrder(refund)).await;
    api.node.evict_all().await;

    let request = |ids: &[&str]| json!({"order_ids": ids, "reason": "outage, says 13900000001"});
    let first = orders[0].as_str();
    let second = orders[1].as_str();
    let refunded = orders[2].as_str();
    for (ids, code) in [(vec![], "out_of_range"), (vec![first; 501], "out_of_range"), (vec![first, "x"], "invalid_id")]
    {
        let field = api.post_as(AGENT, INCIDENTS, "bad", request(&ids)).await.problem(400, code);
        assert_eq!(field.as_deref(), Some("order_ids"));
    }
    api.post_as(AGENT, INCIDENTS, "none", request(&[refunded])).await.problem(422, "refund_exceeds_paid");
    api.post_as("dev-finance", INCIDENTS, "role", request(&[first])).await.problem(403, "not_permitted");

    let body = request(&[first, second, first, refunded, "O20260101120000000-51-00001"]);
    let waiting = api.post_as(AGENT, INCIDENTS, "all", body.clone()).await.is(202).json();
    let approval = format!("/v1/approvals/{}", waiting["approval_id"].as_str().unwrap());
    let path = format!("{approval}/orders");
    let before = read(&api, SUPERVISOR, &path).await.is(200).json();
    assert_eq!(
        either(&before["orders"], "refusal", "status"),
        ["waiting", "waiting", "refund_exceeds_paid", "order_not_found"]
    );
    assert_eq!((&before["amount"], &before["orders"][0]["msisdn"]), (&json!("2.00"), &json!(local(1).masked())));
    assert_eq!(before["reason"], "outage, says 139****0001");
    assert_eq!(read(&api, SUPERVISOR, &approval).await.is(200).json()["reason"], before["reason"]);
    assert_eq!(balances(), [Money::yuan(9); 2]);
    read(&api, "dev-operator", &path).await.problem(404, "approval_not_found");

    // The orders stay in memory for the decision, which does not name them.
    api.node.advance_time(3 * 3_600_000).await;
    api.post_as(SUPERVISOR, &format!("{approval}/decision"), "yes", json!({"approved": true})).await.is(200);
    assert_eq!(api.post_as(AGENT, INCIDENTS, "all", body).await.is(200).json()["status"], "done");
    let after = read(&api, AGENT, &path).await.is(200).json();
    assert_eq!(
        either(&after["orders"], "refusal", "status"),
        ["refunded", "refunded", "refund_exceeds_paid", "order_not_found"]
    );
    assert_eq!(balances(), [Money::yuan(10); 2]);
    actors.stop().await;
}
