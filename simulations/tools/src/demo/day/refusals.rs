//! One refusal for each common reason. None moves money, which the final reconciliation confirms.

use mpss_client::endpoints;

use super::demo_products::{DemoProducts, province};
use crate::command_line::Failure;
use crate::demo::runner::{DayRunner, Purchase};
use crate::demo::subscribers::{DemoSubscriber, WRONG_PASSWORD};

/// Number of wrong passwords per day that locks the password.
const FAILURES_MAX: usize = 5;

pub(super) async fn run(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("交易拒绝", "Refusals: each for its reason, and no money moves");
    let subscribers = runner.subscribers.clone();
    let lottery = |quantity| Purchase::of(&products.lottery, quantity);
    runner.may_not_buy(&subscribers.poor, lottery(2), "insufficient_funds").await?;
    runner.may_not_buy(&subscribers.thrifty, lottery(6), "per_payment_limit_exceeded").await?;
    runner.buys(&subscribers.thrifty, lottery(5)).await?;
    runner.may_not_buy(&subscribers.thrifty, lottery(3), "daily_limit_exceeded").await?;
    wrong_passwords(runner, products).await?;
    for (name, msisdn, code) in
        [("某人", subscribers.unknown, "unknown_number"), ("某人", subscribers.foreign, "foreign_operator")]
    {
        let stranger = DemoSubscriber { name, msisdn, home: province(44) };
        let response = runner.try_purchase(msisdn, lottery(1)).await?;
        runner.refused(&format!("{name}      {}", stranger.msisdn), "tries 体彩大乐透", code, &response);
    }
    suspended_sp(runner, products).await?;
    same_request_twice(runner, products).await
}

async fn wrong_passwords(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    let forgetful = runner.subscribers.forgetful.clone();
    let purchase = Purchase::of(&products.lottery, 1);
    let actor = DayRunner::actor(&forgetful);
    for time in 1..=FAILURES_MAX {
        let response = runner.try_purchase(forgetful.msisdn, purchase.password(WRONG_PASSWORD)).await?;
        let what = format!("tries 体彩大乐透, wrong password {time} of {FAILURES_MAX}");
        runner.refused(&actor, &what, "wrong_password", &response);
    }
    // The fifth failure locks the password, which is reported by SMS.
    runner.moved(forgetful.msisdn, 0, 1);
    let response = runner.try_purchase(forgetful.msisdn, purchase).await?;
    runner.refused(&actor, "tries 体彩大乐透, right password", "password_locked", &response);
    Ok(())
}

async fn suspended_sp(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    let urls = runner.urls(products.closed_shop.province);
    let response = runner.caller.send(&urls, &endpoints::suspend_sp(&products.closed_shop.sp)).await?;
    let Some(response) = runner.expect_success("停业商店", "is suspended", response) else { return Ok(()) };
    runner.report_success("停业商店", "is suspended by the operator", None, response.elapsed);
    let local = runner.subscribers.local.clone();
    runner.may_not_buy(&local, Purchase::of(&products.closed_shop, 1), "sp_suspended").await
}

/// A repeated idempotency key replays the response for the same content and is refused for other content.
async fn same_request_twice(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    let local = runner.subscribers.local.clone();
    let actor = DayRunner::actor(&local);
    let urls = runner.urls(products.lottery.province);
    let key = runner.caller.key();
    let one = Purchase::of(&products.lottery, 1);
    let request = one.request(local.msisdn).with_key(&key);
    let first = runner.caller.send(&urls, &request).await?;
    let Some(first) = runner.expect_success(&actor, "buys 体彩大乐透", first) else { return Ok(()) };
    let order =
        crate::demo::runner::PlacedOrder { id: first.text("order_id").to_owned(), province: products.lottery.province };
    runner.orders.push(order.clone());
    runner.moved(local.msisdn, -one.cost(), 1);
    runner.settled(&order).await?;
    let again = runner.caller.send(&urls, &request).await?;
    if again.is_success() && again.replayed && again.text("order_id") == order.id {
        let what = "buys 体彩大乐透, sends the same request again: the same order, paid once";
        runner.report_success(&actor, what, Some(-one.cost()), first.elapsed + again.elapsed);
    } else {
        runner.report_failure(&actor, format!("the same request again must replay {}, but got {again}", order.id));
    }
    let other = Purchase::of(&products.lottery, 3).request(local.msisdn).with_key(key);
    let response = runner.caller.send(&urls, &other).await?;
    runner.refused(&actor, "uses that request id for ×3", "duplicate_request", &response);
    Ok(())
}
