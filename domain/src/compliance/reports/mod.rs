//! The regulator's monthly report (监管报表, compliance 6.3).
//!
//! ```text
//!  the month's last cut ─▶ month end ─staff request─▶ pending edition ─the leader's job─▶ issued edition
//! ```
//!
//! The cut stores the figures that cannot be computed later. An issued edition never changes.

pub(crate) mod complaints;
pub(crate) mod issue;
pub(crate) mod month_end;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::base::month::Month;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::compliance::disclosures::policy::ReportingPolicy;

/// Maximum number of editions of one month's report.
pub const EDITIONS_MAX: usize = 10;
/// Number of months for which reports are kept.
pub const MONTHS_KEPT: u32 = 120;

/// The complaints of one month. An objection starts new deadlines, so a complaint can be answered more than once.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ComplaintCounts {
    /// Complaints that were opened.
    pub received: u64,
    /// Solved complaints that an objection opened again.
    pub reopened: u64,
    /// First replies by their deadline.
    pub replied_in_time: u64,
    /// First replies after their deadline.
    pub replied_late: u64,
    /// Complaints that were solved, or closed by the customer, by their deadline.
    pub resolved_in_time: u64,
    /// Complaints that were solved, or closed by the customer, after their deadline.
    pub resolved_late: u64,
    /// Complaints that were open at the end of the month.
    pub open: u64,
    /// Open complaints that had missed a deadline then.
    pub overdue: u64,
}

impl ComplaintCounts {
    /// Returns each count with its name in the report.
    #[must_use]
    pub const fn named(&self) -> [(&'static str, u64); 8] {
        [
            ("received", self.received),
            ("reopened", self.reopened),
            ("replied_in_time", self.replied_in_time),
            ("replied_late", self.replied_late),
            ("resolved_in_time", self.resolved_in_time),
            ("resolved_late", self.resolved_late),
            ("open", self.open),
            ("overdue", self.overdue),
        ]
    }
}

/// The figures of a month as of its last cut.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MonthFigures {
    /// The number of verified persons in each real-name tier, ascending.
    pub persons: [u64; 3],
    /// The number of unverified subscribers, in all tiers.
    pub unverified: u64,
    /// The complaints.
    pub complaints: ComplaintCounts,
    /// The number of work orders of any kind that customers rated in the month, for each rating from 1 to 5.
    pub ratings: [u64; 5],
    /// The operator's registered name; may be empty.
    pub operator: String,
    /// The thresholds of large amounts.
    pub thresholds: ReportingPolicy,
    /// The versions of the policy that were active, oldest first, each with its start if that was in the month.
    pub policy_versions: Vec<(u32, Option<LogTime>)>,
    /// The switches and account limits of the last version, and its other keys that differ from their defaults.
    pub policy_values: Vec<(String, String)>,
    /// The version and the digest of the active service agreement.
    pub agreement: (u16, [u8; 32]),
}

/// The file and the signature of an edition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedReport {
    /// The SHA-256 of the CSV file, which is a blob.
    pub file: [u8; 32],
    /// The summary, as JWS. It names the digest of the file.
    pub jws: String,
}

/// One edition of a month's report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportEdition {
    /// Log time of the request.
    pub requested_at: LogTime,
    /// Log time of the issue, and the report; `None` while the edition is pending.
    pub issued: Option<(LogTime, SignedReport)>,
}

/// A month that has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportMonth {
    /// The figures of its last cut.
    pub figures: Arc<MonthFigures>,
    /// The editions from number 1 on. Only the last one can be pending.
    pub editions: Vec<ReportEdition>,
}

/// The months that have ended, and the counts of the current one.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct ReportRows {
    months: Table<Month, ReportMonth, 4>,
    complaints: ComplaintCounts,
    ratings: [u64; 5],
}
