//! Ensures that this replica has every blob that the state refers to (accounting 3.4).

use std::collections::BTreeSet;
use std::time::Duration;

use mpss_domain::State;
use mpss_domain::alarms::AlarmCode;

use super::worker::Changes;
use crate::alarms::SCAN_PAUSE_FACTOR;
use crate::context::Context;

/// Minimum interval between two scans of the runs. A majority stores each blob before the log refers to it.
const SCAN_INTERVAL: Duration = Duration::from_secs(3);
/// Number of failures after which the remaining blobs are left to the next scan.
const FAILURES_MAX: usize = 20;

pub(super) async fn run_blob_sync(context: Context) {
    let (clock, mut changes, mut present) = (&context.env.clock, Changes::of(&context), BTreeSet::new());
    loop {
        let started = clock.monotonic();
        let mut missing: Vec<_> = {
            let state = context.replica.read(State::clone);
            let referenced = state.runs().flat_map(|run| run.all_files()).map(|(file, ..)| file.sha256);
            referenced.filter(|blob| !present.contains(blob)).collect()
        };
        let delay = SCAN_INTERVAL.max(clock.monotonic().saturating_sub(started) * SCAN_PAUSE_FACTOR);
        let mut failures = Vec::new();
        // Newest first: these may still have to be matched.
        while let Some(blob) = missing.pop().filter(|_| failures.len() < FAILURES_MAX) {
            match context.replica.blobs().ensure(blob).await {
                Ok(()) => drop(present.insert(blob)),
                Err(error) => failures.push(format!("{}: {error}", hex::encode(blob))),
            }
        }
        let is_complete = failures.is_empty();
        context.alarms.report_part(AlarmCode::DiskFailed, "blobs", failures);
        clock.sleep(delay).await;
        if is_complete {
            changes.next().await;
        }
    }
}
