//! Actions on a work order, by staff and by customers.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::WorkOrderId;
use crate::base::refusal::Refusal;
use crate::sms::work_orders::{WorkOrderSms, excerpt};
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{Actor, Name, Permission, Principal};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::work_orders::{
    Audience, Author, Content, Customer, EntryKind, EscalationReason, Participant, Queue, WorkOrder, WorkOrderAction,
    WorkOrderStatus, access, rows, triage,
};

/// Command to change a work order. Runs in the province that stores it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangeWorkOrder {
    /// The work order.
    pub work_order: WorkOrderId,
    /// The authenticated customer who makes the change; `None` for staff.
    pub by: Option<Customer>,
    /// The action.
    pub action: WorkOrderAction,
}

impl StaffCommand for ChangeWorkOrder {
    /// Omits the texts, which are personal data and stay in the work order.
    fn case(&self, state: &State) -> Case {
        let sp = if let Some(Customer::Merchant(sp)) = self.by { Some(sp) } else { None };
        Case { sp, ..Case::new(Permission::WorkOrderHandle, self.work_order) }
            .customer(state.work_order(self.work_order).and_then(|row| row.msisdn))
            .after(json!({ "action": self.action.kind().name() }))
    }
}

/// Applies an action.
///
/// # Errors
/// Those of [`State::check_work_order_action`]; then [`Refusal::AssigneeUnknown`] for an assignment, and
/// [`Refusal::SpNotFound`] or [`Refusal::OrderNotFound`] for a link.
pub(crate) fn change_work_order(state: &mut State, command: &ChangeWorkOrder) -> Result<Outcome, Refusal> {
    let actor = access::participant(state, command.by)?;
    let mut row = state.work_order(command.work_order).ok_or(Refusal::WorkOrderNotFound)?.clone();
    state.check_work_order_action(&row, &actor, command.action.kind())?;
    let sms = match &actor {
        Participant::Staff(principal) => change_as_staff(state, &mut row, principal, &command.action)?,
        Participant::Customer(_) => change_as_customer(state, &mut row, &actor, &command.action),
    };

    // All checks have passed; nothing below may fail.
    if let Some(sms) = sms {
        rows::notify(state, &row, sms);
    }
    rows::notify_merchant(state, &row);
    if matches!(command.action, WorkOrderAction::Link { .. }) {
        triage::escalate_if_needed(state, &mut row);
    }
    Ok(rows::store(state, row))
}

/// Changes `row` by an action that has passed [`State::check_work_order_action`]. Returns the SMS for the customer.
pub(super) fn change_as_customer(
    state: &State,
    row: &mut WorkOrder,
    actor: &Participant,
    action: &WorkOrderAction,
) -> Option<WorkOrderSms> {
    // A subscriber reaches only their own work orders, which may name an earlier number.
    let is_subscriber = matches!(actor.customer(), Some(Customer::Subscriber(_)));
    let (audience, awaited) = if is_subscriber || row.customer == actor.customer() {
        (Audience::Customer, WorkOrderStatus::WaitingCustomer)
    } else {
        (Audience::Merchant, WorkOrderStatus::WaitingMerchant)
    };
    let from = (actor.author(), audience);
    match action {
        WorkOrderAction::Reply(text) if row.status == WorkOrderStatus::Solved => {
            rows::set_status(state, row, WorkOrderStatus::InProgress);
            rows::append(state, row, from, EntryKind::Objected, Content::text(text));
            rows::escalate_by_rule(state, row, EscalationReason::CustomerAskedAgain);
            let WorkOrder { id, reply_due, resolution_due, .. } = *row;
            return Some(WorkOrderSms::Reopened { id, reply_due, resolution_due });
        }
        WorkOrderAction::Reply(text) => rows::append(state, row, from, EntryKind::Message, Content::text(text)),
        WorkOrderAction::Attach { file, .. } => {
            rows::append(state, row, from, EntryKind::Attachment, Content::File(file.clone()));
        }
        WorkOrderAction::Close(rating) => {
            row.rating = rating.map(|stars| stars.clamp(1, 5)).or(row.rating);
            if row.status != WorkOrderStatus::Closed {
                rows::set_status(state, row, WorkOrderStatus::Closed);
                rows::append(state, row, from, EntryKind::Closed, Content::Empty);
            }
        }
        _ => {}
    }
    if row.status == awaited {
        row.status = WorkOrderStatus::InProgress;
    }
    None
}

/// Like [`change_as_customer`], for staff. Also checks the action's arguments.
fn change_as_staff(
    state: &State,
    row: &mut WorkOrder,
    principal: &Principal,
    action: &WorkOrderAction,
) -> Result<Option<WorkOrderSms>, Refusal> {
    use WorkOrderAction::*;
    let id = row.id;
    let name = principal.name;
    let author = Author::Staff(principal.name);
    let is_second_line = row.queue == Queue::SecondLine && state.is_second_line(principal);
    let is_reply = matches!(action, Reply(_) | AskCustomer(_) | RecordCall(_) | Solve(_));
    if row.status == WorkOrderStatus::New {
        row.status = WorkOrderStatus::InProgress;
    }
    // An internal work order has no customer to reply to, so any action counts.
    if is_reply || row.customer.is_none() {
        row.replied_at = row.replied_at.or(Some(state.now));
    }
    if (is_reply || matches!(action, Escalate(_))) && principal.has_any(access::roles_of(row.queue)) {
        row.assignee = row.assignee.or(Some(name));
    }
    if let Some(open) = &mut row.escalation
        && is_second_line
        && (open.assignee.is_none() || matches!(action, PickUp))
    {
        open.assignee = Some(name);
    }
    let (mut audience, mut sms) = (Audience::Internal, None);
    let (kind, content) = match action {
        Reply(text) | AskCustomer(text) => {
            let needs_answer = matches!(action, AskCustomer(_));
            if needs_answer {
                row.status = WorkOrderStatus::WaitingCustomer;
            } else if row.status == WorkOrderStatus::WaitingCustomer {
                row.status = WorkOrderStatus::InProgress;
            }
            audience = Audience::Customer;
            sms = Some(WorkOrderSms::Replied { id, text: excerpt(text), needs_answer });
            (EntryKind::Message, Content::text(text))
        }
        AskMerchant(text) => {
            (row.status, audience) = (WorkOrderStatus::WaitingMerchant, Audience::Merchant);
            (EntryKind::Message, Content::text(text))
        }
        Note(text) => (EntryKind::Note, Content::text(text)),
        RecordCall(text) => {
            row.call_back_due = None;
            if row.status == WorkOrderStatus::WaitingCustomer {
                row.status = WorkOrderStatus::InProgress;
            }
            (EntryKind::Called, Content::text(text))
        }
        Attach { file, is_internal } => {
            if !is_internal && principal.delegating_province().is_none() {
                audience = Audience::Customer;
            }
            (EntryKind::Attachment, Content::File(file.clone()))
        }
        Assign(user) => {
            let assignee = user.unwrap_or(name);
            check_assignee(state, row, assignee)?;
            row.assignee = Some(assignee);
            (EntryKind::Assigned, Content::Text(assignee.to_string()))
        }
        Link { order, sp } => {
            let adds_link = order.is_some() || row.sp.is_none() && sp.is_some();
            if !adds_link || row.sp.zip(*sp).is_some_and(|(old, new)| old != new) {
                return Err(Refusal::WorkOrderInvalidStatus);
            }
            row.sp = access::check_links(state, row.msisdn, *order, row.sp.or(*sp))?;
            row.order = *order;
            let ids = [row.order.map(|id| id.to_string()), row.sp.map(|id| id.to_string())];
            (EntryKind::Linked, Content::Text(ids.into_iter().flatten().collect::<Vec<_>>().join(" ")))
        }
        Move(reason) => {
            let other = if row.queue == Queue::Reviewers { Queue::FirstLine } else { Queue::Reviewers };
            (row.queue, row.assignee) = (other, None);
            (EntryKind::Moved, Content::text(reason))
        }
        Escalate(escalation) => {
            rows::escalate(state, row, author, escalation.clone());
            return Ok(None);
        }
        PickUp => (EntryKind::PickedUp, Content::Empty),
        Return(text) | Answer(text) => {
            row.was_returned = matches!(action, Return(_));
            rows::end_escalation(row);
            (if row.was_returned { EntryKind::Returned } else { EntryKind::Answered }, Content::text(text))
        }
        Solve(text) => {
            rows::set_status(state, row, WorkOrderStatus::Solved);
            audience = Audience::Customer;
            sms = row.timer.map(|closes_at| WorkOrderSms::Solved { id, text: excerpt(text), closes_at });
            (EntryKind::Solved, Content::text(text))
        }
        Close(_) => return Err(Refusal::NotPermitted),
    };
    rows::append(state, row, (author, audience), kind, content);
    Ok(sms)
}

/// Checks that a user of this province works in the work order's queue and is not its subscriber.
fn check_assignee(state: &State, row: &WorkOrder, name: Name) -> Result<(), Refusal> {
    let user = state.principal_of(Actor::User(name), state.now);
    let user = user.filter(|user| user.has_any(access::roles_of(row.queue))).ok_or(Refusal::AssigneeUnknown)?;
    if row.msisdn.is_some() && row.msisdn == user.msisdn { Err(Refusal::ConflictOfInterest) } else { Ok(()) }
}
