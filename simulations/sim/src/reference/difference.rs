//! Reports a value that differs between the reference model and the state.

use std::fmt::{Debug, Display};

pub(super) fn same<T: PartialEq + Debug>(out: &mut Vec<String>, what: impl Display, expected: &T, found: &T) {
    if expected != found {
        out.push(format!("{what}: expected {expected:?}, found {found:?}"));
    }
}

/// Like [`same`], but names only the fields that differ.
pub(super) fn same_row<T: PartialEq + Debug>(out: &mut Vec<String>, what: impl Display, expected: &T, found: &T) {
    if expected == found {
        return;
    }
    let expected = fields(expected);
    let found = fields(found);
    let only_in = |one: &[String], other: &[String]| {
        one.iter().filter(|field| !other.contains(field)).cloned().collect::<Vec<_>>().join(" ")
    };
    out.push(format!("{what}: expected {} found {}", only_in(&expected, &found), only_in(&found, &expected)));
}

/// Splits the debug output of a struct into its fields.
fn fields(row: &impl Debug) -> Vec<String> {
    let mut fields: Vec<String> = Vec::new();
    for line in format!("{row:#?}").lines() {
        let starts_field = line.strip_prefix("    ").is_some_and(|rest| rest.starts_with(char::is_alphabetic));
        match fields.last_mut().filter(|_| !starts_field && line.starts_with(' ')) {
            Some(field) => field.push_str(line.trim()),
            None => fields.push(line.trim().to_owned()),
        }
    }
    fields
}
