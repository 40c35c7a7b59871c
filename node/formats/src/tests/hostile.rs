//! A hostile file is refused within bounds, and nothing panics (accounting 8.2).

use std::io::{self, Cursor, Read, Seek, SeekFrom};

use proptest::prelude::*;
use proptest::sample::Index;

use super::{GOLDEN, Reader, edited, golden};
use crate::receipt::Receipt;
use crate::{Layout, ReadError};

/// Places, how many bytes go there, and what comes instead.
type Mutations = Vec<(Index, usize, Vec<u8>)>;

fn mutations() -> impl Strategy<Value = Mutations> {
    let telling = ["\"", ",", "\n", "\r", "中", "99999999999999999999", "-", "<", "&", "0", ":61:", "|", " "];
    let telling = prop::sample::select(telling.to_vec()).prop_map(|text| text.as_bytes().to_vec());
    let bytes = prop_oneof![telling, prop::collection::vec(any::<u8>(), 0..4)];
    prop::collection::vec((any::<Index>(), 0..4_usize, bytes), 1..4)
}

fn mutated(file: &[u8], mutations: &Mutations) -> Vec<u8> {
    let mut file = file.to_vec();
    for (place, gone, bytes) in mutations {
        let from = place.index(file.len());
        file.splice(from..file.len().min(from + gone), bytes.iter().copied());
    }
    file
}

#[test]
fn no_layout_panics_on_mutated_bytes_and_a_check_foresees_the_outcome() {
    for (layout, file) in GOLDEN {
        let reader = Reader::of(layout);
        proptest!(|(mutations in mutations())| {
            reader.outcome(&mutated(file, &mutations));
        });
    }
}

#[test]
fn a_mutated_layout_is_refused_or_reads_without_panic() {
    for (name, text) in Layout::BUILT_IN {
        let text: String = text.lines().filter(|line| !line.starts_with('#')).flat_map(|line| [line, "\n"]).collect();
        proptest!(|(mutations in mutations())| {
            if let Ok(layout) = Layout::parse(&String::from_utf8_lossy(&mutated(text.as_bytes(), &mutations))) {
                Reader { layout, ..Reader::of("canonical") }.outcome(golden(name));
            }
        });
    }
}

#[test]
fn a_mutated_receipt_is_refused_or_can_be_written_again() {
    proptest!(|(mutations in mutations())| {
        if let Ok(receipt) = Receipt::parse(&mutated(super::written::receipt().as_bytes(), &mutations)) {
            prop_assert!(Receipt::parse(&receipt.to_bytes()).is_ok());
        }
    });
}

/// A file whose disk fails after so many bytes were read.
struct Failing<'a> {
    file: Cursor<&'a [u8]>,
    bytes_left: usize,
}

impl Read for Failing<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read(buffer)?;
        self.bytes_left = self.bytes_left.checked_sub(read).ok_or(io::ErrorKind::InvalidData)?;
        Ok(read)
    }
}

impl Seek for Failing<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}

fn refusal(layout: &str, file: &[u8], bytes_left: usize) -> ReadError {
    let Reader { layout, expected, bounds } = Reader::of(layout);
    crate::read(&layout, Failing { file: Cursor::new(file), bytes_left }, &expected, bounds, |_| {})
        .expect_err("refused")
}

#[test]
fn a_failing_disk_is_not_the_fault_of_the_file() {
    for (layout, file) in GOLDEN {
        assert!(matches!(refusal(layout, file, 10), ReadError::Io(_)), "{layout}");
    }
}

#[test]
fn an_endless_line_is_refused_before_it_is_read() {
    let endless = vec![b'7'; 1 << 20];
    for (layout, from) in [("canonical", "sale"), ("unionpay_com", "0200"), ("camt053", "B1"), ("mt940", "B1")] {
        let refusal = refusal(layout, &edited(layout, from, &endless), 512 << 10);
        assert!(refusal.to_string().contains("longer than 65536 bytes"), "{layout}: {refusal}");
    }
    assert_eq!(Reader::of("camt053").outcome(&edited("camt053", "B1", "<a>".repeat(99))), "incomplete 8 a");
}

#[test]
fn an_archive_is_bounded_by_what_it_unpacks_to() {
    let mut bomb = Vec::new();
    let mut archive = rawzip::ZipArchiveWriter::new(&mut bomb);
    let file = archive.new_file("业务明细.csv").compression_method(rawzip::CompressionMethod::DEFLATE);
    let (mut entry, checksum) = file.start().expect("memory");
    let mut text = checksum.wrap(flate2::write::DeflateEncoder::new(&mut entry, flate2::Compression::fast()));
    io::copy(&mut io::repeat(b'\n').take(100_000), &mut text).expect("memory");
    let (packed, descriptor) = text.finish().expect("memory");
    packed.finish().expect("memory");
    entry.finish(descriptor).expect("memory");
    archive.finish().expect("memory");

    let mut reader = Reader::of("alipay_trade");
    reader.bounds.file_bytes_max = 10_000;
    assert!(reader.read(&bomb).expect_err("refused").to_string().contains("unpacks to more than 10000 bytes"));
    // The same with a directory that lies about the size.
    let size = bomb.windows(4).rposition(|bytes| bytes == 100_000_u32.to_le_bytes()).expect("the size");
    bomb[size..size + 4].copy_from_slice(&9_999_u32.to_le_bytes());
    let outcome = reader.outcome(&bomb);
    assert!(outcome == "incomplete 0" || outcome == "incomplete 10001", "{outcome}");
}
