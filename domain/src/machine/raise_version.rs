//! State version upgrade: newer rules come in force at one entry of the log.

use crate::base::version::StateVersion;
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Decide by newer rules from here on. The leader proposes it when every replica can.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RaiseVersion {
    /// The version to decide by.
    pub to: StateVersion,
}

/// Puts newer rules in force, from the next command on. A lower or equal version changes nothing.
pub(crate) fn raise_version(state: &mut State, &RaiseVersion { to }: &RaiseVersion) -> Outcome {
    state.version = state.version.max(to);
    Outcome::Done
}

/// Does nothing. Upgrade tests use it as a command that an older release cannot decode.
pub(crate) const fn no_op(_: &mut State) -> Outcome {
    Outcome::Done
}
