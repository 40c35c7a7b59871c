//! The description of an approval request for its checker.

use crate::builder::{Cell, Table};

/// What an approval request will change.
#[derive(Default)]
pub struct Description {
    /// The record that the request is about.
    pub subject: Cell,
    /// Further labelled values.
    pub facts: Vec<(&'static str, Cell)>,
    /// Tables with their headings.
    pub tables: Vec<(&'static str, Table)>,
    /// The fields of the request's changes that this covers. All others must still be shown.
    pub covered: &'static [&'static str],
}
