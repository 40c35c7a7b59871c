//! The receipt of a check: the state of the check between two pages, which the caller keeps and cannot alter.
//!
//! It carries the running SHA-256 and the totals of each file. The hashes and totals that a checker approves are thus a
//! node's own, although no node ever holds a whole file.

use data_encoding::BASE64;
use mpss_domain::migration::{CHAIN_END, ImportSummary, ImportTotals, chain_link};
use mpss_domain::{LogTime, Money, Refusal};
use mpss_formats::migration::{FileError, FileKind, Manifest, Page};
use mpss_http::Problem;
use mpss_secrets::card_cipher::CardCipher;
use serde::{Deserialize, Serialize};
use sha2::digest::common::hazmat::SerializableState;
use sha2::{Digest, Sha256};

/// Maximum number of rows of each [`FileKind`]. With the limits on single amounts, no sum can overflow.
const ROWS_MAX: [u64; 4] = [100_000_000, 100_000_000, 300_000_000, 1_000_000];

#[derive(Serialize, Deserialize)]
pub(super) struct Receipt {
    /// The digest of the manifest and the headers, which all pages must share.
    frame: [u8; 32],
    manifest: [u8; 32],
    /// The serialized SHA-256 state of each file.
    hashers: [Vec<u8>; 4],
    rows: [u64; 4],
    sums_fen: [i64; 4],
    /// The links of the pages, from the first to the latest.
    pages: [u8; 32],
    errors: u64,
    is_complete: bool,
}

fn invalid(detail: &'static str) -> Problem {
    Problem::refused(Refusal::ImportInvalid).with_field("receipt").with_detail(detail)
}

fn frame_of(manifest: &str, page: &Page) -> [u8; 32] {
    let mut frame = Page::default();
    for (empty, part) in frame.parts.iter_mut().zip(&page.parts) {
        empty.header.clone_from(&part.header);
    }
    frame.digest(manifest)
}

fn signature(vault: &CardCipher, payload: &str) -> String {
    format!("{:016x}", vault.digest(["import receipt", payload]))
}

impl Receipt {
    /// Returns the state before the first page.
    pub(super) fn new(manifest: &str, first: &Page) -> Self {
        Self {
            frame: frame_of(manifest, first),
            manifest: Sha256::digest(manifest).into(),
            hashers: first.parts.each_ref().map(|part| Sha256::new_with_prefix(&part.header).serialize().to_vec()),
            rows: [0; 4],
            sums_fen: [0; 4],
            pages: CHAIN_END,
            errors: 0,
            is_complete: false,
        }
    }

    pub(super) fn verify(vault: &CardCipher, text: &str) -> Result<Self, Problem> {
        // The comparison is of digests, so its time reveals nothing about the signature.
        let is_signed =
            |(payload, given): &(&str, &str)| Sha256::digest(signature(vault, payload)) == Sha256::digest(given);
        let payload =
            text.split_once('.').filter(is_signed).and_then(|(payload, _)| BASE64.decode(payload.as_bytes()).ok());
        payload
            .and_then(|json| serde_json::from_slice(&json).ok())
            .ok_or_else(|| invalid("not a receipt of this province"))
    }

    pub(super) fn sign(&self, vault: &CardCipher) -> String {
        let payload = BASE64.encode(&serde_json::to_vec(self).expect("a receipt is JSON"));
        format!("{payload}.{}", signature(vault, &payload))
    }

    fn hasher(&self, file: FileKind) -> Result<Sha256, Problem> {
        let state = self.hashers[file as usize].as_slice().try_into().ok();
        state.and_then(|state| Sha256::deserialize(state).ok()).ok_or_else(|| invalid("made by another release"))
    }

    /// Adds a page with its numbers of rows and errors, and its sums in fen.
    pub(super) fn add(&mut self, manifest: &str, page: &Page, tally: &Tally, errors: usize) -> Result<(), Problem> {
        if self.is_complete || self.frame != frame_of(manifest, page) {
            return Err(invalid("belongs to the last page, or to another manifest or header"));
        }
        for file in FileKind::ALL {
            let at = file as usize;
            self.hashers[at] = self.hasher(file)?.chain_update(&page.parts[at].lines).serialize().to_vec();
            self.rows[at] += tally.rows[at];
            self.sums_fen[at] += tally.sums_fen[at];
            if self.rows[at] > ROWS_MAX[at] {
                let detail = format!("{} has more than {} rows; import it in waves", file.file_name(), ROWS_MAX[at]);
                return Err(Problem::refused(Refusal::ImportInvalid).with_detail(detail));
            }
        }
        self.pages = chain_link(&page.digest(manifest), &self.pages);
        self.errors += errors as u64;
        Ok(())
    }

    /// Ends the check, and returns the differences between the files and their manifest.
    pub(super) fn complete(&mut self, manifest: &Manifest) -> Result<Vec<FileError>, Problem> {
        let mut errors = Vec::new();
        for (file, entry) in manifest.listed() {
            let at = file as usize;
            errors.extend(entry.differences(file, &self.hasher(file)?.finalize(), self.rows[at], self.sums_fen[at]));
        }
        self.errors += errors.len() as u64;
        self.is_complete = true;
        Ok(errors)
    }

    /// Returns the description of files that have passed the check, given the digests of their pages.
    pub(super) fn summary(
        &self,
        text: &str,
        manifest: &Manifest,
        cut_off: LogTime,
        digests: &[[u8; 32]],
    ) -> Result<ImportSummary, Problem> {
        let link = |rest: [u8; 32], page: &[u8; 32]| chain_link(page, &rest);
        if self.manifest != <[u8; 32]>::from(Sha256::digest(text)) || digests.iter().fold(CHAIN_END, link) != self.pages
        {
            return Err(invalid("belongs to another manifest or to other pages"));
        }
        if !self.is_complete || self.errors > 0 {
            return Err(Problem::refused(Refusal::ImportInvalid));
        }
        let sha256 = |file| self.hasher(file).map(|hasher| <[u8; 32]>::from(hasher.finalize()));
        let files = manifest.listed().map(|(file, _)| Ok((file.file_name().to_owned(), sha256(file)?)));
        let [ports, subscribers, accounts, sps] = self.rows;
        let [.., wallets, sp_funds] = self.sums_fen.map(Money::fen);
        Ok(ImportSummary {
            source: manifest.source,
            cut_off,
            manifest: self.manifest,
            files: files.collect::<Result<_, Problem>>()?,
            sp_file: (sps > 0).then(|| sha256(FileKind::Sps)).transpose()?,
            totals: ImportTotals { ports, subscribers, accounts, sps, wallets, sp_funds },
            pages: digests.len() as u32,
            chain: digests.iter().rev().fold(CHAIN_END, link),
        })
    }
}

/// The rows and the sums of one page, indexed by [`FileKind`]. They include rows with errors.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) rows: [u64; 4],
    pub(super) sums_fen: [i64; 4],
}
