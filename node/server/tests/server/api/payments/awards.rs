//! Awards over HTTP: prize pools, single awards, award files, approval and pending prizes.

use mpss_domain::{Command, Outcome, ProductId, Scope, command};
use mpss_test_province::visitor;

use super::*;

/// Returns a province, its SP's id and a lottery product.
async fn lottery_setup() -> (TestApi, String, String) {
    let api = TestApi::open().await;
    let product = api.product(Scope::Local).await;
    let id: ProductId = product.parse().unwrap();
    let sp = api.node.context.replica.read(|state| state.product(id).unwrap().terms().sp);
    (api, sp.to_string(), product)
}

impl TestApi {
    /// Places a bet and has it delivered.
    async fn bet(&self, last: u64, product: &str, key: &str) -> String {
        let order = self.post("/v1/orders", key, purchase(last, product)).await.is(201).json();
        let order = order["order_id"].as_str().unwrap().to_owned();
        let command =
            Command::RecordDeliveries(command::RecordDeliveries { responses: vec![(order.parse().unwrap(), true)] });
        assert_eq!(self.node.propose(command).await.outcome, Outcome::Done);
        order
    }

    async fn fund(&self, sp: &str, amount: &str) -> TestResponse {
        let body = json!({"amount": amount, "direction": "in"});
        self.post(&format!("/v1/sps/{sp}/prize-pool"), &format!("fund-{amount}"), body).await
    }
}

fn award(sp: &str, order: &str, reference: &str, prize: &str) -> Value {
    json!({
        "sp_id": sp, "reference": reference, "order_id": order, "msisdn": local(1).to_string(), "prize": prize,
        "account_kind": "virtual",
    })
}

#[tokio::test(start_paused = true)]
async fn awarded_bet_cannot_be_reversed() {
    let (api, sp, product) = lottery_setup().await;
    let account = api.account(1, 10).await;
    let order = api.bet(1, &product, "bet").await;
    api.post("/v1/awards", "early", award(&sp, &order, "L-1", "5.00")).await.problem(422, "pool_too_small");
    assert_eq!(api.fund(&sp, "100.00").await.is(200).json()["balance"], "100.00");

    let created = || TestRequest::post("/v1/awards", "award", &award(&sp, &order, "L-1", "5.00"));
    let first = api.execute(created()).await.is(201);
    let body = first.json();
    assert_eq!((&body["status"], &body["tax"], &body["home"]), (&json!("accepted"), &json!("0.00"), &json!("44")));
    let again = api.execute(created()).await.is(201);
    assert_eq!(again.header("idempotent-replayed"), Some("true"));
    assert_eq!(again.bytes, first.bytes);
    // The same award reference under another idempotency key is the same award.
    let same = api.post("/v1/awards", "award-2", award(&sp, &order, "L-1", "5.00")).await.is(201).json();
    assert_eq!(same["award_id"], body["award_id"]);
    api.post("/v1/awards", "other", award(&sp, &order, "L-2", "5.00")).await.problem(422, "already_awarded");
    api.post("/v1/awards", "more", award(&sp, &order, "L-1", "6.00")).await.problem(422, "award_mismatch");

    let shown = api.get(first.header("location").unwrap()).await.is(200).json();
    assert_eq!((&shown["award_id"], &shown["reference"]), (&body["award_id"], &json!("L-1")));
    let statement = api.get(&format!("/v1/accounts/{account}/statement")).await.is(200).json();
    let newest = statement["entries"].as_array().unwrap().last().unwrap();
    assert_eq!(
        (&newest["kind"], &newest["amount"], &newest["balance"], &newest["reference"]),
        (&json!("award"), &json!("5.00"), &json!("14.00"), &body["award_id"])
    );
    let reversal = format!("/v1/orders/{order}/reversal");
    api.post(&reversal, "reverse", json!({"reason": "no"})).await.problem(422, "order_awarded");
    let pool = api.get(&format!("/v1/sps/{sp}/prize-pool")).await.is(200).json();
    assert_eq!(pool["balance"], "95.00");
    let out = json!({"amount": "95.01", "direction": "out"});
    api.post(&format!("/v1/sps/{sp}/prize-pool"), "out", out).await.problem(422, "pool_too_small");
    api.get("/v1/awards/W20260101120000000-44-00001").await.problem(404, "award_not_found");
}

#[tokio::test(start_paused = true)]
async fn large_prize_is_taxed_and_needs_approval() {
    let (api, sp, product) = lottery_setup().await;
    api.account(1, 10).await;
    let order = api.bet(1, &product, "bet").await;
    api.fund(&sp, "100.00").await.is(200);
    let rules = json!({
        "version": 1, "tax_free_up_to": "10.00", "tax_ppm": 200_000, "approval_from": "20.00",
        "fallback": ["communication", "virtual"],
    });
    let set = |key: &str, rules: &Value| api.execute(TestRequest::change("PUT", "/v1/award-policy", key, rules));
    set("rules", &rules).await.is(200);
    assert_eq!(api.get("/v1/award-policy").await.is(200).json(), rules);
    for (field, wrong) in [
        ("tax_ppm", json!(500_001)),
        ("fallback", json!(["bank", "bank"])),
        ("approval_from", json!("0.00")),
        ("version", json!(0)),
        ("version", json!(1_u64 << 63)),
    ] {
        let mut rules = rules.clone();
        rules[field] = wrong;
        let response = set("wrong", &rules).await;
        assert_eq!(response.json()["field"], field, "{}", response.json());
        assert_eq!(response.status.as_u16(), 400);
    }

    let requested = api.post("/v1/awards", "award", award(&sp, &order, "L-1", "30.01")).await.is(201).json();
    assert_eq!((&requested["status"], &requested["tax"]), (&json!("awaiting_approval"), &json!("6.00")));
    let path = format!("/v1/approvals/{}/decision", requested["approval_id"].as_str().unwrap());
    let decide = |key: &'static str, token: &'static str| api.post_as(token, &path, key, json!({"approved": true}));
    decide("same", "dev-finance").await.problem(422, "decided_by_maker");
    decide("boss", "dev-finance-2").await.is(200);
    decide("late", "dev-finance-2").await.problem(422, "approval_decided");
    // The first response is replayed, although the prize has been paid since.
    let again = api.post("/v1/awards", "award", award(&sp, &order, "L-1", "30.01")).await.is(201).json();
    assert_eq!(again, requested);
    let shown = api.get(&format!("/v1/awards/{}", requested["award_id"].as_str().unwrap())).await.is(200).json();
    assert_eq!(shown["status"], "accepted");
}

#[tokio::test(start_paused = true)]
async fn pending_award_hides_winner_balance_from_sp_user() {
    let (api, sp, product) = lottery_setup().await;
    api.account(1, 10).await;
    let order = api.bet(1, &product, "bet").await;
    api.fund(&sp, "100.00").await.is(200);
    let rules = json!({
        "version": 1, "tax_free_up_to": "100.00", "tax_ppm": 200_000, "approval_from": "20.00",
        "fallback": ["communication", "virtual"],
    });
    api.execute(TestRequest::change("PUT", "/v1/award-policy", "rules", &rules)).await.is(200);
    mpss_core::staff::built_in::add_sp_user(&api.node.context, sp.parse().unwrap()).await.unwrap();
    api.post_as("dev-sp", "/v1/awards", "award", award(&sp, &order, "L-1", "30.00")).await.is(201);

    let for_checker = api.execute(TestRequest::get("/v1/approvals").token("dev-finance")).await.is(200).json();
    assert!(for_checker[0]["sms"].to_string().contains("39.00"), "{for_checker}");
    let for_sp = api.execute(TestRequest::get("/v1/approvals").token("dev-sp")).await.is(200).json();
    assert_eq!(for_sp[0]["changes"], for_checker[0]["changes"]);
    assert_eq!((&for_sp[0]["sms"], &for_sp[0]["postings"]), (&json!([]), &json!([])));
}

#[tokio::test(start_paused = true)]
async fn award_file_is_imported_by_line_and_is_idempotent() {
    let (api, sp, product) = lottery_setup().await;
    api.account(1, 10).await;
    let (first, second) = (api.bet(1, &product, "one").await, api.bet(1, &product, "two").await);
    api.fund(&sp, "20.00").await.is(200);
    let winner = local(1);
    let file = format!(
        "reference,order_id,msisdn,prize,account_kind\n\
         L-1,{first},{winner},3.00,virtual\n\
         L-2,{first},{winner},3.00,virtual\n\
         L-3,{second},{winner},1.00,gold\n\
         \"L-4\", {second} ,{winner},18.00,virtual\n\
         L-5,{second},'{winner},¥4.00,virtual\n"
    );
    let send = |key: &str| {
        let path = format!("/v1/sps/{sp}/award-files");
        api.execute(TestRequest::post(path, key, &json!({})).header("content-type", "text/csv").body(file.clone()))
    };
    let response = send("file").await.is(200).json();
    let lines: Vec<_> = response["lines"].as_array().unwrap().iter().collect();
    let codes: Vec<_> = lines.iter().map(|line| line["refused"].as_str().unwrap_or("accepted")).collect();
    // Lines share log entries and keep their order.
    assert_eq!(codes, ["accepted", "already_awarded", "invalid_choice", "pool_too_small", "accepted"], "{response}");
    assert_eq!((&response["accepted"], &response["refused"]), (&json!(2), &json!(3)));
    assert_eq!((&lines[2]["line"], &lines[2]["detail"]), (&json!(4), &json!("account_kind")));
    assert_eq!((&lines[3]["retryable"], &lines[1]["retryable"]), (&json!(true), &Value::Null));
    let pool = || async { api.get(&format!("/v1/sps/{sp}/prize-pool")).await.json()["balance"].clone() };
    assert_eq!(pool().await, "13.00");
    // Sending it again changes nothing.
    let again = send("file-again").await.is(200).json();
    assert_eq!((&again["lines"][0], &again["lines"][4]), (lines[0], lines[4]));
    assert_eq!(pool().await, "13.00");

    let path = format!("/v1/sps/{sp}/award-files");
    let raw = |path: &str, body: &str| {
        let request = TestRequest::post(path, "raw", &json!({})).header("content-type", "text/csv");
        api.execute(request.body(body.to_owned()))
    };
    let short = raw(&path, "reference,msisdn\nL-9,1\n").await;
    assert_eq!(short.problem(400, "missing_field").as_deref(), Some("order_id"));
    raw(&path, "").await.problem(400, "invalid_text");
    let header = "reference,order_id,msisdn,prize,account_kind";
    let taxed = raw(&path, &format!("{header},tax\nL-9,O,1,1.00,virtual,0\n")).await;
    assert_eq!(taxed.problem(400, "unknown_field").as_deref(), Some("tax"));
    // Trailing lines from a spreadsheet are refused individually or ignored.
    let lines = raw(&path, &format!("{header},,\r\nL-9,O,1,1.00,virtual,,\r\n,,,,,,\r\n合计\r\n")).await.is(200).json();
    let response: Vec<_> =
        lines["lines"].as_array().unwrap().iter().map(|line| (&line["line"], &line["refused"])).collect();
    assert_eq!(response, [(&json!(2), &json!("invalid_id")), (&json!(4), &json!("invalid_text"))], "{lines}");
    let json = TestRequest::post(path.clone(), "json", &json!({}));
    api.execute(json).await.problem(415, "unsupported_media_type");
    let peers = "/v1/sps/S20260101120000000-44-00001/award-files";
    raw(peers, "reference\n").await.problem(404, "sp_not_found");
}

#[tokio::test(start_paused = true)]
async fn prize_waits_if_winner_has_no_account() {
    let (api, _, _) = lottery_setup().await;
    let winner = local(7);
    let credit = Command::CreditAward(command::CreditAward {
        award: "W20260101120000000-51-00001".parse().unwrap(),
        order: "O20260101120000000-51-00001".parse().unwrap(),
        msisdn: winner,
        amount: Money::yuan(5),
        requested_kind: mpss_domain::AccountKind::Bank,
        epoch: 1,
    });
    api.node.propose(credit).await;
    let path = format!("/v1/subscribers/{winner}/prizes");
    let shown = api.get(&path).await.is(200).json();
    assert_eq!(shown["prizes"].as_array().unwrap().len(), 1, "{shown}");
    assert_eq!((&shown["prizes"][0]["status"], &shown["prizes"][0]["amount"]), (&json!("waiting"), &json!("5.00")));
    // A query at another province is forwarded to the home province.
    api.peers.replies(Reply::Responds(200, vec![("content-type", "application/json")], "{}".into()));
    api.get(&format!("/v1/subscribers/{}/prizes", visitor(1))).await.is(200);
    assert_eq!(api.peers.calls().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn evicted_award_is_read_and_not_paid_again() {
    let (api, sp, product) = lottery_setup().await;
    api.account(1, 10).await;
    let order = api.bet(1, &product, "bet").await;
    let other = api.bet(1, &product, "other-bet").await;
    api.fund(&sp, "100.00").await.is(200);
    let first = api.post("/v1/awards", "award", award(&sp, &order, "L-1", "5.00")).await.is(201);
    api.node.evict_all().await;
    assert_eq!(api.get(first.header("location").unwrap()).await.is(200).json()["status"], "accepted");
    api.post("/v1/awards", "other", award(&sp, &other, "L-1", "5.00")).await.problem(422, "award_mismatch");
    api.node.evict_all().await;
    api.post("/v1/awards", "second", award(&sp, &order, "L-2", "5.00")).await.problem(422, "already_awarded");
    assert_eq!(api.post("/v1/awards", "award", award(&sp, &order, "L-1", "5.00")).await.is(201).bytes, first.bytes);
}
