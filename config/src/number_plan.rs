//! The number plan a new group begins with.

use serde::Deserialize;

use crate::check::number;
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] =
    &[Key { path: "number_plan.file", kind: Kind::FileOrEmpty }, number("number_plan.epoch", 1, 1_000_000_000, "")];

/// The number plan.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NumberPlanSettings {
    /// CSV file with the number plan to activate if the state has none; empty for the built-in national plan.
    pub file: String,
    /// Epoch of that plan. Each later plan needs a higher one.
    pub epoch: u64,
}
