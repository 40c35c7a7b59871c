//! Writing of clearing entries. They are numbered and totalled only here.

use crate::accounting::clearing::{ClearingEntry, ClearingKind, Detail, Party, Sums};
use crate::accounting::counterparty::Counterparty;
use crate::base::ids::AnyId;
use crate::base::money::Money;
use crate::state::State;
use crate::state::journal::JournalBody;

/// Returns an entry for the current day with all optional fields empty.
pub(crate) fn plain(
    state: &State,
    counterparty: Counterparty,
    kind: ClearingKind,
    ours: Option<AnyId>,
    amount: Money,
) -> ClearingEntry {
    let day = state.accounting.days.open.day;
    ClearingEntry {
        counterparty,
        number: 0,
        kind,
        ours,
        theirs: String::new(),
        amount,
        fee: Money::ZERO,
        day,
        detail: Detail::Plain,
    }
}

/// Returns the mutable balances of a counterparty, creating them if necessary.
pub(crate) fn party_mut<'a>(state: &'a mut State, counterparty: &Counterparty) -> &'a mut Party {
    state.accounting.clearing.parties.get_or_insert_with(counterparty.key(), || Party::new(counterparty.clone()))
}

/// Numbers and journals an entry, adds it to its day's totals, and returns its number.
pub(crate) fn write(state: &mut State, mut entry: ClearingEntry) -> u64 {
    let today = state.accounting.days.open.day;
    let party = party_mut(state, &entry.counterparty);
    party.last_entry += 1;
    entry.number = party.last_entry;
    if party.newest_day.0 != today {
        party.newest_day = (today, entry.number);
    }
    if entry.counterparty.is_settled() {
        if entry.kind.is_of_pool() {
            party.pool += entry.kind.signed(entry.amount);
        }
        state
            .accounting
            .clearing
            .unsettled
            .get_or_insert_with((entry.counterparty.key(), today), Sums::default)
            .count(&entry);
    }
    let number = entry.number;
    state.entry.record(None, JournalBody::Cleared(Box::new(entry)));
    number
}
