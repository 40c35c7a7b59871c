//! Splits a CSV line into fields, with RFC 4180 quoting. Fields cannot contain line breaks.

use std::ops::Range;

use crate::Fault;
use crate::text_lines::{Encoding, TextLine};

/// Handling of a quote inside an unquoted field.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StrayQuote {
    Refused,
    Text,
}

/// The fields of one line. The buffers are reused across lines to avoid allocation.
#[derive(Default)]
pub(crate) struct Fields {
    text: String,
    ranges: Vec<Range<usize>>,
}

impl Fields {
    pub(crate) fn len(&self) -> usize {
        self.ranges.len()
    }

    /// Returns the field at a zero-based index, or an empty string if there is none.
    pub(crate) fn get(&self, at: usize) -> &str {
        self.ranges.get(at).map_or("", |range| &self.text[range.clone()])
    }

    pub(crate) fn clear(&mut self) {
        self.text.clear();
        self.ranges.clear();
    }

    pub(crate) fn push(&mut self, field: &str) {
        let from = self.text.len();
        self.text.push_str(field);
        self.ranges.push(from..self.text.len());
    }

    /// Splits `line` at an ASCII `delimiter`. After an error, [`Self::len`] is the index of the invalid field.
    pub(crate) fn split(&mut self, line: &str, delimiter: u8, stray: StrayQuote) -> Result<(), &'static str> {
        self.clear();
        self.text.push_str(line);
        let bytes = line.as_bytes();
        let mut at = 0;
        loop {
            let mut field = at..at;
            if bytes.get(at) == Some(&b'"') {
                // Append the unquoted value to the buffer, after the raw line.
                field.start = self.text.len();
                loop {
                    let length = line[at + 1..].find('"').ok_or("the quote is not closed in this line")?;
                    self.text.push_str(&line[at + 1..at + 1 + length]);
                    at += length + 2;
                    if bytes.get(at) != Some(&b'"') {
                        break;
                    }
                    self.text.push('"');
                }
                field.end = self.text.len();
                if at < bytes.len() && bytes[at] != delimiter {
                    return Err("text after the closing quote");
                }
            } else {
                while at < bytes.len() && bytes[at] != delimiter {
                    if bytes[at] == b'"' && stray == StrayQuote::Refused {
                        return Err("a quote in a field that is not quoted");
                    }
                    at += 1;
                }
                field.end = at;
            }
            self.ranges.push(field);
            if at == bytes.len() {
                return Ok(());
            }
            at += 1;
        }
    }

    /// Splits a line in the platform's CSV dialect. `columns` supplies the column names for errors.
    pub(crate) fn split_ours(&mut self, line: &TextLine<'_>, columns: &[impl AsRef<str>]) -> Result<(), Fault> {
        let column = |at: usize| columns.get(at).map_or("", AsRef::as_ref);
        let valid_part = |_| line.bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        let text = std::str::from_utf8(line.bytes).unwrap_or_else(valid_part);
        let is_control = |byte: u8| byte < b' ' && byte != b'\t';
        // A fold without early exit can be vectorized.
        let has_any = text.bytes().fold(false, |found, byte| found | is_control(byte));
        let control = has_any.then(|| text.bytes().position(is_control)).flatten();
        let valid_len = control.unwrap_or(text.len());
        let split = self.split(&text[..valid_len], b',', StrayQuote::Refused);
        if valid_len < line.bytes.len() {
            // Splitting stopped in the field that contains the invalid byte.
            let column = column(self.len() - usize::from(split.is_ok()));
            return Err(match control {
                Some(_) => Fault::new(line.number, column, "a line break or control character in a field"),
                None => Encoding::Utf8.fault(line.number, column),
            });
        }
        split.map_err(|reason| Fault::new(line.number, column(self.len()), reason))
    }

    /// Returns `true` if all fields from a zero-based index on are empty.
    pub(crate) fn is_empty_from(&self, at: usize) -> bool {
        self.ranges.iter().skip(at).all(|range| range.start == range.end)
    }

    /// Checks that the line has one field per column. Spreadsheets may add empty ones.
    pub(crate) fn one_for_each(&self, line: u64, columns: &[impl AsRef<str>]) -> Result<(), Fault> {
        if self.len() >= columns.len() && self.is_empty_from(columns.len()) {
            return Ok(());
        }
        let reason = format!("{} fields instead of {}", self.len(), columns.len());
        Err(Fault::new(line, columns.get(self.len()).map_or("", AsRef::as_ref), reason))
    }
}
