//! Reader for hand-edited CSV files, such as resolutions of reconciliation differences (accounting 4.3).

use std::io::Read;

use mpss_domain::base::notation::{is_blank_line, unguarded};

use super::fields::Fields;
use crate::text_lines::TextLines;
use crate::{Fault, FileLimits, ReadError};

/// A data row.
#[derive(Clone, Copy)]
pub struct Row<'a> {
    line: u64,
    header: &'a [String],
    fields: &'a Fields,
}

impl<'a> Row<'a> {
    /// Returns the row's line number, counted from 1.
    #[must_use]
    pub const fn line(&self) -> u64 {
        self.line
    }

    /// Returns the field in `column` without padding and a leading `'`, or an empty string if the file has no such column.
    #[must_use]
    pub fn get(&self, column: &str) -> &'a str {
        self.header.iter().position(|name| name == column).map_or("", |at| unguarded(self.fields.get(at).trim()))
    }
}

/// Calls `each` with every row or its parse error. Columns may be in any order, and extra columns are allowed. Empty
/// rows, which spreadsheets often leave, are skipped.
///
/// # Errors
/// [`ReadError::Incomplete`] if the header does not contain each `required` column exactly once, or a size limit is
/// exceeded.
pub fn read(
    mut file: impl Read,
    required: &[&str],
    limits: FileLimits,
    mut each: impl FnMut(Result<Row<'_>, Fault>),
) -> Result<(), ReadError> {
    let mut lines = TextLines::new(&mut file, limits);
    let mut fields = Fields::default();
    let header_at = loop {
        let line = lines.next()?.ok_or_else(|| Fault::new(1, "", "the header is missing"))?;
        if !is_blank_line(line.bytes) {
            fields.split_ours(&line, &[""])?;
            break line.number;
        }
    };
    let header: Vec<String> = (0..fields.len()).map(|at| fields.get(at).trim().to_owned()).collect();
    if let Some(column) = required.iter().find(|column| header.iter().filter(|name| name == column).count() != 1) {
        return Err(Fault::new(header_at, *column, "the header must have this column once").into());
    }
    while let Some(line) = lines.next()? {
        if !is_blank_line(line.bytes) {
            let split = fields.split_ours(&line, &header).and_then(|()| fields.one_for_each(line.number, &header));
            each(split.map(|()| Row { line: line.number, header: &header, fields: &fields }));
        }
    }
    Ok(())
}
