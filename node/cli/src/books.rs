//! A province's trial balance, as read from the API.

use std::collections::BTreeMap;

use mpss_client::{TrialBalanceResponse, yuan};
use mpss_domain::ProvinceId;

/// A province's trial balance, as reported by one replica.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TrialBalance {
    /// Debit and credit turnover in fen, by account.
    pub accounts: BTreeMap<String, (i128, i128)>,
    /// Reported sum of debits, in fen.
    pub debits: i128,
    /// Reported sum of credits, in fen.
    pub credits: i128,
    /// Log index of the trial balance.
    pub index: u64,
    /// State digest at that index.
    pub digest: String,
}

impl TrialBalance {
    /// Converts a node's response.
    pub fn of(response: TrialBalanceResponse) -> Self {
        Self {
            accounts: response.accounts.into_iter().map(|line| (line.name, (line.debit.0, line.credit.0))).collect(),
            debits: response.debits.0,
            credits: response.credits.0,
            index: response.log_index,
            digest: response.digest,
        }
    }

    /// Returns debits minus credits, in fen, of the accounts whose name satisfies `is`.
    pub fn balance(&self, is: impl Fn(&str) -> bool) -> i128 {
        self.accounts.iter().filter(|(name, _)| is(name)).map(|(_, (debit, credit))| debit - credit).sum()
    }

    /// Returns the claim on `other` in fen, negative for a debt.
    pub fn claims_on(&self, other: ProvinceId) -> i128 {
        let (to, from) = (format!("due_to:{other}"), format!("due_from:{other}"));
        self.balance(|name| name == to || name == from)
    }

    /// Returns one message for each total that does not balance.
    pub fn unbalanced(&self, province: ProvinceId) -> Vec<String> {
        let mut problems = Vec::new();
        let of = format!("{} {province}", province.name_zh());
        if self.debits != self.credits {
            let (debits, credits) = (yuan(self.debits), yuan(self.credits));
            problems.push(format!("{of}: debits {debits} and credits {credits} do not balance"));
        }
        let sums = self.accounts.values().fold((0, 0), |sum, line| (sum.0 + line.0, sum.1 + line.1));
        if sums != (self.debits, self.credits) {
            let message = "the account totals differ from the reported totals";
            problems.push(format!("{of}: {message}: {} / {}", yuan(sums.0), yuan(sums.1)));
        }
        problems
    }
}
