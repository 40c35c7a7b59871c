//! Malformed and refused requests: each response has a code and names the field, and no money moves.

use mpss_test_province::visitor;

use super::*;

const ACCOUNT: &str = "/v1/accounts/A20260101120000000-44-00001";
/// Of the day on which tests start: a request about an order older than the retention period is refused with 422.
const ORDER: &str = "/v1/orders/O20261123090000000-44-00001";
const PRODUCT: &str = "/v1/products/G20260101120000000-44-00001";

#[tokio::test(start_paused = true)]
async fn each_invalid_field_of_each_request_is_named() {
    let api = TestApi::open().await;
    let before = api.node.commands();
    let open = json!({"msisdn": "18900000001", "kind": "virtual", "payment_password": TEST_PASSWORD});
    let change = json!({"payment_password": TEST_PASSWORD, "daily_limit": "5.00"});
    let top_up = json!({"method": "cash", "amount": "5.00"});
    let password = json!({"payment_password": TEST_PASSWORD});
    let sp = json!({"name": "n", "webhook_url": "http://127.0.0.1:9/"});
    let upload = json!({"sp_id": "S20260101120000000-44-00001", "title": "t", "application": "lottery", "scope": "local", "price": "1.00"});
    let review = json!({"decision": "approve"});
    let order = json!({
        "msisdn": "18900000001", "product_id": "G20260101120000000-44-00001", "quantity": 1,
        "payment_password": TEST_PASSWORD, "channel": "app",
    });
    let reversal = json!({"reason": "r"});
    let refund = json!({"amount": "1.00", "reason": "r"});
    let delivery = json!({"result": "accepted"});
    let transfer = json!({
        "payer_msisdn": "18900000001", "payee_msisdn": "18900000002", "amount": "1.00", "payment_password": TEST_PASSWORD,
    });
    let wrong = [
        ("POST", "/v1/accounts", &open, "msisdn", json!("110"), "invalid_msisdn"),
        ("POST", "/v1/accounts", &open, "kind", json!("Virtual"), "invalid_choice"),
        ("POST", "/v1/accounts", &open, "payment_password", json!("12345"), "invalid_password"),
        ("POST", "/v1/accounts", &open, "payment_password", json!("123456"), "weak_password"),
        ("POST", "/v1/accounts", &open, "daily_limit", json!("1.001"), "invalid_amount"),
        ("POST", "/v1/accounts", &open, "per_payment_limit", json!("-1"), "invalid_amount"),
        ("POST", "/v1/accounts", &open, "tier", json!("gold"), "invalid_choice"),
        ("POST", "/v1/accounts", &open, "language", json!("de"), "invalid_choice"),
        ("POST", "/v1/accounts", &open, "balance", json!("1.00"), "unknown_field"),
        ("PATCH", ACCOUNT, &change, "payment_password", json!("x"), "invalid_password"),
        ("PATCH", ACCOUNT, &change, "new_payment_password", json!("x"), "invalid_password"),
        ("PATCH", ACCOUNT, &change, "daily_limit", json!(5), "wrong_type"),
        ("PATCH", ACCOUNT, &change, "per_payment_limit", json!("1e3"), "invalid_amount"),
        (
            "POST",
            "/v1/accounts/A20260101120000000-44-00001/top-ups",
            &top_up,
            "method",
            json!("gold"),
            "invalid_choice",
        ),
        (
            "POST",
            "/v1/accounts/A20260101120000000-44-00001/top-ups",
            &top_up,
            "amount",
            json!("10000000.01"),
            "invalid_amount",
        ),
        (
            "POST",
            "/v1/accounts/A20260101120000000-44-00001/top-ups",
            &top_up,
            "agent_id",
            json!("a\u{0}"),
            "unknown_field",
        ),
        (
            "POST",
            "/v1/accounts/A20260101120000000-44-00001/top-ups",
            &top_up,
            "card_pin",
            json!("1"),
            "conflicting_fields",
        ),
        ("POST", "/v1/accounts/A20260101120000000-44-00001/freeze", &password, "until", json!("soon"), "invalid_time"),
        (
            "POST",
            "/v1/accounts/A20260101120000000-44-00001/freeze",
            &password,
            "payment_password",
            json!(""),
            "invalid_password",
        ),
        (
            "POST",
            "/v1/accounts/A20260101120000000-44-00001/unfreeze",
            &password,
            "payment_password",
            json!(739_164),
            "wrong_type",
        ),
        ("POST", "/v1/accounts/A20260101120000000-44-00001/close", &password, "pay_out", json!(" "), "wrong_type"),
        ("POST", "/v1/sps", &sp, "name", json!("\u{202E}n"), "invalid_text"),
        ("POST", "/v1/sps", &sp, "name", json!("n".repeat(65)), "invalid_text"),
        ("POST", "/v1/sps", &sp, "webhook_url", json!("file:///etc/passwd"), "invalid_url"),
        ("POST", "/v1/products", &upload, "sp_id", json!("S1"), "invalid_id"),
        ("POST", "/v1/products", &upload, "title", json!("t".repeat(101)), "invalid_text"),
        ("POST", "/v1/products", &upload, "application", json!("gambling"), "invalid_choice"),
        ("POST", "/v1/products", &upload, "scope", json!("world"), "invalid_choice"),
        ("POST", "/v1/products", &upload, "price", json!("0.001"), "invalid_amount"),
        ("POST", "/v1/products", &upload, "delivery_deadline_ms", json!(0), "out_of_range"),
        ("POST", "/v1/products", &upload, "delivery_deadline_ms", json!(-1), "wrong_type"),
        ("POST", "/v1/products", &upload, "uploaded_by", json!("alice"), "unknown_field"),
        (
            "POST",
            "/v1/products/G20260101120000000-44-00001/review",
            &review,
            "decision",
            json!("maybe"),
            "invalid_choice",
        ),
        ("POST", "/v1/products/G20260101120000000-44-00001/review", &review, "reason", json!(""), "invalid_text"),
        ("POST", "/v1/orders", &order, "msisdn", json!("1"), "invalid_msisdn"),
        ("POST", "/v1/orders", &order, "product_id", json!("O20260101120000000-44-00001"), "invalid_id"),
        ("POST", "/v1/orders", &order, "quantity", json!(0), "out_of_range"),
        ("POST", "/v1/orders", &order, "quantity", json!(1_001), "out_of_range"),
        ("POST", "/v1/orders", &order, "quantity", json!(1.0), "wrong_type"),
        ("POST", "/v1/orders", &order, "account_id", json!("A"), "invalid_id"),
        ("POST", "/v1/orders", &order, "account_kind", json!("gold"), "invalid_choice"),
        ("POST", "/v1/orders", &order, "channel", json!("fax"), "invalid_choice"),
        ("POST", "/v1/orders", &order, "location", json!("99"), "invalid_choice"),
        ("POST", "/v1/orders", &order, "amount", json!("0.01"), "unknown_field"),
        ("POST", "/v1/orders/O20260101120000000-44-00001/reversal", &reversal, "reason", json!(""), "invalid_text"),
        (
            "POST",
            "/v1/orders/O20260101120000000-44-00001/reversal",
            &reversal,
            "requested_by",
            json!("me"),
            "unknown_field",
        ),
        ("POST", "/v1/orders/O20260101120000000-44-00001/refunds", &refund, "amount", json!("1,00"), "invalid_amount"),
        (
            "POST",
            "/v1/orders/O20260101120000000-44-00001/refunds",
            &refund,
            "reason",
            json!("x".repeat(201)),
            "invalid_text",
        ),
        ("POST", "/v1/orders/O20260101120000000-44-00001/delivery", &delivery, "result", json!("ok"), "invalid_choice"),
        (
            "POST",
            "/v1/orders/O20260101120000000-44-00001/delivery",
            &delivery,
            "reason",
            json!("\u{7}"),
            "invalid_text",
        ),
        ("POST", "/v1/transfers", &transfer, "payer_msisdn", json!("x"), "invalid_msisdn"),
        ("POST", "/v1/transfers", &transfer, "payee_msisdn", json!("x"), "invalid_msisdn"),
        ("POST", "/v1/transfers", &transfer, "amount", json!("+1"), "invalid_amount"),
    ];
    for (method, path, valid, field, value, code) in wrong {
        let mut body = valid.clone();
        body[field] = value.clone();
        let response = api.execute(TestRequest::change(method, path, "key", &body)).await;
        assert_eq!(response.problem(400, code).as_deref(), Some(field), "{method} {path} {field} {value}");
        if let Some(shown) = value.as_str().filter(|shown| shown.len() > 3 && field.contains("password")) {
            assert!(!String::from_utf8_lossy(&response.bytes).contains(shown), "a password is never repeated");
        }
    }
    for (path, valid) in [
        ("/v1/accounts", &open),
        ("/v1/sps", &sp),
        ("/v1/products", &upload),
        ("/v1/orders", &order),
        ("/v1/transfers", &transfer),
    ] {
        for field in valid.as_object().unwrap().keys() {
            let mut body = valid.clone();
            body.as_object_mut().unwrap().remove(field);
            let response = api.post(path, "key", body.clone()).await;
            assert_eq!(response.problem(400, "missing_field").as_deref(), Some(field.as_str()), "{path} {field}");
            let text = valid.to_string();
            let doubled = format!("{},\"{field}\":{}}}", &text[..text.len() - 1], valid[field]);
            let response = api.execute(TestRequest::post(path, "key", valid).body(doubled)).await;
            assert_eq!(response.problem(400, "duplicate_field").as_deref(), Some(field.as_str()), "{path} {field}");
        }
    }
    let both = json!({
        "msisdn": "18900000001", "product_id": "G20260101120000000-44-00001", "quantity": 1, "payment_password": TEST_PASSWORD,
        "channel": "app", "account_kind": "virtual", "account_id": "A20260101120000000-44-00001",
    });
    api.post("/v1/orders", "key", both).await.problem(400, "conflicting_fields");
    let nothing = TestRequest::change("PATCH", ACCOUNT, "key", &json!({"payment_password": TEST_PASSWORD}));
    api.execute(nothing).await.problem(400, "nothing_to_change");
    let reject = api.post(&format!("{PRODUCT}/review"), "key", json!({"decision": "reject"})).await;
    assert_eq!(reject.problem(400, "missing_field").as_deref(), Some("reason"));
    let response = api.post(&format!("{ACCOUNT}/top-ups"), "key", json!({"method": "cash"})).await;
    assert_eq!(response.problem(400, "missing_field").as_deref(), Some("amount"));
    for body in [
        json!({"method": "recharge_card", "card_pin": "730955118842907716"}),
        json!({"method": "bank_card", "amount": "1.00", "payment_password": TEST_PASSWORD}),
    ] {
        let response = api.post(&format!("{ACCOUNT}/top-ups"), "key", body).await;
        assert_eq!(response.problem(422, "top_up_method_unsupported").as_deref(), Some("method"));
    }
    assert_eq!(api.node.commands(), before, "something moved");
}

#[tokio::test(start_paused = true)]
async fn idempotency_keys_and_media_types_are_validated() {
    let api = TestApi::open().await;
    let valid = || TestRequest::post("/v1/sps", "key", &json!({"name": "n", "webhook_url": "http://127.0.0.1:9/"}));
    let response = api.execute(valid().without("idempotency-key")).await;
    assert_eq!(response.problem(400, "missing_idempotency_key").as_deref(), Some("idempotency-key"));
    for key in ["", "a b", &"k".repeat(65)] {
        let response = api.execute(valid().header("idempotency-key", key)).await;
        assert_eq!(response.problem(400, "invalid_idempotency_key").as_deref(), Some("idempotency-key"), "{key}");
    }
    for media in ["text/plain", "application/xml", "application/jsonp", ""] {
        let response = api.execute(valid().header("content-type", media)).await;
        assert_eq!(response.problem(415, "unsupported_media_type").as_deref(), Some("content-type"), "{media}");
    }
    api.execute(valid().without("content-type")).await.problem(415, "unsupported_media_type");
    let response = api.execute(valid().header("content-encoding", "gzip")).await;
    assert_eq!(response.problem(415, "unsupported_media_type").as_deref(), Some("content-encoding"));
    let plain = valid().header("content-encoding", "Identity");
    api.execute(plain.header("content-type", "Application/JSON; charset=utf-8")).await.is(201);
    let plan = TestRequest::change("PUT", "/v1/number-plan?epoch=5", "key", &json!({}));
    api.execute(plan).await.problem(415, "unsupported_media_type");
}

#[tokio::test(start_paused = true)]
async fn body_size_is_limited() {
    let api = TestApi::open_with(|options| options.body_bytes_max = 1_000).await;
    let long = json!({"name": "n".repeat(2_000), "webhook_url": "http://127.0.0.1:9/"});
    api.post("/v1/sps", "key", long).await.problem(413, "body_too_large");
    let announced = TestRequest::post("/v1/sps", "key", &json!({})).header("content-length", "99999999999");
    api.execute(announced).await.problem(413, "body_too_large");
    // A number plan is larger than any other body.
    let plan = TestRequest::change("PUT", "/v1/number-plan?epoch=5", "key", &Value::Null)
        .header("content-type", "text/csv")
        .body("x".repeat(5_000));
    api.execute(plan).await.problem(400, "invalid_number_plan");
}

#[tokio::test(start_paused = true)]
async fn paths_methods_and_parameters_are_checked() {
    let api = TestApi::open().await;
    for path in ["/v1", "/v1/orders/", "/v2/orders", "/v1/prizes", "/favicon.ico", "/v1/accounts/a/b", "/%ff"] {
        api.get(path).await.problem(404, "unknown_route");
    }
    for (method, path, allow) in [
        ("DELETE", "/v1/orders", "POST"),
        ("POST", "/v1/order-export", "GET"),
        ("PUT", ACCOUNT, "GET"),
        ("BREW", "/healthz", "GET"),
        ("POST", "/v1/number-plan/18900000001", "GET"),
    ] {
        let response = api.execute(TestRequest::change(method, path, "key", &json!({}))).await;
        response.problem(405, "method_not_allowed");
        assert!(
            response.header("allow").unwrap_or_default().contains(allow),
            "{method} {path}: {:?}",
            response.headers
        );
    }
    for (path, code, field) in [
        ("/v1/accounts/x", "invalid_id", "id"),
        ("/v1/accounts/%00", "invalid_id", "id"),
        ("/v1/orders/G20260101120000000-44-00001", "invalid_id", "id"),
        ("/v1/subscribers/189", "invalid_msisdn", "msisdn"),
        ("/v1/number-plan/portability2", "invalid_msisdn", "msisdn"),
        ("/v1/catalogue", "missing_field", "msisdn"),
        ("/v1/catalogue?msisdn=x", "invalid_msisdn", "msisdn"),
        ("/v1/catalogue?msisdn=18900000001&where=44", "unknown_field", "where"),
        ("/v1/catalogue?msisdn=18900000001&msisdn=18900000001", "duplicate_field", "msisdn"),
        ("/v1/catalogue?msisdn=18900000001&location=4", "invalid_choice", "location"),
        ("/v1/catalogue?msisdn=18900000001&explain=1", "invalid_choice", "explain"),
        ("/v1/products?limit=501", "out_of_range", "limit"),
        ("/v1/products?status=new", "invalid_choice", "status"),
        ("/v1/products?cursor=x", "invalid_id", "cursor"),
        ("/v1/cluster?x=1", "unknown_field", "x"),
        ("/v1/clearing-postings?cursor=x", "invalid_cursor", "cursor"),
        ("/v1/trial-balance?day=1", "unknown_field", "day"),
    ] {
        let response = api.get(path).await;
        assert_eq!(response.problem(400, code).as_deref(), Some(field), "{path}");
    }
    let account = api.account(1, 0).await;
    for cursor in ["x", "-1", "99999999999999999999", "+1", "18446744073709551615", "1"] {
        let response = api.get(&format!("/v1/accounts/{account}/statement?cursor={cursor}")).await;
        let status = response.status.as_u16();
        assert!(status == 400 || (cursor == "1" && status == 503), "{cursor}: {status}");
    }
    for epoch in ["", "?epoch=0", "?epoch=x", "?epoch=-1", "?era=1"] {
        let plan = TestRequest::change("PUT", format!("/v1/number-plan{epoch}"), "key", &Value::Null);
        api.execute(plan.header("content-type", "text/csv")).await.is(400);
    }
}

#[tokio::test(start_paused = true)]
async fn unknown_id_in_path_returns_404() {
    let api = TestApi::open().await;
    let password = json!({"payment_password": TEST_PASSWORD});
    for (request, code) in [
        (TestRequest::get(ACCOUNT), "account_not_found"),
        (TestRequest::get(format!("{ACCOUNT}/statement")), "account_not_found"),
        (TestRequest::get(ORDER), "order_not_found"),
        (TestRequest::get(ORDER).header("prefer", "wait=1"), "order_not_found"),
        (TestRequest::get(PRODUCT), "product_not_found"),
        (TestRequest::get("/v1/sps/S20260101120000000-44-00001"), "sp_not_found"),
        (TestRequest::get("/v1/transfers/T20260101120000000-44-00001"), "transfer_not_found"),
        (TestRequest::get("/v1/subscribers/18900000001"), "subscriber_not_found"),
        (TestRequest::get("/v1/subscribers/13999999999"), "unknown_number"),
        (TestRequest::post(format!("{ACCOUNT}/freeze"), "1", &password), "account_not_found"),
        (TestRequest::post(format!("{ACCOUNT}/close"), "2", &password), "account_not_found"),
        (TestRequest::post(format!("{ORDER}/reversal"), "3", &json!({"reason": "r"})), "order_not_found"),
        (
            TestRequest::post(format!("{ORDER}/refunds"), "4", &json!({"amount": "1.00", "reason": "r"})),
            "order_not_found",
        ),
        (TestRequest::post(format!("{ORDER}/delivery"), "5", &json!({"result": "accepted"})), "order_not_found"),
        (TestRequest::post(format!("{PRODUCT}/publish"), "6", &json!({})), "product_not_found"),
        (TestRequest::post("/v1/sps/S20260101120000000-44-00001/suspend", "7", &json!({})), "sp_not_found"),
    ] {
        let path = request.path.clone();
        let response = api.execute(request).await;
        assert_eq!(response.status, 404, "{path}: {}", String::from_utf8_lossy(&response.bytes));
        response.problem(404, code);
    }
    // An unknown id in the body is a business refusal.
    api.post("/v1/orders", "8", purchase(1, "G20260101120000000-44-00001")).await.problem(422, "product_not_found");
}

#[tokio::test(start_paused = true)]
async fn business_refusals_have_code_and_details() {
    let api = TestApi::open().await;
    let account = api.account(1, 2).await;
    let product = api.product(Scope::Local).await;
    let roaming = api.product(Scope::Roaming).await;
    let response = api.post("/v1/orders", "1", purchase(1, &roaming)).await;
    response.problem(422, "not_visible");
    assert_eq!(response.json()["cause"], "visitors_only");
    let mut too_expensive = purchase(1, &product);
    too_expensive["quantity"] = json!(3);
    api.post("/v1/orders", "2", too_expensive).await.problem(422, "insufficient_funds");
    let open = json!({"msisdn": local(1).to_string(), "kind": "virtual", "payment_password": TEST_PASSWORD});
    api.post("/v1/accounts", "3", open).await.problem(422, "account_exists");
    let open = json!({"msisdn": local(2).to_string(), "kind": "bank", "payment_password": TEST_PASSWORD});
    api.post("/v1/accounts", "4", open).await.problem(422, "account_kind_unsupported");
    let open = json!({"msisdn": "13999999999", "kind": "virtual", "payment_password": TEST_PASSWORD});
    api.post("/v1/accounts", "5", open).await.problem(422, "unknown_number");
    let zero = json!({"method": "cash", "amount": "0.00"});
    api.post(&format!("/v1/accounts/{account}/top-ups"), "6", zero).await.problem(422, "amount_out_of_range");
    let close = json!({"payment_password": TEST_PASSWORD});
    api.post(&format!("/v1/accounts/{account}/close"), "7", close).await.problem(422, "balance_remains");
    let past = json!({"payment_password": TEST_PASSWORD, "until": "2001-01-01T00:00:00Z"});
    api.post(&format!("/v1/accounts/{account}/freeze"), "8", past).await.problem(422, "unfreeze_date_in_past");
    let upload = json!({
        "sp_id": "S20260101120000000-44-00001", "title": "t", "application": "lottery", "scope": "local", "price": "1.00",
    });
    api.post("/v1/products", "9", upload).await.problem(422, "sp_not_found");
    let wrong = json!({"payment_password": "555555"});
    for n in 0..5 {
        let response = api.post(&format!("/v1/accounts/{account}/freeze"), &format!("w{n}"), wrong.clone()).await;
        response.problem(422, "wrong_password");
    }
    let response =
        api.post(&format!("/v1/accounts/{account}/freeze"), "right", json!({"payment_password": TEST_PASSWORD})).await;
    response.problem(422, "password_locked");
    assert!(response.json()["until"].as_str().unwrap().ends_with('Z'));
    assert_eq!(response.json()["retryable"], true);
}

#[tokio::test(start_paused = true)]
async fn catalogue_explains_hidden_products() {
    let api = TestApi::open().await;
    let (own, guests) = (api.product(Scope::Local).await, api.product(Scope::Roaming).await);
    let visited = "G20260101120000000-51-00001".to_owned();
    // The visited province also claims a product of the national platform.
    let products = [visited.as_str(), "G20260101120000000-00-00001"].map(|id: &str| {
        json!({
            "product_id": id, "province": "51", "sp_id": "S20260101120000000-51-00001", "sp_name": "n", "title": "tour",
            "application": "ticketing", "scope": "roaming", "price": "9.00", "delivery_deadline_ms": 60_000,
            "product_code": "5100011",
        })
    });
    let catalogue = json!({
        "msisdn": local(1).to_string(), "home_province": "44", "location": "51", "products": products, "complete": true,
        "log_index": 1,
    });
    api.peers.replies(Reply::Responds(200, vec![("content-type", "application/json")], catalogue.to_string()));
    let read = async |msisdn: mpss_domain::Msisdn, location: &str| {
        let response = api.get(&format!("/v1/catalogue?msisdn={msisdn}&explain=true{location}")).await.is(200).json();
        let ids = |rows: &Value| -> Vec<String> {
            rows.as_array().unwrap().iter().map(|row| row["product_id"].as_str().unwrap().to_owned()).collect()
        };
        let because =
            response["hidden"].as_array().unwrap().iter().map(|row| row["cause"].as_str().unwrap().to_owned());
        assert_eq!(response["complete"], true);
        (ids(&response["products"]), because.collect::<Vec<_>>())
    };
    for (msisdn, location, shown, because) in [
        (local(1), "", vec![own.clone()], "visitors_only"),
        (local(1), "&location=51", vec![visited, own], "visitors_only"),
        (visitor(1), "", vec![guests], "not_home_subscriber"),
    ] {
        assert_eq!(read(msisdn, location).await, (shown, vec![because.to_owned()]));
    }
    let (shown, because) = read(visitor(1), "&location=51").await;
    assert!(shown.is_empty());
    assert_eq!(because, ["not_home_subscriber", "not_visiting"]);
    assert_eq!(api.peers.calls().len(), 1, "only the home province asks the visited one");
    let silent = api.get("/v1/catalogue?msisdn=13999999999").await;
    assert_eq!(silent.problem(422, "unknown_number").as_deref(), Some("msisdn"));
}

#[tokio::test(start_paused = true)]
async fn outage_of_the_visited_province_hides_no_local_product() {
    let api = TestApi::open().await;
    let own = api.product(Scope::Local).await;
    api.peers.replies(Reply::Fails(PeerError::Unreachable));
    let response = api.get(&format!("/v1/catalogue?msisdn={}&location=51", local(1))).await.is(200).json();
    assert_eq!((&response["products"][0]["product_id"], &response["complete"]), (&json!(own), &json!(false)));
    assert!(response.get("hidden").is_none());
}
