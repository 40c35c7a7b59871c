//! Comparison of a custody statement with the entries posted from its earlier versions (accounting 5.7). What the entries
//! pay is decided by cash application.

use std::collections::{BTreeMap, BTreeSet};

use mpss_mutants::mutant;

use crate::accounting::balancing::Side;
use crate::accounting::cash::OPENING;
use crate::accounting::clearing::ClearingKind;
use crate::accounting::reconciliation::bank_statements::STATEMENT_AMOUNT_MAX;
use crate::accounting::reconciliation::their_line::{Finding, Findings, FoundDifference};
use crate::accounting::reconciliation::{Class, Run};
use crate::base::digest::ContentDigest;
use crate::base::money::Money;
use crate::state::State;

/// Returns `false` if a statement's entries are too large, or if an unreadable line changes its balance. Nothing would
/// post or report that line's amount.
pub(super) fn is_postable(run: &Run, findings: &Findings) -> bool {
    let amount = |finding: &Finding| if let Finding::Entry(.., amount) = finding { *amount } else { Money::ZERO };
    let moved: Money = findings.all.iter().map(amount).sum();
    let adds_up = run.file().and_then(|file| file.balances).is_none_or(|(opening, closing)| opening + moved == closing);
    findings.counts[Class::Matched as usize].sum <= STATEMENT_AMOUNT_MAX
        && (adds_up || findings.counts[Class::Unreadable as usize].lines == 0)
}

/// Reports the entries that the statement no longer has, and then all that it has.
pub(super) fn match_entries(state: &State, run: &Run, mut entries: Vec<(ClearingKind, Side)>, findings: &mut Findings) {
    use ClearingKind::{Charge, ExpectedIn, Interest, Payout};
    entries.sort_by_cached_key(|(kind, line)| {
        (line.day, line.status.clone(), *kind, line.their_id.clone(), line.our_id.clone(), line.amount, line.line)
    });
    let mut repeats = BTreeMap::new();
    let mut keys = BTreeSet::new();
    let mut booked = Vec::new();
    for (kind, line) in entries {
        if line.status == "open" {
            findings.count(Class::Waiting, line.amount);
            continue;
        }
        let amount = if line.is_done() { kind.signed(line.amount) } else { -kind.signed(line.amount) };
        // Readers number the entries that have no bank reference, and a correction may shift those numbers.
        let their_id = if line.their_id.starts_with(&format!("{}#", run.day)) { "" } else { line.their_id.as_str() };
        let mut digest = ContentDigest::default();
        digest.feed(&(kind, amount, line.day, &line.our_id, their_id, &line.note));
        let content = digest.finish();
        let repeat = repeats.entry(content).or_insert(0_u128);
        *repeat += 1;
        let key = content.wrapping_add(*repeat);
        if !matches!(kind, Payout | ExpectedIn | Charge | Interest) {
            let found = FoundDifference::theirs(Class::Unreadable, kind, line, None);
            findings.add(&key, FoundDifference { fen: Money::ZERO, ..found });
            continue;
        }
        findings.count(Class::Matched, line.amount);
        mutant!(BankChargeNotPosted if kind == Charge, continue);
        keys.insert(key);
        booked.push(Finding::Entry(key, Box::new(line), amount));
    }
    let withdrawn =
        state.statement_entries_of(run.id).filter(|row| row.line.kind != OPENING && !keys.contains(&row.key));
    findings.all.extend(withdrawn.map(|row| Finding::Withdrawn(row.id, row.version)).chain(booked));
}
