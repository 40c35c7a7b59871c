//! The built-in national number plan, with which a node routes correctly before another plan is loaded.

use std::sync::LazyLock;

use mpss_domain::NumberPlan;

use crate::plan_file::parse_plan;

/// Epoch of the built-in plan. Every plan activated later has a higher one.
pub const NATIONAL_PLAN_EPOCH: u64 = 1;

/// The built-in plan as CSV; `data/README.md` names its source.
pub const NATIONAL_PLAN_TEXT: &str = include_str!("../data/number-ranges.csv");

/// Returns the national number plan: edition 2312 of the open data set `phone.dat`, with 25 319 ranges.
#[must_use]
pub fn national_plan() -> NumberPlan {
    // Parse only once: a single process may start many nodes.
    static PLAN: LazyLock<NumberPlan> = LazyLock::new(|| {
        parse_plan(NATIONAL_PLAN_TEXT, NATIONAL_PLAN_EPOCH).expect("the embedded plan is read in a test")
    });
    PLAN.clone()
}
