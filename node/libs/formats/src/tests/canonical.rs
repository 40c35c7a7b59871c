//! Tests for the canonical format (accounting 3.2) and for invalid files (3.4.2, 9.8).

use super::{Reader, SP, at, day, edited, golden, outcomes};
use crate::{CanonicalWriter, Line, Status, Summary};

fn file(counterparty: &str, lines: &[Line<'_>]) -> Vec<u8> {
    let mut file = CanonicalWriter::default();
    lines.iter().for_each(|line| file.line(&Line { day: day(), ..*line }));
    file.finish(counterparty, day(), at(25))
}

fn sample() -> &'static str {
    std::str::from_utf8(golden("canonical")).expect("UTF-8")
}

#[test]
fn sample_round_trips_byte_for_byte() {
    let reader = Reader::of("canonical");
    assert_eq!(
        reader.lines(golden("canonical")),
        [
            "sale|O20261123074210120-44-00000|000417|23T15:42:10|400|2|done|",
            "refund|R20261123080000000-44-00000||23T16:00:00|100|0|done|"
        ]
    );
    let mut again = CanonicalWriter::default();
    let each = |line: &Line<'_>| again.line(line);
    let summary = crate::read(&reader.layout, std::io::Cursor::new(sample()), &reader.expected, reader.limits, each);
    assert_eq!(summary.expect("valid"), Summary { lines: 2, sum_fen: 500, fee_fen: 2, ..Summary::default() });
    assert_eq!(again.finish(SP, day(), at(25)), golden("canonical"));
}

#[test]
fn allowed_syntax_variants_yield_same_lines() {
    let reader = Reader::of("canonical");
    let quoted = sample().lines().map(|line| format!("\"{}\"\n", line.replace(',', "\",\""))).collect();
    for file in [
        format!("\u{feff}{}", sample()),
        sample().replace('\n', "\r\n"),
        sample().replace('\'', ""),
        sample().replace("15:42:10+08:00", "07:42:10.120Z"),
        sample().replace("23T15:42:10+08:00", "22T23:12:10-08:30"),
        sample().replace('\n', ",,\n") + ",,,,\n",
        quoted,
    ] {
        assert_eq!(reader.lines(file.as_bytes()), reader.lines(golden("canonical")), "{file}");
    }
}

#[test]
fn error_names_first_invalid_position() {
    outcomes(
        "canonical",
        &[
            ("their_id", "Their_id", "incomplete 1 their_id"),
            ("status,day", "status,day,note", "incomplete 1"),
            ("2,refund", "3,refund", "incomplete 3 line"),
            ("3,total", "4,total", "incomplete 4 line"),
            ("\n2,", "\n\n2,", "incomplete 3"),
            ("\n2,", "\r\n2,", "incomplete 2"),
            ("sale", "", "incomplete 2 kind"),
            ("'000417", "\"00\n04\"", "incomplete 2 their_id"),
            ("'000417", "00\r04", "incomplete 2 their_id"),
            ("'000417", "00\"04", "incomplete 2 their_id"),
            ("'000417", "\"00\"04", "incomplete 2 their_id"),
            ("'000417", "\"a,\"\"b\"\"\"", "accepted"),
            ("10+08:00", "10", "incomplete 2 time"),
            ("23T15", "31T15", "incomplete 2 time"),
            (",400,", ",4.00,", "incomplete 2 amount_fen"),
            (",400,", ",+400,", "incomplete 2 amount_fen"),
            (",400,", ",-400,", "incomplete 2 amount_fen"),
            (",400,", ", 400,", "incomplete 2 amount_fen"),
            (",400,", ",18446744073709552016,", "incomplete 2 amount_fen"),
            (",100,0,", ",100,,", "incomplete 3 fee_fen"),
            ("done,2026-11-23", "done,20261123", "incomplete 2 day"),
            ("done,2026-11-23", "done", "incomplete 2 day"),
            ("done,2026-11-23", "done,2026-11-22", "accepted"),
            (",400,", ",401,", "incomplete 4 amount_fen"),
            (",400,2", ",400,3", "incomplete 4 fee_fen"),
            ("0,done", "0,failed", "incomplete 4 amount_fen"),
            ("500,2,done,2026-11-23\n", "500,2,done,2026-11-23\n\n0\n", "incomplete 6"),
            ("500,2,done,2026-11-23", "500,2,done,2026-11-22", "mismatch 4 day"),
            ("500,2,done,2026-11-23", "501,2,done,2026-11-22", "incomplete 4 amount_fen"),
            (SP, "bank", "mismatch 4 our_id"),
        ],
    );
    assert_eq!(Reader::of("canonical").outcome(&edited("canonical", "0417", b"\xd6\xd0")), "incomplete 2 their_id");
}

#[test]
fn truncated_file_is_incomplete_unless_only_final_newline_is_missing() {
    let (reader, file) = (Reader::of("canonical"), golden("canonical"));
    for length in 0..file.len() - 1 {
        assert!(reader.outcome(&file[..length]).starts_with("incomplete"), "cut to {length} bytes");
    }
    assert_eq!(reader.outcome(&file[..file.len() - 1]), "accepted");
}

#[test]
fn file_with_only_zero_total_is_valid() {
    assert_eq!(Reader::of("canonical").read(&file(SP, &[])).expect("valid").1, Summary::default());
}

#[test]
fn unknown_values_do_not_reject_file_and_only_done_lines_count() {
    let line = Line { kind: "sale", our_id: "O1", amount_fen: 7, ..Line::default() };
    let lines = [
        Line { kind: "bonus", ..line },
        Line { status: Status::Unknown, ..line },
        Line { our_id: "", ..line },
        Line { status: Status::Open, ..line },
    ];
    let (lines, summary) = Reader::of("canonical").read(&file(SP, &lines)).expect("valid");
    let marks: Vec<_> = lines.iter().map(|line| line.rsplit('|').next().expect("a field")).collect();
    assert_eq!(marks, ["?kind", "?status", "?our_id", ""]);
    assert_eq!(summary, Summary { lines: 4, unreadable: 3, sum_fen: 14, ..Summary::default() });
}

#[test]
fn check_continues_after_faults_and_lists_first_hundred() {
    let line = |amount_fen| Line { kind: "sale", our_id: "O1", amount_fen, ..Line::default() };
    let lines: Vec<_> = (0..300).map(|number| line(7 + number % 2)).collect();
    let text = String::from_utf8(file(SP, &lines)).expect("UTF-8").replace(",8,0,", ",0.08,0,");
    let checked = Reader::of("canonical").check(text.as_bytes());
    assert_eq!((checked.summary.lines, checked.summary.sum_fen, checked.faults), (150, 1_050, 150));
    assert!(checked.unreadable.iter().map(|fault| fault.line).eq((3..=201).step_by(2)));
}

#[test]
fn custody_file_balances_must_be_continuous() {
    let mut reader = Reader::of("canonical");
    reader.expected.counterparty = "custody";
    let line = |kind, amount_fen| Line { kind, amount_fen, ..Line::default() };
    let closing_at = |fen| file("custody", &[line("opening", 100), line("expected_in", 5), line("closing", fen)]);
    let (lines, summary) = reader.read(&closing_at(105)).expect("valid");
    assert_eq!(lines, ["expected_in||2026-11-23#1|23T00:00:00|5|0|done|"]);
    assert_eq!((summary.opening_fen, summary.closing_fen), (Some(100), Some(105)));
    assert_eq!(reader.outcome(&closing_at(106)), "incomplete 4 amount_fen");
    reader.expected.last_closing_fen = Some(99);
    assert_eq!(reader.outcome(&closing_at(105)), "incomplete 0 opening");
}
