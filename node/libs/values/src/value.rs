//! What all value types have in common.

use std::borrow::Cow;
use std::fmt;

use utoipa::openapi::{KnownFormat, Object, SchemaFormat, Type};

/// A value that the API writes as a JSON string.
pub trait Value: fmt::Display + Sized {
    /// What a handler makes of the value in a request; usually a type of `domain`.
    type Parsed;

    /// The description of the value in the OpenAPI document.
    const FORMAT: Format;

    /// Parses the value in a request.
    ///
    /// # Errors
    /// Returns the rule that `text` violates. The error never echoes `text`.
    fn parse_input(text: &str) -> Result<Self::Parsed, InvalidValue>;
}

/// The error for a string that is not a value of the expected type.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{detail}")]
pub struct InvalidValue {
    /// What was expected. It selects the error code.
    pub kind: ValueKind,
    /// The rule that the string violates.
    pub detail: Cow<'static, str>,
}

/// A family of value types with one error code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ValueKind {
    /// An amount of money.
    Amount,
    /// A time, a day or a month.
    Time,
    /// An identifier.
    Id,
    /// A subscriber's number.
    PhoneNumber,
    /// One of a fixed set of names.
    Choice,
}

impl ValueKind {
    pub(crate) fn invalid(self, detail: impl Into<Cow<'static, str>>) -> InvalidValue {
        InvalidValue { kind: self, detail: detail.into() }
    }
}

/// The description of a value type in the OpenAPI document.
#[derive(Debug, Clone, Copy)]
pub struct Format {
    /// The name of its schema.
    pub name: &'static str,
    /// A valid value.
    pub example: &'static str,
    /// The strings that are values.
    pub syntax: Syntax,
}

/// The strings that are values of a type.
#[derive(Debug, Clone, Copy)]
pub enum Syntax {
    /// A named enumeration.
    Choice {
        /// What the names stand for.
        description: &'static str,
        /// All names.
        names: &'static [&'static str],
    },
    /// The code of a province or of the national platform.
    Province,
    /// An RFC 3339 date.
    Date,
    /// An RFC 3339 time.
    DateTime,
    /// The strings that match a regular expression as a whole.
    Pattern(fn() -> String),
}

impl Format {
    /// Returns the schema for responses. It has no pattern, which would tie clients to the current formats.
    #[must_use]
    pub fn response_schema(&self) -> Object {
        let mut schema = Object::with_type(Type::String);
        schema.example = Some(self.example.into());
        match self.syntax {
            Syntax::Choice { description, names } => {
                schema.description = Some(description.trim().to_owned());
                schema.enum_values = Some(names.iter().map(|name| (*name).into()).collect());
            }
            Syntax::Date => schema.format = Some(SchemaFormat::KnownFormat(KnownFormat::Date)),
            Syntax::DateTime => schema.format = Some(SchemaFormat::KnownFormat(KnownFormat::DateTime)),
            Syntax::Province | Syntax::Pattern(_) => {}
        }
        schema
    }

    /// Returns the schema for requests, with which a client can validate a value before sending it.
    #[must_use]
    pub fn request_schema(&self) -> Object {
        let mut schema = self.response_schema();
        match self.syntax {
            Syntax::Pattern(pattern) => schema.pattern = Some(format!("^{}$", pattern())),
            Syntax::Province => schema.enum_values = Some(crate::patterns::provinces().map(Into::into).collect()),
            Syntax::Choice { .. } | Syntax::Date | Syntax::DateTime => {}
        }
        schema
    }
}

/// Implements `Deserialize` with `FromStr`, and the schema with [`Value::FORMAT`].
macro_rules! string_value {
    ($type:ty $(, $parameter:ident: $bound:path)?) => {
        impl<'de $(, $parameter: $bound)?> serde::Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                match <$crate::Text as serde::Deserialize<'de>>::deserialize(deserializer) {
                    Ok(text) => <Self as std::str::FromStr>::from_str(&text).map_err(serde::de::Error::custom),
                    Err(error) => Err(error),
                }
            }
        }

        impl$(<$parameter: $bound>)? utoipa::PartialSchema for $type {
            fn schema() -> utoipa::openapi::RefOr<utoipa::openapi::Schema> {
                <Self as $crate::Value>::FORMAT.response_schema().into()
            }
        }

        impl$(<$parameter: $bound>)? utoipa::ToSchema for $type {
            fn name() -> std::borrow::Cow<'static, str> {
                <Self as $crate::Value>::FORMAT.name.into()
            }
        }
    };
}

pub(crate) use string_value;
