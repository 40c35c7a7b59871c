//! Invariants between the rows of the vault and their orders.

use std::collections::{BTreeMap, BTreeSet};

use crate::base::ids::ProductId;
use crate::fulfilment::pin_cards::Stock;
use crate::fulfilment::pin_cards::card::CardState;
use crate::orders::{OrderEvent, OrderStatus};
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Checks the vault for [`State::check_all`].
pub(crate) fn check_vault(state: &State) -> Result<(), String> {
    let vault = &state.pin_cards;
    let mut counted = BTreeMap::<ProductId, Stock>::new();
    let mut with_orders = BTreeSet::new();
    for (order, cards) in vault.assigned.iter() {
        for serial in cards {
            if !with_orders.insert(*serial) {
                return Err(format!("{serial:?} is assigned to {order} and to another order"));
            }
        }
    }
    for (serial, card) in vault.cards.iter() {
        let here = || format!("{serial:?} is {:?}", card.state);
        let counted = counted.entry(card.product).or_default();
        *counted.count_mut(card.state) += 1;
        counted.loaded += 1;
        let in_sale_index = vault.available.get(&(card.product, card.expires, *serial)).is_some();
        if in_sale_index != (card.state == CardState::InStock) {
            return Err(format!("{} and listed for sale: {in_sale_index}", here()));
        }
        let sp = state.product(card.product).ok_or_else(|| format!("{} of no product", here()))?.terms().sp;
        if vault.numbers.get(&(sp, card.number)) != Some(serial) {
            return Err(format!("{} and not found by its number", here()));
        }
        let assigned_to = match card.state {
            CardState::InStock | CardState::Expired => None,
            CardState::Reserved(order) | CardState::Sold(order) | CardState::Revealed(order) => Some(order),
        };
        // A card whose order was pruned is retained only to detect duplicate numbers.
        let expected = assigned_to.is_some_and(|order| state.order(order).is_some());
        if with_orders.contains(serial) != expected {
            return Err(format!("{} and no order has it, or another one", here()));
        }
        let ends = state.timers.get(&Timer::new(card.expires.next().start(), TimerKind::CardExpiry(*serial))).is_some();
        if card.state == CardState::InStock && !ends {
            return Err(format!("{} and has no timer", here()));
        }
    }
    for (id, cards) in vault.assigned.iter() {
        let order = state.order(*id).ok_or_else(|| format!("{id} has cards but was pruned"))?;
        let expected = match (order.status, order.revealed_at()) {
            (OrderStatus::AwaitingConfirmation | OrderStatus::Paying | OrderStatus::Reserved, None) => {
                CardState::Reserved(*id)
            }
            (OrderStatus::Delivered | OrderStatus::PartlyRefunded | OrderStatus::Refunded, None) => {
                CardState::Sold(*id)
            }
            (OrderStatus::Delivered | OrderStatus::PartlyRefunded | OrderStatus::Refunded, Some(_)) => {
                CardState::Revealed(*id)
            }
            (status, _) => return Err(format!("{id} is {status:?} and has cards")),
        };
        let price = order.amount.as_fen() / i64::from(order.quantity);
        let unrevealed = order.timeline.iter().take_while(|entry| entry.event != OrderEvent::CardsRevealed);
        let restocked: i64 = unrevealed
            .map(|entry| if let OrderEvent::Refunded(_, amount) = entry.event { amount.as_fen() } else { 0 })
            .sum();
        let kept = i64::from(order.quantity) - restocked.checked_div(price).unwrap_or(0);
        if cards.len() as i64 != kept {
            return Err(format!("{id} should have {kept} cards but has {}", cards.len()));
        }
        for serial in cards {
            let found = vault.cards.get(serial).map(|card| card.state);
            if found != Some(expected) {
                return Err(format!("{serial:?} of {id} is {found:?}, expected {expected:?}"));
            }
        }
    }
    for (product, stock) in vault.stocks.iter() {
        let kept = counted.get(product).copied().unwrap_or_default();
        let sum = stock.in_stock + stock.reserved + stock.sold + stock.revealed + stock.expired;
        let exact = (kept.in_stock, kept.reserved) == (stock.in_stock, stock.reserved);
        let rows_less = kept.sold <= stock.sold && kept.revealed <= stock.revealed && kept.expired <= stock.expired;
        if sum != stock.loaded || !exact || !rows_less || kept.loaded + stock.pruned != stock.loaded {
            return Err(format!("{product} counts {stock:?}, its cards {kept:?}"));
        }
    }
    if counted.keys().any(|product| vault.stocks.get(product).is_none())
        || vault.numbers.len() != vault.cards.len()
        || vault.batches.len() != vault.batch_numbers.len()
    {
        return Err("cards without a stock, or numbers or batches without a row".into());
    }
    Ok(())
}
