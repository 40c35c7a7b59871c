//! Shipped products (购物). Shipments are reported, sometimes twice or with another carrier. Receipts are confirmed,
//! sometimes early or by another subscriber. Some orders are returned during or after shipment.

use mpss_client::endpoints;
use mpss_domain::products::Application;
use mpss_runtime::Random;

use super::cards::PurchasedOrder;
use super::flows::Flow;
use super::subscriber::SubscriberWorkload;
use crate::world::SeededRandom;

/// Share of turns that make a purchase, per million.
const BUY_PPM: u32 = 400_000;

impl SubscriberWorkload {
    pub(super) async fn run_shopping_flow(&mut self, key: &str, random: &SeededRandom) {
        if self.parcels.is_empty() || random.chance(BUY_PPM) {
            let kind = (Flow::Shopping, Application::Shopping);
            if let Some(bought) = self.buy_some(kind, 1, key, random).await {
                self.parcels.push(bought);
            }
            return;
        }
        let bought = random.pick(&self.parcels).clone();
        let (me, again) = (self.me.msisdn.as_str(), format!("{key}-again"));
        match random.below(10) {
            0..=2 => self.ship(&bought, "顺丰", key).await,
            3 => {
                // Two concurrent reports, possibly with different carriers.
                let other = *random.pick(&["顺丰", "邮政"]);
                tokio::join!(self.ship(&bought, "顺丰", key), self.ship(&bought, other, &again));
            }
            4 => {
                tokio::join!(self.ship(&bought, "邮政", key), self.return_items(Flow::Shopping, &bought, None, &again));
            }
            5 | 6 => self.receive(&bought, me, key).await,
            7 => {
                let back = self.return_items(Flow::Shopping, &bought, Some(1), &again);
                tokio::join!(self.receive(&bought, me, key), back);
            }
            8 => {
                let other_subscriber = random.pick(&self.fixtures.subscribers).msisdn.as_str();
                self.receive(&bought, other_subscriber, key).await;
            }
            _ => drop(self.return_items(Flow::Shopping, &bought, Some(1), key).await),
        }
    }

    /// Reports the shipment of an order.
    async fn ship(&self, bought: &PurchasedOrder, carrier: &str, key: &str) {
        let tracking = format!("T{}", &bought.order[1..12]);
        let shipment = endpoints::record_shipment(&bought.order, carrier, &tracking);
        self.send(Flow::Shopping, bought.serving, key, &shipment).await;
    }

    /// Confirms the receipt of an order as the subscriber `by`.
    async fn receive(&self, bought: &PurchasedOrder, by: &str, key: &str) {
        self.send(Flow::Shopping, bought.serving, key, &endpoints::confirm_receipt(&bought.order, by)).await;
    }
}
