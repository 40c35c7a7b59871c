//! Tests of the limits that the API shows while automatic limits apply.

use mpss_domain::Scope;
use mpss_test_province::{TEST_PASSWORD, local};
use serde_json::{Value, json};

use crate::api::{TestApi, TestRequest, purchase};

#[tokio::test(start_paused = true)]
async fn account_shows_the_lowest_limit_and_a_replay_the_original_one() {
    let api = TestApi::open().await;
    api.set_policy("automatic_limits.enabled=true").await;
    let path = format!("/v1/accounts/{}", api.account(1, 600).await);
    let limits = |account: &Value| (account["daily_limit"].clone(), account["own_daily_limit"].clone());
    assert_eq!(limits(&api.get(&path).await.is(200).json()), (json!("500.00"), json!("5000.00")));

    let mut order = purchase(1, &api.product(Scope::Local).await);
    order["quantity"] = json!(501);
    api.post("/v1/orders", "large", order).await.problem(422, "automatic_limit_exceeded");
    let rejections = api.get(&format!("/v1/subscribers/{}/rejections", local(1))).await.is(200).json();
    let sentence = rejections.to_string();
    assert!(sentence.contains("automatic daily limit of 500.00 yuan"), "{sentence}");

    let body = json!({ "payment_password": TEST_PASSWORD, "daily_limit": "2000.00" });
    let change = || TestRequest::change("PATCH", path.as_str(), "change", &body);
    let first = api.execute(change()).await.is(200).json();
    assert_eq!(limits(&first), (json!("500.00"), json!("2000.00")));
    api.set_policy("automatic_limits.enabled=false").await;
    assert_eq!(api.execute(change()).await.is(200).json(), first);
    assert_eq!(limits(&api.get(&path).await.json()), (json!("2000.00"), Value::Null));
}

#[tokio::test(start_paused = true)]
async fn score_is_shown_only_to_staff_who_may_read_risk_cases() {
    let api = TestApi::open().await;
    api.set_policy("automatic_limits.enabled=true").await;
    api.account(1, 10).await;
    let path = format!("/v1/subscribers/{}/automatic-limit", local(1));
    let read = |token| api.execute(TestRequest::get(path.as_str()).token(token));

    let officer = read("dev-compliance").await.is(200).json();
    assert_eq!(officer["assessment"]["score"]["points"], 0);
    for body in [read("dev-service").await.is(200).json(), api.get(&path).await.is(200).json()] {
        assert_eq!((&body["assessment"]["grade"], &body["assessment"]["score"]), (&json!("D"), &Value::Null));
        assert_eq!(body["accounts"][0]["automatic_limit"], "500.00");
    }
    api.execute(TestRequest::get(path.as_str()).subscriber(local(2))).await.problem(404, "subscriber_not_found");

    let summary = api.get("/v1/automatic-limits").await.is(200).json();
    assert_eq!((&summary["status"], &summary["grades"][3]["subscribers"]), (&json!("on"), &json!(1)));
}
