//! Mutual TLS between replicas and between provinces.

use std::path::Path;

use serde::Deserialize;

use crate::check::Checked;
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "tls.dir", kind: Kind::FolderOrEmpty },
    Key { path: "tls.replicas", kind: Kind::OneOf(&["optional", "preferred", "required"]) },
    Key { path: "tls.provinces", kind: Kind::OneOf(&["optional", "required"]) },
];

/// Section `[tls]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TlsSettings {
    dir: String,
    /// At `listen.raft`.
    pub replicas: TlsMode,
    /// At `listen.peer`; never [`TlsMode::Preferred`], because the URL of each province says how it is called.
    pub provinces: TlsMode,
}

/// The steps by which running nodes move to TLS; each works with the one before and the one after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TlsMode {
    /// Takes both; calls in the clear.
    Optional,
    /// Takes both; calls by TLS.
    Preferred,
    /// TLS alone.
    Required,
}

impl TlsSettings {
    /// Folder of key and answer; `None` without TLS.
    #[must_use]
    pub fn dir(&self) -> Option<&Path> {
        (!self.dir.is_empty()).then(|| Path::new(&self.dir))
    }
}

/// URLs of other provinces must be of a scheme that this node speaks, and accepts.
pub(crate) fn check(checked: &mut Checked) {
    let (wrong, expected) = match (checked.text("tls.dir"), checked.text("tls.provinces")) {
        (Some(""), _) => ("https://", format!("can have no https with {}", checked.shown("tls.dir"))),
        (Some(_), Some("required")) => ("http://", format!("must be https with {}", checked.shown("tls.provinces"))),
        _ => return,
    };
    let keys: Vec<_> = checked.names("provinces").iter().map(|name| format!("provinces.{name}.peer_urls")).collect();
    for key in keys {
        if checked.texts(&key).iter().any(|url| url.starts_with(wrong)) {
            checked.add(&key, expected.clone());
        }
    }
}
