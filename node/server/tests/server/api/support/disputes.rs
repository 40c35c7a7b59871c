//! Tests of disputes, through the public, staff and signed endpoints.

use mpss_domain::sps::keys::SpKeyAlgorithm;

use crate::api::payments::sp::TestSp;
use crate::api::*;

const DAY_MS: u64 = 86_400_000;

/// Returns the path of a delivered order of subscriber 1.
async fn delivered(api: &TestApi, shop: &TestSp, key: &str) -> String {
    let order = api.bought(shop, key).await;
    let accept = TestRequest::post(format!("/v1/sp/orders/{order}/delivery"), key, &json!({"result": "accepted"}));
    api.as_sp(shop, accept).await.is(200);
    format!("/v1/orders/{order}")
}

fn claim(order: &str, key: &str, buyer: u64) -> TestRequest {
    let body = json!({"reason": "not_delivered", "text": "nothing came\r\ncall 18912345678"});
    TestRequest::post(format!("{order}/disputes"), key, &body).subscriber(local(buyer))
}

fn entry(dispute: &str, action: &str) -> TestRequest {
    TestRequest::post(format!("{dispute}/entries"), action, &json!({"action": action, "text": "see the log"}))
}

fn decision(dispute: &str, key: &str, version: u32, amount: &str) -> TestRequest {
    let body = json!({"version": version, "amount": amount, "text": "as the evidence shows"});
    TestRequest::post(format!("{dispute}/decision"), key, &body)
}

fn of_sp(path: &str) -> String {
    path.replacen("/v1/", "/v1/sp/", 1)
}

async fn dispute_events(api: &TestApi, shop: &TestSp) -> Vec<String> {
    let feed = api.as_sp(shop, TestRequest::get("/v1/sp/events")).await.is(200).json();
    let events = feed["events"].as_array().unwrap().iter().filter(|event| event["dispute_id"].is_string());
    events.map(|event| format!("{} {}", event["kind"].as_str().unwrap(), event["amount"].as_str().unwrap())).collect()
}

#[tokio::test(start_paused = true)]
async fn contested_dispute_is_decided_appealed_and_seen_only_by_its_parties() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    api.account(2, 10).await;
    let shop = api.partner(SpKeyAlgorithm::HmacSha256, 1).await;
    let other = api.partner(SpKeyAlgorithm::Ed25519, 2).await;
    let order = delivered(&api, &shop, "buy").await;

    api.execute(claim(&order, "open", 2)).await.problem(404, "order_not_found");
    let opened = api.execute(claim(&order, "open", 1)).await.is(201);
    let dispute = opened.header("location").unwrap();
    let signed = of_sp(dispute);
    api.execute(claim(&order, "again", 1)).await.problem(422, "dispute_exists");
    api.execute(TestRequest::get(dispute).subscriber(local(2))).await.problem(404, "dispute_not_found");
    api.as_sp(&other, TestRequest::get(&signed)).await.problem(404, "dispute_not_found");
    api.as_sp(&other, entry(&signed, "accept")).await.problem(404, "dispute_not_found");
    assert_eq!(api.as_sp(&other, TestRequest::get("/v1/sp/disputes")).await.is(200).json()["disputes"], json!([]));
    assert_eq!(
        api.execute(TestRequest::get("/v1/disputes").subscriber(local(2))).await.is(200).json()["disputes"],
        json!([])
    );
    api.execute(entry(dispute, "accept").subscriber(local(1))).await.problem(403, "not_permitted");
    api.execute(entry(dispute, "accept").token("dev-supervisor")).await.problem(403, "not_permitted");

    // The SP sees no full number, and the buyer can read its evidence.
    let seen = api.as_sp(&shop, TestRequest::get(&signed)).await.is(200).json();
    assert_eq!(seen["msisdn"], local(1).masked());
    assert_eq!(seen["history"][0]["text"], "nothing came\ncall 189****5678");
    assert_eq!(seen["actions"], json!(["answer", "accept", "comment", "attach"]));
    let upload = |key: &str| {
        let request = TestRequest::post(format!("{signed}/attachments?name=log"), key, &Value::Null);
        request.header("content-type", "application/octet-stream").body("sent at 10:02")
    };
    let attached = api.as_sp(&shop, upload("log")).await.is(200);
    api.as_sp(&shop, entry(&signed, "answer")).await.is(200);
    let file = |buyer| TestRequest::get(format!("{dispute}/attachments/1")).subscriber(local(buyer));
    assert_eq!(api.execute(file(1)).await.is(200).bytes, "sent at 10:02");
    api.execute(file(2)).await.problem(404, "dispute_not_found");
    assert_eq!(api.execute(claim(&order, "open", 1)).await.is(201).bytes, opened.bytes, "as of the opening");

    let queue =
        api.execute(TestRequest::get("/v1/disputes?view=to_decide").token("dev-supervisor")).await.is(200).json();
    assert_eq!([&queue["disputes"][0]["version"], &queue["disputes"][0]["is_overdue"]], [&json!(2), &json!(false)]);
    api.execute(decision(dispute, "d", 2, "1.00").token("dev-service")).await.problem(403, "not_permitted");
    api.execute(decision(dispute, "old", 1, "1.00").token("dev-supervisor")).await.problem(422, "dispute_changed");
    api.execute(decision(dispute, "d", 2, "1.00").token("dev-supervisor")).await.is(200);
    assert_eq!(api.get(&order).await.json()["refunded"], "1.00");

    // The company repays what the SP wins on appeal, so even a small decision needs a checker.
    api.as_sp(&shop, entry(&signed, "appeal")).await.is(200);
    let pending = api.execute(decision(dispute, "d", 4, "0.40").token("dev-supervisor-2")).await.is(202);
    let approval = format!("{}/decision", pending.header("location").unwrap());
    api.post_as("dev-supervisor", &approval, "a", json!({"approved": true})).await.is(200);
    assert_eq!(api.as_sp(&shop, TestRequest::get(&signed)).await.json()["compensated"], "0.60");
    let closed = api.execute(TestRequest::get(dispute).subscriber(local(1))).await.is(200).json();
    assert_eq!([&closed["outcome"], &closed["refunded"]], ["decided", "1.00"]);
    assert!(closed["compensated"].is_null() && closed["history"][2]["by"].is_null(), "{closed}");

    api.as_sp(&shop, upload("late")).await.problem(422, "dispute_invalid_status");
    assert_eq!(api.as_sp(&shop, upload("log")).await.is(200).bytes, attached.bytes);
    let events = ["opened 1.00", "decided 1.00", "appealed 1.00", "decided 0.40", "closed 0.40"];
    assert_eq!(dispute_events(&api, &shop).await, events.map(|event| format!("dispute_{event}")));
}

#[tokio::test(start_paused = true)]
async fn number_in_a_file_name_is_masked_in_the_merchants_download() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let shop = api.partner(SpKeyAlgorithm::HmacSha256, 1).await;
    let order = delivered(&api, &shop, "buy").await;
    let opened = api.execute(claim(&order, "open", 1)).await.is(201);
    let files = format!("{}/attachments", opened.header("location").unwrap());
    let upload = TestRequest::post(format!("{files}?name=18912345678.txt"), "file", &Value::Null);
    let upload = upload.header("content-type", "application/octet-stream").body("a receipt");
    api.execute(upload.subscriber(local(1))).await.is(200);

    let path = format!("{files}/1");
    let own = api.execute(TestRequest::get(&path).subscriber(local(1))).await.is(200);
    let merchants = api.as_sp(&shop, TestRequest::get(of_sp(&path))).await.is(200);
    let has_number = [own, merchants].map(|file| file.header("content-disposition").unwrap().contains("18912345678"));
    assert_eq!(has_number, [true, false]);
}

#[tokio::test(start_paused = true)]
async fn ignored_disputes_of_evicted_orders_are_refunded_once_and_listed_in_scope() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    // The second line would have to decide a dispute about the default product, a bet.
    let product = api.node.product_for(mpss_domain::products::Application::PayPerUse, Scope::Local).await;
    let shop = api.partner_selling(product.to_string(), SpKeyAlgorithm::HmacSha256, 1).await;
    let orders = [delivered(&api, &shop, "one").await, delivered(&api, &shop, "two").await];
    api.node.evict_all().await;
    assert_eq!(
        api.execute(TestRequest::get(format!("{}/disputes", orders[0])).subscriber(local(1))).await.json()["disputable"],
        "1.00"
    );
    let mut ids = Vec::new();
    for order in &orders {
        ids.push(api.execute(claim(order, order, 1)).await.is(201).json()["dispute_id"].take());
    }

    let list = |query: &str| TestRequest::get(format!("/v1/disputes{query}"));
    let first = api.execute(list("?limit=1&everywhere=true").token("dev-service")).await.is(200).json();
    assert_eq!([&first["disputes"][0]["dispute_id"], &first["next_cursor"]], [&ids[1], &ids[1]]);
    let rest = format!("?cursor={}", ids[1].as_str().unwrap());
    let second = api.execute(list(&rest).token("dev-service")).await.is(200).json();
    assert_eq!([&second["disputes"][0]["dispute_id"], &second["next_cursor"]], [&ids[0], &Value::Null]);
    for (province, count) in [("51", 0), ("00", 2)] {
        let user = json!({"user": "lan", "number": 1007, "role": "service_2"}).to_string();
        let request = list("").anonymous().header("mpss-forwarded", province).header("mpss-forwarded-staff", user);
        assert_eq!(
            api.execute(request).await.is(200).json()["disputes"].as_array().unwrap().len(),
            count,
            "{province}"
        );
    }

    for days in [7, 7] {
        api.node.advance_time(days * DAY_MS).await;
        let balance = api.node.context.replica.read(|state| state.account(account.parse().unwrap()).unwrap().available);
        assert_eq!(balance, Money::yuan(10));
    }
    let all = api.as_sp(&shop, TestRequest::get("/v1/sp/disputes?view=all")).await.is(200).json();
    assert_eq!([&all["disputes"][0]["outcome"], &all["disputes"][1]["refunded"]], ["unanswered", "1.00"]);
}
