//! Invariants between top-ups by bank card and their calls.

use std::collections::BTreeMap;

use crate::base::ids::AccountId;
use crate::base::money::Money;
use crate::rails::bank_top_up::BankTopUpStatus;
use crate::rails::call::{CallStep, Phase, Subject};
use crate::state::State;

/// Checks top-ups by bank card for [`State::check_all`]. Counts each open top-up in `open`, under both the credited and
/// the debited account.
pub(crate) fn check_bank_top_ups(state: &State, open: &mut BTreeMap<AccountId, u32>) -> Result<(), String> {
    let mut listed = 0;
    for row in state.bank_top_ups() {
        let (id, status) = (row.id, row.status);
        let here = || format!("{id} is {status:?}");
        let calls: Vec<_> = state.calls_about(Subject::BankTopUp(id)).collect();
        let requested = calls.iter().any(|call| call.step.is_authorization() && !call.phase.is_final());
        let captured = calls.iter().any(|call| call.step == CallStep::Capture && !call.phase.is_final());
        let expected = (status == BankTopUpStatus::Pending, status == BankTopUpStatus::Capturing);
        if (requested, captured) != expected {
            return Err(format!("{}, is requested: {requested}, is captured: {captured}", here()));
        }
        if status.is_final() != row.final_at.is_some() {
            return Err(format!("{} and its final time is {:?}", here(), row.final_at));
        }
        let is_listed = state.rails.bank_top_ups.open.get(&(row.account, id)).is_some();
        if is_listed == status.is_final() {
            return Err(format!("{} and counts as open: {is_listed}", here()));
        }
        if is_listed {
            listed += 1;
            *open.entry(row.account).or_default() += 1;
            *open.entry(row.bank).or_default() += 1;
        }
        let debits = calls.iter().filter(|call| match call.step {
            CallStep::Debit => call.phase == Phase::Approved,
            // An abandoned capture may have succeeded, so it is credited too.
            CallStep::Capture => matches!(call.phase, Phase::Approved | Phase::Abandoned),
            _ => false,
        });
        let times = debits.count();
        if times != usize::from(status == BankTopUpStatus::Credited) {
            return Err(format!("{} and was debited {times} times", here()));
        }
        if row.balance != Money::ZERO && status != BankTopUpStatus::Credited {
            return Err(format!("{} and left a balance of {}", here(), row.balance));
        }
        if calls.iter().any(|call| (call.account, call.amount) != (row.bank, row.amount)) {
            return Err(format!("{} and has a call for another account or amount", here()));
        }
    }
    if listed != state.rails.bank_top_ups.open.len() {
        return Err("open top-ups by bank card without a row".into());
    }
    Ok(())
}
