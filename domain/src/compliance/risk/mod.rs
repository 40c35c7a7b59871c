//! Suspicious patterns (可疑交易) and risk cases.
//!
//! ```text
//!  journal ─▶ observe ─▶ detector ─▶ hits ─▶ RaiseRiskCases ─▶ open ─▶ false_alarm
//!  └──────── the leader's job ───────────┘                       ├───▶ confirmed ─┐
//!                                                                └───▶ reported ◀─┘
//! ```
//!
//! A case shares its id with a work order, which holds its deadline, assignee, notes and history.

pub(crate) mod backtest;
pub(crate) mod change;
pub(crate) mod check;
pub mod detector;
pub mod hit;
pub mod observe;
pub(crate) mod open;
mod patterns;
pub mod policy;
mod queries;
pub(crate) mod raise;

use serde::{Deserialize, Serialize};

pub use self::hit::{Pattern, RiskSubject};
pub use self::policy::RiskPolicy;
use crate::base::ids::WorkOrderId;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::compliance::risk::hit::{Hit, HitKey, RiskFinding, Transaction};
use crate::compliance::risk::policy::Thresholds;

named_enum! {
    /// The status of a risk case.
    CaseStatus {
        /// Not decided yet.
        Open "open",
        /// Decided as harmless (误报).
        FalseAlarm "false_alarm",
        /// Decided as a real risk (确认).
        Confirmed "confirmed",
        /// Confirmed, and reported to the regulator (已上报).
        Reported "reported",
    }
}

/// A suspicion about one subject, for one pattern.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RiskCase {
    /// The id of the case and of its work order.
    pub id: WorkOrderId,
    /// The pattern.
    pub pattern: Pattern,
    /// The subject.
    pub subject: RiskSubject,
    /// Current status.
    pub status: CaseStatus,
    /// The largest figures before the first decision.
    pub finding: RiskFinding,
    /// The latest transactions of all its hits, oldest first.
    pub evidence: Vec<Transaction>,
    /// Number of hits before the first decision.
    pub hits: u32,
    /// Log time of the transaction that completed the first hit.
    pub first_hit_at: LogTime,
    /// The same for the last hit.
    pub last_hit_at: LogTime,
    /// Log time of the first decision.
    pub closed_at: Option<LogTime>,
    /// Log time of the last decision; for a reported case, that of the report.
    pub decided_at: Option<LogTime>,
    /// The regulator's receipt number; set if and only if the case is reported.
    pub receipt: Option<String>,
    /// The start and the exclusive end of the period in which the subject's hits open no case.
    pub ignored: Option<(LogTime, LogTime)>,
}

/// A measure that was taken from a case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CaseAction {
    /// The blocklist entry with this number was added.
    Blocked(u64),
    /// The subject's accounts were frozen.
    Frozen,
    /// That freeze was lifted.
    Unfrozen,
    /// The SP was suspended.
    Suspended,
    /// The subject is ignored for this number of days; zero ends that.
    Ignored(u8),
}

/// The results of one pattern since the province began. They include the cases that are no longer kept.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleCounts {
    /// Number of hits, including those that opened no case.
    pub hits: u64,
    /// Number of cases, indexed by [`CaseStatus`].
    pub cases: [u64; 4],
}

impl RuleCounts {
    /// Returns the share of false alarms among the decided cases in whole percent, or `None` if none is decided.
    #[must_use]
    pub const fn false_alarm_percent(&self) -> Option<u64> {
        let [_, false_alarms, confirmed, reported] = self.cases;
        (100 * false_alarms).checked_div(false_alarms + confirmed + reported)
    }
}

named_enum! {
    /// The status of a backtest.
    BacktestStatus {
        /// The leader is reading the journal.
        Running "running",
        /// The result is complete.
        Done "done",
        /// A later backtest has stopped it.
        Replaced "replaced",
        /// The leader has given it up after repeated failures.
        Failed "failed",
    }
}

/// A run of the patterns with other thresholds over past days (回测).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backtest {
    /// Sequence number, from 1.
    pub number: u32,
    /// The thresholds.
    pub thresholds: Thresholds,
    /// The first day.
    pub from: BusinessDay,
    /// The last day.
    pub to: BusinessDay,
    /// Current status.
    pub status: BacktestStatus,
    /// Progress, from 0 to 100.
    pub percent: u8,
    /// The result; empty until the backtest is done.
    pub result: BacktestResult,
}

/// The cases that a backtest would have opened, if none had been decided or ignored in its period.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BacktestResult {
    /// Numbers of hits and of cases, indexed by [`Pattern`].
    pub counts: [(u64, u64); Pattern::SEARCHED.len()],
    /// The first hit of each of the first cases of each pattern, without evidence.
    pub cases: Vec<Hit>,
}

/// The risk cases, and the position of the search.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct RiskRows {
    cases: Table<WorkOrderId, RiskCase, 8>,
    by_subject: Table<(RiskSubject, WorkOrderId), (), 64>,
    counts: [RuleCounts; Pattern::ALL.len()],
    /// The hits of all earlier transactions are raised. `None` while the patterns are disabled.
    checked_until: Option<LogTime>,
    last_hit: Option<HitKey>,
    /// The latest backtests.
    pub(crate) backtests: Table<u32, Backtest, 8>,
}

impl RiskRows {
    /// Removes the case of a work order that is being removed, if it has one.
    pub(crate) fn remove(&mut self, id: WorkOrderId) {
        if let Some(case) = self.cases.remove(&id) {
            self.by_subject.remove(&(case.subject, id));
        }
    }
}
