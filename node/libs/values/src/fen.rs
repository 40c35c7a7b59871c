//! Amounts that a request writes as an integer of fen.

use std::fmt;

use mpss_domain::Money;
use serde::de::{Error, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::{KnownFormat, Object, RefOr, Schema, SchemaFormat, Type};
use utoipa::{PartialSchema, ToSchema};

/// An amount in a request, in fen, from zero to [`Money::INPUT_MAX`]. The deserializer checks the bound, so a handler
/// cannot forget it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fen(Money);

impl Fen {
    /// Returns the amount.
    #[must_use]
    pub const fn money(self) -> Money {
        self.0
    }

    /// Returns the schema, which replaces every reference to this type in the OpenAPI document.
    #[must_use]
    pub fn request_schema() -> Object {
        Object::builder()
            .schema_type(Type::Integer)
            .format(Some(SchemaFormat::KnownFormat(KnownFormat::Int64)))
            .minimum(Some(0_i64))
            .maximum(Some(Money::INPUT_MAX.as_fen()))
            .build()
    }
}

impl Serialize for Fen {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_i64(self.0.as_fen())
    }
}

impl<'de> Deserialize<'de> for Fen {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_i64(FenVisitor)
    }
}

struct FenVisitor;

impl Visitor<'_> for FenVisitor {
    type Value = Fen;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "an integer of fen from 0 to {}", Money::INPUT_MAX.as_fen())
    }

    fn visit_i64<E: Error>(self, fen: i64) -> Result<Fen, E> {
        let amount = Money::fen(fen);
        if amount.is_valid_limit() { Ok(Fen(amount)) } else { Err(E::invalid_value(Unexpected::Signed(fen), &self)) }
    }

    fn visit_u64<E: Error>(self, fen: u64) -> Result<Fen, E> {
        self.visit_i64(i64::try_from(fen).unwrap_or(i64::MAX))
    }
}

impl PartialSchema for Fen {
    fn schema() -> RefOr<Schema> {
        Self::request_schema().into()
    }
}

impl ToSchema for Fen {}
