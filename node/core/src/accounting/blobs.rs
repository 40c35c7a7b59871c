//! Ensures that this replica has every blob that the state refers to (accounting 3.4), and deletes those of removed
//! attachments.

use std::collections::BTreeSet;
use std::time::Duration;

use mpss_domain::State;
use mpss_domain::alarms::AlarmCode;

use super::worker::Changes;
use crate::alarms::SCAN_PAUSE_FACTOR;
use crate::context::Context;

/// Minimum interval between two scans of the state. A majority stores each blob before the log refers to it.
const SCAN_INTERVAL: Duration = Duration::from_secs(3);
/// Number of failures after which the remaining blobs are left to the next scan.
const FAILURES_MAX: usize = 20;

pub(super) async fn run_blob_sync(context: Context) {
    let (clock, mut changes, mut present) = (&context.env.clock, Changes::of(&context), BTreeSet::new());
    let mut deleted = BTreeSet::<[u8; 32]>::new();
    loop {
        let started = clock.monotonic();
        let (mut missing, released): (Vec<_>, _) = {
            let state = context.replica.read(State::clone);
            (state.blobs().filter(|blob| !present.contains(blob)).collect(), state.released_blobs())
        };
        let delay = SCAN_INTERVAL.max(clock.monotonic().saturating_sub(started) * SCAN_PAUSE_FACTOR);
        let mut failures = Vec::new();
        // Each blob is deleted once, because a later copy belongs to a new upload.
        deleted.retain(|blob| released.contains(blob));
        for blob in &released - &deleted {
            present.remove(&blob);
            match context.replica.blobs().remove(blob).await {
                Ok(()) => drop(deleted.insert(blob)),
                Err(error) => failures.push(format!("{}: {error}", hex::encode(blob))),
            }
        }
        // The newest imported files first: these may still have to be matched.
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
