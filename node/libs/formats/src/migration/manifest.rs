//! The manifest, in which the old system states what its files contain.

use std::fmt::Write;

use mpss_domain::staff::Name;
use serde::Deserialize;

use super::{FileError, FileKind};
use crate::text_lines::Encoding;

/// The name of the manifest's file.
pub const MANIFEST: &str = "manifest.toml";

/// The contents of a manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Manifest {
    /// The name of the old system, which identifies a row together with its legacy id.
    pub source: Name,
    /// The time at which the old system stopped changing the rows, in RFC 3339; not validated.
    pub cut_off: String,
    /// The description of each file that exists, indexed by [`FileKind`].
    pub files: [Option<FileEntry>; 4],
}

/// The description of one file.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileEntry {
    #[serde(default)]
    pub(super) encoding: Encoding,
    /// SHA-256 of the file, in hexadecimal.
    pub sha256: String,
    /// The number of rows after the header.
    pub rows: u64,
    /// The sum of the balances, or of the SPs' amounts owed and reserves, in fen.
    #[serde(default)]
    pub sum_fen: i64,
}

impl FileEntry {
    /// Describes a file in UTF-8.
    #[must_use]
    pub fn of_utf8(sha256: &[u8], rows: u64, sum_fen: i64) -> Self {
        Self { encoding: Encoding::Utf8, sha256: hex::encode(sha256), rows, sum_fen }
    }

    /// Returns `true` if `sha256` is the file's digest.
    #[must_use]
    pub fn has_digest(&self, sha256: &[u8]) -> bool {
        mpss_domain::base::hex_digest::parse_sha256(&self.sha256).is_some_and(|stated| stated == sha256)
    }

    /// Returns an error for each of the digest, the number of rows and the sum of `file` that differs from this entry.
    #[must_use]
    pub fn differences(&self, file: FileKind, sha256: &[u8], rows: u64, sum_fen: i64) -> Vec<FileError> {
        let mut errors = Vec::new();
        let mut report = |code, detail: String| errors.push(FileError::new(file, 0, code, detail));
        if !self.has_digest(sha256) {
            report("wrong_sha256", "the file differs from the manifest's; copy it again".to_owned());
        }
        if rows != self.rows {
            report("wrong_row_count", format!("the file has {rows} rows, and the manifest states {}", self.rows));
        }
        if sum_fen != self.sum_fen {
            report("wrong_total", format!("the rows sum to {sum_fen} fen, and the manifest states {}", self.sum_fen));
        }
        errors
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    source: String,
    cut_off: toml::Value,
    ported: Option<FileEntry>,
    subscribers: Option<FileEntry>,
    accounts: Option<FileEntry>,
    sps: Option<FileEntry>,
}

impl Manifest {
    /// Parses a manifest.
    ///
    /// # Errors
    /// A message that names the key.
    pub fn parse(text: &str) -> Result<Self, String> {
        let document: Document = toml::from_str(text).map_err(|error| error.to_string())?;
        let source = document.source.parse().map_err(|_| "source: 1 to 32 visible ASCII characters")?;
        let cut_off = match document.cut_off {
            toml::Value::String(text) => text,
            toml::Value::Datetime(time) => time.to_string(),
            _ => return Err("cut_off: a time such as 2026-12-01T00:00:00+08:00".to_owned()),
        };
        let files = [document.ported, document.subscribers, document.accounts, document.sps];
        if files.iter().all(Option::is_none) {
            return Err("no file is listed; add [ported], [subscribers], [accounts] or [sps]".to_owned());
        }
        Ok(Self { source, cut_off, files })
    }

    /// Returns each listed file with its description.
    pub fn listed(&self) -> impl Iterator<Item = (FileKind, &FileEntry)> {
        FileKind::ALL.into_iter().zip(&self.files).filter_map(|(kind, entry)| Some((kind, entry.as_ref()?)))
    }

    /// Returns the text of the manifest.
    #[must_use]
    pub fn render(&self) -> String {
        let source = toml::Value::from(self.source.to_string());
        let mut text = format!("source = {source}\ncut_off = {}\n", toml::Value::from(self.cut_off.as_str()));
        for (kind, FileEntry { encoding, sha256, rows, sum_fen }) in self.listed() {
            let encoding = if *encoding == Encoding::Utf8 { "utf-8" } else { "gb18030" };
            let name = kind.name();
            write!(
                text,
                "\n[{name}]\nencoding = \"{encoding}\"\nsha256 = \"{sha256}\"\nrows = {rows}\nsum_fen = {sum_fen}\n"
            )
            .expect("writing to a String cannot fail");
        }
        text
    }
}
