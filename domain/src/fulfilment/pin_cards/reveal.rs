//! Disclosure of PIN cards to their buyer.

use mpss_mutants::{Mutant, is_planted};
use serde::{Deserialize, Serialize};

use crate::base::ids::{Msisdn, OrderId};
use crate::base::refusal::Refusal;
use crate::fulfilment::pin_cards;
use crate::orders::{self, Order, OrderEvent, OrderStatus};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command to reveal an order's cards to its buyer. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RevealCards {
    /// The order that bought them.
    pub order: OrderId,
    /// The requester's number; must be the buyer's.
    pub buyer: Msisdn,
}

/// Reveals an order's cards to its buyer. The first reveal is recorded, and the order can then no longer be reversed or
/// refunded. Later requests return the same cards.
///
/// Nothing is revealed while a refund is in flight; log order decides which came first.
///
/// # Errors
/// In this order: [`Refusal::OrderNotFound`], [`Refusal::NotTheBuyer`], [`Refusal::AlreadyReversed`],
/// [`Refusal::WrongOrderStatus`] (not delivered, fully refunded, or a refund is in flight), [`Refusal::NotFromVault`].
pub(crate) fn reveal_cards(
    state: &mut State,
    &RevealCards { order: id, buyer }: &RevealCards,
) -> Result<Outcome, Refusal> {
    let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
    if order.msisdn != buyer {
        return Err(Refusal::NotTheBuyer);
    }
    match order.status {
        OrderStatus::Reversing | OrderStatus::Reversed => return Err(Refusal::AlreadyReversed),
        OrderStatus::Delivered | OrderStatus::PartlyRefunded if !order.refund_pending.is_positive() => {}
        _ => return Err(Refusal::WrongOrderStatus),
    }
    if !pin_cards::reservation::is_from_vault(state, id) {
        return Err(Refusal::NotFromVault);
    }

    // All checks have passed; nothing below may fail.
    if order.revealed_at().is_none() {
        orders::progress::change_order(state, id, |state, order| {
            orders::progress::order_event(state, order, OrderEvent::CardsRevealed)
        });
    }
    Ok(Outcome::CardsRevealed(id))
}

/// Checks that the order's cards have not been revealed, which would prevent its reversal or refund.
///
/// # Errors
/// [`Refusal::CardRevealed`].
pub(crate) fn check_not_revealed(order: &Order) -> Result<(), Refusal> {
    if order.revealed_at().is_some() && !is_planted(Mutant::RevealedCardRestocked) {
        return Err(Refusal::CardRevealed);
    }
    Ok(())
}
