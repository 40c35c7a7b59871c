//! Accounting (计费话单, 对账, 平账, 结算, 轧账; source §5.2, §8).
//!
//! ```text
//!  money moves ─▶ cdrs/   one charging record, at home ───────▶ files for billing, and their receipts
//!             └─▶ lines/  one line for each counterparty ─┬───▶ reconciliation/ ─▶ balancing/  suspense, adjustments
//!                         fees/ price each delivery       ├───▶ settlement/     ─▶ payouts, the custody statement
//!  midnight ────▶ days/   the cut ─▶ K1 to K9 ────────────┴───▶ positions between provinces ─▶ certificate
//! ```
//!
//! Records and lines go to the journal, numbered without a gap; the state keeps sums. What moves money is decided in `apply`.
//! Long work (matching, rendering, the day's checks) is done by pure functions outside it, and their result is a command.

pub mod alarms;
pub mod balancing;
pub mod cdrs;
pub(crate) mod check;
pub mod counterparty;
pub mod days;
pub(crate) mod events;
pub mod fees;
pub(crate) mod forget;
pub mod lines;
pub mod noted;
pub(crate) mod posting;
pub mod reconciliation;
pub mod settlement;
pub mod terms;
mod words;

use serde::{Deserialize, Serialize};

pub use self::counterparty::{Counterparty, PartyKey};
use self::words::words;
use crate::base::time::{BusinessDay, LogTime};
use crate::ledger::books::Books;

/// The journal's stream of charging records; no id has these bits.
pub const CDRS: u64 = u64::MAX - 3;
/// The journal's stream of closed CDR files, by file number.
pub const CDR_FILES: u64 = u64::MAX - 4;

/// The journal's stream whose only record is the certificate of `day`.
#[must_use]
pub const fn certificate_stream(day: BusinessDay) -> u64 {
    counterparty::stream(counterparty::CERTIFICATES, day.0 as u64)
}

/// The accounting tables.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct AccountingRows {
    pub(crate) terms: terms::TermsRows,
    pub(crate) cdrs: cdrs::CdrRows,
    pub(crate) lines: lines::LineRows,
    pub(crate) fees: fees::FeeRows,
    pub(crate) runs: reconciliation::RunRows,
    pub(crate) balancing: balancing::BalancingRows,
    pub(crate) settlements: settlement::SettlementRows,
    pub(crate) days: days::DayRows,
    /// What accounting itself has posted, so that trade can be told from it.
    pub(crate) moved: Books,
    /// Alarms about something that happened once, the newest last.
    pub(crate) raised: Vec<Alarm>,
}

words! {
    /// The cause of an alarm (accounting 8.2).
    AlarmCode {
        /// A counterparty's file is overdue.
        FileMissing "file_missing",
        /// Billing has not answered a CDR file in time.
        CdrReceiptMissing "cdr_receipt_missing",
        /// A file under a CDR file's name has other bytes.
        CdrFileDiffers "cdr_file_differs",
        /// CDR files or papers can not be written.
        DiskFailed "accounting_disk_failed",
        /// Two leaders have computed different results of the same work.
        ResultDiffers "accounting_result_differs",
        /// More than three midnights were cut by one log entry.
        LogTimeJumped "log_time_jumped",
        /// A suspense item is older than its agreement allows.
        SuspenseOld "suspense_old",
        /// An SP's debt is older than its agreement allows.
        SpOwes "sp_owes",
        /// A check of a day does not hold.
        CloseFailed "close_failed",
        /// Two provinces disagree on a day.
        ClearingDiffers "clearing_differs",
        /// This province had booked an event that the asked province never had.
        ClearingWithoutEvent "clearing_without_event",
        /// This province owes the others more than the cap.
        ProvinceExposed "province_exposed",
        /// The custody account and what is due do not cover client money.
        CustodyShort "custody_short",
    }
}

/// Something that the finance desk has to look at.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alarm {
    /// Its cause.
    pub code: AlarmCode,
    /// Ids, names and figures of what it concerns.
    pub about: String,
    /// Log time from which on it holds.
    pub since: LogTime,
}
