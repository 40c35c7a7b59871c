//! Admission and changes of corporate customers. These tests answer the bank's calls themselves.

use mpss_domain::command::{BeginCalls, RecordCalls};
use mpss_domain::machine::reencrypt::{Reencrypt, SecretLocation};
use mpss_domain::rails::call::{CallReport, CallResult};

use super::*;

const CUSTOMERS: &str = "/v1/corporate-customers";
const NAME: &str = "Pearl River Logistics";
const CODE: &str = "91440101MA5900001Y";
/// Account numbers of which no part occurs in other data.
const FIRST_ACCOUNT: &str = "4402739160058812";
const SECOND_ACCOUNT: &str = "6217850391447706";

fn application(name: &str, code: &str) -> Value {
    json!({
        "name": name, "kind": "enterprise", "credit_code": code, "contact_msisdn": "13900001111",
        "documents": [{"kind": "business_licence", "number": "A-1", "file": "licence.pdf", "valid_until": "2099-12-31"}],
        "mandate": {"bank": "中国工商银行", "account_number": FIRST_ACCOUNT, "reference": "TS-1"},
    })
}

/// Approves the open calls to the bank.
async fn approve_bank_calls(api: &TestApi) {
    let calls: Vec<_> = api
        .node
        .context
        .replica
        .read(|state| state.calls().filter(|call| !call.phase.is_final()).map(|call| call.id).collect());
    let result = CallResult::Approved { reference: String::new() };
    let results = calls.iter().map(|&call| CallReport { call, result: result.clone() }).collect();
    api.node.propose(Command::BeginCalls(BeginCalls { calls })).await;
    api.node.propose(Command::RecordCalls(RecordCalls { results })).await;
}

/// Admits a customer, confirms its mandate, and returns its path.
async fn active_customer(api: &TestApi, name: &str, code: &str) -> String {
    let admitted = api.post(CUSTOMERS, code, application(name, code)).await.is(201);
    approve_bank_calls(api).await;
    admitted.header("location").unwrap().to_owned()
}

/// Returns the only pending approval request, as the user with this token sees it.
async fn pending_request(api: &TestApi, token: &str) -> Value {
    api.execute(TestRequest::get("/v1/approvals").token(token)).await.is(200).json()[0].clone()
}

async fn approve_as_finance(api: &TestApi, request: &Value) {
    let id = request["approval_id"].as_str().unwrap();
    let decision = json!({"approved": true});
    api.post_as("dev-finance", &format!("/v1/approvals/{id}/decision"), id, decision).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn admission_shows_the_account_number_only_to_its_checker() {
    let api = TestApi::open().await;
    let send = async |body: Value| api.post_as("dev-reviewer", CUSTOMERS, "admit", body).await;
    send(application(NAME, CODE)).await.is(202);
    let mut other = application(NAME, CODE);
    other["mandate"]["account_number"] = json!(SECOND_ACCOUNT);
    send(other).await.problem(422, "duplicate_request");
    assert!(!pending_request(&api, "dev-reviewer").await.to_string().contains(FIRST_ACCOUNT));
    let request = pending_request(&api, "dev-finance").await;
    let shown: Vec<_> = request["changes"].as_array().unwrap().iter().map(|change| &change["after"]).collect();
    for value in [NAME, CODE, FIRST_ACCOUNT, "TS-1", "A-1", "139****1111"] {
        assert!(shown.contains(&&json!(value)), "{value}: {request}");
    }
    approve_as_finance(&api, &request).await;

    // The account number is encrypted again each time, yet the request is recognized.
    let admitted = send(application(NAME, CODE)).await.is(201);
    let path = admitted.header("location").unwrap();
    assert_eq!(api.get(path).await.is(200).json()["status"], "in_review");
    approve_bank_calls(&api).await;
    assert_eq!(send(application(NAME, CODE)).await.is(201).bytes, admitted.bytes);
    let customer = api.get(path).await.is(200).json();
    assert_eq!((&customer["status"], &customer["contact_msisdn"]), (&json!("active"), &json!("139****1111")));
    let mandate = json!({"status": "confirmed", "bank": "中国工商银行", "last_four": "8812", "reference": "TS-1"});
    assert_eq!(customer["mandate"], mandate);
    api.post(CUSTOMERS, "twin", application("Twin", CODE)).await.problem(422, "credit_code_used");
    let disk = disk_contents(api).await;
    assert!(!disk.windows(FIRST_ACCOUNT.len()).any(|bytes| bytes == FIRST_ACCOUNT.as_bytes()));
}

#[tokio::test(start_paused = true)]
async fn invalid_admission_names_its_field() {
    let api = TestApi::open().await;
    for (field, value, code) in [
        ("credit_code", "91440101MA5900001X", "invalid_value"),
        ("kind", "club", "invalid_choice"),
        ("contact_msisdn", "02087654321", "invalid_msisdn"),
        ("mandate.account_number", "1234567", "invalid_value"),
        ("mandate.account_number", "12345678901234567890123456789", "invalid_value"),
        ("mandate.reference", "托收 1", "invalid_value"),
        ("mandate.bank_name", "nowhere", "invalid_choice"),
    ] {
        let mut wrong = application(NAME, CODE);
        *field.split('.').fold(&mut wrong, |parent, name| &mut parent[name]) = json!(value);
        assert_eq!(api.post(CUSTOMERS, "wrong", wrong).await.problem(400, code).as_deref(), Some(field));
    }
    assert_eq!(api.get(CUSTOMERS).await.is(200).json()["customers"], json!([]));
}

#[tokio::test(start_paused = true)]
async fn replaced_mandate_is_checked_in_full_and_both_accounts_are_reencrypted() {
    let api = TestApi::open().await;
    let path = active_customer(&api, NAME, CODE).await;
    let body = json!({"bank": "中国银行", "account_number": SECOND_ACCOUNT, "reference": "TS-2"});
    api.execute(TestRequest::change("PUT", format!("{path}/mandate"), "move", &body).token("dev-reviewer"))
        .await
        .is(202);
    let request = pending_request(&api, "dev-finance").await;
    let change = json!({"field": "number", "before": FIRST_ACCOUNT, "after": SECOND_ACCOUNT});
    assert!(request["changes"].as_array().unwrap().contains(&change), "{request}");
    approve_as_finance(&api, &request).await;
    let customer = api.get(&path).await.is(200).json();
    assert_eq!([&customer["mandate"]["last_four"], &customer["changing_mandate"]["last_four"]], ["8812", "7706"]);

    let (context, vault) = (&api.node.context, api.node.context.pins.clone().unwrap());
    let stored = || -> Vec<(SecretLocation, Vec<u8>)> {
        let state = context.replica.view();
        let mandates = state.encrypted_values().filter(|(at, _)| matches!(at, SecretLocation::Mandate(..)));
        mandates.collect()
    };
    let renewed = [SECOND_ACCOUNT, FIRST_ACCOUNT]
        .map(|number| vault.encrypt_bank_account(NAME, number, &*context.env.random).as_bytes().to_vec());
    let mut values = Vec::new();
    for ((at, old), new) in stored().into_iter().zip(renewed.clone()) {
        assert!(vault.reencrypt(&at, &old, &*context.env.random).is_ok(), "{at:?} cannot be decrypted");
        values.push((at, old, new));
    }
    api.node.propose(Command::Reencrypt(Reencrypt { values })).await;
    assert_eq!(stored().into_iter().map(|(_, bytes)| bytes).collect::<Vec<_>>(), renewed);

    // The bank confirms the new mandate, and then the end of the old one.
    approve_bank_calls(&api).await;
    approve_bank_calls(&api).await;
    let customer = api.get(&path).await.is(200).json();
    assert_eq!(customer["mandate"]["last_four"], "7706");
    assert!(customer["changing_mandate"].is_null() && customer["returns_held_until"].is_string(), "{customer}");
}

#[tokio::test(start_paused = true)]
async fn customers_are_changed_searched_and_paged() {
    let api = TestApi::open().await;
    let first = active_customer(&api, NAME, CODE).await;
    let second = active_customer(&api, "Pearl Tower", "91440101MA59000022").await;
    let third = active_customer(&api, "白云机场", "91440101MA59000035").await;
    api.post_as("dev-supervisor", &format!("{second}/suspension"), "suspend", json!({})).await.is(200);
    api.post(&format!("{third}/closure"), "close", json!({})).await.is(200);
    let contact = json!({"contact_msisdn": "13900002222"});
    api.execute(TestRequest::change("PUT", format!("{first}/contact"), "contact", &contact)).await.is(200);
    let document = json!({"kind": "agreement", "number": "C-1", "file": "c.pdf", "valid_until": "2098-01-31"});
    api.post(&format!("{first}/documents"), "document", json!({"document": document})).await.is(200);
    let customer = api.get(&first).await.is(200).json();
    assert_eq!((&customer["contact_msisdn"], &customer["documents"][1]), (&json!("139****2222"), &document));

    let list = async |query: &str| {
        let page = api.get(&format!("{CUSTOMERS}?{query}")).await.is(200).json();
        let names: Vec<_> = page["customers"].as_array().unwrap().iter().map(|row| row["name"].clone()).collect();
        (Value::from(names), page["next_cursor"].as_str().map(str::to_owned))
    };
    let (names, cursor) = list("name=pearl&limit=1").await;
    assert_eq!(names, json!([NAME]));
    assert_eq!(list(&format!("name=pearl&limit=1&cursor={}", cursor.unwrap())).await, (json!(["Pearl Tower"]), None));
    assert_eq!(list("credit_code=91440101ma59000035&status=closed").await.0, json!(["白云机场"]));
    assert_eq!(list("status=suspended").await.0, json!(["Pearl Tower"]));
    api.post(&format!("{second}/resumption"), "resume", json!({})).await.is(200);
    assert_eq!(list("status=suspended").await.0, json!([]));

    let unknown = format!("{CUSTOMERS}/F20260101120000000-44-00001");
    api.get(&unknown).await.problem(404, "corporate_customer_not_found");
    api.post(&format!("{unknown}/closure"), "unknown", json!({})).await.problem(404, "corporate_customer_not_found");
}
