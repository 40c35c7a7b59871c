//! The core of a node: the logic of the home province and the serving province, and the actors that deliver committed
//! effects.
//!
//! Start at [`serving`], where a purchase begins.
//!
//! ```text
//!  channels ─▶ serving ─▶ home ─▶ Replica::propose ─▶ State::apply ─▶ effects ─▶ effect_worker, outbox ─▶ gateways
//! ```
//!
//! This crate serves no requests itself: the channels deliver them, and the node binary wires the parts together.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run in the simulator"))]

pub mod accounting;
pub mod actors;
pub mod alarms;
pub mod amount;
pub mod balance;
pub mod body_budget;
pub mod caller;
pub mod context;
pub mod disputes;
pub mod drain;
pub mod effect_worker;
pub mod env;
pub mod external;
pub mod fuzz;
pub mod go_live;
pub mod home;
pub mod home_keys;
pub mod isag_sps;
pub mod jobs;
pub mod nation;
pub mod outbox;
mod password_request;
pub mod recipients;
pub mod request_error;
pub mod self_service;
pub mod service_levels;
pub mod serving;
pub mod sms;
pub mod staff;
pub mod statistics;
pub mod streams;
pub mod supervision;
pub mod topology;
pub mod traces;

#[cfg(test)]
extern crate self as mpss_core;
/// The test fixture shared with dependent crates. Included by path, because unit tests cannot use a crate that depends
/// on this one.
#[cfg(test)]
#[path = "../../../simulations/test-province/src/lib.rs"]
#[allow(unreachable_pub, dead_code, reason = "other crates use the rest")]
mod test_province;
