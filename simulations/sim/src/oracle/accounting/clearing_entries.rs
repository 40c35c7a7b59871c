//! Clearing entries match the counterparty's (accounting 2, 3.1). Two provinces have the same entries, under the
//! responder's business day. An SP's sale is entered at delivery and not before. A rail's entries match that provider's
//! books.

use std::collections::BTreeMap;

use mpss_cluster::AppliedEntry;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::{ClearingEntry, ClearingKind, Detail};
use mpss_domain::orders::OrderEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{AnyId, BusinessDay, LogTime, Money, OrderId, ProvinceId, State};

use super::doubts::in_doubt;
use super::fees::Fees;
use super::{Pairing, accounted, entries_of, in_entry, signed, states};
use crate::oracle::{FinalState, Observation, Property};

/// Maximum difference between the log times of two provinces, in ms.
const SKEW_MAX_MS: u64 = 12_000;

/// An event between provinces: responder, requester, kind and id.
type Event = (ProvinceId, ProvinceId, ClearingKind, AnyId);

#[derive(Default)]
pub(super) struct ClearingEntries {
    /// For each province, the time from which all its events with other provinces have clearing entries.
    since: BTreeMap<ProvinceId, LogTime>,
    last: BTreeMap<(ProvinceId, Counterparty), u64>,
    /// Amount and day of each event, as recorded by the requester and by the responder.
    events: BTreeMap<Event, [Option<(Money, BusinessDay)>; 2]>,
    /// Amount that each rail's provider has debited according to the clearing entries, in fen.
    rails: BTreeMap<(ProvinceId, Counterparty), i128>,
    fees: Fees,
}

/// Matches the events of delivered orders with their SPs' clearing entries.
fn sales(entry: &AppliedEntry<'_>) -> impl Iterator<Item = String> + use<> {
    let mut sales = Pairing::<(Counterparty, ClearingKind, OrderId, Money)>::new();
    for record in entry.journal {
        let JournalBody::OrderMoved { order, event } = record.body else { continue };
        // A free order has no clearing entry.
        let Some(order) = entry.state.order(order).filter(|order| order.amount.is_positive()) else { continue };
        let (kind, amount) = match event {
            OrderEvent::Delivered => (ClearingKind::Sale, order.amount),
            OrderEvent::Refunded(_, amount) => (ClearingKind::Refund, amount),
            OrderEvent::Reversed if order.timeline.iter().any(|step| step.event == OrderEvent::Delivered) => {
                (ClearingKind::Reversal, order.amount)
            }
            _ => continue,
        };
        sales.expected((Counterparty::Sp(order.sp), kind, order.id, amount));
    }
    for line in entries_of(entry).filter(|line| !matches!(line.kind, ClearingKind::ShareIn | ClearingKind::ShareOut)) {
        if let Detail::Order { order, .. } = line.detail {
            sales.found((line.counterparty.clone(), line.kind, order, line.amount));
        }
    }
    sales.unpaired("line")
}

/// Returns the time from which a province that starts accounting now has both sides of every event; immediately if it
/// has no trade yet.
fn beginning(state: &State) -> LogTime {
    let has_cleared = state.trial_balance().lines.iter().any(|line| line.name.starts_with("due_"));
    let has_traded = has_cleared || state.orders().next().is_some() || state.payments().next().is_some();
    if has_traded { state.now().plus_ms(SKEW_MAX_MS) } else { LogTime(0) }
}

impl ClearingEntries {
    fn is_on_both_sides(&self, (requested, requests, _, id): &Event) -> bool {
        [requested, requests]
            .iter()
            .all(|province| self.since.get(province).is_some_and(|since| *since <= id.issued_at()))
    }

    fn follow(&mut self, province: ProvinceId, today: BusinessDay, line: &ClearingEntry) -> Option<String> {
        let last = self.last.entry((province, line.counterparty.clone())).or_default();
        *last += 1;
        let is_ours = !matches!(line.detail, Detail::Province { is_responder: false, .. });
        if line.number != *last || is_ours && line.day != today {
            return Some(format!("expected clearing entry number {last} of {today}: {line:?}"));
        }
        match (&line.counterparty, line.detail, line.ours) {
            (&Counterparty::Province(peer), Detail::Province { is_responder, .. }, Some(id)) => {
                let event =
                    if is_responder { (province, peer, line.kind, id) } else { (peer, province, line.kind, id) };
                let is_compared = self.is_on_both_sides(&event);
                let sides = self.events.entry(event).or_default();
                if sides[usize::from(is_responder)].replace((line.amount, line.day)).is_some() {
                    return Some(format!("duplicate clearing entry of an event: {line:?}"));
                }
                // The responder commits its entry before it responds.
                (!is_responder && is_compared && sides[0] != sides[1])
                    .then(|| format!("{} {id} is {:?} here, and {:?} at {peer}", line.kind.name(), sides[0], sides[1]))
            }
            // `BankReplays` compares each pushed top-up with the one that the bank has sent.
            (party, Detail::Call { .. }, _) if line.kind != ClearingKind::Push => {
                *self.rails.entry((province, party.clone())).or_default() += signed(line);
                None
            }
            _ => None,
        }
    }
}

impl Property for ClearingEntries {
    fn name(&self) -> &'static str {
        "clearing entries match the counterparty"
    }

    fn clause(&self) -> &'static str {
        "accounting 2, 3.1 and 5.1: clearing entries with provinces, SPs and rails, and their fees"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Some((province, entry)) = accounted(seen) else { return Vec::new() };
        let mut violations = Vec::new();
        // Commands that precede the version change in the same log entry have no clearing entries.
        if self.since.contains_key(&province) {
            violations.extend(sales(entry));
        }
        self.since.entry(province).or_insert_with(|| beginning(entry.state));
        let today = entry.state.now().business_day();
        violations.extend(entries_of(entry).filter_map(|line| self.follow(province, today, line)));
        violations.extend(self.fees.follow(entry));
        in_entry(province, entry, violations)
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let odd = self.events.iter().filter(|(event, sides)| sides[0] != sides[1] && self.is_on_both_sides(event));
        let mut violations: Vec<String> = odd
            .map(|((requested, requests, kind, id), [here, there])| {
                format!("{} {id} is {here:?} at {requests}, and {there:?} at {requested}", kind.name())
            })
            .collect();
        for (province, state) in states(rest.country) {
            // A repair would hide a disagreement, and a correct implementation needs none.
            let repaired = state.days().flat_map(|day| &day.disagreements);
            violations.extend(repaired.map(|(peer, what)| format!("{province} has disagreed with {peer}: {what}")));
            for party in [
                Counterparty::Bank,
                Counterparty::Ismp,
                Counterparty::Ocs,
                Counterparty::Recharge,
                Counterparty::UppAccounts,
            ] {
                let theirs = i128::from(rest.country.rails().collected_by(&party, province).as_fen());
                let ours = self.rails.get(&(province, party.clone())).copied().unwrap_or_default();
                let doubt = in_doubt(&state, |call| Counterparty::of_rail(call.rail) == party);
                if (theirs - ours).abs() > i128::from(doubt.as_fen()) {
                    violations.push(format!("{province}: {party} has debited {theirs} fen according to its books, {ours} according to our clearing entries"));
                }
            }
        }
        violations
    }
}
