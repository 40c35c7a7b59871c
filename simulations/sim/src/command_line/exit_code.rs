//! Exit codes of `mpss-sim`.

use crate::record::RunResult;

/// Exit code: all properties held.
pub(super) const PASSED: u8 = 0;
/// Exit code: a property was violated.
pub(super) const VIOLATED: u8 = 1;
/// Exit code: the run itself failed or did not reach the required coverage. This is not a pass.
pub(super) const INCONCLUSIVE: u8 = 2;

/// Returns the exit code for a result.
pub(super) const fn of(check_result: RunResult) -> u8 {
    match check_result {
        RunResult::Passed => PASSED,
        RunResult::Violated => VIOLATED,
        RunResult::Inconclusive => INCONCLUSIVE,
    }
}
