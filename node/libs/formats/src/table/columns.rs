//! Columns of a table, identified by number or by their name in the header.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;

use crate::Fault;

/// A column as a layout refers to it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(from = "RawColumn")]
pub(crate) enum Column {
    /// One-based position.
    Number(usize),
    /// Alternative names, separated by `|`. The first one that the header has is used.
    Name(String),
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected the number or the name of a column")]
enum RawColumn {
    Number(usize),
    Text(String),
}

impl From<RawColumn> for Column {
    fn from(raw: RawColumn) -> Self {
        match raw {
            RawColumn::Number(number) => Self::Number(number),
            // The keys of a TOML table are always text.
            RawColumn::Text(text) => text.parse().map_or_else(|_| Self::Name(normalize(&text)), Self::Number),
        }
    }
}

impl fmt::Display for Column {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Name(names) => names.fmt(f),
        }
    }
}

fn normalize(name: &str) -> String {
    name.to_lowercase().replace('（', "(").replace('）', ")").replace(char::is_whitespace, "")
}

/// The header line of the details or of the totals. Empty if there is none.
#[derive(Default)]
pub(super) struct Header {
    at: u64,
    /// One-based position by name; `None` if the name is repeated.
    positions: BTreeMap<String, Option<usize>>,
    /// Number of fields.
    pub(super) fields: usize,
    /// Number of fields without the empty ones at the end.
    pub(super) columns: usize,
}

impl Header {
    pub(super) fn new<'a>(at: u64, names: impl Iterator<Item = &'a str>) -> Self {
        let mut header = Self { at, ..Self::default() };
        for name in names {
            header.fields += 1;
            if !name.is_empty() {
                header.columns = header.fields;
                header
                    .positions
                    .entry(normalize(name))
                    .and_modify(|known| *known = None)
                    .or_insert(Some(header.fields));
            }
        }
        header
    }

    /// Returns the one-based position of a column.
    pub(super) fn position(&self, column: &Column) -> Option<usize> {
        match column {
            Column::Number(number) => Some(*number),
            Column::Name(names) => *names.split('|').find_map(|name| self.positions.get(name))?,
        }
    }

    pub(super) fn require<'a>(&self, columns: impl IntoIterator<Item = &'a Column>) -> Result<(), Fault> {
        match columns.into_iter().find(|column| self.position(column).is_none()) {
            Some(column) => {
                Err(Fault::new(self.at, column.to_string(), "the header must have this column exactly once"))
            }
            None => Ok(()),
        }
    }
}
