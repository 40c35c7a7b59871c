//! Development mode: the same access control as in production, with built-in users.

use mpss_config::AuthMode;
use mpss_core::staff::built_in::{AGENT, CHANNEL, USERS};

use super::*;

fn bare(method: &str, path: &str, body: &Value) -> PeerCall {
    let headers = [("content-type", "application/json"), ("idempotency-key", "k")];
    let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
    PeerCall { method: method.to_owned(), path: path.to_owned(), headers, body: body.to_string().into() }
}

fn open_account_body() -> Value {
    json!({"msisdn": local(7).to_string(), "kind": "virtual", "payment_password": TEST_PASSWORD})
}

#[tokio::test(start_paused = true)]
async fn request_without_credentials_is_anonymous() {
    let api = TestApi::open().await;
    let account = format!("/v1/accounts/{}", api.account(1, 5).await);
    let cash = json!({"method": "cash", "amount": "1.00"});
    let before = api.node.commands();
    for call in [
        bare("GET", "/v1/trial-balance", &Value::Null),
        bare("GET", &account, &Value::Null),
        bare("POST", "/v1/accounts", &open_account_body()),
        bare("POST", &format!("{account}/top-ups"), &cash),
    ] {
        let path = call.path.clone();
        assert_eq!(send_once(&api.router, call, None).await.status, 401, "{path}");
    }
    assert_eq!(api.node.commands(), before);
}

#[tokio::test(start_paused = true)]
async fn built_in_user_without_the_permission_is_refused() {
    let api = TestApi::open().await;
    let top_ups = format!("/v1/accounts/{}/top-ups", api.account(1, 0).await);
    let (books, cash) = (|| TestRequest::get("/v1/trial-balance"), json!({"method": "cash", "amount": "1.00"}));
    api.execute(books().token("dev-finance")).await.is(200);
    api.execute(books().token("dev-reviewer")).await.problem(403, "not_permitted");
    api.execute(books().token("dev-channel")).await.problem(401, "credential_invalid");
    api.execute(books().token("dev-nobody")).await.problem(401, "credential_invalid");
    api.post_as("dev-channel", &top_ups, "1", cash.clone()).await.problem(403, "not_permitted");
    api.post_as("dev-finance", &top_ups, "2", cash.clone()).await.problem(401, "credential_invalid");
    api.post_as("dev-agent", &top_ups, "3", cash).await.is(201);
}

#[tokio::test(start_paused = true)]
async fn repeated_request_returns_its_result_only_after_a_second_user_approves() {
    let api = TestApi::open().await;
    let request = || api.post_as("dev-reviewer", "/v1/sps", "k", json!({"name": "tea", "webhook_url": "http://tea"}));
    let decision = format!("{}/decision", request().await.is(202).header("location").unwrap());
    let approve = |token| api.post_as(token, &decision, "d", json!({"approved": true}));
    approve("dev-reviewer").await.problem(422, "decided_by_maker");
    request().await.is(202);
    approve("dev-reviewer-2").await.is(200);
    let created = request().await.is(201);
    assert_eq!(api.get(created.header("location").unwrap()).await.is(200).json()["name"], "tea");
    assert_eq!(request().await.bytes, created.bytes);
    assert_eq!(api.node.context.replica.read(|state| state.sps().count()), 1);

    let log = api.get("/v1/audit").await.is(200).json();
    let mut lines = log["lines"].as_array().unwrap().iter().filter_map(Value::as_str);
    assert!(
        lines.any(|line| ["sp.add", r#""actor":"hua""#, r#""checker":"lin""#].iter().all(|part| line.contains(part)))
    );
}

#[tokio::test(start_paused = true)]
async fn equal_requests_approved_together_each_return_their_own_result() {
    let api = TestApi::open().await;
    let request =
        |key| api.post_as("dev-reviewer", "/v1/sps", key, json!({"name": "tea", "webhook_url": "http://tea"}));
    let decision = async |key| format!("{}/decision", request(key).await.is(202).header("location").unwrap());
    let (first, second) = (decision("a").await, decision("b").await);
    let approve = |path, key| api.post_as("dev-reviewer-2", path, key, json!({"approved": true}));
    let (first, second) = tokio::join!(approve(&first, "c"), approve(&second, "d"));
    first.is(200);
    second.is(200);
    assert_ne!(request("a").await.is(201).header("location"), request("b").await.is(201).header("location"));
}

#[tokio::test(start_paused = true)]
async fn built_in_credentials_are_invalid_in_production_on_the_same_state() {
    let test_api = TestApi::open().await;
    test_api.execute(TestRequest::get("/v1/approvals").token("dev-finance")).await.is(200);
    test_api.execute(TestRequest::get("/v1/cluster").token("dev-node-1")).await.is(200);

    let mut context = test_api.node.context.clone();
    Arc::make_mut(&mut context.settings).auth.mode = AuthMode::Production;
    let (home, options) = (Home::new(context.clone()), HttpOptions::new(&context.settings.http, Arc::new(String::new)));
    let api = api(context.clone(), home.clone(), Serving::new(context, home), options);
    let (operator, public) = (api.router_for(Listener::Operator), api.router_for(Listener::Public));
    execute(&operator, TestRequest::get("/v1/cluster").token("dev-node-1")).await.problem(401, "credential_invalid");
    for channel in [CHANNEL, AGENT] {
        let request = TestRequest::post("/v1/accounts", "k", &open_account_body()).token(channel.token);
        execute(&public, request).await.problem(401, "credential_invalid");
    }
    for user in USERS {
        execute(&operator, TestRequest::get("/v1/approvals").token(user.token))
            .await
            .problem(401, "credential_invalid");
        assert!(api.staff().sign_in_built_in(user.name, "test").await.is_err(), "{}", user.name);
    }
    assert!(test_api.node.context.replica.read(|state| state.staff_users().all(|(_, user)| user.factors.is_none())));
}
