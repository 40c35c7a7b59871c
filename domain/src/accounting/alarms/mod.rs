//! Alarms (accounting 8.2). Most are read from the rows, and end when their cause does; those about something that happened once
//! are kept for a week.

pub mod holding;
pub(crate) mod raised;

/// Most alarms of one cause.
const OF_A_CODE_MAX: usize = 100;
