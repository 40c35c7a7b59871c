//! Background purchases by the subscribers of the scripted day, one at a time.

use std::sync::Arc;
use std::time::Duration;

use mpss_api_types::{Client, PlaceOrderRequest, endpoints, yuan};
use mpss_domain::ProvinceId;

use super::super::subscribers::{DemoSubscriber, PASSWORD, Subscribers};
use super::SharedView;
use super::shop::ShopProduct;
use crate::launcher::Cluster;

/// Interval between two purchases.
const INTERVAL: Duration = Duration::from_millis(1_800);
/// Amount of a top-up, in fen.
const TOP_UP: i128 = 20_000;

/// One purchase, as the page shows it.
#[derive(Debug, Clone)]
pub(super) struct Sale {
    pub(super) buyer: &'static str,
    pub(super) home: ProvinceId,
    pub(super) place: ProvinceId,
    pub(super) title: &'static str,
    /// Price in fen.
    pub(super) fen: i128,
    /// The reason for the refusal; `None` if the purchase was paid.
    pub(super) refused: Option<String>,
    pub(super) took: Duration,
}

/// Buys forever. A purchase without a response is shown like a refused one.
pub(super) async fn run(
    cluster: Arc<Cluster>,
    subscribers: Subscribers,
    products: Vec<ShopProduct>,
    caller: Client,
    view: SharedView,
) {
    let (visitors, locals) = (vec![subscribers.traveller, subscribers.payee], subscribers.crowd);
    for turn in 0_usize.. {
        let Some(product) = products.get(turn % products.len().max(1)) else { return };
        let buyers = if product.for_visitors { &visitors } else { &locals };
        // Over time, each buyer buys each product.
        let buyer = &buyers[turn / products.len() % buyers.len()];
        let sale = buy(&cluster, &caller, buyer, product).await;
        view.lock().add(sale);
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn buy(cluster: &Cluster, caller: &Client, buyer: &DemoSubscriber, product: &ShopProduct) -> Sale {
    let purchase = endpoints::place_order(&PlaceOrderRequest::new(&buyer.msisdn.to_string(), &product.id, PASSWORD))
        .with_field("location", product.place.to_string());
    let urls = cluster.urls(product.place);
    let mut response = caller.send(&urls, &purchase).await;
    if response.as_ref().is_ok_and(|response| response.code() == "insufficient_funds") {
        top_up(cluster, caller, buyer).await;
        response = caller.send(&urls, &purchase).await;
    }
    let (refused, took) = match response {
        Ok(response) if response.is_success() => (None, response.elapsed),
        Ok(response) => (Some(response.code().to_owned()), response.elapsed),
        Err(failure) => (Some(failure.into()), Duration::ZERO),
    };
    Sale {
        buyer: buyer.name,
        home: buyer.home,
        place: product.place,
        title: product.title,
        fen: product.price,
        refused,
        took,
    }
}

/// Tops up in cash at an agent. A failure shows in the next purchase.
async fn top_up(cluster: &Cluster, caller: &Client, buyer: &DemoSubscriber) {
    let urls = cluster.urls(buyer.home);
    let Ok(subscriber) = caller.call(&urls, &endpoints::subscriber(&buyer.msisdn.to_string())).await else { return };
    if let Some(wallet) = subscriber.accounts.iter().find(|account| account.kind == "virtual") {
        let _ = caller.send(&urls, &endpoints::top_up_in_cash(&wallet.account_id, &yuan(TOP_UP))).await;
    }
}
