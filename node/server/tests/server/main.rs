//! Tests of the endpoints and pages of all capabilities against a real replica. They are one program, because each
//! program is linked separately.

#![allow(clippy::unwrap_used, clippy::disallowed_methods, reason = "tests, which do not run in the simulator")]

mod api;
mod node;
mod pages;
