//! The outcome of a payout, derived from the statements and from what staff have recorded. Each change posts only the
//! difference between the old and the new outcome, so the order of the evidence does not matter.

use crate::accounting::clearing::memos::{Memo, MemoKind};
use crate::accounting::clearing::write;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::{Payout, Settlement, SettlementStatus, expected};
use crate::base::ids::AnyId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::rails::call::CallResult;
use crate::rails::engine;
use crate::restore::debt;
use crate::sps::events::{SpEvent, notify};
use crate::state::State;

fn status_of(payout: &Payout) -> SettlementStatus {
    match (payout.is_returned, payout.is_paid) {
        (true, _) => SettlementStatus::Returned,
        (false, true) => SettlementStatus::Paid,
        (false, false) => SettlementStatus::Instructed,
    }
}

/// Changes the evidence about a payout whose settlement exists, and updates the settlement. Returns the credits that
/// the caller must post. They add up to the change in what the statements show.
pub(crate) fn update(
    state: &mut State,
    reference: u64,
    change: impl FnOnce(&mut Payout),
) -> [(LedgerAccount, Money); 3] {
    use SettlementStatus::{Approved, Instructed, Paid, Returned};
    let (before, today) = (*state.payout(reference).expect("the caller has found it"), state.open_day());
    let row = state.settlement(before.settlement).expect("the caller has found it").clone();
    let (mut payout, amount) = (before, before.amount);
    if payout.is_returned && payout.returned_on.is_none() {
        // A cancellation counts as a recorded return.
        payout.evidence.recorded_return.get_or_insert(today);
    }
    change(&mut payout);
    // A superseded payout no longer determines its settlement. If the bank pays it, the payee owes the money.
    let is_payable = matches!(row.status, Approved | Returned) && row.payout == amount;
    let is_superseded = before.evidence.is_duplicate || before.is_returned && !is_payable;
    payout.is_paid = payout.paid_on.is_some() || payout.evidence.is_recorded_paid;
    if is_superseded && !payout.is_paid && payout.returned_on.is_none() {
        payout.evidence.recorded_return.get_or_insert(today);
    }
    payout.is_returned = payout.returned_on.is_some() || payout.evidence.recorded_return.is_some();
    payout.is_cancelled &= payout.is_returned;
    payout.evidence.is_duplicate = is_superseded && !payout.is_returned;
    store(state, &before, payout);

    let old = status_of(&before);
    let new = status_of(&payout);
    let account = row.account();
    let amount_if = |holds: bool| if holds { amount } else { Money::ZERO };
    let (mut owed, mut in_flight) = (Money::ZERO, Money::ZERO);
    if is_superseded {
        owed = amount_if(old == Paid) - amount_if(new == Paid);
        write::add_carried(state, &row.counterparty, owed);
        let memo = Memo::new(row.counterparty, MemoKind::DuplicatePayout, AnyId::of(row.id), owed);
        write::memo(state, Memo { reference: format!("{reference:016}"), ..memo });
    } else if old != new || new == Paid {
        owed = amount_if(new == Returned) - amount_if(row.status == Returned);
        in_flight = amount_if(new == Instructed) - amount_if(matches!(row.status, Approved | Instructed));
        write::party_mut(state, &row.counterparty).returned += owed;
        state.accounting.settlements.in_flight += in_flight;
        update_settlement(state, row, &payout);
    }
    let cleared = before.in_transit() - payout.in_transit();
    [(account, owed), (LedgerAccount::PayoutsInFlight, in_flight), (LedgerAccount::CashInTransit, cleared)]
}

/// Stores a payout, and ends its call with its first outcome.
fn store(state: &mut State, before: &Payout, payout: Payout) {
    let (rows, reference) = (&mut state.accounting.cash, payout.reference);
    if let Some(day) = before.paid_on {
        rows.debited.remove(&(payout.amount, day, reference));
    }
    if let Some(day) = payout.paid_on {
        rows.debited.insert((payout.amount, day, reference), ());
    }
    if payout.paid_on.is_none() || payout.evidence.recorded_return.is_some() {
        rows.open_payouts.insert(reference, ());
    } else {
        rows.open_payouts.remove(&reference);
    }
    state.entry.digest.feed(&payout);
    state.accounting.settlements.payouts.insert(reference, payout);
    if state.call(payout.call).is_some_and(|call| !call.phase.is_final()) {
        let result = if payout.is_paid {
            CallResult::Approved { reference: format!("{reference:016}") }
        } else {
            CallResult::Declined(Refusal::DeclinedByProvider)
        };
        engine::record_result(state, payout.call, &result);
    }
}

fn update_settlement(state: &mut State, row: Settlement, payout: &Payout) {
    let (status, key) = (status_of(payout), row.counterparty.key());
    let failed = &mut state.accounting.settlements.failed_accounts;
    if payout.is_returned {
        let version = failed.get_or_insert_with(key, || payout.account);
        *version = payout.account.max(*version);
    } else if row.status == SettlementStatus::Returned && failed.get(&key) == Some(&payout.account) {
        failed.remove(&key);
    }
    let paid_on = (status == SettlementStatus::Paid).then_some(payout.paid_on.unwrap_or(state.open_day()));
    let row = Settlement { status, paid_on, payout_reference: Some(payout.reference), ..row };
    expected::store(state, row.clone());
    if payout.is_returned {
        if let Counterparty::Sp(sp) = row.counterparty {
            notify::publish_sp_event(state, sp, SpEvent::PayoutReturned { settlement: row.id, amount: row.payout });
        }
        debt::deduct_from_returned(state, row, payout.day);
    }
}
