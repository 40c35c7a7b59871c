//! A transaction and its reversal or void in one file drop out together (accounting 3.3).
//!
//! They may stand in any order and far apart, so the file is read twice beforehand: for the rows that undo, and for what
//! they name. A row that undoes something of another file stays. A void that is itself reversed undoes nothing.

use std::collections::{BTreeMap, BTreeSet};

use super::File;
use super::description::{PairRule, Table};
use super::rows::{self, Found, Row};
use crate::{Bounds, Fault, ReadError};

/// Bytes kept for rows that undo, at most: some 200 000 of UnionPay's.
const KEPT_BYTES_MAX: usize = 32 << 20;
/// What keeping one costs beside its keys.
const ROW_BYTES: usize = 96;

/// The lines that drop out.
pub(super) struct Pairs {
    lines: BTreeSet<u64>,
}

impl Pairs {
    pub(super) fn find(table: &Table, file: &mut dyn File, bounds: Bounds) -> Result<Self, ReadError> {
        let mut pairs = Self { lines: BTreeSet::new() };
        let Some(rule) = &table.pairs else { return Ok(pairs) };
        let mut waiting = undoing(table, rule, file, bounds)?;
        if !waiting.is_empty() {
            beforehand(table, file, bounds, &mut |row| {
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

/// The lines of the rows that undo, by the key of what they undo.
fn undoing(
    table: &Table,
    rule: &PairRule,
    file: &mut dyn File,
    bounds: Bounds,
) -> Result<BTreeMap<String, Vec<u64>>, ReadError> {
    let (mut undos, mut bytes, mut last) = (Vec::new(), 0, 0);
    beforehand(table, file, bounds, &mut |row| {
        if rule.when.iter().any(|when| row.is(when)) {
            let (key, original) = (row.joined(&rule.key), row.joined(&rule.original));
            (bytes, last) = (bytes + key.len() + original.len() + ROW_BYTES, row.at);
            undos.push((row.at, key, original));
        }
        bytes <= KEPT_BYTES_MAX
    })?;
    if bytes > KEPT_BYTES_MAX {
        return Err(Fault::new(last, "", "more reversals and voids than one file may have").into());
    }
    let undone: BTreeSet<&String> = undos.iter().map(|(_, _, original)| original).collect();
    let mut waiting = BTreeMap::<String, Vec<u64>>::new();
    for (at, _, original) in undos.iter().filter(|(_, key, _)| !undone.contains(key)) {
        waiting.entry(original.clone()).or_default().push(*at);
    }
    Ok(waiting)
}

/// Calls `each` with the details while it answers true. Faults are left to the last pass, which meets them in their order.
fn beforehand(
    table: &Table,
    file: &mut dyn File,
    bounds: Bounds,
    each: &mut dyn FnMut(&Row<'_>) -> bool,
) -> Result<(), ReadError> {
    let passed = rows::details(table, file, bounds, &mut |found| match found {
        Found::Detail(row) if !each(&row) => Err(Fault::new(row.at, "", "enough").into()),
        _ => Ok(()),
    });
    match passed {
        Err(error @ ReadError::Io(_)) => Err(error),
        _ => Ok(()),
    }
}
