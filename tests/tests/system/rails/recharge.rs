//! Top-ups by recharge card (product §2). The card is reserved and then used once, and one account is credited with its
//! value.

use mpss_api_types::{Request, endpoints};
use mpss_tests::rail_table::{Outcome, PRICE};
use mpss_tests::trade::{Trade, province_of};
use serde_json::json;

use super::cell::Cell;
use super::payer::Payer;
use super::play::{GoodsSeen, Seen, Taken, calls_of, told};

/// Separator of the results of two racing top-ups.
const AND: &str = " and ";

/// Issues a card and opens an account for its holder and for the rival, if any.
pub(crate) async fn open(
    trade: Trade<'_>,
    outcome: Outcome,
    msisdn: &str,
    rival: Option<(&'static str, String)>,
) -> (Payer, Option<Payer>) {
    let pin = format!("73{msisdn:0>16}");
    let state = if outcome == Outcome::CardUsed { "used" } else { "active" };
    trade.country.outside().recharge_card(trade.client, &pin, PRICE, state).await;
    let payer = Payer::with_card(trade, "44", msisdn, &pin).await;
    let rival = match rival {
        Some((home, msisdn)) => Some(Payer::with_card(trade, home, &msisdn, &pin).await),
        None => None,
    };
    (payer, rival)
}

/// Requests the top-up, concurrently with the rival's if there is one. Each result is an id or a refusal.
pub(crate) async fn top_up(trade: Trade<'_>, cell: &Cell) -> Result<Taken, String> {
    let Some(rival) = &cell.rival else { return ask(trade, cell, &cell.payer).await };
    let (ours, theirs) = tokio::join!(ask(trade, cell, &cell.payer), ask(trade, cell, rival));
    let both = [ours?, theirs?].map(|taken| match taken {
        Taken::Order(id) => id,
        Taken::Refused(why) => why,
    });
    Ok(Taken::Order(both.join(AND)))
}

async fn ask(trade: Trade<'_>, cell: &Cell, payer: &Payer) -> Result<Taken, String> {
    let body = json!({ "method": "recharge_card", "card_pin": cell.payer.pin() });
    let ask = Request::post(format!("/v1/accounts/{}/top-ups", payer.account), body)
        .with_key(format!("card-{}", payer.msisdn));
    let answer = trade.ask(payer.home, &ask).await?;
    match answer.status {
        202 => Ok(Taken::Order(answer.expect_text("top_up_id"))),
        422 => Ok(Taken::Refused(format!("refused: {}", answer.code()))),
        _ => Err(told(&answer)),
    }
}

/// Reads a top-up, waiting up to `wait_s` seconds for it to become final.
pub(crate) async fn look(trade: Trade<'_>, order: &str, wait_s: u32) -> Result<Seen, String> {
    let mut seen = Seen { status: String::new(), rests: true, calls: Vec::new() };
    let mut statuses = Vec::new();
    for id in order.split(AND) {
        if id.starts_with("refused") {
            statuses.push(id.to_owned());
            continue;
        }
        let ask = endpoints::top_up(id).wait(wait_s);
        let body = trade.ask(province_of(id), &ask).await?.body;
        let status = body["status"].as_str().unwrap_or_default();
        seen.rests &= matches!(status, "credited" | "refused");
        seen.calls.extend(calls_of(&body));
        statuses.push(match body["refused_because"].as_str() {
            Some(code) => format!("{status}: {code}"),
            None => status.to_owned(),
        });
    }
    statuses.sort();
    seen.status = statuses.join(AND);
    Ok(seen)
}

/// Counts how many times the card's value was credited to the cell's accounts.
pub(crate) async fn goods(trade: Trade<'_>, cell: &Cell) -> GoodsSeen {
    let mut in_accounts = 0;
    for payer in [&cell.payer].into_iter().chain(&cell.rival) {
        in_accounts += trade.balance(payer.home, &payer.account).await;
    }
    assert_eq!(in_accounts % PRICE, 0, "accounts of {} hold parts of a card", cell.payer.msisdn);
    GoodsSeen { told: true, handed_out: (in_accounts / PRICE).unsigned_abs() }
}

/// Records which account was credited.
pub(crate) async fn note(trade: Trade<'_>, order: &str) {
    for id in order.split(AND).filter(|id| !id.starts_with("refused")) {
        let body = trade.must(province_of(id), &endpoints::top_up(id)).await;
        if body.expect_text("status") == "credited" {
            trade.record.note_recharged(&body.expect_text("msisdn"), body.expect_fen("amount"));
        }
    }
}
