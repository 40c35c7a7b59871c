//! Drawings and formatting for reports.

pub mod numbers;
mod repeats;
pub mod sequence;
pub mod svg;

/// The style sheet of all reports.
pub const STYLE: &str = include_str!("../../templates/style.css");
