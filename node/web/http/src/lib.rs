//! The HTTP layer that all listeners share: server, limits, request validation and problem documents.
//!
//! Start at [`guard`], which every request passes.
//!
//! ```text
//!  socket ─▶ serve (connection limit, header timeout) ─▶ guard (admission, timeout, panics) ─▶ handler
//! ```
//!
//! Under overload a request waits, or is rejected before it has any effect. Every error response says whether the
//! request may have been applied.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run in the simulator"))]

pub mod accept;
pub mod admission;
pub mod approval;
pub mod body;
mod connection_limit;
pub mod drain;
pub mod error_code;
pub mod failure_budget;
mod framing;
pub mod guard;
pub mod in_flight;
pub mod local_only;
pub mod log_throttle;
pub mod percent;
pub mod prefer;
pub mod problem;
pub mod proxies;
pub mod query;
pub mod rate_limit;
pub mod response;
pub mod route_metrics;
pub mod serve;
mod slow_body;
pub mod trace;
mod unread_body;
pub mod validation;

pub use accept::{Accept, RemoteEnd};
pub use error_code::ErrorCode;
pub use problem::Problem;
pub use serve::{ServeOptions, serve, serve_on};
