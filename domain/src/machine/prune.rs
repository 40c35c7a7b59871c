//! Retention: removes the rows whose retention period has passed. Their journal records remain.
//!
//! Eviction has removed most transactions from memory long before. Two cursors pass each of the others once: an order
//! at the end of the policy's period, and its money 30 days later. A row that must stay is examined again when it is
//! due, and costs nothing until then.

use crate::base::ids::{IssuedId, OrderId};
use crate::base::time::{DAY_MS, LogTime};
use crate::cold::rows::{self, Part};
use crate::cold::status::{self, Status};
use crate::cold::{evict, keys};
use crate::compliance::tills::terminals;
use crate::fulfilment::lottery::cancellation;
use crate::fulfilment::payment_codes;
use crate::machine::hooks::MODULE_HOOKS;
use crate::state::State;
use crate::state::retention::{Expiring, FORWARDING_MS};
use crate::support::disputes::follow;

/// Maximum number of rows that one tick examines per table.
const ROWS_PER_TICK_MAX: usize = 512;

/// Interval between two rounds of pruning while none is behind, in ms.
const INTERVAL_MS: u64 = 60_000;

fn next_order(state: &State) -> Option<OrderId> {
    state.orders.by_id.iter_from(OrderId::from_bits(state.retention.next_order)).next().map(|(id, _)| *id)
}

fn next_transaction(state: &State) -> Option<u64> {
    keys::first_transaction(state, state.retention.next_transaction)
}

/// Returns the log time at which [`prune`] next has work, if ever.
pub(crate) fn prune_due(state: &State) -> Option<LogTime> {
    let keep = state.policy.retention_ms;
    let longer = keep.saturating_add(FORWARDING_MS);
    let oldest = [
        next_order(state).map(|id| id.issued_at().plus_ms(keep)),
        next_transaction(state).map(|key| keys::time_of(key).plus_ms(longer)),
        state.retention.expiring.first().map(|((since, _), ())| since.plus_ms(longer)),
        state.pin_cards.batches.first().map(|(_, batch)| batch.at.plus_ms(keep)),
    ];
    let rows = MODULE_HOOKS.iter().map(|capability| (capability.prune_due)(state, longer));
    let first = oldest.into_iter().chain(rows).flatten().min()?;
    Some(first.plus_ms(1).max(state.retention.due))
}

/// Prunes a limited number of rows whose retention period has passed.
pub(crate) fn prune(state: &mut State) {
    if prune_due(state).is_none_or(|due| due > state.now) {
        return;
    }
    let orders_before = LogTime(state.now.0.saturating_sub(state.policy.retention_ms));
    let before = LogTime(orders_before.0.saturating_sub(FORWARDING_MS));
    // Raise the watermark before pruning, so that a pruned id is never treated as new.
    state.retention.pruned_before = state.retention.pruned_before.max(before);
    state.retention.due = state.now.plus_ms(INTERVAL_MS);

    repeat(state, |state| {
        let id = next_order(state).filter(|id| id.issued_at() < orders_before)?;
        state.retention.next_order = id.bits() + 1;
        examine(state, Expiring::Transaction(id.bits()), before);
        Some(())
    });
    repeat(state, |state| {
        let key = next_transaction(state).filter(|key| keys::time_of(*key) < before)?;
        state.retention.next_transaction = key + 1;
        examine(state, Expiring::Transaction(key), before);
        Some(())
    });
    repeat(state, |state| {
        let (&(since, row), ()) = state.retention.expiring.first().filter(|((since, _), ())| *since < before)?;
        state.retention.expiring.remove(&(since, row));
        examine(state, row, before);
        Some(())
    });
    for capability in MODULE_HOOKS {
        (capability.prune)(state, before, ROWS_PER_TICK_MAX);
    }
    // Sales at tills and payment codes expire faster than one page per interval.
    let next = [terminals::prune_due(state), payment_codes::issue::prune_codes_due(state)];
    if next.into_iter().flatten().any(|due| due < state.now) {
        state.retention.due = state.now;
    }
}

/// Runs `step` until it has no work. If a tick's share ends first, the next tick continues.
fn repeat(state: &mut State, mut step: impl FnMut(&mut State) -> Option<()>) {
    if (0..ROWS_PER_TICK_MAX).all(|_| step(state).is_some()) {
        state.retention.due = state.now;
    }
}

/// Prunes `row` if it has finished before `before`, and otherwise schedules its next examination.
fn examine(state: &mut State, row: Expiring, before: LogTime) {
    let remaining = match row {
        Expiring::Transaction(key) => prune_transaction(state, key, before),
        Expiring::Binding(id) => gone(state.rails.bindings.remove(&id)),
        Expiring::SpApplication(id) => gone(state.sps.admissions.rows.remove(&id)),
        Expiring::Draw(product, draw) => cancellation::prune_draw(state, (product, draw), before),
        Expiring::FollowedDispute(order, dispute) => follow::prune_followed(state, (order, dispute), before),
    };
    match remaining {
        Status::Absent => {}
        Status::Finished(since) => state.retention.schedule(since, row),
        // At a day's boundary, so that two examinations of one row merge.
        Status::InUse => state.retention.schedule(LogTime((before.0 + 1).next_multiple_of(DAY_MS)), row),
    }
}

fn gone<T>(_: Option<T>) -> Status {
    Status::Absent
}

/// Prunes the parts of a transaction that are past retention. Returns the status of the rest, or [`Status::Absent`] if
/// a cursor has yet to reach it.
fn prune_transaction(state: &mut State, key: u64, before: LogTime) -> Status {
    if let Some(order) = state.order(OrderId::from_bits(key)) {
        let id = order.id;
        match status::of_order(state, order) {
            Status::Finished(at) if at < before.plus_ms(FORWARDING_MS) => {}
            Status::Finished(at) => return Status::Finished(LogTime(at.0 - FORWARDING_MS)),
            status => return status,
        }
        evict::before_pruning(state, id);
        rows::discard(state, key, Part::Order);
    }
    if key >= state.retention.next_transaction && keys::time_of(key) >= before {
        return Status::Absent;
    }
    match status::of_money(state, key) {
        // The watermark must pass the id as well, which another province's clock may have put after the last change.
        Status::Finished(at) if at.max(keys::time_of(key)) < before => {
            rows::discard(state, key, Part::Money);
            Status::Absent
        }
        Status::Finished(at) => Status::Finished(at.max(keys::time_of(key))),
        status => status,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::{ProvinceId, TerminalId};
    use crate::compliance::tills::{SALE_RETENTION_MS, sales};

    #[test]
    fn more_expired_sales_than_one_page_are_pruned_without_a_pause() {
        let mut state = State::new(ProvinceId::NATIONAL);
        state.now = LogTime(1_795_399_200_000);
        for number in 0..=ROWS_PER_TICK_MAX {
            let reference = number.to_string().parse().expect("a reference");
            sales::cancel_reference(&mut state, TerminalId::from_bits(1), reference);
        }
        state.now = state.now.plus_ms(SALE_RETENTION_MS + 1);
        prune(&mut state);
        assert_eq!((state.compliance.tills.cancelled.len(), prune_due(&state)), (1, Some(state.now)));
        prune(&mut state);
        assert_eq!((state.compliance.tills.cancelled.len(), prune_due(&state)), (0, None));
    }
}
