//! Writing of clearing entries. They are numbered and totalled only here.

use crate::accounting::counterparty::Counterparty;
use crate::accounting::lines::{ClearingLine, Detail, LineKind, Party, Sums};
use crate::base::ids::AnyId;
use crate::base::money::Money;
use crate::state::State;
use crate::state::journal::JournalBody;

/// Returns an entry for the current day with all optional fields empty.
pub(crate) fn plain(
    state: &State,
    counterparty: Counterparty,
    kind: LineKind,
    ours: Option<AnyId>,
    amount: Money,
) -> ClearingLine {
    let day = state.accounting.days.open.day;
    ClearingLine {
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
    state.accounting.lines.parties.get_or_insert_with(counterparty.key(), || Party::new(counterparty.clone()))
}

/// Numbers and journals an entry, adds it to its day's totals, and returns its number.
pub(crate) fn write(state: &mut State, mut line: ClearingLine) -> u64 {
    let today = state.accounting.days.open.day;
    let party = party_mut(state, &line.counterparty);
    party.last_line += 1;
    line.number = party.last_line;
    if party.newest_day.0 != today {
        party.newest_day = (today, line.number);
    }
    if line.counterparty.is_settled() {
        if line.kind.is_of_pool() {
            party.pool += line.kind.signed(line.amount);
        }
        state
            .accounting
            .lines
            .unsettled
            .get_or_insert_with((line.counterparty.key(), today), Sums::default)
            .count(&line);
    }
    let number = line.number;
    state.entry.record(None, JournalBody::Cleared(Box::new(line)));
    number
}
