//! Queries for bill files, decisions and open credits.

use crate::base::billed_number::BilledNumber;
use crate::base::ids::PayerId;
use crate::base::money::Money;
use crate::base::month::Month;
use crate::corporate::bills::{BillDecision, BillFile, BillKey, CoveredTotals};
use crate::number_plan::home_check;
use crate::state::State;

impl State {
    /// Returns the bill file with this number.
    #[must_use]
    pub fn bill_file(&self, number: u32) -> Option<&BillFile> {
        self.corporate.bills.files.get(&number)
    }

    /// Returns the retained bill files, oldest first.
    pub fn bill_files(&self) -> impl Iterator<Item = &BillFile> {
        self.corporate.bills.files.iter().map(|(_, file)| file)
    }

    /// Returns the bill file whose contents have this SHA-256, unless it was cancelled.
    #[must_use]
    pub fn bill_file_with_digest(&self, sha256: [u8; 32]) -> Option<&BillFile> {
        self.bill_files().find(|file| file.summary.sha256 == sha256 && file.cancelled == 0)
    }

    /// Returns the oldest file that has unprocessed bills.
    #[must_use]
    pub fn next_bill_file(&self) -> Option<&BillFile> {
        self.bill_files().find(|file| file.remaining() > 0)
    }

    /// Returns the decision about a number's bill, if it is retained.
    #[must_use]
    pub fn bill_decision(&self, period: Month, number: BilledNumber) -> Option<&BillDecision> {
        self.corporate.bills.decisions.get(&(period, number))
    }

    /// Returns the sums of the bills of `period` for which a payer account was charged.
    #[must_use]
    pub fn covered_in(&self, payer: PayerId, period: Month) -> CoveredTotals {
        self.corporate.bills.totals.get(&(period, payer)).copied().unwrap_or_default()
    }

    /// Returns the part of a bill's value-added fee that no company covers, in fen.
    #[must_use]
    pub fn uncoverable_charges(&self, period: Month, number: BilledNumber) -> Money {
        let BilledNumber::Mobile(msisdn) = number else { return Money::ZERO };
        self.corporate.bills.uncoverable.get(&(period, msisdn)).copied().unwrap_or_default()
    }

    /// Returns the number of credits that await the ISMP.
    #[must_use]
    pub fn open_bill_credits(&self) -> usize {
        self.corporate.bills.open_credits.len()
    }

    /// Returns `true` if a credit that this payer account funds awaits the ISMP.
    #[must_use]
    pub fn has_open_credits(&self, payer: PayerId) -> bool {
        self.corporate.bills.open_credits.iter().any(|(_, other)| *other == payer)
    }

    /// Returns `true` if a credit to this number awaits the ISMP.
    #[must_use]
    pub fn has_open_credit(&self, number: BilledNumber) -> bool {
        self.corporate.bills.open_credits.iter().any(|((_, other), _)| *other == number)
    }

    /// Returns `true` if a credit must not be sent, because it would reach the next owner of the number, or because the
    /// number has left this province, which then learns of no new owner.
    #[must_use]
    pub fn is_bill_credit_withheld(&self, key: BillKey) -> bool {
        self.corporate.bills.decisions.get(&key).is_some_and(|decision| decision.is_line_lost)
            || matches!(key.1, BilledNumber::Mobile(msisdn) if home_check::check_home_is_here(self, msisdn).is_err())
    }
}

/// Returns the coverable part of a bill's value-added fee that was refunded in later months, in fen.
pub(crate) fn refunded_charges(state: &State, period: Month, number: BilledNumber) -> Money {
    let BilledNumber::Mobile(msisdn) = number else { return Money::ZERO };
    state.corporate.bills.refunds.get(&(period, msisdn)).into_iter().flatten().map(|(_, amount)| *amount).sum()
}
