//! Top-ups by recharge card (source §5.2). The card is reserved and then used once, and one account is credited
//! with its value.

use mpss_client::{Request, endpoints};
use mpss_tests::harness::{Harness, province_of};
use mpss_tests::rail_table::{Outcome, PRICE};
use serde_json::json;

use super::cell::Cell;
use super::payer::Payer;
use super::scenario::{DeliveryView, OrderView, PurchaseResult, calls_of, unexpected};

/// Separator of the results of two racing top-ups.
const AND: &str = " and ";

/// Issues a card and opens an account for its holder and for the rival, if any.
pub(crate) async fn open(
    harness: Harness<'_>,
    outcome: Outcome,
    msisdn: &str,
    rival: Option<(&'static str, String)>,
) -> (Payer, Option<Payer>) {
    let pin = format!("73{msisdn:0>16}");
    let state = if outcome == Outcome::CardUsed { "used" } else { "active" };
    harness.cluster.external().recharge_card(harness.client, &pin, PRICE, state).await;
    let payer = Payer::with_card(harness, "44", msisdn, &pin).await;
    let rival = match rival {
        Some((home, msisdn)) => Some(Payer::with_card(harness, home, &msisdn, &pin).await),
        None => None,
    };
    (payer, rival)
}

/// Requests the top-up, concurrently with the rival's if there is one. Each result is an id or a refusal.
pub(crate) async fn top_up(harness: Harness<'_>, cell: &Cell) -> Result<PurchaseResult, String> {
    let Some(rival) = &cell.rival else { return request_top_up(harness, cell, &cell.payer).await };
    let (ours, theirs) = tokio::join!(request_top_up(harness, cell, &cell.payer), request_top_up(harness, cell, rival));
    let both = [ours?, theirs?].map(|result| match result {
        PurchaseResult::Order(id) => id,
        PurchaseResult::Refused(reason) => reason,
    });
    Ok(PurchaseResult::Order(both.join(AND)))
}

async fn request_top_up(harness: Harness<'_>, cell: &Cell, payer: &Payer) -> Result<PurchaseResult, String> {
    let body = json!({ "method": "recharge_card", "card_pin": cell.payer.pin() });
    let request = Request::post(format!("/v1/accounts/{}/top-ups", payer.account), body)
        .with_key(format!("card-{}", payer.msisdn));
    let response = harness.send(payer.home, &request).await?;
    match response.status {
        202 => Ok(PurchaseResult::Order(response.expect_text("top_up_id"))),
        422 => Ok(PurchaseResult::Refused(format!("refused: {}", response.code()))),
        _ => Err(unexpected(&response)),
    }
}

/// Reads a top-up, waiting up to `wait_s` seconds for it to become final.
pub(crate) async fn read(harness: Harness<'_>, order: &str, wait_s: u32) -> Result<OrderView, String> {
    let mut observed = OrderView { status: String::new(), is_final: true, calls: Vec::new() };
    let mut statuses = Vec::new();
    for id in order.split(AND) {
        if id.starts_with("refused") {
            statuses.push(id.to_owned());
            continue;
        }
        let request = endpoints::top_up(id).wait(wait_s);
        let body = harness.send(province_of(id), &request).await?.body;
        let status = body["status"].as_str().unwrap_or_default();
        observed.is_final &= matches!(status, "credited" | "refused");
        observed.calls.extend(calls_of(&body));
        statuses.push(match body["refused_because"].as_str() {
            Some(code) => format!("{status}: {code}"),
            None => status.to_owned(),
        });
    }
    statuses.sort();
    observed.status = statuses.join(AND);
    Ok(observed)
}

/// Counts how many times the card's value was credited to the cell's accounts.
pub(crate) async fn delivery(harness: Harness<'_>, cell: &Cell) -> DeliveryView {
    let mut in_accounts = 0;
    for payer in [&cell.payer].into_iter().chain(&cell.rival) {
        in_accounts += harness.balance(payer.home, &payer.account).await;
    }
    assert_eq!(in_accounts % PRICE, 0, "accounts of {} hold parts of a card", cell.payer.msisdn);
    DeliveryView { notified: true, deliveries: (in_accounts / PRICE).unsigned_abs() }
}

/// Records which account was credited.
pub(crate) async fn record(harness: Harness<'_>, order: &str) {
    for id in order.split(AND).filter(|id| !id.starts_with("refused")) {
        let body = harness.send_ok(province_of(id), &endpoints::top_up(id)).await;
        if body.expect_text("status") == "credited" {
            harness.record.add_recharge(&body.expect_text("msisdn"), body.expect_fen("amount"));
        }
    }
}
