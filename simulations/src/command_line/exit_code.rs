//! Exit codes of `mpss-sim`.

use crate::record::Verdict;

/// Exit code: all properties held.
pub(super) const PASSED: u8 = 0;
/// Exit code: a property was violated.
pub(super) const VIOLATED: u8 = 1;
/// Exit code: the run itself failed or did not reach the required coverage. This is not a pass.
pub(super) const INCONCLUSIVE: u8 = 2;

/// Returns the exit code for a verdict.
pub(super) const fn of(verdict: Verdict) -> u8 {
    match verdict {
        Verdict::Passed => PASSED,
        Verdict::Violated => VIOLATED,
        Verdict::Inconclusive => INCONCLUSIVE,
    }
}
