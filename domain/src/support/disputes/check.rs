//! Invariants between disputes and their orders.

use crate::base::ids::IssuedId;
use crate::base::money::Money;
use crate::orders::OrderEvent;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};
use crate::support::disputes::{Dispute, DisputeEvent, DisputeStatus, progress};

/// Checks disputes for [`State::check_all`].
pub(crate) fn check_disputes(state: &State) -> Result<(), String> {
    let rows = &state.support.disputes;
    let open = state.disputes(None).filter(|row| row.is_open()).count();
    if [rows.by_order.len(), rows.by_subscriber.len(), rows.by_sp.len()] != [rows.by_id.len(); 3]
        || rows.open.len() != open
    {
        return Err("the indexes of disputes do not match their rows".to_owned());
    }
    state.disputes(None).try_for_each(|row| check_one(state, row).map_err(|broken| format!("{} {broken}", row.id)))
}

fn check_one(state: &State, row: &Dispute) -> Result<(), &'static str> {
    if row.is_open() != state.support.disputes.open.get(&!row.id.bits()).is_some() {
        return Err("is in the wrong index");
    }
    if (row.status == DisputeStatus::Closed) != row.outcome.is_some()
        || row.history.last().map(|entry| entry.status) != Some(row.status)
        || row.history.iter().filter(|entry| entry.event == DisputeEvent::Appealed).count() > 1
    {
        return Err("has a status that its history does not explain");
    }
    if row.awarded.is_negative() || row.awarded.max(row.refunded) > row.amount || row.compensated > row.refunded {
        return Err("has moved more than was claimed");
    }
    if !row.is_open() {
        return Ok(());
    }
    let has_timer = |due| state.timers.get(&Timer::new(due, TimerKind::Dispute(row.id))).is_some();
    if !progress::next_deadline(state, row).is_none_or(has_timer) {
        return Err("has no timer for its deadline");
    }
    let order = state.order(row.order).ok_or("is open and has lost its order")?;
    let completed = &row.refunds[..row.refunds.len() - usize::from(row.is_refunding)];
    let amounts = order.timeline.iter().filter_map(|entry| match entry.event {
        OrderEvent::Refunded(refund, amount) if completed.contains(&refund) => Some(amount),
        _ => None,
    });
    if amounts.sum::<Money>() == row.refunded { Ok(()) } else { Err("has refunds that its order does not have") }
}
