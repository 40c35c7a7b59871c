//! Alarms (accounting 8.2). Most are derived from the tables and clear with their cause. Alarms for one-time events are
//! stored for a week.

pub mod active;
pub(crate) mod raised;

/// Maximum number of alarms per cause.
const PER_CODE_MAX: usize = 100;
