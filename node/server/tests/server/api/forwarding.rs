//! Requests for another province are forwarded once and unchanged, and its response is returned.

use mpss_test_province::visitor;

use super::*;

fn sichuan() -> ProvinceId {
    ProvinceId::new(51).unwrap()
}

fn foreign_requests() -> Vec<(TestRequest, u8)> {
    let order = json!({
        "msisdn": local(1).to_string(), "product_id": "G20260101120000000-51-00001", "quantity": 1, "price": "1.00",
        "payment_password": TEST_PASSWORD, "channel": "app",
    });
    let mut national = order.clone();
    national["product_id"] = json!("G20260101120000000-00-00001");
    let send = json!({
        "payer_msisdn": visitor(1).to_string(), "payee_msisdn": local(1).to_string(), "amount": "1.00",
        "payment_password": TEST_PASSWORD,
    });
    let password = json!({"payment_password": TEST_PASSWORD});
    let id = |letter: char| format!("{letter}20260101120000000-51-00001");
    let by_bank = json!({"method": "bank_card", "amount": "1.00", "payment_password": TEST_PASSWORD});
    vec![
        (TestRequest::get(format!("/v1/accounts/{}", id('A'))), 51),
        (TestRequest::get(format!("/v1/accounts/{}/statement?limit=5", id('A'))), 51),
        (
            TestRequest::change(
                "PATCH",
                format!("/v1/accounts/{}", id('A')),
                "k",
                &json!({"payment_password": TEST_PASSWORD, "daily_limit": "1.00"}),
            ),
            51,
        ),
        (TestRequest::post(format!("/v1/accounts/{}/top-ups", id('A')), "k", &by_bank), 51),
        (TestRequest::get(format!("/v1/top-ups/{}", id('U'))).header("prefer", "wait=5"), 51),
        (TestRequest::post(format!("/v1/accounts/{}/freeze", id('A')), "k", &password), 51),
        (TestRequest::post(format!("/v1/accounts/{}/unfreeze", id('A')), "k", &password), 51),
        (TestRequest::post(format!("/v1/accounts/{}/close", id('A')), "k", &password), 51),
        (TestRequest::get(format!("/v1/subscribers/{}", visitor(1))), 51),
        (TestRequest::post("/v1/orders", "k", &order), 51),
        (TestRequest::post("/v1/orders", "k", &national), 0),
        (TestRequest::get(format!("/v1/orders/{}", id('O'))).header("prefer", "wait=5"), 51),
        (TestRequest::post("/v1/transfers", "k", &send), 51),
        (TestRequest::get(format!("/v1/transfers/{}", id('T'))), 51),
    ]
}

#[tokio::test(start_paused = true)]
async fn request_is_forwarded_to_owning_province_unchanged_except_for_a_password_entered_at_home() {
    let test_api = TestApi::open().await;
    let headers = vec![
        ("content-type", "application/json"),
        ("mpss-log-index", "77"),
        ("idempotent-replayed", "true"),
        ("x-internal", "stays"),
    ];
    test_api.peers.replies(Reply::Responds(201, headers, "{\"told\":\"elsewhere\"}".to_owned()));
    const TRACE: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    for (request, province) in foreign_requests() {
        let method = request.method;
        let path = request.path.clone();
        let body = String::from_utf8(request.body.clone()).unwrap();
        let prefer = request.headers.iter().find(|(name, _)| *name == "prefer").map(|(_, value)| value.clone());
        let response = test_api.execute(request.header("traceparent", TRACE).header("cookie", "mine")).await.is(201);
        assert_eq!(response.bytes, "{\"told\":\"elsewhere\"}", "{path}");
        assert_eq!(
            (response.header("mpss-log-index"), response.header("idempotent-replayed")),
            (Some("77"), Some("true"))
        );
        assert_eq!(response.header("x-internal"), None);
        let (to, api, call) = test_api.peers.calls().pop().unwrap();
        assert_eq!((to.code(), api), (province, PeerApi::Public), "{path}");
        let is_local_buyer = path == "/v1/orders" && body.contains(&local(1).to_string());
        let body = if is_local_buyer { body.replace(TEST_PASSWORD, "000000") } else { body };
        assert_eq!((call.method.as_str(), &call.path, call.body.to_vec()), (method, &path, body.into_bytes()));
        assert_eq!(call.header("mpss-forwarded-authorization").is_some(), is_local_buyer);
        assert_eq!((call.header("mpss-forwarded"), call.header("traceparent")), (Some("44"), Some(TRACE)));
        assert_eq!((call.header("cookie"), call.header("prefer").map(str::to_owned)), (None, prefer));
        assert_eq!(call.header("idempotency-key"), (method != "GET").then_some("k"), "{path}");
    }
    assert_eq!(test_api.node.context.replica.read(|state| state.row_counts().orders), 0);
}

#[tokio::test(start_paused = true)]
async fn order_without_a_price_gets_no_authorization_at_home() {
    let api = TestApi::open().await;
    for seller in ["51", "00"] {
        let order = json!({
            "msisdn": local(1).to_string(), "product_id": format!("G20260101120000000-{seller}-00001"), "quantity": 1,
            "payment_password": TEST_PASSWORD, "channel": "app",
        });
        let response = api.execute(TestRequest::post("/v1/orders", "k", &order)).await;
        response.problem(400, "missing_field");
        assert_eq!(response.json()["field"], "price");
    }
    assert!(api.peers.calls().is_empty());
}

#[tokio::test(start_paused = true)]
async fn forwarded_request_is_not_forwarded_again() {
    let api = TestApi::open().await;
    for (request, _) in foreign_requests() {
        let path = request.path.clone();
        let response = api.execute(request.header("mpss-forwarded", "51")).await;
        response.problem(422, "not_home");
        assert_eq!(response.json()["retryable"], true, "{path}");
    }
    assert!(api.peers.calls().is_empty());
}

#[tokio::test(start_paused = true)]
async fn not_done_and_unknown_are_distinguished() {
    let api = TestApi::open().await;
    for (error, is_outcome_known) in [
        (PeerError::NotConnected as fn(ProvinceId) -> PeerError, true),
        (PeerError::Unreachable, true),
        (PeerError::Unknown, false),
    ] {
        api.peers.replies(Reply::Fails(error));
        for (request, _) in foreign_requests() {
            let (is_read, path) = (request.method == "GET", request.path.clone());
            let response = api.execute(request).await;
            if is_outcome_known || is_read {
                assert_eq!((response.status.as_u16(), response.header("mpss-not-done")), (503, Some("1")), "{path}");
                assert!(response.header("retry-after").is_some());
            } else {
                response.problem(504, "outcome_unknown");
                assert_eq!(response.header("mpss-not-done"), None, "{path}");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn forwarded_order_keeps_buyers_location() {
    let api = TestApi::open().await;
    let roaming = api.product(Scope::Roaming).await;
    let buy = |key: &str| {
        let body = json!({
            "msisdn": visitor(1).to_string(), "product_id": roaming, "quantity": 1, "payment_password": TEST_PASSWORD, "channel": "app",
        });
        TestRequest::post("/v1/orders", key, &body)
    };
    // First received by a node of 51: the buyer is there, so products for visitors to 44 are hidden.
    let response = api.execute(buy("far").header("mpss-forwarded", "51")).await;
    response.problem(422, "not_visible");
    assert_eq!(response.json()["cause"], "not_visiting");
    // Sent here directly it is the same request, because forwarding does not change the body.
    let again = api.execute(buy("far")).await;
    assert_eq!((again.bytes, again.headers.contains_key("idempotent-replayed")), (response.bytes, true));
    let here = api.execute(buy("here")).await;
    assert_ne!(here.json()["code"], "not_visible");
}

#[tokio::test(start_paused = true)]
async fn visitors_order_is_accepted_here_and_paid_at_home() {
    let test_api = TestApi::open().await;
    let roaming = test_api.product(Scope::Roaming).await;
    let done = json!({"result": {"kind": "done"}, "log_index": 5}).to_string();
    test_api.peers.replies(Reply::Responds(200, vec![("content-type", "application/json")], done));
    let body = json!({
        "msisdn": visitor(1).to_string(), "product_id": roaming, "quantity": 2, "payment_password": TEST_PASSWORD, "channel": "wap",
    });
    let make = || TestRequest::post("/v1/orders", "roam", &body);
    let response = test_api.execute(make()).await.is(201);
    let order = response.json();
    assert_eq!((&order["status"], &order["home_province"]), (&json!("delivering"), &json!("51")));
    let paid: Vec<_> = test_api.peers.calls().into_iter().filter(|(_, api, _)| *api == PeerApi::Peer).collect();
    assert_eq!((paid.len(), paid[0].0), (1, sichuan()));
    let message: Value = serde_json::from_slice(&paid[0].2.body).unwrap();
    assert_eq!((&message["order_id"], &message["amount_fen"]), (&order["order_id"], &json!(200)));
    let again = test_api.execute(make()).await.is(201);
    assert_eq!((again.bytes, again.headers.contains_key("idempotent-replayed")), (response.bytes, true));
    let later: Vec<_> = test_api.peers.calls().into_iter().skip(1).map(|(_, _, call)| call.path).collect();
    assert_eq!(later, ["/peer/v1/replays"], "the password attempt is counted, but the payment is not sent again");
}

#[tokio::test(start_paused = true)]
async fn staff_and_channel_requests_for_another_province_are_refused_unless_delegated() {
    let api = TestApi::open().await;
    let id = |letter: char| format!("{letter}20260101120000000-51-00001");
    let upload = json!({
        "sp_id": "S20260101120000000-00-00001", "title": "t", "application": "lottery", "scope": "national", "price": "1.00",
    });
    let open = json!({"msisdn": visitor(1).to_string(), "kind": "virtual", "payment_password": TEST_PASSWORD});
    let top_up = json!({"method": "cash", "amount": "1.00"});
    for request in [
        TestRequest::post("/v1/accounts", "k", &open),
        TestRequest::post(format!("/v1/accounts/{}/top-ups", id('A')), "k", &top_up),
        TestRequest::post(format!("/v1/orders/{}/delivery", id('O')), "k", &json!({"result": "refused"})),
        TestRequest::post("/v1/products", "k", &upload),
        TestRequest::get(format!("/v1/products/{}", id('G'))),
        TestRequest::post(format!("/v1/products/{}/publish", id('G')), "k", &json!({})),
        TestRequest::get(format!("/v1/sps/{}", id('S'))),
        TestRequest::post(format!("/v1/sps/{}/suspend", id('S')), "k", &json!({})),
    ] {
        api.execute(request).await.problem(403, "not_your_province");
    }
    assert!(api.peers.calls().is_empty());
}

#[tokio::test(start_paused = true)]
async fn every_route_with_a_foreign_id_forwards_or_refuses_staff() {
    // Only the province itself has the first. The handlers of the others forward after checking for a cash agent, or
    // after replacing the password.
    let exempt =
        ["/v1/payout-files/", "/v1/accounts/{id}/close", "/v1/accounts/{id}/top-ups", "/v1/signs/{id}/payments"];
    let (api, document) = (TestApi::open().await, openapi::openapi_document());
    let mut checked = 0;
    for (template, item) in document["paths"].as_object().unwrap() {
        for method in ["GET", "POST", "PUT", "PATCH"] {
            let operation = &item[method.to_lowercase()];
            let id = operation["parameters"].as_array().into_iter().flatten().find(|found| found["name"] == "id");
            let Some(id) = id.and_then(|id| id["example"].as_str()).filter(|id| id.contains("-44-")) else { continue };
            // Staff have none of these permissions.
            if ["partner.call", "terminal.register", "till.use"].iter().any(|name| operation["x-mpss-permission"][0] == *name)
                || exempt.iter().any(|path| template.starts_with(path))
                // It gathers instead, and passes on only the error codes that it knows.
                || template == "/v1/orders/{id}/why"
            {
                continue;
            }
            let path = template
                .replace("{id}", &id.replace("-44-", "-51-"))
                .replace("{day}", "2026-01-01")
                .replace("{month}", "2026-01");
            let body = api.execute(TestRequest::change(method, path, "k", &json!({}))).await.json();
            assert!(body["code"] == "elsewhere" || body["code"] == "not_your_province", "{method} {template}: {body}");
            checked += 1;
        }
    }
    assert!(checked > 40, "{checked}");
}
