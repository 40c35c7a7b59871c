//! Reversals and refunds: undelivered products, a partial refund, and a refund to a frozen account.

use mpss_api_types::{endpoints, yuan};
use serde_json::json;

use super::shelf::{Shelf, province};
use crate::command_line::Failure;
use crate::demo::cast::{PASSWORD, Person};
use crate::demo::stage::{Bought, Purchase, Stage};

/// One SP refuses to deliver and one does not respond; both orders are reversed.
pub(super) async fn not_delivered(stage: &mut Stage<'_>, shelf: &Shelf) -> Result<(), Failure> {
    stage.scene("冲正", "Reversal: the SP refuses to deliver, or does not respond before its deadline");
    let local = stage.cast.local.clone();
    stage.buys_and_gets(&local, Purchase::of(&shelf.cinema, 1), "reversed").await?;
    stage.buys_and_gets(&local, Purchase::of(&shelf.night_snack, 1), "reversed").await?;
    // Once it responds again, the SP receives the reversal of its order.
    let (simulator, path) = (stage.nation.sp_url(), format!("/simulator/sps/{}", stage.of_day("late-kitchen")));
    let answer = stage.caller.put(std::slice::from_ref(&simulator), &path, &json!({ "mode": "accepts" })).await?;
    stage.must("深夜食堂", "is back", answer);
    Ok(())
}

/// Refunds part of the roaming purchase, across provinces.
pub(super) async fn partial_refund(stage: &mut Stage<'_>, lounge: Option<Bought>) -> Result<(), Failure> {
    const PART: i128 = 3_000;
    const TOO_MUCH: i128 = 6_000;
    stage.scene("退款", "Partial refund, to the account that paid");
    let traveller = stage.cast.traveller.clone();
    let Some(order) = lounge else { return Ok(()) };
    refund(stage, &traveller, &order, PART, "partly_refunded").await?;
    let request = endpoints::refund_order(&order.id, &yuan(TOO_MUCH), "more than is left");
    let answer = stage.caller.send(&stage.doors(order.place), &request).await?;
    stage.refused("白云机场", &format!("refunds {} more", yuan(TOO_MUCH)), "refund_exceeds_paid", &answer);
    Ok(())
}

pub(super) async fn refund(
    stage: &mut Stage<'_>,
    buyer: &Person,
    order: &Bought,
    amount: i128,
    status: &str,
) -> Result<(), Failure> {
    let who = Stage::who(buyer);
    let doors = stage.doors(order.place);
    let begun = std::time::Instant::now();
    let answer = stage.caller.send(&doors, &endpoints::refund_order(&order.id, &yuan(amount), "buyer asked")).await?;
    if stage.must(&who, "gets a refund", answer).is_none() {
        return Ok(());
    }
    let give_up = begun + std::time::Duration::from_secs(10);
    loop {
        let now = stage.settled(order).await?;
        if now.text("status") == status && now.text("refunded") == yuan(amount) {
            break;
        }
        if std::time::Instant::now() > give_up {
            stage.bad(&who, format!("gets {} back: must be {status}, and is {now}", yuan(amount)));
            return Ok(());
        }
        tokio::time::sleep(crate::demo::nation::LOOK_PAUSE).await;
    }
    // One SMS reports the money, and one names the maker and the checker.
    stage.moved(buyer.msisdn, amount, 2);
    let place = order.place;
    let what = format!("gets {} of order {} back from {}", yuan(amount), order.id, place.name_zh());
    stage.good(&who, &what, Some(amount), begun.elapsed());
    Ok(())
}

/// A frozen account cannot pay, but refunds are still credited to it.
pub(super) async fn frozen_account(stage: &mut Stage<'_>, shelf: &Shelf, card: Option<Bought>) -> Result<(), Failure> {
    stage.scene("账户冻结", "Frozen account: no debits, but refunds are still credited");
    let careful = stage.cast.careful.clone();
    let (who, doors) = (Stage::who(&careful), stage.doors(careful.home));
    let Some(account) = stage.wallets.get(&careful.msisdn).map(|wallet| wallet.account.clone()) else { return Ok(()) };
    let answer = stage.caller.send(&doors, &endpoints::freeze_account(&account, PASSWORD, None)).await?;
    let Some(answer) = stage.must(&who, "freezes the account", answer) else { return Ok(()) };
    stage.moved(careful.msisdn, 0, 1);
    stage.good(&who, "freezes the account", None, answer.elapsed);
    let purchase = Purchase::of(&shelf.phone_card, 1).asked_at(province(51));
    stage.may_not_buy(&careful, purchase, "account_frozen").await?;
    if let Some(order) = card {
        refund(stage, &careful, &order, shelf.phone_card.price, "refunded").await?;
    }
    let answer = stage.caller.send(&doors, &endpoints::unfreeze_account(&account, PASSWORD)).await?;
    let Some(answer) = stage.must(&who, "unfreezes the account", answer) else { return Ok(()) };
    stage.moved(careful.msisdn, 0, 1);
    stage.good(&who, "unfreezes the account", None, answer.elapsed);
    stage.buys(&careful, purchase).await?;
    Ok(())
}
