//! Import of product files, and changes and deletion of products over HTTP.

use super::*;

/// Returns a province and an SP's id.
async fn sp_setup() -> (TestApi, String) {
    let api = TestApi::open().await;
    let sp = api.post("/v1/sps", "sp", json!({"name": "Lotto", "webhook_url": "http://sp.example/"})).await.is(201);
    let sp = sp.json()["sp_id"].as_str().unwrap().to_owned();
    (api, sp)
}

impl TestApi {
    async fn file(&self, key: &str, query: &str, file: impl Into<Vec<u8>>) -> TestResponse {
        self.file_as("text/csv", key, query, file).await
    }

    async fn file_as(&self, content_type: &str, key: &str, query: &str, file: impl Into<Vec<u8>>) -> TestResponse {
        let path = format!("/v1/product-files?{}", query.trim_start_matches('&'));
        self.execute(TestRequest::post(path, key, &json!({})).header("content-type", content_type).body(file)).await
    }
}

/// Returns the lines of a response and its final counts.
fn lines(response: &TestResponse) -> (Vec<Value>, Value) {
    assert_eq!(response.status, 200, "{}", String::from_utf8_lossy(&response.bytes));
    assert_eq!(response.header("content-type"), Some("application/x-ndjson"));
    let text = String::from_utf8(response.bytes.to_vec()).unwrap();
    let mut lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let counts = lines.pop().unwrap();
    (lines, counts)
}

/// Returns the line number, code and field of each refusal.
fn refused(lines: &[Value]) -> Vec<(u64, &str, &str)> {
    let refused = lines.iter().filter(|line| line.get("product_id").is_none());
    refused
        .map(|line| {
            (line["line"].as_u64().unwrap(), line["refused"].as_str().unwrap(), line["field"].as_str().unwrap_or("-"))
        })
        .collect()
}

#[tokio::test(start_paused = true)]
async fn each_line_of_product_file_has_own_result() {
    let (api, sp) = sp_setup().await;
    let peers = sp.replace("-44-", "-51-");
    let long = "票".repeat(101);
    let file = format!(
        "\u{feff}price,title,reference,scope,application,sp_id,delivery_deadline_ms\r\n\
         1.00,双色球,r1,local,lottery,{sp},30000\r\n\
         ¥2.00,\"one, two\",r2,roaming,ticketing,{sp},\r\n\
         1.0.0,a,r3,local,lottery,{sp},\r\n\
         1.001,a,r4,local,lottery,{sp},\r\n\
         10000000.01,a,r5,local,lottery,{sp},\r\n\
         1.00,,r6,local,lottery,{sp},\r\n\
         1.00,{long},r7,local,lottery,{sp},\r\n\
         1.00,a\u{202e}b,r8,local,lottery,{sp},\r\n\
         1.00,a,,local,lottery,{sp},\r\n\
         1.00,a,r 10,local,lottery,{sp},\r\n\
         1.00,a,r11,abroad,lottery,{sp},\r\n\
         1.00,a,r12,national,lottery,{sp},\r\n\
         1.00,a,r13,local,gambling,{sp},\r\n\
         1.00,a,r14,local,lottery,S1,\r\n\
         1.00,a,r15,local,lottery,,\r\n\
         1.00,a,r16,local,lottery,{peers},\r\n\
         1.00,a,r17,local,lottery,{sp},soon\r\n\
         1.00,a,r18,local,lottery,{sp},0\r\n\
         1.00,a,r19,local,lottery,{sp},86400001\r\n\
         1.00,a,r20,local,lottery,{sp}\r\n\
         1.00,\"a,r21,local,lottery,{sp},\r\n\
         1.00,b,r1,local,lottery,{sp},\r\n\
         \r\n\
         1.00,last,r24,local,lottery,{sp},"
    );
    let first = api.file("file", "", file.clone()).await;
    let (response, counts) = lines(&first);
    assert_eq!(
        refused(&response),
        [
            (4, "invalid_amount", "price"),
            (5, "invalid_amount", "price"),
            (6, "invalid_amount", "price"),
            (7, "missing_field", "title"),
            (8, "invalid_text", "title"),
            (9, "invalid_text", "title"),
            (10, "missing_field", "reference"),
            (11, "invalid_id", "reference"),
            (12, "invalid_choice", "scope"),
            (13, "wrong_platform_for_scope", "scope"),
            (14, "invalid_choice", "application"),
            (15, "invalid_id", "sp_id"),
            (16, "missing_field", "sp_id"),
            (17, "sp_not_found", "sp_id"),
            (18, "wrong_type", "delivery_deadline_ms"),
            (19, "out_of_range", "delivery_deadline_ms"),
            (20, "out_of_range", "delivery_deadline_ms"),
            (21, "invalid_text", "line"),
            (22, "invalid_text", "line"),
            (23, "product_reference_used", "reference"),
        ]
    );
    assert_eq!(counts, json!({"accepted": 3, "refused": 20, "retryable": 0}));
    // An imported product is in review like any other.
    let product = response[1]["product_id"].as_str().unwrap();
    let shown = api.get(&format!("/v1/products/{product}")).await.is(200).json();
    assert_eq!(
        (&shown["title"], &shown["status"], &shown["uploaded_by"], &shown["delivery_deadline_ms"]),
        (&json!("one, two"), &json!("in_review"), &json!("hua"), &json!(60_000))
    );

    // Sending it again gives the same results and creates nothing.
    let products = api.node.context.replica.read(|state| state.products().count());
    for key in ["file", "another"] {
        let again = api.file(key, "", file.clone()).await;
        assert_eq!(again.bytes, first.bytes);
    }
    assert_eq!(api.node.context.replica.read(|state| state.products().count()), products);
    // The corrected file imports the formerly invalid lines and leaves the others unchanged.
    let better = file.replace("1.0.0,a,r3", "1.00,a,r3").replace(",S1,", &format!(",{sp},"));
    let (better, counts) = lines(&api.file("better", "", better).await);
    assert_eq!((&better[0], &counts["accepted"]), (&response[0], &json!(5)));
    // Different terms under a reference that is in use.
    let other = format!("sp_id,reference,title,application,scope,price\n{sp},r1,双色球,lottery,local,1.01\n");
    let (other, _) = lines(&api.file("other", "", other).await);
    assert_eq!(refused(&other), [(2, "product_reference_used", "reference")]);
}

#[tokio::test(start_paused = true)]
async fn invalid_product_file_is_rejected_before_its_lines() {
    let (api, sp) = sp_setup().await;
    let valid = "reference,title,application,scope,price\nr1,a,lottery,local,1.00\n";
    let query = format!("&sp_id={sp}");
    api.execute(TestRequest::post("/v1/product-files", "k", &json!({})).header("content-type", "text/csv").body(valid))
        .await
        .problem(400, "missing_field");
    assert_eq!(api.file("k", "", valid).await.problem(400, "missing_field").as_deref(), Some("sp_id"));
    api.file("k", "", "").await.problem(400, "invalid_text");
    api.file_as("application/json", "k", &query, valid).await.problem(415, "unsupported_media_type");
    api.file_as("text/csv; charset=big5", "k", &query, valid).await.problem(415, "unsupported_media_type");
    api.file("k", &query, "reference,title,application,scope,price,colour\n").await.problem(400, "unknown_field");
    let mut long = valid.to_owned();
    for number in 2..=10_001 {
        long.push_str(&format!("r{number},a,lottery,local,1.00\n"));
    }
    api.file("k", &query, long).await.problem(413, "body_too_large");
    assert_eq!(api.node.context.replica.read(|state| state.products().count()), 0);
    // The SP is given as a parameter. The file is GB18030 only if the charset says so.
    let (gb, _, _) =
        encoding_rs::GB18030.encode("reference,title,application,scope,price\nr1,双色球,lottery,local,1.00\n");
    assert_eq!(api.file("k", &query, gb.to_vec()).await.problem(400, "invalid_text").as_deref(), Some("body"));
    let (response, _) = lines(&api.file_as("text/csv; charset=gb18030", "k", &query, gb.to_vec()).await);
    let product = response[0]["product_id"].as_str().unwrap();
    assert_eq!(api.get(&format!("/v1/products/{product}")).await.is(200).json()["title"], "双色球");
    // Another request under a key that was used for a line.
    let other = "reference,title,application,scope,price\nr9,a,lottery,local,1.00\n";
    let (response, _) = lines(&api.file("k", &query, other).await);
    assert_eq!(refused(&response), [(2, "duplicate_request", "-")]);
    // Staff permissions apply only in their own province.
    api.file("k", &format!("&sp_id={}", sp.replace("-44-", "-51-")), valid).await.problem(403, "not_your_province");
}

#[tokio::test(start_paused = true)]
async fn product_off_sale_can_be_deleted_and_is_then_not_found() {
    let (api, sp) = sp_setup().await;
    let body = json!({"sp_id": sp, "title": "a", "application": "lottery", "scope": "local", "price": "1.00"});
    let product = api.post("/v1/products", "up", body.clone()).await.is(201).json();
    let product = product["product_id"].as_str().unwrap().to_owned();
    let step = async |step: &str, body: Value| api.post(&format!("/v1/products/{product}/{step}"), step, body).await;
    step("review", json!({"decision": "approve"})).await.is(200);
    step("publish", json!({})).await.is(200);
    // Changing only the delivery deadline needs no review.
    let change = async |key: &str, body: &Value| {
        api.execute(TestRequest::change("PUT", format!("/v1/products/{product}"), key, body)).await
    };
    let mut slower = body.clone();
    slower["delivery_deadline_ms"] = json!(90_000);
    for replayed in [None, Some("true")] {
        let response = change("slower", &slower).await.is(200);
        assert_eq!(
            (&response.json()["status"], response.header("idempotent-replayed")),
            (&json!("published"), replayed)
        );
    }
    step("delete", json!({})).await.problem(422, "wrong_product_status");
    step("withdraw", json!({})).await.is(200);
    let again = async |key: &str| api.post(&format!("/v1/products/{product}/delete"), key, json!({})).await;
    assert_eq!(again("delete-2").await.is(200).json()["status"], "deleted");
    again("delete-3").await.problem(404, "product_not_found");
    api.get(&format!("/v1/products/{product}")).await.problem(404, "product_not_found");
    let list = api.get("/v1/products").await.is(200).json();
    assert_eq!(list["products"], json!([]));
    let shown = api.get(&format!("/v1/catalogue?msisdn={}&explain=true", local(1))).await.is(200).json();
    assert_eq!(shown["hidden"], json!([]));
    assert_eq!(change("late", &slower).await.problem(404, "product_not_found"), None);
}
