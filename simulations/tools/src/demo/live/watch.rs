//! Keeps the start page current: checks the ledgers, reads the national statistics, and replaces a used recharge card.

use std::cmp::Reverse;
use std::time::Duration;

use mpss_client::{Request, endpoints};
use mpss_domain::ProvinceId;
use mpss_harness::launcher::Ledgers;
use serde_json::json;

use super::nation::{Nation, Phase};

/// Value of the test recharge card, in fen.
pub(super) const RECHARGE_FEN: i64 = 10_000;
/// Polling interval.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Number of consecutive polls that must find a clearing difference before it is shown, because money moves between the
/// reads.
const MISMATCHES_MAX: u32 = 5;

/// Polls forever. What cannot be read keeps its last value.
pub(super) async fn run(nation: &Nation) {
    let (mut mismatches, mut cards) = (0, 0);
    loop {
        Box::pin(renew_recharge_card(nation, &mut cards)).await;
        if let Some(flows) = Box::pin(flows(nation)).await {
            nation.view.lock().flows = flows;
        }
        let ledgers = Box::pin(Ledgers::read(&nation.cluster)).await;
        let mut violations = ledgers.permanent_violations();
        let is_calm = nation.view.lock().phase == Phase::Open;
        mismatches = if is_calm && !ledgers.clearing.is_empty() { mismatches + 1 } else { 0 };
        if mismatches >= MISMATCHES_MAX {
            violations.extend(ledgers.clearing);
        }
        nation.view.lock().violations = violations;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns today's sales by home and serving province, largest first.
async fn flows(nation: &Nation) -> Option<Vec<(ProvinceId, ProvinceId, i128)>> {
    let today = nation.cluster.now().business_day().to_string();
    let request =
        endpoints::statistics(&[("rows", "home"), ("columns", "serving"), ("area", "nation"), ("to", today.as_str())]);
    let statistics = nation.caller.call(&nation.cluster.urls(ProvinceId::NATIONAL), &request).await.ok()?;
    let mut flows: Vec<(ProvinceId, ProvinceId, i128)> = Vec::new();
    for cell in &statistics.cells {
        flows.push((cell.keys.first()?.parse().ok()?, cell.keys.last()?.parse().ok()?, cell.figures.amount.0));
    }
    flows.retain(|flow| flow.2 > 0);
    flows.sort_by_key(|flow| Reverse(flow.2));
    Some(flows)
}

/// Issues a recharge card if there is none yet or the last one is used. `cards` counts them.
async fn renew_recharge_card(nation: &Nation, cards: &mut u32) {
    let path = |pin: &str| format!("/simulator/recharge/cards/{pin}");
    let pin = nation.view.lock().recharge_pin.clone();
    let is_needed = pin.is_empty()
        || nation.control("recharge", Request::get(path(&pin))).await.is_ok_and(|card| card.text("state") == "used");
    if is_needed {
        *cards += 1;
        let pin = format!("888800000000{cards:06}");
        if nation.control("recharge", Request::put(path(&pin), json!({ "worth_fen": RECHARGE_FEN }))).await.is_ok() {
            nation.view.lock().recharge_pin = pin;
        }
    }
}
