//! Tickets through the public API: shown to their buyer, checked once at a gate.

use mpss_secrets::ticket_signer::TicketSigner;

use super::*;

impl TestApi {
    /// Publishes a concert for two yuan and returns a delivered order of `quantity` tickets.
    async fn tickets(&self, quantity: u32) -> String {
        let sp = json!({"name": "hall", "webhook_url": "http://127.0.0.1:9/"});
        let sp = self.post("/v1/sps", "hall-sp", sp).await.is(201).json();
        let upload = json!({
            "sp_id": sp["sp_id"], "title": "concert", "application": "ticketing", "scope": "local", "price": "2.00",
        });
        let product = self.post("/v1/products", "hall-upload", upload).await.is(201).json();
        let product = product["product_id"].as_str().unwrap().to_owned();
        let path = format!("/v1/products/{product}");
        self.post(&format!("{path}/review"), "hall-review", json!({"decision": "approve"})).await.is(200);
        self.post(&format!("{path}/publish"), "hall-publish", json!({})).await.is(200);
        let mut purchase = purchase(1, &product);
        purchase["quantity"] = json!(quantity);
        let order = self.post("/v1/orders", "hall-buy", purchase).await.is(201).json();
        let order = order["order_id"].as_str().unwrap().to_owned();
        assert!(self.shown(&order).await.is_empty(), "nothing is revealed before delivery");
        let accepted = json!({"result": "accepted"});
        self.post(&format!("/v1/orders/{order}/delivery"), "hall-deliver", accepted).await.is(200);
        order
    }

    async fn shown(&self, order: &str) -> Vec<Value> {
        let response = self.get(&format!("/v1/orders/{order}/tickets?msisdn={}", local(1))).await.is(200);
        assert_eq!(response.header("cache-control"), Some("no-store"));
        response.json()["tickets"].as_array().unwrap().clone()
    }

    async fn gate(&self, key: &str, code: &Value) -> TestResponse {
        self.post("/v1/tickets/check", key, json!({ "code": code })).await
    }
}

#[tokio::test(start_paused = true)]
async fn ticket_admits_once() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let order = api.tickets(3).await;
    let tickets = api.shown(&order).await;
    let observed: Vec<_> = tickets.iter().map(|ticket| (&ticket["position"], &ticket["status"])).collect();
    assert_eq!(observed, [1, 2, 3].map(|position| (json!(position), json!("valid"))).each_ref().map(|(a, b)| (a, b)));

    let first = api.gate("gate-1", &tickets[0]["code"]).await.is(200);
    let body = first.json();
    assert_eq!((&body["order_id"], &body["position"], &body["title"]), (&json!(order), &json!(1), &json!("concert")));
    // The gate lost the response and retries; another gate receives the same ticket, typed by hand.
    let again = api.gate("gate-1", &tickets[0]["code"]).await.is(200);
    assert_eq!((again.header("idempotent-replayed"), &again.bytes), (Some("true"), &first.bytes));
    let typed = json!(tickets[0]["code"].as_str().unwrap().to_lowercase().replace('-', " "));
    let second = api.gate("gate-2", &typed).await;
    second.problem(422, "ticket_used");
    assert_eq!(second.json()["checked_at"], body["checked_at"], "with the time of the first");
    let now = api.shown(&order).await;
    assert_eq!((&now[0]["status"], &now[0]["checked_at"]), (&json!("checked"), &body["checked_at"]));

    // An unused ticket can be refunded, and is then void.
    let refund = |amount: &str| json!({"amount": amount, "reason": "it rains"});
    let refunds = format!("/v1/orders/{order}/refunds");
    api.post(&refunds, "all", refund("6.00")).await.problem(422, "ticket_used");
    api.post(&refunds, "half", refund("1.00")).await.problem(422, "whole_units_only");
    api.post(&refunds, "one", refund("2.00")).await.is(201);
    assert_eq!(api.shown(&order).await[2]["status"], "refunded");
    api.gate("gate-3", &tickets[2]["code"]).await.problem(422, "ticket_void");
    let reason = json!({"reason": "it rains"});
    let reversal = api.post(&format!("/v1/orders/{order}/reversal"), "undo", reason).await;
    assert!(reversal.status.is_client_error(), "a ticket was used: {}", reversal.json());
    api.gate("gate-4", &tickets[1]["code"]).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn forged_ticket_is_refused() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let order = api.tickets(1).await;
    let code = api.shown(&order).await[0]["code"].as_str().unwrap().to_owned();
    let last = if code.ends_with('7') { '8' } else { '7' };
    let forged = format!("{}{last}", &code[..code.len() - 1]);
    for (key, code) in [("f1", forged.as_str()), ("f2", ""), ("f3", "票"), ("f4", &code[..38]), ("f5", &order)] {
        api.gate(key, &json!(code)).await.problem(422, "ticket_not_found");
    }
    assert_eq!(api.gate("f6", &json!(7)).await.problem(400, "wrong_type").as_deref(), Some("code"));
    // A code of another province is verified by that province.
    let order_id = format!("{}51{}", &order[..19], &order[21..]).parse().unwrap();
    let theirs =
        TicketSigner::new(&[9; 32]).sign(mpss_domain::fulfilment::tickets::TicketId { order: order_id, position: 1 });
    let response = api.gate("f7", &json!(theirs)).await;
    assert_ne!(response.json()["code"], "ticket_not_found", "it was forwarded");

    let path = format!("/v1/orders/{order}/tickets");
    api.get(&format!("{path}?msisdn={}", local(2))).await.problem(422, "not_the_buyer");
    assert_eq!(api.get(&path).await.problem(400, "missing_field").as_deref(), Some("msisdn"));
    let unknown_path = format!("/v1/orders/O20260101120000000-44-00001/tickets?msisdn={}", local(1));
    api.get(&unknown_path).await.problem(404, "order_not_found");

    let closed = api.second_node(|context| context.tickets = None);
    let check = TestRequest::post("/v1/tickets/check", "closed", &json!({ "code": code }));
    execute(&closed, check.clone()).await.problem(422, "tickets_not_configured");
    let other = api.second_node(|context| context.tickets = Some(TicketSigner::new(&[1; 32])));
    execute(&other, check.clone()).await.problem(422, "ticket_not_found");
    // Neither attempt used the ticket.
    execute(&api.router, check).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn gate_that_checks_valid_tickets_exceeds_its_daily_changes() {
    let node = TestNode::start_with(|settings| settings.http.caller_changes_max = 3).await;
    let api = TestApi::with_node(node, |_| {});
    api.account(1, 20).await;
    let order = api.tickets(6).await;
    let gate = crate::api::guessing::client_at(&api, 1);
    for (turn, ticket) in api.shown(&order).await.iter().enumerate() {
        let check = TestRequest::post("/v1/tickets/check", &format!("gate-{turn}"), &json!({ "code": ticket["code"] }));
        execute(&gate, check.anonymous()).await.is(200);
    }
}

#[tokio::test(start_paused = true)]
async fn gate_of_another_merchant_or_product_leaves_the_ticket_unused() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let order = api.tickets(1).await;
    let code = &api.shown(&order).await[0]["code"];
    for (field, id) in [("sp_id", "S20260101120000000-44-00001"), ("product_id", "G20260101120000000-44-00001")] {
        api.post("/v1/tickets/check", field, json!({ "code": code, field: id })).await.problem(422, "ticket_not_found");
    }
    let sp = api.node.context.replica.read(|state| state.order(order.parse().unwrap()).unwrap().sp.to_string());
    api.post("/v1/tickets/check", "own", json!({ "code": code, "sp_id": sp })).await.is(200);
}
