//! Reads the metrics from the sources: types and help texts from the tables in `telemetry.rs`, and labels from the places
//! that record them.

use std::collections::BTreeMap;

use super::{head, row};
use crate::architecture::{read, sources};

/// The constants of `telemetry.rs` that hold names and help texts, with the type of their metrics.
const TABLES: [(&str, &str); 5] = [
    ("SCRAPED_GAUGES", "gauge"),
    ("GAUGES", "gauge"),
    ("COUNTERS", "counter"),
    ("CPU_SECONDS", "counter"),
    ("HISTOGRAMS", "histogram"),
];

/// Returns the table of all metrics.
pub(super) fn reference() -> String {
    let telemetry = read("node/server/src/telemetry.rs");
    let labels = labels();
    let mut rows = Vec::new();
    for (table, kind) in TABLES {
        let (_, rest) = telemetry.split_once(&format!("const {table}:")).expect(table);
        let (entries, _) = rest.split_once(";\n").expect("the end of the constant");
        let literals: Vec<&str> = entries.split('"').skip(1).step_by(2).collect();
        for entry in literals.chunks(2) {
            let labels = labels.get(entry[0]).map(|labels| labels.join(", ")).unwrap_or_default();
            rows.push(row(&[&format!("`{}`", entry[0]), kind, &labels, entry[1]]));
        }
    }
    rows.sort();
    format!("{}{}", head(&["metric", "type", "labels", "description"]), rows.concat())
}

/// Returns the labels of each metric, from `counter!("name", "label" => …)` and the like, and from
/// `Key::from_parts("name", vec![Label::new("label", …)])`.
fn labels() -> BTreeMap<String, Vec<String>> {
    let mut labels = BTreeMap::<String, Vec<String>>::new();
    for source in ["cluster/src", "node", "runtime/src/supervision"]
        .into_iter()
        .flat_map(sources)
        .filter(|source| source.contains("\"mpss_"))
    {
        let code: String = source.split_whitespace().collect();
        let starts = ["counter!(\"", "gauge!(\"", "histogram!(\"", "Key::from_parts(\""];
        for call in starts.into_iter().flat_map(|start| code.split(start).skip(1)) {
            // The name comes first, and then code and literals alternate.
            let pieces: Vec<&str> = arguments(call).split('"').collect();
            let of_metric = labels.entry(pieces[0].to_owned()).or_default();
            for around in pieces[1..].windows(3).step_by(2) {
                if around[0].ends_with("Label::new(") || around[2].starts_with("=>") {
                    of_metric.push(format!("`{}`", around[1]));
                }
            }
            of_metric.sort();
            of_metric.dedup();
        }
    }
    labels
}

/// Returns `call` up to the parenthesis that closes it.
fn arguments(call: &str) -> &str {
    let mut depth = 1;
    let end = call.find(|character: char| {
        depth += i32::from(character == '(') - i32::from(character == ')');
        depth == 0
    });
    &call[..end.expect("a closing parenthesis")]
}
