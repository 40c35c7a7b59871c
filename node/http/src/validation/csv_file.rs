//! CSV files as spreadsheets write them: lines that end in any of the usual ways, empty cells behind the last column, empty
//! rows behind the last one, fields with a line break, and encodings that nobody names.

use csv::StringRecord;
use encoding_rs::{Encoding, GB18030, GBK, UTF_8};

use crate::{EdgeCode, Problem};

const WINDOWS_GBK: [&str; 4] = ["cp936", "ms936", "936", "windows-936"];

/// Lines of the file that one row can be spread over by line breaks in its fields.
const ROW_LINES_MAX: usize = 16;

/// A file, cut into its header and its rows.
#[derive(Debug)]
pub struct CsvFile {
    /// Names of the columns; none behind the last one that has a name.
    pub header: StringRecord,
    /// Rows in which something stands, each with the number of its first line, counting from 1, and as many fields as the
    /// header; or what is wrong with it.
    pub rows: Vec<(u64, Result<StringRecord, Problem>)>,
}

/// The text of a file, by the charset of its content type, or UTF-8. What can not be read so becomes U+FFFD, which no field
/// may hold, so that it is refused by the line it stands in.
///
/// # Errors
/// [`EdgeCode::UnsupportedMediaType`] for an encoding that is not taken; [`EdgeCode::InvalidText`] for a file that is in
/// GB18030 and does not say so, or may be.
pub fn decode(content_type: &str, bytes: &[u8]) -> Result<String, Problem> {
    let parameters = content_type.split(';').skip(1).filter_map(|parameter| parameter.trim().split_once('='));
    let mut charset = parameters.filter(|(name, _)| name.trim().eq_ignore_ascii_case("charset"));
    let label = charset.next().map(|(_, label)| label.trim().trim_matches(['"', '\'']));
    let encoding = match label {
        None => Some(UTF_8),
        // Names of the same encoding at Windows.
        Some(label) if WINDOWS_GBK.iter().any(|name| label.eq_ignore_ascii_case(name)) => Some(GBK),
        Some(label) if label.eq_ignore_ascii_case("us-ascii") || label.eq_ignore_ascii_case("ascii") => Some(UTF_8),
        Some(label) => Encoding::for_label(label.as_bytes()).filter(|known| [UTF_8, GB18030, GBK].contains(known)),
    };
    // GBK is GB18030's own first half.
    let Some(encoding) = encoding.map(|known| if known == GBK { GB18030 } else { known }) else {
        let detail = "a file is encoded in UTF-8, or in GB18030 when the charset says so";
        return Err(Problem::field(EdgeCode::UnsupportedMediaType, "content-type", detail));
    };
    let refuse = |detail: &str| Err(Problem::field(EdgeCode::InvalidText, "body", detail.to_owned()));
    // A byte order mark at the beginning goes, and counts more than a charset.
    let (text, read_as, damaged) = encoding.decode(bytes);
    if damaged && read_as == UTF_8 && is_mostly_lost(&text) && !GB18030.decode_without_bom_handling(bytes).1 {
        return refuse("the file is not UTF-8 but reads as GB18030: say so by `charset=gb18030`, or save it as UTF-8");
    }
    if label.is_none() && !bytes.starts_with("\u{feff}".as_bytes()) && is_rather_chinese(&text, bytes) {
        return refuse("the file can be UTF-8 or GB18030: say which by `charset=utf-8` or `charset=gb18030`");
    }
    Ok(text.into_owned())
}

/// True when more of a text could not be read than is Chinese in it: what is read so is in another encoding, and not damaged.
fn is_mostly_lost(text: &str) -> bool {
    let lost = text.chars().filter(|letter| *letter == char::REPLACEMENT_CHARACTER).count();
    lost > text.chars().filter(|letter| *letter >= '\u{800}').count() - lost
}

/// True when a text has no letter that is beyond Europe's, and its bytes are Chinese characters in GB18030: a few words in
/// GBK are valid UTF-8 by accident.
fn is_rather_chinese(text: &str, bytes: &[u8]) -> bool {
    if text.is_ascii() || text.chars().any(|letter| letter >= '\u{800}') {
        return false;
    }
    let (chinese, damaged) = GB18030.decode_without_bom_handling(bytes);
    !damaged && chinese.chars().all(|letter| letter.is_ascii() || ('\u{4e00}'..='\u{9fff}').contains(&letter))
}

/// One line of the file: its place, without its end, and the beginning of the next one; all in bytes.
#[derive(Clone, Copy)]
struct Line {
    from: usize,
    to: usize,
    next: usize,
}

/// The lines from a place on; found as they are asked for, because a file may be millions of them.
fn lines_from(text: &str, from: usize) -> impl Iterator<Item = Line> {
    let line = move |from: usize| {
        let rest = text.as_bytes().get(from..).filter(|rest| !rest.is_empty())?;
        let length = rest.iter().position(|byte| matches!(byte, b'\n' | b'\r')).unwrap_or(rest.len());
        let end = if rest[length..].starts_with(b"\r\n") { 2 } else { 1 };
        Some(Line { from, to: from + length, next: from + length + end })
    };
    std::iter::successors(line(from), move |before| line(before.next))
}

/// Number of fields up to the last one in which something stands.
fn filled_in(fields: &StringRecord) -> usize {
    (0..fields.len()).rfind(|at| !fields[*at].is_empty()).map_or(0, |last| last + 1)
}

fn closes_its_quotes(text: &str) -> bool {
    text.bytes().filter(|byte| *byte == b'"').count() % 2 == 0
}

/// The fields of a row whose quotes close; `None` for what is not one row.
fn fields_of(text: &str) -> Option<StringRecord> {
    let mut reader = csv::ReaderBuilder::new();
    reader.has_headers(false).trim(csv::Trim::All).buffer_capacity(text.len().max(1));
    let (mut fields, mut more) = (StringRecord::new(), StringRecord::new());
    let mut reader = reader.flexible(true).from_reader(text.as_bytes());
    reader.read_record(&mut fields).ok().filter(|read| *read)?;
    // Quotes in the middle of a field close nothing: lines that were put together because of them are several rows.
    reader.read_record(&mut more).ok().filter(|read| !read)?;
    Some(fields)
}

impl CsvFile {
    /// Cuts a file, up to one row more than `rows_max`; `None` when it has no line that could name its columns.
    pub fn read(text: &str, rows_max: usize) -> Option<Self> {
        let told = |line: &Line| &text[line.from..line.to];
        let (skipped, first) = lines_from(text, 0).enumerate().find(|(_, line)| !told(line).trim().is_empty())?;
        let mut header = Some(told(&first)).filter(|text| closes_its_quotes(text)).and_then(fields_of)?;
        header.truncate(filled_in(&header));
        let is_row = |line: &Line| matches!(understood(told(line), header.len()), Some(Ok(_)));
        let (mut rows, mut number, mut from) = (Vec::new(), skipped as u64 + 2, first.next);
        while let Some(mut line) = lines_from(text, from).next().filter(|_| rows.len() <= rows_max) {
            let mut lines = 1;
            if !closes_its_quotes(told(&line)) {
                // A field with a line break goes on in lines that are no rows themselves.
                let more = lines_from(text, line.next).take(ROW_LINES_MAX).take_while(|line| !is_row(line));
                let is_whole = |text: &str| closes_its_quotes(text) && fields_of(text).is_some();
                let end = (2..).zip(more).find(|(_, last)| is_whole(&text[line.from..last.to]));
                if let Some((count, last)) = end {
                    (lines, line) = (count, Line { from: line.from, ..last });
                }
            }
            if let Some(row) = understood(told(&line), header.len()) {
                rows.push((number, row));
            }
            (number, from) = (number + lines, line.next);
        }
        Some(Self { header, rows })
    }
}

/// Where each of the known columns stands in a header; `None` where it is missing and need not be there.
///
/// # Errors
/// A problem that names the column: [`EdgeCode::UnknownField`], [`EdgeCode::DuplicateField`], [`EdgeCode::MissingField`].
pub fn places_of<const COLUMNS: usize>(
    header: &StringRecord,
    known: [&'static str; COLUMNS],
    is_required: impl Fn(usize) -> bool,
) -> Result<[Option<usize>; COLUMNS], Problem> {
    let refuse = |code, name: &str, detail: String| Err(Problem::field(code, name.to_owned(), detail));
    let mut places = [None; COLUMNS];
    for (place, name) in header.iter().enumerate() {
        let Some(column) = known.iter().position(|known| *known == name) else {
            return refuse(EdgeCode::UnknownField, name, format!("known here: {}", known.join(", ")));
        };
        if places[column].replace(place).is_some() {
            return refuse(EdgeCode::DuplicateField, name, "this column is there twice".to_owned());
        }
    }
    match (0..COLUMNS).find(|column| places[*column].is_none() && is_required(*column)) {
        Some(missing) => refuse(EdgeCode::MissingField, known[missing], "this column is required".to_owned()),
        None => Ok(places),
    }
}

/// A row with as many fields as there are columns; `None` when nothing stands in it.
fn understood(row: &str, columns: usize) -> Option<Result<StringRecord, Problem>> {
    let refuse = |detail: String| Some(Err(Problem::field(EdgeCode::InvalidText, "line", detail)));
    // Empty lines count towards no bound, so they must not cost a reader each.
    if row.trim().is_empty() {
        return None;
    }
    if !closes_its_quotes(row) {
        return refuse("a quote is not closed".to_owned());
    }
    let mut fields = fields_of(row).filter(|fields| fields.iter().any(|field| !field.is_empty()))?;
    if fields.len() < columns || filled_in(&fields) > columns {
        return refuse(format!("has {} fields, the header {columns}", fields.len()));
    }
    fields.truncate(columns);
    if let Some(nothing) = fields.iter().find(|field| is_no_value(field)) {
        return refuse(format!("{nothing} stands for a value that the spreadsheet does not show"));
    }
    if let Some(rounded) = fields.iter().find(|field| is_rounded(field)) {
        return refuse(format!(
            "{rounded} is a number that a spreadsheet has rounded: format the column as text and enter it again"
        ));
    }
    Some(Ok(fields.iter().map(as_entered).collect()))
}

/// True for what spreadsheets make of a number with more than eleven digits: `1.23457E+17`.
fn is_rounded(field: &str) -> bool {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    field
        .split_once("E+")
        .or_else(|| field.split_once("e+"))
        .is_some_and(|(digits, power)| is_number(digits) && is_number(power))
}

/// True for what a spreadsheet shows in place of a value that it does not have, or has no room for.
fn is_no_value(field: &str) -> bool {
    const ERRORS: [&str; 8] = ["#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!", "#NUM!", "#NULL!", "#SPILL!"];
    ERRORS.contains(&field) || field.len() > 2 && field.bytes().all(|byte| byte == b'#')
}

/// Without the formula by which a spreadsheet is kept from reading a number: `="00123"` is `00123`.
fn as_entered(field: &str) -> &str {
    field.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"')).unwrap_or(field)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Numbers of the rows, with their fields, or why there are none.
    fn read(text: &str) -> Vec<(u64, String)> {
        let file = CsvFile::read(text, 100).expect("a header");
        let told = |row: &Result<StringRecord, Problem>| match row {
            Ok(fields) => fields.iter().collect::<Vec<_>>().join("|"),
            Err(problem) => problem.detail_text().expect("a detail").to_owned(),
        };
        file.rows.iter().map(|(number, row)| (*number, told(row))).collect()
    }

    #[test]
    fn lines_end_as_on_any_machine_and_keep_their_numbers() {
        for end in ["\n", "\r\n", "\r"] {
            let text = ["a,b", "1,2", "", " ", "3,4", ""].join(end);
            assert_eq!(read(&text), [(2, "1|2".to_owned()), (5, "3|4".to_owned())], "{end:?}");
        }
    }

    #[test]
    fn what_a_spreadsheet_leaves_behind_is_nothing() {
        let file = CsvFile::read("a,b,,\n1,2,,\n,,,\n,,\n3,,\n", 100).expect("a header");
        assert_eq!(file.header.iter().collect::<Vec<_>>(), ["a", "b"]);
        assert_eq!(read("a,b,,\n1,2,,\n,,,\n,,\n3,,\n"), [(2, "1|2".to_owned()), (5, "3|".to_owned())]);
    }

    #[test]
    fn no_more_is_cut_than_may_be_taken() {
        let rows =
            |rows_max| CsvFile::read(&format!("a\n{}", "1\n".repeat(50)), rows_max).expect("a header").rows.len();
        assert_eq!((rows(100), rows(50), rows(49), rows(7)), (50, 50, 50, 8));
    }

    #[test]
    fn a_row_is_spoilt_by_itself_alone() {
        let text = "a,b\n1,\"open\n3,4\n合计\n5,6,7\n8,\"nine \"\"10\"\"\"\n";
        let expected = [
            (2, "a quote is not closed"),
            (3, "3|4"),
            (4, "has 1 fields, the header 2"),
            (5, "has 3 fields, the header 2"),
            (6, "8|nine \"10\""),
        ];
        assert_eq!(read(text), expected.map(|(number, told)| (number, told.to_owned())));
    }

    #[test]
    fn every_row_has_a_result_however_its_quotes_stand() {
        let rows = read("a,b\n27\" TV,2\n32\" TV,2\n3,4\nx7\" x,1\n1,2,3,4\nx9\" y,1\n");
        let numbers: Vec<_> = rows.iter().map(|(number, _)| *number).collect();
        assert_eq!(numbers, [2, 3, 4, 5, 6, 7], "{rows:?}");
        assert_eq!(rows[2].1, "3|4");
    }

    #[test]
    fn numbers_that_a_spreadsheet_has_changed_are_read_back_or_refused() {
        let rows = read("a,b\n=\"00123\",2\n\"=\"\"00123\"\"\",2\n1.23457E+17,2\nE+1,SIZE+2\n");
        assert_eq!([&rows[0].1, &rows[1].1, &rows[3].1], ["00123|2", "00123|2", "E+1|SIZE+2"]);
        assert!(rows[2].1.starts_with("1.23457E+17 is a number that a spreadsheet has rounded"), "{rows:?}");
        let rows = read("a,b\n1.2e+17,2\n#N/A,2\n#####,2\n#1,2\n");
        assert_eq!(rows.iter().filter(|(_, told)| told.contains("spreadsheet")).count(), 3, "{rows:?}");
    }

    #[test]
    fn a_field_with_a_line_break_is_one_field() {
        for end in ["\n", "\r\n", "\r"] {
            let text = ["a,b", "\"one", "two\",2", "3,4"].join(end);
            assert_eq!(read(&text), [(2, format!("one{end}two|2")), (4, "3|4".to_owned())], "{end:?}");
        }
    }

    #[test]
    fn the_encoding_is_the_one_that_is_said() {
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
    fn a_file_in_gbk_that_does_not_say_so_is_not_taken_for_other_letters() {
        for word in ["双色球", "茅台", "茅台,茅台"] {
            let (gb, _, _) = GB18030.encode(word);
            let problem = decode("text/csv", &gb).expect_err(word);
            assert_eq!((problem.code(), problem.field_name()), ("invalid_text", Some("body")), "{word}");
            assert!(problem.detail_text().is_some_and(|detail| detail.contains("charset=gb18030")), "{word}");
        }
        assert_eq!(decode("text/csv; charset=utf-8", "Café".as_bytes()).ok().as_deref(), Some("Café"));
        assert_eq!(decode("text/csv", "Café 咖啡".as_bytes()).ok().as_deref(), Some("Café 咖啡"));
        // One damaged letter is refused by its line.
        let damaged = [&"双色球\n".as_bytes()[1..], "双色球".as_bytes()].concat();
        assert!(decode("text/csv", &damaged).expect("text").starts_with("\u{fffd}"));
        assert!(decode("text/csv; charset=gbk", b"\xff\xff").expect("text").contains('\u{fffd}'));
    }
}
