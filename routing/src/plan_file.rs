//! Parsers and writers for the number plan file and the portability file.
//!
//! ```text
//!  number plan    first_prefix,last_prefix,province,operator     1330000,1330009,44,china-telecom
//!  portability    msisdn,operator,from                           18912345678,china-mobile,2026-01-31T16:00:00Z
//! ```
//!
//! A file is accepted whole or rejected at the first invalid line and field, because a partial plan would send money to
//! the wrong province. What spreadsheets add is ignored: a byte order mark, any line ending, quotes and spaces around a
//! cell, empty cells at the end of a line, and empty rows.

use std::collections::BTreeMap;
use std::fmt;

use mpss_domain::number_plan::{NumberRange, Porting};
use mpss_domain::{LogTime, Msisdn, NumberPlan, Operator, ProvinceId};

/// Maximum file size in bytes. The national table is under 1 MiB; a portability file of this size holds about 1.5
/// million numbers.
pub const FILE_BYTES_MAX: usize = 64 * 1024 * 1024;

const PLAN_HEADER: &str = "first_prefix,last_prefix,province,operator";
const PORTABILITY_HEADER: &str = "msisdn,operator,from";

/// Prefixes have seven digits, and subscriber numbers start with 1.
const PREFIXES: std::ops::RangeInclusive<u32> = 1_000_000..=1_999_999;

/// Maximum number of input characters quoted in an error.
const QUOTED_CHARS_MAX: usize = 40;

/// The file that an error is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PlanFile {
    /// Ranges of prefixes.
    NumberPlan,
    /// Numbers ported to another operator.
    Portability,
}

impl fmt::Display for PlanFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NumberPlan => "number plan",
            Self::Portability => "portability file",
        })
    }
}

/// An error in a number plan or portability file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{file}, line {line}{}: {reason}", field.map(|field| format!(", {field}")).unwrap_or_default())]
pub struct PlanFileError {
    /// The file.
    pub file: PlanFile,
    /// One-based line number.
    pub line: usize,
    /// Header name of the invalid column; `None` for the line as a whole.
    pub field: Option<&'static str>,
    /// Description of the error.
    pub reason: String,
}

/// Parses a number plan.
///
/// # Errors
/// The first invalid line, with the reason.
pub fn parse_plan(text: &str, epoch: u64) -> Result<NumberPlan, PlanFileError> {
    const FILE: PlanFile = PlanFile::NumberPlan;
    let mut ranges: Vec<NumberRange> = Vec::new();
    for line in Lines::after_header(FILE, text, PLAN_HEADER)? {
        let [first, last, province, operator] = line.columns()?;
        let first = prefix(line, "first_prefix", first)?;
        let last = prefix(line, "last_prefix", last)?;
        if last < first {
            return Err(line.error("last_prefix", format!("{last} is smaller than first_prefix {first}")));
        }
        if let Some(before) = ranges.last() {
            if first < before.first {
                let reason = format!("{first} is smaller than the line before, {}: ranges ascend", before.first);
                return Err(line.error("first_prefix", reason));
            }
            if first <= before.last {
                let reason = format!("{first} lies in the range of the line before, {}-{}", before.first, before.last);
                return Err(line.error("first_prefix", reason));
            }
        }
        let province = home_province(line, province)?;
        let operator = operator_of(line, operator)?;
        ranges.push(NumberRange { first, last, province, operator });
    }
    if ranges.is_empty() {
        return Err(error(FILE, 2, None, "there is no range after the header"));
    }
    Ok(NumberPlan { epoch, ranges, ported: BTreeMap::new() })
}

/// Parses a number plan from raw bytes.
///
/// # Errors
/// Same as [`parse_plan`]; also the first line that is not UTF-8.
pub fn parse_plan_bytes(bytes: &[u8], epoch: u64) -> Result<NumberPlan, PlanFileError> {
    parse_plan(text_of(PlanFile::NumberPlan, bytes)?, epoch)
}

/// Parses a portability file for `plan`. Each number may appear once and must lie in a range of the plan: porting
/// changes the operator, while the range still determines the home province.
///
/// # Errors
/// The first invalid line, with the reason.
pub fn parse_portability(text: &str, plan: &NumberPlan) -> Result<BTreeMap<Msisdn, Porting>, PlanFileError> {
    let mut ported = BTreeMap::new();
    let mut lines = BTreeMap::new();
    for line in Lines::after_header(PlanFile::Portability, text, PORTABILITY_HEADER)? {
        let [msisdn, operator, from] = line.columns()?;
        // Accept only the plain 11-digit form: mixed notations indicate a badly assembled file.
        let number = (msisdn.len() == 11).then(|| msisdn.parse::<Msisdn>().ok()).flatten();
        let number = number
            .ok_or_else(|| line.error("msisdn", format!("{} has not 11 digits that start with 1", quoted(msisdn))))?;
        if plan.lookup(number, LogTime(0)).is_none() {
            let reason = format!("no range of the number plan holds {number}");
            return Err(line.error("msisdn", reason));
        }
        if let Some(earlier) = lines.insert(number, line.number) {
            return Err(line.error("msisdn", format!("{number} was named before, in line {earlier}")));
        }
        let operator = operator_of(line, operator)?;
        let from = timestamp(line, "from", from)?;
        ported.insert(number, Porting { operator, from, before: None });
    }
    Ok(ported)
}

/// Parses a portability file from raw bytes.
///
/// # Errors
/// Same as [`parse_portability`]; also the first line that is not UTF-8.
pub fn parse_portability_bytes(bytes: &[u8], plan: &NumberPlan) -> Result<BTreeMap<Msisdn, Porting>, PlanFileError> {
    parse_portability(text_of(PlanFile::Portability, bytes)?, plan)
}

/// Writes the ranges of a plan as a file that [`parse_plan`] reads back into the same ranges.
#[must_use]
pub fn render_plan(plan: &NumberPlan) -> String {
    let mut text = format!("{PLAN_HEADER}\n");
    for range in &plan.ranges {
        let operator = operator_name(range.operator);
        text.push_str(&format!("{},{},{},{operator}\n", range.first, range.last, range.province));
    }
    text
}

/// Writes overrides as a file that [`parse_portability`] reads back into the same overrides.
#[must_use]
pub fn render_portability(ported: &BTreeMap<Msisdn, Porting>) -> String {
    let mut text = format!("{PORTABILITY_HEADER}\n");
    for (number, ported) in ported {
        text.push_str(&format!("{number},{},{}\n", operator_name(ported.operator), ported.from));
    }
    text
}

/// Returns an operator's name in files and on the wire.
#[must_use]
pub const fn operator_name(operator: Operator) -> &'static str {
    match operator {
        Operator::ChinaTelecom => "china-telecom",
        Operator::ChinaMobile => "china-mobile",
        Operator::ChinaUnicom => "china-unicom",
        Operator::ChinaBroadnet => "china-broadnet",
        Operator::TelecomVirtual => "china-telecom-mvno",
        Operator::MobileVirtual => "china-mobile-mvno",
        Operator::UnicomVirtual => "china-unicom-mvno",
    }
}

/// Returns the operator with the given name.
#[must_use]
pub fn operator_by_name(name: &str) -> Option<Operator> {
    Operator::ALL.into_iter().find(|operator| operator_name(*operator) == name)
}

/// One line of a file, without its terminator.
#[derive(Clone, Copy)]
struct Line<'a> {
    file: PlanFile,
    number: usize,
    text: &'a str,
}

impl<'a> Line<'a> {
    /// Returns the cells up to the last one that is not empty. No valid value contains a comma or a quote.
    fn cells(self) -> impl Iterator<Item = &'a str> {
        let cells = self.text.split(',').map(|cell| {
            let cell = cell.trim();
            cell.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(cell)
        });
        let filled = cells.clone().rev().skip_while(|cell| cell.is_empty()).count();
        cells.take(filled)
    }

    fn columns<const N: usize>(self) -> Result<[&'a str; N], PlanFileError> {
        let columns: Vec<&str> = self.cells().take(N + 1).collect();
        columns.try_into().map_err(|_| {
            let found = self.cells().count();
            error(self.file, self.number, None, format!("{found} columns where {N} are expected"))
        })
    }

    fn error(self, field: &'static str, reason: String) -> PlanFileError {
        error(self.file, self.number, Some(field), reason)
    }
}

/// The non-empty lines of a file after its header.
struct Lines<'a> {
    file: PlanFile,
    number: usize,
    rest: &'a str,
}

impl<'a> Lines<'a> {
    fn after_header(file: PlanFile, text: &'a str, header: &str) -> Result<Self, PlanFileError> {
        if text.len() > FILE_BYTES_MAX {
            let reason = format!("the file has {} bytes, more than {FILE_BYTES_MAX}", text.len());
            return Err(error(file, 1, None, reason));
        }
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let mut lines = Self { file, number: 0, rest: text };
        let first = lines.next().ok_or_else(|| error(file, 1, None, "the file is empty"))?;
        let matching = first.cells().zip(header.split(',')).take_while(|(found, wanted)| found == wanted).count();
        let found = first.cells().nth(matching);
        if found.is_some() || matching < header.split(',').count() {
            let found = found.map_or_else(|| "missing".to_owned(), quoted);
            let reason = format!("column {} of the header is {found}; the header must be {header:?}", matching + 1);
            return Err(error(file, first.number, None, reason));
        }
        Ok(lines)
    }
}

impl<'a> Iterator for Lines<'a> {
    type Item = Line<'a>;

    fn next(&mut self) -> Option<Self::Item> {
        while !self.rest.is_empty() {
            let length = self.rest.bytes().position(|byte| matches!(byte, b'\r' | b'\n')).unwrap_or(self.rest.len());
            let (text, rest) = self.rest.split_at(length);
            self.rest = rest.strip_prefix("\r\n").or_else(|| rest.get(1..)).unwrap_or_default();
            self.number += 1;
            if text.contains(|character: char| !(character.is_whitespace() || matches!(character, ',' | '"'))) {
                return Some(Line { file: self.file, number: self.number, text });
            }
        }
        None
    }
}

fn error(file: PlanFile, line: usize, field: Option<&'static str>, reason: impl Into<String>) -> PlanFileError {
    PlanFileError { file, line, field, reason: reason.into() }
}

fn text_of(file: PlanFile, bytes: &[u8]) -> Result<&str, PlanFileError> {
    std::str::from_utf8(bytes).map_err(|broken| {
        let before = &bytes[..broken.valid_up_to()];
        let line = 1 + before.iter().filter(|byte| **byte == b'\n').count();
        error(file, line, None, "the line is not UTF-8")
    })
}

/// Quotes input for an error message, truncated and with control characters escaped.
fn quoted(text: &str) -> String {
    let mut chars = text.chars();
    let shown: String = chars.by_ref().take(QUOTED_CHARS_MAX).collect();
    if chars.next().is_some() { format!("{shown:?}…") } else { format!("{shown:?}") }
}

fn prefix(line: Line<'_>, field: &'static str, text: &str) -> Result<u32, PlanFileError> {
    let digits = text.len() == 7 && text.bytes().all(|byte| byte.is_ascii_digit());
    let number = digits.then(|| text.parse::<u32>().ok()).flatten();
    number
        .filter(|number| PREFIXES.contains(number))
        .ok_or_else(|| line.error(field, format!("{} has not 7 digits that start with 1", quoted(text))))
}

fn home_province(line: Line<'_>, text: &str) -> Result<ProvinceId, PlanFileError> {
    let province: ProvinceId =
        text.parse().map_err(|reason| line.error("province", format!("{}: {reason}", quoted(text))))?;
    if province.is_national() {
        return Err(line.error("province", "00 is the national platform, which is not a home province".into()));
    }
    Ok(province)
}

fn operator_of(line: Line<'_>, text: &str) -> Result<Operator, PlanFileError> {
    operator_by_name(text).ok_or_else(|| {
        let known = Operator::ALL.map(operator_name).join(", ");
        line.error("operator", format!("{} is none of {known}", quoted(text)))
    })
}

fn timestamp(line: Line<'_>, field: &'static str, text: &str) -> Result<LogTime, PlanFileError> {
    let parsed: Option<jiff::Timestamp> = text.parse().ok();
    // Log time has millisecond resolution; finer digits are truncated.
    parsed.and_then(|at| u64::try_from(at.as_millisecond()).ok()).map(LogTime).ok_or_else(|| {
        line.error(field, format!("{} is no RFC 3339 time after 1970, such as 2026-01-31T16:00:00Z", quoted(text)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADER: &str = "first_prefix,last_prefix,province,operator\n";

    fn error_of(body: &str) -> String {
        parse_plan(&format!("{HEADER}{body}"), 1).expect_err(body).to_string()
    }

    #[test]
    fn invalid_plan_line_error_names_line_and_field() {
        let valid_line = "1330000,1330009,44,china-telecom\n";
        for (body, expected) in [
            ("", "number plan, line 2: there is no range after the header"),
            ("1330000,1330009,44\n", "number plan, line 2: 3 columns where 4 are expected"),
            ("1330000,1330009,44,china-telecom,x\n", "number plan, line 2: 5 columns where 4 are expected"),
            ("\n", "number plan, line 2: there is no range after the header"),
            (
                "133000,1330009,44,china-telecom\n",
                "number plan, line 2, first_prefix: \"133000\" has not 7 digits that start with 1",
            ),
            (
                "1330000,13300090,44,china-telecom\n",
                "number plan, line 2, last_prefix: \"13300090\" has not 7 digits that start with 1",
            ),
            (
                "2330000,2330009,44,china-telecom\n",
                "number plan, line 2, first_prefix: \"2330000\" has not 7 digits that start with 1",
            ),
            (
                "+133000,1330009,44,china-telecom\n",
                "number plan, line 2, first_prefix: \"+133000\" has not 7 digits that start with 1",
            ),
            (
                "1330009,1330000,44,china-telecom\n",
                "number plan, line 2, last_prefix: 1330000 is smaller than first_prefix 1330009",
            ),
            (
                "1330000,1330009,16,china-telecom\n",
                "number plan, line 2, province: \"16\": there is no province with this code",
            ),
            (
                "1330000,1330009,00,china-telecom\n",
                "number plan, line 2, province: 00 is the national platform, which is not a home province",
            ),
            (
                "1330000,1330009,4,china-telecom\n",
                "number plan, line 2, province: \"4\": a province is a two-digit GB/T 2260 code such as 44, \
                 or 00 for the national platform",
            ),
            (
                "1330000,1330009,44,telecom\n",
                "number plan, line 2, operator: \"telecom\" is none of china-telecom, china-mobile, china-unicom, \
                 china-broadnet, china-telecom-mvno, china-mobile-mvno, china-unicom-mvno",
            ),
            (
                "1330000,1330009,44,china telecom\n",
                "number plan, line 2, operator: \"china telecom\" is none of china-telecom, china-mobile, \
                 china-unicom, china-broadnet, china-telecom-mvno, china-mobile-mvno, china-unicom-mvno",
            ),
        ] {
            assert_eq!(error_of(body), expected);
        }
        for (second, expected) in [
            (
                "1330009,1330010,44,china-telecom\n",
                "number plan, line 3, first_prefix: 1330009 lies in the range of the line before, 1330000-1330009",
            ),
            (
                "1320000,1320001,44,china-telecom\n",
                "number plan, line 3, first_prefix: 1320000 is smaller than the line before, 1330000: ranges ascend",
            ),
            ("garbage\n", "number plan, line 3: 1 columns where 4 are expected"),
            (",,\r\ngarbage", "number plan, line 4: 1 columns where 4 are expected"),
        ] {
            assert_eq!(error_of(&format!("{valid_line}{second}")), expected);
        }
    }

    #[test]
    fn empty_oversized_or_headerless_file_is_rejected() {
        for (text, expected) in [
            ("", "number plan, line 1: the file is empty"),
            ("\u{feff}", "number plan, line 1: the file is empty"),
            ("\n", "number plan, line 1: the file is empty"),
            (
                "first_prefix,last_prefix,province,operator,note\n",
                "number plan, line 1: column 5 of the header is \"note\"; \
                 the header must be \"first_prefix,last_prefix,province,operator\"",
            ),
            (
                "first_prefix,last_prefix,province\n",
                "number plan, line 1: column 4 of the header is missing; \
                 the header must be \"first_prefix,last_prefix,province,operator\"",
            ),
        ] {
            assert_eq!(parse_plan(text, 1).expect_err(text).to_string(), expected);
        }
        let long = format!("{}\n", "x".repeat(100));
        let shown = parse_plan(&long, 1).expect_err("no header").to_string();
        assert!(shown.contains(&format!("{:?}…", "x".repeat(40))), "{shown}");
        let huge = "x".repeat(FILE_BYTES_MAX + 1);
        assert_eq!(
            parse_plan(&huge, 1).expect_err("too large").to_string(),
            "number plan, line 1: the file has 67108865 bytes, more than 67108864"
        );
    }

    #[test]
    fn invalid_utf8_error_names_line() {
        let mut bytes = format!("{HEADER}1330000,1330009,44,china-telecom\n").into_bytes();
        bytes.extend_from_slice(b"1330010,\xff\xfe,44,china-telecom\n");
        assert_eq!(
            parse_plan_bytes(&bytes, 1).expect_err("no text").to_string(),
            "number plan, line 3: the line is not UTF-8"
        );
    }

    #[test]
    fn additions_of_spreadsheets_are_ignored() {
        let plain = format!("{HEADER}1330000,1330009,44,china-telecom\n1330010,1330010,11,china-mobile\n");
        let expected = parse_plan(&plain, 5).expect("valid");
        assert_eq!(expected.epoch, 5);
        for text in [
            plain.replace('\n', "\r\n"),
            format!("\u{feff}{plain}"),
            plain.trim_end().to_owned(),
            plain.replace('\n', "\r"),
            plain.replace('\n', ",,\n,,,,,\n\n"),
            plain.replace("44", " \"44\" ").replace('\n', ",\"\"\n"),
            format!("\u{feff}{}", plain.replace('\n', "\r\n").trim_end()),
        ] {
            assert_eq!(parse_plan_bytes(text.as_bytes(), 5), Ok(expected.clone()), "{text:?}");
        }
        // A carriage return ends the line wherever it is.
        assert!(parse_plan(&plain.replace(",44,", ",44\r,"), 5).is_err());
    }

    #[test]
    fn plan_round_trips_through_file() {
        let plan = crate::national_plan();
        assert_eq!(parse_plan(&render_plan(&plan), plan.epoch).as_ref(), Ok(&plan));
        assert_eq!(render_plan(&plan), crate::national_plan::NATIONAL_PLAN_TEXT);
    }

    #[test]
    fn operator_names_round_trip() {
        for operator in Operator::ALL {
            assert_eq!(operator_by_name(operator_name(operator)), Some(operator));
        }
        assert_eq!(operator_by_name("China-Telecom"), None);
    }

    fn small_plan() -> NumberPlan {
        parse_plan(&format!("{HEADER}1330000,1330009,44,china-telecom\n"), 1).expect("valid")
    }

    #[test]
    fn porting_changes_operator_from_its_time_but_not_home() {
        let mut plan = small_plan();
        let text = "msisdn,operator,from\n13300001234,china-mobile,2026-02-01T00:00:00+08:00\n";
        plan.ported = parse_portability(text, &plan).expect("valid");
        let number = Msisdn::new(13_300_001_234).expect("valid");
        let from = plan.ported[&number].from;
        assert_eq!(from.to_string(), "2026-01-31T16:00:00.000Z");
        let before = plan.lookup(number, LogTime(from.0 - 1)).expect("in the plan");
        let after = plan.lookup(number, from).expect("in the plan");
        assert_eq!((before.operator, after.operator), (Operator::ChinaTelecom, Operator::ChinaMobile));
        assert_eq!(before.home, after.home);
        let again = parse_portability(&render_portability(&plan.ported), &plan);
        assert_eq!(again, Ok(plan.ported));
    }

    #[test]
    fn invalid_portability_line_error_names_line_and_field() {
        let plan = small_plan();
        for (body, expected) in [
            ("13300001234,china-mobile\n", "portability file, line 2: 2 columns where 3 are expected"),
            (
                "8613300001234,china-mobile,2026-01-01T00:00:00Z\n",
                "portability file, line 2, msisdn: \"8613300001234\" has not 11 digits that start with 1",
            ),
            (
                "13400001234,china-mobile,2026-01-01T00:00:00Z\n",
                "portability file, line 2, msisdn: no range of the number plan holds 13400001234",
            ),
            (
                "13300001234,nobody,2026-01-01T00:00:00Z\n",
                "portability file, line 2, operator: \"nobody\" is none of china-telecom, china-mobile, china-unicom, \
                 china-broadnet, china-telecom-mvno, china-mobile-mvno, china-unicom-mvno",
            ),
            (
                "13300001234,china-mobile,2026-02-30T00:00:00Z\n",
                "portability file, line 2, from: \"2026-02-30T00:00:00Z\" is no RFC 3339 time after 1970, \
                 such as 2026-01-31T16:00:00Z",
            ),
            (
                "13300001234,china-mobile,1969-12-31T23:59:59Z\n",
                "portability file, line 2, from: \"1969-12-31T23:59:59Z\" is no RFC 3339 time after 1970, \
                 such as 2026-01-31T16:00:00Z",
            ),
            (
                "13300001234,china-mobile,2026-01-01T00:00:00Z\n13300001234,china-unicom,2026-01-02T00:00:00Z\n",
                "portability file, line 3, msisdn: 13300001234 was named before, in line 2",
            ),
        ] {
            let text = format!("{PORTABILITY_HEADER}\n{body}");
            assert_eq!(parse_portability(&text, &plan).expect_err(body).to_string(), expected);
        }
        assert_eq!(parse_portability("msisdn,operator,from\n", &plan), Ok(BTreeMap::new()), "no ported numbers");
        assert_eq!(
            parse_portability_bytes(b"msisdn,operator,from\n\xff", &plan).expect_err("no text").to_string(),
            "portability file, line 2: the line is not UTF-8"
        );
    }
}
