//! Orders of the unified payment platform (统一支付平台, UPP). It calls the national platform, the payer's home
//! province pays, and the UPP's own SPs deliver or refuse.

use std::time::{Duration, Instant};

use mpss_client::Response;
use mpss_domain::Msisdn;
use serde_json::{Value, json};

use crate::command_line::Failure;
use crate::demo::cluster::POLL_INTERVAL;
use crate::demo::runner::DayRunner;
use crate::demo::subscribers::{DemoSubscriber, PASSWORD};

const UPP: &str = "统一支付平台";
/// Amounts of the UPP's orders, in fen.
const FLIGHT: i128 = 2_600;
const HOTEL: i128 = 1_800;
/// Timeout for a delivery confirmation.
const WEBHOOK_TIMEOUT: Duration = Duration::from_secs(20);

/// One order is delivered and confirmed; the SP of another refuses, and the UPP reverses it.
pub(super) async fn orders(runner: &mut DayRunner<'_>) -> Result<(), Failure> {
    runner.section(UPP, "Orders of the unified payment platform: paid at home, delivered by its own SPs");
    let payer = runner.subscribers.traveller.clone();
    let (flight, hotel) = (runner.of_day("UPP-1"), runner.of_day("UPP-2"));
    let response = "its SP delivers, and it confirms";
    if paid(runner, &payer, &flight, ("机票", FLIGHT), "confirmed").await? {
        wait_for_status(runner, &payer, &flight, ("captured", response, None)).await?;
    }
    if paid(runner, &payer, &hotel, ("酒店", HOTEL), "refused").await? {
        let response = "its SP refuses, and it reverses: money is back";
        runner.moved(payer.msisdn, HOTEL, 1);
        wait_for_status(runner, &payer, &hotel, ("reversed", response, Some(HOTEL))).await?;
        let late = send(runner, &hotel, "payment", payment(payer.msisdn, "酒店", HOTEL)).await?;
        runner.refused(UPP, &format!("requests {hotel} again"), "already_reversed", &late);
    }
    Ok(())
}

fn payment(msisdn: Msisdn, title: &str, fen: i128) -> Value {
    json!({
        "msisdn": msisdn.to_string(), "account_kind": "virtual", "amount_fen": i64::try_from(fen).unwrap_or(i64::MAX),
        "title": title, "payment_password": PASSWORD,
    })
}

/// Makes the UPP send a request, and returns the national platform's response.
async fn send(runner: &DayRunner<'_>, number: &str, operation: &str, body: Value) -> Result<Response, Failure> {
    run(runner, number, operation, &json!({ "body": body })).await
}

async fn run(runner: &DayRunner<'_>, number: &str, operation: &str, request: &Value) -> Result<Response, Failure> {
    let url = runner.cluster.simulators().get("upp").cloned().unwrap_or_default();
    let path = format!("/simulator/upp/orders/{number}/{operation}");
    let mut response = runner.caller.post(&[url], &path, request).await?;
    response.status = response.body["status"].as_u64().and_then(|status| status.try_into().ok()).unwrap_or_default();
    response.body = response.body["body"].take();
    Ok(response)
}

/// Pays an order from a virtual account, which must succeed at once.
async fn paid(
    runner: &mut DayRunner<'_>,
    payer: &DemoSubscriber,
    number: &str,
    (title, fen): (&str, i128),
    fulfilment: &str,
) -> Result<bool, Failure> {
    let actor = DayRunner::actor(payer);
    let request = json!({ "body": payment(payer.msisdn, title, fen), "delivery": { "fulfilment": fulfilment } });
    let response = run(runner, number, "payment", &request).await?;
    let Some(response) = runner.expect_success(&actor, &format!("pays {title} of the UPP"), response) else {
        return Ok(false);
    };
    runner.moved(payer.msisdn, -fen, 1);
    if response.status != 201 {
        runner.report_failure(&actor, format!("must have paid {title} at once: {response}"));
        return Ok(false);
    }
    let what = format!("buys {title} at the UPP, order {number}: debited at home {}", payer.home.name_zh());
    runner.report_success(&actor, &what, Some(-fen), response.elapsed);
    Ok(true)
}

/// Waits until the UPP has reported the delivery result and the order has `status`.
async fn wait_for_status(
    runner: &mut DayRunner<'_>,
    payer: &DemoSubscriber,
    number: &str,
    (status, response, moved): (&str, &str, Option<i128>),
) -> Result<(), Failure> {
    let started = Instant::now();
    loop {
        let body = json!({ "msisdn": payer.msisdn.to_string() });
        let now = send(runner, number, "query", body).await?;
        let confirmed = now.body["confirmed_at"].is_string();
        if now.text("status") == status && confirmed == (status == "captured") {
            runner.report_success(UPP, &format!("{number}: {response}"), moved, started.elapsed());
            return Ok(());
        }
        if started.elapsed() > WEBHOOK_TIMEOUT {
            runner.report_failure(UPP, format!("{number} must be {status}: {now}"));
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
