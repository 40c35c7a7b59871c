//! Line events through the ISMP's endpoint, and what each owner of a number can read afterwards.

use mpss_test_province::visitor;

use super::*;

const EVENTS: &str = "/v1/ismp/line-events";

async fn start() -> TestApi {
    let node = TestNode::start_with(|settings| settings.rails.ismp_inbound_key = "09".repeat(32)).await;
    TestApi::with_node(node, |_| {})
}

/// Sends an event of the first local number, signed with a key of 32 equal bytes.
async fn report(api: &TestApi, key_byte: u8, mut event: Value) -> TestResponse {
    event["msisdn"] = json!(local(1).to_string());
    let request = mpss_client::Request::post(EVENTS, &event).with_key(format!("event-{}", event["sequence"]));
    let call = request.signed(&[key_byte; 32]).message(api.node.context.env.clock.real_ms());
    let reply = send_once(&api.router, call, None).await;
    TestResponse { status: StatusCode::from_u16(reply.status).unwrap(), headers: HeaderMap::new(), bytes: reply.body }
}

async fn sign_in(api: &TestApi, last: u64) -> String {
    let body = json!({ "msisdn": local(last).to_string(), "payment_password": TEST_PASSWORD });
    api.post("/v1/sessions", "sign-in", body).await.is(200).json()["token"].as_str().unwrap().to_owned()
}

async fn read(api: &TestApi, token: &str, path: &str) -> TestResponse {
    api.execute(TestRequest::get(path).token(token)).await
}

#[tokio::test(start_paused = true)]
async fn termination_ends_sessions_hides_history_and_leaves_the_balance_claimable() {
    let api = start().await;
    let (account, product) = (api.account(1, 10).await, api.product(Scope::Local).await);
    let order = api.post("/v1/orders", "buy", purchase(1, &product)).await.is(201).json();
    let history = [
        format!("/v1/orders/{}", order["order_id"].as_str().unwrap()),
        format!("/v1/accounts/{account}/statement"),
        format!("/v1/accounts/{account}/monthly-statements/2026-11"),
    ];
    // A sign-out raises the session version, which the next owner's must exceed too.
    api.node
        .propose(mpss_domain::Command::RevokeSessions(mpss_domain::command::RevokeSessions { msisdn: local(1) }))
        .await;
    let former = sign_in(&api, 1).await;
    let event = json!({ "event": "terminated", "sequence": 1 });
    report(&api, 8, event.clone()).await.is(401);
    for path in &history {
        read(&api, &former, path).await.is(200);
    }
    report(&api, 9, event).await.is(200);

    api.node.advance_time(1_000).await;
    api.account(1, 0).await;
    let next = sign_in(&api, 1).await;
    for path in &history {
        read(&api, &former, path).await.is(401);
        read(&api, &next, path).await.is(404);
    }
    let messages = read(&api, &next, &format!("/v1/sms?msisdn={}", local(1))).await.is(200).json();
    assert_eq!(messages["sms"].as_array().unwrap().len(), 1, "only the opening: {messages}");

    let owners = api.get(&format!("/v1/subscribers/{}/former-owners", local(1))).await.is(200).json();
    assert_eq!(owners["former_owners"][0]["account_id"], account);
    let to = api.account(2, 0).await;
    api.post(&format!("/v1/accounts/{account}/claims"), "claim", json!({ "amount": "9.00", "to": to })).await.is(200);
    assert_eq!(api.get(&format!("/v1/accounts/{to}")).await.json()["balance"], "9.00");
}

/// Sends the password from the subscriber's phone, as an SMS command does.
async fn prove_phone(api: &TestApi, last: u64) {
    let phone = Caller::new(CallerIdentity::Subscriber(local(last)), AuthMethod::CallingNumber);
    api.node.home.sign_in(phone, local(last), mpss_test_province::password(TEST_PASSWORD)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn password_and_wallet_survive_a_new_sim_and_a_new_number() {
    let api = start().await;
    let account = format!("/v1/accounts/{}", api.account(1, 10).await);
    let new_number = json!({ "event": "new_number", "sequence": 2, "new_msisdn": local(2).to_string() });
    for event in [json!({ "event": "new_sim", "sequence": 1 }), new_number] {
        let session = sign_in(&api, 1).await;
        report(&api, 9, event).await.is(200);
        read(&api, &session, &account).await.is(401);
    }
    let version = api.node.context.replica.read(|state| state.subscriber(local(2)).unwrap().credential.version);
    assert_eq!(version, 3, "a check from before the move is outdated");
    let credentials = json!({"msisdn": local(2).to_string(), "payment_password": TEST_PASSWORD});
    api.post("/v1/sessions", "early", credentials).await.problem(422, "phone_not_proven");
    prove_phone(&api, 2).await;
    let session = sign_in(&api, 2).await;
    assert_eq!(read(&api, &session, &account).await.is(200).json()["balance"], "10.00");
}

#[tokio::test(start_paused = true)]
async fn roaming_order_is_hidden_from_the_next_owner() {
    let api = start().await;
    let order = api.node.paying_order(api.node.product(Scope::Roaming).await).await;
    let (path, later) = (format!("/v1/orders/{order}"), api.node.context.env.clock.wall_ms() + 1_000);
    for (since, status) in [(0, 200), (later, 404)] {
        let forwarded = TestRequest::get(&path).anonymous().header(wire::FORWARDED_HEADER, "51");
        api.execute(forwarded.header(wire::FORWARDED_FOR_HEADER, format!("{};{since}", visitor(1)))).await.is(status);
    }
}

#[tokio::test(start_paused = true)]
async fn new_number_keeps_its_own_orders_and_gains_no_others() {
    let api = start().await;
    let product = api.product(Scope::Local).await;
    let mut orders = Vec::new();
    for last in [1, 2] {
        api.account(last, 10).await;
        let order = api.post("/v1/orders", &format!("buy-{last}"), purchase(last, &product)).await.is(201).json();
        orders.push(order["order_id"].as_str().unwrap().to_owned());
    }
    report(&api, 9, json!({ "event": "new_number", "sequence": 1, "new_msisdn": local(2).to_string() })).await.is(200);
    api.node.advance_time(1_000).await;
    api.account(1, 0).await;
    prove_phone(&api, 2).await;
    let moved = sign_in(&api, 2).await;
    let next = sign_in(&api, 1).await;

    let own = format!("/v1/orders/{}", orders[0]);
    read(&api, &moved, &own).await.is(200);
    read(&api, &moved, &format!("{own}/tickets?msisdn={}", local(2))).await.is(200);
    read(&api, &next, &own).await.is(404);
    read(&api, &moved, &format!("/v1/orders/{}", orders[1])).await.is(404);
    let path = format!("/v1/subscribers/{}/purchases?order_ids={}", local(2), orders[1]);
    let listed = read(&api, &moved, &path).await.is(200).json();
    let ids: Vec<_> =
        listed["purchases"].as_array().unwrap().iter().map(|row| row["order_id"].as_str().unwrap()).collect();
    assert_eq!(ids, [orders[0].as_str()]);
}

#[tokio::test(start_paused = true)]
async fn earlier_number_counts_only_for_its_period_and_its_home_province() {
    let api = start().await;
    api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    let at_home = api.post("/v1/orders", "buy", purchase(1, &product)).await.is(201).json();
    let roaming = api.node.paying_order(api.node.product(Scope::Roaming).await).await.to_string();
    for (order, earlier, until, status) in [
        (roaming.as_str(), visitor(1), u64::MAX, 200),
        (roaming.as_str(), visitor(1), 1, 404),
        (at_home["order_id"].as_str().unwrap(), local(1), u64::MAX, 404),
    ] {
        let forwarded =
            TestRequest::get(format!("/v1/orders/{order}")).anonymous().header(wire::FORWARDED_HEADER, "51");
        let history = format!("{};0;{earlier};0;{until}", visitor(2));
        api.execute(forwarded.header(wire::FORWARDED_FOR_HEADER, history)).await.is(status);
    }
}

#[tokio::test(start_paused = true)]
async fn former_owners_are_paged_oldest_first() {
    let api = start().await;
    let mut wallets = Vec::new();
    for sequence in 1..=2 {
        wallets.push(api.account(1, 0).await);
        report(&api, 9, json!({ "event": "terminated", "sequence": sequence })).await.is(200);
        api.node.advance_time(1_000).await;
    }
    let owners = api.walk_pages(&format!("/v1/subscribers/{}/former-owners", local(1)), "former_owners").await;
    let walked: Vec<_> = owners.iter().map(|row| row["account_id"].as_str().unwrap()).collect();
    assert_eq!(walked, wallets);
}
