//! Reports a value that differs between the reference model and the state.

use std::fmt::{Debug, Display};

pub(super) fn same<T: PartialEq + Debug>(out: &mut Vec<String>, what: impl Display, expected: &T, found: &T) {
    if expected != found {
        out.push(format!("{what}: expected {expected:?}, found {found:?}"));
    }
}
