//! Simulation reports: HTML pages for a run and for a sweep, a terminal explanation, and the JSON record behind them.
//!
//! ```text
//!  run ─▶ Record ─▶ json ─▶ html        one self-contained page
//!                       ├─▶ explain     lines in the terminal
//!                       ├─▶ junit       XML for a CI server
//!                       └─▶ sweep ─▶ sweep_html
//! ```
//!
//! A report depends only on the record and never affects a run. Coordinates are whole pixels, so that drawings are
//! identical on every machine.

use mpss_diagrams::{numbers, scale, svg};

pub mod coverage;
pub mod explain;
pub mod exploration_html;
pub mod figures;
pub mod html;
pub mod json;
pub mod junit;
pub mod machines;
pub mod sweep;
pub mod sweep_html;

mod distribution;
mod labels;
mod lanes;
mod order_diagram;
mod panels;
mod timeline;

#[cfg(test)]
mod page_tests;
#[cfg(test)]
mod sample;
