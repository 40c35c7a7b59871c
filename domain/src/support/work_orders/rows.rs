//! Storage of work orders with their indexes and timers, and the transitions that several commands share.

use crate::base::ids::WorkOrderId;
use crate::compliance::reports::complaints;
use crate::sms::notify::notify_number;
use crate::sms::templates::SmsContent;
use crate::sms::work_orders::WorkOrderSms;
use crate::sps::events::SpEvent;
use crate::sps::events::notify::publish_sp_event;
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use crate::support::work_orders::{
    Audience, Author, Content, Customer, EntryKind, Escalation, EscalationReason, OpenEscalation, Queue, WorkOrder,
    WorkOrderChannel, WorkOrderEntry, WorkOrderKind, WorkOrderReceipt, WorkOrderStatus,
};

/// Maximum number of entries. Commands are refused well below it; a rule's entry is dropped above it.
pub(super) const ENTRIES_MAX: usize = 300;

/// Returns a work order with a new id, without links and entries.
pub(super) fn create(state: &mut State, kind: WorkOrderKind, channel: WorkOrderChannel) -> WorkOrder {
    let now = state.now;
    let mut row = WorkOrder {
        id: state.ids.issue(now, state.province),
        kind,
        status: WorkOrderStatus::New,
        channel,
        customer: None,
        msisdn: None,
        order: None,
        sp: None,
        dispute: None,
        topic: None,
        queue: Queue::FirstLine,
        assignee: None,
        escalation: None,
        was_returned: false,
        opened_at: now,
        updated_at: now,
        reply_due: now,
        replied_at: None,
        resolution_due: now,
        call_back_due: None,
        rating: None,
        timer: None,
        entries: Vec::new(),
    };
    start_deadlines(state, &mut row);
    row
}

fn start_deadlines(state: &State, row: &mut WorkOrder) {
    let (now, policy) = (state.now, state.service_policy());
    (row.reply_due, row.replied_at) = (now.plus_ms(policy.first_reply_ms), None);
    row.resolution_due = now.plus_ms(policy.resolution_ms);
    row.timer = Some(now.plus_ms(policy.resolution_ms / 2));
}

/// Inserts or replaces a work order, and updates its indexes and its timer. Links are never removed from a row.
pub(super) fn store(state: &mut State, mut row: WorkOrder) -> Outcome {
    row.updated_at = state.now;
    state.entry.digest.feed(&row);
    complaints::count(state, &row);
    let WorkOrder { id, status, reply_due, resolution_due, timer, .. } = row;
    let rows = &mut state.support.work_orders;
    if let Some(msisdn) = row.msisdn {
        rows.by_number.insert((msisdn, id), ());
    }
    if let Some(sp) = row.sp {
        rows.by_sp.insert((sp, id), ());
    }
    for file in row.attachments() {
        rows.blobs.insert((id, file.blob), ());
    }
    if status.is_open() {
        rows.unsolved.insert(id, ());
    } else {
        rows.unsolved.remove(&id);
    }
    if let Some(due) = rows.by_id.insert(id, row).and_then(|old| old.timer) {
        state.timers.remove(&Timer::new(due, TimerKind::WorkOrder(id)));
    }
    if let Some(due) = timer {
        state.timers.insert(Timer::new(due, TimerKind::WorkOrder(id)), ());
    }
    Outcome::WorkOrder(Box::new(WorkOrderReceipt { id, status, reply_due, resolution_due }))
}

fn remove(state: &mut State, row: &WorkOrder) {
    state.entry.digest.feed(&row.id);
    state.compliance.risk.remove(row.id);
    let rows = &mut state.support.work_orders;
    rows.by_id.remove(&row.id);
    if let Some(msisdn) = row.msisdn {
        rows.by_number.remove(&(msisdn, row.id));
    }
    if let Some(sp) = row.sp {
        rows.by_sp.remove(&(sp, row.id));
    }
    for file in row.attachments() {
        state.support.work_orders.blobs.remove(&(row.id, file.blob));
    }
}

/// Appends an entry to the history.
pub(super) fn append(
    state: &State,
    row: &mut WorkOrder,
    (author, audience): (Author, Audience),
    kind: EntryKind,
    content: Content,
) {
    if row.entries.len() < ENTRIES_MAX {
        row.entries.push(WorkOrderEntry { at: state.now, author, audience, kind, content });
    }
}

/// Changes the status. Leaving the open statuses ends an escalation and a promised call-back; returning to them starts
/// new deadlines.
pub(super) fn set_status(state: &State, row: &mut WorkOrder, status: WorkOrderStatus) {
    let (before, policy) = (std::mem::replace(&mut row.status, status), state.service_policy());
    if status.is_open() {
        if !before.is_open() {
            start_deadlines(state, row);
        }
    } else if status != before {
        let wait_ms = if status == WorkOrderStatus::Solved { policy.auto_close_ms } else { policy.closed_retention_ms };
        (row.timer, row.call_back_due) = (Some(state.now.plus_ms(wait_ms)), None);
        end_escalation(row);
    }
}

/// Hands a work order of the first line to the second.
pub(super) fn escalate(state: &State, row: &mut WorkOrder, author: Author, escalation: Escalation) {
    let pick_up_due = state.now.plus_ms(state.service_policy().pick_up_ms);
    row.escalation = Some(OpenEscalation { reason: escalation.reason, at: state.now, pick_up_due, assignee: None });
    (row.queue, row.timer) = (Queue::SecondLine, None);
    append(state, row, (author, Audience::Internal), EntryKind::Escalated, Content::Escalation(escalation));
}

/// Escalates an open work order of the first line, with the latest texts of the customer and of staff.
pub(super) fn escalate_by_rule(state: &State, row: &mut WorkOrder, reason: EscalationReason) {
    if row.queue != Queue::FirstLine || !row.status.is_open() {
        return;
    }
    let wanted = latest_text(row, |entry| {
        entry.kind == EntryKind::Opened
            || entry.audience == Audience::Customer && matches!(entry.author, Author::Subscriber | Author::Merchant)
    });
    let checked = latest_text(row, |entry| {
        matches!(entry.author, Author::Staff(_))
            && matches!(entry.kind, EntryKind::Note | EntryKind::Message | EntryKind::Called | EntryKind::Solved)
    });
    escalate(state, row, Author::System, Escalation { reason, wanted, checked });
}

fn latest_text(row: &WorkOrder, is_wanted: fn(&WorkOrderEntry) -> bool) -> String {
    let text = row.entries.iter().rev().find_map(|entry| match &entry.content {
        Content::Text(text) if is_wanted(entry) => Some(text.clone()),
        _ => None,
    });
    text.unwrap_or_default()
}

/// Hands an escalated work order back to the first line.
pub(super) fn end_escalation(row: &mut WorkOrder) {
    if row.escalation.take().is_some() {
        row.queue = Queue::FirstLine;
    }
}

/// Queues an SMS to the customer, if that is a subscriber whose line has not ended.
pub(super) fn notify(state: &mut State, row: &WorkOrder, sms: WorkOrderSms) {
    if let Some(Customer::Subscriber(msisdn)) = row.customer
        && let Some(msisdn) = state.current_number(msisdn, row.id)
    {
        notify_number(state, msisdn, SmsContent::WorkOrder(sms));
    }
}

/// Publishes an event for the linked SP if the newest entry is from staff and the SP sees it.
pub(super) fn notify_merchant(state: &mut State, row: &WorkOrder) {
    let Some((sp, entry)) = row.sp.zip(row.entries.last()) else { return };
    let is_asked = entry.audience == Audience::Merchant;
    let is_own = entry.audience == Audience::Customer && row.customer == Some(Customer::Merchant(sp));
    if (is_asked || is_own) && matches!(entry.author, Author::Staff(_)) {
        let needs_answer = is_asked || row.status == WorkOrderStatus::WaitingCustomer;
        publish_sp_event(state, sp, SpEvent::WorkOrder { work_order: row.id, needs_answer });
    }
}

/// Tells the customer the id and both deadlines.
pub(super) fn notify_opened(state: &mut State, row: &WorkOrder) {
    let WorkOrder { id, reply_due, resolution_due, .. } = *row;
    notify(state, row, WorkOrderSms::Opened { id, reply_due, resolution_due });
}

/// Handles a work order's timer: escalates it at half time, closes it if it is solved, or removes it if it is closed.
pub(crate) fn on_timer(state: &mut State, timer: Timer, id: WorkOrderId) {
    state.timers.remove(&timer);
    let Some(mut row) = state.work_order(id).cloned() else { return };
    row.timer = None;
    match row.status {
        WorkOrderStatus::Closed => return remove(state, &row),
        WorkOrderStatus::Solved => {
            set_status(state, &mut row, WorkOrderStatus::Closed);
            append(state, &mut row, (Author::System, Audience::Customer), EntryKind::Closed, Content::Empty);
        }
        _ => escalate_by_rule(state, &mut row, EscalationReason::HalfTimeGone),
    }
    store(state, row);
}
