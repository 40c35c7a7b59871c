//! Inter-province clearing entries (accounting 2, 3.6). The responding province writes its entry when the event is
//! final there, and returns the day in its response. The requesting province writes its entry under that day, so both
//! have the same entries for each day regardless of clock skew.

use mpss_mutants::{Mutant, is_planted};

use crate::accounting::clearing::{ClearingEntry, ClearingKind, Detail, InFlightPosting, PairDay, Tally, write};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::days::DayStatus;
use crate::base::ids::{AnyId, IssuedId, ProvinceId};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::orders::Order;
use crate::state::State;

/// Returns the account that an entry affects, and the increase of the amount owed on it, in fen.
#[must_use]
pub fn effect_of(peer: ProvinceId, requested: bool, kind: ClearingKind, amount: Money) -> (LedgerAccount, Money) {
    // The responding province owes the amount of a payment, and is owed the amount of a credit.
    let is_credit = matches!(kind, ClearingKind::Transfer | ClearingKind::Prize);
    let account = if requested != is_credit { LedgerAccount::DueTo(peer) } else { LedgerAccount::DueFrom(peer) };
    (account, if is_credit { amount } else { kind.signed(amount) })
}

/// Writes the entry for an event that `peer` requested, and stores its day for the response.
pub(crate) fn record_inbound(state: &mut State, peer: ProvinceId, kind: ClearingKind, id: AnyId, amount: Money) {
    // A free order has no entry in either province.
    if amount == Money::ZERO {
        return;
    }
    let today = state.accounting.days.open.day;
    state.accounting.clearing.response_days.insert(id.bits(), today);
    write_entry(state, peer, true, Some(today), (kind, Some(id), amount));
}

/// Writes the entry for an event to which `peer` responded, under the day in the response, if that is plausible.
pub(crate) fn record_outbound(
    state: &mut State,
    peer: ProvinceId,
    kind: ClearingKind,
    id: AnyId,
    amount: Money,
    day: Option<BusinessDay>,
) {
    if amount == Money::ZERO {
        return;
    }
    let day = if is_planted(Mutant::DayChosenByRequester) { Some(state.open_day()) } else { plausible(state, day) };
    write_entry(state, peer, false, day, (kind, Some(id), amount));
}

/// Drops a day after tomorrow, with which a debtor could postpone its debt for years, or over a year ago, with which it
/// could fill our position report.
fn plausible(state: &State, named: Option<BusinessDay>) -> Option<BusinessDay> {
    let today = state.open_day().max(state.now.business_day());
    named.filter(|day| *day <= today.next() && today.0.saturating_sub(day.0) <= 366)
}

/// Writes the entry for an order's payment of `amount` fen, under the day in the home province's response.
pub(crate) fn record_purchase(state: &mut State, order: &Order, amount: Money) {
    let named = plausible(state, state.entry.notes.days.purchase);
    let day = named.unwrap_or(state.open_day());
    if amount.is_positive() && day != order.payment.issued_at().business_day() {
        state.accounting.clearing.response_days.insert(order.payment.bits(), day);
    }
    record_outbound(state, order.home, ClearingKind::Purchase, AnyId::of(order.payment), amount, named);
}

/// Writes the entry for an order's refund or reversal, never under an earlier day than its payment. The home province
/// could otherwise be paid for the return, and stay away from the netting of the payment.
pub(crate) fn record_return(state: &mut State, order: &Order, kind: ClearingKind, id: AnyId, amount: Money) {
    let stored = state.accounting.clearing.response_days.get(&order.payment.bits()).copied();
    let paid_on = stored.unwrap_or_else(|| order.payment.issued_at().business_day());
    let named = plausible(state, state.entry.notes.days.event);
    let day = if named.unwrap_or(state.open_day()) < paid_on { Some(paid_on) } else { named };
    record_outbound(state, order.home, kind, id, amount, day);
}

/// Writes an entry with `peer`, under the day `named` or else the current day.
pub(crate) fn write_entry(
    state: &mut State,
    peer: ProvinceId,
    requested: bool,
    named: Option<BusinessDay>,
    (kind, id, amount): (ClearingKind, Option<AnyId>, Money),
) {
    let plain = write::plain(state, Counterparty::Province(peer), kind, id, amount);
    let detail = Detail::Province { is_responder: requested, day_missing: named.is_none() };
    let entry = ClearingEntry { day: named.unwrap_or(plain.day), detail, ..plain };
    let (day, tally) = (entry.day, Tally::of(&entry));
    let number = write::write(state, entry);
    let mut one = PairDay { by_sums: named.is_none(), entries: (number, number), ..PairDay::default() };
    *(if requested { &mut one.inbound } else { &mut one.outbound }) = tally;
    match effect_of(peer, requested, kind, amount) {
        (LedgerAccount::DueTo(_), more) => one.due_to = more,
        (_, more) => one.due_from = more,
    }
    add_to_day(state, peer, day, one);
}

/// Adds to a day's totals. If that day's position is already posted, adds to the first unposted day instead.
pub(crate) fn add_to_day(state: &mut State, peer: ProvinceId, day: BusinessDay, mut sums: PairDay) {
    let first_open = state.accounting.days.posted_upto.get(&peer).map_or(day, |posted| day.max(posted.next()));
    sums.by_sums |= first_open != day;
    if first_open < state.open_day() && state.day(first_open).is_none_or(|row| row.status >= DayStatus::Checked) {
        sums.late_debts = (sums.due_to - sums.due_from).max(Money::ZERO);
        sums.late_claims = (sums.due_from - sums.due_to).max(Money::ZERO);
    }
    state.accounting.clearing.pairs.get_or_insert_with((peer, first_open), PairDay::default).add(&sums);
}

/// Marks the posting of a payment or transfer between provinces as in flight: booked in the ledger, but not final.
pub(crate) fn mark_in_flight(state: &mut State, id: AnyId, account: LedgerAccount, amount: Money) {
    state.accounting.clearing.in_flight.insert(id, InFlightPosting { account, amount });
}

/// Clears the in-flight mark of an event that is final or undone. Returns `true` if it was in flight.
pub(crate) fn clear_in_flight(state: &mut State, id: AnyId) -> bool {
    state.accounting.clearing.in_flight.remove(&id).is_some()
}
