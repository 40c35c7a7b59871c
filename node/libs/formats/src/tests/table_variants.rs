//! Tables as counterparties send them: other columns, signs, printed values and archives.

use std::io::Cursor;

use super::{GOLDEN, Reader, edited, golden, gzip, outcomes, zip};
use crate::archive::{self, Members};
use crate::text_lines::Encoding;
use crate::{FileLimits, Layout};

fn custom() -> Reader {
    let layout = r#"
        format = "table"
        [table]
        delimiter = ","
        unit = "yuan"
        time_format = "YYYY-MM-DD hh:mm:ss"
        fields = { our_id = ["id"], time = "time", amount = "amount" }
        kinds = [{ kind = "refund", when = { id = "R*" }, fields = { amount_sign = "minus" } }, { kind = "debit" }]"#;
    Reader { layout: Layout::parse(layout).expect("a layout"), ..Reader::of("canonical") }
}

fn row(id: &str, time: &str, amount: &str) -> Vec<u8> {
    format!("\"ID\",Time,Amount\n{id},{time},\"{amount}\"\n").into_bytes()
}

const TIME: &str = "2026-11-23 09:42:10";

#[test]
fn unexpected_sign_makes_the_row_unreadable() {
    let is_readable = |id, amount| !custom().lines(&row(id, TIME, amount))[0].ends_with("?3");
    for negative in ["-10.00", "10.00-", "(10.00)", "-¥10", "¥-10", "D10", "−10"] {
        assert!(!is_readable("C1", negative) && is_readable("R1", negative), "{negative}");
    }
    assert!(is_readable("C1", "+10.00") && !is_readable("R1", "10.00"));
    let fee_given_back = edited("unionpay_merchant", "D000000000006", "C000000000006");
    assert!(Reader::of("unionpay_merchant").lines(&fee_given_back)[0].ends_with("?16"));
}

#[test]
fn printed_amounts_and_times_are_read_unless_ambiguous() {
    for (time, amount, read) in [
        ("2026-11-23 9:42:10", "1,234.50", "09:42:10|123450"),
        ("2026/11/23 9:42", "¥348.00", "09:42:00|34800"),
        ("2026-11-23T09:42:10.123", "CNY 1,000,000", "09:42:10|100000000"),
        ("2026-11-23T01:42:10Z", ".5元\t", "09:42:10|50"),
    ] {
        assert_eq!(custom().lines(&row("C1", time, amount)), [format!("debit|C1||23T{read}|0|done|")]);
    }
    for amount in ["1,23", "0,123", "1.234,50", "$1", "¥", "-", "--1", "1E+3", "1.001"] {
        assert_eq!(custom().outcome(&row("C1", TIME, amount)), "incomplete 2 3", "{amount}");
    }
    for time in ["23/11/2026 9:42", "2026-11-23 9:42 PM", "2026-11-23 9:42:10-05:00"] {
        assert_eq!(custom().outcome(&row("C1", time, "1")), "incomplete 2 2", "{time}");
    }
}

/// Returns the lines of the golden WeChat Pay bill with the given zero-based columns and the first `totals` totals.
fn wechat(columns: impl Iterator<Item = usize> + Clone, totals: usize) -> Vec<String> {
    let cut = |(at, line): (usize, &str)| {
        let fields: Vec<_> = line.trim_start_matches('\u{feff}').split(',').collect();
        let kept = if at < 3 { columns.clone().map(|at| fields[at]).collect() } else { fields[..totals].to_vec() };
        kept.join(",") + "\n"
    };
    String::from_utf8_lossy(golden("wechat_trade")).lines().enumerate().map(cut).collect()
}

#[test]
fn wechat_columns_are_read_by_their_header() {
    let reader = Reader::of("wechat_trade");
    let lines = reader.lines(golden("wechat_trade"));
    let short = wechat(0..24, 5).concat();
    let old = short.replace("应结订单金额", "总金额").replace("应结订单总金额,退款总金额", "总交易额,总退款金额");
    for file in [short.replace("双色球", "双色球,两注"), short, old, wechat((0..27).rev(), 7).concat()] {
        assert_eq!(reader.lines(file.as_bytes()), lines, "{file}");
    }
    let success = wechat((0..14).chain(20..25).chain([26]), 0)[..2].concat()
        + "总交易单数,应结订单总金额,手续费总金额,订单总金额\n`1,`80.00,`0.48,`80.00";
    assert_eq!(reader.lines(success.as_bytes()), lines[..1]);
    outcomes(
        "wechat_trade",
        &[
            ("商户订单号", "单号", "incomplete 1 商户订单号"),
            ("设备号", "手续费", "incomplete 1 手续费"),
            ("商户退款单号", "单号", "incomplete 1 商户退款单号"),
            ("手续费总金额", "其他", "incomplete 4 手续费总金额"),
        ],
    );
}

#[test]
fn table_of_another_merchant_or_currency_is_a_mismatch() {
    for (layout, ours, outcome) in [
        ("wechat_trade", "1900000044", "mismatch 2 3"),
        ("alipay_trade", "2088000000000044", "mismatch 2 account"),
        ("unionpay_com", "898440148140001", "mismatch 1 13"),
        ("unionpay_merchant", "898440148140001", "mismatch 1 28"),
    ] {
        let mut reader = Reader::of(layout);
        reader.expected.account = Some(ours);
        assert_eq!(reader.outcome(golden(layout)), "accepted", "{layout}");
        reader.expected.account = Some("1900000045");
        assert_eq!(reader.outcome(golden(layout)), outcome);
    }
    outcomes("wechat_trade", &[("CNY", "HKD", "mismatch 2 12")]);
}

#[test]
fn unionpay_rows_may_have_further_fields() {
    let (reader, file) = (Reader::of("unionpay_com"), golden("unionpay_com"));
    let rows: Vec<_> = file.split(|byte| b"\r\n".contains(byte)).filter(|row| !row.is_empty()).collect();
    assert_eq!(reader.lines(&rows.join(&b" 48020000    01020000    1123 156\n"[..])), reader.lines(file));
    assert_eq!(reader.outcome(&rows.join(&b'\r')), "incomplete 1 34");
}

#[test]
fn packed_file_is_read_unless_truncated() {
    for (layout, file) in GOLDEN.iter().filter(|(layout, _)| *layout != "alipay_trade") {
        let reader = Reader::of(layout);
        for packed in [gzip(file), zip(&[("day/ZM_ZME_1", file), ("day/.DS_Store", b"x"), ("ZM_ZME_1.MD5", b"x")])] {
            assert_eq!(reader.lines(&packed), reader.lines(file), "{layout}");
            assert_eq!(reader.outcome(&packed[..packed.len() - 3]), "incomplete 0", "{layout}");
        }
    }
    let bomb = Reader::of("mt940").read(&gzip(&[b'\n'; 100_000]));
    assert!(bomb.expect_err("refused").to_string().contains("unpacks to more than"));
}

#[test]
fn alipay_archive_packed_again_on_macos_is_read() {
    let (reader, file) = (Reader::of("alipay_trade"), golden("alipay_trade"));
    let [details, summary] = [Members::Named("业务明细", Some("汇总")), Members::Named("汇总", None)].map(|member| {
        let mut bytes = Vec::new();
        let mut keep = |content: &mut dyn std::io::Read| Ok(content.read_to_end(&mut bytes).map(drop)?);
        archive::unpack(&mut Cursor::new(file), member, FileLimits::default(), &mut keep).expect("a member");
        bytes
    });
    let packed = zip(&[
        ("汇总/1_业务明细.csv", &details),
        ("__MACOSX/汇总/._1_业务明细.csv", b"x"),
        ("汇总/1_业务明细(汇总).csv", &summary),
    ]);
    assert_eq!(reader.lines(&packed), reader.lines(file));

    // The same bill in UTF-8 and in two parts, with an unescaped quote.
    let text = encoding_rs::GBK.decode(&details).0.replace("\"电影票,两张\"", "\"电影票\"两张");
    let [sales, refunds] = [",退款\t", ",交易\t"]
        .map(|other| text.split_inclusive('\n').filter(|line| !line.contains(other)).collect::<String>());
    let with = |second: &str| {
        zip(&[("业务明细_1", sales.as_bytes()), ("业务明细_2", second.as_bytes()), ("汇总", summary.as_slice())])
    };
    assert_eq!(reader.lines(&with(&refunds)), reader.lines(file));
    assert_eq!(reader.outcome(&with(&sales)), "incomplete 6 3");
}

#[test]
fn wechat_bill_saved_for_a_spreadsheet_yields_the_same_lines() {
    let reader = Reader::of("wechat_trade");
    let text = wechat(0..27, 7).concat().replace("`C1", "=\"C1\"");
    assert_eq!(reader.lines(&encoding_rs::GBK.encode(&text).0), reader.lines(golden("wechat_trade")));
}

#[test]
fn unionpay_row_may_lack_only_unused_fields() {
    let (reader, file) = (Reader::of("unionpay_com"), golden("unionpay_com"));
    let first_row = |bytes: usize| [&file[..bytes], &b"\n"[..]].concat();
    assert_eq!(reader.lines(&first_row(251)), reader.lines(file)[..1]);
    assert_eq!(reader.outcome(&first_row(250)), "incomplete 1 28");
    assert_eq!(reader.outcome(&file[..251]), "incomplete 1 29");
}

#[test]
fn utf16_file_with_a_byte_order_mark_yields_the_same_lines() {
    for name in ["wechat_trade", "unionpay_com", "unionpay_merchant", "mt940"] {
        let (reader, text) = (Reader::of(name), Encoding::Utf8.decode_free_text(golden(name)));
        let marked = format!("\u{feff}{}", text.trim_start_matches('\u{feff}'));
        for order in [u16::to_le_bytes, u16::to_be_bytes] {
            let file: Vec<u8> = marked.encode_utf16().flat_map(order).collect();
            assert_eq!(reader.lines(&file), reader.lines(golden(name)), "{name}");
        }
    }
}
