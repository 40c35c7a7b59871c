//! Fault coverage matrix: which kinds of requests were in flight during which kinds of faults.

use std::collections::{BTreeMap, BTreeSet};

use super::labels;
use crate::record::{FaultSpan, Operation};

/// Number of requests that overlapped a fault, by kind of fault and by flow.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Coverage {
    /// Flow names, one per column.
    pub flows: Vec<String>,
    /// One row per kind of fault.
    pub rows: Vec<Row>,
    /// For each flow, the number of requests that overlapped no fault.
    pub calm: Vec<u64>,
    /// For each flow, the total number of requests.
    pub all: Vec<u64>,
}

/// Coverage of one kind of fault.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Row {
    /// Kind of fault.
    pub kind: String,
    /// Number of faults of this kind.
    pub injected: u64,
    /// For each flow, the number of requests that overlapped a fault of this kind.
    pub met: Vec<u64>,
}

impl Coverage {
    /// Returns the number of (kind of fault, flow) pairs that never overlapped.
    #[must_use]
    pub fn never(&self) -> usize {
        self.rows.iter().flat_map(|row| &row.met).filter(|met| **met == 0).count()
    }
}

/// Computes the coverage matrix. Periods include both ends, so an instantaneous fault overlaps the requests that were
/// in flight at that moment.
///
/// The spans of each kind are merged and then searched by bisection, which takes O(requests × kinds × log spans).
#[must_use]
pub fn coverage(faults: &[FaultSpan], operations: &[Operation]) -> Coverage {
    let names: BTreeSet<(usize, &str)> =
        operations.iter().map(|operation| (labels::flow_rank(&operation.flow), operation.flow.as_str())).collect();
    let flows: Vec<String> = names.iter().map(|(_, name)| (*name).to_owned()).collect();
    let index: BTreeMap<&str, usize> = names.iter().enumerate().map(|(index, (_, name))| (*name, index)).collect();

    let mut by_kind: BTreeMap<&str, Vec<(u64, u64)>> = BTreeMap::new();
    for fault in faults {
        by_kind.entry(&fault.kind).or_default().push((fault.from_ms, fault.to_ms.max(fault.from_ms)));
    }
    let mut rows: Vec<(Row, Vec<(u64, u64)>)> = by_kind
        .into_iter()
        .map(|(kind, spans)| {
            let injected = u64::try_from(spans.len()).unwrap_or(u64::MAX);
            (Row { kind: kind.to_owned(), injected, met: vec![0; flows.len()] }, merged(spans))
        })
        .collect();

    let (mut calm, mut all) = (vec![0; flows.len()], vec![0; flows.len()]);
    for operation in operations {
        let column = index[operation.flow.as_str()];
        let (from, to) = (operation.at_ms, operation.at_ms.saturating_add(operation.took_ms));
        let mut overlaps_any = false;
        for (row, spans) in &mut rows {
            if overlaps(spans, from, to) {
                row.met[column] += 1;
                overlaps_any = true;
            }
        }
        all[column] += 1;
        calm[column] += u64::from(!overlaps_any);
    }
    Coverage { flows, rows: rows.into_iter().map(|(row, _)| row).collect(), calm, all }
}

/// Sorts spans and merges those that overlap.
fn merged(mut spans: Vec<(u64, u64)>) -> Vec<(u64, u64)> {
    spans.sort_unstable();
    let mut merged: Vec<(u64, u64)> = Vec::new();
    for (from, to) in spans {
        match merged.last_mut() {
            Some(last) if from <= last.1 => last.1 = last.1.max(to),
            _ => merged.push((from, to)),
        }
    }
    merged
}

/// Returns `true` if `from..=to` overlaps any of the merged `spans`.
fn overlaps(spans: &[(u64, u64)], from: u64, to: u64) -> bool {
    let begun = spans.partition_point(|span| span.0 <= to);
    begun > 0 && spans[begun - 1].1 >= from
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use proptest::prelude::*;

    use super::*;

    fn fault(kind: usize, from_ms: u64, duration_ms: u64) -> FaultSpan {
        let kind = ["crash", "cut", "clock"][kind].to_owned();
        FaultSpan { kind, from_ms, to_ms: from_ms + duration_ms, ..FaultSpan::default() }
    }

    fn operation(flow: usize, at_ms: u64, took_ms: u64) -> Operation {
        let flow = ["local", "roaming", "zeta"][flow].to_owned();
        Operation { flow, at_ms, took_ms, ..Operation::default() }
    }

    /// Reference implementation that compares every pair.
    fn count_naively(faults: &[FaultSpan], operations: &[Operation], kind: &str, flow: &str) -> u64 {
        let overlaps = |operation: &Operation| {
            faults
                .iter()
                .filter(|fault| fault.kind == kind)
                .any(|fault| fault.from_ms <= operation.at_ms + operation.took_ms && operation.at_ms <= fault.to_ms)
        };
        operations.iter().filter(|operation| operation.flow == flow && overlaps(operation)).count() as u64
    }

    proptest! {
        #[test]
        fn coverage_matches_naive_count(
            faults in prop::collection::vec((0..3_usize, 0..300_u64, prop_oneof![Just(0_u64), 0..40_u64]), 0..40),
            operations in prop::collection::vec((0..3_usize, 0..300_u64, prop_oneof![Just(0_u64), 0..40_u64]), 0..60),
        ) {
            let faults: Vec<FaultSpan> = faults.into_iter().map(|(kind, from, long)| fault(kind, from, long)).collect();
            let operations: Vec<Operation> =
                operations.into_iter().map(|(flow, at, took)| operation(flow, at, took)).collect();
            let found = coverage(&faults, &operations);
            for row in &found.rows {
                for (flow, met) in found.flows.iter().zip(&row.met) {
                    prop_assert_eq!(*met, count_naively(&faults, &operations, &row.kind, flow), "{} {}", row.kind, flow);
                }
            }
            for (index, flow) in found.flows.iter().enumerate() {
                let all = operations.iter().filter(|operation| operation.flow == *flow).count() as u64;
                prop_assert_eq!(found.all[index], all);
                let calm = operations.iter().filter(|operation| operation.flow == *flow).filter(|operation| {
                    !["crash", "cut", "clock"].iter().any(|kind| {
                        count_naively(&faults, std::slice::from_ref(operation), kind, flow) > 0
                    })
                });
                prop_assert_eq!(found.calm[index], calm.count() as u64);
            }
        }
    }

    #[test]
    fn touching_ends_overlap_and_flows_are_ordered() {
        let faults = [fault(0, 100, 50), fault(0, 300, 0)];
        let operations = [operation(2, 0, 99), operation(1, 0, 100), operation(0, 150, 10), operation(0, 299, 1)];
        let found = coverage(&faults, &operations);
        assert_eq!(found.flows, ["local", "roaming", "zeta"]);
        assert_eq!(found.rows[0].met, [2, 1, 0]);
        assert_eq!((found.never(), found.rows[0].injected), (1, 2));
    }

    #[test]
    fn long_run_counts_every_request() {
        let faults: Vec<FaultSpan> = (0..2_000).map(|index| fault(index % 3, index as u64 * 30, 400)).collect();
        let operations: Vec<Operation> =
            (0..50_000).map(|index| operation(index % 3, index as u64, index as u64 % 700)).collect();
        let found = coverage(&faults, &operations);
        assert_eq!(found.all.iter().sum::<u64>(), 50_000);
    }
}
