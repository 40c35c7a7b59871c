//! Ensures that this replica has every blob that the state refers to (accounting 3.4), and deletes the others.

use std::collections::BTreeSet;
use std::time::Duration;

use mpss_cluster::blobs::{BlobError, BlobId};
use mpss_domain::State;
use mpss_domain::alarms::AlarmCode;

use crate::actors::worker::Changes;
use crate::alarms::SCAN_PAUSE_FACTOR;
use crate::context::Context;

/// Minimum interval between two scans of the state. A majority stores each blob before the log refers to it.
const SCAN_INTERVAL: Duration = Duration::from_secs(3);
/// Number of failures after which the remaining blobs are left to the next scan.
const FAILURES_MAX: usize = 20;
/// Minimum interval between two sweeps. It is much longer than the time from an upload to its command.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1_200);

/// Sweeps the blob store. Returns `true` if it had blobs that the state does not need.
async fn sweep(context: &Context) -> Result<bool, BlobError> {
    let blobs = context.replica.blobs();
    let mut needed: BTreeSet<BlobId> = context.replica.view().blobs().collect();
    let has_unused = blobs.list().await?.iter().any(|blob| !needed.contains(blob));
    if has_unused {
        // A replica that lags behind would take new blobs for unused ones.
        let current = Box::pin(context.replica.read_linearizable(|state| Box::new(state.clone()))).await;
        let Ok(current) = current else { return Ok(true) };
        needed = current.blobs().collect();
    }
    blobs.sweep(needed).await.map(|()| has_unused)
}

pub(super) async fn run_blob_sync(context: Context) {
    let clock = &context.env.clock;
    let mut changes = Changes::of(&context);
    let mut present = BTreeSet::<BlobId>::new();
    let mut swept_at = clock.monotonic();
    let mut has_unused = false;
    loop {
        if clock.monotonic() >= swept_at + SWEEP_INTERVAL {
            match Box::pin(sweep(&context)).await {
                Ok(found) => has_unused = found,
                Err(error) => tracing::warn!(%error, "cannot delete unused blobs"),
            }
            swept_at = clock.monotonic();
            present = context.replica.view().blobs().filter(|blob| present.contains(blob)).collect();
        }
        let started = clock.monotonic();
        let mut missing: Vec<_> =
            context.replica.read(State::clone).blobs().filter(|blob| !present.contains(blob)).collect();
        let delay = SCAN_INTERVAL.max(clock.monotonic().saturating_sub(started) * SCAN_PAUSE_FACTOR);
        let mut failures = Vec::new();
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
        if is_complete && !has_unused {
            changes.next().await;
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests")]
mod tests {
    use mpss_domain::command::{ChangeWorkOrder, OpenWorkOrder};
    use mpss_domain::support::notes::Attachment;
    use mpss_domain::support::work_orders::{Customer, WorkOrderAction};
    use mpss_domain::{Command, Money, Outcome};

    use super::*;
    use crate::test_province::{TestNode, local};

    #[tokio::test(start_paused = true)]
    async fn second_sweep_deletes_only_the_blobs_that_are_still_unused() {
        let node = TestNode::start().await;
        node.open(local(1), Money::yuan(1)).await;
        let complaint = OpenWorkOrder::by_sms(local(1), "see the receipt".to_owned());
        let opened = node.propose(Command::OpenWorkOrder(Box::new(complaint))).await.outcome;
        let Outcome::WorkOrder(receipt) = opened else { panic!("{opened:?}") };
        let blobs = node.context.replica.blobs();
        let refused = blobs.put(b"refused").await.unwrap();
        let blob = blobs.put(b"in flight").await.unwrap();

        sweep(&node.context).await.unwrap();
        assert_eq!(BTreeSet::from_iter(blobs.list().await.unwrap()), BTreeSet::from([refused, blob]));

        let file = Attachment { blob, name: "a.txt".to_owned(), media_type: "text/plain".to_owned(), bytes: 9 };
        let (by, action) = (Some(Customer::Subscriber(local(1))), WorkOrderAction::Attach { file, is_internal: false });
        node.propose(Command::ChangeWorkOrder(Box::new(ChangeWorkOrder { work_order: receipt.id, by, action }))).await;
        sweep(&node.context).await.unwrap();
        assert_eq!(BTreeSet::from_iter(blobs.list().await.unwrap()), BTreeSet::from([blob]));
    }
}
