//! The general ledger of a province: turnover per account. All postings go through [`Books::post`], and an imbalance
//! stops the replica.

use serde::{Deserialize, Serialize};

use crate::base::money::Money;
use crate::base::table::Table;
use crate::controls::Permit;
use crate::ledger::{LedgerAccount, TrialBalanceLine};

/// Cumulative debit and credit turnover, in fen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Turnover {
    pub(crate) debit: i128,
    pub(crate) credit: i128,
}

impl Turnover {
    fn add(&mut self, amount: Money) {
        let fen = i128::from(amount.as_fen());
        if fen > 0 {
            self.debit += fen;
        } else {
            self.credit -= fen;
        }
    }
}

/// The general ledger. Wallets appear only as a total; their individual balances are in the account rows.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Books {
    /// The total turnover of all wallets.
    wallets: Turnover,
    others: Table<LedgerAccount, Turnover, 64>,
    all: Turnover,
    /// The sum of the balances in the account rows, in fen. Tracked independently of the postings, as a cross-check.
    wallets_total: i128,
}

impl Books {
    /// Posts one balanced set of amounts: debits are positive, credits negative.
    ///
    /// # Panics
    /// If the set does not sum to zero, or debits a wallet that the permit does not cover.
    pub(crate) fn post(&mut self, permit: Permit, postings: &[(LedgerAccount, Money)]) {
        let mut sum = 0_i128;
        for &(account, amount) in postings {
            sum += i128::from(amount.as_fen());
            self.all.add(amount);
            match account {
                LedgerAccount::Wallet(wallet) => {
                    if amount.is_positive() {
                        permit.assert_may_debit(wallet);
                    }
                    self.wallets.add(amount);
                }
                other => match self.others.get_mut(&other) {
                    Some(turnover) => turnover.add(amount),
                    None => {
                        let mut turnover = Turnover::default();
                        turnover.add(amount);
                        self.others.insert(other, turnover);
                    }
                },
            }
        }
        assert!(sum == 0, "broken invariant: debits and credits of a posting differ by {sum} fen: {postings:?}");
    }

    /// Records that the balance in an account row changed by `delta`.
    pub(crate) fn wallet_changed(&mut self, delta: Money) {
        self.wallets_total += i128::from(delta.as_fen());
    }

    /// Checks that debits equal credits and that the wallets match the ledger.
    ///
    /// # Panics
    /// If either invariant is violated: the replica must stop.
    pub(crate) fn check(&self) {
        assert!(self.all.debit == self.all.credit, "broken invariant: debits and credits differ: {:?}", self.all);
        assert!(
            self.wallets.credit - self.wallets.debit == self.wallets_total,
            "broken invariant: wallets hold {} fen and the ledger has {:?}",
            self.wallets_total,
            self.wallets
        );
    }

    /// Returns the sum of all wallet balances, in fen.
    pub(crate) fn wallets_total(&self) -> i128 {
        self.wallets_total
    }

    /// Returns the total turnover of all accounts.
    pub(crate) fn all(&self) -> Turnover {
        self.all
    }

    /// Returns the turnover of a non-wallet account.
    pub(crate) fn turnover(&self, account: LedgerAccount) -> Turnover {
        self.others.get(&account).copied().unwrap_or_default()
    }

    /// Returns the balance of a non-wallet account, in fen; a debit balance is positive.
    pub(crate) fn balance(&self, account: LedgerAccount) -> i128 {
        let turnover = self.turnover(account);
        turnover.debit - turnover.credit
    }

    /// Returns the balances of all non-wallet accounts.
    pub(crate) fn balances(&self) -> impl Iterator<Item = (LedgerAccount, i128)> {
        self.others.iter().map(|(account, turnover)| (*account, turnover.debit - turnover.credit))
    }

    /// Returns the turnover of all wallets, and that of each other account.
    pub(crate) fn turnovers(&self) -> (Turnover, Vec<(LedgerAccount, Turnover)>) {
        (self.wallets, self.others.iter().map(|(account, turnover)| (*account, *turnover)).collect())
    }

    /// Returns the rows of the trial balance.
    pub(crate) fn lines(&self) -> Vec<TrialBalanceLine> {
        let line = |name, turnover: Turnover| TrialBalanceLine { name, debit: turnover.debit, credit: turnover.credit };
        let others = self.others.iter().map(|(account, turnover)| line(account.to_string(), *turnover));
        std::iter::once(line("wallets".into(), self.wallets)).chain(others).collect()
    }
}
