//! What the bank says of the custody account: by its statement (accounting 5.7), or to a person.

use serde::{Deserialize, Serialize};

use crate::accounting::lines::write;
use crate::accounting::posting;
use crate::accounting::reconciliation::their_line::Met;
use crate::accounting::settlement::{Settlement, SettlementStatus, awaited, payout_calls};
use crate::base::ids::{RunId, SettlementId};
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::rails::call::Answer;
use crate::rails::engine;
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;

/// What the bank has told a person of a payout, ahead of its statement.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordPayout {
    /// The settlement that was instructed.
    pub settlement: SettlementId,
    /// False when the bank has returned it.
    pub paid: bool,
    /// Who records it.
    pub by: String,
}

/// See [`RecordPayout`].
///
/// # Errors
/// In this order: [`Refusal::SettlementNotFound`]; [`Refusal::SettlementOver`] unless it is instructed, or paid and now returned.
pub(crate) fn record_payout(state: &mut State, told: &RecordPayout) -> Result<Outcome, Refusal> {
    let row = state.settlement(told.settlement).ok_or(Refusal::SettlementNotFound)?;
    let can_end = row.status == SettlementStatus::Instructed || row.status == SettlementStatus::Paid && !told.paid;
    let reference = row.payout_reference.filter(|_| can_end).ok_or(Refusal::SettlementOver)?;
    answer(state, reference, told.paid);
    Ok(Outcome::Settlement(told.settlement))
}

/// Harmless when repeated.
fn answer(state: &mut State, reference: u64, is_paid: bool) {
    let Some(&payout) = state.payout(reference).filter(|payout| !payout.is_returned) else { return };
    match (payout.is_paid, is_paid) {
        (true, true) => {}
        // The call has ended; the receiving bank has sent the money back afterwards.
        (true, false) => payout_calls::came_back(state, payout.settlement, LedgerAccount::SettlementAccount),
        (false, true) => {
            engine::record_answer(state, payout.call, &Answer::Approved { reference: format!("{reference:016}") })
        }
        (false, false) => engine::record_answer(state, payout.call, &Answer::Declined(Refusal::DeclinedOutside)),
    }
}

/// The statement of `run` has an entry that was expected. Harmless when repeated.
pub(crate) fn met(state: &mut State, run: RunId, met: Met) {
    let rows = &mut state.accounting.settlements;
    match met {
        Met::Paid(reference) | Met::Returned(reference) => {
            let is_paid = met == Met::Paid(reference);
            let Some(payout) = rows.payouts.get_mut(&reference) else { return };
            *(if is_paid { &mut payout.paid_in } else { &mut payout.returned_in }) = Some(run);
            answer(state, reference, is_paid);
        }
        Met::Moved(line) => {
            let Some(row) = rows.awaited.get_mut(&line).filter(|row| row.met_in.is_none()) else { return };
            row.met_in = Some(run);
            let Some(row) = row.settlement.and_then(|id| state.settlement(id)).cloned() else { return };
            let theirs = row.counterparty.account().expect("who is settled has an account");
            posting::post(
                state,
                PostingReason::Settlement(row.id),
                LedgerAccount::SettlementAccount,
                theirs,
                row.expected,
            );
            write::party_mut(state, &row.counterparty).awaited -= row.expected;
            awaited::keep(state, Settlement { status: SettlementStatus::Paid, paid_on: Some(state.open_day()), ..row });
        }
    }
}
