//! Reads agreements, the accounting policy and layouts.

use std::borrow::Cow;

use crate::accounting::counterparty::Counterparty;
use crate::accounting::terms::{AccountingPolicy, Agreement};
use crate::base::ids::LayoutName;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::state::State;

impl State {
    /// The accounting policy in force.
    #[must_use]
    pub fn accounting_policy(&self) -> &AccountingPolicy {
        &self.accounting.terms.policy
    }

    /// Every version of a counterparty's own agreement, the oldest first.
    #[must_use]
    pub fn agreement_versions(&self, with: &Counterparty) -> &[Agreement] {
        let versions = self.accounting.terms.agreements.get(&with.key()).filter(|all| all[0].counterparty == *with);
        versions.map_or(&[], Vec::as_slice)
    }

    /// The newest version of every agreement.
    pub fn agreements(&self) -> impl Iterator<Item = &Agreement> {
        self.accounting.terms.agreements.iter().filter_map(|(_, versions)| versions.last())
    }

    /// The agreement that counts on `day`: the counterparty's own, else that of its class.
    #[must_use]
    pub fn agreement_on(&self, with: &Counterparty, day: BusinessDay) -> Option<&Agreement> {
        let own =
            |with: &Counterparty| self.agreement_versions(with).iter().rev().find(|terms| terms.valid_from <= day);
        own(with).or_else(|| own(&with.class()?))
    }

    /// As [`State::agreement_on`], or the usual terms for counting days and files where nothing is agreed.
    #[must_use]
    pub fn terms_on(&self, with: &Counterparty, day: BusinessDay) -> Cow<'_, Agreement> {
        self.agreement_on(with, day).map_or_else(|| Cow::Owned(Agreement::usual(with.clone(), day)), Cow::Borrowed)
    }

    /// The texts of a layout that was set at the door: version 1 first. Empty for one that comes with the program.
    #[must_use]
    pub fn layout_versions(&self, name: LayoutName) -> &[String] {
        self.accounting.terms.layouts.get(&name).map_or(&[], Vec::as_slice)
    }

    /// Names of the layouts that were set at the door.
    pub fn layouts(&self) -> impl Iterator<Item = LayoutName> {
        self.accounting.terms.layouts.iter().map(|(name, _)| *name)
    }

    /// Checks that this province can have dealings with a counterparty.
    ///
    /// # Errors
    /// [`Refusal::SpNotFound`].
    pub fn check_counterparty(&self, with: &Counterparty) -> Result<(), Refusal> {
        match with {
            Counterparty::Sp(sp) if self.sp(*sp).is_none() => Err(Refusal::SpNotFound),
            _ => Ok(()),
        }
    }
}
