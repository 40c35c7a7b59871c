//! Reversals and refunds: undelivered products, a partial refund, and a refund to a frozen account.

use mpss_client::{endpoints, yuan};
use serde_json::json;

use super::demo_products::{DemoProducts, province};
use crate::command_line::Failure;
use crate::demo::runner::{DayRunner, PlacedOrder, Purchase};
use crate::demo::subscribers::{DemoSubscriber, PASSWORD};

/// One SP refuses to deliver and one does not respond; both orders are reversed.
pub(super) async fn not_delivered(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("冲正", "Reversal: the SP refuses to deliver, or does not respond before its deadline");
    let local = runner.subscribers.local.clone();
    runner.buys_and_gets(&local, Purchase::of(&products.cinema, 1), "reversed").await?;
    runner.buys_and_gets(&local, Purchase::of(&products.night_snack, 1), "reversed").await?;
    // Once it responds again, the SP receives the reversal of its order.
    let (simulator, path) = (runner.cluster.sp_url(), format!("/simulator/sps/{}", runner.of_day("late-kitchen")));
    let response = runner.caller.put(std::slice::from_ref(&simulator), &path, &json!({ "mode": "accepts" })).await?;
    runner.expect_success("深夜食堂", "is back", response);
    Ok(())
}

/// Refunds part of the roaming purchase, across provinces.
pub(super) async fn partial_refund(runner: &mut DayRunner<'_>, lounge: Option<PlacedOrder>) -> Result<(), Failure> {
    const PART: i128 = 3_000;
    const TOO_MUCH: i128 = 6_000;
    runner.section("退款", "Partial refund, to the account that paid");
    let traveller = runner.subscribers.traveller.clone();
    let Some(order) = lounge else { return Ok(()) };
    refund(runner, &traveller, &order, PART, "partly_refunded").await?;
    let request = endpoints::refund_order(&order.id, &yuan(TOO_MUCH), "more than is left");
    let response = runner.caller.send(&runner.urls(order.province), &request).await?;
    runner.refused("白云机场", &format!("refunds {} more", yuan(TOO_MUCH)), "refund_exceeds_paid", &response);
    Ok(())
}

pub(super) async fn refund(
    runner: &mut DayRunner<'_>,
    buyer: &DemoSubscriber,
    order: &PlacedOrder,
    amount: i128,
    status: &str,
) -> Result<(), Failure> {
    let actor = DayRunner::actor(buyer);
    let urls = runner.urls(order.province);
    let started = std::time::Instant::now();
    let response =
        runner.caller.send(&urls, &endpoints::refund_order(&order.id, &yuan(amount), "buyer request")).await?;
    if runner.expect_success(&actor, "gets a refund", response).is_none() {
        return Ok(());
    }
    let abandon = started + std::time::Duration::from_secs(10);
    loop {
        let now = runner.settled(order).await?;
        if now.text("status") == status && now.text("refunded") == yuan(amount) {
            break;
        }
        if std::time::Instant::now() > abandon {
            runner.report_failure(&actor, format!("gets {} back: must be {status}, and is {now}", yuan(amount)));
            return Ok(());
        }
        tokio::time::sleep(crate::demo::cluster::POLL_INTERVAL).await;
    }
    // One SMS reports the money, and one names the maker and the checker.
    runner.moved(buyer.msisdn, amount, 2);
    let place = order.province;
    let what = format!("gets {} of order {} back from {}", yuan(amount), order.id, place.name_zh());
    runner.report_success(&actor, &what, Some(amount), started.elapsed());
    Ok(())
}

/// A frozen account cannot pay, but refunds are still credited to it.
pub(super) async fn frozen_account(
    runner: &mut DayRunner<'_>,
    products: &DemoProducts,
    card: Option<PlacedOrder>,
) -> Result<(), Failure> {
    runner.section("账户冻结", "Frozen account: no debits, but refunds are still credited");
    let careful = runner.subscribers.careful.clone();
    let (actor, urls) = (DayRunner::actor(&careful), runner.urls(careful.home));
    let Some(account) = runner.wallets.get(&careful.msisdn).map(|wallet| wallet.account.clone()) else { return Ok(()) };
    let response = runner.caller.send(&urls, &endpoints::freeze_account(&account, PASSWORD, None)).await?;
    let Some(response) = runner.expect_success(&actor, "freezes the account", response) else { return Ok(()) };
    runner.moved(careful.msisdn, 0, 1);
    runner.report_success(&actor, "freezes the account", None, response.elapsed);
    let purchase = Purchase::of(&products.phone_card, 1).requested_at(province(51));
    runner.may_not_buy(&careful, purchase, "account_frozen").await?;
    if let Some(order) = card {
        refund(runner, &careful, &order, products.phone_card.price, "refunded").await?;
    }
    let response = runner.caller.send(&urls, &endpoints::unfreeze_account(&account, PASSWORD)).await?;
    let Some(response) = runner.expect_success(&actor, "unfreezes the account", response) else { return Ok(()) };
    runner.moved(careful.msisdn, 0, 1);
    runner.report_success(&actor, "unfreezes the account", None, response.elapsed);
    runner.buys(&careful, purchase).await?;
    Ok(())
}
