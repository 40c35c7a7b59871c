//! Outcomes of custody account movements, taken from the bank's statement (accounting 5.7) or entered by staff.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::clearing::write;
use crate::accounting::posting;
use crate::accounting::reconciliation::their_line::CustodyMatch;
use crate::accounting::settlement::{Settlement, SettlementStatus, expected, payout_calls};
use crate::base::ids::{RunId, SettlementId};
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::rails::call::CallResult;
use crate::rails::engine;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;

/// Command with which a staff user records a payout's outcome before the statement arrives.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordPayout {
    /// The settlement that was instructed.
    pub settlement: SettlementId,
    /// `false` if the bank returned the payout.
    pub paid: bool,
}

impl StaffCommand for RecordPayout {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::PayoutRelease, self.settlement).after(json!({ "paid": self.paid }))
    }
}

/// Marks a settlement's payout as paid or returned.
///
/// # Errors
/// In this order: [`Refusal::SettlementNotFound`]; [`Refusal::SettlementInvalidStatus`] unless it is instructed, or paid and now
/// returned.
pub(crate) fn record_payout(state: &mut State, command: &RecordPayout) -> Result<Outcome, Refusal> {
    let row = state.settlement(command.settlement).ok_or(Refusal::SettlementNotFound)?;
    let can_end = row.status == SettlementStatus::Instructed || row.status == SettlementStatus::Paid && !command.paid;
    let reference = row.payout_reference.filter(|_| can_end).ok_or(Refusal::SettlementInvalidStatus)?;
    apply_outcome(state, reference, command.paid);
    Ok(Outcome::Settlement(command.settlement))
}

/// Applies the outcome of a payout; idempotent.
fn apply_outcome(state: &mut State, reference: u64, is_paid: bool) {
    let Some(&payout) = state.payout(reference).filter(|payout| !payout.is_returned) else { return };
    match (payout.is_paid, is_paid) {
        (true, true) => {}
        // The call had already succeeded; the receiving bank returned the money later.
        (true, false) => payout_calls::return_payout(state, payout.settlement, LedgerAccount::SettlementAccount),
        (false, true) => {
            engine::record_result(state, payout.call, &CallResult::Approved { reference: format!("{reference:016}") })
        }
        (false, false) => engine::record_result(state, payout.call, &CallResult::Declined(Refusal::DeclinedByProvider)),
    }
}

/// Records that the statement of `run` lists an expected entry; idempotent.
pub(crate) fn record_custody_match(state: &mut State, run: RunId, custody_match: CustodyMatch) {
    let rows = &mut state.accounting.settlements;
    match custody_match {
        CustodyMatch::Paid(reference) | CustodyMatch::Returned(reference) => {
            let is_paid = custody_match == CustodyMatch::Paid(reference);
            let Some(payout) = rows.payouts.get_mut(&reference) else { return };
            *(if is_paid { &mut payout.paid_in } else { &mut payout.returned_in }) = Some(run);
            apply_outcome(state, reference, is_paid);
        }
        CustodyMatch::Moved(line) => {
            let Some(row) = rows.expected.get_mut(&line).filter(|row| row.matched_in.is_none()) else { return };
            row.matched_in = Some(run);
            let Some(row) = row.settlement.and_then(|id| state.settlement(id)).cloned() else { return };
            let theirs = row.counterparty.account().expect("a settled counterparty has an account");
            posting::post(
                state,
                PostingReason::Settlement(row.id),
                LedgerAccount::SettlementAccount,
                theirs,
                row.expected,
            );
            write::party_mut(state, &row.counterparty).expected -= row.expected;
            expected::store(
                state,
                Settlement { status: SettlementStatus::Paid, paid_on: Some(state.open_day()), ..row },
            );
        }
    }
}
