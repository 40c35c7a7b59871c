//! The leader's job that proposes the bills of imported files, one file after another.
//!
//! The job keeps no state: the cursor is in the file's row, and a command for another position changes nothing.

use mpss_core::accounting::import::ImportError;
use mpss_core::actors::worker::{Changes, RETRY};
use mpss_core::context::Context;
use mpss_core::jobs;
use mpss_core::request_error::{RequestError, accepted};
use mpss_domain::Command;
use mpss_domain::command::DecideBills;
use mpss_domain::corporate::bills::{BillFile, OPEN_CREDITS_MAX};
use mpss_domain::jobs::Job;
use mpss_runtime::BoxFuture;

use crate::api::phone_bills::contents;

pub(super) fn start(context: Context) -> BoxFuture<'static, ()> {
    Box::pin(run(context))
}

async fn run(context: Context) {
    let mut changes = Changes::of(&context);
    let mut errors = jobs::Errors::default();
    loop {
        // Waiting for half of the credits makes each command decide many bills.
        let next = context.replica.read(|state| {
            let file = state.next_bill_file().filter(|file| !state.has_job_failed(Job::BillFile(file.number)));
            file.filter(|_| state.open_bill_credits() <= OPEN_CREDITS_MAX / 2).cloned()
        });
        if let Some(file) = next
            && let Err(error) =
                jobs::attempt(&context, Job::BillFile(file.number), Box::pin(propose_next(&context, &file))).await
        {
            errors.record(&context, Job::BillFile(file.number), error).await;
            context.env.clock.sleep(RETRY).await;
        } else {
            errors.clear();
            changes.next().await;
        }
    }
}

/// Proposes the bills at the cursor of `file`.
async fn propose_next(context: &Context, file: &BillFile) -> Result<(), ImportError> {
    let contents = contents::load(context, &file.summary).await?;
    let bills = contents.bills[file.cursor as usize..].iter().take(DecideBills::BILLS_MAX).cloned().collect();
    let command = Command::DecideBills(Box::new(DecideBills { file: file.number, from: file.cursor, bills }));
    accepted(context.replica.propose(command.into()).await.map_err(RequestError::from)?)?;
    Ok(())
}
