//! Matching of the custody account's statement (accounting 5.7): payouts by reference, other money by payer and amount.
//! A late item never becomes `ours_only`: a payout waits until the bank pays or returns it.

use std::collections::BTreeSet;

use crate::accounting::balancing::Side;
use crate::accounting::clearing::ClearingKind;
use crate::accounting::reconciliation::their_line::{CustodyMatch, Finding, Findings, FoundDifference};
use crate::accounting::reconciliation::{Class, Run};
use crate::base::ids::RunId;
use crate::base::money::Money;
use crate::restore::hold;
use crate::state::State;

/// Matches the entries of a statement, each with its kind.
pub(super) fn match_entries(state: &State, run: &Run, mut entries: Vec<(ClearingKind, Side)>, findings: &mut Findings) {
    // Sort payouts before their returns, then by the bank's reference, then by position in the file.
    entries.sort_by(|(_, one), (_, other)| {
        (&one.status, &one.their_id, one.line).cmp(&(&other.status, &other.their_id, other.line))
    });
    let mut matched = BTreeSet::new();
    let mut keys = BTreeSet::new();
    let is_free = |by: Option<RunId>| by.is_none_or(|by| by == run.id);
    let debited: BTreeSet<_> =
        entries.iter().filter(|(_, entry)| entry.is_done()).map(|(_, entry)| entry.our_id.clone()).collect();
    for (kind, entry) in entries {
        // A returned payout is an inflow, and a reversed credit is an outflow.
        let moved = match entry.status.as_str() {
            "done" => kind.signed(entry.amount),
            "failed" => -kind.signed(entry.amount),
            _ => {
                findings.count(Class::Waiting, entry.amount);
                continue;
            }
        };
        let payout = entry
            .our_id
            .parse()
            .ok()
            .and_then(|reference| state.payout(reference))
            .filter(|_| kind == ClearingKind::Payout);
        let (class, fen, ours) = if let Some(payout) = payout {
            let (event, by) = if entry.is_done() {
                (CustodyMatch::Paid(payout.reference), payout.paid_in)
            } else {
                (CustodyMatch::Returned(payout.reference), payout.returned_in)
            };
            // The payout was manually recorded as returned but was debited anyway, so our ledger lacks the debit.
            let is_unbooked = entry.is_done() && payout.is_returned && !payout.is_paid;
            let is_debited = payout.is_paid || debited.contains(&entry.our_id);
            let ours = payout_side(payout.reference, payout.amount);
            if is_unbooked {
                (Class::StatusDiffers, moved, Some(ours))
            } else if !is_free(by) || !matched.insert(event) {
                (Class::RepeatedLine, moved, None)
            } else if entry.amount == payout.amount || !is_debited {
                (Class::Matched, Money::ZERO, None)
            } else {
                (Class::AmountDiffers, moved + if entry.is_done() { payout.amount } else { -payout.amount }, Some(ours))
            }
        } else if hold::parse_lost_reference(state, &entry.our_id).is_some() {
            // If it matched an expected movement of the same amount, its payee would be paid again.
            (Class::UnknownOrder, moved, None)
        } else {
            let awaited = state.expected_movements().filter(|row| {
                row.amount == moved && is_free(row.matched_in) && !matched.contains(&CustodyMatch::Moved(row.entry))
            });
            // Prefer a match by settlement id, then by payer name, then an item with no payer name configured.
            let named = awaited.filter_map(|row| {
                if row.settlement.is_some_and(|id| entry.our_id.parse() == Ok(id)) {
                    return Some((0, row.entry));
                }
                let terms = state.terms_on(&row.payer, run.day);
                [&entry.note, &entry.their_id, &entry.our_id]
                    .iter()
                    .any(|text| text.contains(&terms.payer))
                    .then_some((1 + u8::from(terms.payer.is_empty()), row.entry))
            });
            match named.min() {
                Some((_, line)) => {
                    matched.insert(CustodyMatch::Moved(line));
                    (Class::Matched, Money::ZERO, None)
                }
                None if kind == ClearingKind::Payout && !entry.our_id.is_empty() => (Class::UnknownOrder, moved, None),
                None => (Class::TheirsOnly, moved, None),
            }
        };
        let mut key = (entry.kind.clone(), entry.status.clone(), entry.our_id.clone(), entry.their_id.clone(), 0_u32);
        while !keys.insert(key.clone()) {
            key.4 += 1;
        }
        findings.add(&key, FoundDifference { key: 0, class, ours, theirs: Some(entry), fen, about: None });
    }
    classify_ours(state, run, &matched, findings);
    findings.all.extend(matched.into_iter().map(Finding::Custody));
}

/// Counts waiting items, and reports a difference for each item that only an earlier version of this statement had.
fn classify_ours(state: &State, run: &Run, matched: &BTreeSet<CustodyMatch>, findings: &mut Findings) {
    let mut classify =
        |event: CustodyMatch, by: Option<RunId>, waits: bool, side: &dyn Fn() -> Side, moved: Money| match by {
            _ if matched.contains(&event) => {}
            Some(by) if by == run.id => findings.add(
                &event,
                FoundDifference { fen: -moved, ..FoundDifference::ours(ClearingKind::Payout, side(), None) },
            ),
            None if waits => findings.count(Class::Waiting, moved.abs()),
            _ => {}
        };
    for payout in state.payouts() {
        let side = || payout_side(payout.reference, payout.amount);
        let waits = !payout.is_paid && !payout.is_returned && payout.day <= run.day;
        classify(CustodyMatch::Paid(payout.reference), payout.paid_in, waits, &side, -payout.amount);
        classify(
            CustodyMatch::Returned(payout.reference),
            payout.returned_in.filter(|_| payout.is_paid),
            false,
            &side,
            payout.amount,
        );
    }
    for row in state.expected_movements() {
        let kind = if row.amount.is_negative() { ClearingKind::Payout } else { ClearingKind::ExpectedIn };
        let side = || Side {
            line: row.entry,
            kind: kind.name().to_owned(),
            note: row.payer.to_string(),
            ..payout_side(0, row.amount.abs())
        };
        classify(CustodyMatch::Moved(row.entry), row.matched_in, row.day <= run.day, &side, row.amount);
    }
}

fn payout_side(reference: u64, amount: Money) -> Side {
    let our_id = if reference == 0 { String::new() } else { format!("{reference:016}") };
    Side { kind: ClearingKind::Payout.name().to_owned(), our_id, amount, status: "done".to_owned(), ..Side::default() }
}
