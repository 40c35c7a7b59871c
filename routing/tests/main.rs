//! Tests of the number plan, routes and dispatch to the home province.
//!
//! All files of this directory form one test program, which is faster to build than several.

#![expect(clippy::disallowed_methods, reason = "tests do not run in the simulator")]

mod dispatch;
mod http;
mod national_plan;
mod route;
mod virtual_time;
