//! Overload, timeouts and failures: the response is early and says whether the request may have been applied.

use mpss_test_province::visitor;

use super::*;

#[tokio::test(start_paused = true)]
async fn requests_over_the_limit_are_rejected_at_once_and_health_still_responds() {
    let api = TestApi::open_with(|options| options.requests_in_flight_max = 1).await;
    api.peers.replies(Reply::Never);
    let slow = api.execute(TestRequest::get(format!("/v1/subscribers/{}", visitor(1))));
    let others = async {
        let response = api.post("/v1/sps", "k", json!({"name": "n", "webhook_url": "http://127.0.0.1:9/"})).await;
        response.problem(503, "busy");
        assert_eq!((response.header("mpss-not-done"), response.header("retry-after")), (Some("1"), Some("1")));
        api.get("/healthz").await.is(200);
        api.get("/readyz").await.is(200);
        assert_eq!(&*api.get("/health/weight").await.is(200).bytes, &b"100%\n"[..]);
        api.get("/metrics").await.is(200);
        api.get("/v1/cluster").await.problem(503, "busy");
    };
    let (slow, ()) = tokio::join!(biased; slow, others);
    slow.is(503);
    api.get("/v1/cluster").await.is(200);
}

#[tokio::test(start_paused = true)]
async fn timed_out_change_is_unknown_and_timed_out_read_is_not_done() {
    let api = TestApi::open_with(|options| {
        options.request_timeout = Duration::from_millis(40);
        options.body_timeout = Duration::from_millis(40);
    })
    .await;
    api.peers.replies(Reply::Never);
    let response = api.get(&format!("/v1/subscribers/{}", visitor(1))).await;
    response.problem(503, "deadline_passed");
    assert_eq!(response.header("mpss-not-done"), Some("1"));
    let response = api
        .post("/v1/accounts/A20260101120000000-51-00001/freeze", "k", json!({"payment_password": TEST_PASSWORD}))
        .await;
    response.problem(504, "outcome_unknown");
    assert_eq!((response.header("mpss-not-done"), &response.json()["retryable"]), (None, &json!(true)));
}

#[tokio::test(start_paused = true)]
async fn missing_body_changes_nothing() {
    let api = TestApi::open_with(|options| options.body_timeout = Duration::from_millis(20)).await;
    let never = Body::from_stream(futures::stream::pending::<Result<bytes::Bytes, std::io::Error>>());
    let request = Request::post("/v1/orders").header("idempotency-key", "k").header("content-type", "application/json");
    let response = api.router.clone().oneshot(request.body(never).unwrap()).await.unwrap();
    assert_eq!(response.status(), 408);
}

#[tokio::test(start_paused = true)]
async fn rate_limit_of_one_subscriber_does_not_affect_others() {
    let api = TestApi::open_with(|options| options.subscriber_requests_per_second = 1).await;
    let product = api.product(Scope::Local).await;
    let mut slowed = 0;
    for n in 0..20 {
        let response = api.post("/v1/orders", &format!("k{n}"), purchase(1, &product)).await;
        if response.status == 429 {
            slowed += 1;
            response.problem(429, "too_many_requests");
            assert_eq!((response.header("mpss-not-done"), response.header("retry-after")), (Some("1"), Some("1")));
        } else {
            response.problem(422, if n - slowed < 5 { "wrong_password" } else { "password_locked" });
        }
    }
    assert!((10..=18).contains(&slowed), "{slowed}");
    api.post("/v1/orders", "other", purchase(2, &product)).await.problem(422, "wrong_password");
}

#[tokio::test(start_paused = true)]
async fn wait_preference_is_optional_and_limited() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    let buy = api.post("/v1/orders", "buy", purchase(1, &product)).await.is(201).json();
    let path = format!("/v1/orders/{}", buy["order_id"].as_str().unwrap());
    let response = api.execute(TestRequest::get(path).header("prefer", "respond-async; wait=1")).await.is(200);
    assert_eq!(
        (response.json()["status"].clone(), response.header("preference-applied")),
        (json!("delivering"), Some("wait=1"))
    );
}

#[tokio::test(start_paused = true)]
async fn subscriber_with_many_long_polls_is_answered_at_once_and_others_still_wait() {
    let api = TestApi::open().await;
    let product = api.product(Scope::Local).await;
    let mut polls = Vec::new();
    for (last, count) in [(1, 20), (2, 1)] {
        api.account(last, 10).await;
        let order = api.post("/v1/orders", &format!("buy-{last}"), purchase(last, &product)).await.is(201);
        let poll = TestRequest::get(format!("/v1/orders/{}", order.text("order_id"))).header("prefer", "wait=1");
        polls.extend(vec![poll; count]);
    }
    let responses = futures::future::join_all(polls.into_iter().map(|poll| api.execute(poll))).await;
    let waited: Vec<_> =
        responses.into_iter().map(|sent| sent.is(200).header("preference-applied").is_some()).collect();
    assert_eq!((waited.iter().filter(|waited| **waited).count(), waited[20]), (17, true));
}

#[tokio::test(start_paused = true)]
async fn stopped_replica_reports_that_it_is_stopped() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    api.node.context.replica.shutdown().await;
    for request in [
        TestRequest::get("/v1/orders/O20260101120000000-44-00001"),
        TestRequest::get("/v1/trial-balance"),
        TestRequest::get("/healthz"),
        TestRequest::get("/readyz"),
        TestRequest::post("/v1/orders", "k", &purchase(1, &product)),
    ] {
        let path = request.path.clone();
        let response = api.execute(request).await;
        assert_eq!((response.status.as_u16(), response.header("mpss-not-done")), (503, Some("1")), "{path}");
        assert!(response.header("retry-after").is_some(), "{path}");
    }
    assert_eq!(&*api.get("/health/weight").await.is(200).bytes, &b"0%\n"[..]);
    api.get("/").await.is(200);
}
