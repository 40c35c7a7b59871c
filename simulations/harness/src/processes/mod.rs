//! Test harness for a cluster of real processes, shared by the system tests and `mpss-chaos`.
//!
//! ```text
//!  test_cluster, external ─▶ launcher ─▶ nodes and simulators
//!
//!  harness ─▶ API client ─▶ nodes        reconcile: compares what was acknowledged with all nodes afterwards
//! ```
//!
//! Nothing here waits for a fixed time: everything polls with a backoff until a condition holds or a timeout expires.
//! It uses real clocks, apart from the fixed start of business time in [`clock`].

pub mod clock;
pub mod deliveries;
pub mod executable;
pub mod external;
pub mod harness;
pub mod number_table;
pub mod reconcile;
pub mod seeded;
pub mod test_cluster;

pub use crate::launcher::{poll, ports, process, reaper};
