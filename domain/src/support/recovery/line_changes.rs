//! The effects of line events, and of a restore, on recovery.

use mpss_mutants::mutant;

use crate::base::ids::Msisdn;
use crate::state::State;
use crate::support::recovery::{Recovery, rows};

/// Withdraws the identity check and the codes, because the phone may now be in other hands.
pub(super) fn withdraw(row: &mut Recovery) {
    (row.proof, row.approved_code, row.requested_code) = (None, None, None);
}

/// Handles a new SIM.
pub(crate) fn change_sim(state: &mut State, msisdn: Msisdn) {
    mutant!(CodeSurvivesSimChange if state.loss_report(msisdn).is_none(), return);
    if rows::get(state, msisdn).is_some() {
        rows::change(state, msisdn, |row| {
            withdraw(row);
            if let Some(report) = &mut row.loss {
                report.is_sim_replaced = true;
            }
        });
    }
}

/// Removes and returns the row of a subscriber who leaves a number.
pub(crate) fn leave_number(state: &mut State, msisdn: Msisdn) -> Option<Recovery> {
    state.support.recovery.subscribers.remove(&msisdn)
}

/// Stores the row of a subscriber under a new number, so that a change of number does not end a loss report.
pub(crate) fn take_number(state: &mut State, msisdn: Msisdn, moved: Recovery) {
    rows::change(state, msisdn, |row| {
        *row = moved;
        withdraw(row);
    });
}

/// Ends all codes and identity checks, because the group that was lost before a restore may have used them.
pub(crate) fn withdraw_all(state: &mut State) {
    let all = state.support.recovery.subscribers.iter();
    let open = all.filter(|(_, row)| row.proof.is_some() || row.approved_code.or(row.requested_code).is_some());
    for msisdn in open.map(|(msisdn, _)| *msisdn).collect::<Vec<_>>() {
        rows::change(state, msisdn, withdraw);
    }
}
