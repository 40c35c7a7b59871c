//! `mpss backup now`.

use std::time::{Duration, Instant};

use mpss_client::{StorageResponse, endpoints};
use mpss_cluster::scrub::DataKind;

use super::arguments::operation::NodeArguments;
use super::target::Target;
use super::{Failure, Printer};

/// Interval between two reads of the backup's progress.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Interval between two lines of progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);
/// Time to take and copy a snapshot.
const TIMEOUT: Duration = Duration::from_secs(1_800);

/// Requests a backup, and waits until it is durable.
pub(super) fn run(arguments: &NodeArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    let target = Target::of(arguments)?;
    let before = target.read(&endpoints::storage())?;
    let (requested, number) = (target.call(&endpoints::start_backup())?, before.node);
    printer.record("node", number);
    printer.record("dir", &requested.dir);
    eprintln!("node {number} is copying a snapshot of log entry {} to {}", requested.entry, requested.dir);
    let (started, mut printed_at) = (Instant::now(), Instant::now());
    loop {
        let now = target.call(&endpoints::storage())?;
        if let Some(entry) = served_entry(&before, &now).map_err(Failure::check)?.filter(|at| *at >= requested.entry) {
            printer.record("entry", entry);
            printer.conclude(format!("{} has a snapshot and everything up to log entry {entry}", requested.dir));
            return Ok(());
        }
        if started.elapsed() > TIMEOUT {
            return Err(Failure::check(format!(
                "the backup of node {number} is not complete after {} s: check its log, its free space and backup.dir",
                TIMEOUT.as_secs()
            )));
        }
        if printed_at.elapsed() > PROGRESS_INTERVAL {
            printed_at = Instant::now();
            eprintln!("{:>5} s  waiting for the snapshot and its copy", started.elapsed().as_secs());
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Returns the log index up to which requests are served, or the reason why this request will not be.
fn served_entry(before: &StorageResponse, now: &StorageResponse) -> Result<Option<u64>, String> {
    // The start time is 0 until the node's first sample.
    let has_restarted = ![0, now.health.started_at_ms].contains(&before.health.started_at_ms);
    if now.node != before.node || has_restarted {
        return Err("the node has restarted, or --url leads to several nodes: run the command again".to_owned());
    }
    let backup = now.scrub.iter().find(|kind| kind.data == DataKind::Backup.name());
    if let Some(reason) = backup.and_then(|kind| kind.unrepaired.first()) {
        return Err(format!("the backup of node {} is failing: {reason}", now.node));
    }
    Ok(now.backup.as_ref().map(|backup| backup.served_entry))
}
