//! A till's reversal (冲正) of a sale by its own reference, which works even if the sale has not arrived.

use serde::{Deserialize, Serialize};

use crate::accounting::exposure;
use crate::base::ids::{OrderId, TerminalId};
use crate::base::order_reference::OrderReference;
use crate::base::refusal::Refusal;
use crate::compliance::tills::{SaleRecord, sales};
use crate::orders::refund::{self, RefundOrder};
use crate::orders::reversal::ReverseOrder;
use crate::orders::{Order, OrderStatus, ReversalReason, reversal};
use crate::quotas::{Owner, Quota};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command to reverse a sale at a till. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReverseSale {
    /// The till.
    pub terminal: TerminalId,
    /// The till's reference for the sale.
    pub reference: OrderReference,
    /// Whether a paid sale stands. Set by the node when the time for the till's answer has run out.
    pub unless_paid: bool,
}

/// Reverses the sale's order and returns it. Without an order, cancels the reference so that the sale can never pay, and
/// returns [`Outcome::Reversed`]. Idempotent: an order that is declined or already reversed is left as it is.
///
/// # Errors
/// Those of [`sales::usable`], so that a stolen till cannot undo its sales once it is blocked; then those of
/// [`State::check_reversal`]; [`Refusal::ReversalHeld`]. Without an order, [`Refusal::QuotaExceeded`].
pub(crate) fn reverse_sale(state: &mut State, command: &ReverseSale) -> Result<Outcome, Refusal> {
    let &ReverseSale { terminal, reference, unless_paid } = command;
    sales::usable(state, terminal, false)?;
    let id = match state.till_sale(terminal, reference) {
        Some(SaleRecord::Placed(id)) => id,
        Some(SaleRecord::Cancelled) => return Ok(Outcome::Reversed),
        None => {
            // The node's own reversal must succeed, because the sale that it gives up may still be on its way.
            if !unless_paid {
                Quota::TillCancellations.take(state, Owner::Till(terminal), 1)?;
            }
            sales::cancel_reference(state, terminal, reference);
            return Ok(Outcome::Reversed);
        }
    };
    match state.order(id).map(|order| order.status) {
        Some(OrderStatus::Paying) if unless_paid => reversal::begin_reversal(state, id, ReversalReason::PaymentUnknown),
        Some(OrderStatus::Declined | OrderStatus::Reversing | OrderStatus::Reversed) => {}
        _ if unless_paid => {}
        _ => reverse_or_hold(state, id, format!("terminal {terminal}"))?,
    }
    Ok(Outcome::Order(id))
}

/// Reverses an order or, if the SP's funds do not cover that, holds a refund of it. A till cannot request one itself.
fn reverse_or_hold(state: &mut State, id: OrderId, note: String) -> Result<(), Refusal> {
    let command = ReverseOrder { order: id, reason: ReversalReason::SpRequested, note };
    let Err(refusal) = reversal::reverse_order(state, &command) else { return Ok(()) };
    let &Order { sp, amount, .. } = state.order(id).ok_or(refusal)?;
    if refusal == Refusal::SpFundsInsufficient {
        refund::refund_order(state, &RefundOrder { order: id, amount, note: command.note })?;
    }
    let is_held = exposure::held_refunds_of(state, sp).any(|(held, _)| held.order == id && held.amount == amount);
    Err(if is_held { Refusal::ReversalHeld } else { refusal })
}
