//! The text that `mpss status` prints. A cell has a few words; the details follow the tables.

use mpss_client::{AlarmState, StorageResponse, byte_size};

use super::findings::{CERTIFICATE_WARNING_DAYS, first_expiring};
use super::poll::{NodeStatus, ProvinceStatus, Report};
use crate::printer::{Align, Paint, Printer, Table};

type Cell = (String, Option<Paint>);

const COLUMNS: [(&str, Align); 12] = [
    ("node", Align::Left),
    ("address", Align::Left),
    ("role", Align::Left),
    ("health", Align::Left),
    ("applied", Align::Right),
    ("lag", Align::Right),
    ("version", Align::Left),
    ("state version", Align::Left),
    ("storage", Align::Left),
    ("backup", Align::Left),
    ("certificate", Align::Left),
    ("books", Align::Left),
];

pub(super) fn print(report: &Report, warnings: &[String], problems: &[String], printer: &mut Printer) {
    if !report.nodes.is_empty() {
        let mut table = Table::new(&COLUMNS);
        for node in &report.nodes {
            table.painted_row(row(node, &report.nodes));
        }
        printer.table(&table);
    }
    crate::nation::print(&report.nation, printer);
    if !report.provinces.is_empty() {
        let mut table = Table::new(&["province", "link", "nodes"].map(|name| (name, Align::Left)));
        for province in &report.provinces {
            table.painted_row(province_row(province));
        }
        printer.line("");
        printer.table(&table);
    }
    if !report.alarms.is_empty() {
        let mut table = Table::new(&["alarm", "object", "severity", "since", "state"].map(|name| (name, Align::Left)));
        for alarm in &report.alarms {
            let state = if alarm.state == AlarmState::Open { "open" } else { "acknowledged" };
            table.row([
                alarm.name.as_str(),
                alarm.object.as_str(),
                alarm.severity.name(),
                &alarm.since.to_string(),
                state,
            ]);
        }
        printer.line("");
        printer.table(&table);
    }
    // The checklist would hide the lines that matter during an outage.
    let is_serving = report.nodes.iter().all(|node| node.healthy && !node.closed);
    for (province, checklist) in report.go_live.iter().filter(|(_, list)| is_serving && !list.missing.is_empty()) {
        printer.line(format!("\n  Before {province} goes live:"));
        for item in &checklist.missing {
            printer.line(format!("  - {}", item.description));
        }
    }
    for (mark, paint, messages) in [('!', Paint::Warning, warnings), ('✗', Paint::Error, problems)] {
        for message in messages {
            let message = printer.paint(paint, message);
            printer.line(format!("  {mark} {message}"));
        }
    }
}

fn painted(text: &str, paint: Paint) -> Cell {
    (text.to_owned(), Some(paint))
}

fn row(node: &NodeStatus, all: &[NodeStatus]) -> Vec<Cell> {
    let mut cells = vec![(node.name(), None), (node.address.clone(), None)];
    if node.error.is_some() {
        cells.extend([("unknown".to_owned(), None), painted("unreachable", Paint::Error)]);
        cells.resize(COLUMNS.len(), (String::new(), None));
        return cells;
    }
    let newest = all.iter().filter(|other| other.province == node.province).map(|other| other.committed).max();
    let storage = node.storage.as_ref();
    cells.extend([
        (node.role.clone(), (node.role == "leader").then_some(Paint::Success)),
        match (node.healthy, node.draining) {
            (true, _) => painted("ready", Paint::Success),
            (false, true) => painted("draining", Paint::Warning),
            (false, false) => painted("not ready", Paint::Error),
        },
        (node.applied.to_string(), None),
        (newest.unwrap_or_default().saturating_sub(node.applied).to_string(), None),
        (storage.map(|storage| storage.health.build_version.clone()).unwrap_or_default(), None),
        (state_version(node), None),
        storage_cell(storage),
        (backup_age(storage), None),
        certificate_cell(node),
        match node.balanced {
            Some(true) => painted("balanced", Paint::Success),
            Some(false) => painted("unbalanced", Paint::Error),
            None => painted("unknown", Paint::Error),
        },
    ]);
    cells
}

fn province_row(other: &ProvinceStatus) -> Vec<Cell> {
    let link = match other.reachable {
        Some(true) => painted("up", Paint::Success),
        Some(false) => painted("down", Paint::Error),
        None => painted("not used yet", Paint::Faint),
    };
    let nodes = match (other.nodes.iter().filter(|(_, responds)| *responds).count(), other.nodes.len()) {
        (_, 0) => String::new(),
        (responding, all) => format!("{responding} of {all} respond"),
    };
    vec![(other.province.clone(), None), link, (nodes, None)]
}

/// Formats the remaining validity of the certificate that expires first.
fn certificate_cell(node: &NodeStatus) -> Cell {
    match first_expiring(node).map(|certificate| certificate.days_left) {
        None => ("none".to_owned(), None),
        Some(..0) => painted("expired", Paint::Error),
        Some(days) => (format!("{days} days left"), (days < CERTIFICATE_WARNING_DAYS).then_some(Paint::Warning)),
    }
}

/// Formats the most serious condition of a node's storage, and its free space.
fn storage_cell(storage: Option<&StorageResponse>) -> Cell {
    let Some(StorageResponse { alarms, journal, disk, .. }) = storage else {
        return ("unknown".to_owned(), Some(Paint::Error));
    };
    let (condition, paint) = match alarms.first() {
        Some(alarm) => (alarm.code.replace('_', " "), Paint::Error),
        None if journal.missing_bytes > 0 => (format!("rebuilding {}%", journal.percent), Paint::Warning),
        None if !journal.losses.is_empty() => ("accepted loss".to_owned(), Paint::Warning),
        None => ("ok".to_owned(), Paint::Success),
    };
    (format!("{condition}, {} free", byte_size(disk.free_bytes)), Some(paint))
}

/// Formats the time since a node's backup was last complete.
fn backup_age(storage: Option<&StorageResponse>) -> String {
    let Some(storage) = storage else { return "unknown".to_owned() };
    let Some(backup) = &storage.backup else { return "off".to_owned() };
    backup.age_seconds.map_or_else(|| "incomplete".to_owned(), |age| format!("{age} s ago"))
}

/// Formats the active state version and the supported range: `1 (supports 1-2)`.
fn state_version(node: &NodeStatus) -> String {
    match (node.state_version, node.state_versions) {
        (Some(active), Some((oldest, newest))) => format!("{active} (supports {oldest}-{newest})"),
        (Some(active), None) => active.to_string(),
        (None, _) => "unknown".to_owned(),
    }
}

#[cfg(test)]
mod tests {

    use super::super::poll::healthy_node;
    use super::*;

    #[test]
    fn state_version_shows_the_supported_range() {
        assert_eq!(state_version(&NodeStatus::default()), "unknown");
        assert_eq!(state_version(&healthy_node(1)), "1 (supports 1-2)");
    }
}
