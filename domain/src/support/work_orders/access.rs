//! Who may see a work order, and what they may do with it. The rules and the API share these checks.

use crate::base::ids::{IssuedId, Msisdn, OrderId, SpId};
use crate::base::refusal::Refusal;
use crate::staff::{Permission, Principal, Role};
use crate::state::State;
use crate::support::work_orders::{
    ActionKind, Audience, Author, Customer, Participant, Queue, WorkOrder, WorkOrderKind, WorkOrderStatus,
};

/// Maximum number of entries that the customer and the merchant each add to one work order.
const CUSTOMER_ENTRIES_MAX: usize = 30;
/// Number of entries from which staff can only bring a work order to its end.
const STAFF_ENTRIES_MAX: usize = 200;
/// Maximum number of attachments of one work order.
const ATTACHMENTS_MAX: usize = 20;

/// The roles of customer service.
pub(super) const AGENTS: [Role; 2] = [Role::Service1, Role::Service2];

/// Returns the caller of the current command: its staff origin if it has one, otherwise the customer that it names.
pub(super) fn participant(state: &State, customer: Option<Customer>) -> Result<Participant, Refusal> {
    let found = match &state.entry.staff {
        Some((actor, _)) => state.principal_of(*actor, state.now).map(Participant::of),
        None => customer.map(Participant::Customer),
    };
    found.ok_or(Refusal::NotPermitted)
}

/// Returns the roles that work in a queue of this province.
pub(super) const fn roles_of(queue: Queue) -> &'static [Role] {
    match queue {
        Queue::FirstLine | Queue::SecondLine => &AGENTS,
        Queue::Reviewers => &[Role::Reviewer],
        Queue::Compliance => &[Role::Compliance],
    }
}

/// Checks that an order and an SP fit each other and the number, and returns the SP to link: the order's if it is known.
/// Records of other provinces cannot be checked here; their own access control applies when a link is followed.
pub(super) fn check_links(
    state: &State,
    msisdn: Option<Msisdn>,
    order: Option<OrderId>,
    sp: Option<SpId>,
) -> Result<Option<SpId>, Refusal> {
    if sp.is_some_and(|sp| sp.province() == Some(state.province) && state.sp(sp).is_none()) {
        return Err(Refusal::SpNotFound);
    }
    let Some(id) = order else { return Ok(sp) };
    if msisdn.is_some_and(|msisdn| state.number_history(msisdn).number_at(id.issued_at()).is_none()) {
        return Err(Refusal::OrderNotFound);
    }
    if id.province() != Some(state.province) {
        return Ok(sp);
    }
    let order = state.order(id).filter(|order| {
        (msisdn.is_none() || state.current_number(order.msisdn, id) == msisdn) && sp.is_none_or(|sp| order.sp == sp)
    });
    order.map(|order| Some(order.sp)).ok_or(Refusal::OrderNotFound)
}

impl State {
    /// Returns the part of a work order that `reader` sees, or `None` if it does not exist for that reader.
    /// [`Audience::Internal`] stands for all of it.
    #[must_use]
    pub fn work_order_audience(&self, row: &WorkOrder, reader: &Participant) -> Option<Audience> {
        match reader {
            Participant::Staff(principal) if row.queue == Queue::Compliance => {
                self.visible_risk_case(principal, row.id).map(|_| Audience::Internal)
            }
            Participant::Staff(principal) => {
                let sees_all = principal.has_any(&AGENTS) || !principal.has_any(&[Role::Reviewer, Role::Compliance]);
                let is_theirs = row.queue == Queue::Reviewers && principal.has_any(&[Role::Reviewer])
                    || row.kind == WorkOrderKind::RiskCase && principal.has_any(&[Role::Compliance]);
                let is_suspect =
                    row.kind == WorkOrderKind::RiskCase && row.msisdn.is_some() && row.msisdn == principal.msisdn;
                (!is_suspect && (sees_all || is_theirs)).then_some(Audience::Internal)
            }
            Participant::Customer(Customer::Subscriber(msisdn)) => {
                let Some(Customer::Subscriber(customer)) = row.customer else { return None };
                (self.current_number(customer, row.id) == Some(*msisdn)).then_some(Audience::Customer)
            }
            Participant::Customer(customer) if row.customer == Some(*customer) => Some(Audience::Customer),
            Participant::Customer(Customer::Merchant(sp)) if row.sp == Some(*sp) => {
                row.entries_for(Audience::Merchant).next().map(|_| Audience::Merchant)
            }
            Participant::Customer(_) => None,
        }
    }

    /// Checks that `actor` may take an action on a work order now, apart from the action's arguments.
    ///
    /// # Errors
    /// In this order: [`Refusal::WorkOrderNotFound`], [`Refusal::NotPermitted`], [`Refusal::ConflictOfInterest`],
    /// [`Refusal::WorkOrderInvalidStatus`], [`Refusal::EscalationReturnedBefore`], [`Refusal::WorkOrderFull`].
    pub fn check_work_order_action(
        &self,
        row: &WorkOrder,
        actor: &Participant,
        action: ActionKind,
    ) -> Result<(), Refusal> {
        let audience = self.work_order_audience(row, actor).ok_or(Refusal::WorkOrderNotFound)?;
        match actor {
            Participant::Staff(principal) => check_staff(self, row, principal, action)?,
            Participant::Customer(_) => check_customer(row, actor.author(), audience, action)?,
        }
        let is_full = action == ActionKind::Attach && row.attachments().count() >= ATTACHMENTS_MAX;
        if is_full { Err(Refusal::WorkOrderFull) } else { Ok(()) }
    }
}

fn check_customer(row: &WorkOrder, author: Author, audience: Audience, action: ActionKind) -> Result<(), Refusal> {
    let is_own = audience == Audience::Customer;
    let is_possible = match action {
        ActionKind::Reply if is_own => row.status != WorkOrderStatus::Closed,
        ActionKind::Reply | ActionKind::Attach => row.status.is_open(),
        // The work order of an open dispute stays open with it.
        ActionKind::Close if is_own && row.status.is_open() => row.dispute.is_none(),
        ActionKind::Close if is_own => row.status == WorkOrderStatus::Solved || row.rating.is_none(),
        _ => return Err(Refusal::NotPermitted),
    };
    if !is_possible {
        return Err(Refusal::WorkOrderInvalidStatus);
    }
    let own_entries = row.entries.iter().filter(|entry| entry.author == author).count();
    if action != ActionKind::Close && own_entries >= CUSTOMER_ENTRIES_MAX {
        Err(Refusal::WorkOrderFull)
    } else {
        Ok(())
    }
}

fn check_staff(state: &State, row: &WorkOrder, principal: &Principal, action: ActionKind) -> Result<(), Refusal> {
    use ActionKind::*;
    let (is_local, is_escalated) = (principal.delegating_province().is_none(), row.queue == Queue::SecondLine);
    let is_permitted = match action {
        Close => false,
        // A risk case has no customer, and ends by its own decision.
        _ if row.queue == Queue::Compliance => matches!(action, Note | Attach | Assign),
        PickUp | Return | Answer => state.is_second_line(principal),
        Note | Attach | Link | AskMerchant => is_local || is_escalated && state.is_second_line(principal),
        // The first line stays the customer's contact.
        Reply | AskCustomer | RecordCall | Assign | Move | Escalate | Solve => is_local,
    };
    if !is_permitted || !principal.may_initiate(Permission::WorkOrderHandle) {
        return Err(Refusal::NotPermitted);
    }
    if row.msisdn.is_some() && row.msisdn == principal.msisdn {
        return Err(Refusal::ConflictOfInterest);
    }
    let is_merchants = matches!(row.customer, Some(Customer::Merchant(_)));
    let fits = match action {
        Reply | AskCustomer | RecordCall => row.customer.is_some(),
        AskMerchant => !is_merchants && row.sp.is_some_and(|sp| state.sp(sp).is_some()),
        Link => row.order.is_none(),
        Move => is_merchants && !is_escalated,
        Escalate => row.queue == Queue::FirstLine,
        PickUp => row.escalation.is_some_and(|open| open.assignee != Some(principal.name)),
        Return | Answer => is_escalated,
        Note | Attach | Assign | Solve | Close => true,
    };
    if !(fits && (row.status.is_open() || action == Note)) {
        return Err(Refusal::WorkOrderInvalidStatus);
    }
    if action == Return && row.was_returned {
        return Err(Refusal::EscalationReturnedBefore);
    }
    let is_full = row.entries.len() >= STAFF_ENTRIES_MAX && !matches!(action, Answer | Solve);
    if is_full { Err(Refusal::WorkOrderFull) } else { Ok(()) }
}
