//! Migration of wallets to the UPP. A wallet keeps its id, so earlier payments, holds and transfers still find it.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounts::password::PasswordCheck;
use crate::accounts::{AccountKind, movement, open_account, password_check};
use crate::base::ids::AccountId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::number_plan::home_check;
use crate::rails::calls;
use crate::rails::funding::{FundingSource, Link};
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::sms::upp_wallet::UppWalletSms;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;
use crate::support::recovery::guards;

/// Moves a subscriber's wallet to the UPP. The proposer has verified that the number has an account there.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MigrateWallet {
    /// The wallet.
    pub account: AccountId,
    /// Result of checking the current payment password.
    pub password_check: PasswordCheck,
}

/// Moves a batch of wallets to the UPP. The proposer has verified that each number has an account there.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MigrateWallets {
    /// The wallets; at most [`MigrateWallets::ACCOUNTS_MAX`].
    pub accounts: Vec<AccountId>,
}

impl MigrateWallets {
    /// Maximum number of wallets in a batch.
    pub const ACCOUNTS_MAX: usize = 100;
}

impl StaffCommand for MigrateWallets {
    fn case(&self, state: &State) -> Case {
        let owners = self.accounts.iter().filter_map(|id| state.account(*id)).map(|account| account.msisdn);
        let accounts: Vec<String> = self.accounts.iter().map(ToString::to_string).collect();
        Case::new(Permission::PolicySet, "wallets")
            .customers(owners.collect())
            .after(json!({ "kept_by": "upp", "accounts": accounts }))
    }
}

impl State {
    /// Checks that a wallet can move to the UPP. A frozen wallet cannot, because its money would escape the freeze.
    ///
    /// # Errors
    /// In this order: [`Refusal::AccountNotFound`]; [`Refusal::AccountKindUnsupported`], also if the UPP keeps it
    /// already; the account's status; the number's home.
    pub fn check_migration(&self, id: AccountId) -> Result<(), Refusal> {
        let account = self.account(id).ok_or(Refusal::AccountNotFound)?;
        if account.kind != AccountKind::StoredValue {
            return Err(Refusal::AccountKindUnsupported);
        }
        calls::check_held_locally(self, id)?;
        account.check_active()?;
        home_check::check_home_is_here(self, account.msisdn)?;
        Ok(())
    }
}

/// Moves a wallet at its owner's request.
///
/// # Errors
/// The account and the password, then those of [`State::check_migration`], then a recent reset.
pub(crate) fn migrate_wallet(state: &mut State, command: &MigrateWallet) -> Result<Outcome, Refusal> {
    let msisdn = password_check::owner_of(state, command.account, command.password_check)?;
    state.check_migration(command.account)?;
    guards::check_unrestricted(state, msisdn)?;
    migrate(state, command.account);
    Ok(open_account::view_of(state, command.account, Money::ZERO))
}

/// Moves the wallets that pass [`State::check_migration`]. It skips the others, which may have changed since the request.
///
/// # Errors
/// [`Refusal::AmountOutOfRange`] for an empty or oversized batch.
pub(crate) fn migrate_wallets(state: &mut State, command: &MigrateWallets) -> Result<Outcome, Refusal> {
    if !(1..=MigrateWallets::ACCOUNTS_MAX).contains(&command.accounts.len()) {
        return Err(Refusal::AmountOutOfRange);
    }
    for &account in &command.accounts {
        if state.check_migration(account).is_ok() {
            migrate(state, account);
        }
    }
    Ok(Outcome::Done)
}

fn migrate(state: &mut State, account: AccountId) {
    state.rails.links.insert(account, &Link { source: FundingSource::Upp, open_calls: 0 });
    movement::record_change(state, account, AccountChange::MovedToUpp);
    movement::schedule_sweep(state, account, state.now);
    let balance = state.account(account).expect("the rule has looked up the account").available;
    notify::notify_owner(state, account, SmsContent::UppWallet(UppWalletSms::Migrated { balance }));
}
