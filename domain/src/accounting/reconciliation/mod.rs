//! Reconciliation (对账, accounting 3): our lines against a counterparty's file of one day.
//!
//! ```text
//!  file on a quorum's disks ─▶ TakeFile ─▶ the leader matches (`matching.rs`) ─▶ RecordMatch, in parts ─▶ differences, parked
//!                                              ▲                                                   │
//!                                              └── a neighbouring run, a call or the terms changed ─┘
//! ```
//!
//! A run keeps which of our lines its file names as ranges of line numbers, and a row for each difference alone. Whatever a
//! result rests on can change, and then the run is matched again: so it does not matter in which order files come.

mod custody;
pub mod line_set;
pub mod matching;
mod our_lines;
pub mod queries;
pub mod record;
mod strangers;
pub mod take;
pub mod their_line;

use serde::{Deserialize, Serialize};

use self::line_set::LineSet;
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::words::words;
use crate::base::ids::{CallId, LayoutName, RunId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

words! {
    /// What matching says of a line, in the order in which it is tried (accounting 3.5).
    Class {
        /// A word of it means nothing here.
        Unreadable "unreadable",
        /// 重复: the same key stands once more in this file, or in another day's.
        RepeatedLine "repeated_line",
        /// 无此单: an id of ours that we never gave, or another counterparty's.
        UnknownOrder "unknown_order",
        /// 已撤销: a call that we had given up, and that they have not undone.
        UndoneHere "undone_here",
        /// 逾期受理: a sale that we reversed for lateness.
        LateAcceptance "late_acceptance",
        /// 长款: they have it, our books do not.
        TheirsOnly "theirs_only",
        /// 状态不符: done on one side only.
        StatusDiffers "status_differs",
        /// 金额不符: beyond the tolerance.
        AmountDiffers "amount_differs",
        /// 手续费不符: the amounts agree, the fees do not.
        FeeDiffers "fee_differs",
        /// 跨日: agrees with a line of another day.
        WrongDay "wrong_day",
        /// 平: agrees.
        Matched "matched",
        /// 待对: ours, and they still have time to say it.
        Waiting "waiting",
        /// 短款: ours, and they had their time.
        OursOnly "ours_only",
        /// 存疑: a call whose result is unknown.
        InDoubt "in_doubt",
        /// A charging record that billing has rejected.
        BillingRejected "billing_rejected",
    }
}

impl Class {
    /// True when the two books disagree on such a line.
    #[must_use]
    pub const fn differs(self) -> bool {
        !matches!(self, Self::Matched | Self::Waiting | Self::WrongDay | Self::InDoubt)
    }
}

words! {
    /// Where a run stands.
    RunStatus {
        /// No file has come.
        WaitingForFile "waiting_for_file",
        /// The leader reads our lines.
        Reading "reading",
        /// The file is being matched, for the first time or again.
        Matching "matching",
        /// Nothing differs.
        Matched "matched",
        /// Some differences are not over.
        Differs "differs",
        /// It had differences, and all are over.
        Closed "closed",
    }
}

/// A file that was taken; its bytes are a paper on the disks of a quorum.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TakenFile {
    /// SHA-256 of its bytes, under which the paper is kept.
    pub sha256: [u8; 32],
    /// Its layout.
    pub layout: LayoutName,
    /// The version of a layout that was set at the door; 0 for one that comes with the program.
    pub layout_version: u32,
    /// Number of its lines, without the total.
    pub lines: u64,
    /// Plain sum of the amounts of its done lines, in fen.
    pub sum: Money,
    /// Opening and closing balance of a custody statement, in fen.
    pub balances: Option<(Money, Money)>,
    /// Who has sent it; may be empty.
    pub by: String,
}

/// Number and plain sum of some lines.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Count {
    /// Number of lines.
    pub lines: u64,
    /// Sum of their amounts, in fen.
    pub sum: Money,
}

impl Count {
    /// Adds one line. The sum stops at the end of 64 bits: a file may say anything.
    pub(crate) fn add(&mut self, amount: Money) {
        self.lines += 1;
        self.sum = Money::fen(self.sum.as_fen().saturating_add(amount.as_fen()));
    }
}

/// What matching has found, beside the differences.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MatchResult {
    /// By class, as they were then; later files take lines from those that wait.
    pub(crate) counts: Vec<(Class, Count)>,
    /// True when so much differs that the file or the layout is most likely the wrong one: nothing is posted.
    pub flooded: bool,
    /// True when there was no agreement: nothing is posted.
    pub no_agreement: bool,
    /// Fees that the file charges, less those that it gives back; in fen.
    pub fees: Money,
    /// Our lines of its own day.
    pub(crate) own: LineSet,
    /// Our lines that the file accounts for.
    pub(crate) named: LineSet,
    /// Lines of other days whose being named by another file changes this result.
    pub(crate) depends: LineSet,
    /// Of `named`, those of other days.
    pub(crate) took: Vec<(BusinessDay, Count)>,
    /// Days whose lines have stopped waiting with this file.
    pub(crate) expires: Vec<BusinessDay>,
    /// Calls that were given up, of which the file has the debit (`false`) or its undoing (`true`), and not both.
    pub(crate) halves: Vec<(CallId, bool)>,
    /// Calls that were still under way; it is matched again when one has ended.
    pub(crate) open_calls: Vec<CallId>,
    /// True when its day was not cut yet; it is matched again then.
    pub(crate) day_was_open: bool,
}

/// The reconciliation (批次) of one counterparty and one day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// Run id.
    pub id: RunId,
    /// Whose file it is about.
    pub counterparty: Counterparty,
    /// The day of the file.
    pub day: BusinessDay,
    /// Every version of the file with the log time at which it was taken; the last is in force.
    pub files: Vec<(TakenFile, LogTime)>,
    /// Rises whenever it has to be matched anew; a result of an earlier pass is not taken.
    pub pass: u32,
    /// The newest complete result.
    pub result: Option<std::sync::Arc<MatchResult>>,
    /// True from then until the result of that pass is in.
    pub(crate) stale: bool,
    /// Digest of the result that is coming in, and the number of its next part.
    pub(crate) receiving: Option<(u128, u32)>,
    /// Of the file's fees, what settlements have taken; in fen.
    pub(crate) fees_settled: Money,
}

impl Run {
    /// The file in force.
    #[must_use]
    pub fn file(&self) -> Option<&TakenFile> {
        self.files.last().map(|(file, _)| file)
    }

    /// Its result, unless that says that the file is most likely the wrong one.
    pub(crate) fn trusted(&self) -> Option<&MatchResult> {
        self.result.as_deref().filter(|result| !result.flooded)
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct RunRows {
    pub(crate) runs: Table<RunId, Run, 16>,
    pub(crate) by_day: Table<(PartyKey, BusinessDay), RunId, 64>,
    /// Runs that are stale, or will be when a call or their day has ended.
    pub(crate) watched: Table<RunId, (), 64>,
}
