//! Tests of the blocklist's endpoints, and of who learns about an entry.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::{AccountSelector, Command, Money, OrderId, PasswordCheck, PaymentId, Scope, command};
use mpss_test_province::{local, sichuan};
use serde_json::{Value, json};

use crate::api::{TestApi, TestRequest, purchase};

const BLOCKLIST: &str = "/v1/blocklist";

fn addition(last: u64) -> Value {
    json!({ "msisdn": local(last).to_string(), "mode": "debit", "days": 30, "reason": "fraud, victim 13912345678" })
}

async fn read(api: &TestApi, token: &str, path: &str) -> Value {
    api.execute(TestRequest::get(path).token(token)).await.is(200).json()
}

#[tokio::test(start_paused = true)]
async fn entry_applies_from_its_approval_until_its_removal() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    api.post_as("dev-service", BLOCKLIST, "add", addition(1)).await.problem(403, "not_permitted");
    let pending = api.post_as("dev-compliance", BLOCKLIST, "add", addition(1)).await.is(202).json();
    api.post("/v1/orders", "before", purchase(1, &product)).await.is(201);
    let decision = format!("/v1/approvals/{}/decision", pending["approval_id"].as_str().unwrap());
    api.post_as("dev-compliance-2", &decision, "approve", json!({ "approved": true })).await.is(200);
    api.post("/v1/orders", "during", purchase(1, &product)).await.problem(422, "transaction_not_allowed");

    let entry = read(&api, "dev-service", "/v1/blocklist/1").await;
    assert_eq!((&entry["msisdn"], &entry["status"]), (&json!(local(1).masked()), &json!("active")));
    assert_eq!(
        (&entry["added"]["checker"], &entry["added"]["reason"]),
        (&json!("yan"), &json!("fraud, victim 139****5678"))
    );
    api.execute(TestRequest::get(BLOCKLIST).token("dev-finance")).await.problem(403, "not_permitted");
    for (rest, status, code) in [
        ("?cursor=1000000000000000000", 400, "invalid_cursor"),
        ("?cursor=%2B1", 400, "invalid_cursor"),
        ("/0000000000000000001", 404, "blocklist_entry_not_found"),
    ] {
        let path = format!("{BLOCKLIST}{rest}");
        api.execute(TestRequest::get(&path).token("dev-service")).await.problem(status, code);
    }

    let removal = json!({ "reason": "cleared" });
    api.post("/v1/blocklist/1/removal", "remove", removal.clone()).await.is(200);
    api.post("/v1/orders", "after", purchase(1, &product)).await.is(201);
    api.post("/v1/blocklist/1/removal", "again", removal.clone()).await.problem(422, "blocklist_entry_ended");
    api.post("/v1/blocklist/2/removal", "missing", removal).await.problem(404, "blocklist_entry_not_found");
}

#[tokio::test(start_paused = true)]
async fn addition_with_a_wrong_field_names_it() {
    let api = TestApi::open().await;
    for (name, value, status, code) in [
        ("msisdn", Value::Null, 400, "missing_field"),
        ("sp_id", json!("S20260101120000000-44-00001"), 400, "conflicting_fields"),
        ("mode", json!("all"), 400, "invalid_choice"),
        ("days", json!(0), 400, "out_of_range"),
        ("case_id", json!("K20260101120000000-44-00001"), 422, "risk_case_not_found"),
    ] {
        let mut body = addition(1);
        body[name] = value;
        assert_eq!(api.post(BLOCKLIST, name, body).await.problem(status, code).as_deref(), Some(name));
    }
}

#[tokio::test(start_paused = true)]
async fn list_is_paged_and_filtered() {
    let api = TestApi::open().await;
    for last in 1..=3 {
        api.post(BLOCKLIST, &format!("add-{last}"), addition(last)).await.is(200);
    }
    api.post("/v1/blocklist/1/removal", "remove", json!({ "reason": "cleared" })).await.is(200);
    let of_number = format!("msisdn={}", local(2));
    for (query, numbers, next) in [
        ("limit=2", json!([1, 2]), json!("3")),
        ("limit=2&cursor=3", json!([3]), Value::Null),
        ("status=active", json!([2, 3]), Value::Null),
        (of_number.as_str(), json!([2]), Value::Null),
    ] {
        let page = read(&api, "dev-compliance", &format!("{BLOCKLIST}?{query}")).await;
        let found: Value = page["entries"].as_array().unwrap().iter().map(|entry| entry["entry"].clone()).collect();
        assert_eq!((found, &page["next_cursor"]), (numbers, &next), "{query}");
    }
}

#[tokio::test(start_paused = true)]
async fn only_customer_service_learns_which_entry_matched() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    api.post(BLOCKLIST, "add", addition(1)).await.is(200);
    let now = api.node.context.replica.read(mpss_domain::State::now);
    let order = OrderId::issue(now, sichuan(), 1);
    let request = PayRequest {
        payment: PaymentId::issue(now, sichuan(), 2),
        order,
        serving: sichuan(),
        msisdn: local(1),
        epoch: 1,
        scope: Scope::Roaming,
        location: sichuan(),
        account: AccountSelector::Default,
        amount: Money::yuan(1),
        title: "panda".to_owned(),
        password_check: PasswordCheck { verifier_version: 1, matches: true, by_owner: false },
        kind: command::PaymentKind::Plain,
    };
    api.node.propose(Command::Pay(Box::new(request))).await;
    api.peers.replies(crate::api::Reply::Never);

    let of_subscriber = |resource: &str| format!("/v1/subscribers/{}/{resource}", local(1));
    for path in [of_subscriber("rejections"), of_subscriber("overview"), format!("/v1/orders/{order}/why")] {
        let staff = read(&api, "dev-service", &path).await.to_string();
        assert!(staff.contains("Blocklist entry 1 matched") && staff.contains("fraud"), "{staff}");
        let own = api.execute(TestRequest::get(path.as_str()).subscriber(local(1))).await.is(200).json().to_string();
        assert!(own.contains("transaction_not_allowed"), "{own}");
        assert!(!["locklist", "黑名单", "fraud"].iter().any(|secret| own.contains(secret)), "{own}");
    }
    let finance = read(&api, "dev-finance", &of_subscriber("rejections")).await.to_string();
    assert!(!finance.contains("locklist"), "{finance}");
}
