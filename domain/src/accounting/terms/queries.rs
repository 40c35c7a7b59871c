//! Queries for agreements, the accounting policy and layouts.

use std::borrow::Cow;

use crate::accounting::counterparty::Counterparty;
use crate::accounting::terms::{AccountingPolicy, Agreement};
use crate::base::ids::LayoutName;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::state::State;

impl State {
    /// Returns the active accounting policy.
    #[must_use]
    pub fn accounting_policy(&self) -> &AccountingPolicy {
        &self.accounting.terms.policy
    }

    /// Returns all versions of a counterparty's own agreement, oldest first.
    #[must_use]
    pub fn agreement_versions(&self, with: &Counterparty) -> &[Agreement] {
        let versions = self.accounting.terms.agreements.get(&with.key()).filter(|all| all[0].counterparty == *with);
        versions.map_or(&[], Vec::as_slice)
    }

    /// Returns the latest version of every agreement.
    pub fn agreements(&self) -> impl Iterator<Item = &Agreement> {
        self.accounting.terms.agreements.iter().filter_map(|(_, versions)| versions.last())
    }

    /// Returns the agreement in effect on `day`: the counterparty's own, else that of its class.
    #[must_use]
    pub fn agreement_on(&self, with: &Counterparty, day: BusinessDay) -> Option<&Agreement> {
        let own =
            |with: &Counterparty| self.agreement_versions(with).iter().rev().find(|terms| terms.valid_from <= day);
        own(with).or_else(|| own(&with.class()?))
    }

    /// Like [`State::agreement_on`], but falls back to the default terms if there is no agreement.
    #[must_use]
    pub fn terms_on(&self, with: &Counterparty, day: BusinessDay) -> Cow<'_, Agreement> {
        self.agreement_on(with, day)
            .map_or_else(|| Cow::Owned(Agreement::default_for(with.clone(), day)), Cow::Borrowed)
    }

    /// Returns the terms from which a new version of an agreement starts if it applies from `day`. These are the terms
    /// in effect on that day, or today if it is past, including those of the counterparty's class.
    #[must_use]
    pub fn agreement_draft(&self, with: &Counterparty, day: BusinessDay) -> Agreement {
        let versions = self.agreement_versions(with);
        let current = self.agreement_on(with, day.max(self.open_day())).or(versions.last());
        Agreement {
            counterparty: with.clone(),
            version: versions.last().map_or(0, |last| last.version) + 1,
            valid_from: day,
            ..current.cloned().unwrap_or_else(|| Agreement::default_for(with.clone(), day))
        }
    }

    /// Returns the source of each version of a layout set through the API, from version 1. Empty for a built-in layout.
    #[must_use]
    pub fn layout_versions(&self, name: LayoutName) -> &[String] {
        self.accounting.terms.layouts.get(&name).map_or(&[], Vec::as_slice)
    }

    /// Returns the names of the layouts set through the API.
    pub fn layouts(&self) -> impl Iterator<Item = LayoutName> {
        self.accounting.terms.layouts.iter().map(|(name, _)| *name)
    }

    /// Checks that a counterparty exists in this province.
    ///
    /// # Errors
    /// [`Refusal::SpNotFound`] for an unknown SP; [`Refusal::PayerNotFound`] for an unknown payer account;
    /// [`Refusal::AccountNotFound`] for an unknown wallet.
    pub fn check_counterparty(&self, with: &Counterparty) -> Result<(), Refusal> {
        match with {
            Counterparty::Sp(sp) if self.sp(*sp).is_none() => Err(Refusal::SpNotFound),
            Counterparty::Corporate(payer) if self.payer(*payer).is_none() => Err(Refusal::PayerNotFound),
            Counterparty::Owner(wallet) if self.account(*wallet).is_none() => Err(Refusal::AccountNotFound),
            _ => Ok(()),
        }
    }
}
