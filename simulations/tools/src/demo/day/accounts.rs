//! Account opening and top-ups.

use crate::command_line::Failure;
use crate::demo::runner::DayRunner;

/// Opening balance of each concurrent buyer, in fen.
const CROWD_CASH: i128 = 10_000;

pub(super) async fn open(runner: &mut DayRunner<'_>) -> Result<(), Failure> {
    runner.section("开户与充值", "Account opening and top-up");
    let subscribers = runner.subscribers.clone();
    runner.opens(&subscribers.traveller, 50_000, None).await?;
    runner.opens(&subscribers.local, 30_000, None).await?;
    runner.opens(&subscribers.payee, 10_000, None).await?;
    runner.opens(&subscribers.careful, 20_000, None).await?;
    runner.opens(&subscribers.poor, 300, None).await?;
    runner.opens(&subscribers.thrifty, 10_000, Some((1_000, 1_500))).await?;
    runner.opens(&subscribers.forgetful, 10_000, None).await?;
    for subscriber in &subscribers.crowd {
        runner.opens(subscriber, CROWD_CASH, None).await?;
    }
    Ok(())
}
