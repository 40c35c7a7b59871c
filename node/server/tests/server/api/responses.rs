//! The successful response of each route.

use mpss_test_province::visitor;

use super::*;

#[track_caller]
fn has(body: &Value, names: &[&str]) {
    for name in names {
        assert!(body.get(*name).is_some(), "{name} is missing: {body}");
    }
}

#[track_caller]
fn index(response: &TestResponse) -> u64 {
    let header: u64 = response.header("mpss-log-index").expect("a change names its log position").parse().unwrap();
    assert_eq!(response.json()["log_index"], header);
    assert!(header > 0);
    header
}

#[tokio::test(start_paused = true)]
async fn account_life_cycle_from_opening_to_closing() {
    let api = TestApi::open().await;
    let msisdn = local(1).to_string();
    let mut open = json!({
        "msisdn": format!("tel:+86{msisdn}"), "kind": "virtual", "payment_password": TEST_PASSWORD,
        "daily_limit": "500.00", "per_payment_limit": "200.00", "tier": "full", "language": "en",
    });
    let response = api.post("/v1/accounts", "open", open.clone()).await;
    assert_eq!(
        response.problem(400, "invalid_choice").as_deref(),
        Some("tier"),
        "a subscriber cannot claim the full tier"
    );
    open["tier"] = json!("anonymous");
    let response = api.post("/v1/accounts", "open", open).await.is(201);
    let opened = index(&response);
    let account = response.json();
    let id = account["account_id"].as_str().unwrap().to_owned();
    assert_eq!(response.header("location"), Some(format!("/v1/accounts/{id}").as_str()));
    assert_eq!(response.header("content-type"), Some("application/json"));
    for (name, value) in [
        ("msisdn", json!(msisdn)),
        ("kind", json!("virtual")),
        ("status", json!("active")),
        ("home_province", json!("44")),
        ("balance", json!("0.00")),
        ("held", json!("0.00")),
        ("daily_limit", json!("500.00")),
        ("per_payment_limit", json!("200.00")),
        ("used_today", json!("0.00")),
    ] {
        assert_eq!(account[name], value, "{name}");
    }
    assert!(account["opened_at"].as_str().unwrap().ends_with('Z'));

    let top_up = json!({"method": "cash", "amount": "12.3"});
    let response = api.post(&format!("/v1/accounts/{id}/top-ups"), "top-up", top_up).await.is(201);
    assert!(index(&response) > opened);
    let body = response.json();
    assert_eq!((&body["amount"], body.get("balance")), (&json!("12.30"), None), "an agent reads no balance");
    assert!(body["top_up_id"].as_str().unwrap().starts_with('U'));

    let limits = json!({"payment_password": TEST_PASSWORD, "daily_limit": "300", "new_payment_password": "518274"});
    let response =
        api.execute(TestRequest::change("PATCH", format!("/v1/accounts/{id}"), "change", &limits)).await.is(200);
    assert_eq!((&response.json()["daily_limit"], &response.json()["balance"]), (&json!("300.00"), &json!("12.30")));
    index(&response);

    let freeze = json!({"payment_password": "518274", "until": "2099-01-01T00:00:00+08:00"});
    let response = api.post(&format!("/v1/accounts/{id}/freeze"), "freeze", freeze).await.is(200);
    assert_eq!(response.json()["status"], "frozen");
    assert_eq!(response.json()["frozen_until"], "2098-12-31T16:00:00.000Z");
    let unfreeze = json!({"payment_password": "518274"});
    let response = api.post(&format!("/v1/accounts/{id}/unfreeze"), "unfreeze", unfreeze).await.is(200);
    assert_eq!(response.json()["status"], "active");

    let tier = format!("/v1/subscribers/{msisdn}/tier");
    let checked = json!({"tier": "full"});
    let response = api.execute(TestRequest::change("PUT", tier, "checked", &checked)).await.is(200);
    assert_eq!((&response.json()["msisdn"], &response.json()["tier"]), (&json!(msisdn), &json!("full")));
    let unknown_path = format!("/v1/subscribers/{}/tier", local(77));
    api.execute(TestRequest::change("PUT", unknown_path, "nobody", &checked)).await.problem(404, "account_not_found");

    let subscriber = api.get(&format!("/v1/subscribers/{msisdn}")).await.is(200).json();
    assert_eq!((&subscriber["operator"], &subscriber["home_province"]), (&json!("china-telecom"), &json!("44")));
    assert_eq!((&subscriber["tier"], &subscriber["language"]), (&json!("full"), &json!("en")));
    assert_eq!(subscriber["customer_code"].as_str().unwrap().len(), 13);
    assert_eq!(subscriber["accounts"][0]["account_id"], json!(id));

    let statement = api.get(&format!("/v1/accounts/{id}/statement")).await.is(200).json();
    assert_eq!(statement["entries"].as_array().unwrap().len(), 1, "{statement}");
    assert_eq!(statement["entries"][0]["kind"], "top_up");

    let close = json!({"payment_password": "518274", "pay_out": true});
    let response = api.post(&format!("/v1/accounts/{id}/close"), "close", close).await.is(200);
    assert_eq!((&response.json()["status"], &response.json()["paid_out"]), (&json!("closed"), &json!("12.30")));
    let shown = api.get(&format!("/v1/accounts/{id}")).await.is(200).json();
    assert_eq!((&shown["status"], &shown["balance"]), (&json!("closed"), &json!("0.00")));
}

#[tokio::test(start_paused = true)]
async fn product_life_cycle_from_upload_to_withdrawal() {
    let api = TestApi::open().await;
    let admit = json!({"name": "珠江彩票", "webhook_url": "http://127.0.0.1:9/webhooks"});
    let response = api.post("/v1/sps", "admit", admit).await.is(201);
    index(&response);
    let sp = response.json()["sp_id"].as_str().unwrap().to_owned();
    assert_eq!(response.header("location"), Some(format!("/v1/sps/{sp}").as_str()));
    let shown = api.get(&format!("/v1/sps/{sp}")).await.is(200).json();
    assert_eq!((&shown["name"], &shown["status"]), (&json!("珠江彩票"), &json!("active")));
    assert_eq!(shown["admitted_at"], response.json()["admitted_at"]);

    let upload = json!({
        "sp_id": sp, "title": "双色球", "application": "lottery", "scope": "local", "price": "2.00",
    });
    let response = api.post("/v1/products", "upload", upload.clone()).await.is(201);
    index(&response);
    let product = response.json()["product_id"].as_str().unwrap().to_owned();
    assert_eq!(
        (&response.json()["status"], &response.json()["delivery_deadline_ms"]),
        (&json!("in_review"), &json!(60_000))
    );

    let path = |step: &str| format!("/v1/products/{product}/{step}");
    let own = json!({"decision": "approve"});
    api.post_as("dev-reviewer", &path("review"), "own", own).await.problem(422, "decided_by_maker");
    let reject = json!({"decision": "reject", "reason": "no picture"});
    assert_eq!(api.post(&path("review"), "reject", reject).await.is(200).json()["status"], "rejected");
    let shown = api.get(&format!("/v1/products/{product}")).await.is(200).json();
    assert_eq!((&shown["rejected_because"], &shown["version"]), (&json!("no picture"), &json!(1)));

    let mut better = upload;
    better["price"] = json!("3.00");
    let change = TestRequest::change("PUT", format!("/v1/products/{product}"), "change", &better);
    assert_eq!(api.execute(change).await.is(200).json()["status"], "in_review");
    api.post(&path("review"), "unread", json!({"decision": "approve"})).await.problem(422, "product_changed");
    let approve = json!({"decision": "approve", "version": 2});
    assert_eq!(api.post(&path("review"), "approve", approve).await.is(200).json()["status"], "approved");
    let response = api.execute(TestRequest::post(path("publish"), "publish", &Value::Null).body("")).await.is(200);
    assert_eq!(response.json()["status"], "published");
    index(&response);
    let shown = api.get(&format!("/v1/products/{product}")).await.is(200).json();
    assert_eq!((&shown["version"], &shown["price"]), (&json!(2), &json!("3.00")));
    assert_eq!(shown["product_code"], "4400016");

    let response = api.post(&format!("/v1/sps/{sp}/suspend"), "suspend", json!({})).await.is(200);
    assert_eq!(response.json()["status"], "suspended");
    let msisdn = local(1);
    let read = format!("/v1/catalogue?msisdn={msisdn}&explain=true");
    assert_eq!(api.get(&read).await.is(200).json()["hidden"][0]["cause"], "sp_suspended");
    api.post(&format!("/v1/sps/{sp}/resume"), "resume", json!({})).await.is(200);
    assert_eq!(api.get(&read).await.is(200).json()["products"][0]["product_id"], json!(product));
    assert_eq!(api.post(&path("withdraw"), "withdraw", json!({})).await.is(200).json()["status"], "withdrawn");
    assert_eq!(api.get(&read).await.is(200).json()["products"], json!([]));

    let listed = api.get("/v1/products?status=withdrawn&limit=1").await.is(200).json();
    assert_eq!(listed["products"][0]["product_id"], json!(product));
    assert_eq!(api.get("/v1/sps").await.is(200).json()["sps"][0]["sp_id"], json!(sp));
}

#[tokio::test(start_paused = true)]
async fn lists_are_paged_without_gap_or_repetition() {
    let api = TestApi::open().await;
    let mut created = Vec::new();
    for _ in 0..5 {
        created.push(api.product(Scope::Local).await);
    }
    created.sort();
    for (path, name, id) in [("/v1/products", "products", "product_id"), ("/v1/sps", "sps", "sp_id")] {
        let (mut observed, mut cursor) = (Vec::new(), None::<String>);
        loop {
            let next = cursor.map_or_else(String::new, |cursor| format!("&cursor={cursor}"));
            let page = api.get(&format!("{path}?limit=2{next}")).await.is(200).json();
            observed.extend(page[name].as_array().unwrap().iter().map(|row| row[id].as_str().unwrap().to_owned()));
            cursor = page["next_cursor"].as_str().map(str::to_owned);
            if cursor.is_none() {
                break;
            }
        }
        assert_eq!(observed.len(), 5, "{path}");
        if name == "products" {
            assert_eq!(observed, created);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn pending_webhooks_are_paged_oldest_first() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    let mut orders = Vec::new();
    for quantity in 1..=3 {
        let mut body = purchase(1, &product);
        body["quantity"] = json!(quantity);
        let order = api.post("/v1/orders", &format!("buy-{quantity}"), body).await.is(201).json();
        orders.push(order["order_id"].as_str().unwrap().to_owned());
    }
    let sp = api.node.order(orders[0].parse().unwrap()).sp;
    let pending = api.walk_pages(&format!("/v1/sps/{sp}/webhook-log"), "pending").await;
    let walked: Vec<_> = pending.iter().map(|row| row["order_id"].as_str().unwrap()).collect();
    assert_eq!(walked, orders);
}

#[tokio::test(start_paused = true)]
async fn order_is_placed_delivered_refunded_and_listed() {
    let api = TestApi::open().await;
    let account = api.account(1, 100).await;
    let product = api.product(Scope::Local).await;
    let mut buy = purchase(1, &product);
    buy["quantity"] = json!(3);
    let response = api.post("/v1/orders", "buy", buy).await.is(201);
    let bought = index(&response);
    let order = response.json();
    let id = order["order_id"].as_str().unwrap().to_owned();
    assert_eq!(response.header("location"), Some(format!("/v1/orders/{id}").as_str()));
    for (name, value) in [
        ("status", json!("delivering")),
        ("msisdn", json!(local(1).to_string())),
        ("serving_province", json!("44")),
        ("home_province", json!("44")),
        ("location", json!("44")),
        ("scope", json!("local")),
        ("quantity", json!(3)),
        ("amount", json!("3.00")),
        ("refunded", json!("0.00")),
        ("account_kind", json!("virtual")),
        ("channel", json!("app")),
    ] {
        assert_eq!(order[name], value, "{name}: {order}");
    }
    assert!(order["payment_id"].as_str().unwrap().starts_with('P'));
    assert_eq!(order["product"]["product_id"], json!(product));
    assert_eq!((&order["product"]["title"], &order["product"]["price"]), (&json!("a thing"), &json!("1.00")));
    let events: Vec<_> = order["timeline"].as_array().unwrap().iter().map(|entry| entry["event"].clone()).collect();
    assert!(events.contains(&json!("created")) && events.contains(&json!("paid")), "{events:?}");
    for entry in order["timeline"].as_array().unwrap() {
        has(entry, &["at", "event", "detail", "log_index"]);
        assert!(entry["log_index"].as_u64().unwrap() <= bought);
    }

    let response =
        api.post(&format!("/v1/orders/{id}/delivery"), "deliver", json!({"result": "accepted"})).await.is(200);
    assert_eq!(response.json()["status"], "delivered");
    index(&response);

    let refund = json!({"amount": "1.00", "reason": "one of three was broken"});
    let response = api.post(&format!("/v1/orders/{id}/refunds"), "refund", refund).await.is(201);
    index(&response);
    let body = response.json();
    assert!(body["refund_id"].as_str().unwrap().starts_with('R'));
    assert_eq!((&body["amount"], &body["status"]), (&json!("1.00"), &json!("refunded")));
    assert_eq!((&body["order"]["status"], &body["order"]["refunded"]), (&json!("partly_refunded"), &json!("1.00")));

    let shown = api.get(&format!("/v1/orders/{id}")).await.is(200).json();
    assert_eq!((&shown["status"], &shown["refunded"]), (&json!("partly_refunded"), &json!("1.00")));
    let account = api.get(&format!("/v1/accounts/{account}")).await.is(200).json();
    assert_eq!((&account["balance"], &account["open_orders"]), (&json!("98.00"), &json!(0)));

    let books = api.get("/v1/trial-balance").await.is(200).json();
    assert_eq!(books["debits"], books["credits"]);
    assert_eq!(books["digest"].as_str().unwrap().len(), 32);
    for line in books["accounts"].as_array().unwrap() {
        has(line, &["name", "debit", "credit"]);
    }
}

#[tokio::test(start_paused = true)]
async fn order_is_reversed_in_full() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    let mut buy = purchase(1, &product);
    buy.as_object_mut().unwrap().remove("account_kind");
    buy["account_id"] = json!(account);
    let id = api.post("/v1/orders", "buy", buy).await.is(201).json()["order_id"].as_str().unwrap().to_owned();
    let reversal = json!({"reason": "the bus was cancelled"});
    let sp = api.node.order(id.parse().unwrap()).sp;
    mpss_core::staff::built_in::add_sp_user(&api.node.context, sp).await.unwrap();
    let response = api.post_as("dev-sp", &format!("/v1/orders/{id}/reversal"), "reverse", reversal).await.is(200);
    assert_eq!(response.json()["status"], "reversed");
    assert_eq!(api.get(&format!("/v1/accounts/{account}")).await.json()["balance"], "10.00");
    let statement = api.get(&format!("/v1/accounts/{account}/statement")).await.is(200).json();
    let kinds: Vec<_> = statement["entries"].as_array().unwrap().iter().map(|entry| entry["kind"].clone()).collect();
    assert_eq!(kinds, ["top_up", "purchase", "reversal"]);
    assert_eq!(statement["entries"][1]["reference"], json!(id));
}

#[tokio::test(start_paused = true)]
async fn waiting_read_returns_when_order_is_final() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    let buy = api.post("/v1/orders", "buy", purchase(1, &product)).await.is(201);
    let id = buy.json()["order_id"].as_str().unwrap().to_owned();
    let path = format!("/v1/orders/{id}");
    let now = api.get(&path).await.is(200);
    assert_eq!((now.json()["status"].clone(), now.header("preference-applied")), (json!("delivering"), None));
    assert!(now.json()["resolves_by"].is_string(), "an open order shows when it resolves");
    let waiting = api.execute(TestRequest::get(path.clone()).header("prefer", "wait=30"));
    let deliver = async {
        // The read is polled first, so it is waiting before the order becomes final.
        api.post(&format!("{path}/delivery"), "deliver", json!({"result": "accepted"})).await.is(200)
    };
    let (waited, _) = tokio::join!(biased; waiting, deliver);
    let waited = waited.is(200);
    assert_eq!(waited.json()["status"], "delivered");
    assert_eq!(waited.header("preference-applied"), Some("wait=30"));
    let started_at = tokio::time::Instant::now();
    api.execute(TestRequest::get(path).header("prefer", "wait=30")).await.is(200);
    assert!(started_at.elapsed() < Duration::from_secs(10), "a final order is not waited for");
}

#[tokio::test(start_paused = true)]
async fn transfer_moves_money_between_subscribers() {
    let api = TestApi::open().await;
    let payer = api.account(1, 10).await;
    let payee = api.account(2, 0).await;
    let send = json!({
        "payer_msisdn": local(1).to_string(), "payee_msisdn": local(2).to_string(), "amount": "4.00",
        "payment_password": TEST_PASSWORD,
    });
    let response = api.post("/v1/transfers", "send", send).await.is(201);
    index(&response);
    let transfer = response.json();
    assert_eq!((&transfer["status"], &transfer["payee_home"]), (&json!("completed"), &json!("44")));
    let id = transfer["transfer_id"].as_str().unwrap();
    let shown = api.get(&format!("/v1/transfers/{id}")).await.is(200).json();
    assert_eq!((&shown["amount"], &shown["status"]), (&json!("4.00"), &json!("completed")));
    for (account, balance, amount) in [(payer, "6.00", "-4.00"), (payee, "4.00", "4.00")] {
        assert_eq!(api.get(&format!("/v1/accounts/{account}")).await.json()["balance"], balance);
        let statement = api.get(&format!("/v1/accounts/{account}/statement")).await.is(200).json();
        let last = statement["entries"].as_array().unwrap().last().unwrap().clone();
        assert_eq!(
            (&last["kind"], &last["amount"], &last["reference"]),
            (&json!("transfer"), &json!(amount), &json!(id))
        );
    }
    // A payee of another province: debited here, and credited there by the driver.
    let cross_province = json!({
        "payer_msisdn": local(1).to_string(), "payee_msisdn": visitor(1).to_string(), "amount": "1.00",
        "payment_password": TEST_PASSWORD,
    });
    let response = api.post("/v1/transfers", "abroad", cross_province).await.is(201).json();
    assert_eq!(response["payee_home"], "51");
}

#[tokio::test(start_paused = true)]
async fn unanswered_transfer_is_resolved_by_two_finance_users_after_a_week() {
    for (is_credited, balance) in [(false, "10.00"), (true, "6.00")] {
        let api = TestApi::open().await;
        let payer = api.account(1, 10).await;
        let send = json!({
            "payer_msisdn": local(1).to_string(), "payee_msisdn": visitor(1).to_string(), "amount": "4.00",
            "payment_password": TEST_PASSWORD,
        });
        let transfer = api.post("/v1/transfers", "send", send).await.is(201);
        let path = format!("{}/resolution", transfer.header("location").unwrap());
        let resolve = |key| api.post_as("dev-finance", &path, key, json!({"credited": is_credited}));
        resolve("early").await.problem(422, "transfer_not_overdue");
        api.node.advance_time(7 * 86_400_000).await;
        let decision = format!("{}/decision", resolve("due").await.is(202).header("location").unwrap());
        api.post_as("dev-finance-2", &decision, "yes", json!({"approved": true})).await.is(200);
        resolve("due").await.is(200);
        assert_eq!(api.get(&format!("/v1/accounts/{payer}")).await.json()["balance"], balance);
        let is_compared = api.node.context.replica.read(|state| state.pair_days().all(|(.., sums)| !sums.by_sums));
        assert!(is_compared, "a wrong resolution would never be repaired");
    }
}

#[tokio::test(start_paused = true)]
async fn position_is_corrected_by_two_finance_users() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let day = api.node.context.replica.read(mpss_domain::State::open_day);
    api.node.advance_time(86_400_000).await;
    let path = format!("/v1/positions/{day}");
    let mistyped = json!({"province": "65", "due_to_fen": 700});
    api.post_as("dev-finance", &format!("{path}/corrections"), "typo", mistyped).await.problem(400, "invalid_choice");
    let correction = json!({"province": "51", "due_to_fen": 700, "due_from_fen": 200});
    let pending = api.post_as("dev-finance", &format!("{path}/corrections"), "correct", correction).await.is(202);
    let decision = format!("{}/decision", pending.header("location").unwrap());
    api.post_as("dev-finance-2", &decision, "yes", json!({"approved": true})).await.is(200);
    let pair = api.get(&path).await.json()["pairs"][0].clone();
    assert_eq!([&pair["one_owes_fen"], &pair["other_owes_fen"]], [700, 200]);
}

#[tokio::test(start_paused = true)]
async fn statement_is_paged_backwards_without_gap_and_filtered_by_time() {
    let api = TestApi::open().await;
    let account = api.account(1, 0).await;
    for n in 1..=7 {
        let top_up = json!({"method": "cash", "amount": format!("{n}.00")});
        api.post(&format!("/v1/accounts/{account}/top-ups"), &format!("t{n}"), top_up).await.is(201);
    }
    let path = format!("/v1/accounts/{account}/statement");
    let mut amounts = Vec::new();
    let mut cursor = String::new();
    let mut pages = 0;
    loop {
        let page = api.get(&format!("{path}?limit=3{cursor}")).await.is(200).json();
        let entries = page["entries"].as_array().unwrap().clone();
        let here: Vec<String> = entries.iter().map(|entry| entry["amount"].as_str().unwrap().to_owned()).collect();
        amounts.splice(0..0, here);
        pages += 1;
        match page["next_cursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => break,
        }
    }
    assert_eq!(amounts, ["1.00", "2.00", "3.00", "4.00", "5.00", "6.00", "7.00"]);
    assert!((3..=4).contains(&pages), "{pages}");
    let all = api.get(&path).await.is(200).json();
    let third = all["entries"][2]["at"].as_str().unwrap().to_owned();
    let from = api.get(&format!("{path}?from={third}")).await.is(200).json();
    let until = api.get(&format!("{path}?to={third}")).await.is(200).json();
    let count = |page: &Value| page["entries"].as_array().unwrap().len();
    assert_eq!(count(&from) + count(&until), 7);
    assert!(count(&until) <= 2, "{until}");
    api.get(&format!("{path}?from=2099-01-01T00:00:00Z")).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn policies_are_read_and_replaced() {
    let api = TestApi::open().await;
    let mut policy = api.get("/v1/policy").await.is(200).json();
    assert_eq!(policy["limits"]["virtual"]["basic"]["per_payment"], "1000.00");
    policy["version"] = json!(policy["version"].as_u64().unwrap() + 1);
    policy["limits"]["virtual"]["basic"]["per_payment"] = json!("900.00");
    let response = api.execute(TestRequest::change("PUT", "/v1/policy", "policy", &policy)).await.is(200);
    index(&response);
    assert_eq!(api.get("/v1/policy").await.is(200).json(), policy);
    let again = api.execute(TestRequest::change("PUT", "/v1/policy", "again", &policy)).await;
    again.problem(422, "policy_not_newer");

    let msisdn = local(1);
    let found = api.get(&format!("/v1/number-plan/{msisdn}")).await.is(200).json();
    let expected =
        json!({"msisdn": msisdn.to_string(), "home_province": "44", "operator": "china-telecom", "epoch": 1});
    assert_eq!(found, expected);
    api.get("/v1/number-plan/19999999999").await.problem(404, "unknown_number");
    let event = mpss_domain::command::LineEvent::Ported(mpss_domain::Operator::ChinaMobile);
    api.node
        .propose(mpss_domain::Command::RecordLineEvent(mpss_domain::command::RecordLineEvent {
            msisdn,
            sequence: 1,
            event,
        }))
        .await;
    let found = api.get(&format!("/v1/number-plan/{msisdn}")).await.is(200).json();
    assert_eq!((&found["operator"], &found["home_province"]), (&json!("china-mobile"), &json!("44")));
    api.get(&format!("/v1/subscribers/{msisdn}")).await.problem(422, "foreign_operator");

    let csv = "first_prefix,last_prefix,province,operator\n1890000,1890000,44,china-telecom\n1999999,1999999,51,china-telecom\n";
    let install = |epoch: u64, key: &str, csv: &str| {
        TestRequest::change("PUT", format!("/v1/number-plan?epoch={epoch}"), key, &Value::Null)
            .header("content-type", "text/csv; charset=utf-8")
            .body(csv)
    };
    let response = api.execute(install(2, "plan", csv)).await.is(200);
    assert_eq!((index(&response) > 0, &response.json()["ranges"]), (true, &json!(2)));
    let found = api.get("/v1/number-plan/19999999999").await.is(200).json();
    assert_eq!((&found["home_province"], &found["epoch"]), (&json!("51"), &json!(2)));
    api.execute(install(2, "old", csv)).await.problem(422, "plan_not_newer");
    let broken = format!("{csv}1999999,1999999,44,china-telecom\n");
    let refused = api.execute(install(3, "broken", &broken)).await;
    assert_eq!(refused.problem(400, "invalid_number_plan").as_deref(), Some("line 4"));
}

#[tokio::test(start_paused = true)]
async fn node_reports_its_status() {
    let api = TestApi::open().await;
    assert_eq!(api.get("/healthz").await.is(200).json(), json!({"status": "ok", "role": "leader"}));
    assert_eq!(api.get("/readyz").await.is(200).json(), json!({"status": "ready", "role": "leader"}));
    let metrics = api.get("/metrics").await.is(200);
    assert_eq!(
        (metrics.header("content-type").unwrap().starts_with("text/plain"), &*metrics.bytes),
        (true, &b"# metrics\n"[..])
    );
    let cluster = api.get("/v1/cluster").await.is(200).json();
    assert_eq!(
        (&cluster["province"], &cluster["leader"], &cluster["reported_by"]),
        (&json!("44"), &json!(1), &json!(1))
    );
    let replica = &cluster["replicas"][0];
    assert_eq!(
        (&replica["role"], &replica["health"], &replica["votes"]),
        (&json!("leader"), &json!("up_to_date"), &json!(true))
    );
    has(&cluster["log"], &["first", "last", "committed", "applied", "snapshot"]);
    let page = api.get("/").await.is(200);
    let text = String::from_utf8(page.bytes.to_vec()).unwrap();
    assert!(page.header("content-type").unwrap().starts_with("text/html"));
    assert!(page.header("content-security-policy").unwrap().contains("default-src 'none'"));
    assert!(text.contains("广东") && text.contains("Guangdong") && text.contains("借贷平衡"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn cluster_view_of_one_node_has_its_checks() {
    let api = TestApi::open().await;
    assert!(api.get("/v1/cluster").await.is(200).json()["checks"].is_null());
    let view = api.get("/v1/cluster?node=1").await.is(200).json();
    assert_eq!((&view["checks"]["not_ready"], &view["checks"]["balanced"]), (&Value::Null, &json!(true)));
    has(&view["checks"], &["log_index", "digest"]);
    api.get("/v1/cluster?node=9").await.problem(400, "invalid_choice");
}

#[tokio::test(start_paused = true)]
async fn status_page_links_to_replicas_only_in_development() {
    let node = TestNode::start().await;
    for (mode, has_link) in [(mpss_config::AuthMode::Development, true), (mpss_config::AuthMode::Production, false)] {
        let mut context = node.context.clone();
        Arc::make_mut(&mut context.settings).auth.mode = mode;
        let (home, options) =
            (Home::new(context.clone()), HttpOptions::new(&context.settings.http, Arc::new(String::new)));
        let client = api(context.clone(), home.clone(), Serving::new(context, home), options)
            .as_caller(Caller::new(CallerIdentity::Replica(1), AuthMethod::Certificate), None);
        let page = client.download(mpss_client::Request::new("GET", "/")).await.unwrap();
        let text = String::from_utf8(page.into_body().collect().await.unwrap().to_bytes().to_vec()).unwrap();
        assert!(text.contains("127.0.0.1:1") && text.contains("<a href=\"http:") == has_link, "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn membership_is_changed_by_naming_the_target_members() {
    let api = TestApi::open().await;
    let members = "/v1/cluster/members";
    // The group of one already has exactly this voter.
    let response = api.post(members, "same", json!({"change": "change_voters", "voters": [1]})).await.is(200).json();
    assert_eq!(response["replicas"][0]["node"], 1);
    let stranger = api.post(members, "stranger", json!({"change": "change_voters", "voters": [1, 9]})).await;
    stranger.problem(422, "cluster_change_refused");
    let outdated = json!({"change": "change_voters", "voters": [1, 9], "previous_voters": [2]});
    assert!(api.post(members, "outdated", outdated).await.is(422).json().to_string().contains("have changed"));
    let voter = api.post(members, "voter", json!({"change": "remove_learner", "node": 1})).await;
    voter.problem(422, "cluster_change_refused");
    api.post(members, "nobody", json!({"change": "remove_learner", "node": 9})).await.is(200);
    for _ in 0..2 {
        let refused = api.post(members, "drain", json!({"change": "drain", "node": 1})).await;
        refused.problem(422, "cluster_change_refused");
        assert!(refused.json().to_string().contains("add voters first"));
    }
    for is_replay in [false, true] {
        let response = api.post(members, "undrain", json!({"change": "undrain", "node": 1})).await.is(200);
        assert_eq!(response.header("idempotent-replayed").is_some(), is_replay);
    }
    for (body, code, field) in [
        (json!({"change": "remove_learner"}), "missing_field", "node"),
        (json!({"change": "add_learner", "node": 2}), "missing_field", "http_url"),
        (
            json!({"change": "add_learner", "node": 0, "raft_address": "h:1", "http_url": "http://h"}),
            "out_of_range",
            "node",
        ),
        (
            json!({"change": "add_learner", "node": 2, "raft_address": "h", "http_url": "http://h"}),
            "invalid_url",
            "raft_address",
        ),
        (
            json!({"change": "add_learner", "node": 2, "raft_address": "h:1", "http_url": "h"}),
            "invalid_url",
            "http_url",
        ),
        (json!({"change": "change_voters", "voters": []}), "out_of_range", "voters"),
        (json!({"change": "change_voters", "voters": [1, 1]}), "out_of_range", "voters"),
        (json!({"change": "change_voters", "voters": [1], "node": 1}), "conflicting_fields", "node"),
        (json!({"change": "drain", "node": 1, "previous_voters": [1]}), "conflicting_fields", "previous_voters"),
        (json!({"change": "transfer_leadership"}), "missing_field", "node"),
        (json!({"change": "destroy"}), "invalid_choice", "change"),
    ] {
        let response = api.post(members, "wrong", body.clone()).await;
        assert_eq!(response.problem(400, code).as_deref(), Some(field), "{body}");
    }
}
