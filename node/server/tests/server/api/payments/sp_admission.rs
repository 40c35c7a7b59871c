//! Admission of SPs by application.

use super::*;

/// An account number of which no part occurs in other data.
const ACCOUNT: &str = "4402739160058812";

const SCAN: &[u8] = b"%PDF-1.7 licence";

fn scan_digest() -> String {
    hex::encode(<sha2::Sha256 as sha2::Digest>::digest(SCAN))
}

fn application() -> Value {
    json!({
        "name": "Pearl River Lottery", "webhook_url": "http://sp.example/", "contact_name": "李雷",
        "contact_phone": "020-87654321", "settlement_bank": "中国工商银行", "settlement_account": ACCOUNT, "documents": [
            {"kind": "trade_permit", "number": "B-1", "file": "permit.pdf", "valid_until": "2099-01-31"},
            {"kind": "business_licence", "number": "A-1", "file": "licence.pdf", "valid_until": "2099-12-31",
             "sha256": scan_digest()},
        ],
    })
}

#[tokio::test(start_paused = true)]
async fn sp_is_admitted_by_a_checker_and_its_account_number_stays_hidden() {
    let api = TestApi::open().await;
    api.post("/v1/sp-applications", "early", application()).await.problem(422, "scan_not_uploaded");
    let upload = |file: &[u8]| {
        let request = TestRequest::post("/v1/sp-documents/scans?name=licence.pdf", "scan", &Value::Null);
        request.header("content-type", "application/octet-stream").body(file)
    };
    api.execute(upload(b"1,sale")).await.problem(415, "scan_unsupported");
    assert_eq!(api.execute(upload(SCAN)).await.is(200).json()["sha256"], scan_digest());
    let requested = api.post("/v1/sp-applications", "request-1", application()).await.is(201);
    let again = api.post("/v1/sp-applications", "request-1", application()).await.is(201);
    assert_eq!((again.header("idempotent-replayed"), &again.bytes), (Some("true"), &requested.bytes));
    let mut other = application();
    other["settlement_account"] = json!("4402739160058813");
    api.post("/v1/sp-applications", "request-1", other).await.problem(422, "duplicate_request");
    let path = requested.header("location").unwrap().to_owned();
    assert_eq!(&api.get(&format!("{path}/scans/{}", scan_digest())).await.is(200).bytes[..], SCAN);
    api.get(&format!("{path}/scans/{}", "ab".repeat(32))).await.is(404);
    let shown = api.get(&path).await.is(200);
    assert!(!String::from_utf8_lossy(&shown.bytes).contains(ACCOUNT));
    let for_checker = api.execute(TestRequest::get(&path).token("dev-reviewer-2")).await.is(200).json();
    assert_eq!(for_checker["settlement_account"], ACCOUNT);
    let shown = shown.json();
    assert_eq!((&shown["status"], &shown["settlement_account_last_four"]), (&json!("in_review"), &json!("8812")));
    assert_eq!(shown["documents"][0], application()["documents"][1]);

    for (field, value, code, expected_field) in [
        ("settlement_account", json!("1234567"), "invalid_value", "settlement_account"),
        (
            "documents",
            json!([{"kind": "diploma", "number": "1", "file": "a", "valid_until": "2099-01-31"}]),
            "invalid_choice",
            "documents.kind",
        ),
        (
            "documents",
            json!([{"kind": "agreement", "number": "1", "file": "a", "valid_until": "soon"}]),
            "invalid_time",
            "documents.valid_until",
        ),
    ] {
        let mut wrong = application();
        wrong[field] = value;
        let response = api.post("/v1/sp-applications", "wrong", wrong).await;
        assert_eq!(response.problem(400, code).as_deref(), Some(expected_field));
    }
    let review = format!("{path}/review");
    let decide = async |key: &str, body: Value| api.post(&review, key, body).await;
    let approve = || json!({"decision": "approve", "risk_grade": "b"});
    let response = decide("1", json!({"decision": "approve"})).await;
    assert_eq!(response.problem(400, "missing_field").as_deref(), Some("risk_grade"));
    decide("2", json!({"decision": "reject"})).await.problem(400, "missing_field");
    api.post_as("dev-reviewer", &review, "3", approve()).await.problem(422, "decided_by_maker");
    let admitted = decide("4", approve()).await.is(200).json();
    decide("5", approve()).await.problem(422, "sp_application_invalid_status");
    let sp = admitted["sp_id"].as_str().unwrap();
    let shown = api.get(&format!("/v1/sps/{sp}")).await.is(200).json();
    assert_eq!((&shown["risk_grade"], &shown["status"]), (&json!("b"), &json!("active")));

    // The risk grade limits the price according to the policy.
    let rules = json!({"version": 1, "price_max_b": "10.00", "price_max_c": "1.00"});
    api.execute(TestRequest::change("PUT", "/v1/sp-admission-policy", "rules", &rules)).await.is(200);
    assert_eq!(api.get("/v1/sp-admission-policy").await.is(200).json(), rules);
    let product = json!({"sp_id": sp, "title": "a", "application": "lottery", "scope": "local", "price": "10.01"});
    api.post("/v1/products", "dear", product).await.problem(422, "price_above_grade");

    // An expiring document, and its replacement.
    assert_eq!(api.get("/v1/sp-documents").await.is(200).json()["documents"], json!([]));
    let document = json!({"kind": "agreement", "number": "C-1", "file": "c.pdf", "valid_until": "2098-01-31"});
    let renew = async |key: &str, until: &str| {
        let mut document = document.clone();
        document["valid_until"] = json!(until);
        let body = json!({"document": document});
        api.post(&format!("{path}/documents"), key, body).await
    };
    renew("r2", "2020-01-31").await.problem(422, "document_expired");
    let today = api.node.context.replica.read(|state| state.now().business_day().to_string());
    renew("r3", &today).await.is(200);
    let due = api.get("/v1/sp-documents?due_within_days=1").await.is(200).json();
    let due = due["documents"].as_array().unwrap();
    assert_eq!((due.len(), &due[0]["document"]["kind"], &due[0]["expired"]), (1, &json!("agreement"), &json!(false)));
    let licence = json!({"document": application()["documents"][1]});
    api.post_as("dev-reviewer", &format!("{path}/documents"), "r4", licence).await.is(202);
    let queue = api.execute(TestRequest::get("/v1/approvals").token("dev-reviewer-2")).await.is(200).json();
    for (field, after) in [("document_number", "A-1".to_owned()), ("sha256", scan_digest())] {
        let change = json!({"field": field, "before": "", "after": after});
        assert!(queue[0]["changes"].as_array().unwrap().contains(&change), "{queue}");
    }
    let listed = api.get("/v1/sp-applications?status=admitted").await.is(200).json();
    assert_eq!(listed["applications"].as_array().unwrap().len(), 1);
    api.get("/v1/sp-applications/L20260101120000000-44-00001").await.problem(404, "sp_application_not_found");

    // It is encrypted for its SP and stored nowhere in plaintext.
    let vault = api.node.context.pins.clone().unwrap();
    let encrypted =
        api.node.context.replica.read(|state| state.sp_applications().next().unwrap().account.number.clone());
    assert_eq!(vault.decrypt_bank_account("Pearl River Lottery", &encrypted).unwrap().as_str(), ACCOUNT);
    assert!(vault.decrypt_bank_account("Another", &encrypted).is_err());
    let left = disk_contents(api).await;
    assert!(!left.windows(ACCOUNT.len()).any(|bytes| bytes == ACCOUNT.as_bytes()));
}
