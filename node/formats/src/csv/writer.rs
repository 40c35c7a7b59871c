//! Writing CSV that a spreadsheet opens without losing a zero or running a formula (accounting 3.2, CWE-1236).

use std::io::{self, Write};

use mpss_domain::{BusinessDay, LogTime};

use crate::china_time;

/// One field. A control character in a text is written as a space: a field has no line break.
#[derive(Debug, Clone, Copy)]
pub enum Cell<'a> {
    /// A word or figure of our own.
    Plain(&'a str),
    /// What somebody else has named: an id, title, name or note. It gets a leading `'` when it consists of digits or begins
    /// with `=`, `+`, `-` or `@`; and when it begins with `'`, since readers take one away.
    Named(&'a str),
    /// A number that may be negative.
    Number(i64),
    /// One that may not.
    Count(u64),
    /// In China time, with its offset.
    Time(LogTime),
    /// `2026-11-23`.
    Day(BusinessDay),
    /// Nothing.
    Empty,
}

/// Writes UTF-8 with LF, one call of `out` a row.
#[derive(Debug)]
pub struct Writer<W> {
    out: W,
    row: Vec<u8>,
}

impl<W: Write> Writer<W> {
    /// Writes the header.
    ///
    /// # Errors
    /// Those of `out`.
    pub fn new(out: W, header: &[&str]) -> io::Result<Self> {
        let mut writer = Self { out, row: Vec::new() };
        writer.row(&header.iter().copied().map(Cell::Plain).collect::<Vec<_>>())?;
        Ok(writer)
    }

    /// Writes a row.
    ///
    /// # Errors
    /// Those of `out`.
    pub fn row(&mut self, cells: &[Cell<'_>]) -> io::Result<()> {
        render(cells, &mut self.row)?;
        self.out.write_all(&self.row)
    }

    /// What is written to, for whoever sends it on in pieces.
    pub const fn get_mut(&mut self) -> &mut W {
        &mut self.out
    }

    /// Gives it back, not flushed.
    pub fn into_inner(self) -> W {
        self.out
    }
}

fn render(cells: &[Cell<'_>], row: &mut Vec<u8>) -> io::Result<()> {
    row.clear();
    for (at, cell) in cells.iter().enumerate() {
        if at > 0 {
            row.push(b',');
        }
        match *cell {
            Cell::Plain(text) => field(row, "", text),
            Cell::Named(text) => field(row, guard(text), text),
            Cell::Number(number) => write!(row, "{number}")?,
            Cell::Count(count) => write!(row, "{count}")?,
            Cell::Time(time) => write!(row, "{}", china_time(time))?,
            Cell::Day(day) => write!(row, "{day}")?,
            Cell::Empty => {}
        }
    }
    row.push(b'\n');
    Ok(())
}

fn guard(text: &str) -> &'static str {
    // Some spreadsheets pass over blanks in front of a formula.
    let formula = text.trim_start_matches(|letter| letter <= ' ').starts_with(['=', '+', '-', '@']);
    let number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    if formula || number || text.starts_with('\'') { "'" } else { "" }
}

fn field(row: &mut Vec<u8>, guard: &str, text: &str) {
    let quote: &[u8] = if text.bytes().any(|byte| byte == b',' || byte == b'"') { b"\"" } else { b"" };
    row.extend_from_slice(quote);
    row.extend_from_slice(guard.as_bytes());
    for byte in text.bytes() {
        if byte == b'"' {
            row.push(byte);
        }
        row.push(byte.max(b' '));
    }
    row.extend_from_slice(quote);
}
