//! Entry points for reading and checking a counterparty's file in any layout (accounting 3.4).

use std::io::{self, Read, Seek, SeekFrom};

use crate::intake::{Intake, Notes};
use crate::layout::Format;
use crate::{Bounds, Expected, Fault, Layout, Line, ReadError, Summary, canonical, statement, table};

/// Result of a dry-run import (accounting 3.4).
#[derive(Debug)]
pub struct Checked {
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
/// A [`ReadError`] if the file is malformed, is for another day or counterparty, or cannot be read.
pub fn read(
    layout: &Layout,
    mut file: impl Read + Seek,
    expected: &Expected<'_>,
    bounds: Bounds,
    mut each: impl FnMut(&Line<'_>),
) -> Result<Summary, ReadError> {
    let mut intake = Intake::new(*expected, bounds, &mut each);
    by_format(layout, &mut file, &mut intake)?;
    Ok(intake.summary)
}

/// Reads a file like [`read`], but continues after a fault where the format allows it.
///
/// # Errors
/// Only I/O errors from `file`.
pub fn check(
    layout: &Layout,
    mut file: impl Read + Seek,
    expected: &Expected<'_>,
    bounds: Bounds,
) -> io::Result<Checked> {
    let mut each = |_: &Line<'_>| {};
    let mut intake = Intake::new(*expected, bounds, &mut each);
    intake.notes = Some(Notes::default());
    let end = by_format(layout, &mut file, &mut intake).err();
    let mut notes = intake.notes.unwrap_or_default();
    match end {
        Some(ReadError::Io(error)) => return Err(error),
        Some(ReadError::Incomplete(ref fault) | ReadError::NotThisOne(ref fault)) => notes.list(fault),
        None => {}
    }
    let refusal = notes.refusal.map(ReadError::Incomplete).or(end);
    Ok(Checked { summary: intake.summary, unreadable: notes.listed, faults: notes.count, refusal })
}

fn by_format(layout: &Layout, file: &mut dyn table::File, intake: &mut Intake<'_>) -> Result<(), ReadError> {
    let (bytes, bytes_max) = (file.seek(SeekFrom::End(0))?, intake.bounds.file_bytes_max);
    file.rewind()?;
    if bytes == 0 {
        return Err(
            Fault::new(1, "", "the file is empty; a day without transactions still needs a complete file").into()
        );
    }
    if bytes > bytes_max {
        return Err(Fault::new(0, "", format!("the file is longer than {bytes_max} bytes")).into());
    }
    match &layout.format {
        Format::Canonical => canonical::read(file, intake),
        Format::Table(table) => table::read(table, file, intake),
        Format::Camt053 { currency } => statement::read_camt053(file, currency, intake),
        Format::Mt940 { currency, encoding } => statement::read_mt940(file, currency, *encoding, intake),
    }
}
