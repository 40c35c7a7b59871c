//! Tests of the module `work_orders` of `mpss-support`.

use std::collections::BTreeSet;

use mpss_domain::alarms::AlarmCode;
use mpss_domain::base::time::DAY_MS;
use mpss_domain::command::RequestCall;
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_domain::support::notes::Attachment;
use mpss_domain::{Command, State};
use mpss_test_province::{sichuan, visitor};

use crate::api::*;

const LIST: &str = "/v1/work-orders";
const AGENT: &str = "dev-service";
const PNG: &[u8] = b"\x89PNG\r\n\x1a\n a receipt";

/// Opens a subscriber's complaint, and returns its path.
async fn complaint(api: &TestApi, last: u64, text: &str) -> String {
    let request = TestRequest::post(LIST, &format!("open-{}", text.len()), &json!({"kind": "complaint", "text": text}));
    api.execute(request.subscriber(local(last))).await.is(201).header("location").unwrap().to_owned()
}

fn entry(path: &str, action: &str, text: &str) -> TestRequest {
    TestRequest::post(
        format!("{path}/entries"),
        &format!("{action}-{}", text.len()),
        &json!({"action": action, "text": text}),
    )
}

fn upload(path: &str, key: &str, query: &str, file: &[u8]) -> TestRequest {
    let request = TestRequest::post(format!("{path}/attachments?{query}"), key, &Value::Null);
    request.header("content-type", "application/octet-stream").body(file)
}

/// Returns `request` as `province` forwards it for a second-line user.
fn delegated(province: &str, request: TestRequest) -> TestRequest {
    let user = json!({"user": "zhao", "number": 1007, "role": "service_2"}).to_string();
    request.anonymous().header("mpss-forwarded", province).header("mpss-forwarded-staff", user)
}

/// Returns a field of each object in a list.
fn column<'a>(list: &'a Value, field: &str) -> Vec<&'a str> {
    list.as_array().unwrap().iter().map(|row| row[field].as_str().unwrap()).collect()
}

async fn summaries(api: &TestApi, request: TestRequest) -> Vec<String> {
    let page = api.execute(request).await.is(200).json();
    page["work_orders"]
        .as_array()
        .unwrap()
        .iter()
        .map(|row| row["summary"]["en"].as_str().unwrap().to_owned())
        .collect()
}

#[tokio::test(start_paused = true)]
async fn complaint_is_escalated_and_answered_and_each_party_sees_only_its_part() {
    let api = TestApi::open().await;
    let path = complaint(&api, 1, "no card\r\ncall 13800138000").await;
    let other = complaint(&api, 2, "other").await;
    let read = |path: &str| TestRequest::get(path);
    let view = |view: &str| TestRequest::get(format!("{LIST}?view={view}"));

    api.execute(read(&path).subscriber(local(2))).await.problem(404, "work_order_not_found");
    api.execute(read(&path).token("dev-reviewer")).await.problem(404, "work_order_not_found");
    api.execute(delegated("51", read(&path))).await.problem(404, "work_order_not_found");
    api.execute(entry(&path, "solve", "done").subscriber(local(1))).await.problem(403, "not_permitted");
    let filtered = TestRequest::get(format!("{LIST}?msisdn={}", local(1)));
    assert_eq!(summaries(&api, filtered.clone().subscriber(local(2))).await, ["other"]);
    assert_eq!(summaries(&api, filtered.token(AGENT)).await, ["no card…"]);

    // The platform writes only after the escalation, and another province never.
    api.execute(delegated("00", entry(&path, "note", "early"))).await.problem(403, "not_permitted");
    let body = json!({"reason": "provinces_disagree", "wanted": "a refund", "checked": " "});
    let refused = api.post_as(AGENT, &format!("{path}/escalate"), "blank", body).await;
    assert_eq!(refused.problem(400, "invalid_text").as_deref(), Some("checked"));
    let body = json!({"reason": "provinces_disagree", "wanted": "a refund", "checked": "the order"});
    let first = api.post_as(AGENT, &format!("{path}/escalate"), "escalate", body.clone()).await.is(200).json();
    assert_eq!(summaries(&api, delegated("00", view("second_line"))).await, ["no card…"]);
    assert!(summaries(&api, delegated("51", view("all"))).await.is_empty());
    assert_eq!(summaries(&api, view("mine").token(AGENT)).await, ["no card…"]);
    assert_eq!(summaries(&api, view("unassigned").token(AGENT)).await, ["other"]);
    let seen = api.execute(delegated("00", read(&path))).await.is(200).json();
    assert_eq!(seen["actions"], json!(["note", "attach", "link", "pick_up", "return", "answer"]));
    api.execute(delegated("00", entry(&path, "answer", "refund it"))).await.is(200);
    assert_eq!(api.execute(entry(&path, "solve", "refunded").token(AGENT)).await.is(200).json()["status"], "solved");
    assert_eq!(api.post_as(AGENT, &format!("{path}/escalate"), "escalate", body).await.is(200).json(), first);

    let staff = api.execute(read(&path).token(AGENT)).await.is(200).json();
    assert_eq!(column(&staff["entries"], "kind"), ["opened", "escalated", "answered", "solved"]);
    assert_eq!(staff["entries"][0]["text"], "no card\ncall 138****8000");
    assert_eq!(staff["entries"][2]["staff"], "zhao@00");
    let own = api.execute(read(&path).subscriber(local(1))).await.is(200).json();
    assert_eq!(column(&own["entries"], "text"), ["no card\ncall 13800138000", "refunded"]);
    assert!(own["handling"].is_null() && own["entries"][1]["staff"].as_str().unwrap().parse::<u32>().is_ok(), "{own}");
    let close = TestRequest::post(format!("{path}/close"), "close", &json!({"rating": 5}));
    assert_eq!(api.execute(close.subscriber(local(1))).await.is(200).json()["status"], "closed");

    // Pages follow each other.
    let page = api.execute(TestRequest::get(format!("{LIST}?limit=1")).token(AGENT)).await.is(200).json();
    assert!(other.ends_with(column(&page["work_orders"], "work_order_id")[0]));
    let next = TestRequest::get(format!("{LIST}?limit=1&cursor={}", page["next_cursor"].as_str().unwrap()));
    let page = api.execute(next.token(AGENT)).await.is(200).json();
    assert!(page["work_orders"][0]["rating"] == 5 && page["next_cursor"].is_null(), "{page}");

    // A subscriber's request goes home, and staff open nothing for another province's number.
    let body = json!({"kind": "question", "text": "why", "msisdn": visitor(1).to_string()});
    api.post_as(AGENT, LIST, "visitor", body.clone()).await.problem(403, "not_your_province");
    api.execute(TestRequest::post(LIST, "visitor", &body).subscriber(visitor(1))).await.is(404);
    assert!(api.peers.calls().iter().any(|(province, _, call)| *province == sichuan() && call.path == LIST));

    let is_overdue =
        || mpss_core::alarms::of_state(&api.node.context).iter().any(|alarm| alarm.code == AlarmCode::WorkOrderOverdue);
    assert!(!is_overdue());
    api.node.advance_time(DAY_MS + 1_000).await;
    assert!(is_overdue());
    assert_eq!(summaries(&api, view("overdue").token(AGENT)).await, ["other"]);
}

#[tokio::test(start_paused = true)]
async fn attachment_is_a_download_for_its_audience_and_a_refused_one_is_not_stored() {
    let api = TestApi::open().await;
    let path = complaint(&api, 1, "see the receipt").await;
    let own = async |request: TestRequest| api.execute(request.subscriber(local(1))).await;

    api.execute(upload(&path, "internal", "name=log.txt&internal=true", b"secret").token(AGENT)).await.is(200);
    own(upload(&path, "png", "name=%E6%94%B6%E6%8D%AE.html", PNG)).await.is(200);
    own(upload(&path, "program", "name=a.png", b"MZ\x90\0")).await.problem(415, "unsupported_media_type");
    let large = vec![b'a'; Attachment::BYTES_MAX as usize + 1];
    own(upload(&path, "large", "name=a.txt", &large)).await.problem(413, "body_too_large");
    own(upload(&path, "medium", "name=a.txt", &large[..300_000])).await.is(200);
    api.execute(upload(&path, "same", "name=log.txt&internal=true", b"secret").token(AGENT)).await.is(200);

    // The subscriber's second entry is their own file, and that of staff the internal one.
    let second = TestRequest::get(format!("{path}/attachments/2"));
    let file = own(second.clone()).await.is(200);
    assert_eq!((&file.bytes[..], file.header("content-type")), (PNG, Some("application/octet-stream")));
    assert_eq!(file.header("content-disposition"), Some("attachment; filename*=UTF-8''%E6%94%B6%E6%8D%AE.html.png"));
    assert_eq!(api.execute(second.clone().token(AGENT)).await.is(200).bytes, "secret");
    api.execute(second.subscriber(local(2))).await.problem(404, "work_order_not_found");
    own(TestRequest::get(format!("{path}/attachments/4"))).await.problem(404, "work_order_not_found");

    own(TestRequest::post(format!("{path}/close"), "close", &json!({}))).await.is(200);
    let replayed = own(upload(&path, "png", "name=%E6%94%B6%E6%8D%AE.html", PNG)).await.is(200);
    assert_eq!(replayed.header("idempotent-replayed"), Some("true"));
    own(upload(&path, "png", "name=a.txt", b"reused key")).await.problem(422, "duplicate_request");
    own(upload(&path, "late", "name=a.txt", b"too late")).await.problem(422, "work_order_invalid_status");
    let stored = BTreeSet::from_iter(api.node.context.replica.blobs().list().await.unwrap());
    let used = BTreeSet::from_iter(api.node.context.replica.read(State::clone).blobs());
    assert_eq!((stored.len(), &stored), (3, &used), "equal files share a blob");
}

#[tokio::test(start_paused = true)]
async fn concurrent_uploads_beyond_the_quota_are_refused_before_they_are_written() {
    let api = TestApi::open().await;
    let policy = mpss_domain::policy::ApplyPolicy::of("quotas.subscriber_upload_mib_monthly=2");
    api.node.propose(mpss_domain::Command::ApplyPolicy(Box::new(policy))).await;
    let path = complaint(&api, 1, "see the receipts").await;
    let uploads = ["a", "b", "c", "d"]
        .map(|text| api.execute(upload(&path, text, "name=a.txt", text.as_bytes()).subscriber(local(1))));
    let responses = futures::future::join_all(uploads).await;
    let refused: Vec<_> =
        responses.iter().filter(|response| response.status != 200).map(|response| response.json()).collect();
    assert_eq!((refused.len(), api.node.context.replica.blobs().list().await.unwrap().len()), (2, 2));
    let detail = refused[0]["detail"].as_str().unwrap();
    assert!(detail.contains("quota of 2 ") && detail.contains("quotas.subscriber_upload_mib_monthly"), "{detail}");
}

#[tokio::test(start_paused = true)]
async fn merchant_reaches_reviewers_and_sees_only_the_question_of_a_buyers_work_order() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let (shop, rival) =
        (api.partner(SpKeyAlgorithm::HmacSha256, 1).await, api.partner(SpKeyAlgorithm::HmacSha256, 2).await);
    let body = json!({"kind": "merchant", "topic": "products", "text": "please review"});
    let opened = api.as_sp(&shop, TestRequest::post("/v1/sp/work-orders", "open", &body)).await.is(201);
    let own = opened.header("location").unwrap();
    api.as_sp(&rival, TestRequest::get(own)).await.problem(404, "work_order_not_found");
    assert_eq!(summaries(&api, TestRequest::get(LIST).token("dev-reviewer")).await, ["please review"]);
    api.execute(entry(&own.replace("/sp/", "/"), "solve", "approved").token("dev-reviewer")).await.is(200);
    assert_eq!(api.as_sp(&shop, TestRequest::get(own)).await.is(200).json()["actions"], json!(["reply", "close"]));

    let order = api.bought(&shop, "buy").await;
    let body =
        json!({"kind": "risk_case", "text": "a stolen phone?", "msisdn": local(1).to_string(), "order_id": order});
    let path = api.post_as(AGENT, LIST, "risk", body).await.is(201).header("location").unwrap().to_owned();
    let signed = path.replace("/v1/", "/v1/sp/");
    api.execute(TestRequest::get(&path).subscriber(local(1))).await.problem(404, "work_order_not_found");
    api.as_sp(&shop, TestRequest::get(&signed)).await.problem(404, "work_order_not_found");
    api.execute(entry(&path, "ask_merchant", "was it delivered?").token(AGENT)).await.is(200);
    let answer = TestRequest::post(format!("{signed}/replies"), "answer", &json!({"text": "yes"}));
    assert_eq!(api.as_sp(&shop, answer).await.is(200).json()["status"], "in_progress");
    let seen = api.as_sp(&shop, TestRequest::get(&signed)).await.is(200).json();
    assert_eq!(column(&seen["entries"], "text"), ["was it delivered?", "yes"]);
    assert!(seen["msisdn"].is_null() && seen["kind"] == "question" && !seen.to_string().contains("stolen"), "{seen}");

    // A user of the SP is the same party.
    mpss_core::staff::built_in::add_sp_user(&api.node.context, shop.sp.parse().unwrap()).await.unwrap();
    let by_number = TestRequest::get(format!("{LIST}?msisdn={}", local(2))).token("dev-sp");
    assert_eq!(summaries(&api, by_number).await, ["was it delivered?", "please review"]);
    api.execute(entry(&path, "reply", "at noon").token("dev-sp")).await.is(200);
    api.execute(entry(&path, "note", "internal").token("dev-sp")).await.problem(403, "not_permitted");

    // The platform asks the seller of an order, which learns of the question from its event feed.
    let body = json!({"kind": "merchant", "text": "was it sent?", "order_id": order});
    let ask = |province: &str| delegated(province, TestRequest::post(LIST, &format!("ask-{province}"), &body));
    let asked = api.execute(ask("00")).await.is(201).json();
    api.execute(ask("51")).await.problem(403, "not_permitted");
    let feed = api.as_sp(&shop, TestRequest::get("/v1/sp/events")).await.is(200).json();
    let last = feed["events"].as_array().unwrap().last().unwrap();
    assert!(last["kind"] == "work_order_question" && last["work_order_id"] == asked["work_order_id"], "{feed}");
}

#[tokio::test(start_paused = true)]
async fn agent_is_available_until_a_call_is_transferred() {
    const PATH: &str = "/v1/agent-availability";
    let api = TestApi::open().await;
    let set =
        async |key: &str, body: Value| api.execute(TestRequest::change("PUT", PATH, key, &body).token(AGENT)).await;
    let get = async || api.execute(TestRequest::get(PATH).token(AGENT)).await.is(200).json();
    assert_eq!(get().await["status"], "away");
    set("outside", json!({"extension": "13800138000"})).await.problem(400, "invalid_value");
    set("start", json!({"extension": "8001"})).await.is(200);
    assert_eq!(get().await["status"], "available");
    api.node.propose(Command::RequestCall(RequestCall { msisdn: local(1) })).await;
    let busy = get().await;
    assert!(busy["status"] == "busy" && busy["work_order_id"].is_string(), "{busy}");
    set("stop", json!({})).await.is(200);
    assert_eq!(get().await["status"], "away");
}
