//! Counts the failures of jobs, and reports those that are given up.

use std::sync::Arc;

use crate::alarms::{Alarm, AlarmCode};
use crate::compliance::risk::BacktestStatus;
use crate::jobs::{ATTEMPTS_MAX, FailedJobs, Job, JobFailures};
use crate::state::State;
use crate::state::outcome::Outcome;

impl Job {
    fn is_pending(self, state: &State) -> bool {
        match self {
            Self::Backtest(number) => {
                state.backtests().any(|row| row.number == number && row.status == BacktestStatus::Running)
            }
            Self::RegulatorReport(month) => state.pending_reports().any(|(pending, _)| pending == month),
            Self::BillFile(number) => state.bill_files().any(|file| file.number == number && file.remaining() > 0),
            Self::PortFile(number) => state.port_files().iter().any(|file| file.number == number && !file.is_done()),
            Self::Matching(id, pass) => state.run(id).is_some_and(|run| run.pass == pass && state.is_to_match(run)),
        }
    }

    const fn remedy(self) -> &'static str {
        match self {
            Self::Backtest(_) => "start another backtest",
            Self::RegulatorReport(_) => "request the report again",
            Self::BillFile(_) => "later files wait; cancel this one and upload it again",
            Self::PortFile(_) => "later files wait; upload it again",
            Self::Matching(..) => "upload a corrected file",
        }
    }
}

/// Counts a failure of `job`. Changes nothing unless the job is pending.
pub(crate) fn record_failure(state: &mut State, job: &Job) -> Outcome {
    let mut failed = FailedJobs::clone(&state.failed_jobs);
    let attempts = failed.get(job).map_or(0, |known| known.attempts).saturating_add(1);
    failed.insert(*job, JobFailures { attempts, last_at: state.now });
    if let (Job::Backtest(number), ATTEMPTS_MAX..) = (job, attempts)
        && let Some(row) = state.compliance.risk.backtests.get_mut(number)
        && row.status == BacktestStatus::Running
    {
        row.status = BacktestStatus::Failed;
    }
    failed.retain(|job, _| job.is_pending(state));
    state.entry.digest.feed(&failed);
    state.failed_jobs = Arc::new(failed);
    Outcome::Done
}

/// Lets the leader attempt `job` again.
pub(crate) fn forget_failures(state: &mut State, job: Job) {
    if state.failed_jobs.contains_key(&job) {
        Arc::make_mut(&mut state.failed_jobs).remove(&job);
        state.entry.digest.feed(&job);
    }
}

impl State {
    /// Returns `true` if `job` has been given up.
    #[must_use]
    pub fn has_job_failed(&self, job: Job) -> bool {
        self.failed_jobs.get(&job).is_some_and(|failures| failures.attempts >= ATTEMPTS_MAX)
    }

    /// Returns an alarm for each job that has been given up and is still needed.
    #[must_use]
    pub fn job_alarms(&self) -> Vec<Alarm> {
        let failed = self.failed_jobs.iter().filter(|(job, _)| self.has_job_failed(**job) && job.is_pending(self));
        let alarm = |(job, failures): (&Job, &JobFailures)| {
            let about = format!("given up after {ATTEMPTS_MAX} attempts; {}", job.remedy());
            Alarm::new(AlarmCode::JobFailed, job.to_string(), about, failures.last_at)
        };
        failed.map(alarm).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::ProvinceId;
    use crate::number_plan::PortFileSummary;
    use crate::number_plan::port_files::{ImportPortFile, import_port_file};

    #[test]
    fn job_has_an_alarm_from_its_third_failure_until_it_is_requested_again() {
        let mut state = State::new(ProvinceId::NATIONAL);
        let summary = PortFileSummary { sha256: [1; 32], blob: [2; 32], lines: 1, ports: 1, leaving: 0 };
        import_port_file(&mut state, &ImportPortFile { summary }).expect("a valid file");
        for alarms in [0, 0, 1] {
            record_failure(&mut state, &Job::PortFile(1));
            assert_eq!(state.job_alarms().len(), alarms);
        }
        import_port_file(&mut state, &ImportPortFile { summary }).expect("a valid file");
        assert!(state.job_alarms().is_empty());
    }
}
