//! The range of state versions that a replica can execute.

use mpss_domain::{StateVersion, VersionRange};

/// The state versions that this replica executes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SupportedVersions {
    pub(crate) range: VersionRange,
}

impl SupportedVersions {
    /// Returns the versions that this binary supports, up to `max`.
    pub(crate) fn up_to(max: StateVersion) -> Self {
        let supported = VersionRange::SUPPORTED;
        Self { range: VersionRange { newest: supported.newest.min(max), ..supported } }
    }

    /// Returns all versions that this binary supports.
    pub(crate) fn everything() -> Self {
        Self::up_to(StateVersion::NEWEST)
    }

    /// Returns the error message, with the remedy, for a `version` that `subject` requires and this replica does not
    /// execute.
    pub(crate) fn unsupported_message(self, subject: &str, version: StateVersion) -> String {
        let (here, supported) = (self.range, VersionRange::SUPPORTED);
        if supported.contains(version) {
            return format!(
                "this replica supports state versions {here}; {subject}: raise its state_version_max; the binary \
                 supports {supported}"
            );
        }
        let which = if version > supported.newest { "the newer" } else { "an older" };
        format!("this binary supports state versions {here}; {subject}: install {which} binary")
    }
}
