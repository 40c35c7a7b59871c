//! `mpss data scrub`, `mpss data accept-loss` and `mpss data rebuild-statistics`.

use std::time::{Duration, Instant};

use mpss_client::{AcceptLossesRequest, OffsetRange, StorageResponse, byte_size, endpoints};
use serde_json::json;

use super::arguments::storage::StorageSubcommand;
use super::exit::Failure;
use super::printer::{Align, Printer, Table};
use super::staff::OperatorClient;
use super::target::Target;

/// Interval between two reads of a scrub's progress.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Number of reads for each line of progress.
const POLLS_PER_LINE: u64 = 10;
/// Timeout for a scrub or a rebuild that reads nothing.
const STALL_TIMEOUT: Duration = Duration::from_secs(300);

pub(super) fn run(command: &StorageSubcommand, printer: &mut Printer) -> Result<(), Failure> {
    match command {
        StorageSubcommand::Scrub(arguments) => {
            printer.set_json(arguments.json);
            run_scrub(&Target::of(arguments)?, printer)
        }
        StorageSubcommand::AcceptLoss { options, reason, ranges } => {
            let node = OperatorClient::reporting(options, printer)?;
            accept_loss(&node, &node.call(&endpoints::storage())?, ranges, reason, printer)
        }
        StorageSubcommand::RebuildStatistics(options) => {
            statistics(&OperatorClient::reporting(options, printer)?, printer)
        }
    }
}

/// Scrubs a running node and prints the result.
pub(super) fn run_scrub(node: &Target, printer: &mut Printer) -> Result<(), Failure> {
    let before = node.read(&endpoints::storage())?;
    print_scrub(&before, &scrub(node, &before)?, printer)
}

/// Rebuilds a node's statistics, prints the progress on standard error, and then the digests.
fn statistics(node: &OperatorClient, printer: &mut Printer) -> Result<(), Failure> {
    let (mut status, mut progress_at) = (node.call(&endpoints::rebuild_statistics())?, Instant::now());
    let mut polls = 0;
    while status.digest.is_none() {
        std::thread::sleep(POLL_INTERVAL);
        let now = node.call(&endpoints::statistics_status())?;
        if now.node != status.node {
            return Err(Failure::check("--url leads to several nodes: give the address of one"));
        } else if now.batches_read != status.batches_read {
            progress_at = Instant::now();
        } else if progress_at.elapsed() > STALL_TIMEOUT {
            return Err(Failure::check("the rebuild makes no progress: check `mpss status` for gaps in the journal"));
        }
        (status, polls) = (now, polls + 1);
        if polls % POLLS_PER_LINE == 1 {
            eprintln!("{} of {} batches read", status.batches_read, status.batches);
        }
    }
    printer.record("statistics", &status);
    printer.line(format!("node {} has read {} batches", status.node, status.batches_read));
    if let Some((day, digest)) = status.stored_until.zip(status.stored_digest) {
        printer.line(format!("days until {day}: {digest}"));
    }
    printer.line(format!("all figures: {}", status.digest.unwrap_or_default()));
    Ok(())
}

/// Starts a pass, prints its progress on standard error, and returns the node's status after it.
fn scrub(node: &Target, before: &StorageResponse) -> Result<StorageResponse, Failure> {
    let bytes_read = |storage: &StorageResponse| storage.scrub.iter().map(|kind| kind.bytes).sum::<u64>();
    let request = node.call(&endpoints::start_scrub())?.request;
    eprintln!("scrubbing node {}, whose journal has {}", before.node, byte_size(before.journal.bytes));
    let (mut read, mut polls) = (bytes_read(before), 0_u64);
    let (mut progress, mut progress_at) = (0, Instant::now());
    loop {
        std::thread::sleep(POLL_INTERVAL);
        let now = node.call(&endpoints::storage())?;
        // A restart resets the counters and forgets the request.
        if now.node != before.node || bytes_read(&now) < read {
            return Err(Failure::check(
                "the node has restarted, or --url leads to several nodes: run the command again",
            ));
        }
        let running = now.scrub.iter().filter(|kind| kind.served_request < request);
        let running_bytes: u64 = running.clone().map(|kind| kind.bytes).sum();
        let running = running.map(|kind| kind.data.as_str()).collect::<Vec<_>>().join(", ");
        if running.is_empty() {
            return Ok(now);
        }
        if running_bytes != progress {
            (progress, progress_at) = (running_bytes, Instant::now());
        } else if progress_at.elapsed() > STALL_TIMEOUT {
            return Err(Failure::check(format!(
                "the scrub of {running} makes no progress: check the node's log, its disks and scrub.bytes_per_second"
            )));
        }
        (read, polls) = (bytes_read(&now), polls + 1);
        if polls % POLLS_PER_LINE == 1 {
            eprintln!("{} read; waiting for {running}", byte_size(read - bytes_read(before)));
        }
    }
}

/// Prints what a scrub has read and repaired. Fails if the node has a storage alarm.
fn print_scrub(before: &StorageResponse, after: &StorageResponse, printer: &mut Printer) -> Result<(), Failure> {
    let columns =
        [("data", Align::Left), ("read", Align::Right), ("repaired", Align::Right), ("unrepaired", Align::Right)];
    let (mut table, mut kinds) = (Table::new(&columns), Vec::new());
    let (mut all_bytes, mut all_repaired) = (0, 0);
    for kind in &after.scrub {
        let earlier = before.scrub.iter().find(|earlier| earlier.data == kind.data).cloned().unwrap_or_default();
        let losses = if kind.data == "journal" { after.journal.losses.len() } else { 0 };
        let (bytes, unrepaired) = (kind.bytes.saturating_sub(earlier.bytes), kind.unrepaired.len() + losses);
        let repaired = kind.repaired.saturating_sub(earlier.repaired);
        table.row([kind.data.clone(), byte_size(bytes), repaired.to_string(), unrepaired.to_string()]);
        kinds.push(json!({ "data": kind.data, "bytes": bytes, "repaired": repaired, "unrepaired": unrepaired }));
        all_bytes += bytes;
        all_repaired += repaired;
    }
    printer.record("node", after.node);
    printer.record("scrub", kinds);
    printer.table(&table);
    if after.journal.missing_bytes > 0 {
        let missing = byte_size(after.journal.missing_bytes);
        printer.line(format!("{missing} of the journal are still to be repaired, copied or indexed"));
    }
    for loss in after.journal.losses.iter().filter(|loss| loss.accepted) {
        printer.line(format!("the loss of offsets {} is accepted", loss.range));
    }
    let alarms: Vec<&str> = after.alarms.iter().map(|alarm| alarm.about.as_str()).collect();
    if !alarms.is_empty() {
        return Err(Failure::check(alarms.join("\n")));
    }
    let state = if after.journal.missing_bytes > 0 { "is still completing its journal" } else { "is intact" };
    printer.conclude(format!("node {} {state}: {} read, {all_repaired} repaired", after.node, byte_size(all_bytes)));
    Ok(())
}

/// Requests the acceptance of `named`, or of all unaccepted losses if it is empty.
fn accept_loss(
    node: &OperatorClient,
    storage: &StorageResponse,
    named: &[OffsetRange],
    reason: &str,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let losses = &storage.journal.losses;
    let unaccepted = losses.iter().filter(|loss| !loss.accepted).map(|loss| loss.range);
    let ranges: Vec<_> = if named.is_empty() { unaccepted.collect() } else { named.to_vec() };
    if ranges.is_empty() {
        let number = storage.node;
        return Err(Failure::check(format!("node {number} reports no unaccepted loss: `mpss status` shows all nodes")));
    }
    for loss in losses.iter().filter(|loss| ranges.contains(&loss.range)) {
        let after = loss.after.map_or_else(|| "the start of the journal".to_owned(), |at| at.to_string());
        let before = loss.before.map_or_else(|| "the end of the journal".to_owned(), |at| at.to_string());
        printer.line(format!("offsets {} between {after} and {before}", loss.range));
    }
    printer.flush();
    ranges
        .chunks(AcceptLossesRequest::RANGES_MAX)
        .try_for_each(|ranges| node.change(&endpoints::accept_losses(ranges.to_vec(), reason), printer))
}
