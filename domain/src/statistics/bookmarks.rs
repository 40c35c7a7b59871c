//! Journal streams that point to rare records, so that a report finds them without reading the purchases in between
//! (decision 0520).

use serde::{Deserialize, Serialize};

use crate::accounting::cdrs::CdrKind;
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::Counterparty;
use crate::ledger::LedgerAccount;
use crate::state::journal::JournalBody;

/// The ledger accounts of [`Topic::BackOffice`]. No purchase posts to them unless it fails.
const BACK_OFFICE: [LedgerAccount; 14] = [
    LedgerAccount::Suspense,
    LedgerAccount::SettlementAccount,
    LedgerAccount::PayoutsInFlight,
    LedgerAccount::WrittenOff,
    LedgerAccount::CashInTransit,
    LedgerAccount::BankCharges,
    LedgerAccount::InterestIncome,
    LedgerAccount::OutputVat,
    LedgerAccount::InputVat,
    LedgerAccount::OwnFunds,
    LedgerAccount::RetainedEarnings,
    LedgerAccount::ReceiptsReturning,
    LedgerAccount::BonusExpense,
    LedgerAccount::ClaimsPayable,
];

/// A class of rare records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Topic {
    /// The CDRs of refunds.
    RefundCdrs,
    /// The clearing entries of SPs' refunds.
    SpRefunds,
    /// Postings to `tax_payable`.
    Tax,
    /// Postings to the accounts of settlement, suspense and the operator's own books.
    BackOffice,
}

impl Topic {
    /// All topics, in declaration order.
    pub(super) const ALL: [Self; 4] = [Self::RefundCdrs, Self::SpRefunds, Self::Tax, Self::BackOffice];

    /// Returns the id of the topic's journal stream.
    #[must_use]
    pub const fn stream(self) -> u64 {
        u64::MAX - 34 - self as u64
    }

    /// Returns the topic that has all postings of the ledger account called `name`, if there is one.
    #[must_use]
    pub fn of_account(name: &str) -> Option<Self> {
        if name == LedgerAccount::TaxPayable.to_string() {
            return Some(Self::Tax);
        }
        BACK_OFFICE.iter().any(|account| account.to_string() == name).then_some(Self::BackOffice)
    }

    pub(super) fn includes(self, body: &JournalBody) -> bool {
        match (self, body) {
            (Self::RefundCdrs, JournalBody::Charged(cdr)) => cdr.kind == CdrKind::Refund,
            (Self::SpRefunds, JournalBody::Cleared(entry)) => {
                entry.kind == ClearingKind::Refund && matches!(entry.counterparty, Counterparty::Sp(_))
            }
            (Self::Tax, JournalBody::Posted { postings, .. }) => {
                postings.iter().any(|(account, _)| matches!(account, LedgerAccount::TaxPayable))
            }
            (Self::BackOffice, JournalBody::Posted { postings, .. }) => {
                postings.iter().any(|(account, _)| BACK_OFFICE.contains(account))
            }
            _ => false,
        }
    }
}

/// The records of one topic in a log entry. It follows them in the same entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bookmark {
    /// The topic.
    pub topic: Topic,
    /// Gapless sequence number within the topic, from 1.
    pub number: u64,
    /// The offsets of the records within the entry, ascending.
    pub offsets: Vec<u16>,
}
