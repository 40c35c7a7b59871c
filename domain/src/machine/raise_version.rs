//! State version upgrade: newer rules come in force at one entry of the log.

use crate::accounting::opening;
use crate::base::version::StateVersion;
use crate::products::national_goods;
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
    let before = state.version;
    state.version = before.max(to);
    if !before.has_doors() && state.version.has_doors() {
        national_goods::changes::begin_distribution(state);
    }
    if !before.has_accounting() && state.version.has_accounting() {
        opening::begin(state);
    }
    Outcome::Done
}
