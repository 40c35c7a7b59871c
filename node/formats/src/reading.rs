//! Reading and checking a counterparty's file, in any layout (accounting 3.4).

use std::io::{self, Read, Seek, SeekFrom};

use crate::intake::{Intake, Notes};
use crate::layout::Format;
use crate::{Bounds, Expected, Fault, Layout, Line, ReadError, Summary, canonical, statement, table};

/// What a file would give if it were taken (accounting 3.4).
#[derive(Debug)]
pub struct Checked {
    /// The lines that can be read.
    pub summary: Summary,
    /// The first hundred places that can not: those that refuse the file, and unknown words, which do not.
    pub unreadable: Vec<Fault>,
    /// How many there are in all.
    pub faults: u64,
    /// What [`read`] would refuse the file with; never [`ReadError::Io`].
    pub refusal: Option<ReadError>,
}

/// Streams a file from its start and calls `each` with every line. Memory does not grow with the file.
///
/// Lines come before the file is known to be whole: keep nothing of them unless the result is `Ok`.
///
/// # Errors
/// See [`ReadError`].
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

/// Reads a file as [`read`] does, but goes on after a fault wherever the format allows it.
///
/// # Errors
/// Only those of `file` itself.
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
        return Err(Fault::new(1, "", "the file has no bytes, which does not say that nothing happened").into());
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
