//! What the administrator of a corporate customer can reach.

use std::collections::BTreeSet;

use axum::Extension;
use mpss_domain::staff::{Actor, CallerType, Permission};
use mpss_server::capabilities::ROUTES;

use super::*;

const CUSTOMER: &str = "/v1/corporate-customers/{id}";

/// The operations that an administrator may call. `~` stands for [`CUSTOMER`].
const PERMITTED: &[&str] = &[
    "POST /v1/staff-sessions/revoke",
    "PUT /v1/tokens/{id}",
    "GET /v1/corporate-customers",
    "GET ~",
    "GET ~/payer-accounts",
    "GET ~/payer-accounts/{payer}",
    "GET ~/payer-accounts/{payer}/prepayments",
    "POST ~/payer-accounts/{payer}/prepayments",
    "GET ~/payer-accounts/{payer}/collections",
    "POST ~/payer-accounts/{payer}/collections/{cycle}/attempts",
    "GET ~/payer-accounts/{payer}/statements",
    "GET ~/payer-accounts/{payer}/statements/{cycle}",
    "GET ~/payer-accounts/{payer}/statements/{cycle}/file",
    "GET ~/members",
    "GET ~/members/{msisdn}",
    "PUT ~/members/{msisdn}",
    "POST ~/members/{msisdn}/removal",
    "POST ~/member-files",
    "GET ~/ended-coverages",
    "GET ~/products",
    "POST ~/products/{product}/coverage",
    "POST ~/products/{product}/removal",
];

/// Returns the API with our administrator signed in. It serves the operations of all listeners, so that only the access
/// check refuses any.
fn signed_in(here: &CorporateFixture) -> Router {
    let state = here.state();
    let principal = state.principal_of(Actor::User(here.ours.administrator.parse().unwrap()), state.now()).unwrap();
    let identity = CallerIdentity::Staff(Box::new(principal), String::new());
    here.api.router.clone().layer(Extension(Caller::new(identity, AuthMethod::Session)))
}

/// Returns the method and path template of each operation that needs a session or a token.
fn protected_operations() -> Vec<(&'static str, &'static str)> {
    let mut found = Vec::new();
    for (template, operations) in &ROUTES.operations {
        // Metrics need no token on loopback.
        let protected = operations.iter().filter(|operation| {
            !operation.is_open_to(CallerType::Anonymous)
                && !matches!(operation.permissions, [Permission::PartnerCall | Permission::MetricsRead])
        });
        found.extend(protected.map(|operation| (operation.method, template.as_str())));
    }
    found
}

/// Calls an operation for a customer and a payer account. A write has an empty body, unless it is a prepayment.
async fn call(router: &Router, (method, template): (&'static str, &str), id: &str, payer: &str) -> TestResponse {
    let number = local(1).to_string();
    let values =
        [("id", id), ("payer", payer), ("msisdn", number.as_str()), ("cycle", "2026-01"), ("product", "02012345678")];
    let path =
        values.iter().fold(template.to_owned(), |path, (name, value)| path.replace(&format!("{{{name}}}"), value));
    let body = if template.ends_with("/prepayments") { json!({"amount": "100.00"}) } else { json!({}) };
    let request = if method == "GET" { TestRequest::get(path) } else { change(method, &path, body) };
    // The router supplies the caller; `anonymous` only keeps the test client from adding a built-in user.
    execute(router, request.anonymous()).await
}

fn code(response: &TestResponse) -> Value {
    serde_json::from_slice::<Value>(&response.bytes).unwrap_or_default()["code"].clone()
}

#[tokio::test(start_paused = true)]
async fn administrator_reaches_only_the_own_customer_and_credentials() {
    let here = CorporateFixture::open().await;
    let router = signed_in(&here);
    let mut permitted = BTreeSet::new();
    for operation in protected_operations() {
        let response = call(&router, operation, &here.ours.id, &here.ours.payer).await;
        assert_ne!(code(&response), "corporate_customer_not_found", "{operation:?}");
        if code(&response) != "not_permitted" {
            permitted.insert(format!("{} {}", operation.0, operation.1.replace(CUSTOMER, "~")));
        }
    }
    assert_eq!(
        BTreeSet::from_iter(permitted.iter().map(String::as_str)),
        BTreeSet::from_iter(PERMITTED.iter().copied())
    );

    let list = here.as_admin(TestRequest::get("/v1/corporate-customers")).await.is(200).json();
    let listed = Vec::from_iter(list["customers"].as_array().unwrap().iter().map(|row| &row["corporate_id"]));
    assert_eq!(listed, [&json!(here.ours.id)]);
}

#[tokio::test(start_paused = true)]
async fn ids_of_another_company_get_the_response_of_unknown_ids() {
    let here = CorporateFixture::open().await;
    let router = signed_in(&here);
    let ours = &here.ours;
    let theirs = &here.theirs;
    let (unknown, unknown_payer) = ("F20260101120000000-44-00001", "H20260101120000000-44-00001");
    let mut compared = 0;
    for operation in protected_operations().into_iter().filter(|(_, template)| template.starts_with(CUSTOMER)) {
        let foreign = call(&router, operation, &theirs.id, &theirs.payer).await;
        let missing = call(&router, operation, unknown, unknown_payer).await;
        assert_eq!((foreign.status, &foreign.bytes), (missing.status, &missing.bytes), "{operation:?}");
        if foreign.status != 403 {
            foreign.problem(404, "corporate_customer_not_found");
            compared += 1;
        }
        if operation.1.contains("{payer}") {
            let foreign = call(&router, operation, &ours.id, &theirs.payer).await;
            let missing = call(&router, operation, &ours.id, unknown_payer).await;
            assert_eq!((foreign.status, code(&foreign)), (missing.status, code(&missing)), "{operation:?}");
            assert!(foreign.status.is_client_error(), "{operation:?}");
        }
    }
    assert_eq!(compared, PERMITTED.iter().filter(|operation| operation.contains('~')).count());

    for payer in [theirs.payer.as_str(), unknown_payer] {
        let member =
            change("PUT", &ours.path(&format!("/members/{}", local(1))), json!({"payer_id": payer, "rule": "full"}));
        assert_eq!(code(&here.as_admin(member).await), "payer_account_not_found");
    }
}

#[tokio::test(start_paused = true)]
async fn phone_numbers_are_masked_for_staff_but_not_for_the_administrator() {
    let here = CorporateFixture::open().await;
    let path = here.ours.path("");
    assert_eq!(here.api.get(&path).await.is(200).text("contact_msisdn"), "139****0000");
    assert_eq!(here.as_admin(TestRequest::get(&path)).await.is(200).text("contact_msisdn"), "13900000000");
}

#[tokio::test(start_paused = true)]
async fn administrators_of_a_closed_customer_are_suspended() {
    let here = CorporateFixture::open().await;
    let listed = async || {
        let users = here.api.get("/v1/users").await.is(200).json();
        users["users"].as_array().unwrap().iter().find(|user| user["name"] == here.ours.administrator).unwrap().clone()
    };
    let user = listed().await;
    assert_eq!((&user["status"], &user["grant"]["corporate_id"]), (&json!("active"), &json!(here.ours.id)));
    for path in [here.ours.payer_path("/closure"), here.ours.path("/closure")] {
        here.as_admin(TestRequest::get(here.ours.path(""))).await.is(200);
        here.api.execute(change("POST", &path, json!({}))).await.is(200);
    }
    here.as_admin(TestRequest::get(here.ours.path(""))).await.problem(401, "credential_invalid");
    assert_eq!(listed().await["status"], "suspended");
}

#[tokio::test(start_paused = true)]
async fn tokens_of_one_company_share_a_rate_limit() {
    let here = CorporateFixture::open_with(|settings| settings.http.token_requests_per_second = 1).await;
    let terms = json!({"roles": ["corporate"], "days": 1});
    let created = execute(&signed_in(&here), change("PUT", "/v1/tokens/personnel", terms).anonymous()).await;
    let second = created.is(200).text("secret");
    let list = async |token: &str| here.api.execute(TestRequest::get("/v1/corporate-customers").token(token)).await;
    list(&second).await.is(200);
    for _ in 0..100 {
        if list(&here.ours.token).await.status == 429 {
            break;
        }
    }
    list(&second).await.is(429);
    list(&here.theirs.token).await.is(200);
}
