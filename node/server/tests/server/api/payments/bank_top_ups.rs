//! Top-up from the subscriber's bank account, through the public API, the call driver and a simulated bank.

use mpss_core::supervision::Tree;
use mpss_domain::rails::call::{CallStep, Phase};
use mpss_domain::state::journal::{JournalBody, TopUpSource};
use mpss_domain::{AccountId, Command, CommandEnvelope, Money, RecordPosition, command};
use mpss_gateways::bank::rail::BankRail;
use mpss_partners::bank::{BankSimulator, CardState};
use mpss_partners::faults::{FaultProfile, ScriptedFault};

use super::bank_balance::{TOKEN, acquirer, bound};
use super::*;

/// Opening balance of the card, in fen.
const ON_CARD: i64 = 100_000;

/// A province with a simulated bank and a call driver.
struct BankFixture {
    api: TestApi,
    bank: BankSimulator,
    _actors: Tree,
}

fn by_bank(amount: &str) -> Value {
    json!({"method": "bank_card", "amount": amount, "payment_password": TEST_PASSWORD})
}

impl BankFixture {
    async fn open() -> Self {
        let mut node = TestNode::start().await;
        let bank = BankSimulator::new(1);
        let state = CardState { balance: Money::fen(ON_CARD), held: Money::ZERO, blocked: false };
        bank.host.lock().set_card(TOKEN, state);
        node.context.rails.bank = Some(Arc::new(BankRail::new(Arc::new(bank.clone()), acquirer())));
        let actors = node.actors().await;
        Self { api: TestApi::with_node(node, |_| {}), bank, _actors: actors }
    }

    /// A subscriber with both accounts.
    async fn subscriber(&self, last: u64, pre_freeze: bool) -> (String, String) {
        let account = self.api.account(last, 0).await;
        (account, bound(&self.api, last, pre_freeze).await)
    }

    /// Sets the faults of the bank's next requests. A late response arrives after the reversal.
    fn next(&self, next: &[ScriptedFault]) {
        self.bank.faults.set_profile(FaultProfile {
            next: next.to_vec(),
            late_ms: 3_600_000,
            ..FaultProfile::default()
        });
    }

    async fn execute(&self, account: &str, key: &str, body: Value) -> TestResponse {
        self.api.post(&format!("/v1/accounts/{account}/top-ups"), key, body).await
    }

    /// Final state of a top-up that was accepted.
    async fn final_state(&self, accepted: &TestResponse) -> Value {
        let path = accepted.header("location").expect("a Location header").to_owned();
        let response = self.api.execute(TestRequest::get(path).header("prefer", "wait=20")).await.is(200);
        assert_eq!(response.header("preference-applied"), Some("wait=20"));
        response.json()
    }

    async fn account(&self, account: &str) -> Value {
        self.api.get(&format!("/v1/accounts/{account}")).await.is(200).json()
    }

    /// Returns the card's available and held amounts, in fen.
    fn card(&self) -> (i64, i64) {
        let card = self.bank.host.lock().card(TOKEN);
        (card.balance.as_fen(), card.held.as_fen())
    }

    /// Waits until the bank has acknowledged the reversal of a top-up's request.
    async fn wait_for_reversal(&self, step: CallStep) {
        self.api
            .node
            .until("the undoing", |state| {
                state.calls().find(|call| {
                    let of = call.original.as_ref().is_some_and(|original| original.step == step);
                    call.step == CallStep::Undo && of && call.phase == Phase::Approved
                })?;
                Some(())
            })
            .await;
    }

    /// Returns the newest entry of an account's statement.
    async fn newest_entry(&self, account: &str) -> Value {
        let response = self.api.get(&format!("/v1/accounts/{account}/statement")).await.is(200).json();
        response["entries"][0].clone()
    }
}

fn steps(done: &Value) -> Vec<(&str, &str)> {
    let calls = done["calls"].as_array().unwrap();
    calls.iter().map(|call| (call["step"].as_str().unwrap(), call["phase"].as_str().unwrap())).collect()
}

#[tokio::test(start_paused = true)]
async fn bank_top_up_is_debited_and_credited_once() {
    for (pre_freeze, rail, expected) in [
        (false, "bank_real_time", vec![("debit", "approved")]),
        (true, "bank_pre_freeze", vec![("hold", "approved"), ("capture", "approved")]),
    ] {
        let here = BankFixture::open().await;
        let (alice, card) = here.subscriber(1, pre_freeze).await;
        let accepted = here.execute(&alice, "t-1", by_bank("50.00")).await.is(202);
        let body = accepted.json();
        assert_eq!(
            (&body["status"], &body["method"], &body["amount"], &body["account_id"], &body["bank_account_id"]),
            (&json!("pending"), &json!("bank_card"), &json!("50.00"), &json!(alice), &json!(card)),
            "{body}"
        );
        assert!(body.get("balance").is_none() && body.get("calls").is_none(), "{body}");
        let done = here.final_state(&accepted).await;
        assert_eq!((&done["status"], &done["balance"]), (&json!("credited"), &json!("50.00")), "{done}");
        assert_eq!(steps(&done), expected);
        assert!(done["calls"].as_array().unwrap().iter().all(|call| call["rail"] == rail), "{done}");
        assert_eq!(here.card(), (ON_CARD - 5_000, 0));

        // A repeated request gets the identical response, although the top-up is credited by now.
        let again = here.execute(&alice, "t-1", by_bank("50.00")).await.is(202);
        assert_eq!((&again.bytes, again.header("idempotent-replayed")), (&accepted.bytes, Some("true")));
        here.execute(&alice, "t-1", by_bank("50.01")).await.problem(422, "duplicate_request");
        assert_eq!(here.account(&alice).await["balance"], "50.00");
        assert_eq!(here.account(&card).await["used_today"], "50.00");
        // Both statements list it.
        let (into, from) = (here.newest_entry(&alice).await, here.newest_entry(&card).await);
        assert_eq!(
            (&into["kind"], &into["amount"], &into["balance"]),
            (&json!("top_up"), &json!("50.00"), &json!("50.00"))
        );
        assert_eq!((&from["kind"], &from["amount"]), (&json!("top_up"), &json!("-50.00")), "{from}");
        assert_eq!((&into["reference"], &from["reference"]), (&done["top_up_id"], &done["top_up_id"]));
        let books = here.api.get("/v1/trial-balance").await.is(200).json();
        assert!(books.to_string().contains(&format!("rail_clearing:{rail}")), "{books}");
    }
}

#[tokio::test(start_paused = true)]
async fn declined_bank_top_up_is_refused_with_the_banks_reason_and_released() {
    let here = BankFixture::open().await;
    let (alice, card) = here.subscriber(1, false).await;
    here.execute(&alice, "t-1", by_bank("5000.01")).await.problem(422, "per_payment_limit_exceeded");
    // More than the card's balance.
    let accepted = here.execute(&alice, "t-2", by_bank("1000.01")).await.is(202);
    let done = here.final_state(&accepted).await;
    assert_eq!(
        (&done["status"], &done["refused_because"]),
        (&json!("refused"), &json!("insufficient_funds")),
        "{done}"
    );
    assert_eq!(steps(&done), [("debit", "declined")]);
    here.bank.faults.set_profile(FaultProfile {
        next: vec![ScriptedFault::Refused],
        refusal: "54".into(),
        ..FaultProfile::default()
    });
    let accepted = here.execute(&alice, "t-3", by_bank("0.01")).await.is(202);
    assert_eq!(here.final_state(&accepted).await["refused_because"], "card_unusable");
    let after = here.account(&card).await;
    assert_eq!((&after["used_today"], here.card()), (&json!("0.00"), (ON_CARD, 0)), "{after}");
    assert_eq!(here.account(&alice).await["balance"], "0.00");
}

#[tokio::test(start_paused = true)]
async fn timed_out_bank_top_up_is_reversed_despite_late_approval() {
    for (pre_freeze, step) in [(false, CallStep::Debit), (true, CallStep::Hold)] {
        for fault in [ScriptedFault::Lost, ScriptedFault::ResponseLost, ScriptedFault::Late] {
            let here = BankFixture::open().await;
            let (alice, card) = here.subscriber(1, pre_freeze).await;
            here.next(&[fault]);
            let accepted = here.execute(&alice, "t-1", by_bank("50.00")).await.is(202);
            let done = here.final_state(&accepted).await;
            assert_eq!(
                (&done["status"], &done["refused_because"]),
                (&json!("refused"), &json!("unresolved")),
                "{done}"
            );
            assert!(done["calls"][0]["deadline"].is_string() && done["final_at"].is_string(), "{done}");
            here.wait_for_reversal(step).await;
            if fault == ScriptedFault::Late {
                let late = |state: &mpss_domain::State| state.calls().find_map(|call| call.late_approval);
                here.api.node.until("the late response", late).await;
            }
            let path = accepted.header("location").unwrap().to_owned();
            let now = here.api.get(&path).await.is(200).json();
            assert_eq!(steps(&now), [(step.name(), "superseded"), ("undo", "approved")], "{fault:?}");
            assert_eq!(here.card(), (ON_CARD, 0), "{fault:?}: the bank has given it back");
            let (into, from) = (here.account(&alice).await, here.account(&card).await);
            assert_eq!((&into["balance"], &from["used_today"]), (&json!("0.00"), &json!("0.00")), "{fault:?}");
            here.api.node.context.replica.read(mpss_domain::State::check_all).unwrap();
        }
    }
}

#[tokio::test(start_paused = true)]
async fn open_bank_top_up_shows_its_schedule_and_blocks_closing_either_account() {
    let here = BankFixture::open().await;
    let (alice, card) = here.subscriber(1, true).await;
    // The hold is approved; the outcome of its completion is unknown for now.
    here.next(&[ScriptedFault::None, ScriptedFault::ResponseLost]);
    let accepted = here.execute(&alice, "t-1", by_bank("50.00")).await.is(202);
    let path = accepted.header("location").unwrap().to_owned();
    let unknown = |state: &mpss_domain::State| state.calls().find(|call| call.phase == Phase::Unknown).map(|_| ());
    here.api.node.until("a completion without a response", unknown).await;
    let open = here.api.get(&path).await.is(200).json();
    assert_eq!(
        (&open["status"], &open["calls"][1]["may_have_happened"]),
        (&json!("capturing"), &json!(true)),
        "{open}"
    );
    assert!(open["calls"][1]["next_at"].is_string() && open["calls"][1]["deadline"].is_string(), "{open}");
    assert_eq!(here.account(&alice).await["balance"], "0.00", "nothing is credited before it is known");
    for account in [&alice, &card] {
        let path = format!("/v1/accounts/{account}/close");
        here.api
            .post(&path, account, json!({"payment_password": TEST_PASSWORD}))
            .await
            .problem(422, "open_orders_remain");
    }
    let freeze = format!("/v1/accounts/{alice}/freeze");
    here.api.post(&freeze, "f", json!({"payment_password": TEST_PASSWORD})).await.is(200);
    // The completion is repeated with the same key, which the bank recognizes. The frozen account is credited.
    let done = here.api.execute(TestRequest::get(path).header("prefer", "wait=60")).await.is(200).json();
    assert_eq!((&done["status"], &done["calls"][1]["sent"]), (&json!("credited"), &json!(2)), "{done}");
    assert_eq!((&here.account(&alice).await["balance"], here.card()), (&json!("50.00"), (ON_CARD - 5_000, 0)));
}

#[tokio::test(start_paused = true)]
async fn wrong_passwords_are_counted_and_lock() {
    let here = BankFixture::open().await;
    let (alice, _) = here.subscriber(1, false).await;
    let wrong = || json!({"method": "bank_card", "amount": "1.00", "payment_password": "730951"});
    for attempt in 0..5 {
        let response = here.execute(&alice, &format!("w-{attempt}"), wrong()).await;
        response.problem(422, "wrong_password");
        assert!(!String::from_utf8_lossy(&response.bytes).contains("730951"), "a password is never repeated");
    }
    let response = here.execute(&alice, "t-1", by_bank("1.00")).await;
    response.problem(422, "password_locked");
    assert!(response.json()["until"].is_string(), "{}", response.json());
    assert_eq!(here.card(), (ON_CARD, 0));
}

#[tokio::test(start_paused = true)]
async fn invalid_bank_top_up_names_the_field() {
    let here = BankFixture::open().await;
    let alice = here.api.account(1, 0).await;
    let before = here.api.node.commands();
    let counterparty = |field: &str, value: Value| {
        let mut body = by_bank("1.00");
        body[field] = value;
        body
    };
    let without = |field: &str| {
        let mut body = by_bank("1.00");
        body.as_object_mut().unwrap().remove(field);
        body
    };
    for (body, code, field) in [
        (without("amount"), "missing_field", "amount"),
        (without("payment_password"), "missing_field", "payment_password"),
        (counterparty("amount", json!("1.001")), "invalid_amount", "amount"),
        (counterparty("payment_password", json!("12345")), "invalid_password", "payment_password"),
        (counterparty("card_pin", json!("730955118842907716")), "conflicting_fields", "card_pin"),
    ] {
        assert_eq!(here.execute(&alice, "key", body).await.problem(400, code).as_deref(), Some(field));
    }
    let cash = json!({"method": "cash", "amount": "1.00", "payment_password": TEST_PASSWORD});
    let response = here.execute(&alice, "key", cash).await;
    assert_eq!(response.problem(400, "conflicting_fields").as_deref(), Some("payment_password"));
    assert_eq!(here.api.node.commands(), before, "something moved");
    // A subscriber without a card, an account that is not virtual, and one that does not exist.
    here.execute(&alice, "key-1", by_bank("1.00")).await.problem(422, "no_bank_account");
    let card = bound(&here.api, 1, false).await;
    here.execute(&card, "key-2", by_bank("1.00")).await.problem(422, "account_kind_unsupported");
    here.execute("A20260101120000000-44-00001", "key-3", by_bank("1.00")).await.problem(404, "account_not_found");
    let path = format!("/v1/accounts/{alice}/top-ups");
    let without = here.api.second_node(|context| context.rails.bank = None);
    let response = execute(&without, TestRequest::post(&path, "key-4", &by_bank("1.00"))).await;
    assert_eq!(response.problem(422, "top_up_method_unsupported").as_deref(), Some("method"));
    let id: AccountId = alice.parse().unwrap();
    assert_eq!(here.api.node.context.replica.read(|state| state.account(id).unwrap().open_orders), 0);
}

#[tokio::test(start_paused = true)]
async fn journal_records_settlement_data_of_bank_top_up() {
    let here = BankFixture::open().await;
    let (account, _) = here.subscriber(1, false).await;
    let accepted = here.execute(&account, "card", by_bank("50.00")).await.is(202);
    assert_eq!(here.final_state(&accepted).await["status"], "credited");
    let cash = json!({"method": "cash", "amount": "1.00"});
    here.execute(&account, "cash", cash).await.is(201);
    let reference = "20260101000042".to_owned();
    let pushed =
        command::PushTopUp { msisdn: local(1), amount: Money::yuan(2), reference: reference.clone(), bank_name: None };
    let replica = &here.api.node.context.replica;
    let reply = replica.propose(CommandEnvelope::internal(Command::PushTopUp(pushed))).await.unwrap();

    replica.journal_store().watch().wait_for(|upto| *upto >= reply.index).await.unwrap();
    let journal = replica.journal_store().page(RecordPosition::new(1, 0), 10_000).unwrap().records;
    let sources: Vec<_> = journal
        .iter()
        .filter_map(|record| match &record.body {
            JournalBody::TopUpFrom { source, .. } => Some(source.clone()),
            _ => None,
        })
        .collect();
    assert_eq!(sources, [TopUpSource::Agent("counter".into()), TopUpSource::Bank(reference)]);
    let settled = journal.iter().find_map(|record| match &record.body {
        JournalBody::CallSettles { reference, on, .. } => Some((record.at, reference.clone(), *on)),
        _ => None,
    });
    let (at, reference, on) = settled.expect("the bank says on which day it settles");
    assert_eq!((on, reference.len()), (at.business_day(), 6));
}

#[tokio::test(start_paused = true)]
async fn evicted_top_up_is_read_and_replayed() {
    let fixture = BankFixture::open().await;
    let (account, _) = fixture.subscriber(1, false).await;
    let first = fixture.execute(&account, "first", by_bank("10.00")).await.is(202);
    let done = fixture.final_state(&first).await;
    fixture.api.node.evict_all().await;
    assert_eq!(steps(&fixture.final_state(&first).await), steps(&done));
    assert_eq!(fixture.execute(&account, "first", by_bank("10.00")).await.is(202).bytes, first.bytes);
    assert_eq!(fixture.card(), (ON_CARD - 1_000, 0));
}
