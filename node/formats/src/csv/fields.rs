//! One line split into its fields, with quotes as in RFC 4180. A field never holds a line break.

use std::ops::Range;

use crate::Fault;
use crate::text_lines::{Encoding, TextLine};

/// What a quote means in a field that does not begin with one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StrayQuote {
    Refused,
    Text,
}

/// The fields of one line. It is used again for the next, so that reading allocates nothing.
#[derive(Default)]
pub(crate) struct Fields {
    text: String,
    ranges: Vec<Range<usize>>,
}

impl Fields {
    pub(crate) fn len(&self) -> usize {
        self.ranges.len()
    }

    /// The field at this place, from 0; empty when there is none.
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

    /// Splits at an ASCII `delimiter`. After an error, [`Self::len`] is the place of the field that is wrong.
    pub(crate) fn split(&mut self, line: &str, delimiter: u8, stray: StrayQuote) -> Result<(), &'static str> {
        self.clear();
        self.text.push_str(line);
        let bytes = line.as_bytes();
        let mut at = 0;
        loop {
            let mut field = at..at;
            if bytes.get(at) == Some(&b'"') {
                // Its text without the quotes goes behind the line.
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
                    return Err("text behind the closing quote");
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

    /// Splits a line of our own dialect. `columns` name the fields in a fault.
    pub(crate) fn split_ours(&mut self, line: &TextLine<'_>, columns: &[impl AsRef<str>]) -> Result<(), Fault> {
        let column = |at: usize| columns.get(at).map_or("", AsRef::as_ref);
        let valid_part = |_| line.bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        let text = std::str::from_utf8(line.bytes).unwrap_or_else(valid_part);
        let is_control = |byte: u8| byte < b' ' && byte != b'\t';
        // Without an early end the processor looks at many bytes at once.
        let has_any = text.bytes().fold(false, |found, byte| found | is_control(byte));
        let control = has_any.then(|| text.bytes().position(is_control)).flatten();
        let sound = control.unwrap_or(text.len());
        let split = self.split(&text[..sound], b',', StrayQuote::Refused);
        if sound < line.bytes.len() {
            // Splitting ended in the field that holds the byte.
            let column = column(self.len() - usize::from(split.is_ok()));
            return Err(match control {
                Some(_) => Fault::new(line.number, column, "a line break or control character in a field"),
                None => Encoding::Utf8.fault(line.number, column),
            });
        }
        split.map_err(|reason| Fault::new(line.number, column(self.len()), reason))
    }

    /// Passes a line with one field for each column.
    pub(crate) fn one_for_each(&self, line: u64, columns: &[impl AsRef<str>]) -> Result<(), Fault> {
        if self.len() == columns.len() {
            return Ok(());
        }
        let reason = format!("{} fields instead of {}", self.len(), columns.len());
        Err(Fault::new(line, columns.get(self.len()).map_or("", AsRef::as_ref), reason))
    }
}

/// A field without the `'` that keeps spreadsheets from interpreting it (accounting 3.2).
pub(crate) fn unguarded(field: &str) -> &str {
    field.strip_prefix('\'').unwrap_or(field)
}
