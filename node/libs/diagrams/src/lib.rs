//! Sequence diagrams and SVG drawing, for the console and the test reports.
//!
//! Start at [`sequence`].
//!
//! A drawing has no script and no inline style. The page that embeds it styles its CSS classes.

pub mod numbers;
mod repeats;
pub mod scale;
pub mod sequence;
pub mod svg;
