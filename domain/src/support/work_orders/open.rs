//! The opening of a work order by staff, a subscriber or a merchant.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::{Msisdn, OrderId, SpId};
use crate::base::refusal::Refusal;
use crate::number_plan::home_check::check_served_here;
use crate::quotas::{Owner, Quota};
use crate::sms::work_orders::WorkOrderSms;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::work_orders::{
    ActionKind, Audience, Content, Customer, EntryKind, MerchantTopic, Participant, Queue, WorkOrder, WorkOrderAction,
    WorkOrderChannel, WorkOrderKind, WorkOrderStatus, access, change, rows, triage,
};

/// Command to open a work order. Runs in the home province of its number, if it has one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OpenWorkOrder {
    /// The authenticated customer who opens it; `None` for staff.
    pub by: Option<Customer>,
    /// Whether the subscriber has sent the text by SMS. It then continues a conversation if there is one.
    pub is_sms: bool,
    /// The subject. If staff open a [`WorkOrderKind::Merchant`], the SP is its customer.
    pub kind: WorkOrderKind,
    /// The number that staff link. Ignored for a customer, and for a work order whose customer is an SP.
    pub msisdn: Option<Msisdn>,
    /// The order to link.
    pub order: Option<OrderId>,
    /// The SP that staff link; by default, the order's. Ignored for a customer.
    pub sp: Option<SpId>,
    /// The topic, if the customer is a merchant.
    pub topic: Option<MerchantTopic>,
    /// The request.
    pub text: String,
}

impl OpenWorkOrder {
    /// Returns the command for the SMS `TS text`.
    #[must_use]
    pub const fn by_sms(from: Msisdn, text: String) -> Self {
        let (by, kind) = (Some(Customer::Subscriber(from)), WorkOrderKind::Complaint);
        Self { by, is_sms: true, kind, msisdn: None, order: None, sp: None, topic: None, text }
    }
}

impl StaffCommand for OpenWorkOrder {
    fn case(&self, _: &State) -> Case {
        let sp = if let Some(Customer::Merchant(sp)) = self.by { Some(sp) } else { None };
        Case { sp, about: Vec::new(), ..Case::new(Permission::WorkOrderOpen, "") }
            .customer(self.msisdn)
            .after(json!({ "kind": self.kind.name() }))
    }
}

/// Opens a work order, and tells a subscriber its id and deadlines by SMS.
///
/// # Errors
/// In this order: [`Refusal::NotPermitted`] for a kind that the customer cannot open; those of the home check;
/// [`Refusal::SpNotFound`]; [`Refusal::OrderNotFound`]; [`Refusal::QuotaExceeded`].
pub(crate) fn open_work_order(state: &mut State, command: &OpenWorkOrder) -> Result<Outcome, Refusal> {
    let (actor, kind) = (access::participant(state, command.by)?, command.kind);
    // The platform's second line asks this province's SP about another province's work order by opening one for it.
    let is_delegated = state.entry.delegating_province().is_some();
    let asks_sp =
        kind == WorkOrderKind::Merchant && matches!(&actor, Participant::Staff(user) if state.is_second_line(user));
    let (customer, msisdn, sp) = match actor.customer() {
        own @ Some(Customer::Subscriber(msisdn)) if WorkOrderKind::OF_SUBSCRIBERS.contains(&kind) => {
            (own, Some(msisdn), None)
        }
        own @ Some(Customer::Merchant(sp)) if WorkOrderKind::OF_MERCHANTS.contains(&kind) => {
            (own, None, Some(state.sp(sp).ok_or(Refusal::SpNotFound)?.id))
        }
        Some(_) => return Err(Refusal::NotPermitted),
        None if is_delegated && !asks_sp => return Err(Refusal::NotPermitted),
        None if kind == WorkOrderKind::Merchant => {
            let sp = command.sp.filter(|sp| state.sp(*sp).is_some()).ok_or(Refusal::SpNotFound)?;
            (Some(Customer::Merchant(sp)), None, Some(sp))
        }
        None if kind == WorkOrderKind::RiskCase => (None, command.msisdn, command.sp),
        None => (command.msisdn.map(Customer::Subscriber), command.msisdn, command.sp),
    };
    msisdn.map_or(Ok(()), |msisdn| check_served_here(state, msisdn))?;
    let sp = access::check_links(state, msisdn, command.order, sp)?;
    if command.is_sms
        && let Some(mut row) = conversation(state, &actor).cloned()
    {
        let sms = change::change_as_customer(state, &mut row, &actor, &WorkOrderAction::Reply(command.text.clone()));
        rows::notify(state, &row, sms.unwrap_or(WorkOrderSms::Received { id: row.id }));
        return Ok(rows::store(state, row));
    }
    actor.customer().map_or(Ok(()), |customer| take_quota(state, customer))?;

    // All checks have passed; nothing below may fail.
    let channel = match actor {
        Participant::Staff(_) => WorkOrderChannel::Staff,
        Participant::Customer(_) if command.is_sms => WorkOrderChannel::Sms,
        Participant::Customer(_) => WorkOrderChannel::Web,
    };
    let mut row = WorkOrder { customer, msisdn, order: command.order, sp, ..rows::create(state, kind, channel) };
    if let Some(Customer::Merchant(_)) = customer {
        row.topic = Some(command.topic.unwrap_or(MerchantTopic::Other));
        if matches!(row.topic, Some(MerchantTopic::Products | MerchantTopic::Admission)) {
            row.queue = Queue::Reviewers;
        }
    }
    rows::append(
        state,
        &mut row,
        (actor.author(), Audience::Customer),
        EntryKind::Opened,
        Content::text(&command.text),
    );
    if is_delegated {
        (row.status, row.replied_at) = (WorkOrderStatus::WaitingCustomer, Some(state.now));
    }
    rows::notify_opened(state, &row);
    rows::notify_merchant(state, &row);
    triage::escalate_if_needed(state, &mut row);
    Ok(rows::store(state, row))
}

/// Returns the work order that an SMS continues: the newest that waits for the sender, or else the newest that staff
/// have solved or that began with an SMS. An SMS names no work order, and a second one is rarely about a new matter.
fn conversation<'a>(state: &'a State, sender: &Participant) -> Option<&'a WorkOrder> {
    let rank = |row: &WorkOrder| match row.status {
        WorkOrderStatus::WaitingCustomer => Some(1),
        WorkOrderStatus::Solved if row.channel != WorkOrderChannel::System => Some(0),
        _ => (row.channel == WorkOrderChannel::Sms).then_some(0),
    };
    let own = state.work_orders_linked_to(sender.customer()?);
    let open_to_reply = own.filter(|row| state.check_work_order_action(row, sender, ActionKind::Reply).is_ok());
    open_to_reply.filter(|row| rank(row).is_some()).max_by_key(|row| (rank(row), row.id))
}

/// Counts only what the customer has opened, so that neither staff nor a forged call uses up the quota.
fn take_quota(state: &mut State, customer: Customer) -> Result<(), Refusal> {
    let own = state.work_orders_linked_to(customer).filter(|row| {
        row.customer == Some(customer) && matches!(row.channel, WorkOrderChannel::Web | WorkOrderChannel::Sms)
    });
    let open = own.filter(|row| row.status.is_open()).count();
    check_province_quota(state)?;
    match customer {
        Customer::Merchant(sp) => {
            Quota::SpOpenWorkOrders.check_beside(state, open)?;
            Quota::SpWorkOrders.take(state, Owner::Sp(sp), 1)
        }
        Customer::Subscriber(msisdn) => {
            Quota::SubscriberOpenWorkOrders.check_beside(state, open)?;
            Quota::SubscriberWorkOrders.take(state, Owner::Subscriber(msisdn), 1)
        }
    }
}

/// Bounds the state that customers with many numbers can create.
pub(super) fn check_province_quota(state: &State) -> Result<(), Refusal> {
    let rows = &state.support.work_orders;
    Quota::AllOpenWorkOrders.check_beside(state, rows.unsolved.len())?;
    Quota::AllWorkOrders.check_beside(state, rows.by_id.len())
}
