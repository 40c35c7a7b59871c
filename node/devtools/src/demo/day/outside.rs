//! Externally funded accounts: the phone bill at the ISMP, and bank cards in both funding modes.

use std::time::{Duration, Instant};

use mpss_api_types::{OpenAccountRequest, Request, Response, endpoints, yuan};
use serde_json::json;

use super::shelf::{Shelf, province};
use crate::command_line::Failure;
use crate::demo::cast::{PASSWORD, Person};
use crate::demo::nation::LOOK_PAUSE;
use crate::demo::stage::{Purchase, Stage};
use crate::launcher::Secret;

/// Timeout for an SMS.
const TEXT_MAX: Duration = Duration::from_secs(20);
/// Timeout for the bank to capture its holds.
const TAKEN_MAX: Duration = Duration::from_secs(20);

/// A purchase is charged to the phone bill: reserved, then confirmed at the ISMP.
pub(super) async fn phone_bill(stage: &mut Stage<'_>, shelf: &Shelf) -> Result<(), Failure> {
    stage.scene("通信账户", "Communication account: charged to the phone bill by the ISMP");
    let local = stage.cast.local.clone();
    let (who, doors) = (Stage::who(&local), stage.doors(local.home));
    let request =
        endpoints::open_account(&OpenAccountRequest::new(&local.msisdn.to_string(), "communication", PASSWORD));
    let opened = stage.caller.send(&doors, &request).await?;
    let Some(opened) = stage.must(&who, "opens a communication account", opened) else { return Ok(()) };
    stage.moved(local.msisdn, 0, 1);
    stage.good(
        &who,
        "opens a communication account; the ISMP confirms that the line is in service",
        None,
        opened.elapsed,
    );

    let before = outside(stage, &local, "ismp", "credit_fen").await?;
    stage.buys(&local, Purchase::of(&shelf.lottery, 3).from("communication")).await?;
    taken(stage, &local, "ismp", "credit_fen", before, 3 * shelf.lottery.price).await
}

/// The bank binds two cards: one is debited at once, the other is held and captured on delivery.
pub(super) async fn bank(stage: &mut Stage<'_>, shelf: &Shelf) -> Result<(), Failure> {
    stage.scene("银行账户", "Bank accounts: bound by the bank, confirmed by SMS; ISO 8583 to the bank");
    let (traveller, careful) = (stage.cast.traveller.clone(), stage.cast.careful.clone());
    if bind(stage, &traveller, "real_time", "real time").await? {
        let before = outside(stage, &traveller, "bank", "balance_fen").await?;
        stage.buys(&traveller, Purchase::of(&shelf.lounge, 1).from("bank")).await?;
        taken(stage, &traveller, "bank", "balance_fen", before, shelf.lounge.price).await?;
    }
    if bind(stage, &careful, "pre_freeze", "hold, then capture").await? {
        let before = outside(stage, &careful, "bank", "balance_fen").await?;
        stage.buys(&careful, Purchase::of(&shelf.phone_card, 2).from("bank").asked_at(province(51))).await?;
        taken(stage, &careful, "bank", "balance_fen", before, 2 * shelf.phone_card.price).await?;
    }
    Ok(())
}

/// The bank requests a binding, and the subscriber confirms it with the code from the SMS.
async fn bind(stage: &mut Stage<'_>, person: &Person, mode: &str, told: &str) -> Result<bool, Failure> {
    const PATH: &str = "/v1/bank/bindings";
    let (who, doors) = (Stage::who(person), stage.doors(person.home));
    let token = token_of(person);
    let body = json!({
        "msisdn": person.msisdn.to_string(), "bank": "01020000", "card_token": token,
        "card_last_four": &token[15..], "mode": mode, "holder_checked": true,
    });
    let begun = Instant::now();
    let request = Request::post(PATH, &body).signed(&stage.nation.secret(Secret::Bank));
    let asked = stage.caller.send(&doors, &request).await?;
    if stage.must(&who, "has a card bound by the bank", asked).is_none() {
        return Ok(false);
    }
    let Some(code) = code_of(stage, person).await? else { return Ok(false) };
    let body = json!({ "msisdn": person.msisdn.to_string(), "code": code, "payment_password": PASSWORD });
    let confirmed = stage.caller.post(&doors, "/v1/bindings/confirm", &body).await?;
    if stage.must(&who, "confirms the card", confirmed).is_none() {
        return Ok(false);
    }
    // One SMS has the code, and one reports the new account.
    stage.moved(person.msisdn, 0, 2);
    let what = format!("a bank binds card ****{} ({told}); confirmed with the SMS code", &token[15..]);
    stage.good(&who, &what, None, begun.elapsed());
    Ok(true)
}

/// Returns the code from the confirmation SMS.
async fn code_of(stage: &mut Stage<'_>, person: &Person) -> Result<Option<String>, Failure> {
    let path = format!("/simulator/sms/{}", person.msisdn);
    let begun = Instant::now();
    loop {
        let texts = stage.caller.get(&[stage.nation.sms_url()], &path).await?;
        let code = texts
            .body
            .to_string()
            .split_once("验证码")
            .map(|(_, after)| after.chars().take_while(char::is_ascii_digit).collect::<String>());
        if code.is_some() {
            return Ok(code);
        }
        if begun.elapsed() > TEXT_MAX {
            stage.bad(&Stage::who(person), format!("no SMS with a code arrived: {texts}"));
            return Ok(None);
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}

/// Returns the 19-digit card token that the bank issues for this subscriber.
fn token_of(person: &Person) -> String {
    format!("62{:0>17}", person.msisdn.number())
}

/// Reads an amount from the external system that holds the money, in fen.
async fn outside(stage: &mut Stage<'_>, person: &Person, whose: &str, name: &str) -> Result<i128, Failure> {
    let path = match whose {
        "ismp" => format!("/simulator/ismp/lines/{}", person.msisdn),
        _ => format!("/simulator/bank/cards/{}", token_of(person)),
    };
    let url = stage.nation.simulators().get(whose).cloned().unwrap_or_default();
    let answer: Response = stage.caller.get(&[url], &path).await?;
    Ok(answer.body[name].as_i64().unwrap_or_default().into())
}

/// Checks that the external system has debited `cost` fen.
async fn taken(
    stage: &mut Stage<'_>,
    person: &Person,
    whose: &str,
    name: &str,
    before: i128,
    cost: i128,
) -> Result<(), Failure> {
    let begun = Instant::now();
    let who = if whose == "ismp" { "ISMP" } else { "银行" };
    loop {
        let now = outside(stage, person, whose, name).await?;
        if before - now == cost {
            let what = format!("has {} → {} of {}", yuan(before), yuan(now), person.name);
            stage.good(who, &what, None, begun.elapsed());
            return Ok(());
        }
        // A hold is captured only after the delivery.
        if begun.elapsed() > TAKEN_MAX {
            let what = format!(
                "must have debited {} from {}, but has {} → {}",
                yuan(cost),
                person.name,
                yuan(before),
                yuan(now)
            );
            stage.bad(who, what);
            return Ok(());
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}
