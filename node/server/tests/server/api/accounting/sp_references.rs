//! An SP's references and open amounts, from the charge to the statement.

use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_domain::{Command, command};

use super::*;
use crate::api::payments::confirmations::confirmation;
use crate::api::payments::sp::TestSp;

/// A reference that a spreadsheet would run, and that needs encoding in a query.
const REFERENCE: &str = "=1+1&a/b";
const FIND: &str = "/v1/sp/orders?reference=%3D1%2B1%26a%2Fb";

/// Returns an SP whose product takes any amount up to one yuan.
async fn taxi(api: &TestApi, byte: u8) -> TestSp {
    let product = api.node.open_amount_product(Scope::Local).await.to_string();
    api.partner_selling(product, SpKeyAlgorithm::HmacSha256, byte).await
}

/// Returns a charge of the SP's product with the further fields `more`.
fn charge(sp: &TestSp, key: &str, mut more: Value) -> TestRequest {
    more["msisdn"] = json!(local(1).to_string());
    more["product_id"] = json!(sp.product);
    TestRequest::post("/v1/sp/charges", key, &more)
}

#[tokio::test(start_paused = true)]
async fn reference_names_its_order_in_every_response_even_after_eviction() {
    let api = TestApi::open_for_finance().await;
    api.account(1, 10).await;
    let sp = taxi(&api, 1).await;
    let rival = taxi(&api, 2).await;
    let terms = json!({"reference": REFERENCE, "amount": "0.80", "reserve": true});
    let first = api.as_sp(&sp, charge(&sp, "first", terms.clone())).await.is(201);
    let order = first.json()["order_id"].as_str().unwrap().to_owned();
    assert_eq!([&first.json()["reference"], &first.json()["amount"]], [REFERENCE, "0.80"]);
    api.post("/v1/confirmations", "yes", confirmation(&order, &api.code_sent(), "agree")).await.is(201);
    let capture = |key: &str, body: Value| TestRequest::post(format!("/v1/sp/orders/{order}/charge"), key, &body);
    api.as_sp(&sp, capture("more", json!({"amount": "0.81"}))).await.problem(422, "amount_out_of_range");
    api.as_sp(&sp, capture("both", json!({"amount": "0.30", "quantity": 2}))).await.problem(400, "invalid_value");
    assert_eq!(api.as_sp(&sp, capture("part", json!({"amount": "0.30"}))).await.is(200).json()["amount"], "0.30");
    let responses = vec![(order.parse().unwrap(), true)];
    api.node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses })).await;
    let day = api.next_day().await;
    api.node.evict_all().await;
    assert!(api.state().order(order.parse().unwrap()).is_none(), "the order is on disk");

    let found = api.as_sp(&sp, TestRequest::get(FIND)).await.is(200).json();
    assert_eq!([&found["order_id"], &found["reference"], &found["amount"]], [order.as_str(), REFERENCE, "0.30"]);
    api.as_sp(&rival, TestRequest::get(FIND)).await.problem(404, "order_not_found");
    let second = api.as_sp(&sp, charge(&sp, "second", terms.clone())).await;
    second.problem(422, "reference_used");
    assert_eq!(second.json()["order_id"], order);
    assert_eq!(api.as_sp(&sp, charge(&sp, "first", terms.clone())).await.is(201).bytes, first.bytes);
    api.as_sp(&rival, charge(&sp, "probe", terms.clone())).await.problem(422, "product_not_found");
    api.as_sp(&rival, charge(&rival, "own", terms)).await.is(201);

    let events = api.as_sp(&sp, TestRequest::get("/v1/sp/events")).await.is(200).json();
    let references: Vec<_> = events["events"].as_array().unwrap().iter().map(|event| &event["reference"]).collect();
    assert_eq!(references, [REFERENCE; 3], "reserved, deliver and delivered: {events}");
    let statement = api.as_sp(&sp, TestRequest::get(format!("/v1/sp/statements/{day}"))).await.rows();
    assert_eq!(column(&statement, "reference"), [format!("'{REFERENCE}").as_str(), ""]);
    assert_eq!(column(&statement, "amount_fen"), ["30", "30"]);
}

#[tokio::test(start_paused = true)]
async fn refused_amount_is_reported_with_its_field_and_limit() {
    let api = TestApi::open_newest().await;
    api.account(1, 10).await;
    let open = taxi(&api, 1).await;
    let fixed = api.partner(SpKeyAlgorithm::HmacSha256, 2).await;
    let cases = [
        (&open, json!({}), "amount_needed", "State the amount"),
        (&open, json!({"amount": "1.01"}), "amount_above_price", "at most 1.00 yuan"),
        (&fixed, json!({"amount": "0.50"}), "amount_not_open", "The price is 1.00 yuan"),
    ];
    for (sp, fields, code, detail) in cases {
        let refused = api.as_sp(sp, charge(sp, code, fields)).await;
        assert_eq!(refused.problem(422, code).as_deref(), Some("amount"));
        assert!(refused.text("detail").contains(detail), "{}", refused.json());
    }
}

#[tokio::test(start_paused = true)]
async fn reservation_ends_a_wait_shows_its_deadline_and_is_charged_or_released_once() {
    let api = TestApi::open_newest().await;
    api.account(1, 10).await;
    let sp = taxi(&api, 1).await;
    let request = async |key: &str| {
        let terms = json!({"reference": key, "amount": "0.80", "reserve": true});
        api.as_sp(&sp, charge(&sp, key, terms)).await.is(201).text("order_id")
    };
    let reply = async |order: &str, decision: &str| {
        api.post("/v1/confirmations", order, confirmation(order, &api.code_sent(), decision)).await
    };
    let step = async |order: &str, step: &str, key: &str, body: Value| {
        api.as_sp(&sp, TestRequest::post(format!("/v1/sp/orders/{order}/{step}"), key, &body)).await
    };
    let order = request("ride").await;
    let early = step(&order, "charge", "early", json!({})).await;
    early.problem(422, "wrong_order_status");
    assert_eq!(early.json()["retryable"], true);
    reply(&order, "agree").await.is(201);

    let deadline = mpss_values::Timestamp::from(api.state().order(order.parse().unwrap()).unwrap().wait_deadline);
    for path in [format!("/v1/sp/orders/{order}"), "/v1/sp/orders?reference=ride".to_owned()] {
        // The clock is paused, so it advances only if the request waits.
        let query = api.as_sp(&sp, TestRequest::get(path).header("prefer", "wait=10"));
        let found = tokio::time::timeout(std::time::Duration::from_secs(9), query).await.unwrap().is(200).json();
        assert_eq!((&found["status"], &found["reserved_until"]), (&json!("reserved"), &json!(deadline)));
    }
    for (field, value) in [("amount", json!("0.81")), ("quantity", json!(2))] {
        let refused = step(&order, "charge", field, json!({field: value})).await;
        assert_eq!(refused.problem(422, "amount_out_of_range").as_deref(), Some(field));
        assert_eq!(refused.text("detail"), "The charge must be above zero and at most the reserved 0.80 yuan.");
    }
    step(&order, "charge", "part", json!({"amount": "0.30"})).await.is(200);
    let again = step(&order, "charge", "again", json!({})).await;
    again.problem(422, "wrong_order_status");
    assert_eq!(again.json()["retryable"], false);
    let charged = api.as_sp(&sp, TestRequest::get(format!("/v1/sp/orders/{order}"))).await.is(200).json();
    assert_eq!((&charged["amount"], charged.get("reserved_until")), (&json!("0.30"), None));
    let why = api.as_sp(&sp, TestRequest::get(format!("/v1/sp/orders/{order}/why"))).await.is(200).json().to_string();
    assert!(why.contains("placed through the merchant's interface"), "{why}");
    let refund = json!({"amount": "0.10", "reason": "缺货"});
    assert_eq!(step(&order, "refunds", "undelivered", refund.clone()).await.json()["retryable"], true);

    let unused = request("unused").await;
    reply(&unused, "agree").await.is(201);
    let reason = json!({"reason": "行程取消"});
    assert_eq!(step(&unused, "reversal", "release", reason.clone()).await.is(200).text("status"), "reversed");

    let declined = request("declined").await;
    reply(&declined, "refuse").await;
    for (name, body) in [("charge", json!({})), ("refunds", refund), ("reversal", reason)] {
        let refused = step(&declined, name, name, body).await;
        refused.problem(422, "wrong_order_status");
        assert_eq!(refused.text("detail"), "The order is `declined`, so this step is no longer possible.");
        assert_eq!(refused.json()["retryable"], false);
    }
}

#[tokio::test(start_paused = true)]
async fn invalid_reference_or_amount_is_refused_and_creates_no_order() {
    let api = TestApi::open_newest().await;
    api.account(1, 10).await;
    let open = taxi(&api, 1).await;
    let fixed = api.partner(SpKeyAlgorithm::HmacSha256, 2).await;
    let cases = [
        (&open, json!({"reference": ""}), 400, "invalid_id"),
        (&open, json!({"reference": "r".repeat(65)}), 400, "invalid_id"),
        (&open, json!({"reference": "a b"}), 400, "invalid_id"),
        (&open, json!({"reference": "订单1"}), 400, "invalid_id"),
        (&open, json!({"amount": "0.50", "quantity": 2}), 400, "invalid_value"),
        (&open, json!({"amount": "1.01"}), 422, "amount_above_price"),
        (&open, json!({"amount": "0.00"}), 422, "amount_out_of_range"),
        (&open, json!({"quantity": 2}), 422, "amount_out_of_range"),
        (&open, json!({}), 422, "amount_needed"),
        (&open, json!({"reserve": true}), 422, "amount_needed"),
        (&fixed, json!({"amount": "0.50"}), 422, "amount_not_open"),
    ];
    for (number, (sp, fields, status, code)) in cases.into_iter().enumerate() {
        api.as_sp(sp, charge(sp, &format!("case-{number}"), fields)).await.problem(status, code);
    }
    assert_eq!(api.state().row_counts().orders, 0);
    api.as_sp(&open, TestRequest::get("/v1/sp/orders")).await.problem(400, "missing_field");
    api.as_sp(&open, charge(&open, "longest", json!({"reference": "r".repeat(64), "amount": "1.00"}))).await.is(201);

    let upload = |key: &str, application: &str| {
        let terms = json!({
            "title": "车费", "application": application, "scope": "local", "price": "300.00", "open_amount": true,
        });
        TestRequest::post("/v1/sp/products", key, &terms)
    };
    api.as_sp(&fixed, upload("tickets", "ticketing")).await.problem(422, "open_amount_invalid");
    let uploaded = api.as_sp(&fixed, upload("fare", "pay_per_use")).await.is(201).json();
    assert_eq!((&uploaded["open_amount"], &uploaded["status"]), (&json!(true), &json!("in_review")));
}
