//! Workload for rolling restarts: continuous purchases while nodes stop and start.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use mpss_client::{Client, Request, Response};

use crate::fixture::TIMEOUT;
use crate::harness::{Harness, Job, Kind, NewProduct, purchase};
use crate::seeded::SeededRng;
use crate::{number_table, poll};

/// Concurrent buyers.
const BUYERS: usize = 8;
/// Minimum interval between a buyer's purchases, to stay below the rate limit.
const INTERVAL: Duration = Duration::from_millis(60);

/// A product and its buyers, all in Guangdong.
#[derive(Debug)]
pub struct Shop {
    /// Id of the product.
    pub product: String,
    /// Buyers with a sufficient balance.
    pub buyers: Vec<String>,
}

/// Creates an SP, a product and buyers for one scenario.
pub async fn open_shop(harness: Harness<'_>, name: &str, title: &str) -> Shop {
    let sp = harness.admit_sp("44", name).await;
    let product = harness.publish("44", &NewProduct::new(&sp, title, "local", 100)).await;
    let buyers = number_table::subscribers_of("44", BUYERS, &mut SeededRng::new(5).fork(name));
    for buyer in &buyers {
        harness.open_with("44", buyer, 400_000).await;
    }
    Shop { product, buyers }
}

/// Waits until `more` additional purchases are acknowledged.
pub async fn wait_for_purchases(harness: Harness<'_>, more: usize) {
    let from = harness.record.rows().orders.len();
    poll::until("purchases continue", TIMEOUT, async || {
        let is = harness.record.rows().orders.len() - from;
        if is >= more { Ok(()) } else { Err(format!("{is} of {more}")) }
    })
    .await;
}

/// Buys until `stop` is set, retrying each purchase once at another node, and returns the failures.
pub async fn buy_with_one_retry(harness: Harness<'_>, shop: &Shop, name: &str, stop: &AtomicBool) -> Vec<String> {
    let urls = harness.cluster.urls("44");
    let clients: Vec<_> = shop.buyers.iter().map(|_| harness.cluster.client().clone()).collect();
    let buying = shop.buyers.iter().zip(&clients).enumerate().map(|(number, (buyer, client))| {
        let mut urls = urls.clone();
        async move {
            let mut failed = Vec::new();
            let mut pace = poll::ticker(INTERVAL);
            for turn in 0_u64.. {
                if stop.load(Ordering::Relaxed) {
                    return failed;
                }
                urls.rotate_left(1 + number % 2);
                let request = purchase(&format!("{name}-{buyer}-{turn}"), buyer, &shop.product, None);
                let kind = Kind::Purchase { sp_accepts: true };
                match send_with_one_retry(client, &urls, &request).await {
                    Ok(response) if response.is_success() => harness.record.add("44", &kind, &response),
                    Ok(response) => failed.push(format!("{} {}", response.status, response.body)),
                    Err(error) => {
                        failed.push(error);
                        harness.record.rows().unknown.push(("44".into(), Job { request, kind }));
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
async fn send_with_one_retry(client: &Client, urls: &[String], request: &Request) -> Result<Response, String> {
    let mut failures = Vec::new();
    for url in urls.iter().take(2) {
        match client.send_once(url, request).await {
            Ok(response) if !response.is_retryable() => return Ok(response),
            Ok(response) => failures.push(format!("{url}: {} {}", response.status, response.body)),
            Err(error) => failures.push(format!("{url}: {error}")),
        }
    }
    Err(failures.join("; then "))
}
