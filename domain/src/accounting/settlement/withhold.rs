//! Withholding (暂扣) from a merchant's payouts. A settlement covers past days, so without it a merchant could refund
//! yesterday's sales this morning and still be paid for them.

use crate::accounting::clearing::write;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::{Settlement, SettlementStatus, expected};
use crate::accounting::{exposure, posting};
use crate::base::ids::SpId;
use crate::ledger::LedgerAccount;
use crate::restore::debt;
use crate::state::State;
use crate::state::journal::PostingReason;

/// Reduces a merchant's unsent payouts by [`exposure::amount_to_withhold`]. The next settlement carries the amount in.
/// Idempotent.
pub(crate) fn withhold(state: &mut State, sp: SpId) {
    let merchant = Counterparty::Sp(sp);
    let mut shortfall = exposure::amount_to_withhold(state, sp);
    while shortfall.is_positive()
        && let Some(row) = newest_unsent(state, sp)
    {
        let amount = shortfall.min(row.payout);
        shortfall -= amount;
        write::add_carried(state, &merchant, amount);
        state.accounting.settlements.in_flight -= amount;
        posting::post(state, PostingReason::Settlement(row.id), LedgerAccount::PayoutsInFlight, row.account(), amount);
        expected::store(state, Settlement { payout: row.payout - amount, carried: row.carried + amount, ..row });
    }
    // A merchant without new sales could otherwise get a returned or cancelled payout only by paying its debt first.
    if shortfall.is_positive() {
        let rows = state.settlements_of(&merchant).filter(|row| {
            matches!(row.status, SettlementStatus::Approved | SettlementStatus::Returned) && row.payout.is_positive()
        });
        for row in rows.cloned().collect::<Vec<_>>() {
            debt::deduct(state, row);
        }
    }
}

fn newest_unsent(state: &State, sp: SpId) -> Option<Settlement> {
    exposure::unsent_payouts(state, sp).last().cloned()
}
