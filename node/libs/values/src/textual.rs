//! Values of `domain` that callers mostly use as text.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::ops::Deref;
use std::str::FromStr;

use mpss_domain::base::time::IdError;
use serde::{Serialize, Serializer};

use crate::text::Text;
use crate::value::{Format, InvalidValue, Value, ValueKind, string_value};

/// A type of `domain` whose `Display` and `FromStr` are its form in the API.
pub trait TextForm: Clone + fmt::Display + FromStr<Err = IdError> {
    /// The kind that a parse error reports.
    const KIND: ValueKind;
    /// The description in the OpenAPI document.
    const FORMAT: Format;
}

/// A valid `T` with its text. It dereferences to the text, because ids and days mostly go into paths and links.
#[derive(Clone, PartialEq, Eq)]
pub struct Textual<T> {
    value: T,
    text: Text,
}

impl<T: TextForm> Textual<T> {
    /// Returns the value.
    #[must_use]
    pub fn value(&self) -> T {
        self.value.clone()
    }

    /// Returns the text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl<T: TextForm> Value for Textual<T> {
    type Parsed = T;
    const FORMAT: Format = T::FORMAT;

    fn parse_input(text: &str) -> Result<T, InvalidValue> {
        text.parse().map_err(|IdError(detail)| T::KIND.invalid(detail))
    }
}

string_value!(Textual<T>, T: TextForm);

impl<T: TextForm> FromStr for Textual<T> {
    type Err = InvalidValue;
    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        Self::parse_input(text).map(Self::from)
    }
}

impl<T: TextForm> From<T> for Textual<T> {
    fn from(value: T) -> Self {
        Self { text: Text::new(&value), value }
    }
}

impl<T: TextForm> From<&T> for Textual<T> {
    fn from(value: &T) -> Self {
        value.clone().into()
    }
}

impl<T> Deref for Textual<T> {
    type Target = str;
    fn deref(&self) -> &str {
        &self.text
    }
}

impl<T> Borrow<str> for Textual<T> {
    fn borrow(&self) -> &str {
        self
    }
}

/// Orders by text, which for ids, days and months is the order of time.
impl<T: Eq> Ord for Textual<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        str::cmp(self, other)
    }
}

impl<T: Eq> PartialOrd for Textual<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> fmt::Display for Textual<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self)
    }
}

impl<T> fmt::Debug for Textual<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self)
    }
}

impl<T> Serialize for Textual<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self)
    }
}
