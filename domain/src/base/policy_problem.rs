//! Violated relations between the fields of a policy.

use std::fmt;

/// What a key must satisfy besides its type and range. It is displayed as the words after the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Relation {
    /// The value must not be above that of this key of the same table.
    NotAbove(&'static str),
    /// The value must not be below that of this key of the same table.
    NotBelow(&'static str),
    /// The value must be below that of this key of the same table.
    Below(&'static str),
    /// Another requirement, in Chinese and in English.
    Other(&'static str, &'static str),
}

impl Relation {
    /// Returns the name of the other key, if there is one.
    #[must_use]
    pub const fn other_key(self) -> Option<&'static str> {
        match self {
            Self::NotAbove(name) | Self::NotBelow(name) | Self::Below(name) => Some(name),
            Self::Other(..) => None,
        }
    }
}

impl fmt::Display for Relation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotAbove(name) => write!(f, "must not be above {name}"),
            Self::NotBelow(name) => write!(f, "must not be below {name}"),
            Self::Below(name) => write!(f, "must be below {name}"),
            Self::Other(_, english) => f.write_str(english),
        }
    }
}

/// A field that contradicts another field of its section.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PolicyProblem {
    /// The field's key, relative to its section, such as `velocity.refuse_above`.
    pub key: &'static str,
    /// The requirement that it violates.
    pub relation: Relation,
}

impl PolicyProblem {
    /// Returns a problem for each check that does not hold. A check is its result, a key and a relation.
    pub fn failed(checks: impl IntoIterator<Item = (bool, &'static str, Relation)>) -> Vec<Self> {
        checks.into_iter().filter(|(holds, ..)| !holds).map(|(_, key, relation)| Self { key, relation }).collect()
    }
}
