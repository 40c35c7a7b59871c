//! Purchases and new accounts that the subscriber confirms by SMS, through the public API.

use mpss_domain::{Effect, EffectId, SmsContent, State};

use super::*;

/// Returns the code in the newest confirmation SMS.
fn code_in(state: &State) -> Option<String> {
    let requested = state.effects_from(EffectId(0)).filter_map(|row| match &row.effect {
        Effect::Sms {
            content:
                SmsContent::ConfirmPurchase { code, .. }
                | SmsContent::ConfirmOpening { code, .. }
                | SmsContent::ConfirmWithdrawal { code, .. }
                | SmsContent::ConfirmStepUp { code, .. }
                | SmsContent::ConfirmTransfer { code, .. },
            ..
        } => Some(format!("{code:06}")),
        _ => None,
    });
    requested.last()
}

fn without_password(last: u64, product: &str) -> Value {
    let mut body = purchase(last, product);
    body.as_object_mut().unwrap().remove("payment_password");
    body["confirm_by_sms"] = json!(true);
    body
}

pub(in crate::api) fn confirmation(order: &str, code: &str, decision: &str) -> Value {
    json!({"msisdn": local(1).to_string(), "order_id": order, "code": code, "decision": decision})
}

impl TestApi {
    async fn place_unconfirmed(&self, key: &str, last: u64, product: &str) -> String {
        let order = self.post("/v1/orders", key, without_password(last, product)).await.is(201).json();
        assert_eq!(order["status"], "awaiting_confirmation", "{order}");
        order["order_id"].as_str().unwrap().to_owned()
    }

    async fn status(&self, order: &str) -> Value {
        self.get(&format!("/v1/orders/{order}")).await.is(200).json()["status"].clone()
    }

    pub(in crate::api) fn code_sent(&self) -> String {
        self.node.context.replica.read(code_in).unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn confirmation_code_pays_once() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    let order = api.place_unconfirmed("request-1", 1, &product).await;
    let requested = api.post("/v1/orders", "request-1", without_password(1, &product)).await.is(201);
    assert_eq!(requested.json()["order_id"], json!(order), "the same request, the same order");
    let code = api.code_sent();
    let reported = api.post("/v1/confirmations", "yes", confirmation(&order, &code, "agree")).await.is(201);
    let body = reported.json();
    assert_eq!(
        (&body["order_id"], &body["amount"], &body["decision"]),
        (&json!(order), &json!("1.00"), &json!("agree"))
    );
    assert_eq!(api.status(&order).await, "delivering");
    let again = api.post("/v1/confirmations", "yes", confirmation(&order, &code, "agree")).await.is(201);
    assert_eq!(again.bytes, reported.bytes, "the response is replayed");
    api.post("/v1/confirmations", "more", confirmation(&order, &code, "agree"))
        .await
        .problem(422, "nothing_to_confirm");
    api.post("/v1/confirmations", "yes", confirmation(&order, "999999", "agree"))
        .await
        .problem(422, "duplicate_request");
    assert_eq!(api.get(&format!("/v1/accounts/{account}")).await.is(200).json()["balance"], "9.00");
}

#[tokio::test(start_paused = true)]
async fn channel_whose_orders_are_confirmed_exceeds_its_daily_changes() {
    let node = TestNode::start_with(|settings| settings.http.partner_changes_max = 3).await;
    let api = TestApi::with_node(node, |_| {});
    api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    let token = mpss_core::staff::built_in::CHANNEL.token;
    for turn in 0..4 {
        let order = api.post_as(token, "/v1/orders", &format!("o{turn}"), without_password(1, &product)).await.is(201);
        let agreement = confirmation(&order.text("order_id"), &api.code_sent(), "agree");
        api.post_as(token, "/v1/confirmations", &format!("c{turn}"), agreement).await.is(201);
    }
}

#[tokio::test(start_paused = true)]
async fn refusal_and_wrong_codes_move_no_money() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    let refused = api.place_unconfirmed("refused", 1, &product).await;
    let code = api.code_sent();
    api.post("/v1/confirmations", "no", confirmation(&refused, &code, "refuse")).await.is(201);
    assert_eq!(api.status(&refused).await, "declined");
    let guessed = api.place_unconfirmed("guessed", 1, &product).await;
    let right: u32 = api.code_sent().parse().unwrap();
    for wrong in 1..=3 {
        let wrong_code = format!("{:06}", (right + wrong) % 1_000_000);
        let key = format!("guess-{wrong}");
        api.post("/v1/confirmations", &key, confirmation(&guessed, &wrong_code, "agree"))
            .await
            .problem(422, "wrong_code");
    }
    assert_eq!(api.status(&guessed).await, "declined");
    api.post("/v1/confirmations", "late", confirmation(&guessed, &format!("{right:06}"), "agree"))
        .await
        .problem(422, "nothing_to_confirm");
    assert_eq!(api.get(&format!("/v1/accounts/{account}")).await.is(200).json()["balance"], "10.00");
}

#[tokio::test(start_paused = true)]
async fn invalid_confirmation_names_the_field() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    for (field, value, expected_field, code) in [
        ("payment_password", json!(TEST_PASSWORD), "confirm_by_sms", "conflicting_fields"),
        ("bill_number", json!("E-1"), "bill_amount", "missing_field"),
        ("confirm_by_sms", json!("yes"), "confirm_by_sms", "wrong_type"),
        ("confirm_by_sms", json!(false), "payment_password", "missing_field"),
    ] {
        let mut body = without_password(1, &product);
        body[field] = value;
        let response = api.post("/v1/orders", "bad", body).await;
        assert_eq!(response.problem(400, code).as_deref(), Some(expected_field));
    }
    for (field, value, code) in [
        ("code", json!("12345"), "invalid_value"),
        ("code", json!("12345x"), "invalid_value"),
        ("decision", json!("perhaps"), "invalid_choice"),
        ("order_id", json!("1"), "invalid_id"),
        ("msisdn", json!("1"), "invalid_msisdn"),
    ] {
        let mut body = confirmation("O20260101120000000-44-00001", "123456", "agree");
        body[field] = value;
        let response = api.post("/v1/confirmations", "bad", body).await;
        assert_eq!(response.status.as_u16(), 400, "{}", String::from_utf8_lossy(&response.bytes));
        assert_eq!((response.json()["code"].as_str(), response.json()["field"].as_str()), (Some(code), Some(field)));
    }
}

#[tokio::test(start_paused = true)]
async fn code_without_its_order_is_accepted_only_from_a_channel() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    api.place_unconfirmed("order", 1, &api.product(Scope::Local).await).await;
    let body = json!({"msisdn": local(1).to_string(), "code": api.code_sent(), "decision": "agree"});
    api.post("/v1/confirmations", "a", body.clone()).await.problem(400, "missing_field");
    api.post_as("dev-channel", "/v1/confirmations", "b", body).await.is(201);
}

#[tokio::test(start_paused = true)]
async fn anonymous_requests_reveal_neither_account_nor_balance() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    api.account(2, 0).await;
    let product = api.product(Scope::Local).await;
    for last in 1..=3 {
        api.place_unconfirmed(&format!("order-{last}"), last, &product).await;
        let mut guess = json!({"msisdn": local(last).to_string(), "payment_password": "123456"});
        api.post("/v1/sessions", "session", guess.clone()).await.problem(422, "wrong_password");
        guess["code"] = json!("000000");
        api.post("/v1/bindings/confirm", "binding", guess).await.problem(400, "weak_password");
    }
}

#[tokio::test(start_paused = true)]
async fn agent_sets_a_first_password_only_with_the_code_sent_to_the_number() {
    let api = TestApi::open().await;
    let mut body = json!({"msisdn": local(1).to_string(), "kind": "virtual", "payment_password": TEST_PASSWORD});
    api.post_as("dev-agent", "/v1/accounts", "first", body.clone()).await.problem(422, "sms_code_needed");
    let code = api.code_sent();
    // A retry does not replace the code.
    api.post_as("dev-agent", "/v1/accounts", "first", body.clone()).await.problem(422, "sms_code_needed");
    body["sms_code"] = json!(if code == "000000" { "000001" } else { "000000" });
    api.post_as("dev-agent", "/v1/accounts", "guess", body.clone()).await.problem(422, "wrong_code");
    assert!(api.node.context.replica.read(|state| state.subscriber(local(1)).is_none()));
    body["sms_code"] = json!(code);
    api.post_as("dev-agent", "/v1/accounts", "second", body).await.is(201);
}

#[tokio::test(start_paused = true)]
async fn unconfirmed_order_does_not_describe_the_account_that_it_names() {
    let api = TestApi::open().await;
    let mut body = without_password(2, &api.product(Scope::Local).await);
    body.as_object_mut().unwrap().remove("account_kind");
    body["account_id"] = json!(api.account(1, 10).await);
    assert!(api.post("/v1/orders", "order", body).await.is(201).json()["account_kind"].is_null());
}
