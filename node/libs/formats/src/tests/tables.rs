//! Tests for table layouts (accounting 3.3).

use super::{GOLDEN, Reader, edited, golden, outcomes};
use crate::Layout;

fn lines(layout: &str) -> Vec<String> {
    Reader::of(layout).lines(golden(layout))
}

#[test]
fn built_in_layouts_accept_only_own_golden_file_and_day() {
    assert!(Layout::BUILT_IN.iter().map(|(name, _)| name).eq(GOLDEN.iter().map(|(name, _)| name)));
    for (layout, file) in GOLDEN {
        let mut reader = Reader::of(layout);
        assert_eq!(reader.outcome(file), "accepted", "{layout}");
        assert_eq!(reader.outcome(b""), "incomplete 1", "{layout}");
        for (other, file) in GOLDEN.iter().filter(|(other, _)| other != layout) {
            assert!(reader.outcome(file).starts_with("incomplete"), "{other} read as {layout}");
        }
        reader.expected.day = reader.expected.day.next();
        assert!(reader.outcome(file).starts_with("mismatch"), "{layout}");
    }
}

/// Row 2 is reversed by 3, which precedes it. 4 is voided by 5, which 6 reverses. 10 reverses a transaction of the
/// previous day.
#[test]
fn unionpay_cancelled_pairs_are_dropped() {
    assert_eq!(
        lines("unionpay_com"),
        [
            "debit|000000000001|48020000-48020001-000001-1122233000|22T23:30:00|1000|6|done|",
            "debit|000000000004|48020000-48020001-000004-1123100000|23T10:00:00|3000|0|done|",
            "capture|000000000008|48020000-48020001-000008-1123110100|23T11:01:00|4000|0|done|",
            "refund|000000000009|48020000-48020001-000009-1123120000|23T12:00:00|500|3|done|",
            "void|000000000010|48020000-48020001-000010-1123130000|23T13:00:00|600|0|done|",
            "credit|000000000011|48020000-48020001-000011-1123140000|23T14:00:00|700|0|failed|",
            "unknown|000000000012|48020000-48020001-000012-1123150000|23T15:00:00|800|0|done|?9",
        ]
    );
    outcomes(
        "unionpay_com",
        &[("000000001000", "0000000010000", "incomplete 1 6"), ("000000001000", "0000000010.0", "incomplete 1 6")],
    );
    assert_eq!(Reader::of("unionpay_com").outcome(&golden("unionpay_com")[..400]), "incomplete 2 8");
}

#[test]
fn fixed_widths_count_bytes() {
    assert_eq!(
        lines("unionpay_merchant"),
        [
            "debit|000000000417|202611231542100004178|23T15:42:10|1000|6|done|",
            "refund|000000000418|202611231600000004188|23T16:00:00|500|3|done|"
        ]
    );
    assert_eq!(
        lines("unionpay_merchant_disputes"),
        ["chargeback||00049992-00049993-000500-1123170000|23T17:00:00|1000|0|done|"]
    );
}

#[test]
fn unionpay_dispute_code_decides_the_direction() {
    let layout = "unionpay_merchant_disputes";
    for (codes, kind) in [("E23 E25 E32 E74", "chargeback|"), ("E22 E24", "chargeback_reversal|")] {
        for code in codes.split(' ') {
            let line = Reader::of(layout).lines(&edited(layout, "E23", code)).remove(0);
            assert!(line.starts_with(kind) && line.ends_with("|1000|0|done|"), "{code}: {line}");
        }
    }
}

#[test]
fn unionpay_dispute_names_its_debit_by_trace_number_and_time() {
    let mut file = golden("unionpay_merchant_disputes").to_vec();
    file[90..107].copy_from_slice(b"000001 1123100000");
    assert!(Reader::of("unionpay_merchant_disputes").lines(&file)[0].starts_with("chargeback|000001-1123100000|"));
}

#[test]
fn wechat_bill_must_match_its_totals() {
    assert_eq!(
        lines("wechat_trade"),
        ["debit|C1|4200000417|23T15:42:10|8000|48|done|", "refund|C2|5030000418|23T16:00:00|3000|18|done|"]
    );
    outcomes(
        "wechat_trade",
        &[
            ("`2,`80.00", "`3,`80.00", "incomplete 5 1"),
            ("-0.18000", "0.18000", "incomplete 5 5"),
            ("0.48000", "0.48100", "incomplete 2 23"),
            ("`2,`80.00,`30.00,`0.00,`0.30000,`80.00,`30.00\r\n", "", "incomplete 5"),
            ("`JSAPI,", "", "incomplete 2 27"),
        ],
    );
    let lines = Reader::of("wechat_trade").lines(&edited("wechat_trade", "PROCESSING", "LOST"));
    assert!(lines[1].ends_with("unknown|?20"), "{lines:?}");
}

#[test]
fn alipay_bill_is_read_from_zip_archive() {
    assert_eq!(
        lines("alipay_trade"),
        [
            "debit|C1|2026112322001400417|23T15:42:10|8000|48|done|",
            "refund|C2|2026112322001400417|23T16:00:00|3000|18|done|"
        ]
    );
    let mut reader = Reader::of("alipay_trade");
    assert_eq!(reader.outcome(br#"{"sub_code":"isp.bill_not_exist"}"#), "incomplete 0");
    let (_, text) = Layout::BUILT_IN.iter().find(|(name, _)| *name == "alipay_trade").expect("built in");
    reader.layout = Layout::parse(&text.replace("sum = \"服务费", "sum = \"分润")).expect("a layout");
    assert_eq!(reader.outcome(golden("alipay_trade")), "incomplete 6 10", "the summary is compared");
}

/// Returns the example layout from `docs/reference/layouts.md`.
fn example() -> &'static str {
    let document = include_str!("../../../../../docs/reference/layouts.md");
    document.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next()).expect("an example")
}

#[test]
fn documented_custom_layout_reads_its_file() {
    let reader = Reader { layout: Layout::parse(example()).expect("a layout"), ..Reader::of("canonical") };
    let file = b"Recharge platform\nC1|0417|20261123154210|PAY|50.00|0\nEND|1|50.00\n";
    assert_eq!(reader.lines(file), ["debit|C1|0417|23T15:42:10|5000|0|done|"]);
}

#[test]
fn invalid_layout_error_names_key() {
    for (from, to, key) in [
        ("\"table\"", "\"sheet\"", "format"),
        ("\"gbk\"", "\"latin1\"", "encoding"),
        ("encoding = \"gbk\"", "currency = \"CNY\"", "currency"),
        ("skip_lines", "skip", "table.skip"),
        ("columns = 6", "", "table.widths"),
        ("amount = 5", "amount = 7", "table.fields.amount"),
        ("amount = 5", "amount = 5.0", "table.fields.amount"),
        ("time = 3", "time = \"时间\"", "table.fields.time"),
        ("\"refund\"", "\"rebate\"", "table.kinds[1].kind"),
        ("4 = \"PAY\"", "0 = \"PAY\"", "table.kinds[0].when"),
        ("\"done\"", "\"ok\"", "table.statuses.0"),
        ("YYYYMMDD", "yyyymmdd", "table.time_format"),
        ("total = 2", "total = 0", "table.totals.checks[0].total"),
        ("[table]", "[table", "."),
    ] {
        assert_eq!(Layout::parse(&example().replace(from, to)).expect_err(to).key, key);
    }
}

#[test]
fn empty_cells_and_rows_of_a_spreadsheet_are_ignored() {
    let (reader, file) = (Reader::of("wechat_trade"), golden("wechat_trade"));
    let padded: String = String::from_utf8_lossy(file).lines().flat_map(|line| [line, ",,\n,,,\n"]).collect();
    assert_eq!(reader.lines(padded.as_bytes()), reader.lines(file));
}
