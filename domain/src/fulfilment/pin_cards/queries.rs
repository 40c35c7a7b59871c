//! Reads PIN cards.

use crate::base::ids::{OrderId, ProductId};
use crate::fulfilment::pin_cards::Stock;
use crate::fulfilment::pin_cards::card::PinCard;
use crate::state::State;

impl State {
    /// Number of cards of a product by status; `None` when none was ever loaded.
    #[must_use]
    pub fn stock(&self, product: ProductId) -> Option<Stock> {
        self.pin_cards.stocks.get(&product).copied()
    }

    /// The cards that go with an order, in the order in which they are shown; `None` when it was not
    /// taken from the vault, or came to nothing.
    #[must_use]
    pub fn cards_of(&self, order: OrderId) -> Option<Vec<&PinCard>> {
        let vault = &self.pin_cards;
        let card = |serial| vault.cards.get(serial).expect("a card is kept as long as its order");
        vault.dealt.get(&order).map(|cards| cards.iter().map(card).collect())
    }

    /// Every card kept, in the order of loading.
    pub fn cards(&self) -> impl Iterator<Item = &PinCard> {
        self.pin_cards.cards.iter().map(|(_, card)| card)
    }
}
