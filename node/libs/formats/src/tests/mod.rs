//! File format tests. The files in `golden/` are handwritten from the format specifications; those named `written_…`
//! pin the output of the writers.

mod canonical;
mod hostile;
mod statement_variants;
mod statements;
mod table_variants;
mod tables;
mod writers;

use std::io::{Cursor, Write};

use mpss_domain::{BusinessDay, LogTime};

use crate::{CheckReport, FileExpectations, FileLimits, Layout, ReadError, Summary, china_time};

const SP: &str = "sp:S20261120020000000-44-00000";

/// Each built-in layout with its file.
const GOLDEN: &[(&str, &[u8])] = &[
    ("canonical", include_bytes!("../../golden/canonical.csv")),
    ("unionpay_com", include_bytes!("../../golden/unionpay_com.txt")),
    ("unionpay_merchant", include_bytes!("../../golden/unionpay_merchant.txt")),
    ("unionpay_merchant_disputes", include_bytes!("../../golden/unionpay_merchant_disputes.txt")),
    ("wechat_trade", include_bytes!("../../golden/wechat_trade.csv")),
    ("alipay_trade", include_bytes!("../../golden/alipay_trade.zip")),
    ("camt053", include_bytes!("../../golden/camt053.xml")),
    ("mt940", include_bytes!("../../golden/mt940.txt")),
];

fn golden(layout: &str) -> &'static [u8] {
    GOLDEN.iter().find(|(name, _)| *name == layout).expect("a golden file").1
}

/// Returns a golden file with the first occurrence of `from` replaced.
fn edited(layout: &str, from: &str, to: impl AsRef<[u8]>) -> Vec<u8> {
    let file = golden(layout);
    let at = file.windows(from.len()).position(|bytes| bytes == from.as_bytes()).expect("the file contains it");
    [&file[..at], to.as_ref(), &file[at + from.len()..]].concat()
}

fn gzip(content: &[u8]) -> Vec<u8> {
    let mut file = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    file.write_all(content).expect("memory");
    file.finish().expect("memory")
}

fn zip(members: &[(&str, &[u8])]) -> Vec<u8> {
    let mut file = Vec::new();
    let mut archive = rawzip::ZipArchiveWriter::new(&mut file);
    for (name, content) in members {
        let (mut entry, checksum) = archive.new_file(name).start().expect("memory");
        let mut member = checksum.wrap(&mut entry);
        member.write_all(content).expect("memory");
        let (_, descriptor) = member.finish().expect("memory");
        entry.finish(descriptor).expect("memory");
    }
    archive.finish().expect("memory");
    file
}

fn day() -> BusinessDay {
    "2026-11-23".parse().expect("a date")
}

fn at(hour: u64) -> LogTime {
    day().start().plus_ms(hour * 3_600_000)
}

/// A layout with the expectations for the files that it reads.
struct Reader {
    layout: Layout,
    expected: FileExpectations<'static>,
    limits: FileLimits,
}

impl Reader {
    fn of(layout: &str) -> Self {
        let expected = FileExpectations::new(SP, day());
        Self { layout: Layout::built_in(layout).expect("built in"), expected, limits: FileLimits::default() }
    }

    fn read(&self, file: &[u8]) -> Result<(Vec<String>, Summary), ReadError> {
        let mut lines = Vec::new();
        let summary = crate::read(&self.layout, Cursor::new(file), &self.expected, self.limits, |line| {
            let crate::Line { kind, our_id, their_id, amount_fen, fee_fen, party, .. } = line;
            let time = line.time.map_or_else(String::new, |time| china_time(time).to_string()[8..19].to_owned());
            let unreadable = line.unreadable.map_or_else(String::new, |fault| format!("?{}", fault.column));
            let status = line.status.name();
            lines
                .push(format!("{kind}|{our_id}|{their_id}|{time}|{amount_fen}|{fee_fen}|{status}|{party}{unreadable}"));
        })?;
        Ok((lines, summary))
    }

    fn lines(&self, file: &[u8]) -> Vec<String> {
        self.read(file).expect("a valid file").0
    }

    fn check(&self, file: &[u8]) -> CheckReport {
        crate::check(&self.layout, Cursor::new(file), &self.expected, self.limits).expect("memory does not fail")
    }

    /// Returns `accepted`, or the error with its line and column. Asserts that a check predicts the same.
    fn outcome(&self, file: &[u8]) -> String {
        let describe = |refusal| match refusal {
            None => "accepted".to_owned(),
            Some(ReadError::Incomplete(fault)) => format!("incomplete {} {}", fault.line, fault.column),
            Some(ReadError::Mismatch(fault)) => format!("mismatch {} {}", fault.line, fault.column),
            Some(ReadError::Io(error)) => panic!("the file is blamed on the disk: {error}"),
        };
        let outcome = describe(self.read(file).err());
        assert_eq!(describe(self.check(file).refusal), outcome);
        outcome.trim_end().to_owned()
    }
}

/// Asserts each case: the text to replace in the golden file, its replacement, and the outcome.
fn outcomes(layout: &str, cases: &[(&str, &str, &str)]) {
    let reader = Reader::of(layout);
    for (from, to, outcome) in cases {
        assert_eq!(reader.outcome(&edited(layout, from, to)), *outcome, "{from:?} replaced by {to:?}");
    }
}
