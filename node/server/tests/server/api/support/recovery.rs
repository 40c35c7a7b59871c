//! Attempts to take over an account through each step of its recovery.

use std::cell::Cell;

use mpss_domain::command::{LineEvent, RecordLineEvent};
use mpss_domain::sms::recovery::RecoverySms;
use mpss_domain::{Command, Effect, EffectId, SmsContent};
use mpss_partners::identity::Citizen;

use crate::api::*;

const AGENT: &str = "dev-service";
const SUPERVISOR: &str = "dev-supervisor";
const CHECKER: &str = "dev-supervisor-2";
const NEW_PASSWORD: &str = "480213";
const ID_NUMBER: &str = "11010519491231002X";
const ID_DOCUMENT: &str = "002X";

/// A province whose subscriber 1 has a wallet and is verified online.
struct Desk {
    api: TestApi,
    keys: Cell<u32>,
    /// The current business day.
    today: String,
}

impl Desk {
    async fn open() -> Self {
        let api = TestApi::open().await;
        api.account(1, 900).await;
        let today = api.node.context.replica.read(|state| state.now().business_day().to_string());
        let msisdns = vec![local(1).to_string()];
        let citizen = Citizen { name: "张三".to_owned(), sources: 3, msisdns, valid_until: None };
        api.node.identity.set_citizen(ID_NUMBER, citizen);
        let path = format!("/v1/subscribers/{}/identity-verifications", local(1));
        Box::pin(api.post(&path, "verify", json!({"full_name": "张三", "id_number": ID_NUMBER}))).await.is(200);
        Self { api, keys: Cell::new(0), today }
    }

    fn request(&self, path: String, body: &Value) -> TestRequest {
        self.keys.set(self.keys.get() + 1);
        TestRequest::post(path, &format!("k{}", self.keys.get()), body)
    }

    /// Sends an anonymous request about a number.
    async fn public(&self, last: u64, action: &str, body: Value) -> TestResponse {
        Box::pin(self.api.execute(self.request(format!("/v1/subscribers/{}/{action}", local(last)), &body))).await
    }

    /// Sends a staff request about subscriber 1.
    async fn staff(&self, token: &str, action: &str, body: Value) -> TestResponse {
        let request = self.request(format!("/v1/subscribers/{}/{action}", local(1)), &body);
        Box::pin(self.api.execute(request.token(token))).await
    }

    /// Submits a request that needs a checker, and returns the path of its approval.
    async fn submit(&self, token: &str, action: &str, body: Value) -> String {
        self.staff(token, action, body).await.is(202).header("location").unwrap().to_owned()
    }

    async fn approve(&self, token: &str, approval: &str) -> TestResponse {
        let request = self.request(format!("{approval}/decision"), &json!({"approved": true}));
        Box::pin(self.api.execute(request.token(token))).await
    }

    async fn read(&self, token: &str, path: &str) -> String {
        let response = Box::pin(self.api.execute(TestRequest::get(path).token(token))).await;
        response.is(200).json().to_string()
    }

    async fn buy(&self, product: &str, quantity: u32, password: &str) -> TestResponse {
        let mut body = purchase(1, product);
        (body["quantity"], body["payment_password"]) = (json!(quantity), json!(password));
        Box::pin(self.api.execute(self.request("/v1/orders".to_owned(), &body))).await
    }

    async fn set_password(&self, last: u64, code: &str, document: Option<&str>) -> TestResponse {
        let body = json!({"sms_code": code, "id_document_end": document, "new_payment_password": NEW_PASSWORD});
        self.public(last, "new-password", body).await
    }

    /// Returns the answers that a thief reads on the phone, and an agent on the subscriber's page.
    fn readable_answers(&self) -> Value {
        json!({"opening_month": &self.today[..7], "last_top_up": {"method": "cash", "day": &self.today}})
    }

    /// Returns answers that include the ID document.
    fn owners_answers(&self) -> Value {
        json!({"opening_month": &self.today[..7], "id_document_end": ID_DOCUMENT})
    }

    /// Returns the codes that the phone has received, oldest first.
    fn codes(&self) -> Vec<String> {
        self.api.node.context.replica.read(|state| {
            let codes = state.effects_from(EffectId(0)).filter_map(|row| match &row.effect {
                Effect::Sms { content: SmsContent::Recovery(RecoverySms::ResetCode { code, .. }), .. } => *code,
                _ => None,
            });
            codes.map(|code| format!("{:06}", code.0)).collect()
        })
    }

    async fn swap_sim(&self, sequence: u64) {
        let event = RecordLineEvent { msisdn: local(1), sequence, event: LineEvent::NewSim };
        self.api.node.propose(Command::RecordLineEvent(event)).await;
    }
}

/// Returns a code other than `code`.
fn other_than(code: &str) -> &'static str {
    if code == "000000" { "000001" } else { "000000" }
}

#[tokio::test(start_paused = true)]
async fn caller_without_the_phone_learns_nothing_and_is_locked_out() {
    let desk = Desk::open().await;
    let product = desk.api.product(Scope::Local).await;
    let order = desk.buy(&product, 3, TEST_PASSWORD).await.is(201).json()["order_id"].clone();

    // A subscriber and a number without an account get the same responses.
    for last in [1, 9] {
        assert_eq!(desk.public(last, "reset-codes", json!({})).await.is(200).json()["status"], "done");
        let guess = other_than(&desk.codes()[0]);
        desk.set_password(last, guess, Some(ID_DOCUMENT)).await.problem(422, "wrong_code");
    }
    for action in ["loss-report", "identity-checks", "loss-report-lift", "password-reset", "password-unlock"] {
        let request = desk.request(format!("/v1/subscribers/{}/{action}", local(1)), &json!({}));
        desk.api.execute(request.anonymous()).await.is(401);
    }

    // Each kind of answer is compared with the records, and no refusal says which one was wrong.
    let (today, month) = (desk.today.as_str(), &desk.today[..7]);
    let answers = |name: &str, answer: Value| json!({"opening_month": month, name: answer});
    for right in [
        answers("last_top_up", json!({"method": "cash", "day": today})),
        answers("recent_order", json!({"day": today, "amount": "3.00"})),
        answers("order_id", order),
        answers("id_document_end", json!("002x")),
    ] {
        desk.staff(AGENT, "identity-checks", right).await.is(200);
    }
    let too_few = desk.staff(AGENT, "identity-checks", json!({"opening_month": month})).await;
    too_few.problem(422, "identity_not_proved");
    let mut refusals = Vec::new();
    for wrong in [
        answers("last_top_up", json!({"method": "bank_card", "day": today})),
        answers("last_top_up", json!({"method": "cash", "day": "2021-01-01"})),
        answers("recent_order", json!({"day": today, "amount": "900.00"})),
        answers("order_id", json!("O20260101120000000-44-00001")),
        answers("id_document_end", json!("0021")),
    ] {
        let refusal = desk.staff(AGENT, "identity-checks", wrong).await;
        assert_eq!(refusal.problem(422, "identity_not_proved"), None);
        refusals.push(refusal.json()["detail"].clone());
    }
    assert!(refusals.iter().all(|detail| *detail == refusals[0]), "{refusals:?}");
    desk.staff(SUPERVISOR, "identity-checks", desk.readable_answers()).await.problem(422, "identity_checks_locked");

    // An order answers for 30 days.
    desk.api.node.advance_time(31 * 86_400_000).await;
    let old = answers("recent_order", json!({"day": today, "amount": "3.00"}));
    desk.staff(AGENT, "identity-checks", old).await.problem(422, "identity_not_proved");
}

#[tokio::test(start_paused = true)]
async fn thief_with_the_phone_gets_no_password_and_cannot_lift_the_report() {
    let desk = Desk::open().await;
    let product = desk.api.product(Scope::Local).await;

    desk.public(1, "reset-codes", json!({})).await.is(200);
    let code = desk.codes().remove(0);
    desk.set_password(1, &code, None).await.problem(422, "id_document_needed");
    desk.set_password(1, &code, Some("0000")).await.problem(422, "identity_not_proved");

    desk.staff(AGENT, "loss-report", json!({"caller_number": "13900000001"})).await.is(200);
    desk.set_password(1, &code, Some(ID_DOCUMENT)).await.problem(422, "wrong_code");
    desk.buy(&product, 1, TEST_PASSWORD).await.problem(422, "account_frozen");
    desk.staff(AGENT, "identity-checks", desk.readable_answers()).await.is(200);
    desk.staff(AGENT, "loss-report-lift", json!({})).await.problem(422, "id_document_needed");
    desk.staff(AGENT, "password-reset", json!({})).await.problem(422, "loss_reported");

    // The subscriber can.
    desk.staff(AGENT, "identity-checks", desk.owners_answers()).await.is(200);
    let approval = desk.submit(AGENT, "loss-report-lift", json!({})).await;
    desk.buy(&product, 1, TEST_PASSWORD).await.problem(422, "account_frozen");
    desk.approve(CHECKER, &approval).await.is(200);
    desk.buy(&product, 1, TEST_PASSWORD).await.is(201);
}

#[tokio::test(start_paused = true)]
async fn one_agent_alone_causes_no_code_and_never_sees_one() {
    let desk = Desk::open().await;
    let product = desk.api.product(Scope::Local).await;
    desk.staff(SUPERVISOR, "password-reset", json!({})).await.problem(422, "identity_check_needed");
    desk.staff(SUPERVISOR, "identity-checks", desk.readable_answers()).await.is(200);
    let own_document = json!({"full_name": "李四", "id_number": "440106199003077318"});
    desk.staff(SUPERVISOR, "in-person-verifications", own_document).await.problem(422, "in_person_only");
    desk.staff(SUPERVISOR, "password-reset", json!({})).await.problem(422, "id_document_needed");
    desk.staff(SUPERVISOR, "identity-checks", desk.owners_answers()).await.is(200);
    let approval = desk.submit(SUPERVISOR, "password-reset", json!({})).await;
    desk.approve(SUPERVISOR, &approval).await.problem(422, "decided_by_maker");
    assert!(desk.approve(AGENT, &approval).await.status.is_client_error());
    assert!(desk.codes().is_empty());

    // The SIM is swapped between the approval and the use of the code, and the agent claims a visit.
    desk.approve(CHECKER, &approval).await.is(200);
    desk.swap_sim(1).await;
    desk.set_password(1, &desk.codes()[0], None).await.problem(422, "wrong_code");
    let mut answers = desk.readable_answers();
    desk.staff(SUPERVISOR, "identity-checks", answers.clone()).await.is(200);
    desk.staff(SUPERVISOR, "password-reset", json!({})).await.problem(422, "in_person_only");
    answers["outlet"] = json!("Tianhe");
    desk.staff(SUPERVISOR, "identity-checks", answers.clone()).await.is(200);
    desk.staff(SUPERVISOR, "password-reset", json!({})).await.problem(422, "id_document_needed");

    // The subscriber really comes.
    answers["id_document_end"] = json!(ID_DOCUMENT);
    desk.staff(SUPERVISOR, "identity-checks", answers).await.is(200);
    let approval = desk.submit(SUPERVISOR, "password-reset", json!({})).await;
    let mut seen = desk.read(CHECKER, &approval).await;
    assert!(seen.contains("验证码******") && seen.contains("Tianhe"), "{seen}");
    desk.approve(CHECKER, &approval).await.is(200);
    let (code, number) = (desk.codes().remove(1), local(1));
    for path in [approval, format!("/v1/subscribers/{number}/recovery"), format!("/v1/sms?msisdn={number}")] {
        seen += &desk.read(SUPERVISOR, &path).await;
    }
    desk.set_password(1, &code, None).await.is(200);
    let audit = desk.read("dev-auditor", "/v1/audit").await;
    assert!(audit.contains("password.reset") && audit.contains("approved-code"), "{audit}");
    seen += &audit;
    // Ids and digests may contain any six digits by chance, so only whole words count.
    let words: Vec<&str> = seen.split(|letter: char| !letter.is_ascii_alphanumeric()).collect();
    for secret in [code.as_str(), NEW_PASSWORD, ID_DOCUMENT] {
        assert!(!words.contains(&secret), "{secret}: {seen}");
    }

    desk.buy(&product, 1, TEST_PASSWORD).await.problem(422, "wrong_password");
    desk.buy(&product, 201, NEW_PASSWORD).await.problem(422, "limit_after_reset_exceeded");
    desk.buy(&product, 200, NEW_PASSWORD).await.is(201);
    desk.buy(&product, 1, NEW_PASSWORD).await.problem(422, "limit_after_reset_exceeded");
}

#[tokio::test(start_paused = true)]
async fn unlock_needs_the_id_document_and_works_once_a_day() {
    let desk = Desk::open().await;
    let product = desk.api.product(Scope::Local).await;
    let lock = async || {
        for _ in 0..5 {
            desk.buy(&product, 1, NEW_PASSWORD).await.problem(422, "wrong_password");
        }
    };
    lock().await;
    desk.staff(AGENT, "identity-checks", desk.owners_answers()).await.is(200);
    let approval = desk.submit(AGENT, "password-unlock", json!({})).await;
    desk.public(1, "reset-codes", json!({})).await.is(200);
    let unlock = |document: &str| json!({"sms_code": desk.codes().remove(0), "id_document_end": document});
    desk.public(1, "unlock-by-code", unlock("0000")).await.problem(422, "identity_not_proved");
    desk.buy(&product, 1, TEST_PASSWORD).await.problem(422, "password_locked");

    desk.public(1, "unlock-by-code", unlock(ID_DOCUMENT)).await.is(200);
    desk.buy(&product, 1, TEST_PASSWORD).await.is(201);
    lock().await;
    desk.approve(CHECKER, &approval).await.problem(422, "unlock_limit_reached");
}
