//! Invariants of withdrawals.

use crate::accounts::withdrawal::WithdrawalStatus;
use crate::rails::call::Subject;
use crate::state::State;

/// Checks that each withdrawal has one call, which is open exactly while it is paying, and agrees with its summary.
pub(crate) fn check_withdrawals(state: &State) -> Result<(), String> {
    for row in state.withdrawals() {
        let is_open = state.calls_about(Subject::Withdrawal(row.id)).any(|call| !call.phase.is_final());
        if row.calls.len() != 1 || is_open != (row.status == WithdrawalStatus::Paying) {
            return Err(format!("{} is {:?} and has the calls {:?}", row.id, row.status, row.calls));
        }
        let newest = state.newest_withdrawal(row.wallet);
        if newest.is_none_or(|newest| newest.id < row.id || newest.id == row.id && newest.status != row.status) {
            return Err(format!("{} is {:?} and its wallet's newest withdrawal is {newest:?}", row.id, row.status));
        }
    }
    Ok(())
}
