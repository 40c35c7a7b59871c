//! Acceptance tests of the business flows (source §6). A development tool, never linked into the server.
//!
//! Start at [`Script`].
//!
//! A [`Script`] is a validated list of steps in the language of `docs/reference/steps.md`. [`run`] executes it on a [`TestBed`],
//! which is the simulator, a cluster of real nodes or a deployed nation, and returns a [`RunResult`]. [`FLOWS`] has one script for
//! each flow of the specification.

mod books;
mod flows;
mod interception;
mod interpreter;
pub mod report;
mod result;
mod script;
pub mod sp_signing;
mod test_bed;

pub use books::{Books, Names, cdr_word, ledger_account_name};
pub use flows::{FLOWS, Flow, flow};
pub use interception::{Interceptor, MessageKind, MessageName};
pub use interpreter::{INTERRUPTED, run, unperformed};
pub use result::*;
pub use script::step::Step;
pub use script::{Given, Mistake, Mistakes, Script, Topology, Treatment, steps_line};
pub use test_bed::*;
