//! People of the scripted day go on buying, one purchase after the other.

use std::time::Duration;

use mpss_api_types::{Client, yuan};
use mpss_domain::ProvinceId;
use serde_json::json;

use super::super::cast::{Cast, PASSWORD, Person};
use super::super::place::Map;
use super::Shared;
use super::shop::Ware;

/// Pause between two purchases.
const PACE: Duration = Duration::from_millis(1_800);
/// Amount of a top-up, in fen.
const TOP_UP: i128 = 20_000;

/// One purchase, as the page shows it.
#[derive(Debug, Clone)]
pub(super) struct Deal {
    pub(super) who: &'static str,
    pub(super) home: ProvinceId,
    pub(super) place: ProvinceId,
    pub(super) title: &'static str,
    /// Price in fen.
    pub(super) fen: i128,
    /// Why it was refused; `None` when it was paid.
    pub(super) refused: Option<String>,
    pub(super) took: Duration,
}

/// Buys without end. A purchase that nobody answers is told like any other that was refused.
pub(super) async fn go_on(map: Map, cast: Cast, wares: Vec<Ware>, caller: Client, view: Shared) {
    let (visitors, locals) = (vec![cast.traveller, cast.payee], cast.crowd);
    for turn in 0_usize.. {
        let Some(ware) = wares.get(turn % wares.len().max(1)) else { return };
        let buyers = if ware.for_visitors { &visitors } else { &locals };
        // Each buyer comes to each ware in the course of time.
        let buyer = &buyers[turn / wares.len() % buyers.len()];
        let deal = buys(&map, &caller, buyer, ware).await;
        view.lock().add(deal);
        tokio::time::sleep(PACE).await;
    }
}

async fn buys(map: &Map, caller: &Client, buyer: &Person, ware: &Ware) -> Deal {
    let body = json!({
        "msisdn": buyer.msisdn.to_string(), "product_id": ware.id, "quantity": 1, "account_kind": "virtual",
        "payment_password": PASSWORD, "channel": "app",
    });
    let doors = map.urls(ware.place);
    let mut answer = caller.post(&doors, "/v1/orders", &body).await;
    if answer.as_ref().is_ok_and(|answer| answer.code() == "insufficient_funds") {
        top_up(map, caller, buyer).await;
        answer = caller.post(&doors, "/v1/orders", &body).await;
    }
    let (refused, took) = match answer {
        Ok(answer) if answer.is_success() => (None, answer.elapsed),
        Ok(answer) => (Some(answer.code().to_owned()), answer.elapsed),
        Err(failure) => (Some(failure.into()), Duration::ZERO),
    };
    Deal { who: buyer.name, home: buyer.home, place: ware.place, title: ware.title, fen: ware.price, refused, took }
}

/// Cash at an agent. When it does not come about the purchase says so.
async fn top_up(map: &Map, caller: &Client, buyer: &Person) {
    let doors = map.urls(buyer.home);
    let Ok(subscriber) = caller.get(&doors, &format!("/v1/subscribers/{}", buyer.msisdn)).await else { return };
    let accounts = subscriber.body["accounts"].as_array().into_iter().flatten();
    let wallet =
        accounts.filter(|account| account["kind"] == "virtual").find_map(|account| account["account_id"].as_str());
    if let Some(account) = wallet {
        let body = json!({ "method": "cash", "amount": yuan(TOP_UP) });
        let _ = caller.post(&doors, &format!("/v1/accounts/{account}/top-ups"), &body).await;
    }
}
