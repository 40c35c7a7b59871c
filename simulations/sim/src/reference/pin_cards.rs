//! PIN cards (source §4.4, card sale). The model keeps every card that was ever loaded, and recomputes stock and
//! assignments from them.
//!
//! The specification does not say when a row that only reserves its number is pruned. There the model follows the real
//! state machine.

use std::collections::BTreeMap;

use mpss_domain::base::encrypted::EncryptedPin;
use mpss_domain::base::ids::BatchId;
use mpss_domain::fulfilment::pin_cards::Stock;
use mpss_domain::fulfilment::pin_cards::card::{CardLine, CardNumber, CardResult, CardState, NewCard, PinCard};
use mpss_domain::orders::OrderEvent;
use mpss_domain::products::{Application, Product};
use mpss_domain::{LogTime, Money, Msisdn, OrderId, OrderStatus, Outcome, ProductId, Refusal, SpId, State};

use super::Reference;
use super::days::{day_of, first_moment};
use super::difference::same;
use super::orders::Sale;

/// Maximum number of cards in an order.
pub(super) const CARDS_PER_ORDER_MAX: u32 = 100;
/// Maximum number of lines in a batch.
const LINES_MAX: usize = 500;
/// Maximum size of an encrypted PIN, in bytes.
const PIN_BYTES_MAX: usize = 128;
/// Maximum days until expiry; a later date is invalid.
const LIFE_DAYS_MAX: u32 = 36_525;

/// A loaded card.
#[derive(Debug, Clone)]
struct Card {
    sp: SpId,
    row: PinCard,
    /// Time of the next check for expiry or pruning.
    checked_at: Option<LogTime>,
    /// `true` once the card is pruned, which frees its number.
    gone: bool,
}

impl Card {
    fn order(&self) -> Option<OrderId> {
        match self.row.state {
            CardState::InStock | CardState::Expired => None,
            CardState::Reserved(order) | CardState::Sold(order) | CardState::Revealed(order) => Some(order),
        }
    }
}

/// A loaded batch.
#[derive(Debug, Clone)]
struct LoadedBatch {
    content: u64,
    at: LogTime,
    results: Vec<CardResult>,
}

/// All cards, in load order.
#[derive(Debug, Clone, Default)]
pub(super) struct Vault {
    cards: BTreeMap<u64, Card>,
    batches: BTreeMap<(ProductId, BatchId), LoadedBatch>,
}

impl Vault {
    /// Time of the next check of each card.
    pub(super) fn ends(&self) -> impl Iterator<Item = (LogTime, u64)> {
        self.cards.iter().filter_map(|(serial, card)| Some((card.checked_at?, *serial)))
    }

    /// Returns the cards of an order, in order of sale.
    fn of_order(&self, order: OrderId) -> Vec<u64> {
        let cards = self.cards.iter().filter(|(_, card)| !card.gone && card.order() == Some(order));
        let mut cards: Vec<_> = cards.map(|(serial, card)| (card.row.expires, *serial)).collect();
        cards.sort_unstable();
        cards.into_iter().map(|(_, serial)| serial).collect()
    }

    fn numbered(&self, sp: SpId, number: CardNumber) -> Option<u64> {
        let mut known = self.cards.iter().filter(|(_, card)| !card.gone);
        known.find(|(_, card)| card.sp == sp && card.row.number == number).map(|(serial, _)| *serial)
    }

    fn go(&mut self, serial: u64, to: CardState) {
        self.cards.get_mut(&serial).expect("cards are never removed").row.state = to;
    }
}

impl Sale {
    /// Refuses to undo an order whose cards were revealed.
    pub(super) fn check_not_revealed(&self) -> Result<(), Refusal> {
        if self.happened(OrderEvent::CardsRevealed) { Err(Refusal::CardRevealed) } else { Ok(()) }
    }

    /// Cards and tickets are refunded in whole units, and tickets only if unused.
    pub(super) fn check_whole_units(&self, amount: Money) -> Result<(), Refusal> {
        let whole = amount.as_fen() % self.price() == 0;
        if !whole && (self.from_vault || self.has_tickets) {
            return Err(Refusal::WholeUnitsOnly);
        }
        self.check_unused(amount)
    }

    /// Returns the unit price, in fen.
    pub(super) fn price(&self) -> i64 {
        self.amount.as_fen() / i64::from(self.quantity)
    }
}

impl Reference {
    /// A card product is sold from the vault once its first card is loaded.
    pub(super) fn sells_from_vault(&self, product: &Product) -> bool {
        let terms = product.versions.last().expect("a product has terms");
        terms.application == Application::CardSale
            && self.vault.cards.values().any(|card| card.row.product == product.id)
    }

    /// Returns a product's available cards, by expiry date and then load order.
    pub(super) fn for_sale(&self, product: ProductId) -> Vec<u64> {
        let today = day_of(self.now);
        let cards = self.vault.cards.iter().filter(|(_, card)| {
            card.row.product == product && card.row.state == CardState::InStock && card.row.expires >= today
        });
        let mut cards: Vec<_> = cards.map(|(serial, card)| (card.row.expires, *serial)).collect();
        cards.sort_unstable();
        cards.into_iter().map(|(_, serial)| serial).collect()
    }

    pub(super) fn reserve(&mut self, id: OrderId) {
        let order = &self.orders[&id];
        let cards = self.for_sale(order.product.id);
        for serial in cards.into_iter().take(order.quantity as usize) {
            self.vault.go(serial, CardState::Reserved(id));
        }
    }

    /// Applies an order's event to its cards.
    pub(super) fn update_cards(&mut self, id: OrderId, event: OrderEvent) {
        if !self.orders[&id].from_vault {
            return;
        }
        let mut cards = self.vault.of_order(id);
        match event {
            OrderEvent::Delivered => cards.into_iter().for_each(|card| self.vault.go(card, CardState::Sold(id))),
            OrderEvent::CardsRevealed => {
                cards.into_iter().for_each(|card| self.vault.go(card, CardState::Revealed(id)))
            }
            OrderEvent::Declined(_) | OrderEvent::ReversalRequested(..) => self.restock(cards),
            // The last cards are returned first.
            OrderEvent::Refunded(_, amount) => {
                let many = usize::try_from(amount.as_fen() / self.orders[&id].price()).expect("small");
                let back = cards.split_off(cards.len().saturating_sub(many));
                self.restock(back);
            }
            _ => {}
        }
    }

    /// Returns cards to stock. An expired card is kept only for the retention period.
    fn restock(&mut self, cards: Vec<u64>) {
        let (today, remembered) = (day_of(self.now), self.now.0.saturating_add(self.policy.retention_ms));
        for serial in cards {
            let card = self.vault.cards.get_mut(&serial).expect("cards are never removed");
            if card.row.expires < today {
                (card.row.state, card.checked_at) = (CardState::Expired, Some(LogTime(remembered)));
            } else {
                card.row.state = CardState::InStock;
            }
        }
    }

    /// Handles a card's timer.
    pub(super) fn expire_card(&mut self, serial: u64, due: LogTime) {
        let card = self.vault.cards.get_mut(&serial).expect("cards are never removed");
        // The card was restocked meanwhile and has a later timer.
        if card.checked_at != Some(due) {
            return;
        }
        card.checked_at = None;
        match card.row.state {
            CardState::InStock => {
                card.row.state = CardState::Expired;
                card.checked_at = Some(LogTime(self.now.0.saturating_add(self.policy.retention_ms)));
            }
            CardState::Expired => card.gone = true,
            // An assigned card is pruned with its order.
            CardState::Reserved(order) | CardState::Sold(order) | CardState::Revealed(order) => {
                card.gone = !self.orders.contains_key(&order);
            }
        }
    }

    /// Checks, in order: product, batch id reused with other content, card application, SP, size. Each line is then
    /// invalid, expired, a duplicate, or loaded.
    pub(super) fn load_cards(
        &mut self,
        product: ProductId,
        batch: BatchId,
        content: u64,
        lines: &[CardLine],
    ) -> Result<Outcome, Refusal> {
        let known = self.listed_product(product)?.clone();
        let terms = known.versions.last().expect("a product has terms");
        if let Some(before) = self.vault.batches.get(&(product, batch)) {
            let same = before.content == content && before.results.len() == lines.len();
            return if same { Ok(Outcome::CardsLoaded(before.results.clone())) } else { Err(Refusal::BatchMismatch) };
        }
        if terms.application != Application::CardSale {
            return Err(Refusal::NotFromVault);
        }
        let sp = terms.sp;
        if self.sps[&sp].suspended {
            return Err(Refusal::SpSuspended);
        }
        if !(1..=LINES_MAX).contains(&lines.len()) {
            return Err(Refusal::BatchSize);
        }
        let results: Vec<_> = lines.iter().map(|line| self.load_card((product, batch, sp), line)).collect();
        self.vault.batches.insert((product, batch), LoadedBatch { content, at: self.now, results: results.clone() });
        Ok(Outcome::CardsLoaded(results))
    }

    fn load_card(&mut self, (product, batch, sp): (ProductId, BatchId, SpId), line: &CardLine) -> CardResult {
        let today = day_of(self.now);
        let CardLine::Card(NewCard { number, pin, expires }) = line else { return CardResult::Malformed };
        if !(1..=PIN_BYTES_MAX).contains(&pin.as_bytes().len()) || expires.0 > today.0 + LIFE_DAYS_MAX {
            return CardResult::Malformed;
        }
        if *expires < today {
            return CardResult::Expired;
        }
        if self.vault.numbered(sp, *number).is_some() {
            return CardResult::Duplicate;
        }
        let serial = self.vault.cards.len() as u64;
        let number = *number;
        let pin = pin.clone();
        let expires = *expires;
        let state = CardState::InStock;
        let row = PinCard { product, number, pin, expires, batch, state };
        let checked_at = Some(first_moment(expires.next()));
        self.vault.cards.insert(serial, Card { sp, row, checked_at, gone: false });
        CardResult::Loaded
    }

    /// Checks, in order: order, buyer, reversal, status, pending refund, vault.
    pub(super) fn reveal_cards(&mut self, id: OrderId, buyer: Msisdn) -> Result<Outcome, Refusal> {
        let order = self.sale(id)?;
        if order.msisdn != buyer {
            return Err(Refusal::NotTheBuyer);
        }
        match order.status() {
            OrderStatus::Reversing | OrderStatus::Reversed => return Err(Refusal::AlreadyReversed),
            OrderStatus::Delivered | OrderStatus::PartlyRefunded if order.pending_refunds().next().is_none() => {}
            _ => return Err(Refusal::WrongOrderStatus),
        }
        if !order.from_vault {
            return Err(Refusal::NotFromVault);
        }
        if !order.happened(OrderEvent::CardsRevealed) {
            self.event(id, OrderEvent::CardsRevealed);
        }
        Ok(Outcome::CardsRevealed(id))
    }

    /// Returns `true` if the order has an unexpired card that was never revealed.
    pub(super) fn has_cards_to_reveal(&self, id: OrderId, now: LogTime) -> bool {
        let mut sold = self.vault.cards.values().filter(|card| !card.gone && card.row.state == CardState::Sold(id));
        sold.any(|card| card.row.expires >= day_of(now))
    }

    /// Prunes the cards of a pruned order. Their numbers stay reserved until they expire.
    pub(super) fn prune_cards_of(&mut self, id: OrderId) {
        for serial in self.vault.of_order(id) {
            let card = self.vault.cards.get_mut(&serial).expect("cards are never removed");
            card.row.pin = EncryptedPin::new(Vec::new());
            card.gone = card.checked_at.is_none();
        }
    }

    /// Returns `true` if the card's order may be pruned, and the card's content with it.
    fn may_be_wiped(&self, card: &Card) -> bool {
        card.order().is_some_and(|order| !self.orders.contains_key(&order) || self.order_may_be_gone(order))
    }

    /// Follows the real state machine where it has pruned a batch or an expired card.
    pub(super) fn follow_pruned_cards(
        &mut self,
        name: (ProductId, BatchId),
        content: u64,
        lines: &[CardLine],
        found: &Outcome,
    ) {
        if let Some(batch) = self.vault.batches.get(&name) {
            let same = batch.content == content && batch.results.len() == lines.len();
            let expected = if same {
                Outcome::CardsLoaded(batch.results.clone())
            } else {
                Outcome::Refused(Refusal::BatchMismatch)
            };
            // A reused request id is refused regardless of the batch.
            let not_requested = *found == Outcome::Refused(Refusal::DuplicateRequest);
            if expected == *found || not_requested || !self.batch_may_be_gone(batch.at) {
                return;
            }
            self.vault.batches.remove(&name);
        }
        let (Outcome::CardsLoaded(results), Some(product)) = (found, self.products.get(&name.0)) else { return };
        let sp = product.versions.last().expect("a product has terms").sp;
        for (line, result) in lines.iter().zip(results) {
            let (CardLine::Card(card), CardResult::Loaded) = (line, result) else { continue };
            let Some(serial) = self.vault.numbered(sp, card.number) else { continue };
            let known = &self.vault.cards[&serial];
            if known.checked_at.is_none()
                && self.may_be_wiped(known)
                && let Some(order) = known.order()
            {
                self.prune_order(order);
            }
        }
    }

    fn stock(&self, product: ProductId) -> Option<Stock> {
        let mut stock = Stock::default();
        for card in self.vault.cards.values().filter(|card| card.row.product == product) {
            stock.loaded += 1;
            *match card.row.state {
                CardState::InStock => &mut stock.in_stock,
                CardState::Reserved(_) => &mut stock.reserved,
                CardState::Sold(_) => &mut stock.sold,
                CardState::Revealed(_) => &mut stock.revealed,
                CardState::Expired => &mut stock.expired,
            } += 1;
        }
        (stock.loaded > 0).then_some(stock)
    }

    pub(super) fn compare_vault(&self, state: &State, out: &mut Vec<String>) {
        for product in self.products.keys() {
            let count = |stock: Option<Stock>| {
                stock.map(|stock| {
                    let Stock { loaded, in_stock, reserved, sold, revealed, expired, .. } = stock;
                    [loaded, in_stock, reserved, sold, revealed, expired]
                })
            };
            let (expected, found) = (count(self.stock(*product)), count(state.stock(*product)));
            same(out, format!("loaded, in stock, reserved, sold, shown, expired of {product}"), &expected, &found);
        }
        let mut found: BTreeMap<_, _> = state.cards().map(|card| ((card.product, card.number), card)).collect();
        same(out, "cards with a number of their own", &found.len(), &state.cards().count());
        for card in self.vault.cards.values().filter(|card| !card.gone) {
            let Card { row, checked_at, .. } = card;
            let may_be_wiped = self.may_be_wiped(card);
            match found.remove(&(row.product, row.number)) {
                Some(real) if real == row => {}
                Some(real) if may_be_wiped && PinCard { pin: real.pin.clone(), ..row.clone() } == *real => {
                    let wiped = real.pin.as_bytes().is_empty();
                    same(out, format!("card {:?}: its PIN is wiped", row.number), &true, &wiped);
                }
                Some(real) => out.push(format!("card {:?}: expected {row:?}, found {real:?}", row.number)),
                None if may_be_wiped && checked_at.is_none() => {}
                None => out.push(format!("card {:?}: expected {:?}, not found", row.number, row.state)),
            }
        }
        out.extend(found.into_values().map(|card| format!("card {card:?}: not expected")));
        let mut of_orders: BTreeMap<OrderId, Vec<_>> = BTreeMap::new();
        for (serial, card) in self.vault.cards.iter().filter(|(_, card)| !card.gone) {
            if let Some(order) = card.order() {
                of_orders.entry(order).or_default().push((card.row.expires, serial, card.row.number));
            }
        }
        for id in self.orders.keys().filter(|id| state.order(**id).is_some()) {
            let mut expected = of_orders.remove(id).unwrap_or_default();
            expected.sort_unstable();
            let expected: Vec<_> = expected.into_iter().map(|(.., number)| number).collect();
            let real = state.cards_of(*id).unwrap_or_default();
            let real: Vec<_> = real.into_iter().map(|card| card.number).collect();
            same(out, format!("the cards of {id}"), &expected, &real);
        }
    }
}
