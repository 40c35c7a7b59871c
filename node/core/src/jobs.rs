//! Runs the leader's jobs so that one that keeps failing is given up ([`mpss_domain::jobs`]).

use std::collections::BTreeMap;
use std::fmt::Display;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::time::Duration;

use futures::FutureExt;
use mpss_domain::Command;
use mpss_domain::jobs::Job;

use crate::context::Context;

/// Time for which a job must return errors before that counts as one failure. Most errors are transient.
const ERROR_PERIOD: Duration = Duration::from_secs(600);

/// The jobs whose attempts return errors, each with the monotonic time since which no failure was recorded.
#[derive(Debug, Default)]
pub struct Errors(BTreeMap<Job, Duration>);

impl Errors {
    /// Logs the error of an attempt, and records a failure of the job for every ten minutes of errors.
    pub async fn record(&mut self, context: &Context, job: Job, error: impl Display + Send) {
        tracing::warn!(%job, %error, "a job has failed; retrying");
        let now = context.env.clock.monotonic();
        let since = self.0.entry(job).or_insert(now);
        if now >= *since + ERROR_PERIOD {
            *since = now;
            record_failure(context, job).await;
        }
    }

    /// Forgets the errors, after an attempt has succeeded.
    pub fn clear(&mut self) {
        self.0.clear();
    }
}

/// Runs `work` for `job`.
///
/// # Panics
/// If `work` does, once the failure is in the log. The worker's supervisor then raises an alarm and restarts it.
pub async fn attempt<R>(context: &Context, job: Job, work: impl Future<Output = R>) -> R {
    // Unwind safe: the panic continues below.
    let panic = match AssertUnwindSafe(work).catch_unwind().await {
        Ok(result) => return result,
        Err(panic) => panic,
    };
    record_failure(context, job).await;
    resume_unwind(panic)
}

async fn record_failure(context: &Context, job: Job) {
    match context.replica.propose(Command::RecordJobFailure(job).into()).await {
        Ok(reply) => drop(context.replica.read_at(reply.index, |_| ()).await),
        Err(error) => tracing::warn!(%job, %error, "cannot record the failure of a job"),
    }
}
