//! An MPSS node.
//!
//! ```text
//!  channel ─▶ intake ─▶ routing ─▶ serving ─▶ home ─▶ Replica::propose ─▶ State::apply ─▶ outbox ─▶ gateway
//! ```
//!
//! One folder for each step. [`node::Node`] puts them together for one process; [`command_line`] is
//! what a person types.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run in the simulator"))]

pub mod command_line;
pub mod node;
pub mod telemetry;
