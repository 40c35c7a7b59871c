//! One pass over a table: classifies each line as comment, detail row or totals, and splits it into fields.

use std::io::Read;

use mpss_domain::base::notation::{END_OF_FILE, without_text_formula};
use mpss_domain::{BusinessDay, LogTime};

use super::columns::{Column, Header};
use super::description::{RowCondition, Table, Unit, fits};
use crate::amount::{printed_integer, printed_yuan};
use crate::archive::{self, File, Members};
use crate::csv::fields::{Fields, StrayQuote};
use crate::text_lines::{Encoding, Ending, TextLine, TextLines, utf8};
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
    pub(super) header: &'a Header,
    table: &'a Table,
    fields: &'a Fields,
}

impl Row<'_> {
    pub(super) fn get(&self, column: &Column) -> &str {
        self.header.position(column).map_or("", |at| trim(self.table, self.fields.get(at - 1)))
    }

    pub(super) fn is(&self, when: &RowCondition) -> bool {
        when.iter().all(|(column, pattern)| fits(self.get(column), pattern))
    }

    /// Joins several columns into one id, separated by `-`.
    pub(super) fn joined(&self, columns: &[Column]) -> String {
        if columns.iter().all(|column| self.get(column).is_empty()) {
            return String::new();
        }
        columns.iter().map(|column| self.get(column)).collect::<Vec<_>>().join("-")
    }

    /// Parses a signed amount into fen: `-` or UnionPay's `D` is negative, `+` or `C` positive. An empty field is 0.
    pub(super) fn fen(&self, column: &Column) -> Result<i64, Fault> {
        let text = self.get(column);
        match self.table.unit {
            _ if text.is_empty() => Ok(0),
            Unit::Fen => printed_integer(text).ok_or_else(|| self.not(column, "an amount in fen")),
            Unit::Yuan => printed_yuan(text).ok_or_else(|| self.not(column, "an amount in yuan and whole fen")),
        }
    }

    pub(super) fn time(&self, column: &Column, around: BusinessDay) -> Result<LogTime, Fault> {
        let (text, format) = (self.get(column), &self.table.time_format);
        let time = time::printed(text, format, around).or_else(|| time::rfc3339(text, None));
        time.ok_or_else(|| self.not(column, &format!("a time like {format}")))
    }

    /// Returns a column's number, or its name if the file lacks it.
    pub(super) fn label(&self, column: &Column) -> String {
        self.header.position(column).map_or_else(|| column.to_string(), |at| at.to_string())
    }

    /// Creates a fault for `column`. It omits the value, which under a wrong layout may be a card number.
    pub(super) fn not(&self, column: &Column, wanted: &str) -> Fault {
        Fault::new(self.at, self.label(column), format!("the field is not {wanted}"))
    }
}

fn trim<'a>(table: &Table, field: &'a str) -> &'a str {
    without_text_formula(field.trim_matches(|letter: char| letter.is_whitespace() || table.strip.contains(letter)))
}

/// Scans the details file and returns its number of lines.
pub(super) fn details(
    table: &Table,
    file: &mut dyn File,
    limits: FileLimits,
    each: LineCallback<'_>,
) -> Result<u64, ReadError> {
    if table.summary_name().is_some() && !archive::is_zip(file)? {
        return Err(Fault::new(0, "", "the file is not a ZIP archive of details and summary").into());
    }
    let members = table.zip.as_ref().map_or(Members::Single, |zip| Members::Named(&zip.details, table.summary_name()));
    let mut lines = 0;
    archive::unpack(file, members, limits, &mut |text| {
        // Pairs are identified by their line numbers.
        if lines > 0 && table.pairs.is_some() {
            return Err(Fault::new(0, "", "a layout with pairs needs the details in one file").into());
        }
        lines = walk(table, text, limits, Part::Head, each)?;
        Ok(())
    })?;
    Ok(lines)
}

/// Scans the separate totals file, if the layout has one.
pub(super) fn summary(
    table: &Table,
    file: &mut dyn File,
    limits: FileLimits,
    each: LineCallback<'_>,
) -> Result<(), ReadError> {
    let Some(mark) = table.summary_name() else { return Ok(()) };
    let members = Members::Named(mark, None);
    archive::unpack(file, members, limits, &mut |text| walk(table, text, limits, Part::Summary, each).map(drop))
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
    let (mut file, is_converted) = utf8(file, |_| None)?;
    let mut lines = TextLines::new(&mut file, limits);
    let mut fields = Fields::default();
    let mut header = Header::default();
    let skip_lines = if part == Part::Head { table.skip_lines } else { 0 };
    if part == Part::Head && table.header.is_none() && !table.has_names() {
        part = Part::Details;
    }
    let mut encoding = if is_converted { Encoding::Utf8 } else { table.encoding };
    let has_names = table.has_names();
    while let Some(line) = lines.next()? {
        let at = line.number;
        // A file that was saved again may be in the other encoding. With a wrong guess, the names would not be found.
        if has_names && header.fields == 0 && !line.bytes.is_ascii() {
            encoding = if std::str::from_utf8(line.bytes).is_ok() { Encoding::Utf8 } else { Encoding::Gbk };
        }
        let Some(text) = encoding.decode(line.bytes) else {
            each(ScannedLine::Fault(encoding.fault(at, "")))?;
            continue;
        };
        // Widths count bytes in the layout's encoding.
        let encoded = (is_converted && table.delimiter.is_none()).then(|| table.encoding.encode(&text));
        let line = TextLine { bytes: encoded.as_deref().unwrap_or(line.bytes), ..line };
        let begins = |mark: Option<&String>| mark.is_some_and(|mark| text.starts_with(mark));
        // A heading may be quoted or padded like a field.
        let is_heading =
            |mark: &String| text.starts_with(mark) || trim(table, text.trim_start_matches('"')).starts_with(mark);
        if at <= skip_lines
            || text
                .chars()
                .all(|letter| Some(letter) == table.delimiter || letter.is_whitespace() || letter == END_OF_FILE)
            || begins(table.comment.as_ref())
        {
            each(ScannedLine::Comment(at, &text))?;
            continue;
        }
        let totals = table.totals.as_ref().filter(|totals| is_heading(&totals.begin));
        let found = match (part, totals) {
            (Part::Head, _) if table.header.as_ref().is_none_or(is_heading) => {
                header = read_header(table, at, &text, &mut fields)?;
                header.require(table.required_columns())?;
                part = Part::Details;
                continue;
            }
            (Part::Head, _) => return Err(Fault::new(at, "", "this is not the header that the layout expects").into()),
            (Part::End, _) => return Err(Fault::new(at, "", "unexpected data after the totals").into()),
            (Part::Summary, None) if header.fields == 0 => {
                header = read_header(table, at, &text, &mut fields)?;
                continue;
            }
            (Part::Summary, None) => continue,
            (Part::Details | Part::Summary, Some(totals)) if totals.in_next_line => {
                header = read_header(table, at, &text, &mut fields)?;
                part = Part::Figures;
                continue;
            }
            (Part::Figures, _) | (Part::Details | Part::Summary, Some(_)) => {
                part = Part::End;
                split_totals(table, at, &text, &mut fields)
                    .map(|()| ScannedLine::Totals(Row { at, header: &header, table, fields: &fields }))
            }
            (Part::Details, None) => split(table, &line, &text, &header, &mut fields)
                .map(|()| ScannedLine::Detail(Row { at, header: &header, table, fields: &fields })),
        };
        each(found.unwrap_or_else(ScannedLine::Fault))?;
    }
    if part == Part::Head {
        return Err(Fault::new(lines.count + 1, "", "the file ends before its header").into());
    }
    Ok(lines.count)
}

fn read_header(table: &Table, at: u64, text: &str, fields: &mut Fields) -> Result<Header, Fault> {
    split_totals(table, at, text, fields)?;
    Ok(Header::new(at, (0..fields.len()).map(|index| trim(table, fields.get(index)))))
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

fn split(table: &Table, line: &TextLine<'_>, text: &str, header: &Header, fields: &mut Fields) -> Result<(), Fault> {
    let at = line.number;
    if let Some(delimiter) = table.delimiter {
        let columns = table.columns.unwrap_or(header.columns);
        let split = delimited(at, text, delimiter, fields);
        // WeChat Pay does not quote a value with a comma, but begins every field with a mark.
        let mark = text.chars().next().filter(|mark| table.strip.contains(*mark));
        let is_broken = split.is_err() || fields.len() > columns;
        match mark.filter(|_| is_broken).map(|mark| format!("{delimiter}{mark}")) {
            Some(separator) if text.split(&separator).count() == columns => {
                fields.clear();
                text.trim_end_matches(delimiter).split(&separator).for_each(|field| fields.push(field));
            }
            // A sender that quotes nothing may forward a product name that begins with a quote.
            _ if split.is_err() && !text.starts_with('"') && text.split(delimiter).count() == columns => {
                fields.clear();
                text.split(delimiter).for_each(|field| fields.push(field));
            }
            _ => split?,
        }
        // A spreadsheet pads the header too. In a single row, an extra field may come from a delimiter in a value.
        let is_padded = header.fields > columns && fields.len() == header.fields && fields.is_empty_from(columns);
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
            // With CR as the line ending, the extension would hide all other rows.
            Some(_) if column == widths.len() && table.extensible && !rest.contains(&b'\r') => (rest, &[][..]),
            Some(parts) => parts,
            // The last field is reserved and often lacks its padding; truncation shows as a missing line ending.
            None if column == widths.len() && line.ending != Ending::Missing => (rest, &[][..]),
            // Older versions have fewer fields, and transfers in text mode strip blank ones.
            None if table.extensible && line.ending != Ending::Missing && !table.reads_from(column) => {
                // The padding of another format, such as ZME for ZM, can look like blank fields.
                let is_blank =
                    |account: &Column| header.position(account).is_none_or(|at| fields.get(at - 1).trim().is_empty());
                return if table.account.columns.iter().all(is_blank) {
                    Err(fault("the line ends here"))
                } else {
                    Ok(())
                };
            }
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
