//! Deducts the debt from a lost payout from settlements that were drawn without it.

use mpss_mutants::mutant;

use crate::accounting::clearing::write;
use crate::accounting::posting;
use crate::accounting::settlement::{Settlement, SettlementStatus, expected};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::state::State;
use crate::state::journal::PostingReason;

/// Reduces a returned payout that was instructed before a restore. The lost group may have seen the return and paid
/// again under a new reference, which the release could not deduct from an instructed settlement.
pub(crate) fn deduct_from_returned(state: &mut State, row: Settlement, instructed_on: BusinessDay) {
    // A one-off payee has no later settlement that could take its debt.
    if row.counterparty.is_one_off()
        || state.restore.released.iter().any(|hold| instructed_on <= hold.until.business_day())
    {
        deduct(state, row);
    }
}

/// Reduces the payout of a settlement that was drawn before its counterparty's debt was known.
pub(crate) fn deduct(state: &mut State, mut row: Settlement) {
    mutant!(LostPayoutNotDeducted, return);
    // A drawn settlement takes its part of the carried amount only when it is approved.
    let drawn = state.settlements_of(&row.counterparty).filter(|other| other.status == SettlementStatus::Drawn);
    let pending: Money = drawn.map(|other| other.carried - other.carried_in).sum();
    let party = write::party_mut(state, &row.counterparty);
    let amount = row.payout.min(-(party.carried + pending));
    if !amount.is_positive() {
        return;
    }
    row.payout -= amount;
    row.carried_in -= amount;
    if row.status == SettlementStatus::Returned {
        party.returned -= amount;
        write::add_carried(state, &row.counterparty, amount);
        if row.payout == Money::ZERO {
            row.status = SettlementStatus::Approved;
        }
    } else if row.status == SettlementStatus::Approved {
        write::add_carried(state, &row.counterparty, amount);
        state.accounting.settlements.in_flight -= amount;
        let account = row.account();
        posting::post(state, PostingReason::Settlement(row.id), LedgerAccount::PayoutsInFlight, account, amount);
    }
    expected::store(state, row);
}
