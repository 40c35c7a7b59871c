//! Charging records and clearing entries sum to the ledger (accounting 1.2, 6.2): records to `wallets`, at every cut
//! and at the end of the run; clearing entries to the trade balance of their counterparty's account.

use std::collections::BTreeMap;

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::cdrs::{Cdr, CdrKind, Source};
use mpss_domain::accounting::clearing::{ClearingEntry, ClearingKind, Detail};
use mpss_domain::ledger::TrialBalanceLine;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{AccountKind, LedgerAccount, ProvinceId, RailName};

use super::{accounted, entries_of, in_entry, signed, states};
use crate::oracle::{FinalState, Observation, Property};

#[derive(Default)]
pub(super) struct RecordSums {
    /// Total wallet balance of each province according to its records, in fen.
    wallets: BTreeMap<ProvinceId, i128>,
    /// Debit of each account according to the clearing entries, in fen.
    debits: BTreeMap<(ProvinceId, LedgerAccount), i128>,
}

/// Returns `true` if a record concerns stored value held by this platform.
pub(super) fn is_of_wallet(cdr: &Cdr) -> bool {
    matches!(cdr.kind, CdrKind::SweptToUpp | CdrKind::SweptFromUpp)
        || cdr.account == AccountKind::StoredValue && cdr.source != Source::Rail(RailName::Upp)
}

/// Returns the account of a clearing entry and its debit, or `None` if the entry is not trade. A province counts as one
/// account, its `due_from`.
pub(super) fn debit_of(line: &ClearingEntry) -> Option<(LedgerAccount, i128)> {
    let fen = signed(line);
    Some(match (&line.counterparty, line.detail, line.kind) {
        (&Counterparty::Province(peer), Detail::Province { is_responder, .. }, kind) => {
            // The responder to a payment owes; the responder to a credit is owed.
            let owes = is_responder != matches!(kind, ClearingKind::Transfer | ClearingKind::Prize);
            (LedgerAccount::DueFrom(peer), if owes { -fen } else { fen })
        }
        (
            ..,
            ClearingKind::Prize
            | ClearingKind::PoolIn
            | ClearingKind::PoolOut
            | ClearingKind::ShareIn
            | ClearingKind::ShareOut,
        ) => {
            return None;
        }
        (Counterparty::Sp(sp), ..) => (LedgerAccount::SpPayable(*sp), -fen),
        (Counterparty::Upp, ..) => (LedgerAccount::DueToUpp, -fen),
        (Counterparty::Agent(_), ..) => (LedgerAccount::AgentCash, fen),
        (_, Detail::Call { rail, .. }, _) => (LedgerAccount::clearing(rail), fen),
        _ => return None,
    })
}

fn wallets_in(books: &[TrialBalanceLine]) -> i128 {
    books.iter().filter(|line| line.name == "wallets").map(|line| line.credit - line.debit).sum()
}

impl Property for RecordSums {
    fn name(&self) -> &'static str {
        "records sum to the ledger"
    }

    fn clause(&self) -> &'static str {
        "accounting 1.2 and 3.1: records and clearing entries against the ledger"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Some((province, entry)) = accounted(seen) else { return Vec::new() };
        for (account, debit) in entries_of(entry).filter_map(debit_of) {
            *self.debits.entry((province, account)).or_default() += debit;
        }
        let Some(wallets) = self.wallets.get_mut(&province) else {
            self.wallets.insert(province, wallets_in(&entry.state.trial_balance().lines));
            return Vec::new();
        };
        let mut violations = Vec::new();
        for record in entry.journal {
            match &record.body {
                JournalBody::Charged(cdr) if is_of_wallet(cdr) => {
                    use CdrKind::*;
                    let takes = matches!(cdr.kind, Charge | TransferOut | PayOut | CorrectionDebit | SweptToUpp);
                    *wallets += i128::from(cdr.amount.as_fen()) * if takes { -1 } else { 1 };
                }
                JournalBody::DayCut(cut) => {
                    let books = entry.state.books_at(cut.day).map(|books| wallets_in(&books));
                    if books != Some(*wallets) {
                        violations.push(format!(
                            "wallets hold {books:?} fen at the cut of {}, but the records sum to {wallets}",
                            cut.day
                        ));
                    }
                }
                _ => {}
            }
        }
        in_entry(province, entry, violations)
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let mut violations = Vec::new();
        for (province, state) in states(rest.country) {
            let (books, records) = (wallets_in(&state.trial_balance().lines), self.wallets.get(&province));
            if records != Some(&books) {
                violations.push(format!("{province}: wallets hold {books} fen, but the records sum to {records:?}"));
            }
            let sps = state.sps().map(|sp| LedgerAccount::SpPayable(sp.id));
            let peers = rest.country.plan().provinces.iter().map(|peer| LedgerAccount::DueFrom(*peer));
            let rails = RailName::ALL.into_iter().map(LedgerAccount::RailClearing);
            for account in sps.chain(peers).chain(rails).chain([LedgerAccount::AgentCash, LedgerAccount::DueToUpp]) {
                let books = match account {
                    LedgerAccount::DueFrom(peer) => state.traded(account) + state.traded(LedgerAccount::DueTo(peer)),
                    _ => state.traded(account),
                };
                let lines = self.debits.get(&(province, account)).copied().unwrap_or_default();
                if books != lines {
                    violations.push(format!(
                        "{province}: trade has debited {account} with {books} fen, but the clearing entries sum to {lines}"
                    ));
                }
            }
        }
        violations
    }
}
