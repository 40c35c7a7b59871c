//! One refusal for each common reason. None moves money, which the final reconciliation confirms.

use mpss_api_types::endpoints;

use super::shelf::{Shelf, province};
use crate::command_line::Failure;
use crate::demo::cast::{Person, WRONG_PASSWORD};
use crate::demo::stage::{Purchase, Stage};

/// Number of wrong passwords per day that locks the password.
const FAILURES_MAX: usize = 5;

pub(super) async fn play(stage: &mut Stage<'_>, shelf: &Shelf) -> Result<(), Failure> {
    stage.scene("交易拒绝", "Refusals: each for its reason, and no money moves");
    let cast = stage.cast.clone();
    let lottery = |quantity| Purchase::of(&shelf.lottery, quantity);
    stage.may_not_buy(&cast.poor, lottery(2), "insufficient_funds").await?;
    stage.may_not_buy(&cast.thrifty, lottery(6), "per_payment_limit_exceeded").await?;
    stage.buys(&cast.thrifty, lottery(5)).await?;
    stage.may_not_buy(&cast.thrifty, lottery(3), "daily_limit_exceeded").await?;
    wrong_passwords(stage, shelf).await?;
    for (name, msisdn, code) in [("某人", cast.unknown, "unknown_number"), ("某人", cast.foreign, "foreign_operator")]
    {
        let nobody = Person { name, msisdn, home: province(44) };
        let answer = stage.tries(msisdn, lottery(1)).await?;
        stage.refused(&format!("{name}      {}", nobody.msisdn), "tries 体彩大乐透", code, &answer);
    }
    suspended_sp(stage, shelf).await?;
    same_request_twice(stage, shelf).await
}

async fn wrong_passwords(stage: &mut Stage<'_>, shelf: &Shelf) -> Result<(), Failure> {
    let forgetful = stage.cast.forgetful.clone();
    let purchase = Purchase::of(&shelf.lottery, 1);
    let who = Stage::who(&forgetful);
    for time in 1..=FAILURES_MAX {
        let answer = stage.tries(forgetful.msisdn, purchase.password(WRONG_PASSWORD)).await?;
        let what = format!("tries 体彩大乐透, wrong password {time} of {FAILURES_MAX}");
        stage.refused(&who, &what, "wrong_password", &answer);
    }
    // The fifth failure locks the password, which is reported by SMS.
    stage.moved(forgetful.msisdn, 0, 1);
    let answer = stage.tries(forgetful.msisdn, purchase).await?;
    stage.refused(&who, "tries 体彩大乐透, right password", "password_locked", &answer);
    Ok(())
}

async fn suspended_sp(stage: &mut Stage<'_>, shelf: &Shelf) -> Result<(), Failure> {
    let doors = stage.doors(shelf.closed_shop.place);
    let answer = stage.caller.send(&doors, &endpoints::suspend_sp(&shelf.closed_shop.sp)).await?;
    let Some(answer) = stage.must("停业商店", "is suspended", answer) else { return Ok(()) };
    stage.good("停业商店", "is suspended by the operator", None, answer.elapsed);
    let local = stage.cast.local.clone();
    stage.may_not_buy(&local, Purchase::of(&shelf.closed_shop, 1), "sp_suspended").await
}

/// A repeated idempotency key replays the response for the same content and is refused for other content.
async fn same_request_twice(stage: &mut Stage<'_>, shelf: &Shelf) -> Result<(), Failure> {
    let local = stage.cast.local.clone();
    let (who, doors, key) = (Stage::who(&local), stage.doors(shelf.lottery.place), stage.caller.key());
    let one = Purchase::of(&shelf.lottery, 1);
    let request = one.request(local.msisdn).with_key(&key);
    let first = stage.caller.send(&doors, &request).await?;
    let Some(first) = stage.must(&who, "buys 体彩大乐透", first) else { return Ok(()) };
    let order = crate::demo::stage::Bought { id: first.text("order_id").to_owned(), place: shelf.lottery.place };
    stage.orders.push(order.clone());
    stage.moved(local.msisdn, -one.cost(), 1);
    stage.settled(&order).await?;
    let again = stage.caller.send(&doors, &request).await?;
    if again.is_success() && again.replayed && again.text("order_id") == order.id {
        let what = "buys 体彩大乐透, sends the same request again: the same order, paid once";
        stage.good(&who, what, Some(-one.cost()), first.elapsed + again.elapsed);
    } else {
        stage.bad(&who, format!("the same request again must answer {} as replayed, and is {again}", order.id));
    }
    let other = Purchase::of(&shelf.lottery, 3).request(local.msisdn).with_key(key);
    let answer = stage.caller.send(&doors, &other).await?;
    stage.refused(&who, "uses that request id for ×3", "duplicate_request", &answer);
    Ok(())
}
