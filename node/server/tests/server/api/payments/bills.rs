//! Bills through the public API: queried at their SP, and paid exactly and once.

use mpss_domain::{Command, command};
use mpss_gateways::sp::{BillResponse, BillStatus};
use mpss_test_province::SpMode;

use super::*;

const BILL: &str = "E-2026-10-008650";

fn due(amount: &str) -> BillResponse {
    let (payer, period) = (Some("李*".to_owned()), Some("2026-10".to_owned()));
    BillResponse { status: BillStatus::Due, amount: Some(amount.to_owned()), payer, period, customer: None }
}

fn bill_order(last: u64, product: &str, number: &str, amount: &str) -> Value {
    let mut body = purchase(last, product);
    body["bill_number"] = json!(number);
    body["bill_amount"] = json!(amount);
    body
}

impl TestApi {
    /// A product that pays bills of up to 500 yuan.
    async fn bill_product(&self) -> String {
        let sp =
            self.post("/v1/sps", "grid", json!({"name": "grid", "webhook_url": "http://grid"})).await.is(201).json();
        let upload = json!({
            "sp_id": sp["sp_id"], "title": "power", "application": "bill_payment", "scope": "local",
            "price": "500.00",
        });
        let product = self.post("/v1/products", "grid-upload", upload).await.is(201).json();
        let product = product["product_id"].as_str().unwrap().to_owned();
        let path = format!("/v1/products/{product}");
        self.post(&format!("{path}/review"), "grid-review", json!({"decision": "approve"})).await.is(200);
        self.post(&format!("{path}/publish"), "grid-publish", json!({})).await.is(200);
        product
    }

    fn bill_is(&self, response: BillResponse) {
        self.node.sps.bills.lock().insert(BILL.to_owned(), response);
    }

    async fn bill_status(&self, product: &str) -> Value {
        self.get(&format!("/v1/products/{product}/bill?number={BILL}")).await.is(200).json()
    }
}

#[tokio::test(start_paused = true)]
async fn bill_is_not_queried_while_too_many_queries_await_its_sp() {
    let node = TestNode::start_with(|settings| settings.sp.bill_queries_in_flight_max = 1).await;
    let api = TestApi::with_node(node, |_| {});
    api.account(1, 100).await;
    let product = api.bill_product().await;
    let context = &api.node.context;
    api.bill_is(due("86.50"));
    let sp = context.replica.read(|state| state.product(product.parse().unwrap()).unwrap().terms().sp);
    let earlier = context.bill_queries.try_take(sp, 1);
    let pay = async || api.post("/v1/orders", "pay", bill_order(1, &product, BILL, "86.50")).await;
    let refused = pay().await.is(503).json();
    assert!(refused["detail"].as_str().unwrap().contains("sp.bill_queries_in_flight_max"), "{refused}");
    drop(earlier);
    pay().await.is(201);
}

#[tokio::test(start_paused = true)]
async fn bill_is_shown_and_paid_exactly() {
    let api = TestApi::open().await;
    let account = api.account(1, 100).await;
    api.account(2, 100).await;
    let product = api.bill_product().await;
    api.bill_is(BillResponse::UNKNOWN);
    assert_eq!(api.bill_status(&product).await["status"], "unknown");
    api.post("/v1/orders", "p0", bill_order(1, &product, BILL, "86.50")).await.problem(422, "bill_not_found");

    api.bill_is(due("86.50"));
    let shown = api.bill_status(&product).await;
    assert_eq!(
        shown,
        json!({
            "product_id": product, "bill_number": BILL, "status": "due", "amount": "86.50", "payer": "李*",
            "period": "2026-10",
        })
    );
    api.post("/v1/orders", "p1", bill_order(1, &product, BILL, "86.49")).await.problem(422, "price_changed");
    api.post("/v1/orders", "p2", purchase(1, &product)).await.problem(422, "bill_needed");
    let created = || TestRequest::post("/v1/orders", "pay", &bill_order(1, &product, BILL, "86.50"));
    let first = api.execute(created()).await.is(201);
    let order = first.json();
    assert_eq!((&order["amount"], &order["bill_number"]), (&json!("86.50"), &json!(BILL)));
    let statement = api.get(&format!("/v1/accounts/{account}/statement")).await.is(200).json();
    assert_eq!(statement["entries"].as_array().unwrap().last().unwrap()["balance"], "13.50");
    // The SP still reports the bill as due, but it must not be paid again.
    let being_paid = json!({
        "product_id": product, "bill_number": BILL, "status": "being_paid", "payer": "李*", "period": "2026-10",
    });
    assert_eq!(api.bill_status(&product).await, being_paid);
    api.post("/v1/orders", "p3", bill_order(2, &product, BILL, "86.50")).await.problem(422, "bill_being_paid");
    // The domain alone would accept another amount if the first order were reversed at that moment.
    api.post("/v1/orders", "less", bill_order(2, &product, BILL, "0.01")).await.problem(422, "price_changed");

    // Regardless of what the SP reports, a paid bill is not paid again, and the first request is replayed.
    let id = order["order_id"].as_str().unwrap();
    api.post(&format!("/v1/orders/{id}/delivery"), "deliver", json!({"result": "accepted"})).await.is(200);
    let paid = api.bill_status(&product).await;
    assert_eq!((&paid["status"], paid.get("amount")), (&json!("paid"), None));
    api.post("/v1/orders", "p4", bill_order(2, &product, BILL, "86.50")).await.problem(422, "bill_paid");
    api.bill_is(BillResponse { status: BillStatus::Paid, amount: None, payer: None, period: None, customer: None });
    let again = api.execute(created()).await.is(201);
    assert_eq!((again.header("idempotent-replayed"), &again.bytes), (Some("true"), &first.bytes));
    api.node.sps.behave("grid", SpMode::Silent);
    api.execute(created()).await.is(201);
    let half = json!({"amount": "40.00", "reason": "half"});
    api.post(&format!("/v1/orders/{id}/refunds"), "half", half).await.problem(422, "whole_units_only");
}

#[tokio::test(start_paused = true)]
async fn invalid_or_missing_sp_response_moves_no_money() {
    let api = TestApi::open().await;
    let account = api.account(1, 100).await;
    let product = api.bill_product().await;
    for amount in ["86.505", "-1.00", "0.00", "much", "99999999999999999999.00"] {
        api.bill_is(due(amount));
        api.post("/v1/orders", "pay", bill_order(1, &product, BILL, "86.50")).await.problem(503, "unavailable");
        api.get(&format!("/v1/products/{product}/bill?number={BILL}")).await.problem(503, "unavailable");
    }
    api.bill_is(BillResponse { status: BillStatus::Due, amount: None, payer: None, period: None, customer: None });
    api.post("/v1/orders", "pay", bill_order(1, &product, BILL, "86.50")).await.problem(503, "unavailable");
    api.node.sps.behave("grid", SpMode::Garbage);
    api.post("/v1/orders", "pay", bill_order(1, &product, BILL, "86.50")).await.problem(503, "unavailable");
    api.node.sps.behave("grid", SpMode::Accepts);
    api.bill_is(BillResponse { status: BillStatus::Paid, amount: None, payer: None, period: None, customer: None });
    api.post("/v1/orders", "pay", bill_order(1, &product, BILL, "86.50")).await.problem(422, "bill_paid");

    for (field, value, code) in [
        ("bill_number", json!("with space"), "invalid_id"),
        ("bill_number", json!("9".repeat(33)), "invalid_id"),
        ("bill_number", json!(7), "wrong_type"),
        ("bill_amount", json!("1.001"), "invalid_amount"),
        ("bill_amount", json!(86.5), "wrong_type"),
    ] {
        let mut body = bill_order(1, &product, BILL, "86.50");
        body[field] = value;
        let response = api.post("/v1/orders", "bad", body).await;
        assert_eq!(response.problem(400, code).as_deref(), Some(field));
    }
    for missing in ["bill_number", "bill_amount"] {
        let mut body = bill_order(1, &product, BILL, "86.50");
        body.as_object_mut().unwrap().remove(missing);
        let response = api.post("/v1/orders", "half", body).await;
        assert_eq!(response.problem(400, "missing_field").as_deref(), Some(missing));
    }
    let path = format!("/v1/products/{product}/bill");
    assert_eq!(api.get(&path).await.problem(400, "missing_field").as_deref(), Some("number"));
    let nothing = "/v1/products/G20260101120000000-44-00001/bill?number=1";
    api.get(nothing).await.problem(404, "product_not_found");
    let other = api.product(Scope::Local).await;
    api.get(&format!("/v1/products/{other}/bill?number=1")).await.problem(422, "not_for_bills");
    // The refusal was not stored under the idempotency key.
    api.bill_is(due("86.50"));
    api.post("/v1/orders", "pay", bill_order(1, &product, BILL, "86.50")).await.is(201);
    let statement = api.get(&format!("/v1/accounts/{account}/statement")).await.is(200).json();
    assert_eq!(statement["entries"].as_array().unwrap().last().unwrap()["balance"], "13.50");
}

/// As [`bill_order`], without the password.
fn without_password(last: u64, product: &str, number: &str, amount: &str) -> Value {
    let mut body = bill_order(last, product, number, amount);
    body.as_object_mut().unwrap().remove("payment_password");
    body
}

#[tokio::test(start_paused = true)]
async fn later_bill_of_same_customer_needs_no_password() {
    let api = TestApi::open().await;
    let account = api.account(1, 1_000).await;
    api.account(2, 1_000).await;
    let product = api.bill_product().await;
    let bill = |number: &str, amount: &str, customer: Option<&str>| {
        let response = BillResponse { customer: customer.map(str::to_owned), ..due(amount) };
        api.node.sps.bills.lock().insert(number.to_owned(), response);
    };
    bill("B-1", "300.00", Some("flat 7"));
    bill("B-2", "200.00", Some("flat 7"));
    bill("B-3", "200.01", Some("flat 7"));
    bill("B-4", "10.00", Some("flat 8"));
    bill("B-5", "10.00", None);
    // No subscriber may pay this one without the password.
    bill("B-6", "10.00", Some(&"7".repeat(65)));
    bill("B-7", "10.00", Some(&"7".repeat(65)));
    bill("B-8", "10.00", Some(""));
    bill("B-9", "10.00", Some(""));
    let order = |key: &'static str, body: Value| api.post("/v1/orders", key, body);
    order("o1", without_password(1, &product, "B-2", "200.00")).await.problem(422, "password_needed");
    order("o2", bill_order(1, &product, "B-1", "300.00")).await.is(201);
    for (key, number) in [("p7", "B-7"), ("p9", "B-9")] {
        order(key, bill_order(1, &product, number, "10.00")).await.is(201);
    }
    let created = || TestRequest::post("/v1/orders", "o3", &without_password(1, &product, "B-2", "200.00"));
    let first = api.execute(created()).await.is(201);
    assert_eq!(api.execute(created()).await.is(201).bytes, first.bytes, "the response is replayed");
    // With the password it is a different request, and without the bill it needs one.
    let with_password = TestRequest::post("/v1/orders", "o3", &bill_order(1, &product, "B-2", "200.00"))
        .header("authorization", format!("Bearer {}", mpss_core::staff::built_in::CHANNEL.token));
    api.execute(with_password).await.problem(422, "duplicate_request");
    let mut body = purchase(1, &product);
    body.as_object_mut().unwrap().remove("payment_password");
    assert_eq!(order("o4", body).await.problem(400, "missing_field").as_deref(), Some("payment_password"));
    for (key, payer, number, amount) in [
        ("o5", 1, "B-3", "200.01"),
        ("o6", 1, "B-4", "10.00"),
        ("o7", 1, "B-5", "10.00"),
        ("o8", 1, "B-6", "10.00"),
        ("o9", 1, "B-8", "10.00"),
        ("o10", 2, "B-4", "10.00"),
    ] {
        order(key, without_password(payer, &product, number, amount)).await.problem(422, "password_needed");
    }
    let shown = api.get(&format!("/v1/accounts/{account}")).await.is(200).json();
    assert_eq!((&shown["balance"], &shown["used_today"]), (&json!("480.00"), &json!("0.00")));
}

#[tokio::test(start_paused = true)]
async fn bill_without_password_is_refused_unless_its_payer_orders_it() {
    let api = TestApi::open().await;
    let account = api.account(1, 1_000).await;
    let product = api.bill_product().await;
    for number in ["B-1", "B-2", "B-3"] {
        let bill = BillResponse { customer: Some("flat 7".to_owned()), ..due("200.00") };
        api.node.sps.bills.lock().insert(number.to_owned(), bill);
    }
    api.post("/v1/orders", "first", bill_order(1, &product, "B-1", "200.00")).await.is(201);
    let body = |number| without_password(1, &product, number, "200.00");
    let order = |number| TestRequest::post("/v1/orders", number, &body(number));
    let sign_in = async |last| {
        let body = json!({"msisdn": local(last).to_string(), "payment_password": TEST_PASSWORD});
        api.post("/v1/sessions", "sign-in", body).await.is(200).json()["token"].as_str().unwrap().to_owned()
    };
    let in_session = |token: &str| order("B-2").anonymous().header("mpss-session", token);
    api.account(2, 1).await;
    let remote = without_password(1, "G20260101120000000-51-00001", "B-2", "200.00");
    let agent = format!("Bearer {}", mpss_core::staff::built_in::AGENT.token);
    for request in [
        order("B-2").anonymous(),
        order("B-2").subscriber(local(2)),
        order("B-2").header("authorization", &agent),
        in_session(&sign_in(2).await),
        // The other province would trust the forwarded request.
        TestRequest::post("/v1/orders", "remote", &remote).header("authorization", &agent),
    ] {
        api.execute(request).await.problem(422, "password_needed");
    }
    let lines = batches::batch([("local", body("B-2")), ("remote", remote)]);
    let response = api.execute(TestRequest::post("/v1/order-batches", "batch", &lines).anonymous()).await.is(200);
    assert_eq!(batches::outcomes(&response), ["password_needed"; 2]);

    // A channel verifies only the numbers of its own province.
    let mut visiting = body("B-2");
    visiting["msisdn"] = json!(mpss_test_province::visitor(1).to_string());
    api.post("/v1/orders", "visitor", visiting.clone()).await.problem(403, "not_your_province");
    let by_channel = TestRequest::post("/v1/order-batches", "batch", &batches::batch([("visitor", visiting)]))
        .header("authorization", format!("Bearer {}", mpss_core::staff::built_in::CHANNEL.token));
    assert_eq!(batches::outcomes(&api.execute(by_channel).await), ["not_your_province"]);

    let session = sign_in(1).await;
    api.execute(in_session(&session)).await.is(201);
    api.execute(in_session(&format!("{session}AAAA"))).await.problem(401, "credential_invalid");
    api.execute(order("B-3").anonymous().header("mpss-forwarded", "51")).await.is(201);
    assert_eq!(api.get(&format!("/v1/accounts/{account}")).await.is(200).json()["balance"], "400.00");
}

#[tokio::test(start_paused = true)]
async fn bill_limits_are_configurable() {
    let api = TestApi::open().await;
    api.account(1, 1_000).await;
    let product = api.bill_product().await;
    let mut rules = api.get("/v1/bill-policy").await.is(200).json();
    assert_eq!((&rules["version"], rules["limits"].as_array().unwrap().len()), (&json!(0), 9));
    let set = |key: &str, rules: &Value| api.execute(TestRequest::change("PUT", "/v1/bill-policy", key, rules));
    assert_eq!(set("same", &rules).await.problem(400, "out_of_range").as_deref(), Some("version"));
    rules["version"] = json!(1);
    let of = |rules: &Value, kind: &str, tier: &str| {
        let lines = rules["limits"].as_array().unwrap();
        lines.iter().position(|line| line["account_kind"] == kind && line["tier"] == tier).unwrap()
    };
    let line = of(&rules, "virtual", "basic");
    rules["limits"][line]["per_payment"] = json!("80.00");
    for (field, value, response) in [
        ("known_for_ms", json!(0), "known_for_ms"),
        ("without_password_per_payment", json!("-1.00"), "without_password_per_payment"),
        ("without_password_per_payment", json!("500.01"), "limits"),
        ("limits", json!([]), "limits"),
        ("limits", json!(vec![rules["limits"][0].clone(); 2]), "limits"),
        (
            "limits",
            json!([{"account_kind": "gold", "tier": "full", "per_payment": "1.00", "daily": "1.00"}]),
            "limits.*.account_kind",
        ),
        (
            "limits",
            json!([{"account_kind": "bank", "tier": "x", "per_payment": "1.00", "daily": "1.00"}]),
            "limits.*.tier",
        ),
    ] {
        let mut wrong = rules.clone();
        wrong[field] = value;
        let reply = set("wrong", &wrong).await;
        assert_eq!((reply.status.as_u16(), &reply.json()["field"]), (400, &json!(response)), "{}", reply.json());
    }
    let mut upside_down = rules.clone();
    upside_down["limits"][line]["daily"] = json!("79.99");
    assert_eq!(set("wrong", &upside_down).await.problem(400, "invalid_policy").as_deref(), Some("limits"));

    set("rules", &rules).await.is(200);
    assert_eq!(api.get("/v1/bill-policy").await.is(200).json(), rules);
    set("again", &rules).await.problem(422, "policy_not_newer");
    api.bill_is(due("80.01"));
    let pay = |amount: &'static str| api.post("/v1/orders", amount, bill_order(1, &product, BILL, amount));
    pay("80.01").await.problem(422, "per_payment_limit_exceeded");
    api.bill_is(due("80.00"));
    pay("80.00").await.is(201);
}

#[tokio::test(start_paused = true)]
async fn bill_of_an_evicted_order_stays_paid() {
    let api = TestApi::open().await;
    api.account(1, 200).await;
    let product = api.bill_product().await;
    api.bill_is(due("86.50"));
    let order = api.post("/v1/orders", "pay", bill_order(1, &product, BILL, "86.50")).await.is(201).json();
    let responses = vec![(order["order_id"].as_str().unwrap().parse().unwrap(), true)];
    api.node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses })).await;
    api.node.evict_all().await;
    assert_eq!(api.bill_status(&product).await["status"], "paid");
    api.post("/v1/orders", "again", bill_order(1, &product, BILL, "86.50")).await.problem(422, "bill_paid");
}
