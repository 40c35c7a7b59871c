//! Queries for PIN cards.

use crate::base::ids::{OrderId, ProductId};
use crate::fulfilment::pin_cards::Stock;
use crate::fulfilment::pin_cards::card::PinCard;
use crate::state::State;

impl State {
    /// Returns the number of a product's cards by status, or `None` if none was ever loaded.
    #[must_use]
    pub fn stock(&self, product: ProductId) -> Option<Stock> {
        self.pin_cards.stocks.get(&product).copied()
    }

    /// Returns an order's cards in display order, or `None` if the order was not sold from the vault or was declined or
    /// reversed, or if its cards have been pruned.
    #[must_use]
    pub fn cards_of(&self, order: OrderId) -> Option<Vec<&PinCard>> {
        let vault = &self.pin_cards;
        vault.assigned.get(&order)?.iter().map(|serial| vault.cards.get(serial)).collect()
    }

    /// Returns all retained cards, in loading order.
    pub fn cards(&self) -> impl Iterator<Item = &PinCard> {
        self.pin_cards.cards.iter().map(|(_, card)| card)
    }
}
