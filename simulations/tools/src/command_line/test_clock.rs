//! Clock offset with which the system tests start business time at a fixed instant.

use std::sync::Arc;

use mpss_harness::launcher::process::CLOCK_OFFSET_VARIABLE;
use mpss_runtime::{Clock, MovableClock};

/// Returns `system` with business time shifted by `MPSS_TEST_CLOCK_OFFSET_MS`.
///
/// Only builds with the `mutants` feature read the variable; all others return `system` unchanged.
pub(super) fn with_test_offset(system: Arc<dyn Clock>) -> Arc<dyn Clock> {
    if mpss_mutants::IS_AVAILABLE
        && let Some(offset_ms) = std::env::var(CLOCK_OFFSET_VARIABLE).ok().and_then(|text| text.parse().ok())
    {
        return MovableClock::new(system, offset_ms);
    }
    system
}
