//! One pass over a table: classifies each line as comment, detail row or totals, and splits it into fields.

use std::io::Read;

use mpss_domain::{BusinessDay, LogTime};

use super::description::{Column, RowCondition, Table, Unit, fits};
use super::{File, archive};
use crate::amount::{digits, fen_of_yuan};
use crate::csv::fields::{Fields, StrayQuote};
use crate::text_lines::{Ending, TextLine, TextLines};
use crate::{Fault, FileLimits, ReadError, time};

/// A classified line.
pub(super) enum ScannedLine<'a> {
    /// A comment or skipped line, with its line number.
    Comment(u64, &'a str),
    Detail(Row<'a>),
    Totals(Row<'a>),
    Fault(Fault),
}

type LineCallback<'a> = &'a mut dyn FnMut(ScannedLine<'_>) -> Result<(), ReadError>;

pub(super) struct Row<'a> {
    /// Line number in the file.
    pub(super) at: u64,
    table: &'a Table,
    fields: &'a Fields,
}

impl Row<'_> {
    pub(super) fn get(&self, column: Column) -> &str {
        self.fields.get(column - 1).trim_matches(|letter| letter == ' ' || self.table.strip.contains(letter))
    }

    pub(super) fn is(&self, when: &RowCondition) -> bool {
        when.iter().all(|(column, pattern)| fits(self.get(*column), pattern))
    }

    /// Joins several columns into one id, separated by `-`.
    pub(super) fn joined(&self, columns: &[Column]) -> String {
        columns.iter().map(|column| self.get(*column)).collect::<Vec<_>>().join("-")
    }

    /// Parses a signed amount into fen: `-` or UnionPay's `D` is negative, `+` or `C` positive. An empty field is 0.
    pub(super) fn fen(&self, column: Column) -> Result<i64, Fault> {
        let text = self.get(column);
        let number = text.strip_prefix(['-', 'D', '+', 'C']).unwrap_or(text);
        let fen = match self.table.unit {
            _ if text.is_empty() => 0,
            Unit::Fen => digits(number).ok_or_else(|| self.not(column, "an amount in fen"))?,
            Unit::Yuan => fen_of_yuan(number).ok_or_else(|| self.not(column, "an amount in yuan and whole fen"))?,
        };
        Ok(if text.starts_with(['-', 'D']) { -fen.cast_signed() } else { fen.cast_signed() })
    }

    pub(super) fn time(&self, column: Column, around: BusinessDay) -> Result<LogTime, Fault> {
        match time::by_pattern(self.get(column), &self.table.time_format, around) {
            Some((time, "")) => Ok(time),
            _ => Err(self.not(column, &format!("a time like {}", self.table.time_format))),
        }
    }

    /// Creates a fault for `column`. It omits the value, which under a wrong layout may be a card number.
    pub(super) fn not(&self, column: Column, wanted: &str) -> Fault {
        Fault::new(self.at, column.to_string(), format!("the field is not {wanted}"))
    }
}

/// Scans the details file and returns its number of lines.
pub(super) fn details(
    table: &Table,
    file: &mut dyn File,
    limits: FileLimits,
    each: LineCallback<'_>,
) -> Result<u64, ReadError> {
    file.rewind()?;
    let Some(zip) = &table.zip else { return walk(table, file, limits, Part::Head, each) };
    let wanted = |name: &str| name.contains(&zip.details) && !table.summary_name().is_some_and(|it| name.contains(it));
    archive::unpack(file, &zip.details, &wanted, limits, &mut |text| walk(table, text, limits, Part::Head, each))
}

/// Scans the separate totals file, if the layout has one.
pub(super) fn summary(
    table: &Table,
    file: &mut dyn File,
    limits: FileLimits,
    each: LineCallback<'_>,
) -> Result<(), ReadError> {
    let Some(mark) = table.summary_name() else { return Ok(()) };
    let wanted = |name: &str| name.contains(mark);
    archive::unpack(file, mark, &wanted, limits, &mut |text| walk(table, text, limits, Part::Summary, each))?;
    Ok(())
}

/// The section of the file being read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Head,
    Details,
    /// In a summary file, before its totals.
    Summary,
    /// After the heading of the totals.
    Figures,
    End,
}

fn walk(
    table: &Table,
    file: &mut dyn Read,
    limits: FileLimits,
    mut part: Part,
    each: LineCallback<'_>,
) -> Result<u64, ReadError> {
    let mut lines = TextLines::new(file, limits);
    let mut fields = Fields::default();
    let mut header_fields = 0;
    let skip_lines = if part == Part::Head { table.skip_lines } else { 0 };
    if part == Part::Head && table.header.is_none() {
        part = Part::Details;
    }
    while let Some(line) = lines.next()? {
        let at = line.number;
        let Some(text) = table.encoding.decode(line.bytes) else {
            each(ScannedLine::Fault(table.encoding.fault(at, "")))?;
            continue;
        };
        let begins = |mark: Option<&String>| mark.is_some_and(|mark| text.starts_with(mark));
        if at <= skip_lines
            || text.chars().all(|letter| Some(letter) == table.delimiter)
            || begins(table.comment.as_ref())
        {
            each(ScannedLine::Comment(at, &text))?;
            continue;
        }
        let totals = table.totals.as_ref().filter(|totals| begins(Some(&totals.begin)));
        let found = match (part, totals) {
            (Part::Head, _) if begins(table.header.as_ref()) => {
                header_fields = table.delimiter.map_or(0, |delimiter| text.split(delimiter).count());
                part = Part::Details;
                continue;
            }
            (Part::Head, _) => return Err(Fault::new(at, "", "this is not the header that the layout expects").into()),
            (Part::End, _) => return Err(Fault::new(at, "", "unexpected data after the totals").into()),
            (Part::Summary, None) => continue,
            (Part::Details | Part::Summary, Some(totals)) if totals.in_next_line => {
                part = Part::Figures;
                continue;
            }
            (Part::Figures, _) | (Part::Details | Part::Summary, Some(_)) => {
                part = Part::End;
                split_totals(table, at, &text, &mut fields)
                    .map(|()| ScannedLine::Totals(Row { at, table, fields: &fields }))
            }
            (Part::Details, None) => split(table, &line, &text, header_fields, &mut fields)
                .map(|()| ScannedLine::Detail(Row { at, table, fields: &fields })),
        };
        each(found.unwrap_or_else(ScannedLine::Fault))?;
    }
    if part == Part::Head {
        return Err(Fault::new(lines.count + 1, "", "the file ends before its header").into());
    }
    Ok(lines.count)
}

/// Splits the totals line. In a fixed-width file the totals have their own widths, so they are split at whitespace.
fn split_totals(table: &Table, at: u64, text: &str, fields: &mut Fields) -> Result<(), Fault> {
    let Some(delimiter) = table.delimiter else {
        fields.clear();
        text.split_whitespace().for_each(|field| fields.push(field));
        return Ok(());
    };
    delimited(at, text, delimiter, fields)
}

fn delimited(at: u64, text: &str, delimiter: char, fields: &mut Fields) -> Result<(), Fault> {
    let split = fields.split(text, delimiter as u8, StrayQuote::Text);
    split.map_err(|reason| Fault::new(at, (fields.len() + 1).to_string(), reason))
}

fn split(
    table: &Table,
    line: &TextLine<'_>,
    text: &str,
    header_fields: usize,
    fields: &mut Fields,
) -> Result<(), Fault> {
    let at = line.number;
    if let (Some(delimiter), Some(columns)) = (table.delimiter, table.columns) {
        delimited(at, text, delimiter, fields)?;
        // A spreadsheet pads the header too. In a single row, an extra field may come from a delimiter in a value.
        let is_padded = header_fields > columns && fields.len() == header_fields && fields.is_empty_from(columns);
        if fields.len() != columns && !is_padded {
            let column = fields.len().min(columns) + 1;
            return Err(Fault::new(at, column.to_string(), format!("{} fields instead of {columns}", fields.len())));
        }
        return Ok(());
    }
    fields.clear();
    let widths = table.widths.as_deref().unwrap_or_default();
    let mut rest = line.bytes;
    for (column, width) in (1..).zip(widths) {
        let fault = |reason: &str| Fault::new(at, column.to_string(), reason);
        let (field, behind) = match rest.split_at_checked(usize::from(*width)) {
            Some(parts) => parts,
            // The last field is reserved and often lacks its padding; truncation shows as a missing line ending.
            None if column == widths.len() && line.ending != Ending::Missing => (rest, &[][..]),
            None => return Err(fault("the line ends here")),
        };
        let (gap, behind) = behind.split_at(usize::from(table.gap).min(behind.len()));
        if gap.iter().any(|byte| *byte != b' ') {
            return Err(fault("the field is wider than the layout says"));
        }
        fields.push(&table.encoding.decode(field).ok_or_else(|| fault("the field ends inside a character"))?);
        rest = behind;
    }
    if rest.iter().any(|byte| *byte != b' ') {
        return Err(Fault::new(at, "", "the line is longer than the layout says"));
    }
    Ok(())
}
