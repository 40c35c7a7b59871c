//! The leader's job that writes, stores and signs each pending edition.
//!
//! The job keeps no state. A new leader starts an edition again, and the first one that is recorded stays.

mod file;
mod flows;

use std::sync::Arc;
use std::time::Duration;

use mpss_client::compliance::reports::RegulatorReportSummary;
use mpss_core::accounting::import::not_stored;
use mpss_core::actors::worker::Changes;
use mpss_core::context::Context;
use mpss_core::jobs;
use mpss_core::request_error::{RequestError, accepted};
use mpss_core::statistics::of_province;
use mpss_core::statistics::query::{Dimension, Query};
use mpss_domain::command::IssueRegulatorReport;
use mpss_domain::compliance::reports::SignedReport;
use mpss_domain::jobs::Job;
use mpss_domain::{Command, Month, Refusal};
use mpss_runtime::BoxFuture;
use mpss_secrets::certificate::{AccountingKey, Certificate};

use self::file::Inputs;

/// Delay after a failure. An attempt may read a whole month of the journal.
const RETRY: Duration = Duration::from_secs(30);

pub(super) fn start(context: Context) -> BoxFuture<'static, ()> {
    Box::pin(run(context))
}

pub(crate) fn signing_key(context: &Context) -> Result<AccountingKey, RequestError> {
    let missing = || RequestError::Unavailable("accounting.sign_key is not set, so no report can be signed".to_owned());
    AccountingKey::of(&context.settings).ok_or_else(missing)
}

async fn run(context: Context) {
    let mut changes = Changes::of(&context);
    let mut errors = jobs::Errors::default();
    loop {
        let pending: Vec<(Month, u32)> = context.replica.read(|state| {
            state.pending_reports().filter(|(month, _)| !state.has_job_failed(Job::RegulatorReport(*month))).collect()
        });
        let mut has_failed = false;
        for (month, edition) in pending {
            let issuing = Box::pin(issue(&context, month, edition));
            if let Err(error) = jobs::attempt(&context, Job::RegulatorReport(month), issuing).await {
                errors.record(&context, Job::RegulatorReport(month), error).await;
                has_failed = true;
            }
        }
        if has_failed {
            context.env.clock.sleep(RETRY).await;
        } else {
            errors.clear();
            changes.next().await;
        }
    }
}

async fn issue(context: &Context, month: Month, edition: u32) -> Result<(), RequestError> {
    let (key, state) = (signing_key(context)?, Arc::new(context.replica.view()));
    let row = state.report_month(month).ok_or(RequestError::refused(Refusal::RegulatorReportNotFound))?;
    let figures = row.figures.clone();
    let sold =
        Query { from: month.first_day(), to: month.last_day(), dimensions: vec![Dimension::Day], ..Query::default() };
    let mut statistics = Vec::new();
    for (section, is_away) in [("sales", false), ("purchases_away", true)] {
        let query = Query { is_away, ..sold.clone() };
        statistics.push((section, Box::pin(of_province(context, &query)).await?));
    }
    let flows = Box::pin(flows::read(context, &state, month, &figures.thresholds)).await?;
    let inputs = Inputs { province: context.province, month, state, figures: figures.clone(), statistics, flows };
    let incomplete = inputs.is_incomplete();
    let (csv, totals) = context.on_thread("regulator report", move || inputs.write()).await?;

    let blobs = context.replica.blobs();
    let file = Box::pin(blobs.put(&csv)).await.map_err(|error| not_stored(context, &error))?;
    Box::pin(blobs.replicate(file)).await.map_err(|error| not_stored(context, &error))?;
    let summary = RegulatorReportSummary {
        document: "mpss-regulator-report".to_owned(),
        province: context.province.into(),
        operator: figures.operator.clone(),
        month: month.into(),
        edition,
        file_sha256: hex::encode(file),
        incomplete,
        totals,
    };
    let jws = Certificate::new(&serde_json::to_vec(&summary).expect("strings serialise to JSON"), &key).to_json();
    let command = IssueRegulatorReport { month, edition, report: SignedReport { file, jws } };
    accepted(context.replica.propose(Command::IssueRegulatorReport(Box::new(command)).into()).await?)?;
    tracing::info!(%month, edition, "the regulator's report is issued");
    Ok(())
}
