//! Mutual TLS between replicas and between provinces.

use std::path::Path;

use serde::Deserialize;

use crate::check::CheckedValues;
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] =
    &[Key { path: "tls.dir", kind: Kind::DirectoryOrEmpty }, Key { path: "tls.file_key", kind: Kind::LongKeyOrEmpty }];

/// Section `[tls]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TlsSettings {
    dir: String,
    /// All versions are in [`crate::Settings::key_versions`].
    #[serde(rename = "file_key")]
    _file_key: serde::de::IgnoredAny,
}

impl TlsSettings {
    /// Returns the directory of the key and certificate chain; `None` without TLS.
    #[must_use]
    pub fn dir(&self) -> Option<&Path> {
        (!self.dir.is_empty()).then(|| Path::new(&self.dir))
    }
}

/// Checks that `peer_urls` use `https` if `tls.dir` is set, and `http` otherwise.
pub(crate) fn check(checked: &mut CheckedValues) {
    let (wrong, expected) = match checked.text("tls.dir") {
        Some("") => ("https://", format!("can have no https with {}", checked.shown("tls.dir"))),
        Some(_) => ("http://", format!("must be https with {}", checked.shown("tls.dir"))),
        None => return,
    };
    let keys: Vec<_> = checked.names("provinces").iter().map(|name| format!("provinces.{name}.peer_urls")).collect();
    for key in keys {
        if checked.texts(&key).iter().any(|url| url.starts_with(wrong)) {
            checked.add(&key, expected.clone());
        }
    }
}
