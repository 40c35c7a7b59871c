//! Verifies a file's control totals against its rows.

use super::description::{Check, Table};
use super::rows::Row;
use crate::Fault;
use crate::amount::digits;

pub(super) struct Tally<'a> {
    /// `None` when the layout has no totals.
    checks: Option<&'a [Check]>,
    /// For each check, the value computed from the rows.
    found: Vec<i128>,
    /// Line number of the totals and, for each check, the stated value.
    stated: Option<(u64, Vec<i64>)>,
}

impl<'a> Tally<'a> {
    pub(super) fn new(table: &'a Table) -> Self {
        let checks = table.totals.as_ref().map(|totals| totals.checks.as_slice());
        Self { checks, found: vec![0; checks.unwrap_or_default().len()], stated: None }
    }

    pub(super) fn add(&mut self, row: &Row<'_>) -> Result<(), Fault> {
        for (check, found) in self.checks.unwrap_or_default().iter().zip(&mut self.found) {
            if row.is(&check.when) {
                *found += i128::from(check.sum.map_or(Ok(1), |column| row.fen(column))?);
            }
        }
        Ok(())
    }

    pub(super) fn set_stated(&mut self, row: &Row<'_>) -> Result<(), Fault> {
        let figure = |check: &Check| match (row.get(check.total), check.sum) {
            ("", _) => Err(row.not(check.total, "a total")),
            (_, Some(_)) => row.fen(check.total),
            (count, None) => digits(count).map(u64::cast_signed).ok_or_else(|| row.not(check.total, "a count")),
        };
        self.stated = Some((row.at, self.checks.unwrap_or_default().iter().map(figure).collect::<Result<_, _>>()?));
        Ok(())
    }

    /// Compares stated and computed totals. `end` is the line number after the last line.
    pub(super) fn compare(&self, end: u64) -> Result<(), Fault> {
        let Some(checks) = self.checks else { return Ok(()) };
        let (at, stated) =
            self.stated.as_ref().ok_or_else(|| Fault::new(end, "", "the file ends without its totals"))?;
        for ((check, stated), found) in checks.iter().zip(stated).zip(&self.found) {
            if i128::from(*stated) != *found {
                let unit = if check.sum.is_some() { "fen" } else { "rows" };
                let reason = format!("the totals say {stated} {unit}, the details have {found}");
                return Err(Fault::new(*at, check.total.to_string(), reason));
            }
        }
        Ok(())
    }
}
