//! Fuzz targets for the files of counterparties, merchants and replicas.

use std::collections::BTreeMap;
use std::io::Cursor;
use std::path::Path;
use std::sync::LazyLock;

use mpss_formats::receipt::Receipt;
use mpss_formats::voucher::{Voucher, VoucherLayout, VoucherWriter};
use mpss_formats::{FileExpectations, FileLimits, Layout};
use mpss_http::validation::csv_file::{self, CsvFile};

use super::{Seed, files_in};

/// The built-in layouts of delimited, fixed-width and zipped files.
pub(super) const TABLES: [&str; 5] =
    ["unionpay_com", "unionpay_merchant", "unionpay_merchant_disputes", "wechat_trade", "alipay_trade"];

/// Low enough for an input to exceed them.
const LIMITS: FileLimits = FileLimits { file_bytes_max: 1 << 18, line_bytes_max: 1 << 13 };

/// Size of the length and checksum in front of a replica's file, a snapshot chunk or a short journal frame.
const HEADER_BYTES: usize = 8;

const CLUSTER_GOLDEN: &str = include_str!("../../../cluster/src/golden.txt");
const SNAPSHOT_GOLDEN: &str = include_str!("../../../cluster/src/snapshot/golden.txt");

/// Reads a file of an SP or of the custody bank. Panics if a dry run predicts another outcome.
fn read(layout: &Layout, bytes: &[u8]) -> bool {
    let senders = [("custody", Some("4400000001")), ("sp:S20261120020000000-44-00000", None)];
    senders.into_iter().any(|(counterparty, account)| {
        let day = "2026-11-23".parse().expect("a date");
        let expected = FileExpectations { account, ..FileExpectations::new(counterparty, day) };
        let is_read = mpss_formats::read(layout, Cursor::new(bytes), &expected, LIMITS, |_| {}).is_ok();
        let report = mpss_formats::check(layout, Cursor::new(bytes), &expected, LIMITS).expect("memory does not fail");
        assert_eq!(report.refusal.is_none(), is_read, "a dry run predicts the outcome");
        is_read
    })
}

fn read_built_in(name: &str, bytes: &[u8]) -> bool {
    static LAYOUTS: LazyLock<BTreeMap<&str, Layout>> = LazyLock::new(|| {
        Layout::BUILT_IN.iter().map(|(name, text)| (*name, Layout::parse(text).expect("a valid layout"))).collect()
    });
    read(&LAYOUTS[name], bytes)
}

pub(super) fn canonical(bytes: &[u8]) -> bool {
    read_built_in("canonical", bytes)
}

pub(super) fn table(bytes: &[u8]) -> bool {
    TABLES.iter().any(|name| read_built_in(name, bytes))
}

pub(super) fn camt053(bytes: &[u8]) -> bool {
    read_built_in("camt053", bytes)
}

pub(super) fn mt940(bytes: &[u8]) -> bool {
    read_built_in("mt940", bytes)
}

/// Returns the golden files of `mpss-formats` whose names contain one of `parts`.
pub(super) fn golden(parts: &[&str]) -> Vec<Seed> {
    let mut files = files_in(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../node/libs/formats/golden"));
    files.retain(|(name, _)| parts.iter().any(|part| name.contains(*part)));
    // The output of the writers may be for another day.
    files.into_iter().map(|(name, bytes)| (name.replace("written", "any"), bytes)).collect()
}

/// Parses a layout, and reads files with it.
pub(super) fn layout(bytes: &[u8]) -> bool {
    static FILES: LazyLock<Vec<Seed>> = LazyLock::new(|| golden(&TABLES));
    let Ok(layout) = Layout::parse(&String::from_utf8_lossy(bytes)) else { return false };
    for (_, file) in &*FILES {
        read(&layout, file);
    }
    true
}

pub(super) fn layout_seeds() -> Vec<Seed> {
    Layout::BUILT_IN.iter().map(|(name, text)| ((*name).to_owned(), text.as_bytes().to_vec())).collect()
}

/// Parses a voucher layout, and writes a voucher with it.
pub(super) fn voucher_layout(bytes: &[u8]) -> bool {
    let Ok(layout) = VoucherLayout::parse(&String::from_utf8_lossy(bytes)) else { return false };
    let account = mpss_domain::State::new(mpss_domain::ProvinceId::NATIONAL).chart_account("due_to:51");
    let mut writer = VoucherWriter::new(layout);
    writer.write(Voucher { lines: vec![(account.clone(), 1), (account, -1)], ..Voucher::default() });
    !writer.take().is_empty()
}

pub(super) fn voucher_layout_seeds() -> Vec<Seed> {
    VoucherLayout::BUILT_IN.iter().map(|(name, text)| ((*name).to_owned(), text.as_bytes().to_vec())).collect()
}

pub(super) fn cdr_receipt(bytes: &[u8]) -> bool {
    let Ok(receipt) = Receipt::parse(bytes) else { return false };
    assert!(Receipt::parse(&receipt.to_bytes()).is_ok(), "the receipt survives a round trip");
    true
}

/// Reads a payout file as the simulated bank does.
pub(super) fn payout_file(bytes: &[u8]) -> bool {
    mpss_partners::bank::Instruction::read(&String::from_utf8_lossy(bytes)).is_ok()
}

/// Reads a hand-edited CSV file with both readers.
pub(super) fn spreadsheet(bytes: &[u8]) -> bool {
    drop(mpss_formats::csv::read(bytes, &[], LIMITS, |_| {}));
    let text = csv_file::decode("text/csv", bytes).or_else(|_| csv_file::decode("text/csv; charset=gbk", bytes));
    let Some(file) = text.ok().and_then(|text| CsvFile::read(&text, 100)) else { return false };
    for fields in file.rows.iter().filter_map(|(_, row)| row.as_ref().ok()) {
        assert_eq!(fields.len(), file.header.len(), "a row has one field per column");
    }
    file.rows.iter().all(|(_, row)| row.is_ok())
}

/// Returns the bytes of the line `name` of a golden file.
fn golden_bytes(file: &str, name: &str) -> Vec<u8> {
    let digits = file.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
    hex::decode(digits.unwrap_or_else(|| panic!("there is no golden value {name:?}"))).expect("hexadecimal digits")
}

pub(super) fn state_seeds() -> Vec<Seed> {
    vec![("state".to_owned(), golden_bytes(SNAPSHOT_GOLDEN, "content").split_off(HEADER_BYTES))]
}

pub(super) fn metadata_seeds() -> Vec<Seed> {
    let seed = |name: &str, skipped| (name.to_owned(), golden_bytes(CLUSTER_GOLDEN, name).split_off(skipped));
    let whole = ["file vote", "log membership", "log segment start"].map(|name| seed(name, 0));
    let bodies = ["file identity", "file incarnations", "snapshot head"].map(|name| seed(name, HEADER_BYTES));
    [whole, bodies].concat()
}

pub(super) fn journal(bytes: &[u8]) -> bool {
    mpss_cluster::fuzz::journal(mpss_test_province::guangdong(), bytes)
}

pub(super) fn journal_seeds() -> Vec<Seed> {
    let frames = golden_bytes(CLUSTER_GOLDEN, "journal frames");
    let length = usize::from(u16::from_le_bytes([frames[HEADER_BYTES - 2], frames[HEADER_BYTES - 1]]));
    vec![("record".to_owned(), frames[HEADER_BYTES..][..length].to_vec()), ("any-frames".to_owned(), frames)]
}
