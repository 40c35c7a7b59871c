//! Drops a transaction together with its reversal or void when both are in one file (accounting 3.3).
//!
//! The two rows may be far apart and in any order, so two preliminary passes find the cancelling rows and then their
//! originals. A row that cancels a transaction of another file is kept. A void that is itself reversed cancels nothing.

use std::collections::{BTreeMap, BTreeSet};

use super::description::{PairRule, Table};
use super::rows::{self, Row, ScannedLine};
use crate::archive::File;
use crate::{Fault, FileLimits, ReadError};

/// Maximum bytes buffered for cancelling rows: about 200 000 UnionPay rows.
const RETAINED_BYTES_MAX: usize = 32 << 20;
/// Memory overhead per buffered row in bytes, excluding its keys.
const ROW_BYTES: usize = 96;

/// Line numbers of the rows to drop.
pub(super) struct Pairs {
    lines: BTreeSet<u64>,
}

impl Pairs {
    pub(super) fn find(table: &Table, file: &mut dyn File, limits: FileLimits) -> Result<Self, ReadError> {
        let mut pairs = Self { lines: BTreeSet::new() };
        let Some(rule) = &table.pairs else { return Ok(pairs) };
        let mut waiting = cancelling_rows(table, rule, file, limits)?;
        if !waiting.is_empty() {
            prescan(table, file, limits, &mut |row| {
                if let Some(undo) = waiting.get_mut(&row.joined(&rule.key)).and_then(Vec::pop) {
                    pairs.lines.extend([row.at, undo]);
                }
                true
            })?;
        }
        Ok(pairs)
    }

    pub(super) fn drops(&self, row: &Row<'_>) -> bool {
        self.lines.contains(&row.at)
    }
}

/// Returns the line numbers of the cancelling rows, by the key of their original.
fn cancelling_rows(
    table: &Table,
    rule: &PairRule,
    file: &mut dyn File,
    limits: FileLimits,
) -> Result<BTreeMap<String, Vec<u64>>, ReadError> {
    let mut undos = Vec::new();
    let mut bytes = 0;
    let mut last = 0;
    prescan(table, file, limits, &mut |row| {
        if rule.when.iter().any(|when| row.is(when)) {
            let (key, original) = (row.joined(&rule.key), row.joined(&rule.original));
            (bytes, last) = (bytes + key.len() + original.len() + ROW_BYTES, row.at);
            undos.push((row.at, key, original));
        }
        bytes <= RETAINED_BYTES_MAX
    })?;
    if bytes > RETAINED_BYTES_MAX {
        return Err(Fault::new(last, "", "more reversals and voids than one file may have").into());
    }
    let undone: BTreeSet<&String> = undos.iter().map(|(_, _, original)| original).collect();
    let mut waiting = BTreeMap::<String, Vec<u64>>::new();
    for (at, _, original) in undos.iter().filter(|(_, key, _)| !undone.contains(key)) {
        waiting.entry(original.clone()).or_default().push(*at);
    }
    Ok(waiting)
}

/// Calls `each` with every detail row until it returns `false`. Faults are left to the final pass, which reports them
/// in order.
fn prescan(
    table: &Table,
    file: &mut dyn File,
    limits: FileLimits,
    each: &mut dyn FnMut(&Row<'_>) -> bool,
) -> Result<(), ReadError> {
    let passed = rows::details(table, file, limits, &mut |found| match found {
        ScannedLine::Detail(row) if !each(&row) => Err(Fault::new(row.at, "", "enough").into()),
        _ => Ok(()),
    });
    match passed {
        Err(error @ ReadError::Io(_)) => Err(error),
        _ => Ok(()),
    }
}
