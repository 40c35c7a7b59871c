//! Reads settlements, payouts and what the custody account waits for.

use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::{Awaited, Payout, PayoutFile, Settlement};
use crate::base::ids::{IssuedId, PayoutFileId, SettlementId};
use crate::base::time::BusinessDay;
use crate::sps::admission::SettlementAccount;
use crate::state::State;

impl State {
    /// A settlement.
    #[must_use]
    pub fn settlement(&self, id: SettlementId) -> Option<&Settlement> {
        self.accounting.settlements.rows.get(&id)
    }

    /// All settlements kept, the oldest first.
    pub fn settlements(&self) -> impl Iterator<Item = &Settlement> {
        self.accounting.settlements.rows.iter().map(|(_, row)| row)
    }

    /// Those with one counterparty.
    pub fn settlements_of(&self, counterparty: &Counterparty) -> impl Iterator<Item = &Settlement> + use<'_> {
        let key = self.party(counterparty).map(|_| counterparty.key());
        let rows =
            self.accounting.settlements.by_party.iter_from((key.unwrap_or_default(), SettlementId::from_bits(0)));
        rows.take_while(move |((of, _), ())| Some(*of) == key).filter_map(|((_, id), ())| self.settlement(*id))
    }

    /// The last day of a counterparty's next period and the day on which it is paid; `None` while no line waits.
    #[must_use]
    pub fn next_period(&self, counterparty: &Counterparty) -> Option<(BusinessDay, BusinessDay)> {
        let (first, _) = self.unsettled(counterparty).next()?;
        let terms = self.terms_on(counterparty, self.open_day()).settle;
        Some((terms.period.end_of(first), self.accounting_policy().pay_day(&terms, first)))
    }

    /// A payout by its reference.
    #[must_use]
    pub fn payout(&self, reference: u64) -> Option<&Payout> {
        self.accounting.settlements.payouts.get(&reference)
    }

    /// All payouts kept, the oldest first.
    pub fn payouts(&self) -> impl Iterator<Item = &Payout> {
        self.accounting.settlements.payouts.iter().map(|(_, row)| row)
    }

    /// An instruction to the bank.
    #[must_use]
    pub fn payout_file(&self, id: PayoutFileId) -> Option<&PayoutFile> {
        self.accounting.settlements.files.get(&id)
    }

    /// All of them that are kept, the oldest first.
    pub fn payout_files(&self) -> impl Iterator<Item = &PayoutFile> {
        self.accounting.settlements.files.iter().map(|(_, row)| row)
    }

    /// Money that a custody statement is to show, or has shown; the oldest first.
    pub fn awaited(&self) -> impl Iterator<Item = &Awaited> {
        self.accounting.settlements.awaited.iter().map(|(_, row)| row)
    }

    /// The version of the account that a counterparty is paid into now; 0 is that of an SP's application.
    #[must_use]
    pub fn payout_account_version(&self, counterparty: &Counterparty) -> u32 {
        self.accounting.settlements.accounts.get(&counterparty.key()).map_or(0, |all| all.len() as u32)
    }

    /// True when a payout has come back from that account.
    #[must_use]
    pub fn payout_account_failed(&self, counterparty: &Counterparty) -> bool {
        self.accounting.settlements.failed_accounts.get(&counterparty.key())
            == Some(&self.payout_account_version(counterparty))
    }

    /// One version of a counterparty's account, with the holder's name that its number is sealed for.
    #[must_use]
    pub fn payout_account(&self, counterparty: &Counterparty, version: u32) -> Option<(&str, &SettlementAccount)> {
        match (version.checked_sub(1), counterparty) {
            (Some(place), _) => {
                let row = self.accounting.settlements.accounts.get(&counterparty.key())?.get(place as usize)?;
                Some((&row.holder, &row.account))
            }
            (None, Counterparty::Sp(sp)) => self.application_of(*sp).map(|row| (row.name.as_str(), &row.account)),
            (None, _) => None,
        }
    }
}
