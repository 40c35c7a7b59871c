//! The directory of an import, read page by page.

use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use data_encoding::BASE64;
use mpss_client::imports::ImportPart;
use mpss_formats::migration::{FileError, FileKind, MANIFEST, Manifest, Page, Pager};
use sha2::{Digest, Sha256};

use crate::Failure;

/// Interval between two lines of progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct Files {
    pub(super) dir: PathBuf,
    /// The text of the manifest.
    pub(super) text: String,
    pub(super) manifest: Manifest,
}

impl Files {
    pub(super) fn open(dir: &Path) -> Result<Self, Failure> {
        let path = dir.join(MANIFEST);
        let invalid = |reason: String| Failure::usage(format!("{}: {reason}", path.display()));
        let text = std::fs::read_to_string(&path).map_err(|error| invalid(error.to_string()))?;
        let manifest = Manifest::parse(&text).map_err(invalid)?;
        let is_unlisted =
            |file: &FileKind| manifest.files[*file as usize].is_none() && dir.join(file.file_name()).exists();
        if let Some(file) = FileKind::ALL.into_iter().find(is_unlisted) {
            return Err(invalid(format!(
                "{} is not listed; add [{}] or remove the file",
                file.file_name(),
                file.name()
            )));
        }
        Ok(Self { dir: dir.to_owned(), text, manifest })
    }

    pub(super) fn sha256(&self) -> [u8; 32] {
        Sha256::digest(&self.text).into()
    }

    pub(super) fn pager(&self) -> Result<Pager<BufReader<File>>, Vec<FileError>> {
        let open = |file: FileKind| File::open(self.dir.join(file.file_name()));
        Pager::new(&self.manifest, |file| Ok(BufReader::with_capacity(256 << 10, open(file)?)))
    }

    /// Calls `each` with the index and the contents of every page, and shows the progress as `activity`.
    pub(super) fn for_each_page(
        &self,
        activity: &'static str,
        mut each: impl FnMut(usize, &Page) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let mut pager = self.pager().map_err(|errors| Failure::check(errors[0].to_string()))?;
        let mut progress = Progress::new(activity, self);
        for index in 0.. {
            let Some(page) = pager.next_page().map_err(|error| Failure::check(error.to_string()))? else { break };
            each(index, &page)?;
            progress.advance(&page);
        }
        Ok(())
    }

    /// Returns the digest of each page.
    ///
    /// # Errors
    /// Fails if a file differs from the manifest.
    pub(super) fn page_digests(&self) -> Result<Vec<[u8; 32]>, Failure> {
        let mut digests = Vec::new();
        let mut hashers: [Sha256; 4] = Default::default();
        self.for_each_page("reading", |index, page| {
            for (hasher, part) in hashers.iter_mut().zip(&page.parts) {
                hasher.update(if index == 0 { part.header.as_slice() } else { &[] });
                hasher.update(&part.lines);
            }
            digests.push(page.digest(&self.text));
            Ok(())
        })?;
        match self
            .manifest
            .listed()
            .find(|(file, entry)| !entry.has_digest(&hashers[*file as usize].clone().finalize()))
        {
            Some((file, _)) => {
                Err(Failure::check(format!("{} has changed since its check (wrong_sha256)", file.file_name())))
            }
            None => Ok(digests),
        }
    }

    /// Returns a page as the API takes it.
    pub(super) fn parts(&self, page: &Page) -> Vec<ImportPart> {
        let parts = self.manifest.listed().map(|(file, _)| &page.parts[file as usize]);
        let encode = |part: &mpss_formats::migration::Part| ImportPart {
            header: BASE64.encode(&part.header),
            first_line: u32::try_from(part.first_line).unwrap_or(u32::MAX),
            lines: BASE64.encode(&part.lines),
        };
        parts.map(encode).collect()
    }
}

/// Lines on standard error that say how far a pass over the files has come.
pub(super) struct Progress {
    activity: &'static str,
    total_bytes: u64,
    bytes: u64,
    started: Instant,
    printed: Instant,
}

impl Progress {
    pub(super) fn new(activity: &'static str, files: &Files) -> Self {
        let sizes = files.manifest.listed().filter_map(|(file, _)| files.dir.join(file.file_name()).metadata().ok());
        let started = Instant::now();
        Self { activity, total_bytes: sizes.map(|file| file.len()).sum(), bytes: 0, started, printed: started }
    }

    pub(super) fn advance(&mut self, page: &Page) {
        self.bytes += page.parts.iter().map(|part| part.lines.len() as u64).sum::<u64>();
        if self.printed.elapsed() >= PROGRESS_INTERVAL {
            self.printed = Instant::now();
            let seconds = self.started.elapsed().as_secs();
            let percent = self.bytes * 100 / self.total_bytes.max(1);
            let left = seconds * self.total_bytes.saturating_sub(self.bytes) / self.bytes.max(1);
            eprintln!("{seconds:>5} s  {}: {percent} %, about {left} s left", self.activity);
        }
    }
}
