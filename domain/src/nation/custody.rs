//! The accounts into which the groups pay each other. Each is approved once, in the group that owns it.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::PayoutAccount;
use crate::accounting::settlement::instruct::{SetPayoutAccount, set_payout_account};
use crate::accounting::terms::CustodyAccount;
use crate::audit::record::{self, AuditRecord};
use crate::base::ids::ProvinceId;
use crate::base::refusal::Refusal;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that makes a published custody account the payout account of its group. The leader proposes it when that
/// group has confirmed the account, so the platform alone cannot redirect a payout.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AdoptCustodyAccount {
    /// The owner.
    pub province: ProvinceId,
    /// The account that the owner has confirmed.
    pub confirmed: CustodyAccount,
    /// The same account, encrypted with this group's vault key.
    pub account: PayoutAccount,
}

/// Adopts an account, unless it is adopted already or is no longer the published one.
///
/// # Errors
/// Those of [`set_payout_account`].
pub(crate) fn adopt_account(state: &mut State, command: &AdoptCustodyAccount) -> Result<Outcome, Refusal> {
    let province = command.province;
    if !state.accounts_to_adopt().any(|found| found == (province, &command.confirmed)) {
        return Ok(Outcome::Done);
    }
    let change = SetPayoutAccount { counterparty: Counterparty::Province(province), account: command.account.clone() };
    let Case { permission, about, before, after, .. } = change.case(state);
    let outcome = set_payout_account(state, &change)?;
    Arc::make_mut(&mut state.nation.adopted_accounts).insert(province, command.confirmed.clone());
    let record = AuditRecord { about, before, after, ..AuditRecord::new(permission, format!("province:{province}")) };
    record::record(state, record, Ok(outcome))
}

impl State {
    /// Returns the account into which other groups pay this one, if finance has set it.
    #[must_use]
    pub fn own_custody_account(&self) -> Option<&CustodyAccount> {
        self.accounting_policy().custody_account_of(&Counterparty::Custody)
    }

    /// Returns the published accounts of connected groups that have not become payout accounts here yet.
    pub fn accounts_to_adopt(&self) -> impl Iterator<Item = (ProvinceId, &CustodyAccount)> {
        self.nation.custody_accounts.iter().map(|(province, account)| (*province, account)).filter(
            |(province, account)| {
                *province != self.province
                    && self.nation.adopted_accounts.get(province) != Some(account)
                    && self.check_connected(*province).is_ok()
            },
        )
    }
}
