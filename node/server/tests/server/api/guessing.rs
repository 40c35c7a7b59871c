//! Measurements of what one sender can guess or lock, with the default limits.

use axum::Extension;
use futures::future::join_all;
use mpss_core::staff::built_in::CHANNEL;
use mpss_http::accept::RemoteAddress;
use mpss_secrets::code_digits::CodeDigits;
use mpss_test_province::{guangdong, sichuan, visitor};

use super::compliance::tills::Till;
use super::*;

const WRONG: &str = "000001";

/// Starts a province. Addresses have no rate limit, so that an attack needs no time.
async fn open() -> TestApi {
    let node = TestNode::start_with(|settings| settings.http.address_failures_max = 30).await;
    TestApi::with_node(node, |options| options.subscriber_requests_per_second = 20)
}

/// Returns the API as a client at 192.0.2.`host` reaches it.
pub(super) fn client_at(api: &TestApi, host: u8) -> Router {
    let address = RemoteAddress([192, 0, 2, host].into());
    api.router.clone().layer(Extension(address))
}

fn sign_in(msisdn: Msisdn, password: &str) -> TestRequest {
    TestRequest::post("/v1/sessions", "k", &json!({"msisdn": msisdn.to_string(), "payment_password": password}))
}

fn count(responses: &[TestResponse], code: &str) -> usize {
    responses.iter().filter(|response| response.json()["code"] == code).count()
}

#[tokio::test(start_paused = true)]
async fn all_addresses_together_get_five_password_guesses_a_day() {
    let api = open().await;
    api.account(1, 0).await;
    let clients: Vec<_> = (1..=20).map(|host| client_at(&api, host)).collect();
    for _ in 0..2 {
        let responses = join_all(clients.iter().map(|client| execute(client, sign_in(local(1), WRONG)))).await;
        assert_eq!((count(&responses, "wrong_password"), count(&responses, "password_locked")), (5, 15));
        execute(&clients[0], sign_in(local(1), TEST_PASSWORD)).await.problem(422, "password_locked");
        api.node.advance_time(86_400_000).await;
    }
}

#[tokio::test(start_paused = true)]
async fn parallel_spraying_stops_after_thirty_guesses_and_spares_other_addresses() {
    let api = open().await;
    for last in 0..20 {
        api.account(last, 0).await;
    }
    let attacker = client_at(&api, 1);
    let responses = join_all((0..60).map(|turn| execute(&attacker, sign_in(local(turn % 20), WRONG)))).await;
    assert_eq!((count(&responses, "wrong_password"), count(&responses, "too_many_requests")), (30, 30));
    execute(&attacker, sign_in(local(1), TEST_PASSWORD)).await.problem(429, "too_many_requests");
    execute(&client_at(&api, 2), sign_in(local(1), TEST_PASSWORD)).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn forwarded_requests_and_batch_lines_share_the_budget() {
    let api = open().await;
    let product = api.product(Scope::Local).await;
    api.peers.replies(Reply::Responds(422, Vec::new(), json!({"code": "wrong_password"}).to_string()));
    let freeze = "/v1/accounts/A20260101120000000-51-00001/freeze";
    for last in 0..5 {
        api.execute(sign_in(visitor(last), WRONG)).await.is(422);
        api.post(freeze, "k", json!({"payment_password": WRONG})).await.is(422);
    }
    let mut lines = Vec::new();
    for last in 0..30 {
        api.account(last, 0).await;
        let mut body = purchase(last, if last < 10 { "G20260101120000000-00-00001" } else { product.as_str() });
        body["payment_password"] = json!(WRONG);
        body["price"] = json!("1.00");
        lines.push(json!({"request_id": format!("line-{last}"), "body": body}));
    }
    let batch = api.post("/v1/order-batches", "k", json!({"requests": lines})).await.is(200).json();
    let results = batch["results"].as_array().unwrap();
    let with = |code: &str| results.iter().filter(|line| line["problem"]["code"] == code).count();
    assert_eq!((with("wrong_password"), with("too_many_requests")), (20, 10));
}

#[tokio::test(start_paused = true)]
async fn flood_for_a_number_does_not_use_up_its_owners_rate() {
    let api = open().await;
    api.account(1, 0).await;
    let (attacker, path) = (client_at(&api, 1), format!("/v1/catalogue?msisdn={}", local(1)));
    let flood = join_all((0..100).map(|_| execute(&attacker, TestRequest::get(path.as_str())))).await;
    assert!(count(&flood, "too_many_requests") > 0);
    let owner = client_at(&api, 2);
    for response in join_all((0..40).map(|_| execute(&owner, sign_in(local(1), TEST_PASSWORD)))).await {
        response.is(200);
    }
}

#[tokio::test(start_paused = true)]
async fn till_gets_twenty_code_guesses_and_locks_out_only_itself() {
    let api = open().await;
    let account = api.account(1, 100).await;
    let till = Till::register(&api, "device", Scope::Local).await;
    let other = till.neighbour(&api, "back").await;
    let guess = |home: ProvinceId| {
        let code = CodeDigits::draw(home, &*api.node.context.env.random);
        TestRequest::post(
            till.path("/sales"),
            code.reveal(),
            &json!({"reference": "guess", "payment_code": code.reveal(), "amount": "0.60"}),
        )
    };
    api.execute(guess(guangdong()).anonymous()).await.problem(401, "credential_needed");
    api.execute(guess(guangdong()).header("mpss-forwarded", "51")).await.problem(401, "credential_needed");

    let screenshot = CodeDigits::draw(guangdong(), &*api.node.context.env.random);
    for turn in 0..30 {
        till.sell(&api, &till.token, &format!("old{turn}"), screenshot.reveal())
            .await
            .problem(422, "payment_code_unknown");
    }
    let responses = join_all((0..120).map(|_| api.execute(guess(guangdong()).token(&till.token)))).await;
    assert_eq!((count(&responses, "payment_code_unknown"), count(&responses, "too_many_requests")), (19, 101));
    api.execute(guess(sichuan()).token(&till.token)).await.problem(429, "too_many_requests");
    assert!(api.peers.calls().is_empty());

    let issue = json!({"payment_password": TEST_PASSWORD, "amount": "20.00"});
    let issued = api.post(&format!("/v1/accounts/{account}/payment-codes"), "code", issue).await.is(201).json();
    other.sell(&api, &other.token, "sale", issued["payment_code"].as_str().unwrap()).await.is(201);
}

#[tokio::test(start_paused = true)]
async fn replay_with_another_password_counts_against_its_sender() {
    let node = TestNode::start_with(|settings| settings.http.address_failures_max = 2).await;
    let api = TestApi::with_node(node, |_| {});
    let path = format!("/v1/accounts/{}/freeze", api.account(1, 0).await);
    let freeze = |digits: &str| TestRequest::post(path.clone(), "k", &json!({"payment_password": digits}));
    let (owner, attacker) = (client_at(&api, 1), client_at(&api, 2));
    execute(&owner, freeze(TEST_PASSWORD)).await.is(200);
    for (status, code) in [(422, "duplicate_request"), (422, "duplicate_request"), (429, "too_many_requests")] {
        execute(&attacker, freeze(WRONG)).await.problem(status, code);
    }
    execute(&owner, freeze(TEST_PASSWORD)).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn guess_that_times_out_counts_against_its_sender() {
    let node = TestNode::start_with(|settings| settings.http.address_failures_max = 1).await;
    let api = TestApi::with_node(node, |_| {});
    api.peers.replies(Reply::Never);
    let attacker = client_at(&api, 1);
    execute(&attacker, sign_in(visitor(1), WRONG)).await.problem(504, "outcome_unknown");
    execute(&attacker, sign_in(visitor(1), WRONG)).await.problem(429, "too_many_requests");
}

#[tokio::test(start_paused = true)]
async fn sms_orders_and_recharge_pins_share_a_budget_per_address() {
    let node = TestNode::start_with(|settings| settings.http.address_failures_max = 1).await;
    let api = TestApi::with_node(node, |_| {});
    let (account, product) = (api.account(1, 0).await, api.product(Scope::Local).await);
    let body = |msisdn: Msisdn| {
        let msisdn = msisdn.to_string();
        json!({"msisdn": msisdn, "product_id": product, "quantity": 1, "channel": "web", "confirm_by_sms": true})
    };
    let order = |msisdn: Msisdn| TestRequest::post("/v1/orders", &msisdn.to_string(), &body(msisdn)).anonymous();
    let attacker = client_at(&api, 1);
    for last in 10..20 {
        execute(&attacker, order(local(last))).await.is(201);
    }
    execute(&attacker, order(local(1))).await.problem(429, "too_many_requests");
    let lines = json!({"requests": [{"request_id": "line", "body": body(local(1))}]});
    let batch = execute(&attacker, TestRequest::post("/v1/order-batches", "k", &lines).anonymous()).await;
    assert_eq!(batch.json()["results"][0]["problem"]["code"], "too_many_requests");
    let card = json!({"method": "recharge_card", "card_pin": "20000000"});
    let top_up = TestRequest::post(format!("/v1/accounts/{account}/top-ups"), "k", &card).anonymous();
    execute(&attacker, top_up).await.problem(429, "too_many_requests");

    execute(&attacker, sign_in(local(1), TEST_PASSWORD)).await.is(200);
    execute(&client_at(&api, 2), order(local(1))).await.is(201);
}

#[tokio::test(start_paused = true)]
async fn channel_and_upp_each_have_one_budget_for_all_their_addresses() {
    const KEY: [u8; 32] = [7; 32];
    let mut node = TestNode::start_with(|settings| settings.http.channel_failures_max = 2).await;
    node.context.rails.upp_inbound_key = Some(KEY.as_slice().into());
    let api = TestApi::with_node(node, |_| {});
    api.account(1, 100).await;
    for (host, status, code) in [(1, 422, "wrong_password"), (2, 422, "wrong_password"), (3, 429, "too_many_requests")]
    {
        let (client, number) = (client_at(&api, host), format!("N{host}"));
        execute(&client, sign_in(local(1), WRONG).token(CHANNEL.token)).await.problem(status, code);
        let body = json!({
            "order_number": number, "msisdn": local(1).to_string(), "account_kind": "virtual", "amount_fen": 100,
            "title": "a flight", "payment_password": WRONG,
        });
        let now = api.node.context.env.clock.wall_ms();
        let payment = TestRequest::post("/v1/upp/payments", &number, &body).signed(&KEY, now);
        execute(&client, payment).await.problem(status, code);
    }
    execute(&client_at(&api, 3), sign_in(local(1), TEST_PASSWORD)).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn staff_sign_in_has_its_own_budget_per_address() {
    let node = TestNode::start_with(|settings| settings.http.address_failures_max = 1).await;
    let api = TestApi::with_node(node, |_| {});
    api.account(1, 0).await;
    // The names differ, so that the rate limit per name does not apply.
    for (host, name, status, code) in [
        (1, "ning", 422, "sign_in_refused"),
        (1, "ming", 429, "too_many_requests"),
        (2, "ling", 422, "sign_in_refused"),
    ] {
        let body = json!({"name": name, "password": "correct horse battery", "code": WRONG});
        execute(&client_at(&api, host), TestRequest::post("/v1/staff-sessions", name, &body))
            .await
            .problem(status, code);
    }
    execute(&client_at(&api, 1), sign_in(local(1), TEST_PASSWORD)).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn owner_with_a_session_buys_and_freezes_after_strangers_at_the_same_address_have_guessed() {
    let node = TestNode::start_with(|settings| settings.http.address_failures_max = 5).await;
    let api = TestApi::with_node(node, |_| {});
    let account = api.account(1, 100).await;
    api.account(2, 0).await;
    let product = api.product(Scope::Local).await;
    let client = client_at(&api, 1);
    let session = async |last| {
        execute(&client, sign_in(local(last), TEST_PASSWORD)).await.is(200).json()["token"].as_str().unwrap().to_owned()
    };
    let own = session(1).await;
    let other = session(2).await;
    for _ in 0..5 {
        execute(&client, sign_in(local(1), WRONG)).await.problem(422, "wrong_password");
    }
    let buy = |key| TestRequest::post("/v1/orders", key, &purchase(1, &product));
    execute(&client, buy("a").anonymous()).await.problem(429, "too_many_requests");
    execute(&client, buy("b").token(&other)).await.problem(422, "password_locked");
    // The second request is a replay.
    for _ in 0..2 {
        execute(&client, buy("c").token(&own)).await.is(201);
    }
    let freeze =
        TestRequest::post(format!("/v1/accounts/{account}/freeze"), "k", &json!({"payment_password": TEST_PASSWORD}));
    execute(&client, freeze.token(&own)).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn channel_earns_one_guess_with_the_purchases_of_each_subscriber() {
    let node = TestNode::start_with(|settings| settings.http.channel_failures_max = 3).await;
    let api = TestApi::with_node(node, |_| {});
    api.account(1, 100).await;
    let product = api.product(Scope::Local).await;
    let guess = async |last| api.execute(sign_in(local(last), WRONG).token(CHANNEL.token)).await;
    guess(2).await.is(422);
    guess(3).await.is(422);
    for turn in 0..25 {
        api.post_as(CHANNEL.token, "/v1/orders", &format!("k{turn}"), purchase(1, &product)).await.is(201);
    }
    guess(4).await.is(422);
    guess(5).await.is(422);
    let refused = guess(6).await.is(429).json();
    assert!(refused["detail"].as_str().unwrap().contains("http.channel_failures_max"), "{refused}");
    let _evaluator = mpss_core::alarms::start(&api.node.context);
    api.wait_for_alarm("credential_guessing", &format!("channel:{}", CHANNEL.name), "open").await;
}

#[tokio::test(start_paused = true)]
async fn province_forwards_no_guess_beyond_its_budget_or_while_disconnected() {
    let node = TestNode::start_with(|settings| settings.http.province_failures_max = 2).await;
    let api = TestApi::with_node(node, |_| {});
    api.account(1, 0).await;
    let guess = || sign_in(local(1), WRONG).header("mpss-forwarded", "51").header("mpss-forwarded-authorization", "x");
    for status in [422, 422, 429] {
        api.execute(guess()).await.is(status);
    }
    api.post("/v1/provinces/51/disconnect", "k", json!({"reason": "guessing"})).await.is(200);
    api.execute(guess()).await.is(503);
    api.execute(sign_in(local(1), TEST_PASSWORD)).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn address_beyond_its_daily_changes_is_refused_alone_and_can_still_freeze() {
    let node = TestNode::start_with(|settings| settings.http.caller_changes_max = 2).await;
    let api = TestApi::with_node(node, |_| {});
    let account = api.account(1, 0).await;
    let greedy = client_at(&api, 1);
    for _ in 0..2 {
        execute(&greedy, sign_in(local(1), TEST_PASSWORD)).await.is(200);
    }
    let refused = execute(&greedy, sign_in(local(1), TEST_PASSWORD)).await.is(429).json();
    assert!(refused["detail"].as_str().unwrap().contains("http.caller_changes_max"), "{refused}");
    execute(&client_at(&api, 2), sign_in(local(1), TEST_PASSWORD)).await.is(200);
    let body = json!({"payment_password": TEST_PASSWORD});
    execute(&greedy, TestRequest::post(format!("/v1/accounts/{account}/freeze"), "freeze", &body)).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn channel_beyond_its_daily_changes_is_refused_unless_it_sells_and_can_still_freeze() {
    let node = TestNode::start_with(|settings| settings.http.partner_changes_max = 5).await;
    let api = TestApi::with_node(node, |_| {});
    let account = api.account(1, 100).await;
    let product = api.product(Scope::Local).await;
    let of_channel = |path: &str, key: &str, body: &Value| TestRequest::post(path, key, body).token(CHANNEL.token);
    for turn in 0..8 {
        api.execute(of_channel("/v1/orders", &format!("sale-{turn}"), &purchase(1, &product))).await.is(201);
    }
    let credentials = json!({"msisdn": local(1).to_string(), "payment_password": TEST_PASSWORD});
    for _ in 0..5 {
        api.execute(of_channel("/v1/sessions", "k", &credentials)).await.is(200);
    }
    let refused = api.execute(of_channel("/v1/sessions", "k", &credentials)).await.is(429).json();
    assert!(refused["detail"].as_str().unwrap().contains("http.partner_changes_max"), "{refused}");
    api.execute(of_channel("/v1/orders", "late", &purchase(1, &product))).await.is(429);
    execute(&client_at(&api, 2), sign_in(local(1), TEST_PASSWORD)).await.is(200);
    let body = json!({"payment_password": TEST_PASSWORD});
    api.execute(of_channel(&format!("/v1/accounts/{account}/freeze"), "freeze", &body)).await.is(200);
    let _evaluator = mpss_core::alarms::start(&api.node.context);
    api.wait_for_alarm("quota_near_limit", &format!("channel:{}", CHANNEL.name), "open").await;
}

#[tokio::test(start_paused = true)]
async fn province_beyond_its_daily_changes_forwards_no_request() {
    let node = TestNode::start_with(|settings| settings.http.partner_changes_max = 1).await;
    let api = TestApi::with_node(node, |_| {});
    api.account(1, 0).await;
    for status in [200; 10].into_iter().chain([429]) {
        let request = sign_in(local(1), TEST_PASSWORD).header("mpss-forwarded", "51");
        api.execute(request.header("mpss-forwarded-authorization", "x")).await.is(status);
    }
    api.execute(sign_in(local(1), TEST_PASSWORD)).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn stolen_token_of_a_merchant_does_not_prevent_its_replacement() {
    let node = TestNode::start_with(|settings| settings.http.caller_changes_max = 2).await;
    let api = TestApi::with_node(node, |_| {});
    let sp =
        api.post("/v1/sps", "sp", json!({"name": "shop", "webhook_url": "http://127.0.0.1:9/"})).await.is(201).json();
    let sp = sp["sp_id"].as_str().unwrap().parse().unwrap();
    mpss_core::staff::built_in::add_sp_user(&api.node.context, sp).await.unwrap();
    let issue = async |key: &str| {
        let request = TestRequest::change("PUT", "/v1/tokens/script", key, &json!({"roles": ["sp"], "days": 1}));
        api.execute(request.token("dev-sp")).await.is(200).text("secret")
    };
    let stolen = issue("first").await;
    for status in [400, 400, 429] {
        api.post_as(&stolen, "/v1/products", "junk", json!({})).await.is(status);
    }
    issue("second").await;
    api.post_as(&stolen, "/v1/products", "junk", json!({})).await.is(401);
}

#[tokio::test(start_paused = true)]
async fn each_line_of_a_batch_counts_as_a_change() {
    let node = TestNode::start_with(|settings| settings.http.caller_changes_max = 5).await;
    let api = TestApi::with_node(node, |_| {});
    let product = api.product(Scope::Local).await;
    let lines: Vec<_> =
        (0..8).map(|last| json!({"request_id": format!("line-{last}"), "body": purchase(last, &product)})).collect();
    let request = TestRequest::post("/v1/order-batches", "k", &json!({"requests": lines}));
    let batch = execute(&client_at(&api, 1), request).await.is(200).json();
    let results = batch["results"].as_array().unwrap();
    assert_eq!(results.iter().filter(|line| line["problem"]["code"] == "too_many_requests").count(), 3);
}
