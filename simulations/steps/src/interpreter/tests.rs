//! The interpreter's retries and reports, on a test bed with scripted responses.

use std::collections::VecDeque;
use std::time::Duration;

use mpss_domain::{JournalRecord, LogTime, Money, Msisdn, ProvinceId, Refusal};
use mpss_routing::PeerReply;
use mpss_runtime::real::TokioClock;
use mpss_runtime::{BoxFuture, Clock};
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::{
    ApiCall, ExternalAccount, Fault, FaultPeriod, Message, PartnerChange, RunResult, Script, Sp, StepStatus, TestBed,
    Timing, Topology, run,
};

/// Gives each response once, and none after the last. Status 0 is a lost response.
struct ScriptedBed {
    clock: TokioClock,
    responses: Mutex<VecDeque<(u16, Value)>>,
    keys: Mutex<Vec<String>>,
}

fn ready<'a, T: Send + 'a>(value: T) -> BoxFuture<'a, T> {
    Box::pin(std::future::ready(value))
}

impl TestBed for ScriptedBed {
    fn clock(&self) -> &dyn Clock {
        &self.clock
    }

    fn timing(&self) -> Timing {
        Timing { step_timeout: Duration::from_secs(5), poll_interval: Duration::from_secs(1) }
    }

    fn run_id(&self) -> String {
        "r".to_owned()
    }

    fn new_number(&self, _: ProvinceId) -> Result<Msisdn, String> {
        Ok(Msisdn::new(18_912_345_678).expect("a number"))
    }

    fn webhook_url(&self, name: &str) -> String {
        format!("http://{name}")
    }

    fn isag_sp(&self, _: ProvinceId) -> BoxFuture<'_, Result<Sp, String>> {
        ready(Err("there is no ISAG".to_owned()))
    }

    fn send(&self, call: ApiCall) -> BoxFuture<'_, Option<PeerReply>> {
        self.keys.lock().extend(call.request.key);
        let response = self.responses.lock().pop_front().filter(|(status, _)| *status != 0);
        ready(response.map(|(status, body)| PeerReply { status, headers: Vec::new(), body: body.to_string().into() }))
    }

    fn send_sms<'a>(&'a self, _: ProvinceId, _: Msisdn, _: &'a str) -> BoxFuture<'a, Result<(), String>> {
        ready(Ok(()))
    }

    fn received_sms(&self, _: Msisdn) -> BoxFuture<'_, Vec<String>> {
        ready(Vec::new())
    }

    fn change_partner(&self, _: PartnerChange) -> BoxFuture<'_, Result<(), String>> {
        ready(Ok(()))
    }

    fn external_balance(&self, _: ExternalAccount, _: Msisdn) -> BoxFuture<'_, Result<Money, String>> {
        ready(Ok(Money::ZERO))
    }

    fn inject(&self, _: Fault, _: Option<Duration>) -> BoxFuture<'_, Result<(), String>> {
        ready(Ok(()))
    }

    fn heal(&self) -> BoxFuture<'_, Result<(), String>> {
        ready(Ok(()))
    }

    fn journal(&self, _: ProvinceId, _: LogTime) -> BoxFuture<'_, Option<Vec<JournalRecord>>> {
        ready(Some(Vec::new()))
    }

    fn messages(&self) -> Vec<Message> {
        Vec::new()
    }

    fn faults(&self) -> Vec<FaultPeriod> {
        Vec::new()
    }
}

/// Runs `steps` from line 4 on, after a product and a subscriber are set up. Returns the keys that they sent, too.
async fn run_steps(steps: &str, responses: Vec<(u16, Value)>) -> (RunResult, Vec<String>) {
    let set_up = [
        (201, json!({ "sp_id": "S1-44-1" })),
        (201, json!({ "product_id": "G1-44-1" })),
        (201, json!({ "account_id": "A1-44-1", "kind": "virtual" })),
    ];
    let responses = Mutex::new(set_up.into_iter().chain(responses).collect());
    let bed = ScriptedBed { clock: TokioClock::new(), responses, keys: Mutex::default() };
    let text = format!("admit shop in=44\nupload tea sp=shop price=3.00\nopen alice in=44\n{steps}");
    let topology = Topology { provinces: vec!["44".parse().expect("a province")], replicas: 3, seconds: None };
    let script = Script::parse(&text, 1, &topology).expect("valid steps");
    let result = Box::pin(run(&bed, &script)).await;
    (result, bed.keys.into_inner().split_off(3))
}

/// Returns the response for an order that has `events` in its timeline.
fn order(number: u32, status: &str, events: &[(&str, &str)]) -> (u16, Value) {
    let at = "2026-01-01T04:00:00.000Z";
    let item = |(event, detail): &(&str, &str)| json!({ "at": at, "event": event, "detail": detail, "log_index": 1 });
    let product = json!({
        "product_id": "G20260101120000000-44-00001", "version": 1, "sp_id": "S20260101120000000-44-00001",
        "sp_name": "", "title": "", "application": "card_sale", "price": "3.00",
    });
    let timeline: Vec<Value> = events.iter().map(item).collect();
    let body = json!({
        "order_id": format!("O20260101120000000-44-{number:05}"), "status": status, "msisdn": "18912345678",
        "serving_province": "44", "home_province": "44", "location": "44", "scope": "local", "product": product,
        "quantity": 1, "amount": "3.00", "refunded": "0.00", "refund_pending": "0.00", "account_kind": null,
        "payment_id": "P20260101120000000-44-00001", "channel": "api", "timeline": timeline, "log_index": 1,
    });
    (200, body)
}

#[tokio::test(start_paused = true)]
async fn indefinite_response_is_retried_with_the_same_key() {
    let transient = json!({ "code": "upgrade_in_progress", "number": 10_001 });
    let responses = vec![(0, Value::Null), (503, Value::Null), (422, transient), (200, Value::Null)];
    let (result, keys) = run_steps("freeze alice", responses).await;
    assert!(result.has_passed(), "{result:#?}");
    assert_eq!(keys, ["r-4-1"; 4]);
}

#[tokio::test(start_paused = true)]
async fn unexpected_result_is_described_and_later_steps_are_skipped() {
    let steps = "order o1 buyer=alice product=tea -> refused unavailable\nheal";
    let (result, _) = run_steps(steps, vec![order(1, "paying", &[])]).await;
    let failed = result.failed_step().expect("a failed step");
    assert_eq!((failed.expected.as_str(), failed.actual.as_str()), ("refused unavailable", "accepted, status paying"));
    assert_eq!(result.steps().last().map(|step| step.status), Some(StepStatus::Skipped));
}

#[tokio::test(start_paused = true)]
async fn assertion_that_never_holds_fails_with_the_last_value() {
    let responses = vec![(200, json!({ "balance": "1.00" })); 10];
    let (result, _) = run_steps("account alice balance=2.00", responses).await;
    assert_eq!(result.failed_step().map(|step| step.actual.as_str()), Some("balance=1.00"));
    let (result, _) =
        run_steps("order o1 buyer=alice product=tea\nsee-cdrs o1 charge=3.00", vec![order(1, "", &[])]).await;
    assert_eq!(result.failed_step().map(|step| step.actual.as_str()), Some("none"));
}

#[tokio::test(start_paused = true)]
async fn order_is_placed_again_after_a_timeout_but_not_after_a_refusal() {
    let responses = vec![
        order(1, "paying", &[]),
        order(1, "reversing", &[]),
        order(1, "reversed", &[("late_payment", "")]),
        order(2, "paying", &[]),
        order(2, "declined", &[("declined", "insufficient_funds: too low")]),
    ];
    let (result, keys) = run_steps("order o1 buyer=alice product=tea attempts=5", responses).await;
    let actual = result.failed_step().map(|step| step.actual.as_str());
    assert_eq!(actual, Some("refused insufficient_funds: status declined, in attempt 2"));
    assert_eq!(keys, ["r-4-1", "r-4-2"]);
}

#[tokio::test(start_paused = true)]
async fn assertion_fails_at_once_if_the_order_has_ended_otherwise() {
    for (options, pending, has_passed) in [("", "0.00", false), ("", "3.00", true), ("within=5s", "0.00", true)] {
        let mut delivered = order(1, "delivered", &[]);
        delivered.1["refund_pending"] = json!(pending);
        let responses = vec![order(1, "paying", &[]), delivered, order(1, "refunded", &[])];
        let steps = format!("order o1 buyer=alice product=tea\nsee-order o1 status=refunded {options}");
        let (result, _) = run_steps(&steps, responses).await;
        assert_eq!(result.has_passed(), has_passed, "{options} {pending}: {result:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn transfer_is_made_again_after_a_timeout_and_its_assertion_fails_at_once() {
    let accepted = |id: &str| (201, json!({ "transfer_id": id, "status": "debiting" }));
    let responses = vec![
        accepted("T1-44-1"),
        (200, json!({ "status": "returned", "returned_because": Refusal::Unresolved.code(), "final_at": "" })),
        accepted("T1-44-2"),
        (200, json!({ "status": "completed", "final_at": "" })),
        (200, json!({ "status": "completed", "final_at": "" })),
        (200, json!({ "status": "returned", "final_at": "" })),
    ];
    let steps = "transfer t1 payer=alice payee=alice amount=1.00 attempts=2\nsee-transfer t1 status=returned";
    let (result, keys) = run_steps(steps, responses).await;
    assert_eq!(result.failed_step().map(|step| (step.line, step.actual.as_str())), Some((5, "status=completed")));
    assert_eq!(keys, ["r-4-1", "r-4-2"]);
}

#[tokio::test(start_paused = true)]
async fn request_in_a_block_overtakes_a_held_one_and_end_counts_the_accepted() {
    for (count, has_passed) in [("1", true), ("0|2", false)] {
        let steps = format!(
            "hold request times=1\ntogether\nfreeze alice -> refused account_closed\nclose alice\n\
             await request.response\nrelease request\nend accepted={count}"
        );
        let responses = vec![(200, Value::Null), (422, json!({ "code": "account_closed" }))];
        let (result, keys) = run_steps(&steps, responses).await;
        assert_eq!(keys, ["r-7-1", "r-6-1"]);
        assert_eq!(result.has_passed(), has_passed, "{result:#?}");
        assert_eq!(result.steps().last().map(|step| step.actual.as_str()), Some("accepted=1"));
    }
}

#[tokio::test(start_paused = true)]
async fn fault_that_meets_no_message_fails() {
    for steps in ["drop payment\nheal", "crash leader:44 at=payment", "await payment", "hold payment\nrelease payment"]
    {
        let (result, _) = run_steps(steps, Vec::new()).await;
        assert_eq!(result.failed_step().map(|step| step.actual.as_str()), Some("no payment was sent"), "{steps}");
    }
}

#[tokio::test(start_paused = true)]
async fn fault_that_hits_fewer_messages_than_stated_fails() {
    let (result, _) = run_steps("duplicate request times=2\nfreeze alice", vec![(200, Value::Null); 2]).await;
    assert_eq!(result.failed_step().map(|step| step.actual.as_str()), Some("request was sent fewer than 2 times"));
}

#[tokio::test(start_paused = true)]
async fn delay_runs_out_after_heal_and_the_last_step() {
    let steps = "hold request for=1m\nfreeze alice within=1s -> unknown\nheal";
    let (result, _) = run_steps(steps, vec![(200, Value::Null)]).await;
    assert!(result.has_passed(), "{result:#?}");
    assert_eq!(result.faults[0].to_ms, Some(result.faults[0].from_ms + 60_000));
}

#[tokio::test(start_paused = true)]
async fn release_fails_if_the_receiver_does_not_respond() {
    let (result, _) = run_steps("hold request\nfreeze alice within=1s -> unknown\nrelease request", Vec::new()).await;
    assert!(result.failed_step().is_some_and(|step| step.actual.starts_with("no request has arrived")), "{result:#?}");
}

#[tokio::test(start_paused = true)]
async fn either_holds_only_if_all_assertions_of_one_outcome_do() {
    let steps =
        "either within=0s\naccount alice balance=1.00\naccount alice held=0.00\nor\naccount alice balance=2.00\nend";
    for (balance, held, actual) in [
        ("1.00", "0.00", Ok("outcome 1: balance=1.00; held=0.00")),
        ("2.00", "0.00", Ok("outcome 2: balance=2.00")),
        (
            "1.00",
            "3.00",
            Err("outcome 1, account alice held=0.00: held=3.00; outcome 2, account alice balance=2.00: balance=1.00"),
        ),
    ] {
        let (result, _) = run_steps(steps, vec![(200, json!({ "balance": balance, "held": held })); 3]).await;
        let found = result.steps().last().map_or("", |step| step.actual.as_str());
        assert_eq!(if result.has_passed() { Ok(found) } else { Err(found) }, actual);
    }
}

#[test]
fn code_in_sms_is_masked_and_other_numbers_are_not() {
    assert_eq!(super::handset::masked("验证码482913，18912345678，26.00元"), "验证码******，18912345678，26.00元");
}
