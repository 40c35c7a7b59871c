//! Loads small batches of PIN cards, so that the stock runs out between batches. Batches are repeated, sent
//! concurrently, contain duplicate or invalid lines, and sometimes reuse a batch id with other content.

use std::time::Duration;

use mpss_client::{CardToLoad, Request, endpoints};
use mpss_runtime::{Clock, Random};

use super::api_session::{ApiSession, ClientRequest, ClientResponse};
use super::fixtures::SimProduct;
use super::flows::Flow;
use super::subscriber::WorkloadOptions;
use crate::world::SeededRandom;

/// Minimum and maximum time between two batches, in ms.
const PAUSE_MS: (u64, u64) = (4_000, 14_000);
/// Maximum number of cards in a batch.
const CARDS_MAX: u64 = 5;
/// Card numbers reserved for each batch.
const NUMBERS: u64 = 10;
/// Expiry dates. Cards that expire first are sold first; a run starts on 2026-01-05.
const EXPIRY_DATES: [&str; 3] = ["2027-12-31", "2026-06-30", "2026-12-31"];

/// Returns the PIN of the card with this number.
#[must_use]
pub fn pin_of(number: &str) -> String {
    format!("{:018}", xxhash_rust::xxh3::xxh3_64(number.as_bytes()) % 1_000_000_000_000_000_000)
}

/// A line of a batch.
struct Card {
    number: String,
    pin: String,
    expires: &'static str,
}

/// Loads the cards of one product.
struct CardLoader<'a> {
    session: &'a ApiSession,
    product: &'a SimProduct,
    name: String,
}

/// Loads the first batch of a product, before the workload starts.
///
/// # Errors
/// Returns an error if the batch is refused or gets no response.
pub async fn first_batch(session: &ApiSession, product: &SimProduct) -> Result<(), String> {
    let clerk = CardLoader::of(session, product);
    let cards: Vec<Card> = (0..CARDS_MAX).map(|position| clerk.card(0, position)).collect();
    let Some(response) = clerk.load("B0", &cards, &format!("{}-first", clerk.name)).await else {
        return Err(format!("{}: no response to its first batch during setup", clerk.name));
    };
    let refused = !response.is_success() && response.text("code") != "upgrade_in_progress";
    if refused { Err(format!("{}: {} {}", clerk.name, response.status, response.body)) } else { Ok(()) }
}

/// Loads batches until `until`.
pub async fn load_cards(session: ApiSession, product: SimProduct, rules: WorkloadOptions, until: Duration) {
    let clerk = CardLoader::of(&session, &product);
    let random = session.country().random().named(&clerk.name);
    let clock = session.country().clock().clone();
    for turn in 1_u64.. {
        let random = random.named(&turn.to_string());
        clock.sleep(Duration::from_millis(random.between(PAUSE_MS.0, PAUSE_MS.1))).await;
        if clock.monotonic() >= until {
            return;
        }
        let name = format!("{}:{turn}", clerk.name);
        if rules.only.as_ref().is_some_and(|only| !only.contains(&name)) {
            continue;
        }
        session.update_log(|reported| {
            reported.turns.insert(name);
        });
        clerk.take_turn(turn, &random).await;
    }
}

impl<'a> CardLoader<'a> {
    fn of(session: &'a ApiSession, product: &'a SimProduct) -> Self {
        Self { session, product, name: format!("clerk-{}-{}", product.province, product.scope) }
    }

    async fn take_turn(&self, turn: u64, random: &SeededRandom) {
        // The stock is lowest just before a load.
        self.count().await;
        let (batch, key) = (format!("B{turn}"), format!("{}-{turn}", self.name));
        let mut cards: Vec<Card> =
            (0..random.between(2, CARDS_MAX)).map(|position| self.card(turn, position)).collect();
        if random.chance(300_000) {
            cards.push(self.card(random.below(turn), 0));
        }
        if random.chance(200_000) {
            cards.push(Card { number: "88".into(), pin: "1".into(), expires: "never" });
            cards.push(Card { number: self.number(turn, NUMBERS - 1), pin: "7309".into(), expires: "2026-01-04" });
        }
        let again = format!("{key}-again");
        let (first, second) = match random.below(4) {
            0 => tokio::join!(self.load(&batch, &cards, &key), self.load(&batch, &cards, &again)),
            1 => (self.load(&batch, &cards, &key).await, self.load(&batch, &cards, &again).await),
            _ => (self.load(&batch, &cards, &key).await, None),
        };
        let responses = [first, second].map(|response| response.filter(ClientResponse::is_success));
        if let [Some(first), Some(second)] = &responses
            && first.body["results"] != second.body["results"]
        {
            self.contradiction(format!("{batch} was loaded twice: {} and {}", first.body, second.body));
        }
        if responses[0].is_some() && random.chance(300_000) {
            cards.pop();
            let other = self.load(&batch, &cards, &format!("{key}-other")).await;
            if let Some(other) = other.filter(|other| other.text("code") != "batch_mismatch") {
                let (status, body) = (other.status, other.body);
                self.contradiction(format!("{batch} was accepted with other content: {status} {body}"));
            }
        }
        self.count().await;
    }

    /// Returns the unique number of a card in a batch.
    fn number(&self, batch: u64, position: u64) -> String {
        let scope = self.product.scope.len();
        format!("88{}{scope:02}{:08}", self.product.province, batch * NUMBERS + position)
    }

    fn card(&self, batch: u64, position: u64) -> Card {
        let number = self.number(batch, position);
        let last_day = EXPIRY_DATES[usize::try_from((batch + position) % 3).unwrap_or(0)];
        Card { pin: pin_of(&number), number, expires: last_day }
    }

    async fn load(&self, batch: &str, cards: &[Card], key: &str) -> Option<ClientResponse> {
        let cards = cards
            .iter()
            .map(|card| CardToLoad {
                number: card.number.as_str().into(),
                pin: card.pin.as_str().into(),
                expires: card.expires.into(),
            })
            .collect();
        self.send(key, &endpoints::load_cards(&self.product.product, batch, cards)).await
    }

    /// Checks that the reported stock adds up.
    async fn count(&self) {
        let stock = endpoints::stock(&self.product.product);
        let Some(response) = self.send("", &stock).await.filter(ClientResponse::is_success) else {
            return;
        };
        let count = |name: &str| response.body[name].as_u64().unwrap_or_default();
        let positions = ["in_stock", "reserved", "sold", "revealed", "expired"].map(count);
        if positions.iter().sum::<u64>() != count("loaded") {
            self.contradiction(format!("the stock does not add up: {}", response.body));
        }
        if count("loaded") > 0 && count("in_stock") == 0 {
            self.session.country().tally().count("cards sold out");
        }
    }

    async fn send(&self, key: &str, request: &Request) -> Option<ClientResponse> {
        let request = ClientRequest::new(&self.name, Flow::Cards.name(), self.product.province, key, request);
        self.session.send(&request).await
    }

    fn contradiction(&self, what: String) {
        self.session.update_log(|reported| reported.contradictions.push(format!("{}: {what}", self.name)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn card_numbers_have_distinct_pins() {
        let pins: std::collections::BTreeSet<_> =
            (0..1_000).map(|number| pin_of(&format!("8844{number:08}"))).collect();
        assert_eq!(pins.len(), 1_000);
        assert!(pins.iter().all(|pin| pin.len() == 18));
    }
}
