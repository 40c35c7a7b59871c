//! Inbound interfaces of a node: public API, inter-province API, portals, SOAP, IVR and SMS.
//!
//! ```text
//!  socket ─▶ serve (connections, header time) ─▶ guard (in flight, deadline, panics) ─▶ http │ peer ─▶ home, serving
//! ```
//!
//! [`http`] is the public API, [`peer`] the provinces' own; `sms` understands what subscribers send by text, `ivr` what
//! they enter in a call, `portal` has pages for people. Both answer overload before anything has happened, and both say
//! in every answer whether something may have.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run in the simulator"))]

pub mod accept;
pub mod http;
pub mod intake;
pub mod isag;
pub mod peer;
pub mod serve;

pub mod guard;
pub mod in_flight;
pub mod ivr;
pub mod pacer;
mod places;
pub mod route_metrics;
mod slow_body;
mod unread_body;
pub mod whole_body;

#[cfg(test)]
mod proposals;

/// The stylesheet of all pages.
pub const STYLE: &str = include_str!("../templates/style.css");

pub use accept::{Accept, OtherEnd};
pub use http::TO_LEADER;
pub use serve::{ServeOptions, serve, serve_on};
