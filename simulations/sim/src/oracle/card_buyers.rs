//! A PIN card belongs to at most one order and is revealed only to that order's buyer, always identically and with the
//! PIN that its SP supplied.

use std::collections::BTreeMap;

use mpss_domain::fulfilment::pin_cards::card::{CardNumber, CardState, PinCard};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{OrderId, ProductId, State};

use super::{FinalState, Observation, Property};
use crate::workload::{Reveal, pin_of};

#[derive(Default)]
pub(super) struct CardBuyers {
    /// The order of each revealed card.
    revealed: BTreeMap<(ProductId, CardNumber), OrderId>,
}

fn order_of(card: &PinCard) -> Option<OrderId> {
    match card.state {
        CardState::InStock | CardState::Expired => None,
        CardState::Reserved(order) | CardState::Sold(order) | CardState::Revealed(order) => Some(order),
    }
}

/// Checks that each card of an order refers back to that order.
fn with_another(state: &State, order: OrderId) -> Option<String> {
    let cards = state.cards_of(order)?;
    let other = cards.into_iter().find(|card| order_of(card) != Some(order))?;
    Some(format!("card {} is among those of {order} and is {:?}", other.number.masked(), other.state))
}

impl CardBuyers {
    fn observe_reveal(&mut self, card: &PinCard) -> Option<String> {
        let position = (card.product, card.number);
        match (self.revealed.get(&position), card.state) {
            (Some(before), CardState::Revealed(now)) if *before == now => None,
            (Some(before), now) => {
                Some(format!("card {} was revealed with {before} and is {now:?}", position.1.masked()))
            }
            (None, CardState::Revealed(now)) => {
                self.revealed.insert(position, now);
                None
            }
            (None, _) => None,
        }
    }
}

/// Checks that an order always reveals the same cards, and that no card is revealed for two orders.
fn inconsistent_reveals(reveals: &[Reveal]) -> Vec<String> {
    let mut violations = Vec::new();
    let mut first: BTreeMap<&str, &Reveal> = BTreeMap::new();
    let mut orders: BTreeMap<&str, &str> = BTreeMap::new();
    for reveal in reveals {
        let order = reveal.order.as_str();
        let before = *first.entry(order).or_insert(reveal);
        if (&before.cards, &before.revealed_at) != (&reveal.cards, &reveal.revealed_at) {
            violations.push(format!("{order} was revealed as {before:?}, then as {reveal:?}"));
        }
        if reveal.cards.is_empty() {
            violations.push(format!("{order} was revealed without a card"));
        }
        for [number, pin, _] in &reveal.cards {
            let with = *orders.entry(number).or_insert(order);
            if with != order {
                violations.push(format!("card {number} was revealed with {with} and with {order}"));
            }
            if *pin != pin_of(number) {
                violations.push(format!("card {number} of {order} was revealed with a wrong PIN"));
            }
        }
    }
    violations
}

impl Property for CardBuyers {
    fn name(&self) -> &'static str {
        "a card has one buyer"
    }

    fn clause(&self) -> &'static str {
        "source §4.4: card sale"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let moved = entry.journal.iter().filter_map(|record| match record.body {
            JournalBody::OrderMoved { order, .. } => Some(order),
            _ => None,
        });
        let moved: Vec<_> = moved.collect();
        if moved.is_empty() {
            return Vec::new();
        }
        let mut violations: Vec<String> = moved.iter().filter_map(|order| with_another(entry.state, *order)).collect();
        violations.extend(entry.state.cards().filter_map(|card| self.observe_reveal(card)));
        violations.into_iter().map(|what| format!("entry {} of {province}: {what}", entry.index)).collect()
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let FinalState { country, client_log } = rest;
        let mut violations = inconsistent_reveals(&client_log.reveals);
        for reveal in &client_log.reveals {
            let Ok(id) = reveal.order.parse::<OrderId>() else { continue };
            let served = client_log.orders.get(&reveal.order).map(|order| order.serving);
            let Some(leader) = served.and_then(|province| country.leader(province)) else { continue };
            let found = country.read(&leader, |state| {
                let card = |card: &PinCard| (card.number.to_string(), card.expires, card.state);
                let cards: Vec<_> = state.cards_of(id).unwrap_or_default().into_iter().map(card).collect();
                (state.order(id).map(|order| order.msisdn.to_string()), cards)
            });
            let Some((buyer, cards)) = found else { continue };
            if buyer.as_ref() != Some(&reveal.by) {
                violations.push(format!("{id} was revealed to {}; its buyer is {buyer:?}", reveal.by));
            }
            let client_log: Vec<_> =
                reveal.cards.iter().map(|[number, _, last_day]| (number, last_day.parse())).collect();
            let kept: Vec<_> = cards.iter().map(|(number, last_day, _)| (number, Ok(*last_day))).collect();
            let stay = cards.iter().all(|(.., state)| *state == CardState::Revealed(id));
            if client_log != kept || !stay {
                violations.push(format!("{id} was revealed with {client_log:?} and has {cards:?}"));
            }
        }
        violations
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reveal(order: &str, number: &str) -> Reveal {
        let cards = vec![[number.to_owned(), pin_of(number), "2027-12-31".to_owned()]];
        Reveal { order: order.to_owned(), by: "a".to_owned(), revealed_at: "now".to_owned(), cards }
    }

    #[test]
    fn changed_or_shared_cards_are_detected() {
        assert!(inconsistent_reveals(&[reveal("O1", "1"), reveal("O1", "1"), reveal("O2", "2")]).is_empty());
        assert_eq!(inconsistent_reveals(&[reveal("O1", "1"), reveal("O1", "2")]).len(), 1, "another card");
        assert_eq!(inconsistent_reveals(&[reveal("O1", "1"), reveal("O2", "1")]).len(), 1, "one card, two orders");
        let later = Reveal { revealed_at: "later".to_owned(), ..reveal("O1", "1") };
        assert_eq!(inconsistent_reveals(&[reveal("O1", "1"), later]).len(), 1, "another first time");
        let mut other_pin = reveal("O1", "1");
        other_pin.cards[0][1] = pin_of("2");
        assert_eq!(inconsistent_reveals(&[other_pin]).len(), 1, "another card's PIN");
        assert_eq!(inconsistent_reveals(&[Reveal { cards: Vec::new(), ..reveal("O1", "1") }]).len(), 1, "none");
    }
}
