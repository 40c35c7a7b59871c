//! Queries for settlements, payouts and expected custody movements.

use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::{ExpectedMovement, Payout, PayoutFile, Settlement};
use crate::base::ids::{IssuedId, PayoutFileId, SettlementId};
use crate::base::time::BusinessDay;
use crate::sps::admission::SettlementAccount;
use crate::state::State;

impl State {
    /// Returns the settlement with this id.
    #[must_use]
    pub fn settlement(&self, id: SettlementId) -> Option<&Settlement> {
        self.accounting.settlements.rows.get(&id)
    }

    /// Returns all retained settlements, oldest first.
    pub fn settlements(&self) -> impl Iterator<Item = &Settlement> {
        self.accounting.settlements.rows.iter().map(|(_, row)| row)
    }

    /// Returns the settlements with ids greater than `after` (all if `None`), oldest first.
    pub fn settlements_after(&self, after: Option<SettlementId>) -> impl Iterator<Item = &Settlement> {
        let from = SettlementId::from_bits(after.map_or(0, |id| id.bits().saturating_add(1)));
        self.accounting.settlements.rows.iter_from(from).map(|(_, row)| row)
    }

    /// Returns all retained settlements, newest first.
    pub fn newest_settlements(&self) -> impl Iterator<Item = &Settlement> {
        self.accounting.settlements.rows.iter_before(SettlementId::from_bits(u64::MAX)).map(|(_, row)| row)
    }

    /// Returns the settlements that are not final, oldest first.
    pub fn open_settlements(&self) -> impl Iterator<Item = &Settlement> {
        self.accounting.settlements.open.iter().filter_map(|(id, ())| self.settlement(*id))
    }

    /// Returns the retained settlements with one counterparty, oldest first.
    pub fn settlements_of(&self, counterparty: &Counterparty) -> impl Iterator<Item = &Settlement> + use<'_> {
        let key = self.party(counterparty).map(|_| counterparty.key());
        let rows =
            self.accounting.settlements.by_party.iter_from((key.unwrap_or_default(), SettlementId::from_bits(0)));
        rows.take_while(move |((of, _), ())| Some(*of) == key).filter_map(|((_, id), ())| self.settlement(*id))
    }

    /// Returns the last day and the due date of a counterparty's next period, or `None` if it has no unsettled entries.
    #[must_use]
    pub fn next_period(&self, counterparty: &Counterparty) -> Option<(BusinessDay, BusinessDay)> {
        let (first, _) = self.unsettled(counterparty).next()?;
        let terms = self.terms_on(counterparty, self.open_day()).settle;
        Some((terms.period.end_of(first), self.accounting_policy().pay_day(&terms, first)))
    }

    /// Returns the payout with this reference.
    #[must_use]
    pub fn payout(&self, reference: u64) -> Option<&Payout> {
        self.accounting.settlements.payouts.get(&reference)
    }

    /// Returns all retained payouts, oldest first.
    pub fn payouts(&self) -> impl Iterator<Item = &Payout> {
        self.accounting.settlements.payouts.iter().map(|(_, row)| row)
    }

    /// Returns the payout file with this id.
    #[must_use]
    pub fn payout_file(&self, id: PayoutFileId) -> Option<&PayoutFile> {
        self.accounting.settlements.files.get(&id)
    }

    /// Returns all retained payout files, oldest first.
    pub fn payout_files(&self) -> impl Iterator<Item = &PayoutFile> {
        self.accounting.settlements.files.iter().map(|(_, row)| row)
    }

    /// Returns the expected custody movements, including those already matched, oldest first.
    pub fn expected_movements(&self) -> impl Iterator<Item = &ExpectedMovement> {
        self.accounting.settlements.expected.iter().map(|(_, row)| row)
    }

    /// Returns the current version of a counterparty's payout account; 0 is the account in an SP's application.
    #[must_use]
    pub fn payout_account_version(&self, counterparty: &Counterparty) -> u32 {
        self.accounting.settlements.accounts.get(&counterparty.key()).map_or(0, |all| all.len() as u32)
    }

    /// Returns `true` if a payout to the current account was returned.
    #[must_use]
    pub fn payout_account_failed(&self, counterparty: &Counterparty) -> bool {
        self.accounting.settlements.failed_accounts.get(&counterparty.key())
            == Some(&self.payout_account_version(counterparty))
    }

    /// Returns one version of a counterparty's payout account, with the holder name to which its encrypted number is
    /// tied.
    #[must_use]
    pub fn payout_account(&self, counterparty: &Counterparty, version: u32) -> Option<(&str, &SettlementAccount)> {
        match (version.checked_sub(1), counterparty) {
            (Some(index), _) => {
                let row = self.accounting.settlements.accounts.get(&counterparty.key())?.get(index as usize)?;
                Some((&row.holder, &row.account))
            }
            (None, Counterparty::Sp(sp)) => self.application_of(*sp).map(|row| (row.name.as_str(), &row.account)),
            (None, _) => None,
        }
    }
}
