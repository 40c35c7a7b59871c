//! An SP sends signed charge requests, which the subscriber confirms by SMS.

use std::time::{Duration, Instant};

use mpss_client::{Request, Response, endpoints, yuan};
use mpss_partners::sms::code_in;
use serde_json::{Value, json};

use super::demo_products::{DemoProducts, province};
use crate::command_line::{Failure, pepper};
use crate::demo::cluster::POLL_INTERVAL;
use crate::demo::runner::{DayRunner, PlacedOrder, Product};
use crate::demo::subscribers::DemoSubscriber;

/// The SP's name at the simulator.
const SP: &str = "metro";
/// The SP's display name.
const NAME: &str = "广州地铁";
/// Timeout for an SMS or an order.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The subscriber confirms one charge and declines another; then the SP reads its events.
pub(super) async fn charges(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("二次确认", "Purchase confirmation: an SP requests a payment, the subscriber confirms by SMS");
    let metro = products.metro.clone();
    if !register_key(runner, &metro).await? {
        return Ok(());
    }
    let rider = runner.subscribers.local.clone();
    charge(runner, &metro, &rider, 'Y').await?;
    charge(runner, &metro, &rider, 'N').await?;
    events(runner).await
}

/// Registers a signing key for the SP with the province and with the simulator.
async fn register_key(runner: &mut DayRunner<'_>, product: &Product) -> Result<bool, Failure> {
    let (urls, secret) = (runner.urls(product.province), pepper());
    let set = runner.caller.send(&urls, &endpoints::set_sp_secret(&product.sp, "demo", "hmac-sha256", &secret)).await?;
    let Some(set) = runner.expect_success(NAME, "is given a key", set) else { return Ok(false) };
    let key = json!({ "key_id": set.text("signature_key_id"), "algorithm": "hmac-sha256", "secret": secret });
    let path = format!("/simulator/sps/{}/key", runner.of_day(SP));
    let known = runner.caller.put(&[runner.cluster.sp_url()], &path, &key).await?;
    Ok(runner.expect_success(NAME, "knows its key", known).is_some())
}

/// Makes the simulated SP send a request to a node. Returns the status and the body of the response.
async fn send(runner: &mut DayRunner<'_>, request: Request) -> Result<(u64, Value), Failure> {
    let node = runner.urls(province(44)).remove(0);
    let request_id = runner.caller.key();
    let body: Value = serde_json::from_slice(&request.message(0).body).unwrap_or_default();
    let Request { method, path, .. } = request;
    let request = json!({ "node": node, "method": method, "path": path, "request_id": request_id, "body": body });
    let url = format!("/simulator/sps/{}/requests", runner.of_day(SP));
    let response = runner.caller.post(&[runner.cluster.sp_url()], &url, &request).await?;
    Ok((response.body["status"].as_u64().unwrap_or_default(), response.body["body"].clone()))
}

async fn charge(
    runner: &mut DayRunner<'_>,
    product: &Product,
    rider: &DemoSubscriber,
    word: char,
) -> Result<(), Failure> {
    let actor = DayRunner::actor(rider);
    let started = Instant::now();
    let mut fare = mpss_client::SpChargeRequest::new(&rider.msisdn.to_string(), &product.id);
    fare.amount = Some(yuan(product.price).as_str().into());
    let request = endpoints::sp_request_charge(&fare);
    let before = code(runner, rider, None).await?;
    let (status, charge_text) = send(runner, request).await?;
    if status != 201 || charge_text["status"] != "awaiting_confirmation" {
        runner.report_failure(NAME, format!("requests {}: {status} {charge_text}", yuan(product.price)));
        return Ok(());
    }
    let order =
        PlacedOrder { id: charge_text["order_id"].as_str().unwrap_or_default().to_owned(), province: product.province };
    let Some(code) = next_code(runner, rider, before).await? else {
        runner.report_failure(&actor, "received no confirmation request by SMS");
        return Ok(());
    };
    let path = format!("/simulator/sms/{}/inbound", rider.msisdn);
    let words = json!({ "text": format!("{word}{code}") });
    runner.caller.post(&[runner.cluster.sms_url()], &path, &words).await?;
    let (becomes, moved) = if word == 'Y' { ("delivered", -product.price) } else { ("declined", 0) };
    let settled = settled(runner, &order, becomes).await?;
    if settled.text("status") != becomes {
        runner.report_failure(&actor, format!("replies {word}: must be {becomes}, and is {settled}"));
        return Ok(());
    }
    // One SMS requests the confirmation, and one reports the result.
    runner.moved(rider.msisdn, moved, 2);
    let charge_text = format!("is charged by {NAME} with {}", yuan(product.price));
    if word == 'Y' {
        runner.orders.push(order);
        runner.report_success(
            &actor,
            &format!("{charge_text}, replies Y and the code: paid, delivered"),
            Some(moved),
            started.elapsed(),
        );
    } else {
        runner.report_success(
            &actor,
            &format!("{charge_text}, replies N and the code: declined"),
            Some(0),
            started.elapsed(),
        );
    }
    Ok(())
}

/// Returns the code in the newest confirmation request, unless it is `before`.
async fn code(runner: &DayRunner<'_>, rider: &DemoSubscriber, before: Option<&str>) -> Result<Option<String>, Failure> {
    let path = format!("/simulator/sms/{}", rider.msisdn);
    let inbox = runner.caller.get(&[runner.cluster.sms_url()], &path).await?;
    let messages = inbox.body["sms"].as_array().into_iter().flatten().rev();
    let newest = messages.filter_map(|text| code_in(text["text"].as_str()?)).next();
    Ok(newest.filter(|code| Some(*code) != before).map(str::to_owned))
}

async fn next_code(
    runner: &DayRunner<'_>,
    rider: &DemoSubscriber,
    before: Option<String>,
) -> Result<Option<String>, Failure> {
    let end = Instant::now() + TIMEOUT;
    loop {
        let found = code(runner, rider, before.as_deref()).await?;
        if found.is_some() || Instant::now() > end {
            return Ok(found);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the order once it has `status`, or as it is after the timeout.
async fn settled(runner: &DayRunner<'_>, order: &PlacedOrder, status: &str) -> Result<Response, Failure> {
    let end = Instant::now() + TIMEOUT;
    loop {
        let now = runner.settled(order).await?;
        if now.text("status") == status || Instant::now() > end {
            return Ok(now);
        }
    }
}

/// The SP reads its event feed, which must be numbered from 1 without gaps.
async fn events(runner: &mut DayRunner<'_>) -> Result<(), Failure> {
    let started = Instant::now();
    let (mut read, mut last) = (Vec::new(), 0);
    // A page ends at the last event that the node has, so the SP continues after the last number it has read.
    while started.elapsed() < TIMEOUT && (last == 0 || (read.len() as u64) < last) {
        let request = endpoints::sp_events(read.last().copied().unwrap_or_default());
        let (status, page) = send(runner, request).await?;
        if status != 200 {
            runner.report_failure(NAME, format!("reads its events: {status} {page}"));
            return Ok(());
        }
        last = page["last_number"].as_u64().unwrap_or_default();
        let events = page["events"].as_array().into_iter().flatten();
        read.extend(events.filter_map(|event| event["number"].as_u64()));
    }
    if last > 0 && read.iter().copied().eq(1..=last) {
        let what = format!("reads its order events: 1 to {last}, no gaps");
        runner.report_success(NAME, &what, None, started.elapsed());
    } else {
        runner.report_failure(NAME, format!("reads its events: {read:?} of {last}"));
    }
    Ok(())
}
