//! Tests for reading custody account statements (accounting 5.7).

use super::{Reader, golden, outcomes};

#[test]
fn camt_entries_become_lines_and_add_up() {
    let (lines, summary) = Reader::of("camt053").read(golden("camt053")).expect("valid");
    assert_eq!(
        lines,
        [
            "payout|4426112300000001|B1/1|23T10:00:00|13243|0|done|",
            "payout||B1/2|23T10:00:00|1000|0|done|结算 4426112300000002",
            "payout|4426112300000001|B3||13243|0|failed|",
            "expected_in||2026-11-23#4||5050|0|done|A & B 清算款",
            "expected_in||B5||700|0|open|",
        ]
    );
    assert_eq!((summary.opening_fen, summary.closing_fen), (Some(100_000), Some(104_050)));
    outcomes(
        "camt053",
        &[
            ("1040.50", "1040.51", "incomplete 6 Bal"),
            ("PDNG", "BOOK", "incomplete 6 Bal"),
            ("CLBD", "ITBD", "incomplete 6 Bal"),
            ("CLBD", "CLAV", "incomplete 4 Bal"),
            ("PRCD", "ITBD", "incomplete 5 Bal"),
            (">10.00<", ">10.01<", "incomplete 7 TxDtls"),
            ("CNY\">50.5", "EUR\">50.5", "incomplete 15 Amt"),
            ("053.001.08", "052.001.08", "incomplete 2"),
            ("</Document>", "", "incomplete 20 Document"),
            ("&amp;", "&secret;", "incomplete 16 Nm"),
            ("<Document", "<!DOCTYPE d [<!ENTITY a \"b\">]><Document", "incomplete 2"),
        ],
    );
}

#[test]
fn mt940_pages_become_lines_and_add_up() {
    let (lines, summary) = Reader::of("mt940").read(golden("mt940")).expect("valid");
    assert_eq!(
        lines,
        [
            "payout|4426112300000001|B1||13243|0|done|广州彩票中心",
            "payout||2026-11-23#2||1000|0|done|卡 6222884400112233 结算 4426112300000002",
            "payout|4426112300000001|B3||13243|0|failed|",
            "expected_in||B4||5050|0|done|中国银联 清算款",
        ]
    );
    assert_eq!((summary.opening_fen, summary.closing_fen), (Some(100_000), Some(104_050)));
    outcomes(
        "mt940",
        &[
            ("RD132", "RC132", "incomplete 20 6"),
            ("D10,N", "D10.0N", "incomplete 8 5"),
            (":60M:C261123CNY857,57", ":60M:C261123CNY857,58", "incomplete 20 6"),
            (":60F:", ":60M:", "incomplete 5 6"),
            (":62F:", ":62M:", "incomplete 20 6"),
            ("CNY1000", "USD1000", "incomplete 5 6"),
            ("4400000001", "4400000002", "mismatch 14 5"),
        ],
    );
}
