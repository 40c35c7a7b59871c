//! The rules that hand a subscriber's complaint or refund request to the second line as soon as its order is known.

use crate::accounting::counterparty::Counterparty;
use crate::base::ids::{DifferenceId, IssuedId, Msisdn, OrderId, ProvinceId};
use crate::base::money::Money;
use crate::state::State;
use crate::support::work_orders::{Customer, EscalationReason, WorkOrder, WorkOrderChannel, WorkOrderKind, rows};

/// Maximum number of open differences that are searched for an order. It bounds the work after a faulty file.
const DIFFERENCES_MAX: usize = 4_096;

/// Escalates a work order that was just opened or linked, if a rule applies.
pub(super) fn escalate_if_needed(state: &State, row: &mut WorkOrder) {
    if let Some(Customer::Subscriber(msisdn)) = row.customer
        && is_claim(row)
        && let Some(reason) = reason_for(state, row, msisdn)
    {
        rows::escalate_by_rule(state, row, reason);
    }
}

fn is_claim(row: &WorkOrder) -> bool {
    matches!(row.kind, WorkOrderKind::Complaint | WorkOrderKind::Refund) && row.channel != WorkOrderChannel::System
}

fn reason_for(state: &State, row: &WorkOrder, msisdn: Msisdn) -> Option<EscalationReason> {
    if let Some(reason) = row.order.and_then(|order| open_difference(state, order)) {
        return Some(reason);
    }
    let is_elsewhere = row.order.is_some_and(|order| order.province() != Some(state.province))
        || row.sp.is_some_and(|sp| state.sp(sp).is_none());
    if is_elsewhere {
        return Some(EscalationReason::SpOfOtherProvince);
    }
    let is_repeated = row.order.is_some()
        && state.work_orders_of(msisdn).any(|other| other.id != row.id && other.order == row.order && is_claim(other));
    is_repeated.then_some(EscalationReason::CustomerAskedAgain)
}

/// Returns the reason that an open difference about the order gives.
fn open_difference(state: &State, order: OrderId) -> Option<EscalationReason> {
    let first = DifferenceId::issue(order.issued_at(), ProvinceId::NATIONAL, 0);
    let open = state.accounting.balancing.open.iter_from(first).take(DIFFERENCES_MAX);
    open.filter_map(|(id, ())| state.difference(*id)).filter(|row| row.order == Some(order)).find_map(|row| {
        match row.counterparty {
            Counterparty::Province(_) => Some(EscalationReason::ProvincesDisagree),
            _ => (row.item != Money::ZERO).then_some(EscalationReason::MoneyInSuspense),
        }
    })
}
