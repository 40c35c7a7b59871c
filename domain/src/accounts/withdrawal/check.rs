//! Invariants of withdrawals.

use crate::accounts::withdrawal::WithdrawalStatus;
use crate::rails::call::Subject;
use crate::state::State;

/// Checks that each withdrawal is indexed and has one call, which is open exactly while it is paying.
pub(crate) fn check_withdrawals(state: &State) -> Result<(), String> {
    let tables = &state.accounts.withdrawals;
    for row in state.withdrawals() {
        let is_open = state.calls_about(Subject::Withdrawal(row.id)).any(|call| !call.phase.is_final());
        if row.calls.len() != 1 || is_open != (row.status == WithdrawalStatus::Paying) {
            return Err(format!("{} is {:?} and has the calls {:?}", row.id, row.status, row.calls));
        }
        if tables.by_customer.get(&(row.customer, row.id)).is_none() {
            return Err(format!("{} is not indexed", row.id));
        }
    }
    if tables.by_customer.len() == tables.rows.len() {
        Ok(())
    } else {
        Err("the index lists a withdrawal that does not exist".into())
    }
}
