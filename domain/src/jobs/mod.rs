//! The failures of the leader's jobs. A job that has failed [`ATTEMPTS_MAX`] times is marked failed, and no leader
//! resumes it.

pub(crate) mod failures;

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::ids::RunId;
use crate::base::month::Month;
use crate::base::time::LogTime;

/// Number of failed attempts after which a job is given up.
pub const ATTEMPTS_MAX: u32 = 3;

/// A piece of work that the leader does outside `apply`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Job {
    /// The backtest with this number.
    Backtest(u32),
    /// The pending edition of this month's report to the regulator.
    RegulatorReport(Month),
    /// The decisions about the phone bill file with this number.
    BillFile(u32),
    /// The matching of a reconciliation run, in this pass.
    Matching(RunId, u32),
    /// The application of the port file with this number.
    PortFile(u32),
}

impl fmt::Display for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Backtest(number) => write!(f, "backtest:{number}"),
            Self::RegulatorReport(month) => write!(f, "regulator-report:{month}"),
            Self::BillFile(number) => write!(f, "phone-bill-file:{number}"),
            Self::PortFile(number) => write!(f, "port-file:{number}"),
            Self::Matching(run, _) => write!(f, "{run}"),
        }
    }
}

/// The failed attempts at one job.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct JobFailures {
    attempts: u32,
    last_at: LogTime,
}

/// The jobs that have failed. A job that is no longer pending is removed at the next failure of any job.
pub(crate) type FailedJobs = BTreeMap<Job, JobFailures>;
