//! Values in requests.

use std::fmt;
use std::marker::PhantomData;
use std::ops::Deref;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::text::Text;
use crate::value::{InvalidValue, Value};

/// A field of a request that must hold a `T`. The type selects both the parser and the schema.
///
/// The handler parses it, not the deserializer. So an invalid value gets the error code of its type, a bad line of a
/// batch fails alone, and a page can forward what a person has typed.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(transparent, bound = "")]
pub struct Input<T> {
    #[schema(value_type = String)]
    text: Text,
    #[serde(skip)]
    value: PhantomData<T>,
}

impl<T: Value> Input<T> {
    /// Creates a field that holds `value`.
    pub fn of(value: impl Into<T>) -> Self {
        Self { text: Text::new(&value.into()), value: PhantomData }
    }

    /// Parses the field.
    ///
    /// # Errors
    /// Returns the rule that the field violates.
    pub fn value(&self) -> Result<T::Parsed, InvalidValue> {
        T::parse_input(&self.text)
    }

    /// Returns the field as it was sent.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl<T: Value> From<T> for Input<T> {
    fn from(value: T) -> Self {
        Self::of(value)
    }
}

impl<T> From<&str> for Input<T> {
    fn from(text: &str) -> Self {
        Self { text: text.into(), value: PhantomData }
    }
}

impl<T> From<String> for Input<T> {
    fn from(text: String) -> Self {
        text.as_str().into()
    }
}

/// The empty string, which is no valid value.
impl<T> Default for Input<T> {
    fn default() -> Self {
        "".into()
    }
}

impl<T> Deref for Input<T> {
    type Target = str;
    fn deref(&self) -> &str {
        &self.text
    }
}

impl<T> fmt::Display for Input<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self)
    }
}

impl<T> fmt::Debug for Input<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.text.as_str(), f)
    }
}
