//! The MPSS server.
//!
//! ```text
//!  listener ─▶ validation ─▶ routing ─▶ serving ─▶ home ─▶ Replica::propose ─▶ State::apply ─▶ outbox ─▶ gateway
//! ```
//!
//! Other crates implement these steps. Start at [`node::Node`], which assembles them into a running node,
//! and at [`capabilities::CAPABILITIES`], which lists what it serves.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run in the simulator"))]

pub mod build;
pub mod capabilities;
pub mod development;
pub mod docs;
mod openapi;

pub mod node;
pub mod telemetry;
