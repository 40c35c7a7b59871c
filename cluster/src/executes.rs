//! The range of state versions that a replica can execute.

use mpss_domain::{StateVersion, VersionRange};

/// The versions this replica executes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Executes {
    pub(crate) range: VersionRange,
}

impl Executes {
    /// Every version that the program can execute, up to `max`.
    pub(crate) fn up_to(max: StateVersion) -> Self {
        let program = VersionRange::THIS_PROGRAM;
        Self { range: VersionRange { newest: program.newest.min(max), ..program } }
    }

    /// All that the program executes.
    pub(crate) fn everything() -> Self {
        Self::up_to(StateVersion::NEWEST)
    }

    /// What is said when `what` asks for `version`, which is not executed here, and what helps.
    pub(crate) fn objection(self, what: &str, version: StateVersion) -> String {
        let (here, program) = (self.range, VersionRange::THIS_PROGRAM);
        if program.contains(version) {
            return format!(
                "this replica executes state versions {here}; {what}: raise its state_version_max, the program \
                 executes {program}"
            );
        }
        let which = if version > program.newest { "the newer" } else { "an older" };
        format!("this program executes state versions {here}; {what}: install {which} program")
    }
}
