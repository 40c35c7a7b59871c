//! Rail engine callbacks for the outcomes of payouts.

use crate::accounting::clearing::write;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::posting;
use crate::accounting::settlement::{Payout, Settlement, SettlementStatus, expected};
use crate::base::ids::SettlementId;
use crate::ledger::LedgerAccount;
use crate::rails::call::Call;
use crate::restore::debt;
use crate::sps::events::{SpEvent, notify};
use crate::state::State;
use crate::state::journal::PostingReason;

/// Handles a payout that the bank has paid.
pub(crate) fn approved(state: &mut State, id: SettlementId, call: &Call) {
    posting::post(
        state,
        PostingReason::Settlement(id),
        LedgerAccount::PayoutsInFlight,
        LedgerAccount::SettlementAccount,
        call.amount,
    );
    state.accounting.settlements.in_flight -= call.amount;
    let (row, payout) = newest_payout(state, id);
    payout.is_paid = true;
    expected::store(state, Settlement { status: SettlementStatus::Paid, paid_on: Some(state.open_day()), ..row });
}

/// Handles a payout that the bank has declined.
pub(crate) fn failed(state: &mut State, id: SettlementId, call: &Call) {
    state.accounting.settlements.in_flight -= call.amount;
    return_payout(state, id, LedgerAccount::PayoutsInFlight);
}

/// Moves a returned payout from `from` back to the counterparty, where it stays until the payout account is changed.
pub(super) fn return_payout(state: &mut State, id: SettlementId, from: LedgerAccount) {
    let (row, payout) = newest_payout(state, id);
    payout.is_returned = true;
    let (account, instructed_on) = (payout.account, payout.day);
    posting::post(
        state,
        PostingReason::Settlement(id),
        from,
        row.counterparty.account().expect("a settled counterparty has an account"),
        row.payout,
    );
    write::party_mut(state, &row.counterparty).returned += row.payout;
    let failed = state.accounting.settlements.failed_accounts.get_or_insert_with(row.counterparty.key(), || account);
    *failed = account.max(*failed);
    if let Counterparty::Sp(sp) = row.counterparty {
        notify::publish_sp_event(state, sp, SpEvent::PayoutReturned { settlement: id, amount: row.payout });
    }
    let row = Settlement { status: SettlementStatus::Returned, paid_on: None, ..row };
    expected::store(state, row.clone());
    debt::deduct_from_returned(state, row, instructed_on);
}

fn newest_payout(state: &mut State, id: SettlementId) -> (Settlement, &mut Payout) {
    let row = state.settlement(id).expect("a settlement is retained with its payouts").clone();
    let payout = row.payout_reference.and_then(|reference| state.accounting.settlements.payouts.get_mut(&reference));
    (row, payout.expect("an instructed settlement has a payout"))
}
