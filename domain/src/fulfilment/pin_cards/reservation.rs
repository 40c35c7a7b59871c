//! Card reservation: cards are reserved when their order is taken, sold when it is delivered, back in stock when it
//! comes to nothing; and what becomes of cards when their last day is over.

use crate::base::ids::{OrderId, ProductId};
use crate::fulfilment::pin_cards::card::{CardSerial, CardState};
use crate::orders::{Order, OrderEvent};
use crate::products::{Application, Terms};
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Most cards in one order.
pub const CARDS_PER_ORDER_MAX: u32 = 100;

/// True when the product is sold from the vault. One that never had stock is delivered by its SP.
pub(crate) fn sells_from_vault(state: &State, product: ProductId, terms: &Terms) -> bool {
    terms.application == Application::CardSale && state.pin_cards.stocks.get(&product).is_some()
}

/// True when the order was taken from the vault and still has its cards.
pub(crate) fn is_from_vault(state: &State, order: OrderId) -> bool {
    state.pin_cards.dealt.get(&order).is_some()
}

/// True when the stock covers the quantity of an order.
pub(crate) fn has_in_stock(state: &State, product: ProductId, quantity: u32) -> bool {
    takes_stock_for_granted(state) || for_sale(state, product, quantity).len() == quantity as usize
}

/// The cards that are sold next: those that end first, in the order of loading, and none that has
/// ended, though nobody may have taken it off the shelf yet.
fn for_sale(state: &State, product: ProductId, quantity: u32) -> Vec<CardSerial> {
    let first = (product, state.now.business_day(), CardSerial(0));
    let shelf = state.pin_cards.shelf.iter_from(first).take_while(|((of, ..), ())| *of == product);
    shelf.take(quantity as usize).map(|((.., serial), ())| *serial).collect()
}

/// Reserves the cards of an order. The verb has checked that they are there.
pub(crate) fn reserve_cards(state: &mut State, order: &Order) {
    let cards = for_sale(state, order.product.id, order.quantity);
    let enough = cards.len() == order.quantity as usize;
    assert!(enough || takes_stock_for_granted(state), "broken invariant: more cards are sold than there are");
    for &serial in &cards {
        move_card(state, serial, CardState::Reserved(order.id));
    }
    state.pin_cards.dealt.insert(order.id, cards);
}

/// Something happened to an order: its cards go with it.
pub(crate) fn cards_follow(state: &mut State, order: &Order, event: OrderEvent) {
    match event {
        OrderEvent::Delivered => move_cards(state, order.id, CardState::Sold(order.id)),
        OrderEvent::CardsShown => move_cards(state, order.id, CardState::Shown(order.id)),
        // From here on nothing revives the order, so the cards need not wait for the money.
        OrderEvent::Declined(_) | OrderEvent::ReversalAsked(..) => {
            if let Some(cards) = state.pin_cards.dealt.remove(&order.id) {
                take_back(state, &cards);
            }
        }
        OrderEvent::Refunded(_, amount) => {
            let price = order.amount.as_fen() / i64::from(order.quantity);
            let vault = &mut state.pin_cards;
            if let Some(cards) = vault.dealt.get_mut(&order.id) {
                // The refund was checked to be of whole cards; the last ones go first.
                let back = usize::try_from(amount.as_fen() / price).expect("no refund is above its order");
                let kept = cards.len().checked_sub(back).expect("no more cards are refunded than were sold");
                let cards = cards.split_off(kept);
                take_back(state, &cards);
            }
        }
        _ => {}
    }
}

fn move_cards(state: &mut State, order: OrderId, to: CardState) {
    for serial in state.pin_cards.dealt.get(&order).cloned().unwrap_or_default() {
        move_card(state, serial, to);
    }
}

/// Cards come back from an order that came to nothing: for sale again, unless their time is over.
fn take_back(state: &mut State, cards: &[CardSerial]) {
    for &serial in cards {
        let card = state.pin_cards.cards.get(&serial).expect("a card is kept as long as its order");
        let (shown, over) = (matches!(card.state, CardState::Shown(_)), card.expires < state.now.business_day());
        assert!(!shown || forgets_what_was_shown(state), "broken invariant: a card that was shown comes back");
        if over {
            move_card(state, serial, CardState::Expired);
            // The timer of its last day may be still to fire: it goes on from there.
            card_row_ends_later(state, serial);
        } else {
            move_card(state, serial, CardState::InStock);
        }
    }
}

/// True with the deliberate fault that skips the stock check.
fn takes_stock_for_granted(state: &State) -> bool {
    #[cfg(feature = "mutants")]
    return state.is_mutant(crate::base::mutant::Mutant::StockOutsideApply);
    #[cfg(not(feature = "mutants"))]
    {
        let _ = state;
        false
    }
}

/// True with the deliberate fault that forgets which cards were shown.
pub(crate) fn forgets_what_was_shown(state: &State) -> bool {
    #[cfg(feature = "mutants")]
    return state.is_mutant(crate::base::mutant::Mutant::CardReturnedThoughShown);
    #[cfg(not(feature = "mutants"))]
    {
        let _ = state;
        false
    }
}

/// The one place where a card goes from one place to another.
fn move_card(state: &mut State, serial: CardSerial, to: CardState) {
    let vault = &mut state.pin_cards;
    let card = vault.cards.get_mut(&serial).expect("the caller has found the card");
    let from = std::mem::replace(&mut card.state, to);
    let place = (card.product, card.expires, serial);
    let stock = vault.stocks.get_mut(&card.product).expect("a product with cards has a stock");
    let left = stock.place_of(from);
    *left = left.checked_sub(1).expect("every card that leaves a place had come there");
    *stock.place_of(to) += 1;
    if from == CardState::InStock {
        vault.shelf.remove(&place);
    }
    if to == CardState::InStock {
        vault.shelf.insert(place, ());
    }
    state.entry.digest.feed(&(serial, to));
}

/// The last day of a card is over, or what is remembered of it has been kept long enough.
pub(crate) fn card_ends(state: &mut State, timer: Timer, serial: CardSerial) {
    state.timers.remove(&timer);
    match state.pin_cards.cards.get(&serial).expect("a card with a timer is kept").state {
        CardState::InStock => {
            move_card(state, serial, CardState::Expired);
            card_row_ends_later(state, serial);
        }
        CardState::Expired => forget_card(state, serial),
        CardState::Reserved(order) | CardState::Sold(order) | CardState::Shown(order) => {
            // What is with an order that is kept goes with the order.
            if state.order(order).is_none() {
                forget_card(state, serial);
            }
        }
    }
}

/// A card that nobody bought is remembered for the retention.
fn card_row_ends_later(state: &mut State, serial: CardSerial) {
    let card = state.pin_cards.cards.get(&serial).expect("the caller has found the card");
    state.timers.remove(&Timer::new(card.expires.next().start(), TimerKind::CardEnds(serial)));
    let due = state.now.plus_ms(state.policy.retention_ms);
    state.timers.insert(Timer::new(due, TimerKind::CardEnds(serial)), ());
}

/// True when the order has cards that the buyer may still want to see. It is kept as long as one of them
/// is good: they are paid for.
pub(crate) fn has_cards_to_show(state: &State, order: OrderId) -> bool {
    let today = state.now.business_day();
    state
        .cards_of(order)
        .is_some_and(|cards| cards.iter().any(|card| matches!(card.state, CardState::Sold(_)) && card.expires >= today))
}

/// The order of these cards is forgotten. A number is remembered to its card's last day, so that the
/// same card can not be loaded and sold a second time; its PIN is not needed for that.
pub(crate) fn forget_cards_of(state: &mut State, order: OrderId) {
    for serial in state.pin_cards.dealt.remove(&order).unwrap_or_default() {
        let card = state.pin_cards.cards.get_mut(&serial).expect("a card is kept as long as its order");
        if state.timers.get(&Timer::new(card.expires.next().start(), TimerKind::CardEnds(serial))).is_some() {
            card.pin.wipe();
        } else {
            forget_card(state, serial);
        }
    }
}

fn forget_card(state: &mut State, serial: CardSerial) {
    let vault = &mut state.pin_cards;
    let card = vault.cards.remove(&serial).expect("the caller has found the card");
    let sp = state.products.by_id.get(&card.product).expect("a product is kept").terms().sp;
    vault.numbers.remove(&(sp, card.number));
    vault.stocks.get_mut(&card.product).expect("a product with cards has a stock").forgotten += 1;
}
