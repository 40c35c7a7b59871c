//! The jobs that a province's leader runs.

use mpss_core::supervision::LeaderJob;

pub(crate) mod reports;
mod risk;

pub(crate) const JOBS: &[LeaderJob] = &[
    ("risk patterns", risk::start_search),
    ("risk backtests", risk::start_backtests),
    ("regulator reports", reports::start),
];
