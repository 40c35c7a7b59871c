//! Read functions for withdrawals.

use crate::accounts::withdrawal::{Withdrawal, WithdrawalStatus};
use crate::accounts::{AccountKind, AccountSelector, AccountStatus};
use crate::base::ids::{AccountId, IssuedId, Msisdn, WithdrawalId};
use crate::compliance::blocklist::Flow;
use crate::state::State;

impl State {
    /// Returns the withdrawal with this id.
    #[must_use]
    pub fn withdrawal(&self, id: WithdrawalId) -> Option<&Withdrawal> {
        self.accounts.withdrawals.rows.get(&id)
    }

    /// Returns all retained withdrawals, oldest first.
    pub fn withdrawals(&self) -> impl Iterator<Item = &Withdrawal> {
        self.accounts.withdrawals.rows.iter().map(|(_, row)| row)
    }

    /// Returns the retained withdrawals of an account's owner, oldest first.
    #[must_use]
    pub fn withdrawals_of(&self, account: AccountId) -> Vec<&Withdrawal> {
        let Some(customer) = self.customer_of(account) else { return Vec::new() };
        let keys = self.accounts.withdrawals.by_customer.iter_from((customer, WithdrawalId::from_bits(0)));
        let keys = keys.take_while(|((owner, _), ())| *owner == customer);
        keys.filter_map(|((_, id), ())| self.withdrawal(*id)).collect()
    }

    /// Returns the account that a closed wallet's balance would go to: an active bank account, else an active
    /// communication account. An account that has returned a withdrawal comes after one that has not, or did so earlier.
    #[must_use]
    pub fn closing_refund_destination(&self, msisdn: Msisdn) -> Option<AccountId> {
        let withdrawals = self.withdrawals_of(self.select_account(msisdn, AccountSelector::Default)?.id);
        let last_return = |account: &AccountId| {
            withdrawals.iter().rposition(|row| row.destination == *account && row.status == WithdrawalStatus::Returned)
        };
        [AccountKind::Bank, AccountKind::Communication]
            .into_iter()
            .filter_map(|kind| self.select_account(msisdn, AccountSelector::Kind(kind)))
            .filter(|account| account.status == AccountStatus::Active && self.link(account.id).is_some())
            .filter(|account| self.account_block(account.id, Flow::Credit).is_none())
            .map(|account| account.id)
            .min_by_key(last_return)
    }
}
