//! The cluster launcher: runs the nodes of several provinces and the simulators of the external systems on this
//! machine.
//!
//! The demo, the sandbox, the benchmark, the system tests and `mpss-chaos` all use it.
//!
//! ```text
//!  Plan ─▶ Cluster ─┬─▶ addresses, secrets, certificates, one configuration file per node
//!                   ├─▶ Node: a child process, or threads of this process
//!                   ├─▶ simulators, on threads of this process
//!                   └─▶ API client, which selects the listener and the credential ─▶ Ledgers
//! ```

mod agent_cash;
pub mod clocks;
mod cluster;
mod config;
pub mod credentials;
mod data_dir;
mod ledgers;
mod node;
mod partner_tls;
mod peer_tap;
mod plan;
pub mod poll;
pub mod ports;
pub mod process;
pub mod reaper;
mod simulators;
mod sp_events;
mod threads;

pub use cluster::Cluster;
pub use config::{Routes, Secret, Simulator};
pub use config::{institution, smpp_system_id};
pub use data_dir::DataDir;
pub use ledgers::Ledgers;
pub use mpss_cli::TrialBalance;
pub use node::{Addresses, Node};
pub use partner_tls::TlsListener;
pub use plan::{Adapter, Mode, Plan, Runner};
pub use simulators::RailSimulators;
