//! A deserializer that changes one part of any value, or invents a whole value.
//!
//! It reads the value's encoding, in which integers have a fixed width. Where it has no input, it takes a value of the
//! same type from a [`Pool`], or builds one from boundary values. The inside of a newtype is never changed, because ids,
//! names and amounts are validated before they reach a command.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::Money;
use serde::de::value::{Error, U32Deserializer};
use serde::de::{
    DeserializeOwned, DeserializeSeed, EnumAccess, Error as _, MapAccess, SeqAccess, VariantAccess, Visitor,
};
use serde::{Deserializer, Serialize};

/// The API accepts no number above `i64::MAX`.
const UNSIGNED: &[i64] = &[0, 1, 2, 31, 100, 255, 1_000, 65_535, 1_000_000, 4_294_967_295, i64::MAX];
/// A signed number may be an amount in fen.
const SIGNED: &[i64] = &[0, 1, -1, 100, Money::INPUT_MAX.as_fen(), -Money::INPUT_MAX.as_fen()];
const TEXTS: &[&str] = &["", "a", " ", "0", "天翼支付，一二三四五六七八九十"];

/// A seeded generator of numbers (SplitMix64).
pub(super) struct Random(pub(super) u64);

impl Random {
    fn draw(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number below `end`.
    pub(super) fn below(&mut self, end: usize) -> usize {
        (self.draw() % end as u64) as usize
    }

    fn pick<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.below(values.len())]
    }
}

/// Encoded values, by the name of their type.
#[derive(Default)]
pub(super) struct Pool(BTreeMap<&'static str, BTreeSet<Vec<u8>>>);

impl Pool {
    /// Adds `value` and all its parts.
    pub(super) fn add<T: Serialize + DeserializeOwned>(&mut self, value: &T) {
        let bytes = encode(value);
        for (name, part) in parts_of::<T>(&bytes) {
            if !part.is_empty() {
                self.0.entry(name).or_default().insert(part.to_vec());
            }
        }
    }
}

/// Returns the names of the variants of the enum `T`.
pub(super) fn variants<T: DeserializeOwned>() -> &'static [&'static str] {
    let mut walker = Walker { variant: Some(0), ..Walker::new(None, &[], 0) };
    let _ = T::deserialize(&mut walker);
    walker.variants
}

/// Returns a value of the enum `T` with the tag `variant`, or `None` if the type rejects it. Earlier pools are preferred.
pub(super) fn invent<T: DeserializeOwned>(variant: usize, pools: &[&Pool], random: &mut Random) -> Option<T> {
    let mut walker = Walker { variant: Some(variant), ..Walker::new(None, pools, random.draw()) };
    T::deserialize(&mut walker).ok()
}

/// Returns `value` with one part replaced, or `None` if it has no parts or the type rejects the result.
pub(super) fn mutate<T: Serialize + DeserializeOwned>(value: &T, pools: &[&Pool], random: &mut Random) -> Option<T> {
    let bytes = encode(value);
    let lengths = parts_of::<T>(&bytes).into_iter().map(|(_, part)| part.len());
    let holes: Vec<(usize, usize)> = lengths.enumerate().skip(1).filter(|(_, length)| *length > 0).collect();
    if holes.is_empty() {
        return None;
    }
    let hole = Some(random.pick(&holes));
    let mut walker = Walker { hole, ..Walker::new(Some(bytes.as_slice()), pools, random.draw()) };
    T::deserialize(&mut walker).ok()
}

fn encode(value: &impl Serialize) -> Vec<u8> {
    bincode::serde::encode_to_vec(value, bincode::config::legacy()).expect("encoding to memory cannot fail")
}

fn parts_of<T: DeserializeOwned>(bytes: &[u8]) -> Vec<Part<'_>> {
    let mut walker = Walker::new(Some(bytes), &[], 0);
    T::deserialize(&mut walker).expect("a value is read from its own encoding");
    walker.parts
}

/// The type and the encoding of a part of a value. The encoding is empty if the part must not be replaced alone.
type Part<'a> = (&'static str, &'a [u8]);

struct Walker<'a> {
    /// The rest of the encoding, or `None` while a value is invented.
    input: Option<&'a [u8]>,
    /// The parts so far, each before its own parts.
    parts: Vec<Part<'a>>,
    /// The position among the parts, and the encoded length, of the part to replace.
    hole: Option<(usize, usize)>,
    /// The tag to give the outermost enum.
    variant: Option<usize>,
    /// The variants of that enum.
    variants: &'static [&'static str],
    pools: &'a [&'a Pool],
    random: Random,
}

impl<'a> Walker<'a> {
    fn new(input: Option<&'a [u8]>, pools: &'a [&'a Pool], seed: u64) -> Self {
        Self { input, parts: Vec::new(), hole: None, variant: None, variants: &[], pools, random: Random(seed) }
    }

    /// Visits one part: as the input has it, or replaced if it is the hole or there is no input.
    fn part<T>(&mut self, is_newtype: bool, visit: impl FnOnce(&mut Self) -> Result<T, Error>) -> Result<T, Error> {
        let name = std::any::type_name::<T>();
        let is_atom = is_newtype || name.starts_with("[u8;") || name.ends_with("Vec<u8>");
        let position = self.parts.len();
        let hidden: Part<'a> = (name, &[]);
        self.parts.push(hidden);
        let skipped = self.hole.filter(|(hole, _)| *hole == position).map(|(_, length)| length);
        let Some(input) = self.input.filter(|_| skipped.is_none()) else {
            let rest = self.input.zip(skipped).map(|(input, length)| &input[length..]);
            self.input = self.sample(name, is_atom);
            let value = visit(self);
            self.input = rest;
            return value;
        };
        let value = visit(self)?;
        let length = input.len() - self.input.unwrap_or_default().len();
        self.parts[position].1 = &input[..length];
        if is_atom {
            self.parts[position + 1..].fill(hidden);
        }
        Ok(value)
    }

    /// Returns an encoded value of the type `name`, or `None` if one is to be built.
    fn sample(&mut self, name: &str, is_atom: bool) -> Option<&'a [u8]> {
        if self.variant.is_some() || !is_atom && self.random.below(2) == 0 {
            return None;
        }
        let pools = self.pools;
        let mut chosen = None;
        for values in pools.iter().filter_map(|pool| pool.0.get(name)) {
            chosen = Some(values);
            if self.random.below(8) > 0 {
                break;
            }
        }
        let values = chosen?;
        values.iter().nth(self.random.below(values.len())).map(Vec::as_slice)
    }

    fn read(&mut self, length: usize) -> Option<&'a [u8]> {
        let (head, rest) = self.input?.split_at(length);
        self.input = Some(rest);
        Some(head)
    }

    fn read_array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.read(N)?.try_into().ok()
    }

    fn read_bytes(&mut self) -> Option<&'a [u8]> {
        let length = u64::from_le_bytes(self.read_array()?);
        self.read(length as usize)
    }

    fn flag(&mut self) -> bool {
        match self.read(1) {
            Some(byte) => byte[0] == 1,
            None => self.random.below(2) == 1,
        }
    }

    fn length(&mut self) -> usize {
        match self.read_array() {
            Some(bytes) => u64::from_le_bytes(bytes) as usize,
            None => self.random.pick(&[0, 1, 1, 2, 3]),
        }
    }

    fn boundary<N: TryFrom<i64>>(&mut self, values: &[i64]) -> N {
        loop {
            if let Ok(number) = N::try_from(self.random.pick(values)) {
                return number;
            }
        }
    }
}

macro_rules! numbers {
    ($($method:ident $visit:ident $number:ident $values:ident;)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.part(false, |walker| {
                let read = walker.read_array().map($number::from_le_bytes);
                visitor.$visit(read.unwrap_or_else(|| walker.boundary($values)))
            })
        })*
    };
}

impl<'de> Deserializer<'de> for &mut Walker<'_> {
    type Error = Error;

    numbers! {
        deserialize_u8 visit_u8 u8 UNSIGNED; deserialize_u16 visit_u16 u16 UNSIGNED;
        deserialize_u32 visit_u32 u32 UNSIGNED; deserialize_u64 visit_u64 u64 UNSIGNED;
        deserialize_u128 visit_u128 u128 UNSIGNED; deserialize_i8 visit_i8 i8 SIGNED;
        deserialize_i16 visit_i16 i16 SIGNED; deserialize_i32 visit_i32 i32 SIGNED;
        deserialize_i64 visit_i64 i64 SIGNED; deserialize_i128 visit_i128 i128 SIGNED;
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        unreachable!("a positional format is not self-describing")
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.part(false, |walker| visitor.visit_bool(walker.flag()))
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.part(false, |walker| match walker.read_bytes() {
            Some(bytes) => visitor.visit_str(std::str::from_utf8(bytes).map_err(Error::custom)?),
            None => visitor.visit_str(walker.random.pick(TEXTS)),
        })
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_str(visitor)
    }

    /// Hashes and keys have 32 bytes.
    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.part(false, |walker| visitor.visit_bytes(walker.read_bytes().unwrap_or(&[1; 32])))
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.part(false, |walker| if walker.flag() { visitor.visit_some(walker) } else { visitor.visit_none() })
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Error> {
        self.part(true, |walker| visitor.visit_newtype_struct(walker))
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.part(false, |walker| visitor.visit_seq(Items { left: walker.length(), walker }))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.part(false, |walker| visitor.visit_map(Items { left: walker.length(), walker }))
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, left: usize, visitor: V) -> Result<V::Value, Error> {
        self.part(false, |walker| visitor.visit_seq(Items { left, walker }))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(fields.len(), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.part(false, |walker| {
            let tag = if let Some(variant) = walker.variant.take() {
                walker.variants = variants;
                variant as u32
            } else if let Some(bytes) = walker.read_array() {
                u32::from_le_bytes(bytes)
            } else {
                walker.random.below(variants.len()) as u32
            };
            visitor.visit_enum(Variant { tag, walker })
        })
    }

    serde::forward_to_deserialize_any! { f32 f64 char identifier ignored_any }
}

/// The fields of a struct, the elements of a list or the entries of a map.
struct Items<'w, 'a> {
    left: usize,
    walker: &'w mut Walker<'a>,
}

impl<'de> SeqAccess<'de> for Items<'_, '_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Error> {
        if self.left == 0 {
            return Ok(None);
        }
        self.left -= 1;
        seed.deserialize(&mut *self.walker).map(Some)
    }
}

impl<'de> MapAccess<'de> for Items<'_, '_> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Error> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Error> {
        seed.deserialize(&mut *self.walker)
    }
}

struct Variant<'w, 'a> {
    tag: u32,
    walker: &'w mut Walker<'a>,
}

impl<'de> EnumAccess<'de> for Variant<'_, '_> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), Error> {
        Ok((seed.deserialize(U32Deserializer::<Error>::new(self.tag))?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'_, '_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(self.walker)
    }

    fn tuple_variant<V: Visitor<'de>>(self, left: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(Items { left, walker: self.walker })
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &'static [&'static str], visitor: V) -> Result<V::Value, Error> {
        self.tuple_variant(fields.len(), visitor)
    }
}
