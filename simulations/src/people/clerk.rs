//! Loads small batches of PIN cards, so that the stock runs out between batches. Batches are repeated, sent
//! concurrently, contain duplicate or invalid lines, and sometimes reuse a batch id with other content.

use std::time::Duration;

use mpss_domain::ProvinceId;
use mpss_runtime::{Clock, Random};
use serde_json::{Value, json};

use super::api_session::{Answer, ApiSession, Body, Question};
use super::flows::Flow;
use super::scene::Goods;
use super::subscriber_workload::Rules;
use crate::world::SeededRandom;

/// Minimum and maximum time between two batches, in ms.
const PAUSE_MS: (u64, u64) = (4_000, 14_000);
/// Maximum number of cards in a batch.
const CARDS_MAX: u64 = 5;
/// Card numbers reserved for each batch.
const NUMBERS: u64 = 10;
/// Expiry dates. Cards that expire first are sold first; a run starts on 2026-01-05.
const LAST_DAYS: [&str; 3] = ["2027-12-31", "2026-06-30", "2026-12-31"];

/// Returns the PIN of the card with this number.
#[must_use]
pub fn pin_of(number: &str) -> String {
    format!("{:018}", xxhash_rust::xxh3::xxh3_64(number.as_bytes()) % 1_000_000_000_000_000_000)
}

/// Loads the cards of one product.
struct Clerk<'a> {
    session: &'a ApiSession,
    goods: &'a Goods,
    name: String,
}

/// Loads the first batch of a product, before the workload starts.
///
/// # Errors
/// Returns an error if the batch is refused or gets no response.
pub async fn first_batch(session: &ApiSession, goods: &Goods) -> Result<(), String> {
    let clerk = Clerk::of(session, goods);
    let cards = (0..CARDS_MAX).map(|place| clerk.card(0, place)).collect();
    let Some(answer) = clerk.load("B0", cards, &format!("{}-first", clerk.name)).await else {
        return Err(format!("{}: no response to its first batch during setup", clerk.name));
    };
    let refused = !answer.is_done() && answer.text("code") != "not_yet";
    if refused { Err(format!("{}: {} {}", clerk.name, answer.status, answer.body)) } else { Ok(()) }
}

/// Loads batches until `until`.
pub async fn load_cards(session: ApiSession, goods: Goods, rules: Rules, until: Duration) {
    let clerk = Clerk::of(&session, &goods);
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
        session.note(|told| {
            told.turns.insert(name);
        });
        clerk.take_turn(turn, &random).await;
    }
}

impl<'a> Clerk<'a> {
    fn of(session: &'a ApiSession, goods: &'a Goods) -> Self {
        Self { session, goods, name: format!("clerk-{}-{}", goods.province, goods.scope) }
    }

    async fn take_turn(&self, turn: u64, random: &SeededRandom) {
        // The stock is lowest just before a load.
        self.count().await;
        let (batch, key) = (format!("B{turn}"), format!("{}-{turn}", self.name));
        let mut cards: Vec<Value> = (0..random.between(2, CARDS_MAX)).map(|place| self.card(turn, place)).collect();
        if random.happens(300_000) {
            cards.push(self.card(random.below(turn), 0));
        }
        if random.happens(200_000) {
            cards.push(json!({ "number": "88", "pin": "1", "expires": "never" }));
            cards.push(json!({ "number": self.number(turn, NUMBERS - 1), "pin": "7309", "expires": "2026-01-04" }));
        }
        let again = format!("{key}-again");
        let (first, second) = match random.below(4) {
            0 => tokio::join!(self.load(&batch, cards.clone(), &key), self.load(&batch, cards.clone(), &again)),
            1 => (self.load(&batch, cards.clone(), &key).await, self.load(&batch, cards.clone(), &again).await),
            _ => (self.load(&batch, cards.clone(), &key).await, None),
        };
        let answers = [first, second].map(|answer| answer.filter(Answer::is_done));
        if let [Some(first), Some(second)] = &answers
            && first.body["results"] != second.body["results"]
        {
            self.contradiction(format!("{batch} was loaded twice: {} and {}", first.body, second.body));
        }
        if answers[0].is_some() && random.happens(300_000) {
            cards.pop();
            let other = self.load(&batch, cards, &format!("{key}-other")).await;
            if let Some(other) = other.filter(|other| other.text("code") != "batch_mismatch") {
                let (status, body) = (other.status, other.body);
                self.contradiction(format!("{batch} was accepted with other content: {status} {body}"));
            }
        }
        self.count().await;
    }

    /// Returns the unique number of a card in a batch.
    fn number(&self, batch: u64, place: u64) -> String {
        let scope = self.goods.scope.len();
        format!("88{}{scope:02}{:08}", self.goods.province, batch * NUMBERS + place)
    }

    fn card(&self, batch: u64, place: u64) -> Value {
        let number = self.number(batch, place);
        let last_day = LAST_DAYS[usize::try_from((batch + place) % 3).unwrap_or(0)];
        json!({ "number": number, "pin": pin_of(&number), "expires": last_day })
    }

    async fn load(&self, batch: &str, cards: Vec<Value>, key: &str) -> Option<Answer> {
        let body = Body::Json(json!({ "batch_id": batch, "cards": cards }));
        self.ask("POST", format!("/v1/products/{}/cards", self.goods.product), key, body).await
    }

    /// Checks that the reported stock adds up.
    async fn count(&self) {
        let path = format!("/v1/products/{}/stock", self.goods.product);
        let Some(answer) = self.ask("GET", path, "", Body::Nothing).await.filter(Answer::is_done) else { return };
        let count = |name: &str| answer.body[name].as_u64().unwrap_or_default();
        let places = ["in_stock", "reserved", "sold", "shown", "expired"].map(count);
        if places.iter().sum::<u64>() != count("loaded") {
            self.contradiction(format!("the stock does not add up: {}", answer.body));
        }
        if count("loaded") > 0 && count("in_stock") == 0 {
            self.session.country().tally().count("cards sold out");
        }
    }

    async fn ask(&self, method: &'static str, path: String, key: &str, body: Body) -> Option<Answer> {
        let (who, flow, province): (_, _, ProvinceId) = (self.name.clone(), Flow::Cards.name(), self.goods.province);
        let question = Question { who, flow, province, method, path, key: key.to_owned(), body };
        self.session.ask(&question).await
    }

    fn contradiction(&self, what: String) {
        self.session.note(|told| told.contradictions.push(format!("{}: {what}", self.name)));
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
