//! Writing CSV that a spreadsheet opens without losing a zero or running a formula (accounting 3.2, CWE-1236).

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

/// Writes CSV to memory, in UTF-8 with LF line endings.
#[derive(Debug)]
pub struct Writer(csv::Writer<Vec<u8>>);

impl Writer {
    /// Starts a file with the given header row.
    #[must_use]
    pub fn new(header: &[&str]) -> Self {
        let mut writer = Self::empty();
        writer.row(&header.iter().copied().map(Cell::Plain).collect::<Vec<_>>());
        writer
    }

    fn empty() -> Self {
        Self(csv::WriterBuilder::new().flexible(true).from_writer(Vec::new()))
    }

    /// Appends a row.
    pub fn row(&mut self, cells: &[Cell<'_>]) {
        self.0.write_record(cells.iter().map(render)).expect("writing to memory does not fail");
    }

    /// Returns the bytes written since the last call, so that a large file can be sent in parts.
    pub fn take(&mut self) -> Vec<u8> {
        std::mem::replace(self, Self::empty()).0.into_inner().expect("writing to memory does not fail")
    }
}

fn render(cell: &Cell<'_>) -> Vec<u8> {
    let text = match *cell {
        Cell::Plain(text) => text.to_owned(),
        Cell::Named(text) => [guard(text), text].concat(),
        Cell::Number(number) => number.to_string(),
        Cell::Count(count) => count.to_string(),
        Cell::Time(time) => china_time(time).to_string(),
        Cell::Day(day) => day.to_string(),
        Cell::Empty => String::new(),
    };
    text.into_bytes().into_iter().map(|byte| byte.max(b' ')).collect()
}

fn guard(text: &str) -> &'static str {
    // Some spreadsheets pass over blanks in front of a formula.
    let formula = text.trim_start_matches(|letter| letter <= ' ').starts_with(['=', '+', '-', '@']);
    let number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    if formula || number || text.starts_with('\'') { "'" } else { "" }
}
