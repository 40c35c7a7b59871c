//! Storage of settlements, and of movements expected on the custody statement.

use crate::accounting::cash::schedule;
use crate::accounting::clearing::{ClearingKind, write};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::days::month_end;
use crate::accounting::settlement::{ExpectedMovement, Settlement, SettlementStatus};
use crate::base::ids::{AnyId, SettlementId};
use crate::base::money::Money;
use crate::state::State;
use crate::state::journal::JournalBody;

/// Writes the `custody` clearing entry for an expected inflow, or an outflow if `amount` is negative.
pub(crate) fn expect(state: &mut State, payer: Counterparty, amount: Money, settlement: Option<SettlementId>) {
    if amount == Money::ZERO {
        return;
    }
    let kind = if amount.is_positive() { ClearingKind::ExpectedIn } else { ClearingKind::Payout };
    let entry = write::plain(state, Counterparty::Custody, kind, settlement.map(AnyId::of), amount.abs());
    let (day, entry) = (entry.day, write::write(state, entry));
    state
        .accounting
        .settlements
        .expected
        .insert(entry, ExpectedMovement { entry, payer, amount, settlement, day, received: Vec::new() });
    state.accounting.cash.open_movements.insert(entry, ());
    if let Some(id) = settlement {
        state.accounting.cash.movements.insert(id, entry);
    }
    // The money may have arrived before it was expected.
    schedule::request_pass(state);
}

/// Stores a settlement in the state and the journal.
pub(crate) fn store(state: &mut State, row: Settlement) {
    let row = Settlement { at: state.now, ..row };
    month_end::count_settlement(state, &row);
    state.entry.record(None, JournalBody::SettledFor(Box::new(row.clone())));
    if let Some(reference) = row.payout_reference.filter(|_| row.status == SettlementStatus::Instructed) {
        state.accounting.cash.open_payouts.insert(reference, ());
        state.accounting.cash.by_settlement.insert((row.id, reference), ());
    }
    let may_pay = !matches!(
        row.counterparty,
        Counterparty::Sp(_) | Counterparty::Sender(_) | Counterparty::Owner(_) | Counterparty::Corporate(_)
    );
    if may_pay && row.status == SettlementStatus::Approved && row.payout.is_positive() {
        state.accounting.cash.deductible.insert(row.id, ());
    } else {
        state.accounting.cash.deductible.remove(&row.id);
    }
    // An unapplied entry may be net of this payout, or the debit of an earlier instruction.
    if row.status == SettlementStatus::Approved && row.payout.is_positive() && (may_pay || !row.calls.is_empty()) {
        schedule::request_pass(state);
    }
    if row.is_final() {
        state.accounting.settlements.open.remove(&row.id);
    } else {
        state.accounting.settlements.open.insert(row.id, ());
    }
    state.accounting.settlements.by_party.insert((row.counterparty.key(), row.id), ());
    state.accounting.settlements.rows.insert(row.id, row);
}
