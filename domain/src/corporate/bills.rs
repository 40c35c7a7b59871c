//! Billing's monthly files, and the decision about each number's bill.

use serde::{Deserialize, Serialize};

use crate::base::billed_number::BilledNumber;
use crate::base::ids::{CallId, Msisdn, PayerId};
use crate::base::money::Money;
use crate::base::month::Month;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::corporate::coverages::{CoverageRule, ItemAmounts};
use crate::corporate::payers::Funding;
use crate::rails::call::Subject;

/// The number of past months whose bills are accepted.
pub const OPEN_PERIODS: u32 = 3;

/// The largest fee of one item, and the largest expiring credit: one million yuan.
pub const FEE_MAX: Money = Money::yuan(1_000_000);

/// The number of open calls at which a file waits for the ISMP. The node runs 256 calls of a rail at once, so half of
/// them remain for purchases.
pub const OPEN_CREDITS_MAX: usize = 128;

/// Returns `true` if bills of `period` are accepted in the month `current`: the period has ended, and is one of the
/// last [`OPEN_PERIODS`].
#[must_use]
pub fn is_period_open(period: Month, current: Month) -> bool {
    (current.minus(OPEN_PERIODS)..current).contains(&period)
}

/// The period and the number of a bill.
pub type BillKey = (Month, BilledNumber);

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct BillRows {
    pub(crate) files: Table<u32, BillFile, 32>,
    /// The number of the newest file.
    pub(crate) last_file: u32,
    pub(crate) decisions: Table<(Month, BilledNumber), BillDecision, 64>,
    /// The decisions whose call awaits the ISMP.
    pub(crate) open_credits: Vec<(BillKey, PayerId)>,
    pub(crate) totals: Table<(Month, PayerId), CoveredTotals, 32>,
    /// The net amount of a month's charges to a phone bill that no company may cover, in fen.
    pub(crate) uncoverable: Table<(Month, Msisdn), Money, 64>,
    /// The amount of each refund or reversal that returned a month's coverable charge in a later month, in fen.
    pub(crate) refunds: Table<(Month, Msisdn), Vec<(Subject, Money)>, 64>,
}

/// One number's bill for one month.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PhoneBill {
    /// The billed number.
    pub number: BilledNumber,
    /// The billed month.
    pub period: Month,
    /// The fee of each item, in fen.
    pub fees: ItemAmounts,
    /// Credit on the phone bill that does not carry over to the next month (不可结转金额), in fen.
    pub expiring_credit: Money,
}

impl PhoneBill {
    /// Returns the sum of the fees less the expiring credit, in fen, or zero if the credit is larger.
    #[must_use]
    pub fn payable(&self) -> Money {
        (self.fees.into_iter().sum::<Money>() - self.expiring_credit).max(Money::ZERO)
    }
}

/// A description of a bill file. Its contents are stored as a blob on a quorum of replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillFileSummary {
    /// SHA-256 of the contents, which is the blob's key.
    pub sha256: [u8; 32],
    /// The month of the upload. It determines the periods whose lines are accepted, so that each reading of the file
    /// yields the same bills.
    pub uploaded_in: Month,
    /// The number of lines, without the header and empty lines.
    pub lines: u32,
    /// The number of invalid lines.
    pub rejected: u32,
    /// The number of valid lines whose bill has an invalid line.
    pub held_back: u32,
    /// The number of bills that the other lines form.
    pub bills: u32,
    /// The periods of these bills, ascending.
    pub periods: Vec<Month>,
    /// The sum of the fees of these bills, in fen.
    pub total: Money,
}

/// An imported bill file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillFile {
    /// Sequence number, from 1.
    pub number: u32,
    /// The description of the contents.
    pub summary: BillFileSummary,
    /// Log time of the import.
    pub imported_at: LogTime,
    /// The user who uploaded the file.
    pub imported_by: String,
    /// The number of bills that have been processed, in the order of their first lines.
    pub cursor: u32,
    /// The number of bills that another file has decided, and that this one does not change.
    pub already_decided: u32,
    /// The number of bills that wait for the result of the call for an earlier version.
    pub waiting: u32,
    /// The number of bills whose period became too old before they were processed.
    pub expired: u32,
    /// The number of bills that were not processed, because the file was cancelled.
    pub cancelled: u32,
    /// The sum that companies were charged, less what corrections have returned, in fen.
    pub covered: Money,
    /// The number of this file's decisions, indexed by `BillStatus as usize`.
    pub(crate) counts: [u32; 6],
}

impl BillFile {
    /// Returns the number of this file's decisions that have `status`.
    #[must_use]
    pub const fn count(&self, status: BillStatus) -> u32 {
        self.counts[status as usize]
    }

    /// Returns the number of bills that are still to be processed.
    #[must_use]
    pub const fn remaining(&self) -> u32 {
        self.summary.bills - self.cursor - self.cancelled
    }

    /// Returns `true` if every bill has been processed or cancelled, and no credit awaits the ISMP.
    #[must_use]
    pub const fn is_done(&self) -> bool {
        self.remaining() == 0 && self.waiting == 0 && self.count(BillStatus::Crediting) == 0
    }
}

named_enum! {
    /// Life cycle of one version of a decided bill.
    BillStatus {
        /// No company covered the number in the period. Final.
        NotCovered "not_covered",
        /// The company's part is zero. Final.
        NothingToCredit "nothing_to_credit",
        /// The company's part, or the change of that part, awaits the ISMP.
        Crediting "crediting",
        /// The phone bill was credited and the company was charged. Final.
        Credited "credited",
        /// The ISMP made no change, and the company pays what it paid before. Final.
        CreditDeclined "credit_declined",
        /// The ISMP never responded. The company was charged, and reconciliation determines the result.
        CreditInDoubt "credit_in_doubt",
    }
}

impl BillStatus {
    /// Returns `true` if the company has been charged for its part of this version.
    #[must_use]
    pub const fn is_charged(self) -> bool {
        matches!(self, Self::Credited | Self::CreditInDoubt)
    }
}

named_enum! {
    /// The reason why a company pays less than its rule covers.
    BillLimit {
        /// The payer account is overdue or closed, or the customer is not active.
        Paused "paused",
        /// The payer account's monthly limit or its funds are exhausted.
        Funds "funds",
    }
}

/// The decision about one number's bill for one month.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillDecision {
    /// The number of the file that had this version of the bill.
    pub file: u32,
    /// The decided version of the bill.
    pub(crate) bill: PhoneBill,
    /// The payer account that covered the number in the period.
    pub payer: Option<PayerId>,
    /// The rule of that coverage, which a correction needs even if the member has left.
    pub(crate) rule: Option<CoverageRule>,
    /// Current status.
    pub status: BillStatus,
    /// The company's part of each item, in fen, including a change that awaits the ISMP.
    pub covered: ItemAmounts,
    /// The sources of the company's part.
    pub funding: Funding,
    /// The reason why the company's part is less than the rule covers.
    pub limit: Option<BillLimit>,
    /// Whether the member lost the number while a credit was open.
    pub(crate) is_line_lost: bool,
    /// The change whose call is open or in doubt.
    pub(crate) change: Option<Box<BillChange>>,
    /// A later version that waits for the result of `change`, with the number of its file.
    pub(crate) next_version: Option<Box<(u32, PhoneBill)>>,
    /// Whether a refund waits for the result of `change`.
    pub(crate) has_waiting_refund: bool,
    /// The calls that credit the company's part to the phone bill, and that correct it.
    pub(crate) calls: Vec<CallId>,
}

impl BillDecision {
    /// Returns the part that remains for the member after the expiring credit, in fen.
    #[must_use]
    pub fn member(&self) -> Money {
        (self.bill.payable() - self.funding.total()).max(Money::ZERO)
    }

    /// Returns the number of the file whose version waits for the result of an earlier call.
    #[must_use]
    pub fn waiting_file(&self) -> Option<u32> {
        self.next_version.as_ref().map(|next| next.0)
    }

    /// Returns the part of each item for which the company has been charged, in fen.
    pub(crate) fn charged(&self) -> ItemAmounts {
        match &self.change {
            Some(change) if self.status == BillStatus::Crediting => difference(&self.covered, &change.items),
            _ => self.covered,
        }
    }
}

/// A change of the company's part of a bill. Amounts are in fen, and negative where the part falls.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BillChange {
    /// The number of the file that has caused it; `None` for a refund.
    pub(crate) file: Option<u32>,
    pub(crate) items: ItemAmounts,
    pub(crate) funding: Funding,
}

/// Returns `left` less `right`, item by item.
pub(crate) fn difference(left: &ItemAmounts, right: &ItemAmounts) -> ItemAmounts {
    std::array::from_fn(|item| left[item] - right[item])
}

/// The bills of one period for which a payer account was charged.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CoveredTotals {
    /// The number of bills.
    pub bills: u32,
    /// The sum of each item, in fen.
    pub items: ItemAmounts,
}

impl CoveredTotals {
    /// Adds the covered amounts of one bill, which counts unless they are zero.
    pub(crate) fn add_bill(&mut self, covered: &ItemAmounts) {
        self.bills += u32::from(*covered != ItemAmounts::default());
        self.items.iter_mut().zip(covered).for_each(|(sum, amount)| *sum += *amount);
    }

    /// Subtracts the covered amounts of a bill that was added.
    pub(crate) fn remove_bill(&mut self, covered: &ItemAmounts) {
        self.bills -= u32::from(*covered != ItemAmounts::default());
        self.items.iter_mut().zip(covered).for_each(|(sum, amount)| *sum -= *amount);
    }
}
