//! Read functions for withdrawals.

use crate::accounts::withdrawal::{Withdrawal, WithdrawalSummary};
use crate::accounts::{AccountKind, AccountSelector, AccountStatus};
use crate::base::ids::{AccountId, Msisdn, WithdrawalId};
use crate::compliance::blocklist::Flow;
use crate::state::State;

impl State {
    /// Returns the withdrawal with this id.
    #[must_use]
    pub fn withdrawal(&self, id: WithdrawalId) -> Option<&Withdrawal> {
        self.accounts.withdrawals.rows.get(&id)
    }

    /// Returns the withdrawals in memory, oldest first.
    pub fn withdrawals(&self) -> impl Iterator<Item = &Withdrawal> {
        self.accounts.withdrawals.rows.iter().map(|(_, row)| row)
    }

    /// Returns the newest withdrawal from a wallet, even if it was evicted.
    #[must_use]
    pub fn newest_withdrawal(&self, wallet: AccountId) -> Option<WithdrawalSummary> {
        self.accounts.withdrawals.newest.get(&wallet).copied()
    }

    /// Returns the account that a closed wallet's balance would go to: an active bank account, else an active
    /// communication account. An account that has returned a withdrawal comes after one that has not, or did so earlier.
    #[must_use]
    pub fn closing_refund_destination(&self, msisdn: Msisdn) -> Option<AccountId> {
        let last_return = |account: &AccountId| self.accounts.withdrawals.returned.get(account).copied();
        [AccountKind::Bank, AccountKind::Communication]
            .into_iter()
            .filter_map(|kind| self.select_account(msisdn, AccountSelector::Kind(kind)))
            .filter(|account| account.status == AccountStatus::Active && self.link(account.id).is_some())
            .filter(|account| self.account_block(account.id, Flow::Credit).is_none())
            .map(|account| account.id)
            .min_by_key(last_return)
    }
}
