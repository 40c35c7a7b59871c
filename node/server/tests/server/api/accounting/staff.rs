//! Finance roles and staff names come from the replicated state.

use axum::Extension;
use mpss_domain::command::ChangeUser;
use mpss_domain::staff::users::UserChange;
use mpss_domain::staff::{Actor, Grant, Permission, Role};
use mpss_domain::{Command, Outcome};

use super::*;

/// Returns the operator listener, authenticated as a new staff user.
pub(super) async fn listener_of(test_api: &TestApi, name: &str, role: Role, sp: Option<&str>) -> Router {
    let company_account = Some(format!("{name}@example.com"));
    let grant = Grant { roles: vec![role], sp: sp.map(|sp| sp.parse().unwrap()), company_account, ..Grant::default() };
    let name = name.parse().unwrap();
    let add = ChangeUser { name, change: UserChange::Add(grant, [7; 32]) };
    assert_eq!(test_api.node.propose(Command::ChangeUser(Box::new(add))).await.outcome, Outcome::Done);
    let (state, TestNode { context, home, serving, .. }) = (test_api.state(), &test_api.node);
    let principal = state.principal_of(Actor::User(name), state.now()).unwrap();
    let options = HttpOptions::new(&context.settings.http, Arc::new(String::new));
    let client = api(context.clone(), home.clone(), serving.clone(), options);
    client
        .router_for(Listener::Operator)
        .layer(Extension(Caller::new(CallerIdentity::Staff(Box::new(principal), String::new()), AuthMethod::Session)))
}

#[tokio::test(start_paused = true)]
async fn audit_log_names_maker_and_checker_of_approved_request() {
    let api = TestApi::open_for_finance().await;
    let (xia, qiu) =
        (listener_of(&api, "xia", Role::Finance, None).await, listener_of(&api, "qiu", Role::Finance, None).await);
    let auditor = listener_of(&api, "dong", Role::Auditor, None).await;
    let terms = "/v1/agreements/ismp";
    execute(&auditor, change("PUT", terms, json!({}))).await.problem(403, "not_permitted");
    // The router supplies the caller; `anonymous` only keeps the test client from approving.
    let pending = execute(&xia, change("PUT", terms, json!({})).anonymous()).await.is(202).json();
    execute(&xia, decision(&pending, true)).await.problem(422, "decided_by_maker");
    let forged = json!({"approved": true, "by": "qiu"}).to_string();
    execute(&xia, decision(&pending, true).body(forged)).await.problem(400, "unknown_field");
    execute(&auditor, decision(&pending, true)).await.problem(403, "not_permitted");
    execute(&qiu, decision(&pending, true)).await.is(200);
    execute(&auditor, TestRequest::get(terms)).await.is(200);
    let log = execute(&auditor, TestRequest::get("/v1/audit")).await.is(200).json();
    let mut lines = log["lines"].as_array().unwrap().iter().filter_map(Value::as_str);
    assert!(lines.any(|line| ["agreement.set", "xia", "qiu"].iter().all(|part| line.contains(part))), "{log}");

    let ids = api.park(&[100_000]).await;
    let created =
        execute(&xia, change("POST", "/v1/adjustments", json!({"difference_ids": ids, "resolution": "write_off"})))
            .await
            .is(201);
    let path = created.header("location").unwrap();
    execute(&xia, decision(&created.json(), true)).await.problem(422, "decided_by_maker");
    execute(&qiu, decision(&created.json(), true)).await.is(200);
    let row = execute(&auditor, TestRequest::get(path)).await.json();
    assert_eq!([&row["by"], &row["decided_by"]], ["xia", "qiu"]);
    execute(&auditor, TestRequest::get("/v1/payout-files/I20260101120000000-44-00001"))
        .await
        .problem(403, "not_permitted");
}

#[tokio::test(start_paused = true)]
async fn sp_users_read_only_their_own_settlements() {
    let api = TestApi::open_for_finance().await;
    let mut sps = Vec::new();
    for name in ["one", "other"] {
        sps.push(
            api.send("/v1/sps", json!({"name": name, "webhook_url": "http://sp.example"})).await.is(201).text("sp_id"),
        );
    }
    api.account(1, 10).await;
    api.agree("/v1/agreements/sp:*", json!({})).await;
    api.sell(&sps[0], "1.00").await;
    let (sp, day) = (&sps[0], api.next_day().await.to_string());
    let created =
        api.send("/v1/settlements", json!({"counterparty": format!("sp:{sp}"), "upto_day": day})).await.is(201);
    let settlement = created.header("location").unwrap();
    let (own, other) =
        (listener_of(&api, "zhu", Role::Sp, Some(sp)).await, listener_of(&api, "ma", Role::Sp, Some(&sps[1])).await);
    for path in [
        settlement.to_owned(),
        format!("{settlement}/statement"),
        format!("/v1/sps/{sp}/statements/{day}"),
        format!("/v1/sps/{sp}/fee-plan"),
    ] {
        execute(&own, TestRequest::get(&path)).await.is(200);
        execute(&other, TestRequest::get(&path)).await.is(404);
    }
    execute(&own, TestRequest::get("/v1/settlements")).await.problem(403, "not_permitted");
}

#[tokio::test(start_paused = true)]
async fn monitor_token_reads_only_status_and_no_token_suspends_a_user() {
    let api = TestApi::open().await;
    let create = |role: &str| change("PUT", &format!("/v1/tokens/{role}"), json!({"roles": [role], "days": 1}));
    api.execute(create("monitor").token(MAKER)).await.problem(403, "not_permitted");
    let monitor = api.execute(create("monitor").token("dev-operator")).await.is(200).text("secret");
    for path in ["/v1/cluster", "/v1/trial-balance"] {
        api.execute(TestRequest::get(path).token(&monitor)).await.is(200);
    }
    let state = api.state();
    let principal = state.principal_of(Actor::Token("monitor".parse().unwrap()), state.now()).unwrap();
    let held: Vec<_> = Permission::ALL.iter().copied().filter(|held| principal.may_initiate(*held)).collect();
    assert_eq!(held, [Permission::GroupRead, Permission::MetricsRead, Permission::AlarmRead]);

    let script = api.execute(create("operator").token("dev-operator")).await.is(200).text("secret");
    api.post_as(&script, "/v1/users/mei/suspend", "script", json!({})).await.problem(403, "not_permitted");
    for path in ["/v1/tokens/monitor/revoke", "/v1/tokens/app/revoke", "/v1/sps/S20260101120000000-44-00001/suspend"] {
        api.post_as(&script, path, "script", json!({})).await.problem(403, "not_permitted");
    }
    api.post_as("dev-operator", "/v1/users/mei/suspend", "user", json!({})).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn read_of_a_cdr_file_is_audited() {
    let api = TestApi::open_for_finance().await;
    api.account(1, 10).await;
    let number = api.send("/v1/cdr-files/close", json!({})).await.is(200).json()["number"].to_string();
    api.get(&format!("/v1/cdr-files/{number}")).await.is(200);
    let (log, file) = (api.get("/v1/audit").await.is(200).json(), format!("cdr-file:{number}"));
    let mut lines = log["lines"].as_array().unwrap().iter().filter_map(Value::as_str);
    assert!(lines.any(|line| ["cdr.read", "cai", file.as_str()].iter().all(|part| line.contains(part))), "{log}");
}

#[tokio::test(start_paused = true)]
async fn request_that_is_refused_on_approval_fails_with_the_cause() {
    let api = TestApi::open().await;
    let sp = api.send("/v1/sps", json!({"name": "one", "webhook_url": "https://sp.example"})).await.text("sp_id");
    let pool = format!("/v1/sps/{sp}/prize-pool");
    api.send(&pool, json!({"amount": "7.00", "direction": "in"})).await.is(200);
    let withdraw = |key: &'static str| api.post_as(MAKER, &pool, key, json!({"amount": "7.00", "direction": "out"}));
    let (first, second) = (withdraw("first").await.is(202), withdraw("second").await.is(202));
    api.decide(&first.json(), true, CHECKER).await.is(200);
    api.decide(&second.json(), true, CHECKER).await.problem(422, "pool_too_small");
    let shown = api.execute(TestRequest::get(second.header("location").unwrap()).token(MAKER)).await.json();
    assert_eq!([&shown["status"], &shown["refusal"]], ["failed", "pool_too_small"]);
    withdraw("second").await.problem(422, "pool_too_small");
}

#[tokio::test(start_paused = true)]
async fn payout_account_with_the_same_last_digits_is_shown_in_full_only_to_its_checker() {
    let api = TestApi::open_for_finance().await;
    let sp = api.send("/v1/sps", json!({"name": "one", "webhook_url": "https://sp.example"})).await.text("sp_id");
    let path = format!("/v1/sps/{sp}/payout-account");
    let old = "622200001234";
    let new = "622299991234";
    api.agree(&path, json!({"bank": "ICBC", "number": old})).await;
    api.execute(change("PUT", &path, json!({"bank": "ICBC", "number": new})).token(MAKER)).await.is(202);
    let version = json!({"field": "version", "before": "1", "after": "2"});
    let number = json!({"field": "number", "before": old, "after": new});
    for (token, changes) in
        [(CHECKER, json!([version, number])), (MAKER, json!([version])), ("dev-auditor", json!([version]))]
    {
        assert_eq!(api.execute(TestRequest::get("/v1/approvals").token(token)).await.json()[0]["changes"], changes);
    }
    let log = api.get("/v1/audit").await.is(200).json().to_string();
    assert!(!log.contains(new));
    assert_eq!(log.matches("approval.read").count(), 1, "the checker's read is audited: {log}");
}

#[tokio::test(start_paused = true)]
async fn webhook_url_changes_only_after_approval() {
    let api = TestApi::open().await;
    let (old, new) = ("https://old.example/webhooks", "https://new.example/webhooks");
    let sp = api.send("/v1/sps", json!({"name": "one", "webhook_url": old})).await.text("sp_id");
    let other = api.send("/v1/sps", json!({"name": "other", "webhook_url": old})).await.text("sp_id");
    mpss_core::staff::built_in::add_sp_user(&api.node.context, sp.parse().unwrap()).await.unwrap();
    let set = |sp: &str, url: &str| {
        change("PUT", &format!("/v1/sps/{sp}/webhook"), json!({"webhook_url": url})).token("dev-sp")
    };
    api.execute(set(&other, new)).await.problem(404, "sp_not_found");
    api.execute(set(&sp, "ftp://new.example")).await.is(400);
    let pending = api.execute(set(&sp, new)).await.is(202).json();
    let path = format!("/v1/sps/{sp}");
    assert_eq!(api.get(&path).await.text("webhook_url"), old);
    api.decide(&pending, true, "dev-reviewer").await.is(200);
    assert_eq!(api.get(&path).await.text("webhook_url"), new);
}

#[tokio::test(start_paused = true)]
async fn sp_user_sees_staff_numbers_instead_of_sign_in_names() {
    let api = TestApi::open().await;
    let sp = api.send("/v1/sps", json!({"name": "one", "webhook_url": "https://old.example/"})).await.text("sp_id");
    mpss_core::staff::built_in::add_sp_user(&api.node.context, sp.parse().unwrap()).await.unwrap();
    let number = api.node.context.replica.read(|state| state.staff_number("hua".parse().unwrap())).to_string();

    let set = change("PUT", &format!("/v1/sps/{sp}/webhook"), json!({"webhook_url": "https://new.example/"}));
    let pending = api.execute(set.token("dev-sp")).await.is(202).json();
    api.decide(&pending, true, "dev-reviewer").await.is(200);
    let approval = format!("/v1/approvals/{}", pending["approval_id"].as_str().unwrap());
    let terms = json!({"sp_id": sp, "title": "t", "application": "ticketing", "scope": "local", "price": "1.00"});
    let uploaded = api.post_as("dev-reviewer", "/v1/products", "upload", terms).await.is(201);
    let product = format!("/v1/products/{}", uploaded.text("product_id"));

    for (path, field) in [(approval, "checker"), (product, "uploaded_by")] {
        for (token, shown) in [("dev-sp", number.as_str()), ("dev-reviewer", "hua")] {
            assert_eq!(api.execute(TestRequest::get(path.as_str()).token(token)).await.is(200).text(field), shown);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn user_number_with_the_same_masked_form_is_shown_as_changed() {
    let api = TestApi::open().await;
    let set = |msisdn: &str| {
        change("PUT", "/v1/users/mei", json!({"roles": ["service_1"], "msisdn": msisdn})).token("dev-security")
    };
    let first = api.execute(set("18922001111")).await.is(202).json();
    api.decide(&first, true, "dev-security-2").await.is(200);
    api.execute(set("18999991111")).await.is(202);
    let shown = api.execute(TestRequest::get("/v1/approvals").token("dev-security-2")).await.json();
    assert_eq!(shown[0]["changes"], json!([{"field": "msisdn_changed", "before": "", "after": "true"}]));
}
