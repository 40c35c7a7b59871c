//! The trial balance: each ledger account holds the sum of its postings in the journal.

use std::collections::BTreeMap;

use mpss_domain::state::journal::JournalBody;
use mpss_domain::{JournalRecord, LedgerAccount, State};

use super::difference::same;

/// The expected balance of each account with a posting, except wallets, in fen; debit is positive.
#[derive(Debug, Default)]
pub(super) struct Ledger(BTreeMap<LedgerAccount, i128>);

impl Ledger {
    /// Adds the postings of an entry. An account starts with its balance `before` its first one, because of restores.
    pub(super) fn follow(&mut self, journal: &[JournalRecord], before: &State) {
        for record in journal {
            let JournalBody::Posted { postings, .. } = &record.body else { continue };
            for &(account, amount) in
                postings.iter().filter(|(account, _)| !matches!(account, LedgerAccount::Wallet(_)))
            {
                *self.0.entry(account).or_insert_with(|| before.balance(account)) += i128::from(amount.as_fen());
            }
        }
    }

    pub(super) fn compare(&self, state: &State, out: &mut Vec<String>) {
        for (account, expected) in &self.0 {
            same(out, format_args!("the balance of {account}"), expected, &state.balance(*account));
        }
    }
}
