//! Shipped products through the public API: recipient, shipment and receipt.

use mpss_domain::machine::reencrypt::SecretLocation;

use super::*;

fn shopping_order(last: u64, product: &str) -> Value {
    let mut body = purchase(last, product);
    body["recipient_name"] = json!("王芳");
    body["recipient_phone"] = json!("02088886666");
    body["recipient_address"] = json!("广州市天河区五山路381号");
    body
}

impl TestApi {
    /// Publishes a `shopping` product for 30 yuan.
    async fn shopping_product(&self) -> String {
        let sp =
            self.post("/v1/sps", "mall", json!({"name": "mall", "webhook_url": "http://mall"})).await.is(201).json();
        let upload = json!({
            "sp_id": sp["sp_id"], "title": "shoes", "application": "shopping", "scope": "local", "price": "30.00",
        });
        let product = self.post("/v1/products", "mall-upload", upload).await.is(201).json();
        let product = product["product_id"].as_str().unwrap().to_owned();
        let path = format!("/v1/products/{product}");
        self.post(&format!("{path}/review"), "mall-review", json!({"decision": "approve"})).await.is(200);
        self.post(&format!("{path}/publish"), "mall-publish", json!({})).await.is(200);
        product
    }

    async fn shipment_of(&self, order: &str) -> Value {
        self.get(&format!("/v1/orders/{order}")).await.is(200).json()["shipment"].take()
    }
}

#[tokio::test(start_paused = true)]
async fn product_is_shipped_and_received() {
    let api = TestApi::open().await;
    api.account(1, 100).await;
    let product = api.shopping_product().await;
    api.post("/v1/orders", "p0", purchase(1, &product)).await.problem(422, "recipient_needed");
    let first = api.post("/v1/orders", "buy", shopping_order(1, &product)).await.is(201);
    let mut other = shopping_order(1, &product);
    other["recipient_name"] = json!("李雷");
    api.post("/v1/orders", "buy", other).await.problem(422, "duplicate_request");
    let again = api.post("/v1/orders", "buy", shopping_order(1, &product)).await.is(201);
    assert_eq!(again.bytes, first.bytes);
    // An order response never contains the delivery address.
    let id = first.json()["order_id"].as_str().unwrap().to_owned();
    let path = format!("/v1/orders/{id}");
    let shown = api.get(&path).await.is(200);
    assert!(!String::from_utf8_lossy(&shown.bytes).contains("五山路"), "{shown:?}");
    assert_eq!(api.shipment_of(&id).await, json!({"status": "not_shipped"}));

    let sent = |carrier: &str| json!({"carrier": carrier, "tracking_number": "SF1020304050607"});
    let (ship, receive) = (format!("{path}/shipment"), format!("{path}/receipt"));
    api.post(&ship, "s0", sent("顺丰")).await.problem(422, "wrong_order_status");
    api.post(&format!("{path}/delivery"), "deliver", json!({"result": "accepted"})).await.is(200);
    let me = json!({"msisdn": "18900000001"});
    api.post(&receive, "r0", me.clone()).await.problem(422, "not_shipped");
    api.post(&ship, "s1", sent("顺丰")).await.is(200);
    api.post(&ship, "s2", sent("圆通")).await.problem(422, "already_shipped");
    let shipment_of = api.shipment_of(&id).await;
    assert_eq!((&shipment_of["status"], &shipment_of["carrier"]), (&json!("shipped"), &json!("顺丰")));
    api.post(&format!("{path}/reversal"), "back", json!({"reason": "no"})).await.problem(422, "already_shipped");
    api.post(&receive, "r1", json!({"msisdn": "18900000002"})).await.problem(422, "not_the_buyer");
    api.post(&receive, "r2", me).await.is(200);
    let shipment_of = api.shipment_of(&id).await;
    assert_eq!(
        (&shipment_of["status"], &shipment_of["tracking_number"]),
        (&json!("received"), &json!("SF1020304050607"))
    );
    let known = api.node.context.replica.read(|state| {
        let order = id.parse().expect("an order");
        state.shipment_of(order).is_some_and(|row| row.to.is_some())
    });
    assert!(!known, "the recipient is erased after receipt");
}

#[tokio::test(start_paused = true)]
async fn recipient_is_stored_only_under_the_vault_key() {
    let api = TestApi::open().await;
    api.account(1, 100).await;
    let order = shopping_order(1, &api.shopping_product().await);
    let closed = api.second_node(|context| context.pins = None);
    execute(&closed, TestRequest::post("/v1/orders", "buy", &order)).await.problem(422, "vault_not_configured");
    let placed = api.post("/v1/orders", "buy", order).await.is(201).json();
    let id: mpss_domain::OrderId = placed["order_id"].as_str().unwrap().parse().unwrap();

    let context = &api.node.context;
    let state = context.replica.read(Clone::clone);
    let stored = state.shipment_of(id).unwrap().to.as_ref().unwrap();
    assert!(!String::from_utf8_lossy(stored.as_bytes()).contains("王芳"));
    assert_eq!(mpss_core::recipients::decrypt(context, local(1), stored).unwrap().name, "王芳");
    assert!(mpss_core::recipients::decrypt(context, local(2), stored).is_err());

    // A key rotation finds it and can read it.
    let location = SecretLocation::Recipient(id, local(1));
    assert!(state.encrypted_values().any(|(found, _)| found == location));
    let vault = context.pins.as_ref().unwrap();
    assert_eq!(vault.reencrypt(&location, stored.as_bytes(), &*context.env.random), Ok(None));

    let _actors = api.node.actors().await;
    let settled = api.execute(TestRequest::get(format!("/v1/orders/{id}")).header("prefer", "wait=30")).await;
    assert_eq!(settled.is(200).json()["status"], "delivered");
    let webhooks = api.node.sps.batches.lock().concat();
    assert_eq!(webhooks[0].recipient.as_ref().unwrap().name, "王芳");
}

#[tokio::test(start_paused = true)]
async fn incomplete_recipient_names_the_field() {
    let api = TestApi::open().await;
    api.account(1, 100).await;
    let product = api.shopping_product().await;
    for missing in ["recipient_name", "recipient_phone", "recipient_address"] {
        let mut body = shopping_order(1, &product);
        body.as_object_mut().unwrap().remove(missing);
        let response = api.post("/v1/orders", "half", body).await;
        assert_eq!(response.problem(400, "missing_field").as_deref(), Some(missing));
    }
    for (field, value, code) in [
        ("recipient_name", json!(""), "invalid_text"),
        ("recipient_phone", json!("1".repeat(21)), "invalid_text"),
        ("recipient_address", json!("天".repeat(201)), "invalid_text"),
        ("recipient_address", json!(7), "wrong_type"),
    ] {
        let mut body = shopping_order(1, &product);
        body[field] = value;
        let response = api.post("/v1/orders", "bad", body).await;
        assert_eq!(response.problem(400, code).as_deref(), Some(field));
    }
    let mut both = shopping_order(1, &product);
    both["bill_number"] = json!("E-1");
    both["bill_amount"] = json!("1.00");
    let response = api.post("/v1/orders", "both", both).await;
    assert_eq!(response.problem(400, "conflicting_fields").as_deref(), Some("recipient_name"));
    let other = api.product(Scope::Local).await;
    api.post("/v1/orders", "soap", shopping_order(1, &other)).await.problem(422, "product_not_shippable");
    let path = "/v1/orders/O20260101120000000-44-00001";
    let sent = json!({"carrier": "顺丰", "tracking_number": "with space"});
    let response = api.post(&format!("{path}/shipment"), "s", sent).await;
    assert_eq!(response.problem(400, "invalid_id").as_deref(), Some("tracking_number"));
    let sent = json!({"carrier": "顺丰", "tracking_number": "SF1"});
    api.post(&format!("{path}/shipment"), "s", sent).await.problem(404, "order_not_found");
    api.post(&format!("{path}/receipt"), "r", json!({"msisdn": "18900000001"})).await.problem(404, "order_not_found");
}
