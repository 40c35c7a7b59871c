//! Runs the leader's jobs so that one that keeps panicking is given up ([`mpss_domain::jobs`]).

use std::panic::{AssertUnwindSafe, resume_unwind};

use futures::FutureExt;
use mpss_domain::Command;
use mpss_domain::jobs::Job;

use crate::context::Context;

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
    match context.replica.propose(Command::RecordJobFailure(job).into()).await {
        Ok(reply) => drop(context.replica.read_at(reply.index, |_| ()).await),
        Err(error) => tracing::warn!(%job, %error, "cannot record the failure of a job"),
    }
    resume_unwind(panic)
}
