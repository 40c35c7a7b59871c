//! Tests of the number plan, routing and dispatch to the home province.
//!
//! All files of this directory form one test binary, which builds faster than several.

#![expect(clippy::disallowed_methods, reason = "tests do not run in the simulator")]

mod batch;
mod dispatch;
mod http;
mod national_plan;
mod route;
mod virtual_time;
