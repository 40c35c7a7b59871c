//! CSV in the dialect of all our files (accounting 3.2), written, and read by the names in its header.

pub(crate) mod fields;
mod rows;
mod writer;

pub use rows::{Row, read};
pub use writer::{Cell, Writer};
