//! Acceptance tests of the business flows (source §6). A development tool, never linked into the server.
//!
//! Start at [`Script`].
//!
//! A [`Script`] is a validated list of steps in the language of `docs/reference/steps.md`. [`run`] executes it on a [`TestBed`],
//! which is either the simulator or a cluster of real nodes, and returns a [`RunResult`]. [`FLOWS`] has one script for
//! each flow of the specification.

mod flows;
mod interception;
mod interpreter;
pub mod report;
mod result;
mod script;
pub mod sp_signing;
mod test_bed;

pub use flows::{FLOWS, Flow, flow};
pub use interception::{Interceptor, MessageKind, MessageName};
pub use interpreter::run;
pub use result::*;
pub use script::{Mistake, Mistakes, Script, Topology, steps_line};
pub use test_bed::*;
