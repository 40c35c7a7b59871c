//! Fetches the simulators' ledgers through their routers and parses them with the platform's readers.

use std::io::Cursor;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::Request;
use http_body_util::BodyExt;
use mpss_formats::{FileExpectations, FileLimits, Layout, Summary};
use mpss_gateways::bank::iso8583::{Institution, Message, MessageType, MonthDay, MonthDayTime, OriginalData};
use mpss_gateways::bank::iso8583::{ProcessingCode, Stan, TimeOfDay, number};
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::recharge::{RechargeLink, RechargeRequest};
use mpss_runtime::MovableClock;
use mpss_runtime::real::TokioClock;
use mpss_secrets::pan::Pan;
use serde_json::{Value, json};
use tower::ServiceExt;

use super::*;
use crate::bank::{BankHost, BankSimulator, CustodySimulator, PayerProfile};
use crate::faults::{FaultProfile, ScriptedFault};
use crate::ismp::IsmpSimulator;
use crate::recharge::RechargeSimulator;

const CARD: &str = "6200000000000000001";
const DAY_MS: i64 = 86_400_000;

fn first_day() -> BusinessDay {
    "2026-11-23".parse().expect("a date")
}

/// Returns a clock set to noon of the first day.
fn clock() -> Arc<MovableClock> {
    let machine = Arc::new(TokioClock::new());
    let ahead_ms = first_day().start().0.cast_signed() + DAY_MS / 2 - machine.wall_ms().cast_signed();
    MovableClock::new(machine, ahead_ms)
}

async fn send(router: &Router, method: &str, path: &str, body: impl ToString) -> (StatusCode, Vec<u8>) {
    let request = Request::builder().method(method).uri(path).header("content-type", "application/json");
    let response = router.clone().oneshot(request.body(Body::from(body.to_string())).expect("a request")).await;
    let (parts, body) = response.expect("a response").into_parts();
    (parts.status, body.collect().await.expect("a body").to_bytes().to_vec())
}

/// Parses a file as the platform does, into `kind our_id amount status` per line.
async fn read(router: &Router, path: &str, layout: &str, expected: FileExpectations<'_>) -> (Vec<String>, Summary) {
    let (status, file) = send(router, "GET", path, "").await;
    assert_eq!(status, StatusCode::OK, "{}", String::from_utf8_lossy(&file));
    let (layout, mut lines) = (Layout::built_in(layout).expect("a layout"), Vec::new());
    let summary = mpss_formats::read(&layout, Cursor::new(file), &expected, FileLimits::default(), |line| {
        lines.push(format!("{} {} {} {}", line.kind, line.our_id, line.amount_fen, line.status.name()));
    });
    (lines, summary.expect("a whole file"))
}

async fn lines(router: &Router, counterparty: &str, day: BusinessDay, query: &str) -> Vec<String> {
    let expected = FileExpectations::new(counterparty, day);
    read(router, &format!("/simulator/books/{day}{query}"), "canonical", expected).await.0
}

fn message(kind: MessageType, serial: u32, fen: i64) -> Message {
    let mut message = Message::new(kind);
    let (date, time) = (MonthDay::new(11, 23).expect("a date"), TimeOfDay::new(12, 0, 0).expect("a time"));
    message.set_transmission_time(MonthDayTime { date, time });
    message.set_stan(Stan::new(serial).expect("a trace number"));
    message.set_acquirer(&Institution::new("48024400").expect("an institution"));
    message.set_pan(&Pan::new(CARD).expect("a card"));
    message.set_processing_code(ProcessingCode::PURCHASE);
    message.set_amount(Money::fen(fen)).expect("an amount");
    message.set(number::CONDITION, "08").expect("two digits");
    message.set(number::RETRIEVAL_REFERENCE, format!("{serial:012}")).expect("twelve digits");
    message
}

/// Executes the next request without responding, and drops all later ones.
fn done_then_silent() -> FaultProfile {
    FaultProfile { next: vec![ScriptedFault::ResponseLost], lost: 1_000_000, ..FaultProfile::default() }
}

#[tokio::test]
async fn bank_books_transactions_on_reported_settlement_day() {
    let clock = clock();
    let bank = BankSimulator::new(0).with_clock(clock.clone());
    bank.host.lock().profile.chargeback = 0;
    let (router, day) = (bank.router(), first_day());
    let settles = |serial, fen| {
        let (response, _) = bank.process(&message(MessageType::FinancialRequest, serial, fen)).expect("a response");
        response.settlement_date().expect("field 15").map(MonthDay::day)
    };
    assert_eq!([settles(1, 1_000), settles(1, 1_000)], [Some(23); 2], "a duplicate is not booked again");

    bank.faults.set_profile_for(CARD, done_then_silent());
    let purchase = message(MessageType::FinancialRequest, 2, 6_000);
    let mut reversal = message(MessageType::ReversalAdvice, 3, 6_000);
    reversal.set_original_data(&OriginalData::of(&purchase).expect("its keys"));
    assert!(bank.process(&purchase).is_some_and(|(_, faults)| faults.response_lost));
    assert!(bank.process(&reversal).is_none());
    let debits = ["debit 000000000001 1000 done", "debit 000000000002 6000 done"];
    assert_eq!(lines(&router, "bank", day, "").await, debits, "the 0420 was not carried out");
    assert!(lines(&router, "bank", day, "?province=51").await.is_empty());

    bank.faults.set_profile_for(CARD, FaultProfile::default());
    clock.advance(clock.ahead_ms() + DAY_MS);
    send(&router, "POST", "/simulator/bank/day-cut", "").await;
    bank.process(&reversal).expect("a response");
    assert_eq!(
        lines(&router, "bank", day.next(), "").await,
        ["void 000000000003 6000 done"],
        "a cut after midnight skips no day"
    );
    send(&router, "POST", "/simulator/bank/day-cut", "").await;
    assert_eq!(settles(4, 500), Some(25), "a cut before midnight opens the next day");
    assert_eq!(lines(&router, "bank", day, "").await, debits);
    assert_eq!(send(&router, "GET", "/simulator/books/yesterday", "").await.0, StatusCode::BAD_REQUEST);
}

fn key(serial: u8) -> String {
    format!("C20261123040000000-51-{serial:05}")
}

#[tokio::test]
async fn holds_are_not_booked_and_calls_are_filed_by_province() {
    let router = IsmpSimulator::new(0).with_clock(clock()).router();
    for (serial, command, of) in
        [(1, "reserve", None), (2, "confirm", Some(1)), (3, "credit", Some(2)), (4, "credit", None)]
    {
        let call = json!({ "key": key(serial), "operation": command, "msisdn": "18912345678", "amount_fen": 600, "of": of.map(key) });
        send(&router, "POST", "/ismp/v1/calls", call).await;
    }
    let expected =
        [("capture", 2), ("refund", 3), ("credit", 4)].map(|(kind, n)| format!("{kind} {} 600 done", key(n)));
    assert_eq!(lines(&router, "ismp", first_day(), "?province=51").await, expected);
    assert!(lines(&router, "ismp", first_day(), "").await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn recharge_card_faults_apply_to_queries_about_its_use() {
    const PIN: &str = "730955118842907716";
    let platform = RechargeSimulator::new(0).with_clock(clock());
    let router = platform.router();
    send(&router, "PUT", &format!("/simulator/recharge/cards/{PIN}"), json!({ "worth_fen": 5_000 })).await;
    let call = |body: Value| RechargeRequest::Call(serde_json::from_value(body).expect("a call"));
    let outcome = async |request| platform.exchange(request, Duration::from_secs(1)).await.map(drop);
    let set_aside = call(json!({ "key": key(1), "operation": "set_aside", "msisdn": "18912345678", "pin": PIN }));
    assert_eq!(outcome(set_aside).await, Ok(()));
    platform.faults.set_profile_for(PIN, done_then_silent());
    let used = call(json!({ "key": key(2), "operation": "use", "msisdn": "18912345678", "of": key(1) }));
    assert_eq!(outcome(used).await, Err(ExchangeError::Unknown));
    assert_eq!(outcome(RechargeRequest::Query(key(2))).await, Err(ExchangeError::Unknown));
    assert_eq!(
        lines(&router, "recharge", first_day(), "?province=51").await,
        [format!("capture {} 5000 done", key(2))]
    );
}

#[tokio::test]
async fn bank_pays_its_books_into_custody_net_of_fees_and_chargebacks() {
    let clock = clock();
    let bank = BankSimulator::new(0).with_clock(clock.clone());
    let mut custody = CustodySimulator::new(0, clock.clone());
    custody.add_payer("bank", &bank.host, BankHost::books);
    let router = bank.router().merge(custody.into_router());
    let ok = async |method: &str, path: &str, body: Value| {
        let (status, body) = send(&router, method, &format!("/simulator/{path}"), body).await;
        assert_eq!(status, StatusCode::OK, "{}", String::from_utf8_lossy(&body));
        serde_json::from_slice::<Value>(&body).expect("JSON")
    };
    ok("PUT", "custody/payers/*", json!(PayerProfile::punctual())).await;
    ok("PUT", "custody/profile", json!({ "holidays": ["2026-11-24"] })).await;
    let disputed = json!({ "chargeback": 1_000_000, "chargeback_reversal": 1_000_000, "dispute_days_max": 1 });
    ok("PUT", "bank/profile", disputed).await;
    let voided = message(MessageType::FinancialRequest, 2, 6_000);
    let mut reversal = message(MessageType::ReversalAdvice, 3, 6_000);
    reversal.set_original_data(&OriginalData::of(&voided).expect("its keys"));
    for request in [message(MessageType::FinancialRequest, 1, 250), voided, reversal] {
        bank.process(&request).expect("a response");
    }
    ok("PUT", "bank/profile", json!({ "chargeback": 0 })).await;
    bank.process(&message(MessageType::FinancialRequest, 4, 10_000)).expect("a response");
    let forced = json!({ "our_id": "000000000004", "amount_fen": 1_000 });
    ok("POST", "bank/chargebacks", forced.clone()).await;
    assert_eq!(send(&router, "POST", "/simulator/bank/chargebacks", forced).await.0, StatusCode::BAD_REQUEST);
    let fees: Vec<_> = bank.host.lock().books().lines().map(|line| line.fee.as_fen()).collect();
    assert_eq!(fees, [2, 36, 36, 60, 0]);

    clock.advance(clock.ahead_ms() + 2 * DAY_MS);
    assert_eq!(lines(&router, "bank", first_day().next(), "").await, ["chargeback 000000000001 250 done"]);
    assert_eq!(send(&router, "GET", "/simulator/custody/statements/2026-11-24", "").await.0, StatusCode::NOT_FOUND);
    assert_eq!(ok("GET", "custody/account", Value::Null).await["balance_fen"], 248 + 9_940 - 1_000 - 250);
    ok("POST", "bank/chargebacks/000000000004/reversal", Value::Null).await;
    ok("POST", "custody/debits", json!({ "amount_fen": 7 })).await;
    clock.advance(clock.ahead_ms() + DAY_MS);
    assert_eq!(ok("GET", "custody/account", Value::Null).await["balance_fen"], 248 + 9_940 - 7);
}
