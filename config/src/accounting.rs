//! CDR files, counterparties' files, and the signing of certificates.

use serde::Deserialize;
use zeroize::Zeroizing;

use crate::check::{Checked, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "accounting.cdr_folder", kind: Kind::Folder },
    Key { path: "accounting.cdr_done_suffix", kind: Kind::AnyText },
    Key { path: "accounting.cdr_push_url", kind: Kind::UrlOrEmpty },
    Key { path: "accounting.cdr_push_key", kind: Kind::LongKeyOrEmpty },
    number("accounting.receipt_due_ms", 1_000, 31_536_000_000, "ms"),
    number("accounting.file_bytes_max", 1_024, 1 << 30, "bytes"),
    Key { path: "accounting.inbox", kind: Kind::FolderOrEmpty },
    number("accounting.keep_years", 1, 100, "years"),
    Key { path: "accounting.sign_key", kind: Kind::LongKeyOrEmpty },
];

/// Section `[accounting]`: what is this node's own. Where files end, and all terms, are replicated.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AccountingSettings {
    /// Folder of the CDR files; a relative path is below the data folder.
    pub cdr_folder: String,
    /// Suffix of the empty file that follows each CDR file; empty for none.
    pub cdr_done_suffix: String,
    /// Where the leader sends CDR files; empty for nowhere.
    pub cdr_push_url: String,
    /// HMAC key that signs them, in hex; may be empty without a URL.
    pub cdr_push_key: String,
    /// Time that billing has for a receipt, in ms.
    pub receipt_due_ms: u64,
    /// Largest file of a counterparty, in bytes.
    pub file_bytes_max: u64,
    /// Folder from which files and receipts are taken; empty for none.
    pub inbox: String,
    /// Years for which papers and journal must be kept.
    pub keep_years: u16,
    /// Seed of the Ed25519 key that signs certificates, in hex; may be empty.
    pub sign_key: String,
}

impl AccountingSettings {
    /// The seed of the signing key; `None` without one.
    #[must_use]
    pub fn sign_key_bytes(&self) -> Option<Zeroizing<[u8; 32]>> {
        bytes_of(&self.sign_key)
    }

    /// The key agreed with billing; `None` without one.
    #[must_use]
    pub fn cdr_push_key_bytes(&self) -> Option<Zeroizing<[u8; 32]>> {
        bytes_of(&self.cdr_push_key)
    }
}

fn bytes_of(key: &str) -> Option<Zeroizing<[u8; 32]>> {
    let mut bytes = Zeroizing::new([0; 32]);
    hex::decode_to_slice(key, &mut *bytes).ok().map(|()| bytes)
}

impl std::fmt::Debug for AccountingSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("AccountingSettings").field("cdr_folder", &self.cdr_folder).finish_non_exhaustive()
    }
}

pub(crate) fn check(checked: &mut Checked) {
    let is_set = |key| checked.text(key).is_some_and(|text| !text.is_empty());
    if is_set("accounting.cdr_push_url") && checked.text("accounting.cdr_push_key") == Some("") {
        checked.add("accounting.cdr_push_key", "must be set with accounting.cdr_push_url".to_owned());
    }
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if checked
        .text("accounting.cdr_done_suffix")
        .is_some_and(|suffix| suffix.len() > 16 || !suffix.bytes().all(is_plain))
    {
        checked.add("accounting.cdr_done_suffix", "must be at most 16 letters, digits, '.', '_' or '-'".to_owned());
    }
}
