//! IVR calls from voice gateways, step by step.

use mpss_domain::{AccountKind, AccountSelector, AccountStatus, Command, Effect, EffectId, SmsContent, State, command};
use mpss_test_province::visitor;

use super::*;

const KEY: [u8; 32] = [0x7c; 32];
const OTHER_KEY: [u8; 32] = [0x7d; 32];
const WRONG: &str = "591837";

/// Starts a province with two voice gateways.
async fn ivr_api() -> TestApi {
    ivr_api_with(|_| {}).await
}

async fn ivr_api_with(change: impl FnOnce(&mut mpss_config::Settings)) -> TestApi {
    let mut node = TestNode::start().await;
    let mut settings = mpss_config::Settings::clone(&node.context.settings);
    settings.ivr.state_key = hex::encode([0x6e; 32]);
    settings.ivr.operator = "10000".into();
    for (name, key) in [("gz_1", KEY), ("gz_2", OTHER_KEY)] {
        settings.ivr_gateways.insert(name.into(), mpss_config::IvrGatewaySettings { key: hex::encode(key) });
    }
    change(&mut settings);
    node.context.settings = Arc::new(settings);
    TestApi::with_node(node, |_| {})
}

/// A gateway's state of a call.
#[derive(Debug, Clone)]
struct GatewayCall {
    call: String,
    from: String,
    started_at: String,
    step: u64,
    state: Option<String>,
}

impl GatewayCall {
    fn body(&self, digits: Option<&str>) -> Value {
        let mut body =
            json!({"caller": self.from, "called": "10001", "started_at": self.started_at, "step": self.step});
        if let Some(state) = &self.state {
            body["state"] = json!(state);
        }
        if let Some(digits) = digits {
            body["digits"] = json!(digits);
        }
        body
    }

    fn path(&self) -> String {
        format!("/v1/ivr/calls/{}/steps", self.call)
    }
}

impl TestApi {
    fn signed_step(&self, path: &str, body: &Value, counterparty: &[u8]) -> TestRequest {
        let now = self.node.context.env.clock.wall_ms();
        TestRequest::post(path, "any", body).signed(counterparty, now)
    }

    fn start_call(&self, call: &str, from: impl std::fmt::Display) -> GatewayCall {
        let started_at = mpss_domain::LogTime(self.node.context.env.clock.wall_ms()).to_string();
        GatewayCall { call: call.into(), from: from.to_string(), started_at, step: 1, state: None }
    }

    async fn steps(&self, caller: &GatewayCall, digits: Option<&str>) -> TestResponse {
        self.execute(self.signed_step(&caller.path(), &caller.body(digits), &KEY)).await
    }

    /// Enters the keys in turn. Returns the prompt ids of the last response, and that response.
    async fn enter_keys(&self, caller: &mut GatewayCall, keys: &[&str]) -> (Vec<String>, Value) {
        let first = (caller.step == 1).then_some(None);
        let mut last = Value::Null;
        for digits in first.into_iter().chain(keys.iter().map(|digits| Some(*digits))) {
            last = self.steps(caller, digits).await.is(200).json();
            caller.step += 1;
            caller.state = last["state"].as_str().map(str::to_owned);
        }
        let ids = last["prompts"].as_array().unwrap().iter().map(|part| part["id"].as_str().unwrap().to_owned());
        (ids.collect(), last)
    }

    fn account_is(&self, last: u64) -> AccountStatus {
        let stored = AccountSelector::Kind(AccountKind::StoredValue);
        self.node.context.replica.read(|state| state.select_account(local(last), stored).unwrap().status)
    }

    fn failures(&self, last: u64) -> u8 {
        self.node.context.replica.read(|state| state.subscriber(local(last)).unwrap().credential.failures)
    }

    /// Returns the state that a step can change. A repeated step adds a log entry but changes none of it.
    fn changeable_state(&self, last: u64) -> (AccountStatus, u8, usize) {
        (self.account_is(last), self.failures(last), self.sms_count(|_| true))
    }

    fn sms_count(&self, wanted: fn(&SmsContent) -> bool) -> usize {
        let count = |state: &State| {
            let rows = state.effects_from(EffectId(0));
            rows.filter(|row| matches!(&row.effect, Effect::Sms { content, .. } if wanted(content))).count()
        };
        self.node.context.replica.read(count)
    }
}

#[tokio::test(start_paused = true)]
async fn caller_is_the_actor_of_a_steps_change() {
    let api = ivr_api().await;
    api.account(1, 50).await;
    let mut call = api.start_call("c-1", local(1));
    let ((prompts, _), proposals) = proposals(api.enter_keys(&mut call, &["1", "2", TEST_PASSWORD])).await;
    assert_eq!(prompts[0], "account_frozen");
    assert_eq!(proposals, ["a subscriber, by calling number: FreezeAccount"]);
}

#[tokio::test(start_paused = true)]
async fn caller_gets_balance_freezes_and_unfreezes_with_sms_notifications() {
    let api = ivr_api().await;
    api.account(1, 50).await;
    let mut call = api.start_call("c-1", local(1));
    let (prompts, response) = api.enter_keys(&mut call, &["1", "1", TEST_PASSWORD]).await;
    assert_eq!(prompts, ["account_virtual", "status_active", "available", "amount", "menu", "menu_operator"]);
    assert_eq!(
        (&response["prompts"][3]["value"], &response["prompts"][3]["text"]),
        (&json!("50.00"), &json!("50.00元。"))
    );
    assert_eq!((&response["language"], &response["next"]), (&json!("zh-CN"), &json!("collect")));
    let (prompts, response) = api.enter_keys(&mut call, &["2"]).await;
    assert_eq!((prompts, &response["collect"]["digits_max"]), (vec!["enter_password".to_owned()], &json!(6)));
    assert_eq!(response["collect"]["secret"], json!(true));
    let (prompts, response) = api.enter_keys(&mut call, &[&format!("{TEST_PASSWORD}#")]).await;
    assert_eq!(prompts[0], "account_frozen", "{response}");
    assert_eq!(api.account_is(1), AccountStatus::Frozen { until: None });
    assert_eq!(api.sms_count(|text| matches!(text, SmsContent::AccountFrozen { .. })), 1, "an SMS is sent too");
    let (prompts, _) = api.enter_keys(&mut call, &["3", TEST_PASSWORD]).await;
    assert_eq!(prompts[0], "account_unfrozen");
    assert_eq!(api.account_is(1), AccountStatus::Active);
    assert_eq!(api.sms_count(|text| matches!(text, SmsContent::AccountUnfrozen { .. })), 1);
    let (prompts, response) = api.enter_keys(&mut call, &["0"]).await;
    assert_eq!((prompts, &response["transfer_to"]), (vec!["put_through".to_owned()], &json!("10000")));
    assert!(response["state"].is_null() && response["work_order_id"].is_string());
    // A caller without an account, in English.
    let (prompts, response) = api.enter_keys(&mut api.start_call("c-2", local(2)), &["2", "1", TEST_PASSWORD]).await;
    assert_eq!((prompts[0].as_str(), &response["language"]), ("refusal.wrong_password", &json!("en-US")));
}

#[tokio::test(start_paused = true)]
async fn call_for_an_agent_is_transferred_with_its_work_order_or_gets_a_call_back() {
    let api = ivr_api().await;
    let available = TestRequest::change("PUT", "/v1/agent-availability", "k", &json!({"extension": "8001"}));
    api.execute(available.token("dev-service")).await.is(200);
    let mut call = api.start_call("c-1", local(1));
    api.enter_keys(&mut call, &["1"]).await;
    let response = api.steps(&call, Some("0")).await.is(200).json();
    let id = api.node.context.replica.read(|state| state.work_orders_of(local(1)).next().unwrap().id.to_string());
    assert_eq!((&response["transfer_to"], &response["work_order_id"]), (&json!("8001"), &json!(id)));
    // The step is repeated, for the other format.
    let repeated =
        api.signed_step(&call.path(), &call.body(Some("0")), &KEY).header("accept", "application/voicexml+xml");
    let xml = String::from_utf8(api.execute(repeated).await.is(200).bytes.to_vec()).unwrap();
    assert!(xml.contains("dest=\"tel:8001\"") && xml.contains(&format!("aai=\"{id}\"")), "{xml}");

    let (prompts, response) = api.enter_keys(&mut api.start_call("c-2", local(2)), &["1", "0"]).await;
    assert_eq!(prompts, ["call_back", "date", "time", "menu", "menu_operator"], "the only agent is busy");
    let row = api.node.context.replica.read(|state| state.work_orders_of(local(2)).next().unwrap().clone());
    assert_eq!((&response["transfer_to"], &response["work_order_id"]), (&Value::Null, &json!(row.id.to_string())));
    let spoken = |part: usize| response["prompts"][part]["value"].as_str().unwrap();
    let in_china = row.call_back_due.unwrap().plus_ms(8 * 3_600_000).to_string();
    assert!(in_china.starts_with(&format!("{}T{}:", spoken(1), spoken(2))), "{in_china} {response}");
}

#[tokio::test(start_paused = true)]
async fn repeated_step_gets_same_response_and_has_no_effect() {
    let api = ivr_api().await;
    api.account(1, 50).await;
    let mut call = api.start_call("c-1", local(1));
    for digits in [None, Some("1"), Some("2"), Some(WRONG), Some(TEST_PASSWORD), Some("9")] {
        let first = api.steps(&call, digits).await.is(200);
        let summary = api.changeable_state(1);
        for _ in 0..2 {
            let again = api.steps(&call, digits).await.is(200);
            assert_eq!(again.bytes, first.bytes, "step {}", call.step);
        }
        // The input of the repetition is ignored, because a step is executed once.
        if matches!(digits, Some(WRONG | TEST_PASSWORD)) {
            let other = if digits == Some(WRONG) { TEST_PASSWORD } else { WRONG };
            assert_eq!(api.steps(&call, Some(other)).await.is(200).bytes, first.bytes);
        }
        assert_eq!(api.changeable_state(1), summary, "step {} again", call.step);
        call.step += 1;
        call.state = first.json()["state"].as_str().map(str::to_owned);
    }
    assert_eq!(api.account_is(1), AccountStatus::Frozen { until: None });
    assert_eq!(api.sms_count(|text| matches!(text, SmsContent::AccountFrozen { .. })), 1);
    // Another node, the next step, and the last one once more.
    let other_node = api.second_node(|_| {});
    api.enter_keys(&mut call, &["1"]).await;
    let request = api.signed_step(&call.path(), &call.body(Some(TEST_PASSWORD)), &KEY);
    assert_eq!(execute(&other_node, request).await.is(200).json()["prompts"][1]["id"], "status_frozen");
}

#[tokio::test(start_paused = true)]
async fn wrong_passwords_count_and_lock_over_ivr() {
    let api = ivr_api().await;
    api.account(1, 50).await;
    let mut call = api.start_call("c-1", local(1));
    let (prompts, response) = api.enter_keys(&mut call, &["1", "2", WRONG, WRONG, WRONG]).await;
    assert_eq!(
        (prompts, &response["next"]),
        (vec!["refusal.wrong_password".into(), "goodbye".into()], &json!("hang_up"))
    );
    assert_eq!(api.failures(1), 3);
    let mut call = api.start_call("c-2", local(1));
    let (prompts, _) = api.enter_keys(&mut call, &["1", "2", WRONG, WRONG]).await;
    assert!(prompts[0].starts_with("refusal."), "{prompts:?}");
    // While it is locked, the right password is refused too.
    let (prompts, _) = api.enter_keys(&mut api.start_call("c-3", local(1)), &["1", "2", TEST_PASSWORD]).await;
    assert_eq!(prompts, ["refusal.password_locked", "goodbye"]);
    assert_eq!(api.account_is(1), AccountStatus::Active);
}

#[tokio::test(start_paused = true)]
async fn purchase_is_confirmed_with_sms_code_over_ivr() {
    let api = ivr_api().await;
    let account = api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    let mut body = purchase(1, &product);
    body.as_object_mut().unwrap().remove("payment_password");
    body["confirm_by_sms"] = json!(true);
    let order = api.post("/v1/orders", "request-1", body.clone()).await.is(201).json();
    let order = order["order_id"].as_str().unwrap().to_owned();
    let code = api.code_sent();
    let wrong = format!("{:06}", (code.parse::<u32>().unwrap() + 1) % 1_000_000);
    let mut call = api.start_call("c-1", local(1));
    let (prompts, _) = api.enter_keys(&mut call, &["1", "4", "1", &wrong]).await;
    assert_eq!(prompts, ["refusal.wrong_code", "enter_code"]);
    let (prompts, response) = api.enter_keys(&mut call, &[&code]).await;
    assert_eq!(prompts[..4], ["purchase_agreed", "name", "amount", "result_by_sms"]);
    assert_eq!(response["prompts"][2]["value"], json!("1.00"));
    assert_eq!(api.get(&format!("/v1/orders/{order}")).await.is(200).json()["status"], "delivering");
    let (prompts, _) = api.enter_keys(&mut call, &["4", "1", &code]).await;
    assert_eq!(prompts[0], "refusal.nothing_to_confirm");
    assert_eq!(api.get(&format!("/v1/accounts/{account}")).await.is(200).json()["balance"], "9.00");
    // Declining works too.
    let order = api.post("/v1/orders", "request-2", body).await.is(201).json()["order_id"].as_str().unwrap().to_owned();
    let (prompts, _) = api.enter_keys(&mut call, &["4", "2", &api.code_sent()]).await;
    assert_eq!(prompts[..3], ["purchase_refused", "name", "amount"]);
    assert_eq!(api.get(&format!("/v1/orders/{order}")).await.is(200).json()["status"], "declined");
}

#[tokio::test(start_paused = true)]
async fn forged_foreign_or_expired_state_is_rejected() {
    let api = ivr_api().await;
    api.account(1, 50).await;
    let mut call = api.start_call("c-1", local(1));
    api.enter_keys(&mut call, &["1", "2"]).await;
    let before = api.node.commands();
    let refused = async |caller: &GatewayCall, counterparty: &[u8]| {
        let response =
            api.execute(api.signed_step(&caller.path(), &caller.body(Some(TEST_PASSWORD)), counterparty)).await;
        assert_eq!(response.problem(400, "invalid_call_state").as_deref(), Some("state"), "{caller:?}");
    };
    let change = |change: fn(&mut GatewayCall)| {
        let mut other = call.clone();
        change(&mut other);
        other
    };
    refused(&change(|call| call.call = "c-2".into()), &KEY).await;
    refused(&change(|call| call.from = local(2).to_string()), &KEY).await;
    refused(&change(|call| call.step += 1), &KEY).await;
    refused(&change(|call| call.step = 1), &KEY).await;
    refused(&change(|call| call.state = None), &KEY).await;
    refused(&change(|call| call.state.as_mut().unwrap().replace_range(2..4, "05")), &KEY).await;
    refused(&call, &OTHER_KEY).await;
    let stranger = api.execute(api.signed_step(&call.path(), &call.body(Some(TEST_PASSWORD)), &[1; 32])).await;
    assert_eq!(stranger.problem(401, "bad_signature").as_deref(), Some("mpss-signature"));
    let unsigned = api.execute(TestRequest::post(call.path(), "k", &call.body(Some(TEST_PASSWORD)))).await;
    unsigned.problem(401, "bad_signature");
    let now = api.node.context.env.clock.wall_ms();
    let old = mpss_domain::LogTime(now - 600_001).to_string();
    let early = mpss_domain::LogTime(now + 600_000).to_string();
    let caller = GatewayCall { started_at: old, ..call.clone() };
    let response = api.steps(&caller, Some(TEST_PASSWORD)).await;
    assert_eq!(response.problem(422, "call_expired").as_deref(), Some("started_at"));
    let response = api.steps(&GatewayCall { started_at: early, ..call.clone() }, Some(TEST_PASSWORD)).await;
    assert_eq!(response.problem(400, "invalid_time").as_deref(), Some("started_at"));
    assert_eq!(api.node.commands(), before, "nothing moved");
    assert_eq!(api.account_is(1), AccountStatus::Active);
    assert_eq!(api.enter_keys(&mut call, &[TEST_PASSWORD]).await.0[0], "account_frozen", "the right one still does");
}

#[tokio::test(start_paused = true)]
async fn invalid_step_names_the_field_without_echoing_digits() {
    let api = ivr_api().await;
    let call = api.start_call("c-1", local(1));
    for (field, value, code) in [
        ("started_at", json!("yesterday"), "invalid_time"),
        ("step", json!(0), "out_of_range"),
        ("digits", json!("73916x"), "invalid_value"),
        ("status", json!("perhaps"), "invalid_choice"),
        ("tone", json!("1"), "unknown_field"),
    ] {
        let mut body = call.body(None);
        body[field] = value;
        let response = api.execute(api.signed_step(&call.path(), &body, &KEY)).await;
        assert_eq!(response.problem(400, code).as_deref(), Some(field));
        assert!(!String::from_utf8_lossy(&response.bytes).contains("73916"));
    }
    let long = GatewayCall { call: "c".repeat(65), ..call.clone() };
    assert_eq!(api.steps(&long, None).await.problem(400, "invalid_id").as_deref(), Some("call"));
    api.execute(api.signed_step(&call.path(), &call.body(None), &KEY).without("idempotency-key"))
        .await
        .problem(400, "missing_idempotency_key");
}

#[tokio::test(start_paused = true)]
async fn visitor_is_referred_home_and_transferred() {
    let api = ivr_api().await;
    let (prompts, response) = api.enter_keys(&mut api.start_call("c-1", visitor(1)), &["1"]).await;
    assert_eq!(prompts, ["home_elsewhere", "digits", "call_home", "put_through"]);
    assert_eq!((&response["prompts"][1]["value"], &response["transfer_to"]), (&json!("51"), &json!("10000")));
    let one = ivr_api_with(|settings| settings.ivr.languages = "english".into()).await;
    let (prompts, response) = one.enter_keys(&mut one.start_call("c-1", visitor(1)), &[]).await;
    assert_eq!((prompts[0].as_str(), &response["language"]), ("home_elsewhere", &json!("en-US")));
}

#[tokio::test(start_paused = true)]
async fn subscriber_gets_the_menu_with_any_network_form_of_both_numbers() {
    let api = ivr_api().await;
    api.account(1, 50).await;
    let number = local(1);
    for (caller, called) in [
        (format!("0086{number}"), "10001"),
        (format!("{number}"), "+8610001"),
        (format!("+86{number}"), "tel:10001;phone-context=+86"),
        (format!("86{number}"), "sip:ivr@ims.example"),
        (format!("0{number}"), "*10001#"),
        (format!("tel:+86{number};cpc=ordinary"), ""),
        (format!("<sip:+86{number}@gd.ims.example;user=phone>"), "02010001"),
    ] {
        let mut call = api.start_call("c-1", &caller);
        let mut body = call.body(None);
        body["called"] = json!(called);
        let first = api.execute(api.signed_step(&call.path(), &body, &KEY)).await.is(200).json();
        call.step = 2;
        call.state = first["state"].as_str().map(str::to_owned);
        let (_, response) = api.enter_keys(&mut call, &["1", "1", TEST_PASSWORD]).await;
        assert_eq!(response["prompts"][3]["value"], "50.00", "{caller}");
    }
}

/// Calling numbers of no subscriber.
const STRANGERS: [&str; 8] = [
    "02038001234",
    "anonymous",
    "",
    "13900000000",
    "+14155550123",
    "10000",
    "\"Anonymous\" <sip:anonymous@anonymous.invalid>",
    "');alert('",
];

#[tokio::test(start_paused = true)]
async fn every_other_caller_is_transferred_at_once() {
    let api = ivr_api().await;
    let before = api.node.commands();
    let call = api.start_call("c-1", "");
    let bodies = STRANGERS.map(|from| api.start_call("c-1", from).body(None));
    let without_number = json!({"started_at": call.started_at, "step": 1});
    for body in bodies.into_iter().chain([without_number]) {
        let response = api.execute(api.signed_step(&call.path(), &body, &KEY)).await.is(200).json();
        assert_eq!((&response["next"], &response["transfer_to"]), (&json!("transfer"), &json!("10000")), "{body}");
    }
    assert_eq!(api.node.commands(), before);
}

#[tokio::test(start_paused = true)]
async fn other_caller_hears_where_to_get_help_if_there_is_no_call_centre() {
    let api = ivr_api_with(|settings| settings.ivr.operator.clear()).await;
    for from in STRANGERS {
        let mut call = api.start_call("c-1", from);
        let request = api.signed_step(&call.path(), &call.body(None), &KEY);
        let xml = api.execute(request.header("accept", "application/voicexml+xml")).await.is(200).bytes;
        assert!(!String::from_utf8_lossy(&xml).contains("alert"), "the number is not copied into a script");
        let (prompts, response) = api.enter_keys(&mut call, &["2"]).await;
        assert_eq!(prompts, ["no_subscriber", "call_from_own_phone", "goodbye"], "{from}");
        assert_eq!(response["language"], "en-US");
    }
}

#[tokio::test(start_paused = true)]
async fn keys_that_no_menu_uses_are_a_wrong_entry() {
    let api = ivr_api().await;
    for keys in ["A", "1d#", &"1".repeat(100)] {
        let (prompts, _) = api.enter_keys(&mut api.start_call("c-1", local(1)), &["1", keys]).await;
        assert_eq!(prompts[0], "not_understood", "{keys}");
    }
}

#[tokio::test(start_paused = true)]
async fn call_ends_on_hang_up_or_step_limit() {
    let api = ivr_api_with(|settings| settings.ivr.call_steps_max = 4).await;
    api.account(1, 50).await;
    let mut call = api.start_call("c-1", local(1));
    api.enter_keys(&mut call, &["1"]).await;
    let mut ended = call.body(None);
    ended["status"] = json!("ended");
    let response = api.execute(api.signed_step(&call.path(), &ended, &KEY)).await.is(200).json();
    assert_eq!((&response["next"], &response["prompts"]), (&json!("hang_up"), &json!([])));
    let (prompts, reply) = api.enter_keys(&mut call, &["2", TEST_PASSWORD]).await;
    assert_eq!(prompts, ["account_frozen", "call_too_long", "goodbye"], "{reply}");
    assert_eq!(api.account_is(1), AccountStatus::Frozen { until: None }, "input entered in time is executed");
}

#[tokio::test(start_paused = true)]
async fn voicexml_gateway_gets_document_and_submits_its_form() {
    let api = ivr_api().await;
    api.account(1, 50).await;
    let call = api.start_call("c-1", local(1));
    let as_voicexml = |request: TestRequest| request.header("accept", "application/voicexml+xml, */*;q=0.1");
    let response = api.execute(as_voicexml(api.signed_step(&call.path(), &call.body(None), &KEY))).await.is(200);
    assert_eq!(response.header("content-type"), Some("application/voicexml+xml"));
    let mut xml = String::from_utf8(response.bytes.to_vec()).unwrap();
    for keys in ["1", "2", TEST_PASSWORD] {
        assert!(mpss_gateways::soap::read(xml.as_bytes()).is_ok(), "well-formed: {xml}");
        assert!(xml.contains("termchar") && xml.contains("prompts/zh-CN/"), "{xml}");
        // Submit every form variable and the field, as a VoiceXML interpreter does.
        let mut form = format!("digits={}", keys.replace('#', "%23"));
        for part in xml.split("<var name=\"").skip(1) {
            let (name, rest) = part.split_once('"').unwrap();
            let value = rest.split("&apos;").nth(1).unwrap();
            form.push_str(&format!("&{name}={}", value.replace('+', "%2B").replace(':', "%3A")));
        }
        let now = api.node.context.env.clock.wall_ms();
        let request = TestRequest::post(call.path(), "any", &Value::Null)
            .header("content-type", "application/x-www-form-urlencoded")
            .body(form)
            .signed(&KEY, now);
        xml = String::from_utf8(api.execute(as_voicexml(request)).await.is(200).bytes.to_vec()).unwrap();
    }
    assert!(xml.contains("prompts/zh-CN/account_frozen.wav") && xml.contains("账户已冻结"), "{xml}");
    assert_eq!(api.account_is(1), AccountStatus::Frozen { until: None });
    assert!(!xml.contains(TEST_PASSWORD));
}

#[tokio::test(start_paused = true)]
async fn forged_calling_number_reveals_neither_account_nor_balance() {
    let api = ivr_api().await;
    api.account(1, 50).await;
    for last in [1, 2] {
        for choice in ["1", "2", "3"] {
            let (prompts, _) = api.enter_keys(&mut api.start_call(choice, local(last)), &["1", choice, WRONG]).await;
            assert_eq!(prompts, ["refusal.wrong_password", "enter_password"], "{last}, {choice}");
        }
    }
    assert_eq!(api.failures(1), 3);
}

#[tokio::test(start_paused = true)]
async fn caller_pays_the_price_that_was_announced_once() {
    let api = ivr_api().await;
    let account = api.account(1, 10).await;
    let product = api.node.product(Scope::Local).await;
    let mut call = api.start_call("c-1", local(1));
    let (prompts, response) = api.enter_keys(&mut call, &["1", "5", "4400016"]).await;
    assert_eq!(prompts, ["name", "name", "price", "amount", "choose_paying_account"]);
    assert_eq!([&response["prompts"][1]["value"], &response["prompts"][3]["value"]], ["a thing", "1.00"]);
    api.enter_keys(&mut call, &["9"]).await;
    api.steps(&call, Some(TEST_PASSWORD)).await.is(200);
    assert_eq!(api.enter_keys(&mut call, &[TEST_PASSWORD]).await.0[0], "order_accepted", "the step is repeated");

    api.enter_keys(&mut call, &["5", "4400016", "1"]).await;
    let mut terms = api.node.context.replica.read(|state| state.product(product).unwrap().terms().clone());
    terms.price = Money::yuan(2);
    let target = command::UploadTarget::Existing(product);
    api.node.propose(Command::UploadProduct(command::UploadProduct { target, terms })).await;
    api.node.propose(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None })).await;
    api.node.propose(Command::PublishProduct(command::PublishProduct { product })).await;
    assert_eq!(api.enter_keys(&mut call, &[TEST_PASSWORD]).await.0[0], "refusal.price_changed");
    assert_eq!(api.get(&format!("/v1/accounts/{account}")).await.is(200).json()["balance"], "9.00");
}
