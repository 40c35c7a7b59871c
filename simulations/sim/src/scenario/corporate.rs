//! The section `[corporate]` of a scenario.

use serde::{Deserialize, Serialize};

/// Months of corporate pay by three companies. They replace the random workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Corporate {
    /// Number of billed months, from January 2026 on; 1 to 6. Further days follow until all companies have paid.
    pub months: u8,
    /// Number of each company's first members that have no account; 4 to 60. All subscribers are members too.
    pub members: u8,
    /// Whether a restore loses the first collections, a prepayment and a payout, which finance staff then book.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restore: bool,
}
