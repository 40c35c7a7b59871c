//! The leader's worker that pushes CDR files to billing, in order (accounting 1.5).

use std::time::Duration;

use mpss_config::Partner;
use mpss_domain::Command;
use mpss_domain::command::RecordCdrFiles;
use mpss_gateways::NoResponse;
use mpss_gateways::cdr_push::CdrPush;
use ractor::ActorProcessingErr;

use crate::actors::backoff::Backoff;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::worker::Changes;
use crate::context::Context;

/// Timeout for pushing one file to billing.
const PUSH_TIMEOUT: Duration = Duration::from_secs(60);
const PUSH_BACKOFF: Backoff = Backoff { min: Duration::from_millis(200), max: Duration::from_secs(30) };

pub(in crate::accounting) async fn run_pusher(context: Context, term: LeadershipTerm) {
    let settings = &context.settings.accounting;
    let key = settings.cdr_push_key_bytes().map(|key| key.to_vec()).unwrap_or_default();
    let tls = context.partner_tls.of(Partner::Billing);
    let billing = match CdrPush::new(&settings.cdr_push_url, key, PUSH_TIMEOUT, &tls) {
        Ok(billing) => billing,
        Err(error) => return tracing::error!(%error, "cannot create an HTTP client"),
    };
    let mut changes = Changes::of(&context);
    let random = context.env.random.fork("CDR push");
    let mut failures = 0;
    loop {
        let (pushed, last) = context.replica.read(|state| (state.last_cdr_file_pushed(), state.last_cdr_file()));
        let next = context.replica.read(|state| state.skipped_cdr_files().first_from(pushed + 1));
        if pushed >= last {
            changes.next().await;
        } else if let Err(error) = push(&context, &term, &billing, next).await {
            failures += 1;
            if failures == 1 {
                tracing::warn!(%error, file = next, "billing did not accept a CDR file; retrying");
            }
            let now_ms = context.env.clock.real_ms();
            let pause =
                error.downcast_ref::<NoResponse>().map_or(Duration::ZERO, |error| error.requested_pause(now_ms));
            context.env.clock.sleep(PUSH_BACKOFF.delay(failures, &*random).max(pause)).await;
        } else {
            if failures > 0 {
                tracing::info!(file = next, "billing accepts CDR files again");
            }
            failures = 0;
        }
    }
}

async fn push(
    context: &Context,
    term: &LeadershipTerm,
    billing: &CdrPush,
    number: u64,
) -> Result<(), ActorProcessingErr> {
    let super::RenderedFile { file, bytes, lost, .. } = super::rendered_in_background(context, number).await?;
    billing.put(&super::name(&file, lost), bytes.into(), context.env.clock.real_ms()).await?;
    let command = Command::RecordCdrFiles(RecordCdrFiles { rendered: Vec::new(), pushed: number });
    let reply = crate::request_error::accepted(term.record(command).await?)?;
    Ok(term.after(&reply, |_| ()).await?)
}
