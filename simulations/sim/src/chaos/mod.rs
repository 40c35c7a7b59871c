//! Chaos testing: runs a deployment of real `mpss` processes under process, network and disk faults, and checks what
//! its clients observed.
//!
//! ```text
//!  seed ─▶ schedule ─▶ injector ─▶ processes (SIGKILL, SIGSTOP)   disks (full, failing syncs)
//!                         └──────▶ network: a proxy on every link between two machines
//!  seed ─▶ workload ─▶ clients ─▶ history ─▶ log positions, replayed responses ─┐
//!                          └────▶ record  ─▶ books, orders, deliveries ─────────┴─▶ report
//! ```
//!
//! The seed determines all choices but not the timing, so two runs of a seed are similar but not identical. A fault
//! counts only if its effect was observed; a run in which some kind of fault had no effect is inconclusive.

mod arguments;
mod caller;
mod disk;
pub mod failover;
pub mod fault;
pub mod fault_injector;
pub mod history;
mod network;
pub mod positions;
pub mod proxy;
pub mod report;
mod run;
pub mod schedule;
mod sync_errors;
mod watch;
pub mod workload;

pub use arguments::{Arguments, command};
pub use report::ChaosReport;
pub use run::{ChaosPlan, run};
