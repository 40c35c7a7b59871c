//! Queries about imports, and the fields that only an export reads.

use crate::accounts::{Account, AccountStatus, Subscriber};
use crate::base::ids::{AccountId, CustomerCode, IssuedId, SpId, StaffName};
use crate::base::money::Money;
use crate::compliance::persons::Spending;
use crate::migration::{FrozenBy, Import, LegacyKey};
use crate::state::State;

impl Import {
    /// Returns `true` if this import, and not another one, has created the imported row `id`.
    #[must_use]
    pub fn has_created(&self, id: impl IssuedId) -> bool {
        self.ids.contains(&id.bits())
    }
}

impl State {
    /// Returns the recent imports, oldest first.
    #[must_use]
    pub fn imports(&self) -> &[Import] {
        &self.migration.imports
    }

    /// Returns the recent import with this number.
    #[must_use]
    pub fn import(&self, number: u32) -> Option<&Import> {
        self.imports().iter().rfind(|import| import.number == number)
    }

    /// Returns `true` if a security officer has approved the keys in the SP file with this SHA-256.
    #[must_use]
    pub fn are_import_keys_approved(&self, sp_file: &[u8; 32]) -> bool {
        self.migration.approved_keys.get(sp_file).is_some()
    }

    /// Returns the account that an import has created for a legacy id.
    #[must_use]
    pub fn imported_account(&self, source: StaffName, legacy_id: &str) -> Option<AccountId> {
        self.migration.accounts.get(&LegacyKey::of(source, legacy_id)).copied()
    }

    /// Returns the SP that an import has created for a legacy id.
    #[must_use]
    pub fn imported_sp(&self, source: StaffName, legacy_id: &str) -> Option<SpId> {
        self.migration.sps.get(&LegacyKey::of(source, legacy_id)).copied()
    }

    /// Returns all subscribers, in the order of their numbers.
    pub fn subscribers(&self) -> impl Iterator<Item = Subscriber> {
        self.accounts.subscribers.iter().map(|(_, subscriber)| subscriber)
    }

    /// Returns the party that has frozen an account, or `None` if it is not frozen or only by a loss report.
    #[must_use]
    pub fn frozen_by(&self, account: &Account) -> Option<FrozenBy> {
        if self.accounts.back_office_freezes.get(&account.id).is_some() {
            return Some(FrozenBy::BackOffice);
        }
        let is_frozen = matches!(account.status, AccountStatus::Frozen { .. });
        let is_by_report = || self.loss_report(account.msisdn).is_some_and(|row| row.accounts.contains(&account.id));
        (is_frozen && !is_by_report()).then_some(FrozenBy::Subscriber)
    }

    /// Returns the part of a wallet's balance, including holds, that was paid in as cash, in fen.
    #[must_use]
    pub fn cash_share(&self, wallet: &Account) -> Money {
        let balance = wallet.available + wallet.held;
        self.accounts.cash.get(&wallet.id).map_or(balance, |cash| balance.min(cash))
    }

    /// Returns all counted spending of a customer, and that of the current calendar year, in fen.
    #[must_use]
    pub fn counted_spending(&self, customer: CustomerCode) -> (Money, Money) {
        let year = Spending::year_of(self.now.business_day());
        self.compliance.persons.spending.get(&customer).map(|row| (row.total, row.of_year(year))).unwrap_or_default()
    }
}
