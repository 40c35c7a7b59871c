//! An SP sends signed charge requests, which the subscriber confirms by SMS.

use std::time::{Duration, Instant};

use mpss_api_types::{Response, yuan};
use mpss_simulators::sms::code_in;
use serde_json::{Value, json};

use super::shelf::{Shelf, province};
use crate::command_line::Failure;
use crate::command_line::pepper;
use crate::demo::cast::Person;
use crate::demo::nation::LOOK_PAUSE;
use crate::demo::stage::{Bought, Product, Stage};

/// The SP's name at the simulator.
const SP: &str = "metro";
/// The SP's display name.
const NAME: &str = "广州地铁";
/// Timeout for an SMS or an order.
const PATIENCE: Duration = Duration::from_secs(10);

/// The subscriber confirms one charge and declines another; then the SP reads its events.
pub(super) async fn charges(stage: &mut Stage<'_>, shelf: &Shelf) -> Result<(), Failure> {
    stage.scene("二次确认", "Purchase confirmation: an SP requests a payment, the subscriber confirms by SMS");
    let metro = shelf.metro.clone();
    if !give_key(stage, &metro).await? {
        return Ok(());
    }
    let rider = stage.cast.local.clone();
    charge(stage, &metro, &rider, 'Y').await?;
    charge(stage, &metro, &rider, 'N').await?;
    events(stage).await
}

/// Registers a signing key for the SP with the province and with the simulator.
async fn give_key(stage: &mut Stage<'_>, product: &Product) -> Result<bool, Failure> {
    let (doors, secret) = (stage.doors(product.place), pepper());
    let key = json!({ "key_id": "demo", "algorithm": "hmac-sha256", "secret": secret });
    let set = stage.caller.post(&doors, &format!("/v1/sps/{}/keys", product.sp), &key).await?;
    let Some(set) = stage.must(NAME, "is given a key", set) else { return Ok(false) };
    let key = json!({ "key_id": set.text("signature_key_id"), "algorithm": "hmac-sha256", "secret": secret });
    let path = format!("/simulator/sps/{}/key", stage.of_day(SP));
    let known = stage.caller.put(&[stage.nation.sp_url()], &path, &key).await?;
    Ok(stage.must(NAME, "knows its key", known).is_some())
}

/// Makes the simulated SP send a request to a node. Returns the status and the body of the response.
async fn asks(stage: &mut Stage<'_>, method: &str, path: &str, body: Value) -> Result<(u64, Value), Failure> {
    let node = stage.doors(province(44)).remove(0);
    let request_id = stage.caller.key();
    let errand = json!({ "node": node, "method": method, "path": path, "request_id": request_id, "body": body });
    let door = format!("/simulator/sps/{}/requests", stage.of_day(SP));
    let answer = stage.caller.post(&[stage.nation.sp_url()], &door, &errand).await?;
    Ok((answer.body["status"].as_u64().unwrap_or_default(), answer.body["body"].clone()))
}

async fn charge(stage: &mut Stage<'_>, product: &Product, rider: &Person, word: char) -> Result<(), Failure> {
    let who = Stage::who(rider);
    let begun = Instant::now();
    let body = json!({ "msisdn": rider.msisdn.to_string(), "product_id": product.id, "quantity": 1 });
    let before = code(stage, rider, None).await?;
    let (status, asked) = asks(stage, "POST", "/v1/sp/charges", body).await?;
    if status != 201 || asked["status"] != "awaiting_confirmation" {
        stage.bad(NAME, format!("requests {}: {status} {asked}", yuan(product.price)));
        return Ok(());
    }
    let order = Bought { id: asked["order_id"].as_str().unwrap_or_default().to_owned(), place: product.place };
    let Some(code) = next_code(stage, rider, before).await? else {
        stage.bad(&who, "received no confirmation request by SMS");
        return Ok(());
    };
    let path = format!("/simulator/sms/{}/words", rider.msisdn);
    let words = json!({ "text": format!("{word}{code}") });
    stage.caller.post(&[stage.nation.sms_url()], &path, &words).await?;
    let (becomes, moved) = if word == 'Y' { ("delivered", -product.price) } else { ("declined", 0) };
    let settled = settled(stage, &order, becomes).await?;
    if settled.text("status") != becomes {
        stage.bad(&who, format!("replies {word}: must be {becomes}, and is {settled}"));
        return Ok(());
    }
    // One SMS requests the confirmation, and one reports the result.
    stage.moved(rider.msisdn, moved, 2);
    let asked = format!("is charged by {NAME} with {}", yuan(product.price));
    if word == 'Y' {
        stage.orders.push(order);
        stage.good(&who, &format!("{asked}, replies Y and the code: paid, delivered"), Some(moved), begun.elapsed());
    } else {
        stage.good(&who, &format!("{asked}, replies N and the code: declined"), Some(0), begun.elapsed());
    }
    Ok(())
}

/// Returns the code in the newest confirmation request, unless it is `before`.
async fn code(stage: &Stage<'_>, rider: &Person, before: Option<&str>) -> Result<Option<String>, Failure> {
    let path = format!("/simulator/sms/{}", rider.msisdn);
    let inbox = stage.caller.get(&[stage.nation.sms_url()], &path).await?;
    let texts = inbox.body["texts"].as_array().into_iter().flatten().rev();
    let newest = texts.filter_map(|text| code_in(text["text"].as_str()?)).next();
    Ok(newest.filter(|code| Some(*code) != before).map(str::to_owned))
}

async fn next_code(stage: &Stage<'_>, rider: &Person, before: Option<String>) -> Result<Option<String>, Failure> {
    let end = Instant::now() + PATIENCE;
    loop {
        let found = code(stage, rider, before.as_deref()).await?;
        if found.is_some() || Instant::now() > end {
            return Ok(found);
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}

/// Returns the order once it has `status`, or as it is after the timeout.
async fn settled(stage: &Stage<'_>, order: &Bought, status: &str) -> Result<Response, Failure> {
    let end = Instant::now() + PATIENCE;
    loop {
        let now = stage.settled(order).await?;
        if now.text("status") == status || Instant::now() > end {
            return Ok(now);
        }
    }
}

/// The SP reads its event feed, which must be numbered from 1 without gaps.
async fn events(stage: &mut Stage<'_>) -> Result<(), Failure> {
    let begun = Instant::now();
    let (mut read, mut last) = (Vec::new(), 0);
    // A page ends at the last event that the node has, so the SP continues after the last number it has read.
    while begun.elapsed() < PATIENCE && (last == 0 || (read.len() as u64) < last) {
        let path = format!("/v1/sp/events?after={}", read.last().copied().unwrap_or_default());
        let (status, page) = asks(stage, "GET", &path, json!(null)).await?;
        if status != 200 {
            stage.bad(NAME, format!("reads its events: {status} {page}"));
            return Ok(());
        }
        last = page["last_number"].as_u64().unwrap_or_default();
        let events = page["events"].as_array().into_iter().flatten();
        read.extend(events.filter_map(|event| event["number"].as_u64()));
    }
    if last > 0 && read.iter().copied().eq(1..=last) {
        let what = format!("reads its order events: 1 to {last}, no gaps");
        stage.good(NAME, &what, None, begun.elapsed());
    } else {
        stage.bad(NAME, format!("reads its events: {read:?} of {last}"));
    }
    Ok(())
}
