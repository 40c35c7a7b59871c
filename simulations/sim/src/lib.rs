//! Deterministic simulation of a whole deployment from one seed: the production nodes, in one process and in virtual
//! time.
//!
//! Start at [`scenario`], which describes a run, and [`oracle`], which checks it.
//!
//! ```text
//!  scenario, seed ─▶ world (clock, randomness, network, disks) ─▶ country (provinces × replicas, SPs, SMSC)
//!                                                                    ▲ workload        ▲ fault injection
//!                                                                    └──── trace ──────┴──▶ oracle ─▶ record
//! ```
//!
//! Only the clock, randomness, network, disk and process boundaries are simulated; everything else is production code.
//! Each run needs its own OS process. The same binary and seed produce the same trace, byte for byte.
//!
//! [`chaos`] runs a deployment of real processes on real sockets, for behaviour that cannot be simulated.

mod access;
pub mod chaos;
pub mod command_line;
pub mod country;
pub mod exploration;
pub mod external;
pub mod faults;
pub mod http_layer;
pub mod oracle;
pub mod record;
pub mod reference;
pub mod report;
pub mod run;
pub mod scenario;
mod steps;
mod stories;
pub mod tally;
pub mod workload;
pub mod world;
