//! Entry points for reading and checking a counterparty's file in any layout (accounting 3.4).

use std::io::{self, Read, Seek, SeekFrom};

use mpss_domain::BusinessDay;
use mpss_domain::accounting::reconciliation::StatementDay;

use crate::archive::{self, File, Members};
use crate::layout::Format;
use crate::validation::{FaultList, LineValidator};
use crate::{Fault, FileExpectations, FileLimits, Layout, Line, ReadError, Summary, canonical, statement, table};

/// Number of bytes from which the format of a statement is recognized. It allows for a signed envelope.
const HEAD_BYTES: u64 = 64 << 10;

/// Result of a dry-run import (accounting 3.4).
#[derive(Debug)]
pub struct CheckReport {
    /// Summary of the lines that could be parsed.
    pub summary: Summary,
    /// The first 100 faults, both those that reject the file and unknown values, which do not.
    pub unreadable: Vec<Fault>,
    /// Total number of faults.
    pub faults: u64,
    /// The error that [`read`] would return; never [`ReadError::Io`].
    pub refusal: Option<ReadError>,
}

/// Streams a file from its start and calls `each` with every line. Memory use does not grow with the file.
///
/// Lines are emitted before the file is fully validated: discard them unless the result is `Ok`.
///
/// # Errors
/// A [`ReadError`] if the file is malformed, is for another day, counterparty, account or currency, or cannot be read.
pub fn read(
    layout: &Layout,
    mut file: impl Read + Seek,
    expected: &FileExpectations<'_>,
    limits: FileLimits,
    mut each: impl FnMut(&Line<'_>),
) -> Result<Summary, ReadError> {
    let mut validator = LineValidator::new(*expected, limits, &mut each);
    by_format(layout, &mut file, &mut validator)?;
    Ok(validator.summary)
}

/// Reads a file like [`read`], but continues after a fault where the format allows it.
///
/// # Errors
/// Only I/O errors from `file`.
pub fn check(
    layout: &Layout,
    mut file: impl Read + Seek,
    expected: &FileExpectations<'_>,
    limits: FileLimits,
) -> io::Result<CheckReport> {
    let mut each = |_: &Line<'_>| {};
    let mut validator = LineValidator::new(*expected, limits, &mut each);
    validator.notes = Some(FaultList::default());
    let end = by_format(layout, &mut file, &mut validator).err();
    let mut notes = validator.notes.unwrap_or_default();
    match end {
        Some(ReadError::Io(error)) => return Err(error),
        Some(ReadError::Incomplete(ref fault) | ReadError::Mismatch(ref fault)) => notes.list(fault),
        None => {}
    }
    let refusal = notes.refusal.map(ReadError::Incomplete).or(end);
    Ok(CheckReport { summary: validator.summary, unreadable: notes.listed, faults: notes.count, refusal })
}

/// Lists the pages of a bank statement file, of all accounts, currencies and days. Returns `None` for other layouts.
///
/// # Errors
/// A [`ReadError`] if the file is malformed or cannot be read, or if a page does not add up.
pub fn pages(layout: &Layout, mut file: impl Read + Seek) -> Result<Option<Vec<statement::Page>>, ReadError> {
    let Format::Statement(syntax) = layout.format else { return Ok(None) };
    let (expected, mut each) = (FileExpectations::new("", BusinessDay::default()), |_: &Line<'_>| {});
    let mut validator = LineValidator::new(expected, FileLimits::default(), &mut each);
    statement::scan(syntax, &mut file, Vec::new(), &mut validator).map(Some)
}

/// Summarizes the expected account's statements by day, oldest first, including the earlier days that [`read`] skips.
/// The result is empty for layouts other than MT940 and `camt.053`.
///
/// # Errors
/// Same as [`read`].
pub fn statement_days(
    layout: &Layout,
    mut file: impl Read + Seek,
    expected: &FileExpectations<'_>,
    limits: FileLimits,
) -> Result<Vec<StatementDay>, ReadError> {
    let Format::Statement(syntax) = layout.format else { return Ok(Vec::new()) };
    let mut each = |_: &Line<'_>| {};
    let mut validator = LineValidator::new(*expected, limits, &mut each);
    let pages = statement::scan(syntax, &mut file, Vec::new(), &mut validator)?;
    statement::days(&pages, expected)
}

/// Returns the name of the built-in layout for an MT940 or `camt.053` file, which may be packed. Returns `None` for
/// other content, and if `assumed` already has the file's format.
///
/// # Errors
/// Only I/O errors from `file`.
pub fn statement_layout(
    assumed: &Layout,
    mut file: impl Read + Seek,
    limits: FileLimits,
) -> io::Result<Option<&'static str>> {
    let mut head = Vec::<u8>::new();
    let mut keep = |content: &mut dyn Read| -> Result<(), ReadError> {
        content.take(HEAD_BYTES - head.len() as u64).read_to_end(&mut head)?;
        Ok(())
    };
    if let Err(ReadError::Io(error)) = archive::unpack(&mut file, Members::All, limits, &mut keep) {
        return Err(error);
    }
    // The markup is ASCII in every encoding, apart from the zero bytes of UTF-16.
    head.retain(|byte| byte.is_ascii_graphic() || b"\r\n".contains(byte));
    let text = String::from_utf8_lossy(&head);
    let text = text.trim_start();
    if text.starts_with('<') && text.contains("BkToCstmrStmt") {
        let is_assumed = matches!(assumed.format, Format::Statement(statement::Syntax::Camt053));
        return Ok((!is_assumed).then_some("camt053"));
    }
    // In a table, `@@` could come from a payer's text.
    let endings: &[char] = if text.starts_with([':', '{', '@']) { &['\r', '\n', '@'] } else { &['\r', '\n'] };
    let is_mt940 = text.split(endings).any(|line| line.starts_with(":60"));
    Ok((is_mt940 && !assumed.is_mt940()).then_some("mt940"))
}

fn by_format(layout: &Layout, file: &mut dyn File, validator: &mut LineValidator<'_>) -> Result<(), ReadError> {
    let (bytes, bytes_max) = (file.seek(SeekFrom::End(0))?, validator.limits.file_bytes_max);
    file.rewind()?;
    if bytes == 0 {
        return Err(Fault::new(
            1,
            "",
            "the file is empty; for a day without transactions, send the header and a total of 0",
        )
        .into());
    }
    if bytes > bytes_max {
        return Err(Fault::new(0, "", format!("the file is longer than {bytes_max} bytes")).into());
    }
    match &layout.format {
        Format::Canonical => {
            archive::unpack(file, Members::Single, validator.limits, &mut |text| canonical::read(text, validator))
        }
        Format::Table(table) => table::read(table, file, validator),
        Format::Statement(syntax) => statement::read(*syntax, file, validator),
    }
}

impl Layout {
    /// Returns `true` if the layout reads MT940.
    #[must_use]
    pub const fn is_mt940(&self) -> bool {
        matches!(self.format, Format::Statement(statement::Syntax::Mt940(_)))
    }
}

impl Line<'_> {
    /// Returns the effect of a statement entry on the account's balance, in fen.
    #[must_use]
    pub fn movement_fen(&self) -> i64 {
        statement::movement_fen(self)
    }
}
