//! Invariants between bills and their orders.

use crate::fulfilment::bills::allowance;
use crate::orders::OrderStatus;
use crate::state::State;

/// Checks bills for [`State::check_all`].
pub(crate) fn check_bills(state: &State) -> Result<(), String> {
    let bills = &state.bills;
    for (id, bill) in bills.of_order.iter() {
        let order = state.order(*id).ok_or_else(|| format!("{id} is for a bill but was pruned"))?;
        if (order.amount, order.quantity) != (bill.amount, 1) {
            return Err(format!("{id} has the amount {}, but its bill {}", order.amount, bill.amount));
        }
        let holder = state.bill_payer(order.sp, bill.number);
        let is_void = matches!(
            order.status,
            OrderStatus::Declined | OrderStatus::Expired | OrderStatus::Reversed | OrderStatus::Refunded
        );
        if (holder == Some(*id)) == is_void {
            return Err(format!("{id} is {:?} and bill {} is held by {holder:?}", order.status, bill.number));
        }
    }
    for ((_, number), order) in bills.held.iter() {
        if bills.of_order.get(order).map(|bill| bill.number) != Some(*number) {
            return Err(format!("bill {number} is held by {order}, which does not pay it"));
        }
    }
    allowance::check_bill_usage(state)
}
