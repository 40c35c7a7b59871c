//! Workload for rolling restarts: continuous purchases while nodes stop and start.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use mpss_api_types::{Client, Request, Response};

use crate::fixture::TIMEOUT;
use crate::seeded::Seeded;
use crate::trade::{Errand, Goods, Kind, Trade, purchase};
use crate::{number_table, patience};

/// Concurrent buyers.
const BUYERS: usize = 8;
/// Minimum interval between a buyer's purchases, to stay below the rate limit.
const PACE: Duration = Duration::from_millis(60);

/// A product and its buyers, all in Guangdong.
#[derive(Debug)]
pub struct Shop {
    /// Id of the product.
    pub product: String,
    /// Buyers with a sufficient balance.
    pub buyers: Vec<String>,
}

/// Creates an SP, a product and buyers for one scenario.
pub async fn open_shop(trade: Trade<'_>, name: &str, title: &str) -> Shop {
    let sp = trade.admit_sp("44", name).await;
    let product = trade.publish("44", &Goods::new(&sp, title, "local", 100)).await;
    let buyers = number_table::subscribers_of("44", BUYERS, &mut Seeded::new(5).fork(name));
    for buyer in &buyers {
        trade.open_with("44", buyer, 400_000).await;
    }
    Shop { product, buyers }
}

/// Waits until `more` additional purchases are acknowledged.
pub async fn bought(trade: Trade<'_>, more: usize) {
    let from = trade.record.rows().orders.len();
    patience::until("purchases continue", TIMEOUT, async || {
        let is = trade.record.rows().orders.len() - from;
        if is >= more { Ok(()) } else { Err(format!("{is} of {more}")) }
    })
    .await;
}

/// Buys until `stop` is set, retrying each purchase once at another node, and returns the failures.
pub async fn buy_with_one_retry(trade: Trade<'_>, shop: &Shop, name: &str, stop: &AtomicBool) -> Vec<String> {
    let urls = trade.country.urls("44");
    let clients: Vec<_> = shop.buyers.iter().map(|_| trade.country.client().clone()).collect();
    let buying = shop.buyers.iter().zip(&clients).enumerate().map(|(number, (buyer, client))| {
        let mut urls = urls.clone();
        async move {
            let mut failed = Vec::new();
            let mut pace = patience::pace(PACE);
            for turn in 0_u64.. {
                if stop.load(Ordering::Relaxed) {
                    return failed;
                }
                urls.rotate_left(1 + number % 2);
                let ask = purchase(&format!("{name}-{buyer}-{turn}"), buyer, &shop.product, None);
                let kind = Kind::Purchase { sp_accepts: true };
                match try_twice(client, &urls, &ask).await {
                    Ok(answer) if answer.is_success() => trade.record.note("44", &kind, &answer),
                    Ok(answer) => failed.push(format!("{} {}", answer.status, answer.body)),
                    Err(error) => {
                        failed.push(error);
                        trade.record.rows().unknown.push(("44".into(), Errand { ask, kind }));
                    }
                }
                pace.tick().await;
            }
            failed
        }
    });
    futures::future::join_all(buying).await.into_iter().flatten().collect()
}

/// Sends a request, and retries once at another node after a transport error or a retryable response.
async fn try_twice(client: &Client, urls: &[String], ask: &Request) -> Result<Response, String> {
    let mut failures = Vec::new();
    for url in urls.iter().take(2) {
        match client.send_once(url, ask).await {
            Ok(answer) if !answer.is_retryable() => return Ok(answer),
            Ok(answer) => failures.push(format!("{url}: {} {}", answer.status, answer.body)),
            Err(error) => failures.push(format!("{url}: {error}")),
        }
    }
    Err(failures.join("; then "))
}
