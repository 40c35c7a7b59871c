//! Three attacks. None moves money, which the final reconciliation confirms.

use std::time::{Instant, SystemTime};

use mpss_client::{PlaceOrderRequest, Request, endpoints, yuan};
use mpss_harness::launcher::{Secret, Simulator};
use serde_json::json;

use super::demo_products::DemoProducts;
use crate::command_line::Failure;
use crate::demo::runner::DayRunner;

const ATTACKER: &str = "攻击者";
/// Number of wrong codes that an order allows.
const GUESSES_PER_ORDER: usize = 3;
/// Number of wrong codes that a phone number allows per day.
const GUESSES_PER_DAY: usize = 10;
/// The amount that the bank pushes, in fen.
const TOP_UP: i64 = 2_000;

pub(super) async fn run(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("攻击防御", "Attacks: guessed codes, a replayed bank request, an employee acting alone");
    Box::pin(guessed_codes(runner, products)).await?;
    Box::pin(replayed_top_up(runner)).await?;
    Box::pin(lone_employee(runner, products)).await
}

/// A stranger orders on a subscriber's number, and places a new order whenever one has no guesses left.
async fn guessed_codes(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    let victim = runner.subscribers.claimant.clone();
    let urls = runner.urls(victim.home);
    let msisdn = victim.msisdn.to_string();
    let started = Instant::now();
    let place = endpoints::place_order(&PlaceOrderRequest {
        payment_password: None,
        confirm_by_sms: true,
        ..PlaceOrderRequest::new(&msisdn, &products.lottery.id, "")
    });
    let guess = |order: &str| endpoints::confirm_order(&msisdn, order, "123456", "agree");
    let mut order = String::new();
    for count in 0..GUESSES_PER_DAY {
        if count.is_multiple_of(GUESSES_PER_ORDER) {
            let placed = runner.caller.send(&urls, &place).await?;
            let Some(placed) = runner.expect_success(ATTACKER, "places an order", placed) else { return Ok(()) };
            order = placed.text("order_id").to_owned();
            runner.moved(victim.msisdn, 0, 1);
        }
        let response = runner.caller.send(&urls, &guess(&order)).await?;
        if response.code() != "wrong_code" {
            runner.report_failure(ATTACKER, format!("a guess must be refused as wrong_code, and is {response}"));
        }
    }
    let what = format!("orders as {}, guesses the SMS code {GUESSES_PER_DAY} times", victim.name);
    runner.report_success(ATTACKER, &what, None, started.elapsed());
    let response = runner.caller.send(&urls, &guess(&order)).await?;
    runner.refused(ATTACKER, "guesses again", "sms_codes_locked", &response);
    // The last order would stay open for minutes.
    let reversed = runner.caller.send(&urls, &endpoints::reverse_order(&order, "not ordered by the owner")).await?;
    runner.expect_success("客服", "reverses the order", reversed);
    // An SMS names the maker and the checker.
    runner.moved(victim.msisdn, 0, 1);
    Ok(())
}

/// An eavesdropper repeats a signed top-up: unchanged, and then with another request id.
async fn replayed_top_up(runner: &mut DayRunner<'_>) -> Result<(), Failure> {
    let payee = runner.subscribers.claimant.clone();
    let urls = runner.urls(payee.home);
    let msisdn = payee.msisdn.to_string();
    let reference = runner.of_day("DEMO");
    let bank = [runner.cluster.simulator_url(Simulator::Bank)];
    let push = json!({ "msisdn": msisdn, "amount_fen": TOP_UP, "bank_reference": reference });
    let pushed = runner.caller.post(&bank, &format!("/simulator/bank/top-ups?province={}", payee.home), &push).await?;
    if pushed.body["status"] != 201 {
        runner.report_failure("银行", format!("pushes a top-up: {pushed}"));
        return Ok(());
    }
    let fen = i128::from(TOP_UP);
    runner.moved(payee.msisdn, fen, 1);
    runner.report_success("银行", &format!("pushes a signed top-up to {}", payee.name), Some(fen), pushed.elapsed);

    // The simulator does not keep its request, so the copy is signed here.
    let body = json!({ "msisdn": msisdn, "amount": yuan(fen), "bank_reference": reference });
    let request = Request::post("/v1/bank/top-ups", body).with_key(format!("push-{reference}"));
    let now_ms = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
    let signed = request.clone().signed(&runner.cluster.secret(Secret::Bank(payee.home))).message(now_ms);
    let captured = request.header("mpss-signature", signed.header("mpss-signature").unwrap_or_default());
    let again = runner.caller.send(&urls, &captured).await?;
    if again.is_success() && again.replayed {
        runner.report_success(ATTACKER, "replays the bank's request: not credited again", None, again.elapsed);
    } else {
        runner.report_failure(ATTACKER, format!("a replay must get the first response, but got {again}"));
    }
    let response = runner.caller.send(&urls, &captured.with_key(runner.caller.key())).await?;
    runner.refused(ATTACKER, "replays it with a new request id", "bad_signature", &response);
    Ok(())
}

/// A finance user tries to fund a prize pool with money that never arrived.
async fn lone_employee(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    let (urls, maker) = (runner.urls(products.lottery.province), runner.caller.with_token("dev-finance"));
    let pending = maker.send(&urls, &endpoints::fund_prize_pool(&products.lottery.sp, "9000.00")).await?;
    runner.responded("财务", "invents 9000.00 for a prize pool: awaits approval", 202, &pending);
    let approval = pending.text("approval_id");
    let response = maker.send(&urls, &endpoints::decide_approval(approval, true)).await?;
    runner.refused("财务", "approves it alone", "decided_by_maker", &response);
    let reject = endpoints::decide_approval(approval, false).with_field("reason", "no money has arrived");
    let rejected = runner.caller.with_token("dev-finance-2").send(&urls, &reject).await?;
    runner.responded("财务复核", "rejects it: no money has arrived", 200, &rejected);
    Ok(())
}
