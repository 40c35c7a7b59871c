//! A winning bet is paid once from the SP's prize pool.

use mpss_api_types::{endpoints, yuan};
use serde_json::json;

use super::shelf::Shelf;
use crate::command_line::Failure;
use crate::demo::stage::{Purchase, Stage};

const POOL: i128 = 100_000;
const PRIZE: i128 = 5_000;

pub(super) async fn play(stage: &mut Stage<'_>, shelf: &Shelf) -> Result<(), Failure> {
    stage.scene("派奖", "Prize payout: from the SP's prize pool, once");
    let local = stage.cast.local.clone();
    let (who, doors) = (Stage::who(&local), stage.doors(shelf.lottery.place));
    let Some(bet) = stage.buys(&local, Purchase::of(&shelf.lottery, 1)).await? else { return Ok(()) };
    let award = |reference: &str| {
        json!({
            "sp_id": shelf.lottery.sp, "reference": reference, "order_id": bet.id,
            "msisdn": local.msisdn.to_string(), "prize": yuan(PRIZE), "account_kind": "virtual",
        })
    };
    let early = stage.caller.post(&doors, "/v1/awards", &award("D-1")).await?;
    stage.refused("南粤彩票", "awards a prize without a pool", "pool_too_small", &early);
    let pool = format!("/v1/sps/{}/prize-pool", shelf.lottery.sp);
    let body = json!({ "amount": yuan(POOL), "direction": "in" });
    let funded = stage.caller.post(&doors, &pool, &body).await?;
    let Some(funded) = stage.must("南粤彩票", "funds its pool", funded) else { return Ok(()) };
    stage.good("南粤彩票", &format!("pays {} into its prize pool", yuan(POOL)), None, funded.elapsed);
    let first = stage.caller.post(&doors, "/v1/awards", &award("D-1")).await?;
    let Some(first) = stage.must("南粤彩票", "awards the prize", first) else { return Ok(()) };
    stage.moved(local.msisdn, PRIZE, 1);
    stage.good(&who, &format!("wins: prize {} of bet {}", yuan(PRIZE), bet.id), Some(PRIZE), first.elapsed);
    let again = stage.caller.post(&doors, "/v1/awards", &award("D-1")).await?;
    let Some(again) = stage.must("南粤彩票", "awards it again", again) else { return Ok(()) };
    if again.text("award_id") == first.text("award_id") {
        stage.good("南粤彩票", "sends the same award again: the same award, paid once", None, again.elapsed);
    } else {
        stage.bad("南粤彩票", format!("the same award must not be another one: {again}"));
    }
    let other = stage.caller.post(&doors, "/v1/awards", &award("D-2")).await?;
    stage.refused("南粤彩票", "awards the bet under another number", "already_awarded", &other);
    let answer = stage.caller.send(&doors, &endpoints::reverse_order(&bet.id, "changed my mind")).await?;
    stage.refused("客服", "wants to reverse the bet", "order_awarded", &answer);
    Ok(())
}
