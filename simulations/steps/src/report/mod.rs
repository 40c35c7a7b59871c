//! Reports of [`RunResult`](crate::RunResult)s, and the style that the simulator's reports share.
//!
//! ```text
//!  RunResult ─▶ timeline ─┬─▶ case_diagram ─▶ cases ─▶ pages   HTML
//!                         └─▶ text ─▶ junit                    terminal, XML
//! ```
//!
//! The pages show Chinese and English side by side, are well-formed XML, and need no script. Times are shown in seconds
//! since the first step.

mod case_diagram;
mod cases;
pub mod junit;
mod pages;
mod text;
mod timeline;

#[cfg(test)]
mod tests;

pub use case_diagram::{lifeline, party_name};
pub use cases::{cases, rendered};
pub use pages::{Report, SkipCause, flow_page, page, provinces, skip_causes};
pub use text::step_lines;

/// The style sheet of all reports.
pub const STYLE: &str = include_str!("../../templates/style.css");
