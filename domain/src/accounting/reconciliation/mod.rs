//! Reconciliation (对账, accounting 3): compares our clearing entries with a counterparty's file for one day.
//!
//! ```text
//!  file on a quorum's disks ─▶ ImportFile ─▶ the leader matches (`matching.rs`) ─▶ RecordMatch, in parts ─▶ differences, parked
//!                                              ▲                                                   │
//!                                              └── a neighbouring run, a call or the terms changed ─┘
//! ```
//!
//! A run stores the matched entries as ranges of numbers, and a row only for each difference. It is rematched whenever
//! an input changes, so files may arrive in any order.

pub mod bank_statements;
pub(crate) mod coverage;
mod custody;
mod disputes;
pub mod entry_set;
mod file_fees;
pub mod import;
pub mod matching;
mod originals;
mod our_entries;
pub mod queries;
pub mod record;
pub mod their_line;
pub(crate) mod unmatched;

use serde::{Deserialize, Serialize};

use self::entry_set::EntrySet;
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::fees::channel::ChannelFees;
use crate::base::ids::{CallId, LayoutName, RunId};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

/// Minimum retention of a run, in days.
pub(crate) const RUN_DAYS: u32 = 120;

named_enum! {
    /// The classification of a line by matching, in order of precedence (accounting 3.5).
    Class {
        /// A field has an unrecognized value.
        Unreadable "unreadable",
        /// 重复: the same key already occurs in this file or in another day's.
        RepeatedLine "repeated_line",
        /// 退单: a chargeback or its reversal.
        Chargeback "chargeback",
        /// 无此单: our id was never issued, or belongs to another counterparty.
        UnknownOrder "unknown_order",
        /// 已撤销: we abandoned the call, but they have not undone it.
        UndoneHere "undone_here",
        /// 逾期受理: we reversed the sale because the SP was late.
        LateAcceptance "late_acceptance",
        /// 长款: they have it, our books do not.
        TheirsOnly "theirs_only",
        /// 状态不符: successful on one side only.
        StatusDiffers "status_differs",
        /// 金额不符: the amounts differ by more than the tolerance.
        AmountDiffers "amount_differs",
        /// 手续费不符: the amounts agree, the fees do not.
        FeeDiffers "fee_differs",
        /// 跨日: matches an entry of another day.
        WrongDay "wrong_day",
        /// 平: both sides agree.
        Matched "matched",
        /// 待对: only we have it, and a later file may still list it.
        Waiting "waiting",
        /// 短款: only we have it, and the waiting period has ended.
        OursOnly "ours_only",
        /// 存疑: a call whose result is unknown.
        InDoubt "in_doubt",
        /// A CDR that billing rejected.
        BillingRejected "billing_rejected",
    }
}

impl Class {
    /// Returns `true` if the class is a disagreement between the two sides.
    #[must_use]
    pub const fn differs(self) -> bool {
        !matches!(self, Self::Matched | Self::Waiting | Self::WrongDay | Self::InDoubt)
    }
}

named_enum! {
    /// The status of a run.
    RunStatus {
        /// No file has been received.
        WaitingForFile "waiting_for_file",
        /// The leader is reading our clearing entries.
        Reading "reading",
        /// The file is being matched, for the first time or again.
        Matching "matching",
        /// Nothing differs.
        Matched "matched",
        /// Some differences are unresolved.
        Differs "differs",
        /// All differences are resolved.
        Closed "closed",
    }
}

/// An imported file. Its contents are stored as a blob on a quorum of replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedFile {
    /// SHA-256 of the contents, which is the blob's key.
    pub sha256: [u8; 32],
    /// The name of the file's layout.
    pub layout: LayoutName,
    /// The version of a layout set through the API; 0 for a built-in layout.
    pub layout_version: u32,
    /// Number of lines, excluding the total.
    pub lines: u64,
    /// Sum of the unsigned amounts of the `done` lines, in fen.
    pub sum: Money,
    /// Opening and closing balance of a custody statement, in fen.
    pub balances: Option<(Money, Money)>,
    /// The account and the days that were read.
    pub scope: FileScope,
}

impl ImportedFile {
    /// Returns the first day that the file of `day` covers.
    pub(crate) fn first_day(&self, day: BusinessDay) -> BusinessDay {
        self.scope.first_day.map_or(day, |first| first.min(day))
    }
}

/// The account and the days that were read from a file, which may contain others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileScope {
    /// The number of the custody account, or our merchant number with a channel; empty if none was required.
    pub account: String,
    /// The day of the previous statement at the time of the import. Statements up to that day were skipped.
    pub after_day: Option<BusinessDay>,
    /// The first day of a statement; `None` for the day of the run.
    pub first_day: Option<BusinessDay>,
    /// A statement's balance after each day that has entries, in fen and in order of day.
    pub closings: Vec<(BusinessDay, Money)>,
    /// The statements that were read, by closing day, for comparison with later files that repeat them.
    pub days: Vec<StatementDay>,
}

/// The statements of one account in a file that close on the same day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatementDay {
    /// The date of the closing balance.
    pub day: BusinessDay,
    /// The opening balance, in fen.
    pub opening: Money,
    /// The closing balance, in fen.
    pub closing: Money,
    /// A checksum of the entries, comparable between files of one layout.
    pub checksum: u32,
    /// The creation time or the end of the period, whichever is earlier, if the file states one.
    pub as_of: Option<LogTime>,
}

/// The end of the name of every layout whose files are dispute files.
pub const DISPUTES_SUFFIX: &str = "_disputes";

impl ImportedFile {
    /// Returns `true` for a file of chargebacks, which complements the day's transaction file.
    #[must_use]
    pub fn is_dispute_file(&self) -> bool {
        self.layout.to_string().ends_with(DISPUTES_SUFFIX)
    }
}

/// The count and unsigned total of a set of lines.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Count {
    /// Number of lines.
    pub lines: u64,
    /// Sum of their amounts, in fen.
    pub sum: Money,
}

impl Count {
    /// Adds one line. The sum saturates, because file contents are untrusted.
    pub(crate) fn add(&mut self, amount: Money) {
        self.lines += 1;
        self.sum = Money::fen(self.sum.as_fen().saturating_add(amount.as_fen()));
    }
}

/// The result of matching, apart from the differences.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MatchResult {
    /// Counts by class at the time of matching. Later files may match entries counted as waiting.
    pub(crate) counts: Vec<(Class, Count)>,
    /// `true` if so many lines differ that the file or layout is probably wrong. Nothing is posted.
    pub flooded: bool,
    /// `true` if there was no agreement. Nothing is posted.
    pub no_agreement: bool,
    /// `true` if some of our entries or rows are in an accepted journal loss. One-sided lines are not posted.
    pub incomplete: bool,
    /// Completed payments in the file, without disputes, charges and interest, in fen.
    pub sales: Money,
    /// The same for refunds, voids and other transactions in the opposite direction; not negative.
    pub returns: Money,
    /// Fees charged in the file, net of returned fees, in fen.
    pub fees: Money,
    /// Fees that were posted with the entries that the file lists or stops waiting for, in fen.
    pub accrued_fees: Money,
    /// The amount by which the lines of class `fee_differs` exceed their agreed fees, in fen.
    pub excess_fees: Money,
    /// The rest of `fees`, in fen, if it is to be posted to `channel_fees`; otherwise zero.
    pub(crate) added_fees: Money,
    /// The plan with which the fees were compared.
    pub(crate) fee_plan: Option<ChannelFees>,
    /// `true` if there was only a dispute file, so that the result says nothing about our entries.
    pub(crate) disputes_only: bool,
    /// Digest of the chargebacks and reversals that the run books, if there are any.
    pub(crate) disputes: Option<u128>,
    /// `true` if a chargeback or reversal is not booked because another line has reported it.
    pub(crate) repeats_disputes: bool,
    /// Number of days before the run's own that a channel's file also covers.
    pub(crate) earlier_days: u32,
    /// Our entries of the days that the file covers.
    pub(crate) own: EntrySet,
    /// Our entries that the file accounts for.
    pub(crate) listed: EntrySet,
    /// Entries that change this result if another file lists them.
    pub(crate) depends: EntrySet,
    /// Counts of the `listed` entries that belong to other days.
    pub(crate) from_other_days: Vec<(BusinessDay, Count)>,
    /// By day, the net that we owe for the own entries that the file omits, and the negated net of the other days'
    /// entries that it lists, in fen.
    pub(crate) deferred: Vec<(BusinessDay, Money)>,
    /// Days of the runs whose entries stopped waiting with this file.
    pub(crate) expires: Vec<BusinessDay>,
    /// Abandoned calls for which the file has either the debit (`false`) or its void (`true`), but not both.
    pub(crate) halves: Vec<(CallId, bool)>,
    /// Calls that were still in flight. The run is rematched when one completes.
    pub(crate) open_calls: Vec<CallId>,
    /// `true` if the day was not cut yet. The run is rematched after the cut.
    pub(crate) day_was_open: bool,
}

/// The postings of a run to its counterparty's account, in fen; positive if we owe them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunPostings {
    /// Fees beyond those accrued.
    pub fees: Money,
    /// Those fees, the parked differences and their automatic resolutions.
    pub(crate) carried: Money,
}

/// A reconciliation run (批次) for one counterparty and one day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// Run id.
    pub id: RunId,
    /// The counterparty that sends the file.
    pub counterparty: Counterparty,
    /// The day of the file.
    pub day: BusinessDay,
    /// Every version of the file with the log time of its import and its uploader. The last is the active one.
    pub files: Vec<(ImportedFile, LogTime, String)>,
    /// Every version of the day's dispute file, like `files`.
    pub dispute_files: Vec<(ImportedFile, LogTime, String)>,
    /// The totals posted so far.
    pub posted: RunPostings,
    /// Incremented whenever the run must be rematched. Results of earlier passes are ignored.
    pub pass: u32,
    /// The newest complete result.
    pub result: Option<std::sync::Arc<MatchResult>>,
    /// `true` from a request to rematch until the result of that pass is recorded.
    pub(crate) stale: bool,
    /// Digest of the result being received, and the number of its next part.
    pub(crate) receiving: Option<(u128, u32)>,
    /// The part of the posted fees already included in settlements, in fen.
    pub(crate) fees_settled: Money,
}

impl Run {
    pub(crate) const fn is_of_sp(&self) -> bool {
        matches!(self.counterparty, Counterparty::Sp(_))
    }

    /// Returns the active version of the file.
    #[must_use]
    pub fn file(&self) -> Option<&ImportedFile> {
        self.files.last().map(|(file, ..)| file)
    }

    /// Returns every version of the transaction file and of the dispute file.
    pub fn all_files(&self) -> impl Iterator<Item = &(ImportedFile, LogTime, String)> {
        self.files.iter().chain(&self.dispute_files)
    }

    /// Returns the active versions of the transaction file and of the dispute file, in that order.
    pub fn active_files(&self) -> impl Iterator<Item = &(ImportedFile, LogTime, String)> {
        self.files.last().into_iter().chain(self.dispute_files.last())
    }

    /// Returns the version that `file` repeats, from 1. In a flooded run only the active version counts, so that an
    /// earlier one can replace a wrong file.
    pub(crate) fn repeated_version(&self, file: &ImportedFile) -> Option<u32> {
        let versions = if file.is_dispute_file() { &self.dispute_files } else { &self.files };
        let version = 1 + versions.iter().rposition(|(known, ..)| {
            (known.sha256, known.layout, known.layout_version) == (file.sha256, file.layout, file.layout_version)
        })?;
        (version == versions.len() || self.result.as_ref().is_none_or(|result| !result.flooded))
            .then_some(version as u32)
    }

    /// Returns the day on which a statement entry dated `booked_on` changed the balance: the nearest day that the
    /// statement covers.
    #[must_use]
    pub fn bank_day(&self, booked_on: Option<BusinessDay>) -> BusinessDay {
        booked_on.zip(self.file()).map_or(self.day, |(day, file)| day.clamp(file.first_day(self.day), self.day))
    }

    /// Returns the first day whose clearing entries the result accounts for.
    pub(crate) fn first_covered_day(&self) -> BusinessDay {
        BusinessDay(self.day.0.saturating_sub(self.trusted().map_or(0, |result| result.earlier_days)))
    }

    /// Returns the result, unless it is flooded or lacks the transaction file.
    pub(crate) fn trusted(&self) -> Option<&MatchResult> {
        self.result.as_deref().filter(|result| !result.flooded && !result.disputes_only)
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct RunRows {
    pub(crate) runs: Table<RunId, Run, 16>,
    pub(crate) by_day: Table<(PartyKey, BusinessDay), RunId, 64>,
    /// The custody accounts for which a statement was imported.
    pub(crate) custody_accounts: Vec<Counterparty>,
    /// Runs that are stale, or will be when a call completes or their day is cut.
    pub(crate) watched: Table<RunId, (), 64>,
    /// The blobs of the last files of pruned runs, except those of SPs, and of pruned phone bill files.
    /// They are accounting records (accounting 8.3).
    pub(crate) archived_files: Table<[u8; 32], (), 64>,
}
