//! The comparison of rows of different pages: repeated numbers and legacy ids, and the rows of one person.
//!
//! Keys are spread over unnamed temporary files, which are sorted one at a time. A key takes 16 bytes there.

use std::fs::File;
use std::io::{self, BufWriter, Read, Seek, Write};

use mpss_domain::accounts::Tier;
use mpss_domain::migration::LegacyKey;
use mpss_domain::staff::Name;
use mpss_domain::{Msisdn, without_grouping};
use mpss_formats::migration::{FileError, FileKind, Row};

/// The number of temporary files. With 40 million subscribers, each has about 30 MB.
const BUCKETS: usize = 128;

/// The columns that are compared.
const COLUMNS: [(FileKind, &str); 5] = [
    (FileKind::Ported, "msisdn"),
    (FileKind::Subscribers, "msisdn"),
    (FileKind::Subscribers, "id_number"),
    (FileKind::Accounts, "legacy_id"),
    (FileKind::Sps, "legacy_id"),
];

/// An occurrence of a key. Its big-endian form sorts by column, key and line.
#[derive(Clone, Copy)]
struct Occurrence {
    /// The index in [`COLUMNS`].
    column: u8,
    key: u64,
    line: u32,
    /// A person's tier, or else the low 24 bits of the page's index.
    tag: u32,
}

impl Occurrence {
    fn encode(self) -> [u8; 16] {
        let low = u128::from(self.line) << 24 | u128::from(self.tag & 0xff_ffff);
        (u128::from(self.column) << 120 | u128::from(self.key) << 56 | low).to_be_bytes()
    }

    const fn decode(bytes: [u8; 16]) -> Self {
        let bits = u128::from_be_bytes(bytes);
        Self { column: bytes[0], key: (bits >> 56) as u64, line: (bits >> 24) as u32, tag: bits as u32 & 0xff_ffff }
    }
}

pub(super) struct Repeats {
    source: Name,
    buckets: Vec<BufWriter<File>>,
}

impl Repeats {
    pub(super) fn new(source: Name) -> io::Result<Self> {
        let buckets = (0..BUCKETS).map(|_| tempfile::tempfile().map(BufWriter::new)).collect::<io::Result<_>>()?;
        Ok(Self { source, buckets })
    }

    /// Notes the keys of a row of page `page`.
    pub(super) fn add(&mut self, file: FileKind, row: Row<'_>, page: usize) -> io::Result<()> {
        for (column, (_, name)) in (0..).zip(COLUMNS).filter(|(_, (of, _))| *of == file) {
            let text = row.get(name);
            let (key, tag) = match name {
                _ if text.is_empty() => continue,
                "msisdn" => (Msisdn::parse_lenient(text).map(Msisdn::number), Some(page)),
                "id_number" => {
                    let key = LegacyKey::of(self.source, &without_grouping(text).to_ascii_uppercase());
                    (Some(key.0), Tier::ALL.iter().position(|tier| tier.name() == row.get("tier")))
                }
                _ => (Some(LegacyKey::of(self.source, text).0), Some(page)),
            };
            if let Some((key, tag)) = key.zip(tag) {
                let occurrence = Occurrence { column, key, line: row.line as u32, tag: tag as u32 };
                // A prime, because numbers often share their last digits.
                self.buckets[(key % 1_000_003) as usize % BUCKETS].write_all(&occurrence.encode())?;
            }
        }
        Ok(())
    }

    /// Calls `report` with every error. A person may have `numbers_max` numbers.
    pub(super) fn finish(self, numbers_max: usize, mut report: impl FnMut(FileError)) -> io::Result<()> {
        let mut bytes = Vec::new();
        for bucket in self.buckets {
            let mut file = bucket.into_inner()?;
            file.rewind()?;
            bytes.clear();
            file.read_to_end(&mut bytes)?;
            let records = bytes.as_chunks_mut::<16>().0;
            records.sort_unstable();
            for group in records.chunk_by(|one, other| one[..9] == other[..9]) {
                let first = Occurrence::decode(group[0]);
                for (earlier, record) in group.iter().enumerate().skip(1) {
                    if let Some(error) = compare(first, Occurrence::decode(*record), earlier >= numbers_max) {
                        report(error);
                    }
                }
            }
        }
        Ok(())
    }
}

fn compare(first: Occurrence, later: Occurrence, exceeds_numbers_max: bool) -> Option<FileError> {
    let (file, column) = COLUMNS[usize::from(first.column)];
    let (code, column, detail) = match (file, column) {
        (_, "id_number") if exceeds_numbers_max => {
            ("too_many_numbers", column, "more numbers than persons.numbers_max allows for the person in line")
        }
        (_, "id_number") if first.tag != later.tag => ("tier_differs", "tier", "the person has another tier in line"),
        (_, "id_number") => return None,
        // The node has compared the subscribers of one page.
        (FileKind::Subscribers, _) if first.tag == later.tag => return None,
        _ => ("duplicate", column, "also in line"),
    };
    Some(FileError::new(file, later.line.into(), code, format!("{detail} {}", first.line)).in_column(column))
}

#[cfg(test)]
mod tests {
    use mpss_formats::migration::{FileEntry, Header, Part};

    use super::*;

    #[test]
    fn rows_of_different_pages_are_compared() {
        let file = FileKind::Subscribers;
        let header = Header::parse(file, &FileEntry::of_utf8(&[], 0, 0), b"msisdn,tier,id_number\n").expect("a header");
        let pages = [
            "18900000001,full,1x\n18900000002,basic,2\n18900000002,basic,\n",
            "18900000001,basic,\n18900000003,basic,1X\n18900000004,basic,2\n18900000005,basic,2\n",
        ];
        let mut repeats = Repeats::new("old".parse().expect("a name")).expect("temporary files");
        for (page, (first_line, lines)) in [2, 5].into_iter().zip(pages).enumerate() {
            let part = Part { header: Vec::new(), first_line, lines: lines.into() };
            header.read(&part, |row| repeats.add(file, row.expect("a row"), page).expect("written"));
        }
        let mut errors = Vec::new();
        repeats.finish(2, |error| errors.push((error.line, error.code))).expect("read");
        errors.sort_unstable();
        assert_eq!(errors, [(5, "duplicate"), (6, "tier_differs"), (8, "too_many_numbers")]);
    }
}
