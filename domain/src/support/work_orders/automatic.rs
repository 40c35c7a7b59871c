//! Work orders that other rules open and update. These functions cannot fail, send no SMS and ignore the quotas.

use crate::base::ids::{DisputeId, Msisdn, OrderId, SpId, WorkOrderId};
use crate::state::State;
use crate::support::notes::SystemNote;
use crate::support::work_orders::{
    Audience, Author, Content, Customer, EntryKind, EscalationReason, WorkOrder, WorkOrderChannel, WorkOrderKind,
    WorkOrderStatus, rows,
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
    let is_former_owners = order.is_some_and(|order| state.former_owner_at(msisdn, order).is_some());
    row.customer = (kind != WorkOrderKind::RiskCase && !is_former_owners).then_some(Customer::Subscriber(msisdn));
    (row.msisdn, row.order, row.sp, row.dispute) = (Some(msisdn), order, sp, dispute);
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

fn append_note(state: &State, row: &mut WorkOrder, kind: EntryKind, note: SystemNote) {
    rows::append(state, row, (Author::System, Audience::Customer), kind, Content::System(note));
}
