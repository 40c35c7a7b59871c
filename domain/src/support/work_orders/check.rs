//! Invariants of work orders.

use std::collections::BTreeSet;

use crate::state::State;
use crate::state::timer::{Timer, TimerKind};
use crate::support::work_orders::Queue;
use crate::support::work_orders::rows::ENTRIES_MAX;

/// Checks that the indexes list exactly the rows, and that every solved or closed work order will be removed.
pub(crate) fn check_work_orders(state: &State) -> Result<(), String> {
    let rows = &state.support.work_orders;
    let mut numbers = BTreeSet::new();
    let mut sps = BTreeSet::new();
    let mut unsolved = Vec::new();
    let mut blobs = BTreeSet::new();
    for row in state.work_orders() {
        let id = row.id;
        let is_open = row.status.is_open();
        let is_escalated = row.escalation.is_some();
        let has_timer = row.timer.map(|due| state.timers.get(&Timer::new(due, TimerKind::WorkOrder(id))).is_some());
        if !has_timer.unwrap_or(is_open) {
            return Err(format!("{id} has lost its timer"));
        }
        if is_escalated != (row.queue == Queue::SecondLine) || !is_open && (is_escalated || row.call_back_due.is_some())
        {
            return Err(format!("{id} is {} in the queue {}", row.status.name(), row.queue.name()));
        }
        if !(1..=ENTRIES_MAX).contains(&row.entries.len()) {
            return Err(format!("{id} has {} entries", row.entries.len()));
        }
        numbers.extend(row.msisdn.map(|msisdn| (msisdn, id)));
        sps.extend(row.sp.map(|sp| (sp, id)));
        unsolved.extend(is_open.then_some(id));
        blobs.extend(row.attachments().map(|file| (id, file.blob)));
    }
    let is_indexed = rows.by_number.iter().map(|(key, ())| *key).eq(numbers)
        && rows.by_sp.iter().map(|(key, ())| *key).eq(sps)
        && rows.unsolved.iter().map(|(key, ())| *key).eq(unsolved)
        && rows.blobs.iter().map(|(key, ())| *key).eq(blobs);
    if is_indexed { Ok(()) } else { Err("an index of the work orders differs from their rows".to_owned()) }
}
