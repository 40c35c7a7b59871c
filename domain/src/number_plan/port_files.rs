//! Port files. A file is too large for the log, so the leader reads it from the blob store and proposes the page that
//! follows the file's cursor. A new leader continues there.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounts::lines::events;
use crate::base::refusal::Refusal;
use crate::jobs::{Job, failures};
use crate::number_plan::{Operator, Port, PortFile, PortFileSummary, PortedNumber};
use crate::staff::case::{Case, StaffCommand};
use crate::staff::permissions::Permission;
use crate::state::State;
use crate::state::outcome::Outcome;

/// Number of files from which the oldest finished one is forgotten.
const FILES_MAX: usize = 100;

/// Maximum number of subscribers whose accounts one command closes.
const CLOSINGS_MAX: u32 = 100;

/// Command that queues a port file. It requires maker-checker approval.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ImportPortFile {
    /// The description of the file, whose blob is on a quorum of replicas.
    pub summary: PortFileSummary,
}

impl StaffCommand for ImportPortFile {
    fn case(&self, _: &State) -> Case {
        let PortFileSummary { sha256, lines, ports, leaving, .. } = self.summary;
        Case::new(Permission::NumberPort, "port-file").after(
            json!({ "leaving_subscribers": leaving, "lines": lines, "ports": ports, "sha256": hex::encode(sha256) }),
        )
    }
}

/// Queues a port file.
///
/// # Errors
/// [`Refusal::PortFileInvalid`] if it has no number of this province.
pub(crate) fn import_port_file(
    state: &mut State,
    &ImportPortFile { summary }: &ImportPortFile,
) -> Result<Outcome, Refusal> {
    if summary.ports == 0 {
        return Err(Refusal::PortFileInvalid);
    }
    if let Some(stuck) = state.port_files().iter().find(|file| !file.is_done()).map(|file| file.number) {
        failures::forget_failures(state, Job::PortFile(stuck));
    }
    let files = Arc::make_mut(&mut state.number_plan.port_files);
    let number = files.last().map_or(1, |last| last.number + 1);
    if files.len() >= FILES_MAX && files[0].is_done() {
        files.remove(0);
    }
    files.push(PortFile { number, summary, imported_at: state.now, cursor: 0, outdated: 0, closed: 0 });
    state.entry.digest.feed(&summary);
    Ok(Outcome::Done)
}

/// Command that applies the next page of a port file. Only the leader proposes it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ApplyPorts {
    /// The number of the file.
    pub file: u32,
    /// The position of the first port. The command changes nothing unless this is the file's cursor.
    pub from: u32,
    /// At most [`Self::PORTS_MAX`] ports.
    pub ports: Vec<PortedNumber>,
}

impl ApplyPorts {
    /// Maximum size of a page.
    pub const PORTS_MAX: usize = 2_000;
}

pub(crate) fn apply_ports(state: &mut State, command: &ApplyPorts) -> Outcome {
    let is_next = |file: &PortFile| file.number == command.file && file.cursor == command.from;
    let Some(index) = state.port_files().iter().position(is_next) else { return Outcome::Done };
    let mut file = state.port_files()[index];
    let closed_max = file.closed + CLOSINGS_MAX;
    for line in command.ports.iter().take(ApplyPorts::PORTS_MAX) {
        if file.is_done() || file.closed == closed_max || !state.entry.has_capacity() {
            break;
        }
        file.cursor += 1;
        if is_port_outdated(state, line) {
            file.outdated += 1;
        } else {
            file.closed += u32::from(state.closes_accounts(line));
            events::port(state, line.msisdn, Port { operator: line.operator, day: line.day, is_event: false }, None);
        }
    }
    state.entry.digest.feed(&file);
    Arc::make_mut(&mut state.number_plan.port_files)[index] = file;
    Outcome::Done
}

impl State {
    /// Returns the recent port files, oldest first.
    #[must_use]
    pub fn port_files(&self) -> &[PortFile] {
        &self.number_plan.port_files
    }

    /// Returns `true` if a line of a port file would end the accounts of a subscriber.
    #[must_use]
    pub fn closes_accounts(&self, line: &PortedNumber) -> bool {
        line.operator != Operator::ChinaTelecom
            && self.subscriber(line.msisdn).is_some()
            && !is_port_outdated(self, line)
    }
}

pub(crate) fn is_port_outdated(state: &State, line: &PortedNumber) -> bool {
    let is_later = |known: &Port| known.day > line.day || known.day == line.day && known.is_event;
    // A number that has come back and has a new owner must not be closed by its former owner's port.
    let has_later_owner = line.operator != Operator::ChinaTelecom
        && state.subscriber(line.msisdn).is_some()
        && state.number_history(line.msisdn).since.business_day() > line.day;
    has_later_owner || state.number_plan.ports.get(&line.msisdn).is_some_and(is_later)
}
