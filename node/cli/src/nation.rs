//! The condition of the groups, as `mpss status` and `mpss node check-nation` print it.

use mpss_client::{GroupStatus, NationStatus};
use mpss_values::GroupCondition;

use crate::printer::{Align, Paint, Printer, Table};

const COLUMNS: [&str; 8] =
    ["group", "condition", "nodes", "worst alarm", "release", "publication", "plan", "certified"];

pub(crate) fn print(nation: &NationStatus, printer: &mut Printer) {
    if nation.groups.is_empty() {
        return;
    }
    let mut table = Table::new(&COLUMNS.map(|name| (name, Align::Left)));
    for group in &nation.groups {
        let paint = match group.condition {
            _ if group.failing => Paint::Error,
            GroupCondition::Healthy => Paint::Success,
            _ => Paint::Warning,
        };
        let details = [
            if group.nodes == 0 { String::new() } else { format!("{} of {}", group.nodes_up, group.nodes) },
            group.worst_alarm.clone().unwrap_or_default(),
            group.release.clone(),
            format!("{} of {}", group.publication, nation.publication),
            group.plan_epoch.to_string(),
            group.certified_day.as_ref().map(ToString::to_string).unwrap_or_default(),
        ];
        let first = [(group.province.to_string(), None), (group.condition.name().replace('_', " "), Some(paint))];
        table.painted_row(first.into_iter().chain(details.map(|text| (text, None))).collect::<Vec<_>>());
    }
    printer.line("");
    printer.table(&table);
}

/// Returns one message for each group that needs action now.
pub(crate) fn problems(nation: &NationStatus) -> impl Iterator<Item = String> {
    let describe = |group: &GroupStatus| {
        let what = match group.condition {
            GroupCondition::Silent => "does not respond to the national platform",
            GroupCondition::NoQuorum => "has no quorum, and cannot sell",
            GroupCondition::Drifting => "lacks the platform's shared data: see its alarm publication_drift",
            _ => "has a critical alarm",
        };
        format!("province {} {what}", group.province)
    };
    nation.groups.iter().filter(|group| group.failing).map(describe)
}
