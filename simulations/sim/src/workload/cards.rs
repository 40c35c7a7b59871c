//! PIN cards: buyers reveal their cards, sometimes twice or concurrently. Other subscribers try to reveal them too, and
//! some orders are refunded before or after the reveal.

use mpss_client::endpoints;
use mpss_domain::ProvinceId;
use mpss_domain::products::Application;
use mpss_runtime::Random;
use serde_json::Value;

use super::Reveal;
use super::api_session::ClientResponse;
use super::fixtures::PRICE;
use super::flows::Flow;
use super::subscriber::SubscriberWorkload;
use crate::world::SeededRandom;

/// Share of turns that make a purchase, per million.
const BUY_PPM: u32 = 550_000;

/// An order that a subscriber has placed.
#[derive(Debug, Clone)]
pub(super) struct PurchasedOrder {
    /// The serving province.
    pub(super) serving: ProvinceId,
    pub(super) order: String,
    /// Quantity.
    pub(super) quantity: u32,
}

impl SubscriberWorkload {
    pub(super) async fn run_card_flow(&mut self, key: &str, random: &SeededRandom) {
        if self.cards.is_empty() || random.chance(BUY_PPM) {
            let quantity = *random.pick(&[1, 1, 1, 2, 3]);
            let kind = (Flow::Cards, Application::CardSale);
            let Some(bought) = self.buy_some(kind, quantity, key, random).await else { return };
            // Often, reveal immediately.
            if random.chance(300_000) {
                self.reveal_cards(&bought, &self.me.msisdn, &format!("{key}-look"), random).await;
            }
            self.cards.push(bought);
            return;
        }
        let bought = random.pick(&self.cards).clone();
        let (me, again) = (self.me.msisdn.as_str(), format!("{key}-again"));
        match random.below(10) {
            0..=2 => {
                self.reveal_cards(&bought, me, key, random).await;
                self.reveal_cards(&bought, me, &again, random).await;
            }
            3 => {
                let reads = self.reveal_cards(&bought, me, key, random);
                tokio::join!(reads, self.reveal_cards(&bought, me, &again, random));
            }
            4 => {
                let reads = self.reveal_cards(&bought, me, key, random);
                tokio::join!(reads, self.return_items(Flow::Cards, &bought, None, &again));
            }
            5 => {
                let reads = self.reveal_cards(&bought, me, key, random);
                tokio::join!(reads, self.return_items(Flow::Cards, &bought, Some(1), &again));
            }
            6 => {
                let other_subscriber = random.pick(&self.fixtures.subscribers).msisdn.as_str();
                self.reveal_cards(&bought, other_subscriber, key, random).await;
            }
            7 => drop(self.return_items(Flow::Cards, &bought, None, key).await),
            _ => {
                let many = u32::try_from(random.between(1, u64::from(bought.quantity))).unwrap_or(1);
                self.return_items(Flow::Cards, &bought, Some(many), key).await;
            }
        }
    }

    /// Requests the cards of an order as the subscriber `by`, in the serving province or another one.
    async fn reveal_cards(&self, bought: &PurchasedOrder, by: &str, key: &str, random: &SeededRandom) {
        let requested = if random.chance(300_000) { self.home_or_here(random) } else { bought.serving };
        let response = self.send(Flow::Cards, requested, key, &endpoints::reveal_cards(&bought.order, by)).await;
        let Some(response) = response.filter(ClientResponse::is_success) else { return };
        let part = |card: &Value| ["number", "pin", "expires"].map(|name| card[name].as_str().unwrap_or("").to_owned());
        let cards = response.body["cards"].as_array().map(|cards| cards.iter().map(part).collect());
        let reveal = Reveal {
            order: bought.order.clone(),
            by: by.to_owned(),
            revealed_at: response.text("shown_at"),
            cards: cards.unwrap_or_default(),
        };
        self.session.country().tally().count("cards revealed");
        self.session.update_log(|reported| reported.reveals.push(reveal));
    }

    /// Requests a refund of `pieces` units, or a reversal for `None`.
    pub(super) async fn return_items(
        &self,
        flow: Flow,
        bought: &PurchasedOrder,
        pieces: Option<u32>,
        key: &str,
    ) -> Option<ClientResponse> {
        let fen = pieces.map(|many| PRICE * i64::from(many));
        self.request_return(flow, (bought.serving, &bought.order), fen, key).await
    }
}
