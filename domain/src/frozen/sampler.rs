//! A value of any type that can be read, made up as it is asked for, and told in words on the way.
//!
//! Numbers and texts count up, so that each field holds a value of its own; options are there, lists have one
//! element, and an enum is at its first variant, but for the one that the caller chose.

use std::collections::BTreeMap;
use std::fmt::Write;

use serde::de::value::{Error, U32Deserializer};
use serde::de::{DeserializeSeed, EnumAccess, IntoDeserializer, MapAccess, SeqAccess, VariantAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// Every enum that was met, with the names of its variants in their order.
pub(super) type Enums = BTreeMap<String, &'static [&'static str]>;

/// One made-up value in the making.
pub(super) struct Sampler<'a> {
    /// The variant of the outermost enum.
    variant: Option<u32>,
    next: u8,
    /// The value in words: names of fields and variants, no names of types.
    words: String,
    enums: &'a mut Enums,
}

/// A value whose outermost enum is at `variant`, and what it says in words.
///
/// # Panics
/// When the type refuses what is made up.
pub(super) fn sample<'de, T: Deserialize<'de>>(variant: Option<u32>, enums: &mut Enums) -> (T, String) {
    let mut sampler = Sampler { variant, next: 0, words: String::new(), enums };
    let value = T::deserialize(&mut sampler).expect("types of the domain take any value of their form");
    (value, sampler.words)
}

impl Sampler<'_> {
    fn count(&mut self) -> u8 {
        // Below 250, where a number takes one byte.
        self.next = self.next % 249 + 1;
        let _ = write!(self.words, "{}", self.next);
        self.next
    }
}

macro_rules! numbers {
    ($($method:ident $visit:ident $number:ty;)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            visitor.$visit(<$number>::from(self.count()))
        })*
    };
}

impl<'de> Deserializer<'de> for &mut Sampler<'_> {
    type Error = Error;

    numbers! {
        deserialize_u8 visit_u8 u8; deserialize_u16 visit_u16 u16; deserialize_u32 visit_u32 u32;
        deserialize_u64 visit_u64 u64; deserialize_u128 visit_u128 u128; deserialize_i16 visit_i16 i16;
        deserialize_i32 visit_i32 i32; deserialize_i64 visit_i64 i64; deserialize_i128 visit_i128 i128;
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        unreachable!("what is written by position knows its types")
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.words.push_str("true");
        visitor.visit_bool(true)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.words.push('"');
        let text = format!("t{}", self.count());
        self.words.push('"');
        visitor.visit_string(text)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_string(visitor)
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.words.push('b');
        visitor.visit_byte_buf(vec![self.count()])
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.words.push('?');
        visitor.visit_some(self)
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.words.push_str("()");
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.list(visitor, 1, "[]")
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.list(visitor, length, "()")
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.list(visitor, length, "()")
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.words.push('{');
        let value = visitor.visit_map(OneEntry { sampler: self, given: false })?;
        self.words.push('}');
        Ok(value)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.words.push('{');
        let value = visitor.visit_seq(Parts { sampler: self, names: fields, given: 0, length: fields.len() })?;
        self.words.push('}');
        Ok(value)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        // Two enums of one name are told apart by where their variants begin.
        let key = match self.enums.get(name) {
            Some(known) if *known != variants => format!("{name} of {}", variants[0]),
            _ => name.to_owned(),
        };
        self.enums.insert(key, variants);
        let variant = self.variant.take().unwrap_or(0);
        self.words.push_str(variants[variant as usize]);
        visitor.visit_enum(Chosen { sampler: self, variant })
    }

    serde::forward_to_deserialize_any! { i8 f32 f64 char bytes unit_struct identifier ignored_any }
}

impl Sampler<'_> {
    fn list<'de, V: Visitor<'de>>(&mut self, visitor: V, length: usize, around: &str) -> Result<V::Value, Error> {
        self.words.push_str(&around[..1]);
        let value = visitor.visit_seq(Parts { sampler: self, names: &[], given: 0, length })?;
        self.words.push_str(&around[1..]);
        Ok(value)
    }
}

/// The fields of a struct, or the elements of a list.
struct Parts<'s, 'a> {
    sampler: &'s mut Sampler<'a>,
    names: &'static [&'static str],
    given: usize,
    length: usize,
}

impl<'de> SeqAccess<'de> for Parts<'_, '_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Error> {
        if self.given == self.length {
            return Ok(None);
        }
        if self.given > 0 {
            self.sampler.words.push(' ');
        }
        if let Some(name) = self.names.get(self.given) {
            let _ = write!(self.sampler.words, "{name}:");
        }
        self.given += 1;
        seed.deserialize(&mut *self.sampler).map(Some)
    }
}

struct OneEntry<'s, 'a> {
    sampler: &'s mut Sampler<'a>,
    given: bool,
}

impl<'de> MapAccess<'de> for OneEntry<'_, '_> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Error> {
        if std::mem::replace(&mut self.given, true) {
            return Ok(None);
        }
        seed.deserialize(&mut *self.sampler).map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Error> {
        self.sampler.words.push('=');
        seed.deserialize(&mut *self.sampler)
    }
}

struct Chosen<'s, 'a> {
    sampler: &'s mut Sampler<'a>,
    variant: u32,
}

impl<'de> EnumAccess<'de> for Chosen<'_, '_> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), Error> {
        let place: U32Deserializer<Error> = self.variant.into_deserializer();
        Ok((seed.deserialize(place)?, self))
    }
}

impl<'de> VariantAccess<'de> for Chosen<'_, '_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Error> {
        self.sampler.words.push(' ');
        seed.deserialize(self.sampler)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.sampler.words.push(' ');
        self.sampler.list(visitor, length, "()")
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &'static [&'static str], visitor: V) -> Result<V::Value, Error> {
        self.sampler.words.push(' ');
        self.sampler.deserialize_struct("", fields, visitor)
    }
}
