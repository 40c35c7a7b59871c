//! PIN cards (source §4.4, card sale). The model finds the stock by scanning all cards.

use mpss_domain::command::{LoadCards, RevealCards};
use mpss_domain::fulfilment::pin_cards::card::{CardLine, CardNumber, CardResult, CardState, PinCard};
use mpss_domain::orders::OrderEvent;
use mpss_domain::products::Application;
use mpss_domain::{Money, Order, OrderStatus, Outcome, ProductId, Refusal, SpId};

use super::memory::LoadedBatch;
use super::orders::happened;
use super::products::newest_terms;
use super::refunds::unit_price;
use super::step::{Step, require};

/// Maximum number of cards in an order.
pub(super) const CARDS_PER_ORDER_MAX: u32 = 100;

/// Maximum number of lines in a batch.
const LINES_MAX: usize = 500;

/// Maximum size of an encrypted PIN, in bytes.
const PIN_BYTES_MAX: usize = 128;

/// Maximum days until expiry; a later date is invalid.
const LIFE_DAYS_MAX: u32 = 36_525;

impl Step<'_> {
    /// A card product is sold from the vault once its first card is loaded.
    pub(super) fn sells_from_vault(&self, product: ProductId) -> bool {
        self.before.stock(product).is_some()
            && self.before.product(product).is_some_and(|row| newest_terms(row).application == Application::CardSale)
    }

    /// Returns a product's available cards, by expiry date and then load order.
    pub(super) fn for_sale(&self, product: ProductId) -> Vec<CardNumber> {
        let is_for_sale =
            |card: &&PinCard| card.product == product && card.state == CardState::InStock && card.expires >= self.today;
        let mut cards: Vec<_> = self.before.cards().filter(is_for_sale).collect();
        cards.sort_by_key(|card| card.expires);
        cards.into_iter().map(|card| card.number).collect()
    }

    pub(super) fn reserve_cards(&mut self, order: &Order) -> Vec<CardNumber> {
        let mut cards = self.for_sale(order.product.id);
        cards.truncate(order.quantity as usize);
        self.move_cards(order, &cards, CardState::Reserved(order.id));
        cards
    }

    /// Applies an order's event to its cards. Revealed cards never return to the stock.
    pub(super) fn update_cards(&mut self, order: &Order, event: OrderEvent) {
        let Some(mut cards) = self.details_mut(order.id).cards.clone() else { return };
        match event {
            OrderEvent::Delivered => self.move_cards(order, &cards, CardState::Sold(order.id)),
            OrderEvent::CardsRevealed => self.move_cards(order, &cards, CardState::Revealed(order.id)),
            OrderEvent::Declined(_) | OrderEvent::ReversalRequested(..) => {
                self.details_mut(order.id).cards = None;
                self.restock(order, &cards);
            }
            // The last cards are returned first.
            OrderEvent::Refunded(_, amount) if !happened(order, OrderEvent::CardsRevealed) => {
                let count = (amount.as_fen() / unit_price(order)) as usize;
                let returned = cards.split_off(cards.len().saturating_sub(count));
                self.details_mut(order.id).cards = Some(cards);
                self.restock(order, &returned);
            }
            _ => {}
        }
    }

    fn move_cards(&mut self, order: &Order, cards: &[CardNumber], to: CardState) {
        for number in cards {
            self.card_mut((order.product.id, *number)).state = to;
        }
    }

    fn restock(&mut self, order: &Order, cards: &[CardNumber]) {
        for key in cards.iter().map(|number| (order.product.id, *number)) {
            let has_expired = self.card(key).is_some_and(|card| card.expires < self.today);
            self.card_mut(key).state = if has_expired { CardState::Expired } else { CardState::InStock };
            // After a restore, a card that the lost group may have revealed is withdrawn.
            if self.memory.has_gaps {
                self.rows.cards.remove(&key);
            }
        }
    }

    /// Checks, in order: product, batch id reused with other content, card application, SP, size. Each line is then
    /// invalid, expired, a duplicate, or loaded.
    pub(super) fn load_cards(&mut self, batch: &LoadCards) -> Result<Outcome, Refusal> {
        let terms = newest_terms(self.listed_product(batch.product)?);
        if self.memory.has_gaps {
            return self.skip("LoadCards");
        }
        let key = (batch.product, batch.batch);
        if let Some(first) = self.memory.batches.get(&key) {
            let is_same = first.content == batch.content && first.results.len() == batch.lines.len();
            let repeated =
                require(is_same, Refusal::BatchMismatch).map(|()| Outcome::CardsLoaded(first.results.clone()));
            // After the retention period, the real outcome shows whether the batch is still known.
            let has_loaded = self.found.state.cards().count() > self.before.cards().count();
            if first.at >= self.prunable_before() || repeated == self.found_outcome() && !has_loaded {
                return repeated;
            }
            self.memory.batches.remove(&key);
        }
        require(terms.application == Application::CardSale, Refusal::NotFromVault)?;
        self.check_sp_active(terms.sp)?;
        require((1..=LINES_MAX).contains(&batch.lines.len()), Refusal::BatchSize)?;
        let results: Vec<_> = batch.lines.iter().map(|line| self.load_card(batch, terms.sp, line)).collect();
        self.memory.batches.insert(key, LoadedBatch { content: batch.content, at: self.now, results: results.clone() });
        Ok(Outcome::CardsLoaded(results))
    }

    fn load_card(&mut self, &LoadCards { product, batch, .. }: &LoadCards, sp: SpId, line: &CardLine) -> CardResult {
        let CardLine::Card(card) = line else { return CardResult::Malformed };
        if !(1..=PIN_BYTES_MAX).contains(&card.pin.as_bytes().len()) || card.expires.0 > self.today.0 + LIFE_DAYS_MAX {
            return CardResult::Malformed;
        }
        if card.expires < self.today {
            return CardResult::Expired;
        }
        let is_of_sp = |product| self.before.product(product).is_some_and(|row| newest_terms(row).sp == sp);
        let is_same = |other: &PinCard| other.number == card.number && is_of_sp(other.product);
        if self.before.cards().chain(self.rows.cards.values()).any(is_same) {
            return CardResult::Duplicate;
        }
        let number = card.number;
        let row =
            PinCard { product, number, pin: card.pin.clone(), expires: card.expires, batch, state: CardState::InStock };
        self.rows.cards.insert((product, number), row);
        CardResult::Loaded
    }

    /// Checks, in order: order, buyer, reversal, status, pending refund, vault.
    pub(super) fn reveal_cards(&mut self, &RevealCards { order: id, buyer }: &RevealCards) -> Result<Outcome, Refusal> {
        let order = self.known_order(id)?;
        require(order.msisdn == buyer, Refusal::NotTheBuyer)?;
        require(!matches!(order.status, OrderStatus::Reversing | OrderStatus::Reversed), Refusal::AlreadyReversed)?;
        let is_delivered = matches!(order.status, OrderStatus::Delivered | OrderStatus::PartlyRefunded);
        require(is_delivered && order.refund_pending == Money::ZERO, Refusal::WrongOrderStatus)?;
        require(self.details_mut(id).cards.is_some(), Refusal::NotFromVault)?;
        if !happened(&order, OrderEvent::CardsRevealed) {
            self.event(id, OrderEvent::CardsRevealed);
        }
        Ok(Outcome::CardsRevealed(id))
    }
}
