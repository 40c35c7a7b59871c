//! The `[table]` section of a layout and its validation. `docs/reference/layouts.md` explains each key.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::columns::Column;
use crate::text_lines::Encoding;
use crate::{KINDS, LayoutError, Status};

/// Row condition: a pattern per column, all of which must match. A pattern ending in `*` matches a prefix.
pub(crate) type RowCondition = BTreeMap<Column, String>;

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
    pub(crate) extensible: bool,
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
    #[serde(default)]
    pub(crate) account: AccountMark,
    pub(crate) currency: Option<Column>,
    pub(crate) fields: Sources,
    pub(crate) kinds: Vec<KindRule>,
    #[serde(default)]
    statuses: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) drop: Vec<RowCondition>,
    pub(crate) pairs: Option<PairRule>,
    pub(crate) totals: Option<Totals>,
}

/// Substrings that identify the files in an archive by name.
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

/// The comment or skipped line that states the file's day.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct DayMark {
    pub(crate) after: String,
    pub(crate) format: String,
}

/// Where a file states the account or merchant number: in any of `columns`, or in a comment or skipped line.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct AccountMark {
    pub(crate) columns: Vec<Column>,
    pub(crate) after: Option<String>,
    /// A currency code that may follow the number.
    pub(crate) suffix: String,
}

/// The sign that a file gives an amount of some kind.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Sign {
    Plus,
    Minus,
    Any,
}

/// Source columns of the canonical fields.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Sources {
    pub(crate) our_id: Option<Vec<Column>>,
    pub(crate) their_id: Option<Vec<Column>>,
    pub(crate) time: Option<Column>,
    pub(crate) amount: Option<Column>,
    pub(crate) fee: Option<Column>,
    pub(crate) status: Option<Column>,
    pub(crate) amount_sign: Option<Sign>,
    pub(crate) fee_sign: Option<Sign>,
}

impl Sources {
    pub(crate) fn columns(&self) -> impl Iterator<Item = &Column> {
        let ids = [&self.our_id, &self.their_id].into_iter().flatten().flatten();
        ids.chain([&self.time, &self.amount, &self.fee, &self.status].into_iter().flatten())
    }
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct KindRule {
    pub(crate) kind: String,
    #[serde(default)]
    pub(crate) when: RowCondition,
    #[serde(default)]
    pub(crate) fields: Sources,
}

/// Rule for rows that cancel another row of the same file.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PairRule {
    pub(crate) when: Vec<RowCondition>,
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

/// One control total: the sum of a column over the matching rows, or their count if `sum` is unset.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Check {
    pub(crate) total: Column,
    pub(crate) sum: Option<Column>,
    /// `true` if some variants of the file lack this total.
    #[serde(default)]
    pub(crate) optional: bool,
    #[serde(default)]
    pub(crate) when: RowCondition,
}

pub(crate) fn fits(word: &str, pattern: &str) -> bool {
    pattern.strip_suffix('*').map_or(word == pattern, |prefix| word.starts_with(prefix))
}

impl Table {
    /// Maps a status value. An exact match wins, then the longest prefix.
    pub(crate) fn status_of(&self, word: &str) -> Status {
        let fitting = self.statuses.iter().filter(|(pattern, _)| fits(word, pattern));
        let best = fitting.max_by_key(|(pattern, _)| (*pattern == word, pattern.len()));
        best.and_then(|(_, ours)| Status::from_name(ours)).unwrap_or(Status::Unknown)
    }

    /// Returns `true` if the layout refers to the columns of the details by name.
    pub(crate) fn has_names(&self) -> bool {
        matches!(self.fields.amount, Some(Column::Name(_)))
    }

    /// Returns the columns that the header must have, whichever kinds of rows follow.
    pub(crate) fn required_columns(&self) -> impl Iterator<Item = &Column> {
        let conditions = self.kinds.iter().map(|rule| &rule.when).chain(&self.drop);
        let conditions = conditions.chain(self.pairs.iter().flat_map(|pairs| &pairs.when));
        let keys = self.pairs.iter().flat_map(|pairs| pairs.key.iter().chain(&pairs.original));
        self.fields.columns().chain(conditions.flat_map(RowCondition::keys)).chain(keys).chain(&self.currency)
    }

    /// Returns `true` if the layout uses the detail column numbered `first`, or a later one.
    pub(crate) fn reads_from(&self, first: usize) -> bool {
        let of_kinds = self.kinds.iter().flat_map(|rule| rule.fields.columns());
        let checks = self.totals.iter().flat_map(|totals| &totals.checks);
        let of_checks = checks.flat_map(|check| check.when.keys().chain(&check.sum));
        let mut columns = self.required_columns().chain(of_kinds).chain(of_checks).chain(&self.account.columns);
        columns.any(|column| *column >= Column::Number(first))
    }

    pub(crate) fn validate(&self) -> Result<(), LayoutError> {
        let count = match (self.delimiter, self.columns, &self.widths) {
            (Some(delimiter), columns, None) if columns.is_some() || self.has_names() => {
                require(
                    delimiter.is_ascii() && !"\"\r\n".contains(delimiter),
                    "delimiter",
                    "must be ASCII, and no quote",
                )?;
                columns.unwrap_or(0)
            }
            (None, None, Some(widths)) => {
                require(!self.has_names(), "fields.amount", "columns of fixed width have no names")?;
                require(!widths.is_empty() && !widths.contains(&0), "widths", "must each be at least one byte")?;
                widths.len()
            }
            _ => return require(false, "widths", "give either widths, or delimiter and columns"),
        };
        for (key, mark) in [("comment", &self.comment), ("header", &self.header)] {
            require(mark.as_deref() != Some(""), key, "must not be empty")?;
        }
        let within = |key: &str, columns: Vec<Column>| {
            let is_uniform = columns.iter().all(|column| matches!(column, Column::Name(_)) == self.has_names());
            require(is_uniform, key, "give all columns by name or all by number, like fields.amount")?;
            let in_range =
                !columns.iter().any(|column| matches!(column, Column::Number(at) if !(1..=count).contains(at)));
            require(in_range, key, &format!("columns are counted from 1 to {count}"))
        };
        let of_all = |all: &[RowCondition]| all.iter().flat_map(RowCondition::keys).cloned().collect();
        require(self.fields.amount.is_some(), "fields.amount", "is missing")?;
        require(self.fields.our_id.is_some() || self.fields.their_id.is_some(), "fields.our_id", "one id is needed")?;
        self.sources("fields", &self.fields, &within)?;
        require(!self.kinds.is_empty(), "kinds", "at least one is needed")?;
        for (at, rule) in self.kinds.iter().enumerate() {
            let known = KINDS.contains(&rule.kind.as_str());
            require(known, &format!("kinds[{at}].kind"), &format!("must be one of {}", KINDS.join(", ")))?;
            within(&format!("kinds[{at}].when"), rule.when.keys().cloned().collect())?;
            self.sources(&format!("kinds[{at}].fields"), &rule.fields, &within)?;
        }
        for (theirs, ours) in &self.statuses {
            require(Status::from_name(ours).is_some(), &format!("statuses.{theirs}"), "must be done, failed or open")?;
        }
        require(!self.drop.iter().any(RowCondition::is_empty), "drop", "an empty condition would drop every row")?;
        within("drop", of_all(&self.drop))?;
        within("account.columns", self.account.columns.clone())?;
        within("currency", self.currency.iter().cloned().collect())?;
        if let Some(day) = &self.day {
            require(is_date(&day.format), "day.format", "needs MM and DD")?;
        }
        if let Some(pairs) = &self.pairs {
            within("pairs.when", of_all(&pairs.when))?;
            within("pairs.key", pairs.key.clone())?;
            within("pairs.original", pairs.original.clone())?;
            let same_length = !pairs.key.is_empty() && pairs.key.len() == pairs.original.len();
            require(same_length, "pairs.original", "must have as many columns as key, at least one")?;
        }
        let Some(totals) = &self.totals else {
            return require(self.summary_name().is_none(), "totals", "is needed to read zip.summary");
        };
        require(!totals.begin.is_empty(), "totals.begin", "must not be empty")?;
        for (at, check) in totals.checks.iter().enumerate() {
            require(
                check.total != Column::Number(0),
                &format!("totals.checks[{at}].total"),
                "columns are counted from 1",
            )?;
            within(&format!("totals.checks[{at}]"), check.when.keys().cloned().chain(check.sum.clone()).collect())?;
        }
        Ok(())
    }

    /// Returns a substring of the name of the ZIP member that holds the totals, or `None` if they have no separate
    /// file.
    pub(crate) fn summary_name(&self) -> Option<&str> {
        self.zip.as_ref()?.summary.as_deref()
    }

    fn sources(
        &self,
        key: &str,
        sources: &Sources,
        within: &impl Fn(&str, Vec<Column>) -> Result<(), LayoutError>,
    ) -> Result<(), LayoutError> {
        let Sources { our_id, their_id, time, amount, fee, status, .. } = sources;
        for (name, columns) in [("our_id", our_id), ("their_id", their_id)] {
            within(&format!("{key}.{name}"), columns.clone().unwrap_or_default())?;
        }
        for (name, column) in [("time", time), ("amount", amount), ("fee", fee), ("status", status)] {
            within(&format!("{key}.{name}"), column.iter().cloned().collect())?;
        }
        require(time.is_none() || is_date(&self.time_format), "time_format", "needs MM and DD")?;
        require(status.is_none() || !self.statuses.is_empty(), "statuses", "are needed to read a status")
    }
}

fn is_date(format: &str) -> bool {
    format.contains("MM") && format.contains("DD")
}

fn require(holds: bool, key: &str, reason: &str) -> Result<(), LayoutError> {
    if holds { Ok(()) } else { Err(LayoutError::new(format!("table.{key}"), reason)) }
}
