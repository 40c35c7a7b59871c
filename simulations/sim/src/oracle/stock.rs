//! PIN card stock: each loaded card has exactly one status, a repeated batch changes nothing, and every paid order has
//! its full quantity.

use mpss_domain::command;
use std::collections::BTreeMap;

use mpss_domain::base::ids::BatchId;
use mpss_domain::fulfilment::pin_cards::Stock as Counts;
use mpss_domain::fulfilment::pin_cards::card::{CardResult, CardState};
use mpss_domain::orders::OrderEvent;
use mpss_domain::products::Application;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{Command, OrderId, OrderStatus, Outcome, ProductId, State};

use super::{FinalState, Observation, Property};

#[derive(Default)]
pub(super) struct Stock {
    /// Result of each batch.
    batches: BTreeMap<(ProductId, BatchId), Vec<CardResult>>,
    loaded: BTreeMap<ProductId, u64>,
    /// Index of the entry that loaded each product's first cards.
    since: BTreeMap<ProductId, u64>,
    /// Index of the entry that created each order.
    placed_at: BTreeMap<OrderId, u64>,
}

impl Stock {
    fn batch(&mut self, (product, batch): (ProductId, BatchId), results: &[CardResult], index: u64) -> Option<String> {
        if let Some(before) = self.batches.get(&(product, batch)) {
            let what = || format!("batch {batch} of {product} returned {before:?}, then {results:?}");
            return (before != results).then(what);
        }
        self.batches.insert((product, batch), results.to_vec());
        let loaded = results.iter().filter(|result| **result == CardResult::Loaded).count() as u64;
        if loaded > 0 {
            *self.loaded.entry(product).or_default() += loaded;
            self.since.entry(product).or_insert(index);
        }
        None
    }

    fn counts(&self, state: &State) -> Vec<String> {
        let mut kept = BTreeMap::<ProductId, Counts>::new();
        for card in state.cards() {
            let kept = kept.entry(card.product).or_default();
            kept.loaded += 1;
            *match card.state {
                CardState::InStock => &mut kept.in_stock,
                CardState::Reserved(_) => &mut kept.reserved,
                CardState::Sold(_) => &mut kept.sold,
                CardState::Revealed(_) => &mut kept.revealed,
                CardState::Expired => &mut kept.expired,
            } += 1;
        }
        let mut violations = Vec::new();
        for (product, loaded) in self.loaded.iter().filter(|(product, _)| state.product(**product).is_some()) {
            // No run is long enough for a card to be pruned.
            let (reported, kept) = (state.stock(*product), kept.get(product).copied().unwrap_or_default());
            if reported != Some(kept) || kept.loaded != *loaded {
                violations.push(format!(
                    "{loaded} cards of {product} were loaded, {kept:?} exist, and the stock reports {reported:?}"
                ));
            }
        }
        violations
    }

    /// Checks that an order created after its product's first batch has as many cards as were paid for.
    fn fewer_than_paid(&self, state: &State, id: OrderId) -> Option<String> {
        let order = state.order(id)?;
        let terms = state.product(order.product.id)?.terms();
        let since = *self.since.get(&order.product.id)?;
        // In the entry of the first batch, an order may precede or follow it.
        if terms.application != Application::CardSale
            || self.placed_at.get(&id).is_none_or(|placed_at| *placed_at <= since)
        {
            return None;
        }
        let price = order.amount.as_fen() / i64::from(order.quantity);
        // Revealed cards that a dispute refunds stay with their order.
        let events = order.timeline.iter().map(|entry| entry.event);
        let kept = events.skip_while(|event| *event != OrderEvent::CardsRevealed).map(|event| match event {
            OrderEvent::Refunded(_, amount) => amount.as_fen(),
            _ => 0,
        });
        let pieces = i64::from(order.quantity) - (order.refunded.as_fen() - kept.sum::<i64>()) / price;
        let cards = state.cards_of(id).map(|cards| i64::try_from(cards.len()).unwrap_or(i64::MAX));
        let right = match order.status {
            OrderStatus::Delivered | OrderStatus::PartlyRefunded | OrderStatus::Refunded => cards == Some(pieces),
            OrderStatus::Declined | OrderStatus::Expired | OrderStatus::Reversing | OrderStatus::Reversed => {
                cards.is_none()
            }
            _ => cards == Some(i64::from(order.quantity)),
        };
        (!right).then(|| format!("{id} is {} and should have {pieces} cards, but has {cards:?}", order.status.name()))
    }
}

impl Property for Stock {
    fn name(&self) -> &'static str {
        "stock is never oversold"
    }

    fn clause(&self) -> &'static str {
        "source §4.4: out of stock is a refusal before any debit; §5.3: limits are enforced in the state machine"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let mut violations = Vec::new();
        let mut loads = false;
        for (command, reply) in entry.batch.commands.iter().zip(entry.replies) {
            if let (Command::LoadCards(command::LoadCards { product, batch, .. }), Outcome::CardsLoaded(results)) =
                (&*super::executed(&command.command, entry.state), &reply.outcome)
            {
                loads = true;
                violations.extend(self.batch((*product, *batch), results, entry.index));
            }
        }
        let mut moved = Vec::new();
        for record in entry.journal {
            let JournalBody::OrderMoved { order, event } = record.body else { continue };
            if event == OrderEvent::Created {
                self.placed_at.insert(order, entry.index);
            }
            moved.push(order);
        }
        moved.dedup();
        if loads || !moved.is_empty() {
            violations.extend(self.counts(entry.state));
        }
        violations.extend(moved.into_iter().filter_map(|order| self.fewer_than_paid(entry.state, order)));
        violations.into_iter().map(|what| format!("entry {} of {province}: {what}", entry.index)).collect()
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let country = rest.country;
        let mut violations = Vec::new();
        for province in &country.plan().provinces {
            let here = |what: String| format!("{province}: {what}");
            let checked = country.leader(*province).and_then(|leader| {
                country.read(&leader, |state| {
                    let ids = state.orders().map(|order| order.id);
                    let orders = ids.filter_map(|order| self.fewer_than_paid(state, order));
                    self.counts(state).into_iter().chain(orders).collect::<Vec<_>>()
                })
            });
            violations.extend(checked.unwrap_or_default().into_iter().map(here));
        }
        violations
    }
}
