//! A wallet that moves to the unified payment platform (UPP), and is topped up and debited there.

use std::time::{Duration, Instant};

use mpss_client::{Response, endpoints, fen, yuan};
use serde_json::json;

use crate::command_line::Failure;
use crate::demo::cluster::POLL_INTERVAL;
use crate::demo::runner::DayRunner;
use crate::demo::subscribers::{DemoSubscriber, PASSWORD};

/// The balance before the move, and the top-up after it, in fen.
const OPENING: i128 = 6_000;
const TOP_UP: i128 = 2_000;
/// Timeout for a change to reach the UPP.
const SWEEP_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) async fn run(runner: &mut DayRunner<'_>) -> Result<(), Failure> {
    runner.section("统一支付账户", "A wallet moves to the unified payment platform");
    let (mover, payee) = (runner.subscribers.mover.clone(), runner.subscribers.payee.clone());
    runner.opens(&mover, OPENING, None).await?;
    let Some(account) = runner.wallets.get(&mover.msisdn).map(|wallet| wallet.account.clone()) else { return Ok(()) };
    let (urls, upp) = (runner.urls(mover.home), runner.cluster.simulators().get("upp").cloned().unwrap_or_default());
    let path = format!("/simulator/upp/accounts/{}", mover.msisdn);
    runner.caller.put(&[upp], &path, &json!({ "balance_fen": 0 })).await?;

    let response = runner.session_of(&mover).await?.send(&urls, &endpoints::migrate_wallet(&account, PASSWORD)).await?;
    check(runner, &mover, response, ("moves the wallet to the UPP", 0)).await?;
    let response = runner.caller.send(&urls, &endpoints::top_up_in_cash(&account, &yuan(TOP_UP))).await?;
    check(runner, &mover, response, ("tops up at an agent", TOP_UP)).await?;
    let all = OPENING + TOP_UP;
    let transfer = endpoints::make_transfer(&mover.msisdn.to_string(), &payee.msisdn.to_string(), &yuan(all), PASSWORD);
    let response = runner.caller.send(&urls, &transfer).await?;
    runner.moved(payee.msisdn, all, 1);
    let what = format!("sends it all to {}", payee.name);
    check(runner, &mover, response, (what.as_str(), -all)).await
}

/// Waits until nothing is open and the UPP reports the balance that `change`, in fen, must leave.
async fn check(
    runner: &mut DayRunner<'_>,
    owner: &DemoSubscriber,
    response: Response,
    (what, change): (&str, i128),
) -> Result<(), Failure> {
    let (actor, started) = (DayRunner::actor(owner), Instant::now());
    if runner.expect_success(&actor, what, response).is_none() {
        return Ok(());
    }
    runner.moved(owner.msisdn, change, 1);
    let wallet = &runner.wallets[&owner.msisdn];
    let (request, balance) = (endpoints::account(&wallet.account), wallet.balance);
    loop {
        let now = runner.caller.send(&runner.urls(owner.home), &request).await?;
        let is_idle = fen(now.text("in_transit")) == Some(0) && now.body["open_orders"] == 0;
        if is_idle && fen(now.text("balance")) == Some(balance) {
            let what = format!("{what}: the UPP has {}", yuan(balance));
            runner.report_success(&actor, &what, (change != 0).then_some(change), started.elapsed());
            return Ok(());
        }
        if started.elapsed() > SWEEP_TIMEOUT {
            runner.report_failure(&actor, format!("{what}: the UPP must have {}: {now}", yuan(balance)));
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
