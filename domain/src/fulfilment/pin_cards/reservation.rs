//! Reservation and expiry of cards. Cards are reserved when their order is accepted, sold when it is delivered, and
//! returned to stock when it is declined, reversed or refunded.

use crate::base::ids::IssuedId;
use crate::cold::keys;
use crate::state::retention::FORWARDING_MS;
use mpss_mutants::{Mutant, is_planted};

use crate::base::ids::{OrderId, ProductId};
use crate::fulfilment::pin_cards::card::{CardSerial, CardState};
use crate::orders::{Order, OrderEvent};
use crate::products::{Application, Terms};
use crate::quotas::{Owner, Quota};
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Maximum number of cards in one order.
pub const CARDS_PER_ORDER_MAX: u32 = 100;

/// Returns `true` if the product is sold from the vault. A product that never had stock is delivered by its SP.
pub(crate) fn sells_from_vault(state: &State, product: ProductId, terms: &Terms) -> bool {
    terms.application == Application::CardSale && state.pin_cards.stocks.get(&product).is_some()
}

/// Returns `true` if the order was sold from the vault and still has its cards.
pub(crate) fn is_from_vault(state: &State, order: OrderId) -> bool {
    state.pin_cards.assigned.get(&order).is_some()
}

/// Returns `true` if at least `quantity` cards are for sale.
pub(crate) fn has_in_stock(state: &State, product: ProductId, quantity: u32) -> bool {
    is_planted(Mutant::StockOutsideApply) || for_sale(state, product, quantity).len() == quantity as usize
}

/// Returns `true` if at most half of the unsold cards would be reserved after `quantity` more. Any caller can place an
/// order that awaits confirmation, so such orders must not take the whole stock.
pub(crate) fn may_reserve_unconfirmed(state: &State, product: ProductId, quantity: u32) -> bool {
    state.pin_cards.stocks.get(&product).is_some_and(|stock| stock.reserved + 2 * u64::from(quantity) <= stock.in_stock)
}

/// Returns the next cards to sell, by expiry and then loading order. Skips expired cards whose timer has not fired yet.
fn for_sale(state: &State, product: ProductId, quantity: u32) -> Vec<CardSerial> {
    let first = (product, state.now.business_day(), CardSerial(0));
    let store = state.pin_cards.available.iter_from(first).take_while(|((of, ..), ())| *of == product);
    store.take(quantity as usize).map(|((.., serial), ())| *serial).collect()
}

/// Reserves an order's cards. The caller has checked the stock.
pub(crate) fn reserve_cards(state: &mut State, order: &Order) {
    let cards = for_sale(state, order.product.id, order.quantity);
    let enough = cards.len() == order.quantity as usize;
    assert!(enough || is_planted(Mutant::StockOutsideApply), "broken invariant: more cards are sold than there are");
    for &serial in &cards {
        move_card(state, serial, CardState::Reserved(order.id));
    }
    state.pin_cards.assigned.insert(order.id, cards);
}

/// Updates an order's cards after an order event.
pub(crate) fn update_cards(state: &mut State, order: &Order, event: OrderEvent) {
    match event {
        OrderEvent::Delivered => move_cards(state, order.id, CardState::Sold(order.id)),
        OrderEvent::CardsRevealed => move_cards(state, order.id, CardState::Revealed(order.id)),
        // The order cannot be revived, so the cards are released before the money is returned.
        OrderEvent::Declined(_) | OrderEvent::ReversalRequested(..) => {
            if let Some(cards) = state.pin_cards.assigned.remove(&order.id) {
                restock(state, &cards);
            }
        }
        // A dispute can refund revealed cards, which stay with their order.
        OrderEvent::Refunded(_, amount)
            if order.revealed_at().is_none() || is_planted(Mutant::RevealedCardRestocked) =>
        {
            let price = order.amount.as_fen() / i64::from(order.quantity);
            let vault = &mut state.pin_cards;
            if let Some(cards) = vault.assigned.get_mut(&order.id) {
                // The refund was validated to cover whole cards. The last cards are returned first.
                let refunded_cards = usize::try_from(amount.as_fen() / price).expect("no refund exceeds its order");
                let kept = cards.len().checked_sub(refunded_cards).expect("no more cards are refunded than were sold");
                let cards = cards.split_off(kept);
                restock(state, &cards);
            }
        }
        _ => {}
    }
}

fn move_cards(state: &mut State, order: OrderId, to: CardState) {
    for serial in state.pin_cards.assigned.get(&order).cloned().unwrap_or_default() {
        move_card(state, serial, to);
    }
}

/// Returns cards to stock, or marks them expired if their last day has passed.
fn restock(state: &mut State, cards: &[CardSerial]) {
    for &serial in cards {
        let card = state.pin_cards.cards.get(&serial).expect("a card is retained as long as its order");
        let (shown, expired) = (matches!(card.state, CardState::Revealed(_)), card.expires < state.now.business_day());
        assert!(
            !shown || is_planted(Mutant::RevealedCardRestocked),
            "broken invariant: a revealed card returns to stock"
        );
        if expired {
            move_card(state, serial, CardState::Expired);
            // Replace the expiry timer, which may not have fired yet, with the retention timer.
            schedule_card_pruning(state, serial);
        } else {
            move_card(state, serial, CardState::InStock);
            // A lost group may have revealed the card.
            if serial <= state.restore.last_card {
                withdraw_card(state, serial);
            }
        }
    }
}

/// Undoes the loading of a card that is in stock. Only someone who knows its PIN can put it on sale again.
pub(crate) fn withdraw_card(state: &mut State, serial: CardSerial) {
    let vault = &mut state.pin_cards;
    let card = vault.cards.remove(&serial).expect("the caller has found the card");
    let sp = state.products.by_id.get(&card.product).expect("products are never removed").terms().sp;
    vault.numbers.remove(&(sp, card.number));
    vault.available.remove(&(card.product, card.expires, serial));
    let stock = vault.stocks.get_mut(&card.product).expect("a product with cards has a stock");
    stock.in_stock -= 1;
    stock.loaded -= 1;
    Quota::SpCards.release(state, Owner::Sp(sp), 1);
    state.timers.remove(&Timer::new(card.expires.next().start(), TimerKind::CardExpiry(serial)));
    state.entry.digest.feed(&serial);
}

/// Changes a card's state and updates the stock counts and sale index. All state changes go through this function.
fn move_card(state: &mut State, serial: CardSerial, to: CardState) {
    let vault = &mut state.pin_cards;
    let card = vault.cards.get_mut(&serial).expect("the caller has found the card");
    let from = std::mem::replace(&mut card.state, to);
    let key = (card.product, card.expires, serial);
    let stock = vault.stocks.get_mut(&card.product).expect("a product with cards has a stock");
    let left = stock.count_mut(from);
    *left = left.checked_sub(1).expect("the card is counted in its previous state");
    *stock.count_mut(to) += 1;
    if from == CardState::InStock {
        vault.available.remove(&key);
    }
    if to == CardState::InStock {
        vault.available.insert(key, ());
    }
    state.entry.digest.feed(&(serial, to));
    let sp = Owner::Sp(state.product(key.0).expect("products are never removed").terms().sp);
    match [from, to].map(|card| matches!(card, CardState::InStock | CardState::Reserved(_) | CardState::Expired)) {
        [true, false] => Quota::SpCards.release(state, sp, 1),
        [false, true] => Quota::SpCards.count(state, sp, 1),
        _ => {}
    }
}

/// Handles a card's timer: its expiry, or the end of its retention period.
pub(crate) fn on_card_timer(state: &mut State, timer: Timer, serial: CardSerial) {
    state.timers.remove(&timer);
    let Some(card) = state.pin_cards.cards.get(&serial) else { return };
    match card.state {
        CardState::InStock => {
            move_card(state, serial, CardState::Expired);
            schedule_card_pruning(state, serial);
        }
        CardState::Expired => remove_card(state, serial),
        CardState::Reserved(order) | CardState::Sold(order) | CardState::Revealed(order) => {
            if keys::is_cold(state, order.bits()) {
                await_end_of_retention(state, order, serial);
            } else if state.order(order).is_none() {
                release_card(state, serial);
            }
        }
    }
}

/// Schedules an expired card's row for pruning after the retention period.
fn schedule_card_pruning(state: &mut State, serial: CardSerial) {
    let card = state.pin_cards.cards.get(&serial).expect("the caller has found the card");
    state.timers.remove(&Timer::new(card.expires.next().start(), TimerKind::CardExpiry(serial)));
    let due = state.now.plus_ms(state.policy.retention_ms);
    state.timers.insert(Timer::new(due, TimerKind::CardExpiry(serial)), ());
}

/// Returns `true` if the order has valid cards that have not been revealed. Such an order must be retained.
pub(crate) fn has_cards_to_reveal(state: &State, order: OrderId) -> bool {
    let today = state.now.business_day();
    state
        .cards_of(order)
        .is_some_and(|cards| cards.iter().any(|card| matches!(card.state, CardState::Sold(_)) && card.expires >= today))
}

/// Returns `true` if the order has a card that a refund would return to the stock.
pub(crate) fn has_unrevealed_cards(state: &State, order: OrderId) -> bool {
    state.cards_of(order).is_some_and(|cards| cards.iter().any(|card| !matches!(card.state, CardState::Revealed(_))))
}

/// Sets the timers of the cards of an order that is about to be evicted. The cards stay in the vault, where their PINs
/// can be encrypted again and erased.
pub(crate) fn on_order_evicted(state: &mut State, order: OrderId) {
    for serial in state.pin_cards.assigned.get(&order).cloned().unwrap_or_default() {
        let card = state.pin_cards.cards.get(&serial).expect("a card is retained as long as its order");
        state.timers.remove(&Timer::new(card.expires.next().start(), TimerKind::CardExpiry(serial)));
        await_end_of_retention(state, order, serial);
    }
}

/// Sets a card's timer to the first day on which its evicted order may be beyond recall.
fn await_end_of_retention(state: &mut State, order: OrderId, serial: CardSerial) {
    let end = order.issued_at().plus_ms(state.policy.retention_ms).plus_ms(FORWARDING_MS).max(state.now);
    state.timers.insert(Timer::new(end.business_day().next().start(), TimerKind::CardExpiry(serial)), ());
}

/// Releases the cards of an order that is about to be pruned from memory.
pub(crate) fn on_order_pruned(state: &mut State, order: OrderId) {
    for serial in state.pin_cards.assigned.get(&order).cloned().unwrap_or_default() {
        release_card(state, serial);
    }
}

/// Releases the card of a pruned order. Its number is retained, without the PIN, until it expires, so that it cannot
/// be loaded and sold again.
fn release_card(state: &mut State, serial: CardSerial) {
    let card = state.pin_cards.cards.get_mut(&serial).expect("a card is retained as long as its order");
    let expiry = Timer::new(card.expires.next().start(), TimerKind::CardExpiry(serial));
    if expiry.due > state.now {
        card.pin.wipe();
        state.timers.insert(expiry, ());
    } else {
        remove_card(state, serial);
    }
}

fn remove_card(state: &mut State, serial: CardSerial) {
    let vault = &mut state.pin_cards;
    let card = vault.cards.remove(&serial).expect("the caller has found the card");
    let sp = state.products.by_id.get(&card.product).expect("products are never removed").terms().sp;
    vault.numbers.remove(&(sp, card.number));
    vault.stocks.get_mut(&card.product).expect("a product with cards has a stock").pruned += 1;
    Quota::SpCards.release(
        state,
        Owner::Sp(sp),
        matches!(card.state, CardState::Reserved(_) | CardState::Expired).into(),
    );
}
