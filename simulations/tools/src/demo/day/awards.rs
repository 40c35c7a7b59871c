//! A winning bet is paid once from the SP's prize pool.

use mpss_client::{CreateAwardRequest, endpoints, yuan};

use super::demo_products::DemoProducts;
use crate::command_line::Failure;
use crate::demo::runner::{DayRunner, Purchase};

/// The deposit into the prize pool, in fen.
pub(super) const POOL: i64 = 100_000;
const PRIZE: i128 = 5_000;

pub(super) async fn run(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("派奖", "Prize payout: from the SP's prize pool, once");
    let local = runner.subscribers.local.clone();
    let (actor, urls) = (DayRunner::actor(&local), runner.urls(products.lottery.province));
    let Some(bet) = runner.buys(&local, Purchase::of(&products.lottery, 1)).await? else { return Ok(()) };
    let award = |reference: &str| {
        endpoints::request_award(&CreateAwardRequest {
            sp_id: products.lottery.sp.as_str().into(),
            reference: reference.into(),
            order_id: bet.id.as_str().into(),
            msisdn: local.msisdn.to_string().into(),
            prize: yuan(PRIZE).into(),
            account_kind: "virtual".into(),
        })
    };
    let early = runner.caller.send(&urls, &award("D-1")).await?;
    runner.refused("南粤彩票", "awards a prize without a pool", "pool_too_small", &early);
    let funded = runner.caller.send(&urls, &endpoints::fund_prize_pool(&products.lottery.sp, &yuan(POOL))).await?;
    let Some(funded) = runner.expect_success("南粤彩票", "funds its pool", funded) else { return Ok(()) };
    runner.report_success("南粤彩票", &format!("pays {} into its prize pool", yuan(POOL)), None, funded.elapsed);
    let first = runner.caller.send(&urls, &award("D-1")).await?;
    let Some(first) = runner.expect_success("南粤彩票", "awards the prize", first) else { return Ok(()) };
    runner.moved(local.msisdn, PRIZE, 1);
    runner.report_success(
        &actor,
        &format!("wins: prize {} of bet {}", yuan(PRIZE), bet.id),
        Some(PRIZE),
        first.elapsed,
    );
    let again = runner.caller.send(&urls, &award("D-1")).await?;
    let Some(again) = runner.expect_success("南粤彩票", "awards it again", again) else { return Ok(()) };
    if again.text("award_id") == first.text("award_id") {
        runner.report_success("南粤彩票", "sends the same award again: the same award, paid once", None, again.elapsed);
    } else {
        runner.report_failure("南粤彩票", format!("the same award must not be another one: {again}"));
    }
    let other = runner.caller.send(&urls, &award("D-2")).await?;
    runner.refused("南粤彩票", "awards the bet under another number", "already_awarded", &other);
    let response = runner.caller.send(&urls, &endpoints::reverse_order(&bet.id, "changed my mind")).await?;
    runner.refused("客服", "wants to reverse the bet", "order_awarded", &response);
    Ok(())
}
