//! The part `[table]` of a layout, and what makes it sound. `docs/LAYOUTS.md` explains each key.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::text_lines::Encoding;
use crate::{KINDS, LayoutError, Status};

/// A column's place, from 1.
pub(crate) type Column = usize;

/// Columns and their words; a row must have them all. A word that ends in `*` is a beginning.
pub(crate) type When = BTreeMap<Column, String>;

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Table {
    #[serde(skip)]
    pub(crate) encoding: Encoding,
    pub(crate) zip: Option<Zip>,
    pub(crate) delimiter: Option<char>,
    pub(crate) columns: Option<usize>,
    pub(crate) widths: Option<Vec<u16>>,
    #[serde(default)]
    pub(crate) gap: u8,
    #[serde(default)]
    pub(crate) skip_lines: u64,
    pub(crate) comment: Option<String>,
    pub(crate) header: Option<String>,
    #[serde(default)]
    pub(crate) strip: String,
    pub(crate) unit: Unit,
    #[serde(default)]
    pub(crate) time_format: String,
    #[serde(default)]
    pub(crate) hours_before: u8,
    pub(crate) day: Option<DayMark>,
    pub(crate) fields: Sources,
    pub(crate) kinds: Vec<KindRule>,
    #[serde(default)]
    statuses: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) drop: Vec<When>,
    pub(crate) pairs: Option<PairRule>,
    pub(crate) totals: Option<Totals>,
}

/// Parts of the names of the files in an archive.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Zip {
    pub(crate) details: String,
    pub(crate) summary: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Unit {
    Fen,
    Yuan,
}

/// The comment or skipped line that names the file's day.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct DayMark {
    pub(crate) after: String,
    pub(crate) format: String,
}

/// Which columns give the canonical fields.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Sources {
    pub(crate) our_id: Option<Vec<Column>>,
    pub(crate) their_id: Option<Vec<Column>>,
    pub(crate) time: Option<Column>,
    pub(crate) amount: Option<Column>,
    pub(crate) fee: Option<Column>,
    pub(crate) status: Option<Column>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct KindRule {
    pub(crate) kind: String,
    #[serde(default)]
    pub(crate) when: When,
    #[serde(default)]
    pub(crate) fields: Sources,
}

/// Rows that undo another row of the same file.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PairRule {
    pub(crate) when: Vec<When>,
    pub(crate) key: Vec<Column>,
    pub(crate) original: Vec<Column>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Totals {
    pub(crate) begin: String,
    #[serde(default)]
    pub(crate) in_next_line: bool,
    pub(crate) checks: Vec<Check>,
}

/// One figure of the totals: the sum of a column, or else the count, of the rows that fit.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Check {
    pub(crate) total: Column,
    pub(crate) sum: Option<Column>,
    #[serde(default)]
    pub(crate) when: When,
}

pub(crate) fn fits(word: &str, pattern: &str) -> bool {
    pattern.strip_suffix('*').map_or(word == pattern, |beginning| word.starts_with(beginning))
}

impl Table {
    /// The word itself goes first, then the longest beginning.
    pub(crate) fn status_of(&self, word: &str) -> Status {
        let fitting = self.statuses.iter().filter(|(pattern, _)| fits(word, pattern));
        let best = fitting.max_by_key(|(pattern, _)| (*pattern == word, pattern.len()));
        best.and_then(|(_, ours)| Status::from_word(ours)).unwrap_or(Status::Unknown)
    }

    pub(crate) fn validate(&self) -> Result<(), LayoutError> {
        let count = match (self.delimiter, self.columns, &self.widths) {
            (Some(delimiter), Some(columns), None) => {
                must(
                    delimiter.is_ascii() && !"\"\r\n".contains(delimiter),
                    "delimiter",
                    "must be ASCII, and no quote",
                )?;
                columns
            }
            (None, None, Some(widths)) => {
                must(!widths.is_empty() && !widths.contains(&0), "widths", "must each be at least one byte")?;
                widths.len()
            }
            _ => return must(false, "widths", "give either widths, or delimiter and columns"),
        };
        for (key, mark) in [("comment", &self.comment), ("header", &self.header)] {
            must(mark.as_deref() != Some(""), key, "must not be empty")?;
        }
        let within = |key: &str, columns: Vec<Column>| {
            let sound = columns.iter().all(|column| (1..=count).contains(column));
            must(sound, key, &format!("columns are counted from 1 to {count}"))
        };
        let of_all = |all: &[When]| all.iter().flat_map(When::keys).copied().collect();
        must(self.fields.amount.is_some(), "fields.amount", "is missing")?;
        must(self.fields.our_id.is_some() || self.fields.their_id.is_some(), "fields.our_id", "one id is needed")?;
        self.sources("fields", &self.fields, &within)?;
        must(!self.kinds.is_empty(), "kinds", "at least one is needed")?;
        for (at, rule) in self.kinds.iter().enumerate() {
            let known = KINDS.contains(&rule.kind.as_str());
            must(known, &format!("kinds[{at}].kind"), &format!("must be one of {}", KINDS.join(", ")))?;
            within(&format!("kinds[{at}].when"), rule.when.keys().copied().collect())?;
            self.sources(&format!("kinds[{at}].fields"), &rule.fields, &within)?;
        }
        for (theirs, ours) in &self.statuses {
            must(Status::from_word(ours).is_some(), &format!("statuses.{theirs}"), "must be done, failed or open")?;
        }
        must(!self.drop.iter().any(When::is_empty), "drop", "an empty condition would drop every row")?;
        within("drop", of_all(&self.drop))?;
        if let Some(day) = &self.day {
            must(is_date(&day.format), "day.format", "needs MM and DD")?;
        }
        if let Some(pairs) = &self.pairs {
            within("pairs.when", of_all(&pairs.when))?;
            within("pairs.key", pairs.key.clone())?;
            within("pairs.original", pairs.original.clone())?;
            let alike = !pairs.key.is_empty() && pairs.key.len() == pairs.original.len();
            must(alike, "pairs.original", "must have as many columns as key, at least one")?;
        }
        let Some(totals) = &self.totals else {
            return must(self.summary_name().is_none(), "totals", "is needed to read zip.summary");
        };
        must(!totals.begin.is_empty(), "totals.begin", "must not be empty")?;
        for (at, check) in totals.checks.iter().enumerate() {
            must(check.total > 0, &format!("totals.checks[{at}].total"), "columns are counted from 1")?;
            within(&format!("totals.checks[{at}]"), check.when.keys().copied().chain(check.sum).collect())?;
        }
        Ok(())
    }

    /// Part of the name of the file that holds the totals, when they are not below the details.
    pub(crate) fn summary_name(&self) -> Option<&str> {
        self.zip.as_ref()?.summary.as_deref()
    }

    fn sources(
        &self,
        key: &str,
        sources: &Sources,
        within: &impl Fn(&str, Vec<Column>) -> Result<(), LayoutError>,
    ) -> Result<(), LayoutError> {
        let Sources { our_id, their_id, time, amount, fee, status } = sources;
        for (name, columns) in [("our_id", our_id), ("their_id", their_id)] {
            within(&format!("{key}.{name}"), columns.clone().unwrap_or_default())?;
        }
        for (name, column) in [("time", time), ("amount", amount), ("fee", fee), ("status", status)] {
            within(&format!("{key}.{name}"), column.iter().copied().collect())?;
        }
        must(time.is_none() || is_date(&self.time_format), "time_format", "needs MM and DD")?;
        must(status.is_none() || !self.statuses.is_empty(), "statuses", "are needed to read a status")
    }
}

fn is_date(format: &str) -> bool {
    format.contains("MM") && format.contains("DD")
}

fn must(holds: bool, key: &str, reason: &str) -> Result<(), LayoutError> {
    if holds { Ok(()) } else { Err(LayoutError::new(format!("table.{key}"), reason)) }
}
