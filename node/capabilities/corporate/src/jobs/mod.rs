//! The jobs that a province's leader runs.

use mpss_core::supervision::LeaderJob;

mod phone_bills;

pub(crate) const JOBS: &[LeaderJob] = &[("phone bills", phone_bills::start)];
