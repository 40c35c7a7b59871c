//! Tests of staff requests between provinces. The test is the other province.

use mpss_domain::command::SetProvinceConnected;
use mpss_domain::products::Application;
use mpss_domain::{Command, Outcome};
use mpss_test_province::{sichuan, visitor};
use mpss_values::ApprovalStatus;

use crate::api::*;

const WORK_ORDER: &str = "K20260101120000000-51-00001";
const FOREIGN_ORDER: &str = "/v1/orders/O20260101120000000-51-00001";
const JSON: (&str, &str) = ("content-type", "application/json");

fn user(name: &str, role: &str) -> Value {
    json!({"user": name, "number": 1007, "role": role})
}

/// Returns `request` as `province` forwards it for `user`.
fn delegated(province: &str, user: &Value, request: TestRequest) -> TestRequest {
    request.anonymous().header("mpss-forwarded", province).header("mpss-forwarded-staff", user.to_string())
}

fn refund(order: &str, key: &str) -> TestRequest {
    TestRequest::post(format!("{order}/refunds"), key, &json!({"amount": "0.10", "reason": "goodwill"}))
}

fn approve(approval: &str, key: &str) -> TestRequest {
    TestRequest::post(format!("{approval}/decision"), key, &json!({"approved": true}))
}

/// Returns the path of a delivered order of `buyer`.
async fn delivered_order(api: &TestApi, scope: Scope, buyer: Msisdn) -> String {
    let mut body = purchase(1, &api.node.product_for(Application::PayPerUse, scope).await.to_string());
    body["msisdn"] = buyer.to_string().into();
    let order = api.post("/v1/orders", &buyer.to_string(), body).await.is(201).json();
    let path = format!("/v1/orders/{}", order["order_id"].as_str().unwrap());
    api.post(&format!("{path}/delivery"), &format!("deliver-{buyer}"), json!({"result": "accepted"})).await.is(200);
    path
}

/// Returns the audit records of `actor`, oldest first.
async fn audit_records(api: &TestApi, actor: &str) -> Vec<Value> {
    let log = api.execute(TestRequest::get("/v1/audit").token("dev-auditor")).await.is(200).json();
    let lines = log["lines"].as_array().unwrap().iter().filter_map(Value::as_str);
    let mut records: Vec<Value> = lines.map(|line| serde_json::from_str(line).unwrap()).collect();
    records.retain(|record| record["actor"] == actor && record["outcome"] != "refused");
    records.sort_by_key(|record| record["n"].as_u64());
    records
}

#[tokio::test(start_paused = true)]
async fn delegate_reaches_only_the_records_and_commands_in_scope() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let done = json!({"result": {"kind": "done"}, "log_index": 5}).to_string();
    api.peers.replies(Reply::Responds(200, vec![JSON], done));
    let own = delivered_order(&api, Scope::Local, local(1)).await;
    let visitors = delivered_order(&api, Scope::Roaming, visitor(1)).await;
    let mei = user("mei", "service_1");
    let tao = user("tao", "service_2");
    let lan = user("lan", "service_2");
    let subscriber = format!("/v1/subscribers/{}", local(1));

    // A province reads its own subscriber's order, masked and audited.
    let read = TestRequest::get(&visitors).header("mpss-work-order", WORK_ORDER);
    assert_eq!(api.execute(delegated("51", &mei, read)).await.is(200).json()["msisdn"], visitor(1).masked());
    let records = audit_records(&api, "mei@51").await;
    assert_eq!([&records[0]["action"], &records[0]["work_order"]], ["order.read", WORK_ORDER]);

    // A compromised province gets nothing else.
    for (request, status, code) in [
        (TestRequest::get(&own), 404, "order_not_found"),
        (refund(&own, "k"), 404, "order_not_found"),
        (TestRequest::get(&subscriber), 404, "subscriber_not_found"),
        (TestRequest::get(format!("/v1/sms?msisdn={}", local(1))), 404, "subscriber_not_found"),
        (TestRequest::get("/v1/users"), 404, "unknown_route"),
        (TestRequest::post("/v1/accounts", "k", &json!({})), 403, "not_your_province"),
    ] {
        api.execute(delegated("51", &tao, request)).await.problem(status, code);
    }
    assert!(api.execute(delegated("51", &tao, TestRequest::get("/v1/sms"))).await.is(200).json()["totals"].is_null());
    api.execute(delegated("11", &tao, TestRequest::get(&visitors))).await.problem(404, "order_not_found");
    api.execute(delegated("44", &tao, TestRequest::get(&own))).await.problem(403, "not_your_province");
    for forged in [user("cai", "finance"), user("mei@00", "service_2")] {
        api.execute(delegated("51", &forged, TestRequest::get(&visitors))).await.problem(400, "invalid_value");
    }
    let at_public_listener = TestRequest::get(&own).anonymous().header("mpss-forwarded-staff", lan.to_string());
    api.execute(at_public_listener).await.problem(400, "invalid_value");
    let mut script = tao.clone();
    script["token"] = "nightly".into();
    api.execute(delegated("51", &script, TestRequest::get(&visitors))).await.is(200);
    api.execute(delegated("51", &script, refund(&visitors, "k"))).await.problem(403, "not_permitted");

    // The platform reads every subscriber, but moves no money alone.
    api.execute(delegated("00", &mei, TestRequest::get(&subscriber))).await.is(200);
    api.execute(delegated("00", &mei, refund(&own, "k"))).await.problem(403, "not_permitted");
    let pending = api.execute(delegated("00", &lan, refund(&own, "k"))).await.is(202);
    let approval = pending.header("location").unwrap();
    api.execute(delegated("00", &lan, approve(approval, "a"))).await.problem(422, "decided_by_maker");
    let list = || TestRequest::get("/v1/approvals");
    assert_eq!(api.execute(delegated("51", &tao, list())).await.is(200).json(), json!([]));
    api.execute(delegated("51", &tao, TestRequest::get(approval))).await.problem(404, "approval_not_found");
    api.execute(delegated("51", &tao, approve(approval, "a"))).await.problem(403, "not_permitted");
    assert_eq!(api.execute(delegated("00", &tao, list())).await.is(200).json()[0]["maker"], "lan@00");
    api.execute(delegated("00", &tao, approve(approval, "a"))).await.problem(422, "checker_in_makers_province");
    api.execute(approve(approval, "a").token("dev-supervisor")).await.is(200);
    assert_eq!(api.execute(delegated("00", &lan, refund(&own, "k"))).await.is(201).json()["amount"], "0.10");
    assert_eq!(audit_records(&api, "lan@00").await.last().unwrap()["checker"], "chen");
    assert_eq!(audit_records(&api, "tao@00").await[0]["action"], "approval.read");

    let disconnect = SetProvinceConnected { province: sichuan(), connected: false, reason: "fraud".to_owned() };
    assert_eq!(api.node.propose(Command::SetProvinceConnected(Box::new(disconnect))).await.outcome, Outcome::Done);
    let refused = api.execute(delegated("51", &mei, TestRequest::get(&visitors))).await;
    assert_eq!(refused.json()["code"], "province_disconnected");
}

#[tokio::test(start_paused = true)]
async fn request_of_service_staff_is_audited_and_sent_with_its_user_but_no_credential() {
    let api = TestApi::open().await;
    let order = json!({"msisdn": local(1).to_string()});
    api.peers.replies(Reply::Responds(200, vec![JSON], order.to_string()));
    let read = TestRequest::get(FOREIGN_ORDER).token("dev-service").header("mpss-work-order", WORK_ORDER);
    let response = api.execute(read.header("mpss-reason", "用户来电")).await.is(200);
    assert_eq!(response.json()["msisdn"], local(1).masked(), "masked here even if the other province does not");
    let (to, _, call) = api.peers.calls().pop().unwrap();
    assert_eq!((to, call.header("authorization"), call.header("mpss-work-order")), (sichuan(), None, Some(WORK_ORDER)));
    let assertion = call.header("mpss-forwarded-staff").filter(|header| header.is_ascii()).unwrap();
    let assertion: Value = serde_json::from_str(assertion).unwrap();
    assert_eq!([&assertion["user"], &assertion["role"], &assertion["reason"]], ["mei", "service_1", "用户来电"]);
    api.execute(refund(FOREIGN_ORDER, "k").token("dev-service")).await.is(200);
    let records = audit_records(&api, "mei").await;
    let outcomes: Vec<_> = records.iter().map(|record| record["outcome"].as_str().unwrap()).collect();
    assert_eq!(outcomes, ["read", "requested"]);
    assert_eq!([&records[0]["about"][2], &records[0]["work_order"]], ["province:51", WORK_ORDER]);

    // Other roles, other provinces' subscribers and a token's writes stay here.
    let sent = api.peers.calls().len();
    api.execute(TestRequest::get(FOREIGN_ORDER).token("dev-finance")).await.problem(403, "not_your_province");
    let foreigner = TestRequest::get(format!("/v1/subscribers/{}", visitor(1)));
    api.execute(foreigner.token("dev-supervisor")).await.problem(403, "not_your_province");
    let create = TestRequest::change("PUT", "/v1/tokens/nightly", "t", &json!({"roles": ["service_2"], "days": 1}));
    let created = api.execute(create.token("dev-supervisor")).await.is(200).json();
    let by_token = refund(FOREIGN_ORDER, "k").token(created["secret"].as_str().unwrap());
    api.execute(by_token).await.problem(403, "not_permitted");
    assert_eq!(api.peers.calls().len(), sent);

    // A province describes only its own approval requests, and one that does not respond is named.
    let row = |province: &str| {
        let approval_id = format!("M20260101120000000-{province}-00001");
        mpss_client::approvals::ApprovalResponse {
            approval_id: approval_id.parse().unwrap(),
            permission: String::new(),
            status: ApprovalStatus::Waiting,
            about: Vec::new(),
            maker: String::new(),
            reason: String::new(),
            work_order_id: None,
            approvers: Vec::new(),
            checker: None,
            expires_at: None,
            changes: Vec::new(),
            postings: Vec::new(),
            sms: Vec::new(),
            refusal: None,
            approver_code: None,
        }
    };
    let rows = serde_json::to_string(&[row("51"), row("11")]).unwrap();
    api.peers.replies(Reply::Responds(200, vec![JSON], rows));
    let everywhere = || TestRequest::get("/v1/approvals?everywhere=true").token("dev-supervisor");
    let found = api.execute(everywhere()).await.is(200);
    assert_eq!((found.json(), found.header("mpss-missing-provinces")), (json!([row("51")]), None));
    api.peers.replies(Reply::Never);
    let found = api.execute(everywhere()).await.is(200);
    assert_eq!((found.json(), found.header("mpss-missing-provinces")), (json!([]), Some("51")));
    assert_eq!(api.peers.calls().pop().unwrap().2.header("mpss-deadline-ms"), Some("1500"));
}

#[tokio::test(start_paused = true)]
async fn unmasking_needs_the_permission_and_a_reason_and_lasts_for_one_response() {
    let api = TestApi::open().await;
    api.account(1, 0).await;
    let read = |token: &str| TestRequest::get(format!("/v1/subscribers/{}", local(1))).token(token);
    let unmask = |token: &str| read(token).header("mpss-unmask", "true").header("mpss-reason", "police request");
    api.execute(unmask("dev-service")).await.problem(403, "not_permitted");
    for placeholder in [".", "1234", "aaaa"] {
        let request = unmask("dev-supervisor").without("mpss-reason").header("mpss-reason", placeholder);
        api.execute(request).await.problem(400, "invalid_text");
    }
    let without_reason = api.execute(unmask("dev-supervisor").without("mpss-reason")).await;
    assert_eq!(without_reason.problem(400, "missing_field").as_deref(), Some("mpss-reason"));
    assert_eq!(api.execute(unmask("dev-supervisor")).await.is(200).json()["msisdn"], local(1).to_string());
    assert_eq!(api.execute(read("dev-supervisor")).await.is(200).json()["msisdn"], local(1).masked());
    let records = audit_records(&api, "chen").await;
    assert_eq!([&records[0]["action"], &records[0]["reason"]], ["subscriber.unmask", "police request"]);
    assert_eq!(records[1]["action"], "subscriber.read");
}
