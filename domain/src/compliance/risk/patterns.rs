//! The conditions of the four patterns that look at single transactions. Each takes the events of one window, oldest
//! first.

use std::cmp::Reverse;

use crate::base::money::Money;
use crate::compliance::risk::hit::{RiskFinding, RiskSubject, TransactionKind};
use crate::compliance::risk::observe::Event;
use crate::compliance::risk::policy::RiskPolicy;

/// The figures of a pattern that is complete, and the events that it consists of.
pub(super) type Match = (RiskFinding, Vec<Event>);
/// The condition of a pattern.
pub(super) type Condition = fn(&RiskPolicy, &[Event]) -> Option<Match>;

/// Returns `true` if `part` is at least `percent` percent of `whole`.
pub(super) fn reaches_percent(part: Money, whole: Money, percent: u8) -> bool {
    100 * i128::from(part.as_fen()) >= i128::from(percent) * i128::from(whole.as_fen())
}

fn total(events: &[Event]) -> Money {
    events.iter().map(|event| event.transaction.amount).sum()
}

fn minutes(events: &[Event]) -> u32 {
    let ends = events.first().zip(events.last());
    ends.map_or(0, |(first, last)| last.transaction.at.ms_since(first.transaction.at).div_ceil(60_000) as u32)
}

fn payers(transfers: &[Event]) -> u32 {
    let mut payers: Vec<RiskSubject> = transfers.iter().filter_map(|event| event.other).collect();
    payers.sort_unstable();
    payers.dedup();
    payers.len() as u32
}

/// Takes a subject's debits to one payee that are close to a limit.
pub(super) fn structuring(policy: &RiskPolicy, debits: &[Event]) -> Option<Match> {
    (debits.len() >= usize::from(policy.structuring.debits)).then(|| {
        let finding =
            RiskFinding::Structuring { debits: debits.len() as u32, total: total(debits), minutes: minutes(debits) };
        (finding, debits.to_vec())
    })
}

/// Takes a subject's incoming transfers and the debits of the wallet.
pub(super) fn pass_through(policy: &RiskPolicy, events: &[Event]) -> Option<Match> {
    let policy = &policy.pass_through;
    let is_incoming = |event: &Event| event.transaction.kind == TransactionKind::TransferIn;
    let last_in = events[events.iter().rposition(is_incoming)?].transaction.at;
    if events.last()?.transaction.at.ms_since(last_in) > policy.out_ms {
        return None;
    }
    let is_in_window = |event: &Event| is_incoming(event) && last_in.ms_since(event.transaction.at) <= policy.window_ms;
    let events = &events[events.iter().position(is_in_window)?..];
    let (incoming, outgoing): (Vec<Event>, Vec<Event>) = events.iter().copied().partition(is_incoming);
    let payers = payers(&incoming);
    let received = total(&incoming);
    let spent = total(&outgoing);
    let is_complete = received >= policy.amount
        && payers >= u32::from(policy.payers)
        && reaches_percent(spent, received, policy.out_percent);
    is_complete
        .then(|| (RiskFinding::PassThrough { payers, received, spent, minutes: minutes(events) }, events.to_vec()))
}

/// Takes a subject's incoming transfers.
pub(super) fn many_to_one(policy: &RiskPolicy, transfers: &[Event]) -> Option<Match> {
    let payers = payers(transfers);
    (payers >= u32::from(policy.many_to_one.payers)).then(|| {
        (RiskFinding::ManyToOne { payers, received: total(transfers), minutes: minutes(transfers) }, transfers.to_vec())
    })
}

/// Takes the latest purchases of one amount at one SP.
pub(super) fn fake_trade(policy: &RiskPolicy, purchases: &[Event]) -> Option<Match> {
    let policy = &policy.fake_trade;
    let mut all: Vec<RiskSubject> = purchases.iter().map(|event| event.subject).collect();
    all.sort_unstable();
    let mut buyers: Vec<(Reverse<usize>, RiskSubject)> =
        all.chunk_by(|one, other| one == other).map(|run| (Reverse(run.len()), run[0])).collect();
    buyers.sort_unstable();
    buyers.truncate(usize::from(policy.buyers));
    if buyers.iter().map(|(count, _)| count.0).sum::<usize>() < usize::from(policy.orders) {
        return None;
    }
    let is_theirs = |event: &Event| buyers.iter().any(|(_, buyer)| *buyer == event.subject);
    let theirs: Vec<Event> = purchases.iter().copied().filter(is_theirs).collect();
    let (orders, amount) = (theirs.len() as u32, theirs.last()?.transaction.amount);
    Some((RiskFinding::FakeTrade { orders, amount, buyers: buyers.len() as u32, minutes: minutes(&theirs) }, theirs))
}
