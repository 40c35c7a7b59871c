//! Work orders that other rules open and update. These functions cannot fail, send no SMS and ignore the quotas.

use crate::base::ids::{DisputeId, Msisdn, OrderId, SpId, WorkOrderId};
use crate::base::time::LogTime;
use crate::state::State;
use crate::support::notes::SystemNote;
use crate::support::work_orders::{
    Audience, Author, Content, Customer, EntryKind, EscalationReason, Queue, WorkOrder, WorkOrderChannel,
    WorkOrderKind, WorkOrderStatus, rows,
};

/// Opens a work order for a subscriber of this province. The note counts as the first reply.
pub(crate) fn open(
    state: &mut State,
    kind: WorkOrderKind,
    msisdn: Msisdn,
    order: Option<OrderId>,
    sp: Option<SpId>,
    dispute: Option<DisputeId>,
    note: SystemNote,
) -> WorkOrderId {
    let mut row = rows::create(state, kind, WorkOrderChannel::System);
    let current = order.map_or(Some(msisdn), |order| state.current_number(msisdn, order));
    row.customer = current.filter(|_| kind != WorkOrderKind::RiskCase).map(Customer::Subscriber);
    row.msisdn = current.or(Some(msisdn));
    row.order = order;
    row.sp = sp;
    row.dispute = dispute;
    row.replied_at = Some(state.now);
    append_note(state, &mut row, EntryKind::Opened, note);
    let id = row.id;
    rows::store(state, row);
    id
}

/// Adds a note. Does nothing if the work order was removed.
pub(crate) fn note(state: &mut State, id: WorkOrderId, note: SystemNote) {
    if let Some(status) = state.work_order(id).map(|row| row.status) {
        set_status(state, id, status, note);
    }
}

/// Changes the status, from any other, and adds a note. Does nothing if the work order was removed.
pub(crate) fn set_status(state: &mut State, id: WorkOrderId, status: WorkOrderStatus, note: SystemNote) {
    let Some(mut row) = state.work_order(id).cloned() else { return };
    let is_reopened = status.is_open() && !row.status.is_open();
    rows::set_status(state, &mut row, status);
    if is_reopened {
        row.replied_at = Some(state.now);
    }
    append_note(state, &mut row, EntryKind::System, note);
    rows::store(state, row);
}

/// Escalates a work order. Does nothing unless it is open and with the first line.
pub(crate) fn escalate(state: &mut State, id: WorkOrderId, reason: EscalationReason) {
    let Some(mut row) = state.work_order(id).cloned() else { return };
    rows::escalate_by_rule(state, &mut row, reason);
    rows::store(state, row);
}

/// Opens a work order for the compliance officers that is due at `due`. It is linked to no number and no SP, so no list
/// of a customer's work orders has it.
pub(crate) fn open_for_compliance(state: &mut State, note: SystemNote, due: LogTime) -> WorkOrderId {
    let mut row = rows::create(state, WorkOrderKind::RiskCase, WorkOrderChannel::System);
    (row.queue, row.replied_at, row.resolution_due, row.timer) = (Queue::Compliance, Some(state.now), due, None);
    rows::append(state, &mut row, (Author::System, Audience::Internal), EntryKind::Opened, Content::System(note));
    let id = row.id;
    rows::store(state, row);
    id
}

/// Adds a note that only staff see. Does nothing if the work order was removed.
pub(crate) fn note_internally(state: &mut State, id: WorkOrderId, note: SystemNote) {
    append_internally(state, id, EntryKind::System, Content::System(note));
}

/// Adds the acting user's reason as an internal note. Does nothing if the work order was removed.
pub(crate) fn add_reason(state: &mut State, id: WorkOrderId, text: &str) {
    append_internally(state, id, EntryKind::Note, Content::text(text));
}

fn append_internally(state: &mut State, id: WorkOrderId, kind: EntryKind, content: Content) {
    let Some(mut row) = state.work_order(id).cloned() else { return };
    if row.status == WorkOrderStatus::New {
        row.status = WorkOrderStatus::InProgress;
    }
    let author = state.entry.actor.map_or(Author::System, Author::Staff);
    rows::append(state, &mut row, (author, Audience::Internal), kind, content);
    rows::store(state, row);
}

/// Closes a work order, and keeps it for `retention_ms` from now. Does nothing if the work order was removed.
pub(crate) fn close_and_keep(state: &mut State, id: WorkOrderId, retention_ms: u64) {
    let Some(mut row) = state.work_order(id).cloned() else { return };
    rows::set_status(state, &mut row, WorkOrderStatus::Closed);
    row.timer = Some(state.now.plus_ms(retention_ms));
    rows::store(state, row);
}

fn append_note(state: &State, row: &mut WorkOrder, kind: EntryKind, note: SystemNote) {
    rows::append(state, row, (Author::System, Audience::Customer), kind, Content::System(note));
}
