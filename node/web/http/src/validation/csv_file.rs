//! Parsing of CSV files exported by spreadsheets. Accepts any line ending, trailing empty cells and rows, and fields
//! with line breaks, and detects an undeclared encoding.

use csv::StringRecord;
use encoding_rs::{Encoding, GB18030, GBK, UTF_8};
use mpss_domain::base::notation::{file_text, is_blank_line, without_text_formula};

use crate::{ErrorCode, Problem};

const WINDOWS_GBK: [&str; 4] = ["cp936", "ms936", "936", "windows-936"];

/// Maximum number of continuation lines of a row whose fields contain line breaks.
const ROW_LINES_MAX: usize = 16;

/// A parsed CSV file.
#[derive(Debug)]
pub struct CsvFile {
    /// Column names, without trailing empty ones.
    pub header: StringRecord,
    /// Non-empty rows: the number of the row's first line (from 1), and either one field per column or the row's error.
    pub rows: Vec<(u64, Result<StringRecord, Problem>)>,
}

/// Decodes a file with the charset of its content type, by default UTF-8. Invalid bytes become U+FFFD, which text
/// validation rejects, so that only the affected row fails.
///
/// # Errors
/// [`ErrorCode::UnsupportedMediaType`] for an unsupported encoding; [`ErrorCode::InvalidText`] if the file is or may be
/// GB18030 but does not declare it.
pub fn decode(content_type: &str, bytes: &[u8]) -> Result<String, Problem> {
    let parameters = content_type.split(';').skip(1).filter_map(|parameter| parameter.trim().split_once('='));
    let mut charset = parameters.filter(|(name, _)| name.trim().eq_ignore_ascii_case("charset"));
    let label = charset.next().map(|(_, label)| label.trim().trim_matches(['"', '\'']));
    let encoding = match label {
        None => Some(UTF_8),
        // Windows names for GBK.
        Some(label) if WINDOWS_GBK.iter().any(|name| label.eq_ignore_ascii_case(name)) => Some(GBK),
        Some(label) if label.eq_ignore_ascii_case("us-ascii") || label.eq_ignore_ascii_case("ascii") => Some(UTF_8),
        Some(label) => Encoding::for_label(label.as_bytes()).filter(|known| [UTF_8, GB18030, GBK].contains(known)),
    };
    // GBK is a subset of GB18030.
    let Some(encoding) = encoding.map(|known| if known == GBK { GB18030 } else { known }) else {
        let detail = "the file must be in UTF-8, or in GB18030 with that charset declared";
        return Err(Problem::field(ErrorCode::UnsupportedMediaType, "content-type", detail));
    };
    let reject = |detail: &str| Err(Problem::field(ErrorCode::InvalidText, "body", detail.to_owned()));
    // A byte order mark is removed and overrides the charset.
    let (text, read_as, damaged) = encoding.decode(bytes);
    if damaged && read_as == UTF_8 && is_mostly_invalid(&text) && !GB18030.decode_without_bom_handling(bytes).1 {
        return reject("the file is not UTF-8 but reads as GB18030: declare `charset=gb18030`, or save it as UTF-8");
    }
    if label.is_none() && !bytes.starts_with("\u{feff}".as_bytes()) && is_likely_gb18030(&text, bytes) {
        return reject("the file can be UTF-8 or GB18030: declare `charset=utf-8` or `charset=gb18030`");
    }
    Ok(text.into_owned())
}

/// Returns `true` if `text` has more replacement characters than valid CJK ones, which indicates a wrong encoding
/// rather than corruption.
fn is_mostly_invalid(text: &str) -> bool {
    let lost = text.chars().filter(|character| *character == char::REPLACEMENT_CHARACTER).count();
    lost > text.chars().filter(|character| *character >= '\u{800}').count() - lost
}

/// Returns `true` if `text` has no character from U+0800 up and `bytes` are valid Chinese in GB18030. Some short GBK
/// strings are also valid UTF-8.
fn is_likely_gb18030(text: &str, bytes: &[u8]) -> bool {
    // `¥` in UTF-8 is 楼 in GBK, which does not stand alone before a number.
    let is_currency_sign = |(at, found): (usize, &str)| {
        found == "¥"
            && text[..at].ends_with([',', '"', ':', '\r', '\n'])
            && text[at + found.len()..].starts_with(|next: char| next.is_ascii_digit())
    };
    let mut others = text.match_indices(|character: char| !character.is_ascii());
    if others.all(is_currency_sign) || text.chars().any(|character| character >= '\u{800}') {
        return false;
    }
    let (chinese, damaged) = GB18030.decode_without_bom_handling(bytes);
    !damaged && chinese.chars().all(|character| character.is_ascii() || ('\u{4e00}'..='\u{9fff}').contains(&character))
}

/// Byte offsets of a line: its start, its end without the terminator, and the start of the next line.
#[derive(Clone, Copy)]
struct Line {
    from: usize,
    to: usize,
    next: usize,
}

/// Returns the lines from byte offset `from`. Lazy, because a file may have millions of lines.
fn lines_from(text: &str, from: usize) -> impl Iterator<Item = Line> {
    let line = move |from: usize| {
        let rest = text.as_bytes().get(from..).filter(|rest| !rest.is_empty())?;
        let length = rest.iter().position(|byte| matches!(byte, b'\n' | b'\r')).unwrap_or(rest.len());
        let end = if rest[length..].starts_with(b"\r\n") { 2 } else { 1 };
        Some(Line { from, to: from + length, next: from + length + end })
    };
    std::iter::successors(line(from), move |before| line(before.next))
}

/// Returns the number of fields up to the last non-empty one.
fn filled_in(fields: &StringRecord) -> usize {
    (0..fields.len()).rfind(|at| !fields[*at].is_empty()).map_or(0, |last| last + 1)
}

fn has_balanced_quotes(text: &str) -> bool {
    text.bytes().filter(|byte| *byte == b'"').count() % 2 == 0
}

/// Parses a row with balanced quotes. Returns `None` unless `text` is exactly one row.
fn fields_of(text: &str) -> Option<StringRecord> {
    let mut reader = csv::ReaderBuilder::new();
    reader.has_headers(false).trim(csv::Trim::All).buffer_capacity(text.len().max(1));
    let (mut fields, mut more) = (StringRecord::new(), StringRecord::new());
    let mut reader = reader.flexible(true).from_reader(text.as_bytes());
    reader.read_record(&mut fields).ok().filter(|read| *read)?;
    // A quote inside a field does not open a quoted field, so lines that were joined because of it are several rows.
    reader.read_record(&mut more).ok().filter(|read| !read)?;
    Some(fields)
}

impl CsvFile {
    /// Parses a file, stopping after `rows_max + 1` rows. Returns `None` if it has no valid header line.
    pub fn read(text: &str, rows_max: usize) -> Option<Self> {
        let text = file_text(text);
        let text_of = |line: &Line| &text[line.from..line.to];
        let (skipped, first) =
            lines_from(text, 0).enumerate().find(|(_, line)| !is_blank_line(text_of(line).as_bytes()))?;
        let mut header = Some(text_of(&first)).filter(|text| has_balanced_quotes(text)).and_then(fields_of)?;
        header.truncate(filled_in(&header));
        let is_row = |line: &Line| matches!(parse_row(text_of(line), header.len()), Some(Ok(_)));
        let mut rows = Vec::new();
        let mut number = skipped as u64 + 2;
        let mut from = first.next;
        while let Some(mut line) = lines_from(text, from).next().filter(|_| rows.len() <= rows_max) {
            let mut lines = 1;
            if !has_balanced_quotes(text_of(&line)) {
                // A field with a line break continues only on lines that are not valid rows themselves.
                let more = lines_from(text, line.next).take(ROW_LINES_MAX).take_while(|line| !is_row(line));
                let is_whole = |text: &str| has_balanced_quotes(text) && fields_of(text).is_some();
                let end = (2..).zip(more).find(|(_, last)| is_whole(&text[line.from..last.to]));
                if let Some((count, last)) = end {
                    (lines, line) = (count, Line { from: line.from, ..last });
                }
            }
            if let Some(row) = parse_row(text_of(&line), header.len()) {
                rows.push((number, row));
            }
            (number, from) = (number + lines, line.next);
        }
        Some(Self { header, rows })
    }
}

/// Returns the index of each `known` column in `header`, or `None` for a missing optional column.
///
/// # Errors
/// A problem that names the column: [`ErrorCode::UnknownField`], [`ErrorCode::DuplicateField`],
/// [`ErrorCode::MissingField`].
pub fn column_indexes<const COLUMNS: usize>(
    header: &StringRecord,
    known: [&'static str; COLUMNS],
    is_required: impl Fn(usize) -> bool,
) -> Result<[Option<usize>; COLUMNS], Problem> {
    let reject = |code, name: &str, detail: String| Err(Problem::field(code, name.to_owned(), detail));
    let mut indexes = [None; COLUMNS];
    for (index, name) in header.iter().enumerate() {
        let Some(column) = known.iter().position(|known| *known == name) else {
            return reject(ErrorCode::UnknownField, name, format!("expected one of: {}", known.join(", ")));
        };
        if indexes[column].replace(index).is_some() {
            return reject(ErrorCode::DuplicateField, name, "this column occurs twice".to_owned());
        }
    }
    match (0..COLUMNS).find(|column| indexes[*column].is_none() && is_required(*column)) {
        Some(missing) => reject(ErrorCode::MissingField, known[missing], "this column is required".to_owned()),
        None => Ok(indexes),
    }
}

/// Parses and validates a row of `columns` fields. Returns `None` for an empty row.
fn parse_row(row: &str, columns: usize) -> Option<Result<StringRecord, Problem>> {
    let reject = |detail: String| Some(Err(Problem::field(ErrorCode::InvalidText, "line", detail)));
    // Empty lines do not count towards the row limit, so they must be cheap to skip.
    if is_blank_line(row.as_bytes()) {
        return None;
    }
    if !has_balanced_quotes(row) {
        return reject("a quote is not closed".to_owned());
    }
    let mut fields = fields_of(row).filter(|fields| fields.iter().any(|field| !field.is_empty()))?;
    if fields.len() < columns || filled_in(&fields) > columns {
        return reject(format!("has {} fields, the header {columns}", fields.len()));
    }
    fields.truncate(columns);
    if let Some(placeholder) = fields.iter().find(|field| is_placeholder(field)) {
        return reject(format!("{placeholder} stands for a value that the spreadsheet does not show"));
    }
    if let Some(rounded) = fields.iter().find(|field| is_rounded(field)) {
        return reject(format!(
            "{rounded} is a number that a spreadsheet has rounded: format the column as text and enter it again"
        ));
    }
    Some(Ok(fields.iter().map(without_text_formula).collect()))
}

/// Returns `true` for the scientific notation to which spreadsheets round numbers of more than 11 digits:
/// `1.23457E+17`.
fn is_rounded(field: &str) -> bool {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    field
        .split_once("E+")
        .or_else(|| field.split_once("e+"))
        .is_some_and(|(digits, power)| is_number(digits) && is_number(power))
}

/// Returns `true` for a spreadsheet's error value, or the `###` of a column that is too narrow.
fn is_placeholder(field: &str) -> bool {
    const ERRORS: [&str; 8] = ["#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!", "#NUM!", "#NULL!", "#SPILL!"];
    ERRORS.contains(&field) || field.len() > 2 && field.bytes().all(|byte| byte == b'#')
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns each row's line number with its fields or its error.
    fn read(text: &str) -> Vec<(u64, String)> {
        let file = CsvFile::read(text, 100).expect("a header");
        let summary = |row: &Result<StringRecord, Problem>| match row {
            Ok(fields) => fields.iter().collect::<Vec<_>>().join("|"),
            Err(problem) => problem.detail_text().expect("a detail").to_owned(),
        };
        file.rows.iter().map(|(number, row)| (*number, summary(row))).collect()
    }

    #[test]
    fn all_line_endings_give_the_same_line_numbers() {
        for end in ["\n", "\r\n", "\r"] {
            let text = ["a,b", "1,2", "", " ", "3,4", ""].join(end);
            assert_eq!(read(&text), [(2, "1|2".to_owned()), (5, "3|4".to_owned())], "{end:?}");
        }
    }

    #[test]
    fn trailing_empty_cells_and_empty_rows_are_ignored() {
        let file = CsvFile::read("a,b,,\n1,2,,\n,,,\n,,\n3,,\n", 100).expect("a header");
        assert_eq!(file.header.iter().collect::<Vec<_>>(), ["a", "b"]);
        assert_eq!(read("a,b,,\n1,2,,\n,,,\n,,\n3,,\n"), [(2, "1|2".to_owned()), (5, "3|".to_owned())]);
    }

    #[test]
    fn end_of_file_mark_and_blank_lines_are_ignored() {
        for text in ["a,b\n1,2\x1a", "a,b\r\n1,2\r\n\x1a", "a,b\n1,2\n\n\x1a\r\n"] {
            assert_eq!(read(text), [(2, "1|2".to_owned())], "{text:?}");
        }
        assert_eq!(read(",\na,b\n1,2"), [(3, "1|2".to_owned())]);
    }

    #[test]
    fn parsing_stops_one_row_after_the_limit() {
        let rows =
            |rows_max| CsvFile::read(&format!("a\n{}", "1\n".repeat(50)), rows_max).expect("a header").rows.len();
        assert_eq!((rows(100), rows(50), rows(49), rows(7)), (50, 50, 50, 8));
    }

    #[test]
    fn invalid_row_does_not_affect_other_rows() {
        let text = "a,b\n1,\"open\n3,4\n合计\n5,6,7\n8,\"nine \"\"10\"\"\"\n";
        let expected = [
            (2, "a quote is not closed"),
            (3, "3|4"),
            (4, "has 1 fields, the header 2"),
            (5, "has 3 fields, the header 2"),
            (6, "8|nine \"10\""),
        ];
        assert_eq!(read(text), expected.map(|(number, summary)| (number, summary.to_owned())));
    }

    #[test]
    fn stray_quotes_do_not_hide_rows() {
        let rows = read("a,b\n27\" TV,2\n32\" TV,2\n3,4\nx7\" x,1\n1,2,3,4\nx9\" y,1\n");
        let numbers: Vec<_> = rows.iter().map(|(number, _)| *number).collect();
        assert_eq!(numbers, [2, 3, 4, 5, 6, 7], "{rows:?}");
        assert_eq!(rows[2].1, "3|4");
    }

    #[test]
    fn spreadsheet_altered_numbers_are_restored_or_rejected() {
        let rows = read("a,b\n=\"00123\",2\n\"=\"\"00123\"\"\",2\n1.23457E+17,2\nE+1,SIZE+2\n");
        assert_eq!([&rows[0].1, &rows[1].1, &rows[3].1], ["00123|2", "00123|2", "E+1|SIZE+2"]);
        assert!(rows[2].1.starts_with("1.23457E+17 is a number that a spreadsheet has rounded"), "{rows:?}");
        let rows = read("a,b\n1.2e+17,2\n#N/A,2\n#####,2\n#1,2\n");
        assert_eq!(rows.iter().filter(|(_, summary)| summary.contains("spreadsheet")).count(), 3, "{rows:?}");
    }

    #[test]
    fn a_field_with_a_line_break_is_one_field() {
        for end in ["\n", "\r\n", "\r"] {
            let text = ["a,b", "\"one", "two\",2", "3,4"].join(end);
            assert_eq!(read(&text), [(2, format!("one{end}two|2")), (4, "3|4".to_owned())], "{end:?}");
        }
    }

    #[test]
    fn declared_charset_is_used() {
        let (gb, _, _) = GB18030.encode("标题,双色球");
        for label in ["gb18030", "GB18030", "\"gbk\"", "'gbk'", "gb2312", "cp936", "MS936"] {
            assert_eq!(
                decode(&format!("text/csv; charset={label}"), &gb).ok().as_deref(),
                Some("标题,双色球"),
                "{label}"
            );
        }
        let utf8 = "\u{feff}标题".as_bytes();
        for given in ["text/csv", "text/csv; header=present", "text/csv;charset=UTF-8", "text/csv;charset=gbk"] {
            assert_eq!(decode(given, utf8).ok().as_deref(), Some("标题"), "{given}");
        }
        for label in ["latin1", "utf-16", "big5", "none"] {
            let problem = decode(&format!("text/csv; charset={label}"), b"a").expect_err(label);
            assert_eq!(problem.code(), "unsupported_media_type");
        }
    }

    #[test]
    fn undeclared_gbk_file_is_rejected() {
        for word in ["双色球", "茅台", "茅台,茅台", "a,3楼1"] {
            let (gb, _, _) = GB18030.encode(word);
            let problem = decode("text/csv", &gb).expect_err(word);
            assert_eq!((problem.code(), problem.field_name()), ("invalid_text", Some("body")), "{word}");
            assert!(problem.detail_text().is_some_and(|detail| detail.contains("charset=gb18030")), "{word}");
        }
        assert_eq!(decode("text/csv; charset=utf-8", "Café".as_bytes()).ok().as_deref(), Some("Café"));
        assert_eq!(decode("text/csv", "Café 咖啡".as_bytes()).ok().as_deref(), Some("Café 咖啡"));
        assert_eq!(decode("text/csv", "a,¥50.00".as_bytes()).ok().as_deref(), Some("a,¥50.00"));
        // A corrupt character fails only its own row.
        let damaged = [&"双色球\n".as_bytes()[1..], "双色球".as_bytes()].concat();
        assert!(decode("text/csv", &damaged).expect("text").starts_with("\u{fffd}"));
        assert!(decode("text/csv; charset=gbk", b"\xff\xff").expect("text").contains('\u{fffd}'));
    }
}
