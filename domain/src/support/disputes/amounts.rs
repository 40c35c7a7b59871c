//! The amounts that a dispute can still take from its order.

use mpss_mutants::mutant;

use crate::accounting::balancing::chargebacks;
use crate::base::ids::OrderId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::fulfilment::lottery::{awards, draws};
use crate::fulfilment::pin_cards;
use crate::fulfilment::tickets::{self, Ticket};
use crate::orders::{Order, OrderEvent, OrderStatus};
use crate::state::State;
use crate::support::disputes::{Dispute, DisputeStatus};

/// Returns the order of an open dispute.
pub(super) fn order_of<'a>(state: &'a State, row: &Dispute) -> &'a Order {
    state.order(row.order).expect("an open dispute keeps its order in memory")
}

/// Rounds an amount down to whole cards, tickets or bills, if the order consists of them.
pub(crate) fn in_whole_units(state: &State, order: &Order, amount: Money) -> Money {
    let has_units = pin_cards::reservation::is_from_vault(state, order.id)
        || state.tickets_of(order.id).is_some()
        || state.bill_of(order.id).is_some();
    let unit = if has_units { (order.amount.as_fen() / i64::from(order.quantity)).max(1) } else { 1 };
    Money::fen(amount.as_fen().max(0) / unit * unit)
}

fn check_delivered(order: &Order) -> Result<(), Refusal> {
    match order.status {
        OrderStatus::Delivered | OrderStatus::PartlyRefunded | OrderStatus::Refunded => Ok(()),
        OrderStatus::Reversing | OrderStatus::Reversed => Err(Refusal::AlreadyReversed),
        _ => Err(Refusal::WrongOrderStatus),
    }
}

/// Returns the positive amount that a dispute can refund. Unlike an ordinary refund it ignores the retention period,
/// and includes revealed cards, because a buyer learns only from the PIN that a card is invalid.
///
/// # Errors
/// In this order: [`Refusal::AlreadyReversed`], [`Refusal::WrongOrderStatus`], [`Refusal::DrawClosed`],
/// [`Refusal::OrderAwarded`], [`Refusal::RefundExceedsPaid`], [`Refusal::TicketUsed`], [`Refusal::ChargedBack`].
pub(super) fn refundable(state: &State, order: &Order) -> Result<Money, Refusal> {
    check_delivered(order)?;
    // The SP agreed to an overdue refund before the draw closed.
    if !order.has_overdue_refund() {
        draws::check_not_at_stake(state, order.id, state.now)?;
    }
    awards::request::check_not_awarded(state, order.id)?;
    let mut left = order.refundable();
    if !left.is_positive() {
        return Err(Refusal::RefundExceedsPaid);
    }
    if let Some(all) = state.tickets_of(order.id) {
        let valid: i64 = all.iter().map(|ticket| i64::from(*ticket == Ticket::Valid)).sum();
        if valid == 0 {
            tickets::issue::check_no_ticket_used(state, order.id)?;
        }
        left = Money::fen(valid * (order.amount.as_fen() / i64::from(order.quantity)));
    }
    let uncharged = order.refundable() - state.charged_back_amount(order.payment);
    Some(in_whole_units(state, order, left.min(uncharged)))
        .filter(|left| left.is_positive())
        .ok_or(Refusal::ChargedBack)
}

/// Returns the sum of the order's refunds since the dispute was opened, including those in flight.
pub(super) fn returned(order: &Order, row: &Dispute) -> Money {
    let events = || order.timeline.iter().skip(row.timeline_start as usize).map(|entry| entry.event);
    let is_declined = |refund| events().any(|event| matches!(event, OrderEvent::RefundDeclined(id, _) if id == refund));
    let amounts = events().filter_map(|event| match event {
        OrderEvent::RefundRequested(refund, amount) if !is_declined(refund) => Some(amount),
        _ => None,
    });
    // The home province does not set a larger refund against a chargeback.
    amounts.filter(|amount| row.chargeback.is_none() || *amount <= row.amount).sum()
}

/// Returns the amount that must still be taken from the SP so that it bears `total`, as far as the order allows.
pub(super) fn payable(state: &State, row: &Dispute, total: Money) -> Money {
    let order = order_of(state, row);
    let outstanding = row.chargeback.map_or(total, |chargeback| chargeback.outstanding);
    if let Some(chargeback) = row.chargeback.filter(|_| row.home == state.province) {
        // Refunds and chargebacks together may exceed the payment, and the SP has already borne the refunds.
        let left = order.refundable() - chargebacks::net_before(state, chargeback.difference);
        return check_delivered(order).map_or(Money::ZERO, |()| total.min(outstanding).min(left).max(Money::ZERO));
    }
    let left = refundable(state, order).unwrap_or(Money::ZERO);
    mutant!(DisputeRefundedAgain, return in_whole_units(state, order, total.min(outstanding).min(left)));
    in_whole_units(state, order, (total - returned(order, row)).min(outstanding).min(left))
}

/// Checks that the other valid tickets of an order cover its open claims. The gate belongs to the SP, which could
/// otherwise end a dispute by checking the tickets.
///
/// # Errors
/// [`Refusal::TicketDisputed`].
pub(crate) fn check_ticket_not_claimed(state: &State, id: OrderId) -> Result<(), Refusal> {
    let Some((order, all)) = state.order(id).zip(state.tickets_of(id)) else { return Ok(()) };
    let valid: i64 = all.iter().map(|ticket| i64::from(*ticket == Ticket::Valid)).sum();
    let others = Money::fen((valid - 1) * (order.amount.as_fen() / i64::from(order.quantity)));
    let claimed = |row: &Dispute| match row.status {
        DisputeStatus::AwaitingMerchant | DisputeStatus::UnderReview | DisputeStatus::Appealed => row.amount,
        DisputeStatus::Unanswered | DisputeStatus::Decided => row.awarded,
        DisputeStatus::Closed => Money::ZERO,
    };
    // A local chargeback is posted without a refund, so it needs no ticket.
    let mut rows = state.disputes_of_order(id).filter(|row| row.chargeback.is_none() || row.home != state.province);
    if rows.any(|row| claimed(row) - returned(order, row) > others) { Err(Refusal::TicketDisputed) } else { Ok(()) }
}
