//! Counts complaints and ratings as they change, because a work order forgets its first deadlines and is removed early.

use crate::state::State;
use crate::support::work_orders::{WorkOrder, WorkOrderKind};

/// Counts the differences between `new` and its stored row. Call this before the row is replaced.
pub(crate) fn count(state: &mut State, new: &WorkOrder) {
    let was_rated = state.work_order(new.id).is_some_and(|row| row.rating.is_some());
    if let Some(stars) = new.rating.filter(|_| !was_rated) {
        state.compliance.reports.ratings[usize::from(stars) - 1] += 1;
    }
    if new.kind != WorkOrderKind::Complaint {
        return;
    }
    let old = state.work_order(new.id).map(|row| (row.status.is_open(), row.replied_at.is_some()));
    let ((was_open, had_reply), now) = (old.unwrap_or((true, false)), state.now);
    let counts = &mut state.compliance.reports.complaints;
    counts.received += u64::from(old.is_none());
    match new.replied_at.filter(|_| !had_reply) {
        Some(at) if at <= new.reply_due => counts.replied_in_time += 1,
        Some(_) => counts.replied_late += 1,
        None => {}
    }
    match (was_open, new.status.is_open()) {
        (true, false) if now <= new.resolution_due => counts.resolved_in_time += 1,
        (true, false) => counts.resolved_late += 1,
        (false, true) => counts.reopened += 1,
        _ => {}
    }
}
