//! A fixed start for business time, so that no run depends on the time of day.
//!
//! Daily limits and password counters reset, and the books close, at midnight in China. Child processes therefore get a
//! clock offset that puts the start of this process at noon. Timeouts and signatures still use the system clock. Builds
//! without the `mutants` feature ignore the offset.

use std::sync::LazyLock;
use std::time::UNIX_EPOCH;

/// 2026-11-23T12:00:00+08:00, in ms since 1970.
pub(super) const START_MS: i64 = 1_795_406_400_000;

/// Returns business time minus system time, in ms. The value is the same for the lifetime of this process.
#[must_use]
pub fn offset_ms() -> i64 {
    static OFFSET_MS: LazyLock<i64> = LazyLock::new(|| {
        let now_ms = UNIX_EPOCH.elapsed().ok().and_then(|age| i64::try_from(age.as_millis()).ok());
        START_MS - now_ms.expect("the system clock is after 1970")
    });
    *OFFSET_MS
}
