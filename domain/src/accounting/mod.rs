//! Accounting: CDRs, reconciliation, balancing, settlement and day-end close (计费话单, 对账, 平账, 结算, 轧账; source
//! §5.2, §8).
//!
//! ```text
//!  money moves ─▶ cdrs/   one CDR, in the home province ──────▶ files for billing, and their receipts
//!             └─▶ clearing/  one entry per counterparty ──┬───▶ reconciliation/ ─▶ balancing/  suspense, adjustments
//!                         fees/ price each delivery       ├───▶ settlement/     ─▶ payouts, the custody statement
//!  midnight ────▶ days/   the cut ─▶ K1 to K9 ────────────┴───▶ inter-province positions ─▶ certificate
//! ```
//!
//! CDRs and clearing entries are written to the journal with gapless numbers; the state keeps only totals. Money moves
//! only in `apply`. Long computations (matching, rendering, day-end checks) are pure functions that run outside it and
//! submit their results as commands. "Accounting 3.5" in comments refers to that section of `docs/ACCOUNTING.md`.

pub mod alarms;
pub mod balancing;
pub mod cash;
pub mod cdrs;
pub(crate) mod check;
pub mod clearing;
pub mod counterparty;
pub mod days;
pub(crate) mod events;
pub mod fees;
pub mod general_ledger;
mod named_enum;
pub mod notes;
pub(crate) mod posting;
pub mod reconciliation;
pub(crate) mod retention;
pub mod settlement;
pub mod terms;

use serde::{Deserialize, Serialize};

pub use self::counterparty::{Counterparty, PartyKey};
use self::named_enum::named_enum;
use crate::base::time::{BusinessDay, LogTime};
use crate::ledger::books::Books;

/// The journal stream of CDRs. The value collides with no row id.
pub const CDRS: u64 = u64::MAX - 3;
/// The journal stream of closed CDR files, indexed by file number.
pub const CDR_FILES: u64 = u64::MAX - 4;

/// Returns the journal stream whose only record is the certificate of `day`.
#[must_use]
pub const fn certificate_stream(day: BusinessDay) -> u64 {
    counterparty::stream(counterparty::CERTIFICATES, day.0 as u64)
}

/// The accounting tables.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct AccountingRows {
    pub(crate) terms: terms::TermsRows,
    pub(crate) cdrs: cdrs::CdrRows,
    pub(crate) clearing: clearing::ClearingRows,
    pub(crate) fees: fees::FeeRows,
    pub(crate) runs: reconciliation::RunRows,
    pub(crate) balancing: balancing::BalancingRows,
    pub(crate) settlements: settlement::SettlementRows,
    pub(crate) cash: cash::CashRows,
    pub(crate) days: days::DayRows,
    pub(crate) ledger: general_ledger::LedgerRows,
    /// Postings made by accounting itself, tracked separately to distinguish them from trade.
    pub(crate) moved: Books,
    /// Alarms for one-time events, oldest first.
    pub(crate) raised: Vec<Alarm>,
}

named_enum! {
    /// The cause of an alarm (accounting 8.2).
    AlarmCode {
        /// A counterparty's file is overdue.
        FileMissing "file_missing",
        /// Billing has not sent the receipt for a CDR file in time.
        CdrReceiptMissing "cdr_receipt_missing",
        /// A reconciliation run keeps failing, or its result cannot be posted.
        RunBlocked "run_blocked",
        /// An existing file has a CDR file's name but different contents.
        CdrFileDiffers "cdr_file_differs",
        /// CDR files or blobs cannot be written.
        DiskFailed "accounting_disk_failed",
        /// No responding replica has some journal records, and operators have not accepted the loss.
        JournalLoss "journal_loss",
        /// The scrub found damage that it could not repair.
        DamageUnrepaired "damage_unrepaired",
        /// A node's disk is nearly full.
        DiskSpaceLow "disk_space_low",
        /// Two leaders computed different results for the same task.
        ResultDiffers "accounting_result_differs",
        /// One log entry cut more than three days.
        LogTimeJumped "log_time_jumped",
        /// A suspense item is older than its agreement allows.
        SuspenseOld "suspense_old",
        /// An SP's debt is older than its agreement allows.
        SpOwes "sp_owes",
        /// A settlement was not drawn, approved, instructed, paid or received by its due date.
        SettlementLate "settlement_late",
        /// A day-end check failed.
        CloseFailed "close_failed",
        /// Two provinces disagree on a day.
        ClearingDiffers "clearing_differs",
        /// This province booked an event that the responding province does not have.
        ClearingWithoutEvent "clearing_without_event",
        /// This province's net debt to the others exceeds the cap.
        ProvinceExposed "province_exposed",
        /// The custody balance plus current receivables does not cover client money.
        CustodyShort "custody_short",
        /// A custody statement has a debit that is neither applied nor resolved.
        CustodyDebitUnexplained "custody_debit_unexplained",
        /// A custody statement does not open with the closing balance of the one before it.
        CustodyStatementGap "custody_statement_gap",
        /// A user has replaced a custody statement or an account's opening balance.
        CustodyStatementReplaced "custody_statement_replaced",
        /// A node's inbox has an entry that was refused or cannot be imported.
        InboxFileLeft "inbox_file_left",
        /// Payouts are held after a restore.
        PayoutsHeld "payouts_held",
        /// A node's backup has not been brought up to date for five minutes.
        BackupStale "backup_stale",
        /// An SP keeps failing on a webhook that is sent alone.
        WebhookFailing "webhook_failing",
        /// The sender of a returned receipt is in debt, which stops all returns.
        ReturnWithoutReceipt "return_without_receipt",
    }
}

/// A condition that needs the attention of finance staff.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alarm {
    /// The cause.
    pub code: AlarmCode,
    /// Ids, names and figures that identify the subject.
    pub about: String,
    /// Log time at which the condition began.
    pub since: LogTime,
}
