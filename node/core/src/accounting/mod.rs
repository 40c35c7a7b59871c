//! The work of accounting around the log. What moves money is decided in `apply`; here files are written and read, and the
//! results of long work are proposed.

pub mod close;
pub mod journal;
