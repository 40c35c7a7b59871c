//! Inter-province clearing entries (accounting 2, 3.6). The responding province writes its entry when the event is
//! final there, and returns the day in its response. The requesting province writes its entry under that day, so both
//! have the same entries for each day regardless of clock skew.

use crate::accounting::counterparty::Counterparty;
use crate::accounting::lines::{ClearingLine, Detail, InFlight, LineKind, PairDay, Tally, write};
use crate::base::ids::{AnyId, ProvinceId};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::state::State;

/// Returns the account that an entry affects, and the increase of the amount owed on it, in fen.
#[must_use]
pub fn effect_of(peer: ProvinceId, asked: bool, kind: LineKind, amount: Money) -> (LedgerAccount, Money) {
    // The responding province owes the amount of a payment, and is owed the amount of a credit.
    let is_credit = matches!(kind, LineKind::Transfer | LineKind::Prize);
    let account = if asked != is_credit { LedgerAccount::DueTo(peer) } else { LedgerAccount::DueFrom(peer) };
    (account, if is_credit { amount } else { kind.signed(amount) })
}

/// Writes the entry for an event that `peer` requested, and stores its day for the response.
pub(crate) fn asked(state: &mut State, peer: ProvinceId, kind: LineKind, id: AnyId, amount: Money) {
    let today = state.accounting.days.open.day;
    state.accounting.lines.named_days.insert(id.bits(), today);
    line(state, peer, true, Some(today), (kind, Some(id), amount));
}

/// Writes the entry for an event to which `peer` responded, under the day in the response.
pub(crate) fn answered(
    state: &mut State,
    peer: ProvinceId,
    kind: LineKind,
    id: AnyId,
    amount: Money,
    day: Option<BusinessDay>,
) {
    #[cfg(feature = "mutants")]
    let day = if state.is_mutant(crate::base::mutant::Mutant::DayNamedByAskingSide) {
        Some(state.accounting.days.open.day)
    } else {
        day
    };
    line(state, peer, false, day, (kind, Some(id), amount));
}

/// Writes an entry with `peer`, under the day `named` or else the current day.
pub(crate) fn line(
    state: &mut State,
    peer: ProvinceId,
    asked: bool,
    named: Option<BusinessDay>,
    (kind, id, amount): (LineKind, Option<AnyId>, Money),
) {
    let plain = write::plain(state, Counterparty::Province(peer), kind, id, amount);
    let detail = Detail::Province { asked, day_unnamed: named.is_none() };
    let line = ClearingLine { day: named.unwrap_or(plain.day), detail, ..plain };
    let (day, tally) = (line.day, Tally::of(&line));
    let number = write::write(state, line);
    let mut one = PairDay { by_sums: named.is_none(), lines: (number, number), ..PairDay::default() };
    *(if asked { &mut one.asked } else { &mut one.asking }) = tally;
    match effect_of(peer, asked, kind, amount) {
        (LedgerAccount::DueTo(_), more) => one.due_to = more,
        (_, more) => one.due_from = more,
    }
    add_to_day(state, peer, day, one);
}

/// Adds to a day's totals. If that day's position is already posted, adds to the first unposted day instead.
pub(crate) fn add_to_day(state: &mut State, peer: ProvinceId, day: BusinessDay, mut sums: PairDay) {
    let first_open = state.accounting.days.posted_upto.get(&peer).map_or(day, |posted| day.max(posted.next()));
    sums.by_sums |= first_open != day;
    state.accounting.lines.pairs.get_or_insert_with((peer, first_open), PairDay::default).add(&sums);
}

/// Marks a posting as in flight until its event is final.
pub(crate) fn take_off(state: &mut State, id: AnyId, account: LedgerAccount, amount: Money) {
    state.accounting.lines.in_flight.insert(id, InFlight { account, amount });
}

/// Clears the in-flight mark of an event that is final or undone. Returns `true` if it was in flight.
pub(crate) fn land(state: &mut State, id: AnyId) -> bool {
    state.accounting.lines.in_flight.remove(&id).is_some()
}
