//! Finance roles and staff names come from the replicated state.

use axum::Extension;
use mpss_domain::command::ChangePerson;
use mpss_domain::staff::people::PersonChange;
use mpss_domain::staff::{Actor, Grant, Role};
use mpss_domain::{Outcome, Verb};

use super::*;

/// Returns the operator listener, authenticated as a new staff user.
async fn door_of(shop: &Shop, name: &str, role: Role, sp: Option<&str>) -> Router {
    let company_account = Some(format!("{name}@example.com"));
    let grant = Grant { roles: vec![role], sp: sp.map(|sp| sp.parse().unwrap()), msisdn: None, company_account };
    let name = name.parse().unwrap();
    let add = ChangePerson { name, change: PersonChange::Add(grant, [7; 32]) };
    assert_eq!(shop.trial.propose(Verb::ChangePerson(Box::new(add))).await.outcome, Outcome::Done);
    let (state, Trial { context, home, serving, .. }) = (shop.state(), &shop.trial);
    let rights = state.rights_of(Actor::Person(name), state.now()).unwrap();
    let options = HttpOptions::new(&context.settings.door, Arc::new(String::new));
    let client = api(context.clone(), home.clone(), serving.clone(), options);
    client
        .door(Door::Operator)
        .layer(Extension(Caller::new(Who::Staff(Box::new(rights), String::new()), Proof::Session)))
}

#[tokio::test(start_paused = true)]
async fn finance_user_approves_anothers_request_and_audit_log_names_both() {
    let shop = Shop::open_desk().await;
    let (xia, qiu) =
        (door_of(&shop, "xia", Role::Finance, None).await, door_of(&shop, "qiu", Role::Finance, None).await);
    let auditor = door_of(&shop, "dong", Role::Auditor, None).await;
    let terms = "/v1/agreements/ismp";
    ask(&auditor, change("PUT", terms, json!({}))).await.problem(403, "not_permitted");
    // The router supplies the caller; `anonymous` only keeps the test client from approving.
    let pending = ask(&xia, change("PUT", terms, json!({})).anonymous()).await.is(202).json();
    ask(&xia, decision(&pending, true)).await.problem(422, "decided_by_maker");
    let forged = json!({"approved": true, "by": "qiu"}).to_string();
    ask(&xia, decision(&pending, true).body(forged)).await.problem(400, "unknown_field");
    ask(&auditor, decision(&pending, true)).await.problem(403, "not_permitted");
    ask(&qiu, decision(&pending, true)).await.is(200);
    ask(&auditor, Asking::get(terms)).await.is(200);
    let log = ask(&auditor, Asking::get("/v1/audit")).await.is(200).json();
    let mut lines = log["lines"].as_array().unwrap().iter().filter_map(Value::as_str);
    assert!(lines.any(|line| ["agreement.make", "xia", "qiu"].iter().all(|part| line.contains(part))), "{log}");

    let ids = shop.park(&[100_000]).await;
    let made =
        ask(&xia, change("POST", "/v1/adjustments", json!({"difference_ids": ids, "way": "write_off"}))).await.is(201);
    let path = made.header("location").unwrap();
    ask(&xia, decision(&made.json(), true)).await.problem(422, "decided_by_maker");
    ask(&qiu, decision(&made.json(), true)).await.is(200);
    let row = ask(&auditor, Asking::get(path)).await.json();
    assert_eq!([&row["by"], &row["decided_by"]], ["xia", "qiu"]);
    ask(&auditor, Asking::get("/v1/payout-files/I20260101120000000-44-00001")).await.problem(403, "not_permitted");
}

#[tokio::test(start_paused = true)]
async fn sp_users_read_only_their_own_settlements() {
    let shop = Shop::open_desk().await;
    let mut sps = Vec::new();
    for name in ["one", "other"] {
        sps.push(
            shop.send("/v1/sps", json!({"name": name, "notice_url": "http://sp.example"})).await.is(201).text("sp_id"),
        );
    }
    shop.account(1, 10).await;
    shop.agree("/v1/agreements/sp:*", json!({})).await;
    shop.sell(&sps[0], "1.00").await;
    let (sp, day) = (&sps[0], shop.next_day().await.to_string());
    let made = shop.send("/v1/settlements", json!({"counterparty": format!("sp:{sp}"), "upto_day": day})).await.is(201);
    let settlement = made.header("location").unwrap();
    let (own, other) =
        (door_of(&shop, "zhu", Role::Sp, Some(sp)).await, door_of(&shop, "ma", Role::Sp, Some(&sps[1])).await);
    for path in [
        settlement.to_owned(),
        format!("{settlement}/statement"),
        format!("/v1/sps/{sp}/statements/{day}"),
        format!("/v1/sps/{sp}/fee-plan"),
    ] {
        ask(&own, Asking::get(&path)).await.is(200);
        ask(&other, Asking::get(&path)).await.is(404);
    }
    ask(&own, Asking::get("/v1/settlements")).await.problem(403, "not_permitted");
}
