//! The supervision of merchants.

use mpss_domain::BusinessDay;
use serde_json::{Value, json};

use crate::api::{TestApi, TestRequest, purchase};

const DAY_MS: u64 = 86_400_000;

fn day(api: &TestApi, from_today: u32) -> String {
    api.node.context.replica.read(|state| BusinessDay(state.now().business_day().0 + from_today).to_string())
}

fn licence(valid_until: &str) -> Value {
    json!({"kind": "business_licence", "number": "A-1", "file": "licence.pdf", "valid_until": valid_until})
}

fn application(valid_until: &str) -> Value {
    json!({
        "name": "珠江便利", "webhook_url": "http://sp.example/", "contact_name": "李雷", "contact_phone": "020-87654321",
        "settlement_bank": "中国工商银行", "settlement_account": "4402739160058812", "documents": [licence(valid_until)],
    })
}

/// Admits an SP with grade B, and returns its id and the path of its application.
async fn admit(api: &TestApi, key: &str, valid_until: &str) -> (String, String) {
    let requested = api.post("/v1/sp-applications", key, application(valid_until)).await.is(201);
    let path = requested.header("location").unwrap().to_owned();
    let decision = json!({"decision": "approve", "risk_grade": "b"});
    let admitted = api.post(&format!("{path}/review"), &format!("{key}-review"), decision).await.is(200).json();
    (admitted["sp_id"].as_str().unwrap().to_owned(), path)
}

fn product(sp: &str, title: &str) -> Value {
    json!({"sp_id": sp, "title": title, "application": "pay_per_use", "scope": "local", "price": "1.00"})
}

/// Uploads, approves and publishes a product for one yuan, and returns its id.
async fn publish(api: &TestApi, sp: &str, title: &str) -> String {
    let uploaded = api.post("/v1/products", "upload", product(sp, title)).await.is(201).json();
    let id = uploaded["product_id"].as_str().unwrap().to_owned();
    api.post(&format!("/v1/products/{id}/review"), "approve", json!({"decision": "approve"})).await.is(200);
    api.post(&format!("/v1/products/{id}/publish"), "publish", json!({})).await.is(200);
    id
}

async fn add_sp_user(api: &TestApi, sp: &str) {
    mpss_core::staff::built_in::add_sp_user(&api.node.context, sp.parse().unwrap()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn application_profile_is_validated_stored_and_required_by_the_policy() {
    let api = TestApi::open().await;
    api.set_policy("merchants.profile_required=true").await;
    let mut body = application("2099-12-31");
    api.post("/v1/sp-applications", "bare", body.clone()).await.problem(422, "sp_profile_incomplete");
    body["profile"] = json!({
        "credit_code": "91350100M000100Y44", "trade": "便利店零售", "expected_monthly_sales": "300000.00",
        "risk_assessment": "已实地核查",
    });
    let response = api.post("/v1/sp-applications", "typo", body.clone()).await;
    assert_eq!(response.problem(400, "invalid_value").as_deref(), Some("profile.credit_code"));
    body["profile"]["credit_code"] = json!("91350100M000100Y43");
    let requested = api.post("/v1/sp-applications", "right", body.clone()).await.is(201);
    assert_eq!(api.get(requested.header("location").unwrap()).await.is(200).json()["profile"], body["profile"]);
    api.post("/v1/sp-applications", "twin", body).await.problem(422, "sp_credit_code_used");
}

#[tokio::test(start_paused = true)]
async fn expired_licence_blocks_products_then_suspends_until_it_is_renewed() {
    let api = TestApi::open().await;
    api.set_policy("merchants.licences.enabled=true").await;
    let (today, suspension_on) = (day(&api, 0), day(&api, 16));
    let (sp, path) = admit(&api, "shop", &today).await;
    let standing = async || api.get(&format!("/v1/sps/{sp}/standing")).await.is(200).json();

    api.node.advance_time(DAY_MS).await;
    api.post("/v1/products", "blocked", product(&sp, "茶")).await.problem(422, "sp_licence_expired");
    let expected =
        json!({"kind": "business_licence", "valid_until": today, "expired": true, "suspension_on": suspension_on});
    let shown = standing().await;
    assert_eq!((&shown["status"], &shown["licence"]), (&json!("active"), &expected));

    api.node.advance_time(15 * DAY_MS).await;
    let shown = standing().await;
    assert_eq!((&shown["status"], &shown["suspended_for_licence"]), (&json!("suspended"), &json!(true)));
    api.post(&format!("{path}/documents"), "renew", json!({"document": licence("2099-12-31")})).await.is(200);
    assert_eq!(standing().await["status"], "active");
    api.post("/v1/products", "allowed", product(&sp, "茶")).await.is(201);
}

#[tokio::test(start_paused = true)]
async fn grade_change_needs_a_checker_limits_sales_and_hides_its_reason_from_the_sp() {
    let api = TestApi::open().await;
    api.set_policy("merchants.limits.enabled=true merchants.limits.daily_max=[none,none,1.00]").await;
    let (sp, _) = admit(&api, "shop", "2099-12-31").await;
    let (other, _) = admit(&api, "other", "2099-12-31").await;
    let tea = publish(&api, &sp, "茶").await;
    api.account(1, 10).await;
    add_sp_user(&api, &sp).await;

    let body = json!({"risk_grade": "c", "reason": "退款率偏高"});
    let grade = |key: &str| TestRequest::change("PUT", format!("/v1/sps/{sp}/grade"), key, &body);
    api.execute(grade("own").token("dev-sp")).await.is(403);
    api.execute(grade("alone").token("dev-reviewer")).await.is(202);
    assert_eq!(api.get(&format!("/v1/sps/{sp}")).await.is(200).json()["risk_grade"], "b");
    api.execute(grade("approved")).await.is(200);
    api.execute(grade("again")).await.problem(422, "sp_grade_unchanged");

    api.post("/v1/orders", "first", purchase(1, &tea)).await.is(201);
    api.post("/v1/orders", "second", purchase(1, &tea)).await.problem(422, "sp_limit_exceeded");
    let as_sp = async |path: String| api.execute(TestRequest::get(path).token("dev-sp")).await;
    let own = as_sp(format!("/v1/sps/{sp}/standing")).await.is(200).json();
    assert_eq!([&own["risk_grade"], &own["daily_limit"], &own["sales_today"]], ["c", "1.00", "1.00"]);
    as_sp(format!("/v1/sps/{other}/standing")).await.problem(404, "sp_not_found");
    as_sp(format!("/v1/sps/{sp}/supervision")).await.is(403);

    let shown = api.get(&format!("/v1/sps/{sp}/supervision")).await.is(200).json();
    assert_eq!(shown["history"][0]["note"], body["reason"]);
    assert_eq!(shown["proposed_terms"], json!({"reserve_ppm": 100_000, "reserve_days": 90, "delay_days": 7}));
    assert_eq!(shown["agreed_terms"], json!({"reserve_ppm": 0, "reserve_days": 30, "delay_days": 1}));
}

#[tokio::test(start_paused = true)]
async fn due_review_is_listed_until_it_is_recorded() {
    let api = TestApi::open().await;
    api.set_policy("merchants.reviews.enabled=true").await;
    let (first, _) = admit(&api, "first", "2099-12-31").await;
    let (second, _) = admit(&api, "second", "2099-12-31").await;
    let due_on = day(&api, 180);
    let list = async |query: String| api.get(&format!("/v1/sp-reviews?{query}")).await.is(200).json();
    assert_eq!(list("due_within_days=179".into()).await["total"], 0);
    assert_eq!(list("due_within_days=180".into()).await["total"], 2);

    api.node.advance_time(181 * DAY_MS).await;
    let page = list("limit=1".into()).await;
    let task = json!({"sp_id": first, "name": "珠江便利", "risk_grade": "b", "due_on": due_on, "overdue": true});
    assert_eq!((&page["reviews"], &page["next_cursor"]), (&json!([task]), &json!(first)));
    let page = list(format!("limit=1&cursor={first}")).await;
    assert_eq!((&page["reviews"][0]["sp_id"], &page["next_cursor"]), (&json!(second), &Value::Null));

    api.post(&format!("/v1/sps/{first}/reviews"), "done", json!({"finding": "未见异常"})).await.is(200);
    let page = list("limit=5".into()).await;
    assert_eq!((&page["total"], &page["reviews"][0]["sp_id"]), (&json!(1), &json!(second)));
}

#[tokio::test(start_paused = true)]
async fn prohibited_word_flags_a_product_for_staff_only_and_never_rejects_it() {
    let api = TestApi::open().await;
    let (sp, _) = admit(&api, "shop", "2099-12-31").await;
    let id = publish(&api, &sp, "玩具枪·支 ｖｐｎ").await;
    api.post("/v1/products", "harmless", product(&sp, "茶")).await.is(201);
    let flagged = api.get("/v1/products?flagged=true").await.is(200).json();
    assert_eq!(flagged["products"].as_array().unwrap().len(), 1);
    assert_eq!(flagged["products"][0]["prohibited_words"], json!(["枪支"]));

    api.set_policy("merchants.prohibited_words=[VPN]").await;
    let path = format!("/v1/products/{id}");
    assert_eq!(api.get(&path).await.is(200).json()["prohibited_words"], json!(["VPN"]));
    add_sp_user(&api, &sp).await;
    let own = api.execute(TestRequest::get(path).token("dev-sp")).await.is(200).json();
    assert_eq!((&own["status"], &own["prohibited_words"]), (&json!("published"), &Value::Null));
}
