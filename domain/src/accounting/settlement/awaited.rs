//! Storage of settlements, and of movements expected on the custody statement.

use crate::accounting::counterparty::Counterparty;
use crate::accounting::lines::{LineKind, write};
use crate::accounting::reconciliation::take;
use crate::accounting::settlement::{Awaited, Settlement};
use crate::base::ids::{AnyId, SettlementId};
use crate::base::money::Money;
use crate::state::State;
use crate::state::journal::JournalBody;

/// Writes the `custody` clearing entry for an expected inflow, or an outflow if `amount` is negative.
pub(crate) fn expect(state: &mut State, payer: Counterparty, amount: Money, settlement: Option<SettlementId>) {
    if amount == Money::ZERO {
        return;
    }
    let kind = if amount.is_positive() { LineKind::ExpectedIn } else { LineKind::Payout };
    let line = write::plain(state, Counterparty::Custody, kind, settlement.map(AnyId::of), amount.abs());
    let (day, line) = (line.day, write::write(state, line));
    state.accounting.settlements.awaited.insert(line, Awaited { line, payer, amount, settlement, day, met_in: None });
    // The money may have arrived before it was expected.
    let early = state.open_differences().filter(|row| row.counterparty == Counterparty::Custody && row.fen == amount);
    for run in early.filter_map(|row| row.run).collect::<Vec<_>>() {
        take::match_anew(state, run);
    }
}

/// Stores a settlement in the state and the journal.
pub(super) fn keep(state: &mut State, row: Settlement) {
    let row = Settlement { at: state.now, ..row };
    state.entry.record(None, JournalBody::SettledFor(Box::new(row.clone())));
    state.accounting.settlements.by_party.insert((row.counterparty.key(), row.id), ());
    state.accounting.settlements.rows.insert(row.id, row);
}
