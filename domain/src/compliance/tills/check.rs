//! Invariants of terminals, their sales and the allowances.

use std::collections::BTreeMap;

use crate::base::money::Money;
use crate::compliance::tills::{SaleRecord, TerminalKind};
use crate::orders::OrderStatus;
use crate::orders::payment::PaymentStatus;
use crate::state::State;

/// Checks all invariants of this module.
pub(crate) fn check_tills(state: &State) -> Result<(), String> {
    check_terminals(state)?;
    check_sales(state)?;
    check_allowances(state)
}

/// Checks that exactly the devices that are not blocked have a valid token, and that each temporary row expires.
fn check_terminals(state: &State) -> Result<(), String> {
    let rows = &state.compliance.tills;
    let (mut tokens, mut blocked) = (0, 0);
    for (id, row) in rows.terminals.iter() {
        blocked += usize::from(row.blocked_at.is_some());
        if let (TerminalKind::Device(digest), None) = (row.terms.kind, row.blocked_at) {
            tokens += 1;
            if state.terminal_with(&digest) != Some(*id) {
                return Err(format!("the token of {id} is missing from its index"));
            }
        }
        if rows.by_sp.get(&(row.terms.sp, *id)).is_none() {
            return Err(format!("{id} is missing from the index by SP"));
        }
    }
    if (rows.by_digest.len(), rows.by_sp.len()) != (tokens, rows.terminals.len()) {
        return Err("an index lists a blocked or pruned terminal".into());
    }
    if rows.expiry.len() != blocked + rows.cancelled.len() + rows.recent.len() {
        return Err("a sale, a reference or a blocked terminal has no expiry".into());
    }
    Ok(())
}

/// Checks that an order at a terminal is its SP's, is within the price and awaits no webhook, and that a cancelled
/// reference has no order.
fn check_sales(state: &State) -> Result<(), String> {
    let rows = &state.compliance.tills;
    for (id, terminal) in rows.of_order.iter() {
        let order = state.order(*id).ok_or_else(|| format!("{terminal} sold {id}, which does not exist"))?;
        let price = state.terms_of(order).and_then(|terms| terms.price.checked_mul(order.quantity));
        let is_foreign = state.terminal(*terminal).is_some_and(|row| row.terms.sp != order.sp);
        if is_foreign || Some(order.amount) > price || order.status == OrderStatus::Delivering {
            return Err(format!("{id} at {terminal} is another SP's, above the price, or not delivered at once"));
        }
    }
    for (&(terminal, reference), ()) in rows.cancelled.iter() {
        if let Some(SaleRecord::Placed(order)) = state.till_sale(terminal, reference) {
            return Err(format!("{terminal} sold {order} under a reference that is cancelled"));
        }
    }
    Ok(())
}

/// Checks that today's use of each allowance is the sum of its payments that were not reversed or declined.
fn check_allowances(state: &State) -> Result<(), String> {
    let (rows, today) = (&state.compliance.tills, state.now.business_day());
    let mut sums = BTreeMap::new();
    for ((_, id), row) in rows.counted.iter().filter(|(key, _)| key.0 == today) {
        *sums.entry((row.payer, row.allowance)).or_insert(Money::ZERO) += row.amount;
        let is_undone = state.payment(*id).is_some_and(|payment| {
            matches!(payment.status, PaymentStatus::Reversed | PaymentStatus::Released | PaymentStatus::Declined(_))
        });
        if is_undone && row.amount.is_positive() {
            return Err(format!("{id} took no money but counts against a daily limit"));
        }
    }
    let used = rows.used.iter().filter(|(key, _)| key.0 == today).map(|(key, used)| (key.1, *used));
    if used.eq(sums) { Ok(()) } else { Err("the use of an allowance differs from the sum of its payments".into()) }
}
