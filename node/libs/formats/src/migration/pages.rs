//! The division of the files into pages. A page holds consecutive lines of each file, and all lines of its numbers if the
//! files are sorted by number.

use std::collections::VecDeque;
use std::io::{BufRead, Read};

use mpss_domain::Msisdn;
use mpss_domain::migration::PAGE_ROWS_MAX;
use sha2::{Digest, Sha256};

use super::rows::{LINE_BYTES_MAX, check_length};
use super::{FileError, FileKind, Header, Manifest};
use crate::csv::fields::Fields;

/// The number of lines, and of bytes, from which a page ends after the current number.
const PAGE_LINES: usize = 2_000;
const PAGE_BYTES: usize = 1 << 20;
/// The size at which a page ends in any case, in bytes.
const PAGE_BYTES_MAX: usize = 2 * PAGE_BYTES;
/// The number of SPs in a page. Their rows are far larger than the others.
const PAGE_SPS: usize = 100;

/// The lines that a page has of one file.
#[derive(Clone, Default)]
pub struct Part {
    /// The file's first line, with its terminator.
    pub header: Vec<u8>,
    /// The number of the first of `lines`; the header is line 1.
    pub first_line: u64,
    /// Whole lines, with their terminators.
    pub lines: Vec<u8>,
}

/// A page of an import.
#[derive(Clone, Default)]
pub struct Page {
    /// One part for each [`FileKind`]; empty for a file that the manifest does not list.
    pub parts: [Part; 4],
}

impl Page {
    /// Returns the SHA-256 of the page and of the manifest that says how to read it.
    #[must_use]
    pub fn digest(&self, manifest: &str) -> [u8; 32] {
        let parts = self.parts.iter().flat_map(|part| [part.header.as_slice(), part.lines.as_slice()]);
        let mut digest = Sha256::new();
        for bytes in parts.chain([manifest.as_bytes()]) {
            digest.update((bytes.len() as u64).to_be_bytes());
            digest.update(bytes);
        }
        digest.finalize().into()
    }
}

/// Reads the files of an import page by page. The same files always give the same pages.
pub struct Pager<R> {
    sources: Vec<Source<R>>,
    has_started: bool,
}

struct Source<R> {
    file: FileKind,
    reader: R,
    header_line: Vec<u8>,
    header: Header,
    fields: Fields,
    /// The next two lines, each with its number if that is readable.
    ahead: VecDeque<(Option<Msisdn>, Vec<u8>)>,
    /// The number of lines that pages have taken, including the header.
    taken: u64,
    /// The highest number that was in its place.
    position: Option<Msisdn>,
    first_misplaced: Option<u64>,
}

impl<R: BufRead> Pager<R> {
    /// Reads the header of each file that the manifest lists. `open` returns its contents.
    ///
    /// # Errors
    /// All unreadable files and invalid headers.
    pub fn new(manifest: &Manifest, open: impl Fn(FileKind) -> std::io::Result<R>) -> Result<Self, Vec<FileError>> {
        let mut sources = Vec::new();
        let mut errors = Vec::new();
        for (file, entry) in manifest.listed() {
            let source = open(file).map_err(|error| vec![unreadable(file, &error)]).and_then(|mut reader| {
                let header_line = read_line(&mut reader, file, 1).map_err(|error| vec![error])?;
                Ok(Source {
                    file,
                    reader,
                    header: Header::parse(file, entry, &header_line)?,
                    header_line,
                    fields: Fields::default(),
                    ahead: VecDeque::new(),
                    taken: 1,
                    position: None,
                    first_misplaced: None,
                })
            });
            match source {
                Ok(source) => sources.push(source),
                Err(found) => errors.extend(found),
            }
        }
        if errors.is_empty() { Ok(Self { sources, has_started: false }) } else { Err(errors) }
    }

    /// Returns the next page. There is at least one.
    ///
    /// # Errors
    /// Fails if a file cannot be read, or has an overlong line.
    pub fn next_page(&mut self) -> Result<Option<Page>, FileError> {
        if std::mem::replace(&mut self.has_started, true) && self.is_at_end() {
            return Ok(None);
        }
        let mut page = Page::default();
        for source in &mut self.sources {
            source.fill()?;
            page.parts[source.file as usize] =
                Part { header: source.header_line.clone(), first_line: source.taken + 1, lines: Vec::new() };
        }
        let has_sps = self.sources.iter().any(|source| source.file == FileKind::Sps && !source.ahead.is_empty());
        let mut lines = 0;
        let mut bytes = 0;
        let mut current = None;
        loop {
            let open = self.sources.iter_mut().filter(|source| !source.ahead.is_empty());
            let candidates = open.filter(|source| (source.file == FileKind::Sps) == has_sps);
            let Some(source) = candidates.min_by_key(|source| source.next_position()) else { break };
            let is_new_number = source.next_position() != current;
            let is_full = lines == if has_sps { PAGE_SPS } else { PAGE_ROWS_MAX } || bytes >= PAGE_BYTES_MAX;
            if is_full || is_new_number && (lines >= PAGE_LINES || bytes >= PAGE_BYTES) {
                break;
            }
            current = source.next_position();
            let line = source.take()?;
            lines += 1;
            bytes += line.len();
            page.parts[source.file as usize].lines.extend_from_slice(&line);
        }
        Ok(Some(page))
    }

    /// Returns `true` if the last page has been returned.
    #[must_use]
    pub fn is_at_end(&self) -> bool {
        self.has_started && self.sources.iter().all(|source| source.ahead.is_empty())
    }

    /// Returns the header of each listed file.
    pub fn headers(&self) -> impl Iterator<Item = (FileKind, &Header)> {
        self.sources.iter().map(|source| (source.file, &source.header))
    }

    /// Returns, for each file that is not sorted by number so far, an error for its first line out of order.
    pub fn order_errors(&self) -> impl Iterator<Item = FileError> {
        let detail = "sort the file by msisdn, so that the rows of one number are read together";
        let misplaced = self.sources.iter().filter_map(|source| Some((source.file, source.first_misplaced?)));
        misplaced.map(move |(file, line)| FileError::new(file, line, "not_sorted", detail).in_column("msisdn"))
    }
}

impl<R: BufRead> Source<R> {
    fn fill(&mut self) -> Result<(), FileError> {
        while self.ahead.len() < 2 {
            let number = self.taken + self.ahead.len() as u64 + 1;
            let line = read_line(&mut self.reader, self.file, number)?;
            if line.is_empty() {
                break;
            }
            let row = self.header.row(number, &line, &mut self.fields).ok();
            self.ahead.push_back((row.and_then(|row| Msisdn::parse_lenient(row.get("msisdn"))), line));
        }
        Ok(())
    }

    /// Returns the number with which the next line is read. A single line with a wrong number stays with its
    /// predecessor, so that it does not separate all later lines from those of the other files.
    fn next_position(&self) -> Option<Msisdn> {
        let own = self.ahead.front().and_then(|(number, _)| *number);
        let following = self.ahead.get(1).and_then(|(number, _)| *number);
        let is_too_high = following.is_some() && following >= self.position && own > following;
        if is_too_high { self.position } else { own.max(self.position) }
    }

    fn take(&mut self) -> Result<Vec<u8>, FileError> {
        self.position = self.next_position();
        let (number, line) = self.ahead.pop_front().expect("the caller has seen a line");
        self.taken += 1;
        if number.is_some() && number != self.position {
            self.first_misplaced.get_or_insert(self.taken);
        }
        self.fill()?;
        Ok(line)
    }
}

/// Returns a line with its terminator, or nothing at the end of the file.
fn read_line(reader: &mut impl BufRead, file: FileKind, number: u64) -> Result<Vec<u8>, FileError> {
    let mut line = Vec::new();
    reader.take(LINE_BYTES_MAX + 1).read_until(b'\n', &mut line).map_err(|error| unreadable(file, &error))?;
    check_length(file, number, &line)?;
    Ok(line)
}

fn unreadable(file: FileKind, error: &std::io::Error) -> FileError {
    FileError::new(file, 0, "unreadable_file", error.to_string())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const ENTRY: &str = "{ sha256 = '', rows = 0 }";

    /// Returns the pages of 3 000 subscribers with two accounts each, after `edit` has changed the subscribers' lines.
    fn pages_of(edit: impl Fn(&mut Vec<String>)) -> (Vec<[BTreeSet<String>; 2]>, Vec<FileError>) {
        let numbers = || (0..3_000_u64).map(|at| 18_900_000_000 + at);
        let mut lines: Vec<_> = numbers().map(|number| format!("{number},basic\n")).collect();
        edit(&mut lines);
        let subscribers = format!("msisdn,tier\n{}", lines.concat());
        let lines: Vec<_> = numbers().map(|number| format!("a,{number},virtual,active,0,\n").repeat(2)).collect();
        let accounts = format!("{}\n{}", FileKind::Accounts.required_columns().join(","), lines.concat());
        let manifest = format!("source = 'old'\ncut_off = ''\nsubscribers = {ENTRY}\naccounts = {ENTRY}");
        let open = |file| Ok(if file == FileKind::Accounts { accounts.as_bytes() } else { subscribers.as_bytes() });
        let mut pager = Pager::new(&Manifest::parse(&manifest).expect("a manifest"), open).expect("valid headers");
        let mut pages = Vec::new();
        let mut rebuilt = b"msisdn,tier\n".to_vec();
        while let Some(page) = pager.next_page().expect("readable") {
            let mut numbers = [BTreeSet::new(), BTreeSet::new()];
            for ((file, header), found) in pager.headers().zip(&mut numbers) {
                header.read(&page.parts[file as usize], |row| {
                    found.insert(row.expect("a row").get("msisdn").to_owned());
                });
            }
            rebuilt.extend_from_slice(&page.parts[FileKind::Subscribers as usize].lines);
            pages.push(numbers);
        }
        assert!(rebuilt == subscribers.as_bytes(), "the pages hold every byte once, in order");
        (pages, pager.order_errors().collect())
    }

    #[test]
    fn header_of_any_length_has_few_errors() {
        let manifest = format!("source = 'old'\ncut_off = ''\nsubscribers = {ENTRY}\naccounts = {ENTRY}");
        let manifest = Manifest::parse(&manifest).expect("a manifest");
        let (file, entry) = manifest.listed().next().expect("a file");
        for (commas, code) in [(8_000, "invalid_header"), (100_000, "line_too_long")] {
            let line = format!("{}\n", ",".repeat(commas));
            let errors = Header::parse(file, entry, line.as_bytes()).expect_err("an invalid header");
            assert!(errors.len() <= 2 * file.columns().len() && errors[0].code == code, "{} errors", errors.len());
        }
    }

    #[test]
    fn utf_8_that_is_declared_as_gb18030_is_an_error() {
        let entry = "{ sha256 = '', rows = 0, encoding = 'gb18030' }";
        let manifest = format!("source = 'old'\ncut_off = ''\nsubscribers = {entry}\naccounts = {ENTRY}");
        let manifest = Manifest::parse(&manifest).expect("a manifest");
        let (file, entry) = manifest.listed().next().expect("a file");
        let header = Header::parse(file, entry, b"msisdn,tier,full_name\n").expect("a header");
        // The last name is 陆平 in GB18030, and also valid UTF-8.
        for (name, is_wrong) in
            [("张伟".as_bytes(), true), (b"Li", false), (b"\xd5\xc5\xce\xb0", false), (b"\xc2\xbd\xc6\xbd", false)]
        {
            let part = Part { lines: [b"18900000001,basic,", name, b"\n"].concat(), ..Part::default() };
            assert_eq!(header.wrong_encoding(&part).is_some(), is_wrong, "{name:?}");
        }
    }

    #[test]
    fn sorted_files_give_pages_with_whole_subscribers() {
        let (pages, errors) = pages_of(|_| {});
        assert_eq!((pages.len(), errors), (5, Vec::new()));
        assert!(pages.iter().all(|[subscribers, accounts]| subscribers == accounts));
    }

    #[test]
    fn wrong_number_in_one_line_separates_no_other_subscriber() {
        for wrong in ["19900000000", "13300000000", "1.89E+10"] {
            let (pages, errors) = pages_of(|lines| lines[10] = format!("{wrong},basic\n"));
            let separated = pages.iter().flat_map(|[subscribers, accounts]| subscribers.symmetric_difference(accounts));
            assert_eq!(separated.count(), 2, "{wrong}: the wrong number, and the accounts of the right one");
            let lines: Vec<_> = errors.iter().map(|error| error.line).collect();
            assert_eq!(lines, if wrong.contains('E') { vec![] } else { vec![12] });
        }
    }
}
