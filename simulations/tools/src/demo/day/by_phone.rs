//! Purchases by SMS and by voice, with a product code.

use std::time::{Duration, Instant};

use mpss_client::{ProductResponse, Request, yuan};
use mpss_domain::LogTime;
use mpss_harness::launcher::Secret;
use mpss_partners::voice::{Dial, HttpTransport, place_call};
use mpss_runtime::Clock;
use mpss_runtime::real::TokioClock;
use serde_json::json;

use super::demo_products::DemoProducts;
use crate::command_line::Failure;
use crate::demo::cluster::POLL_INTERVAL;
use crate::demo::runner::{DayRunner, PlacedOrder, Product};
use crate::demo::subscribers::{DemoSubscriber, PASSWORD};

/// Timeout for an SMS to arrive.
const TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn run(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("短信与语音购买", "Purchases by SMS and voice, with a product code");
    by_sms(runner, &products.lounge).await?;
    by_voice(runner, &products.phone_card).await
}

/// A visitor's SMS reaches Guangdong, which forwards it to the home province.
async fn by_sms(runner: &mut DayRunner<'_>, product: &Product) -> Result<(), Failure> {
    let (buyer, started) = (runner.subscribers.traveller.clone(), Instant::now());
    let (code, price) = (code_of(runner, product).await?, yuan(product.price));
    let known = runner.cluster.sms().messages_to(&buyer.msisdn.to_string());
    let (smsc, path) = ([runner.cluster.sms_url()], format!("/simulator/sms/{}/inbound", buyer.msisdn));
    runner.caller.post(&smsc, &path, &json!({ "text": format!("DG {code}") })).await?;
    let offer = format!("“{}”售价{price}元", product.title);
    if next_sms(runner, &buyer, &known, &offer).await.is_none() {
        runner.report_failure(&DayRunner::actor(&buyer), format!("sends DG {code} and must read {offer}"));
        return Ok(());
    }
    runner.moved(buyer.msisdn, 0, 1);
    // SMS arrive in order, so those of earlier purchases are all here now.
    let known = runner.cluster.sms().messages_to(&buyer.msisdn.to_string());
    runner.caller.post(&smsc, &path, &json!({ "text": format!("DG {code} {price} {PASSWORD}"), "times": 2 })).await?;
    let how = format!("by SMS, DG {code}, delivered twice and forwarded home");
    confirm(runner, &buyer, product, &known, ("sms", how), started).await
}

/// A subscriber calls the home province and buys a national product.
async fn by_voice(runner: &mut DayRunner<'_>, product: &Product) -> Result<(), Failure> {
    let (buyer, started) = (runner.subscribers.payee.clone(), Instant::now());
    let code = code_of(runner, product).await?;
    let known = runner.cluster.sms().messages_to(&buyer.msisdn.to_string());
    let key = runner.cluster.secret(Secret::Voice(buyer.home)).to_vec();
    let transport = HttpTransport::over(runner.caller.clone(), &runner.urls(buyer.home), key);
    let started_at = LogTime(TokioClock::new().real_ms());
    let dial = Dial { call: runner.of_day("call"), caller: buyer.msisdn, started_at };
    let keys = ["1", "5", code.as_str(), "9", PASSWORD];
    let heard = place_call(&transport, &dial, &keys).await.map_err(|error| Failure::check(error.to_string()))?;
    let offer = heard[3].text();
    if !(offer.contains(product.title) && offer.contains(&yuan(product.price)) && heard[5].plays("order_accepted")) {
        runner.report_failure(&DayRunner::actor(&buyer), format!("calls and hears: {offer} … {}", heard[5].text()));
        return Ok(());
    }
    confirm(runner, &buyer, product, &known, ("ivr", format!("by voice, keys 5, {code}")), started).await
}

async fn code_of(runner: &DayRunner<'_>, product: &Product) -> Result<String, Failure> {
    let request = Request::<ProductResponse>::at("GET", &["products", &product.id]);
    Ok(runner.caller.call(&runner.urls(product.province), &request).await?.product_code)
}

/// Waits for an SMS that is not in `known` and contains `fragment`, and returns the text after that.
async fn next_sms(runner: &DayRunner<'_>, to: &DemoSubscriber, known: &[String], fragment: &str) -> Option<String> {
    let end = Instant::now() + TIMEOUT;
    loop {
        let messages = runner.cluster.sms().messages_to(&to.msisdn.to_string());
        let found = messages.iter().filter(|text| !known.contains(text)).find_map(|text| text.split_once(fragment));
        if found.is_some() || Instant::now() > end {
            return found.map(|(_, rest)| rest.to_owned());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Checks that the order named in the buyer's next SMS is delivered and records its channel.
async fn confirm(
    runner: &mut DayRunner<'_>,
    buyer: &DemoSubscriber,
    product: &Product,
    known: &[String],
    (channel, how): (&str, String),
    started: Instant,
) -> Result<(), Failure> {
    let (actor, what) = (DayRunner::actor(buyer), format!("buys {} {how}", product.title));
    let paid = format!("”已付{}元，余额", yuan(product.price));
    let rest = next_sms(runner, buyer, known, &paid).await.unwrap_or_default();
    let Some((_, id)) = rest.split_once("订单") else {
        runner.report_failure(&actor, format!("{what}: no SMS reports the payment"));
        return Ok(());
    };
    let order = PlacedOrder { id: id.to_owned(), province: product.province };
    runner.moved(buyer.msisdn, -product.price, 1);
    let settled = runner.settled(&order).await?;
    runner.orders.push(order);
    if (settled.text("status"), settled.text("channel")) == ("delivered", channel) {
        runner.report_success(
            &actor,
            &format!("{what}: paid once, delivered"),
            Some(-product.price),
            started.elapsed(),
        );
    } else {
        runner.report_failure(&actor, format!("{what}: must be delivered with channel {channel}, and is {settled}"));
    }
    Ok(())
}
