//! Ensures that this replica has every blob that the state refers to (accounting 3.4), and deletes the
//! attachments that it does not refer to.

use std::collections::BTreeSet;
use std::time::Duration;

use mpss_cluster::blobs::{BlobError, BlobId};
use mpss_domain::State;
use mpss_domain::alarms::AlarmCode;
use mpss_domain::support::notes::Attachment;

use crate::actors::worker::Changes;
use crate::alarms::SCAN_PAUSE_FACTOR;
use crate::context::Context;

/// Minimum interval between two scans of the state. A majority stores each blob before the log refers to it.
const SCAN_INTERVAL: Duration = Duration::from_secs(3);
/// Number of failures after which the remaining blobs are left to the next scan.
const FAILURES_MAX: usize = 20;
/// Minimum interval between two sweeps. It is much longer than the time from an upload to its command.
const SWEEP_INTERVAL: Duration = Duration::from_secs(600);

/// Deletes the attachments that two sweeps in a row have found unused: their record was removed, or the command of their
/// upload was refused or never sent. Each upload has a blob of its own, so none of them comes into use later.
#[derive(Default)]
struct Sweeper {
    /// The attachments that the last sweep has found unused.
    unused: BTreeSet<BlobId>,
    /// The unused blobs that are not attachments, so that each is read only once.
    others: BTreeSet<BlobId>,
}

impl Sweeper {
    async fn sweep(&mut self, context: &Context) -> Result<(), BlobError> {
        let blobs = context.replica.blobs();
        let mut found: BTreeSet<BlobId> = blobs.list().await?.into_iter().collect();
        found.retain(|blob| !self.others.contains(blob));
        let may_delete = !found.is_disjoint(&self.unused);
        {
            let state = if may_delete {
                // A replica that lags behind would take new attachments for unused ones.
                let current = Box::pin(context.replica.read_linearizable(|state| Box::new(state.clone()))).await;
                let Ok(current) = current else { return Ok(()) };
                current
            } else {
                context.replica.read(|state| Box::new(state.clone()))
            };
            for blob in state.blobs() {
                found.remove(&blob);
            }
        }
        let earlier = std::mem::take(&mut self.unused);
        for blob in found {
            if earlier.contains(&blob) {
                blobs.remove(blob).await?;
            } else if blobs.starts_with(blob, Attachment::BLOB_HEADER).await? {
                self.unused.insert(blob);
            } else {
                self.others.insert(blob);
            }
        }
        Ok(())
    }
}

pub(super) async fn run_blob_sync(context: Context) {
    let clock = &context.env.clock;
    let mut changes = Changes::of(&context);
    let mut present = BTreeSet::<BlobId>::new();
    let (mut sweeper, mut swept_at) = (Sweeper::default(), clock.monotonic());
    loop {
        if clock.monotonic() >= swept_at + SWEEP_INTERVAL {
            if let Err(error) = Box::pin(sweeper.sweep(&context)).await {
                tracing::warn!(%error, "cannot delete unused attachments");
            }
            swept_at = clock.monotonic();
            present.retain(|blob| !sweeper.unused.contains(blob));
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
        if is_complete && sweeper.unused.is_empty() {
            changes.next().await;
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests")]
mod tests {
    use mpss_domain::command::{ChangeWorkOrder, OpenWorkOrder};
    use mpss_domain::support::work_orders::{Customer, WorkOrderAction};
    use mpss_domain::{Command, Money, Outcome};

    use super::*;
    use crate::test_province::{TestNode, local};

    #[tokio::test(start_paused = true)]
    async fn second_sweep_deletes_only_the_attachments_that_are_still_unused() {
        let node = TestNode::start().await;
        node.open(local(1), Money::yuan(1)).await;
        let complaint = OpenWorkOrder::by_sms(local(1), "see the receipt".to_owned());
        let opened = node.propose(Command::OpenWorkOrder(Box::new(complaint))).await.outcome;
        let Outcome::WorkOrder(receipt) = opened else { panic!("{opened:?}") };
        let blobs = node.context.replica.blobs();
        let attachment = |text: &str| [Attachment::BLOB_HEADER, text.as_bytes()].concat();
        let refused = blobs.put(&attachment("refused")).await.unwrap();
        let blob = blobs.put(&attachment("in flight")).await.unwrap();
        let imported = blobs.put(b"an old statement").await.unwrap();

        let mut sweeper = Sweeper::default();
        sweeper.sweep(&node.context).await.unwrap();
        assert_eq!(BTreeSet::from_iter(blobs.list().await.unwrap()), BTreeSet::from([refused, blob, imported]));

        let file = Attachment { blob, name: "a.txt".to_owned(), media_type: "text/plain".to_owned(), bytes: 9 };
        let (by, action) = (Some(Customer::Subscriber(local(1))), WorkOrderAction::Attach { file, is_internal: false });
        node.propose(Command::ChangeWorkOrder(Box::new(ChangeWorkOrder { work_order: receipt.id, by, action }))).await;
        sweeper.sweep(&node.context).await.unwrap();
        assert_eq!(BTreeSet::from_iter(blobs.list().await.unwrap()), BTreeSet::from([blob, imported]));
    }
}
