//! The source of other provinces' addresses, and their reports to the national platform.

use serde::Deserialize;

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "nation.directory", kind: Kind::OneOf(&["settings", "national"]) },
    number("nation.directory_ms", 100, 120_000, "ms"),
    number("nation.report_ms", 100, 3_600_000, "ms"),
    Key { path: "nation.peer_address", kind: Kind::HostPortOrEmpty },
];

/// Section `[nation]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NationSettings {
    directory: String,
    /// Interval between registrations with the national platform, in ms.
    pub directory_ms: u64,
    /// At the national platform: the interval between two requests for a province's report, in ms.
    pub report_ms: u64,
    /// `host:port` at which other provinces reach this node; empty for `node.host`, or else the host of its Raft
    /// address, with the port of `listen.peer`.
    pub peer_address: String,
}

impl NationSettings {
    /// Returns `true` if the national platform's directory is used in addition to `[provinces]`.
    #[must_use]
    pub fn has_directory(&self) -> bool {
        self.directory == "national"
    }
}

pub(crate) fn check(checked: &mut CheckedValues) {
    let knows_platform = checked.text("node.province") == Some("00") || checked.names("provinces").contains("00");
    if checked.text("nation.directory") == Some("national") && (checked.text("tls.dir") == Some("") || !knows_platform)
    {
        checked.add("nation.directory", "needs tls.dir, and provinces.00.peer_urls to begin with".to_owned());
    }
}
