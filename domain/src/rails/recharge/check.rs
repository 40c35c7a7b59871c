//! Invariants between top-ups by recharge card, their calls and the books.

use std::collections::BTreeMap;

use crate::base::ids::{AccountId, RailName};
use crate::ledger::LedgerAccount;
use crate::rails::call::{CallStep, Phase, Subject};
use crate::rails::recharge;
use crate::rails::recharge::RechargeStatus;
use crate::state::State;

/// Checks top-ups by recharge card for [`State::check_all`]. Counts open top-ups in `open`, by account.
pub(crate) fn check_recharges(state: &State, open: &mut BTreeMap<AccountId, u32>) -> Result<(), String> {
    let rows = &state.rails.recharges;
    let mut clearing = i128::from(rows.absent.as_fen());
    let (mut listed, mut with_card) = (0, 0);
    for row in state.recharges() {
        let (id, status) = (row.id, row.status);
        let here = || format!("{id} is {status:?}");
        let in_flight = |step| {
            let mut calls = state.calls_about(Subject::Recharge(id));
            calls.any(|call| call.step == step && !call.phase.is_final())
        };
        let (checking, using) = (in_flight(CallStep::Hold), in_flight(CallStep::Capture));
        let expected = (status == RechargeStatus::Checking, status == RechargeStatus::Using);
        if (checking, using) != expected {
            return Err(format!("{}, is checked: {checking}, is used: {using}", here()));
        }
        if row.pin.as_bytes().is_empty() == checking {
            return Err(format!("{}, and its PIN was wiped too early or not at all", here()));
        }
        if status.is_final() != row.final_at.is_some() {
            return Err(format!("{} and its final time is {:?}", here(), row.final_at));
        }
        let is_listed = rows.open.get(&(row.account, id)).is_some();
        if is_listed == status.is_final() {
            return Err(format!("{} and counts as open: {is_listed}", here()));
        }
        if is_listed {
            listed += 1;
            *open.entry(row.account).or_default() += 1;
        }
        let used = recharge::request::used_at_platform(state, id);
        if used && status != RechargeStatus::Credited {
            return Err(format!("{} and its card is used", here()));
        }
        let mut calls = state.calls_about(Subject::Recharge(id));
        let in_doubt = calls.any(|call| call.step == CallStep::Capture && call.phase == Phase::Abandoned);
        if status == RechargeStatus::Credited && !used && !in_doubt {
            return Err(format!("{} and its card was not redeemed", here()));
        }
        if used {
            clearing += i128::from(row.amount.as_fen());
        }
        let something_open = state.calls_about(Subject::Recharge(id)).any(|call| !call.phase.is_final());
        let needs_card = status == RechargeStatus::Credited || something_open;
        if needs_card != (rows.cards.get(&row.card) == Some(&id)) {
            return Err(format!("{}, has its card: {}", here(), !needs_card));
        }
        with_card += usize::from(needs_card);
    }
    if listed != rows.open.len() || with_card != rows.cards.len() {
        return Err("open top-ups or cards without a row".into());
    }
    let balance = state.traded(LedgerAccount::RailClearing(RailName::Recharge));
    if balance != clearing {
        return Err(format!("the recharge platform owes {balance} fen in the ledger and {clearing} in its rows"));
    }
    Ok(())
}
