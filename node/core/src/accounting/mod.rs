//! The work of accounting around the log. What moves money is decided in `apply`; here files are written and read, and the
//! results of long work are proposed.

pub mod differences;
pub mod journal;
pub mod payout_files;
pub mod reports;
pub mod sheet;
pub mod statements;
