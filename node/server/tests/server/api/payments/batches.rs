//! Batches of orders, and the minimal response that they share with single orders.

use super::*;

const PATH: &str = "/v1/order-batches";

pub(super) fn batch(lines: impl IntoIterator<Item = (impl Into<String>, Value)>) -> Value {
    json!({"requests": lines.into_iter().map(|(id, body)| json!({"request_id": id.into(), "body": body})).collect::<Vec<_>>()})
}

/// Returns each line's order status or error code.
pub(super) fn outcomes(response: &TestResponse) -> Vec<String> {
    let name =
        |line: &Value| line["accepted"]["status"].as_str().or(line["problem"]["code"].as_str()).unwrap().to_owned();
    response.json()["results"].as_array().unwrap().iter().map(name).collect()
}

fn with(mut body: Value, field: &str, value: impl Into<Value>) -> Value {
    body[field] = value.into();
    body
}

#[tokio::test(start_paused = true)]
async fn each_line_has_own_result_and_one_subscribers_lines_apply_in_order() {
    let api = TestApi::open().await;
    let product = api.product(Scope::Local).await;
    let (poor, _) = (api.account(1, 3).await, api.account(2, 10).await);
    let lines = [
        ("a", with(purchase(1, &product), "quantity", 2)),
        ("b", with(purchase(2, &product), "payment_password", "000001")),
        ("c", with(purchase(1, &product), "quantity", 2)),
        ("d", with(purchase(2, &product), "colour", "red")),
        ("not one", purchase(2, &product)),
        ("e", purchase(1, &product)),
        ("a", purchase(1, &product)),
        ("f", json!(7)),
    ];
    let response = api.post(PATH, "k", batch(lines)).await.is(200);
    let expected = [
        "delivering",
        "wrong_password",
        "insufficient_funds",
        "unknown_field",
        "invalid_idempotency_key",
        "delivering",
        "duplicate_request",
        "wrong_type",
    ];
    assert_eq!(outcomes(&response), expected);
    let body = response.json();
    assert_eq!((&body["accepted"], &body["problems"]), (&json!(2), &json!(6)));
    assert_eq!(
        (&body["results"][3]["problem"]["field"], &body["results"][4]["problem"]["field"]),
        (&json!("colour"), &json!("request_id"))
    );
    assert_eq!(
        api.node.context.replica.read(|state| state.account(poor.parse().unwrap()).unwrap().available),
        Money::ZERO
    );
}

#[tokio::test(start_paused = true)]
async fn line_is_the_same_request_alone_and_in_any_batch() {
    let api = TestApi::open().await;
    let product = api.product(Scope::Local).await;
    api.account(1, 10).await;
    let single_order = api.post("/v1/orders", "one", purchase(1, &product)).await.is(201).json();
    let response =
        api.post(PATH, "k", batch(["one", "two"].map(|id| (id, purchase(1, &product))))).await.is(200).json();
    let [one, two] = [&response["results"][0], &response["results"][1]];
    assert_eq!(
        (&one["accepted"]["order_id"], &one["replayed"], &two["replayed"]),
        (&single_order["order_id"], &json!(true), &Value::Null)
    );

    let short = api
        .execute(TestRequest::post("/v1/orders", "two", &purchase(1, &product)).header("prefer", "return=minimal"))
        .await
        .is(201);
    assert_eq!(short.json(), two["accepted"]);
    assert_eq!(
        (short.header("preference-applied"), short.header("idempotent-replayed")),
        (Some("return=minimal"), Some("true"))
    );
    assert_eq!(api.node.context.replica.read(|state| state.orders().count()), 2);
}

#[tokio::test(start_paused = true)]
async fn channel_gets_the_short_response_unless_it_prefers_the_whole_order() {
    let api = TestApi::open().await;
    let product = api.product(Scope::Local).await;
    api.account(1, 10).await;
    let token = mpss_core::staff::built_in::CHANNEL.token;
    let request = || TestRequest::post("/v1/orders", "one", &purchase(1, &product)).token(token);
    let short = api.execute(request()).await.is(201).json();
    let whole = api.execute(request().header("prefer", "return=representation")).await.is(201).json();
    assert!(whole["amount"].is_string());
    assert_eq!(
        short,
        json!({"order_id": whole["order_id"], "status": whole["status"], "log_index": whole["log_index"]})
    );
    assert_eq!(api.execute(request()).await.is(201).json(), short);
}

#[tokio::test(start_paused = true)]
async fn batch_of_1000_is_accepted_and_larger_or_empty_one_is_rejected() {
    let api = TestApi::open().await;
    let product = api.product(Scope::Local).await;
    futures::future::join_all((0..100).map(|last| api.account(last, 10))).await;
    let lines = |count: u64| batch((0..count).map(|at| (format!("k{at}"), purchase(at % 100, &product))));
    for count in [0, 1_001] {
        assert_eq!(api.post(PATH, "k", lines(count)).await.problem(400, "out_of_range").unwrap(), "requests");
    }
    assert_eq!(api.node.context.replica.read(|state| state.orders().count()), 0);
    let response = api.post(PATH, "k", lines(1_000)).await.is(200).json();
    assert_eq!(response["accepted"], 1_000);
    for (at, line) in (0..).zip(response["results"].as_array().unwrap()) {
        let order = api.node.order(line["accepted"]["order_id"].as_str().unwrap().parse().unwrap());
        assert_eq!((&line["request_id"], order.msisdn), (&json!(format!("k{at}")), local(at % 100)));
    }
}

#[tokio::test(start_paused = true)]
async fn line_for_another_provinces_product_is_forwarded_alone() {
    let api = TestApi::open().await;
    let national = with(purchase(1, "G20260101120000000-00-00001"), "price", "1.00");
    let accepted = json!({"order_id": "O20260101120000000-00-00007", "status": "paying", "log_index": 9});
    api.peers.replies(Reply::Responds(201, Vec::new(), with(accepted.clone(), "amount", "1.00").to_string()));
    let response = api.post(PATH, "k", batch([("far", national.clone())])).await.is(200);
    assert_eq!(response.json()["results"][0]["accepted"], accepted);
    let (province, _, call) = api.peers.calls().remove(0);
    assert_eq!((province, call.path.as_str()), (ProvinceId::NATIONAL, "/v1/orders"));
    assert!(call.headers.contains(&("idempotency-key".to_owned(), "far".to_owned())), "{:?}", call.headers);
    assert_eq!(
        serde_json::from_slice::<Value>(&call.body).unwrap(),
        with(national.clone(), "payment_password", "000000")
    );

    api.peers.replies(Reply::Responds(422, Vec::new(), json!({"code": "sp_suspended"}).to_string()));
    assert_eq!(outcomes(&api.post(PATH, "k", batch([("far", national)])).await), ["sp_suspended"]);
}

#[tokio::test(start_paused = true)]
async fn batch_timeout_leaves_in_flight_line_unknown_and_unstarted_line_not_done() {
    let api = TestApi::open_with(|options| options.request_timeout = Duration::from_millis(50)).await;
    api.peers.replies(Reply::Never);
    let national = with(purchase(1, "G20260101120000000-00-00001"), "price", "1.00");
    let response = api.post(PATH, "k", batch(["first", "second"].map(|id| (id, national.clone())))).await.is(200);
    assert_eq!(outcomes(&response), ["outcome_unknown", "busy"]);
}

#[tokio::test(start_paused = true)]
async fn batch_counts_against_address_rate_limit() {
    let node = TestNode::start_with(|settings| settings.http.address_requests_per_second = 1).await;
    let (context, product) = (node.context.clone(), node.product(Scope::Local).await.to_string());
    let (home, options) = (Home::new(context.clone()), HttpOptions::new(&context.settings.http, Arc::new(String::new)));
    let client = api(context.clone(), home.clone(), Serving::new(context, home), options);
    let guesses = batch((0..200).map(|last| (format!("k{last}"), purchase(last, &product))));
    let names = outcomes(
        &execute(&client.router_for(mpss_api::Listener::Public), TestRequest::post(PATH, "k", &guesses)).await.is(200),
    );
    assert_eq!((names[0].as_str(), names[199].as_str()), ("wrong_password", "too_many_requests"));
}
