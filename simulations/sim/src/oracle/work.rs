//! Counts the work of the provinces from the start of the workload, for `mpss-sim country`. It reports no violations.
//!
//! All work that is not listed here as background work counts as the work of purchases.

use mpss_cluster::AppliedEntry;
use mpss_cluster::inspect::command_bytes;
use mpss_domain::Command;
use mpss_domain::state::journal::JournalBody;

use super::{Observation, Property};
use crate::country::province_of;
use crate::tally::Tally;

/// Prefix of the counters of the work of purchases.
pub(crate) const PURCHASES: &str = "work: ";
/// Prefix of the counters of background work.
pub(crate) const BACKGROUND: &str = "background: ";

/// Commands in the logs, each counted on one replica.
pub(crate) const COMMANDS: &str = "log commands";
/// Encoded size of those commands.
pub(crate) const LOG_BYTES: &str = "log bytes";
/// Records in the journals, each counted on one replica.
pub(crate) const RECORDS: &str = "journal records";
/// Requests from one province to another.
pub(crate) const CALLS: &str = "calls between provinces";
/// Size of the bodies of those requests and of their responses.
pub(crate) const CALL_BYTES: &str = "bytes between provinces";

/// Endpoints below `/peer/v1/` that are called at an interval or to fill a cache, and so not for each purchase.
const BACKGROUND_ENDPOINTS: [&str; 3] = ["audit-checkpoints", "encryption-key", "members"];

pub(crate) struct Work(pub(crate) Tally);

impl Work {
    fn add(&self, is_background: bool, name: &str, times: usize) {
        self.0.add(&format!("{}{name}", if is_background { BACKGROUND } else { PURCHASES }), times as u64);
    }

    fn count_entry(&self, entry: &AppliedEntry<'_>) {
        for envelope in &entry.batch.commands {
            let is_background = matches!(
                envelope.command,
                Command::Tick | Command::CompareDigest(..) | Command::RecordCheckpoint(..) | Command::WitnessTree(..)
            );
            self.add(is_background, COMMANDS, 1);
            self.add(is_background, LOG_BYTES, command_bytes(envelope));
        }
        for record in entry.journal {
            self.add(matches!(record.body, JournalBody::Audited { .. }), RECORDS, 1);
        }
    }

    fn count_message(&self, path: &str, bytes: usize, is_response: bool) {
        let background = path.strip_prefix("/peer/v1/").filter(|endpoint| BACKGROUND_ENDPOINTS.contains(endpoint));
        self.add(background.is_some(), CALL_BYTES, bytes);
        if !is_response {
            let name = background.map_or_else(|| CALLS.to_owned(), |endpoint| format!("calls of {endpoint}"));
            self.add(background.is_some(), &name, 1);
        }
    }
}

impl Property for Work {
    fn name(&self) -> &'static str {
        "work is counted"
    }

    fn clause(&self) -> &'static str {
        "the simulator"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        match *seen {
            Observation::Applied { entry, first: true, .. } => self.count_entry(entry),
            Observation::Http { from, to, path, body, is_response }
                if province_of(from).is_some_and(|from| from != to) =>
            {
                self.count_message(path, body.len(), is_response);
            }
            _ => {}
        }
        Vec::new()
    }
}
