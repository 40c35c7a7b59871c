//! The platform's CSV dialect (accounting 3.2): a writer, and a reader that accesses columns by header name.

pub(crate) mod fields;
mod rows;
mod writer;

pub use rows::{Row, read};
pub use writer::{Cell, Writer};
