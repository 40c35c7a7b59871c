//! Digests for detecting replica divergence: a running digest over log entries, and a content digest over all rows.
//!
//! Values are hashed through serde in a fixed encoding (little-endian, 64-bit lengths, variants by index), so digests
//! do not depend on the machine or the compiler.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::ser::Serialize;
use serde::{Deserialize, Serializer, ser};
use xxhash_rust::xxh3::Xxh3;

/// Number of recent log entries whose digest is kept for comparison with the leader's.
pub const DIGESTS_KEPT: usize = 4_096;

/// The digests of the last [`DIGESTS_KEPT`] log entries.
#[derive(Debug, Clone, Default, serde::Serialize, Deserialize)]
pub(crate) struct DigestRing(Arc<VecDeque<(u64, u128)>>);

impl DigestRing {
    pub(crate) fn push(&mut self, index: u64, digest: u128) {
        let ring = Arc::make_mut(&mut self.0);
        if ring.len() == DIGESTS_KEPT {
            ring.pop_front();
        }
        ring.push_back((index, digest));
    }

    pub(crate) fn at(&self, index: u64) -> Option<u128> {
        self.0.binary_search_by_key(&index, |entry| entry.0).ok().map(|at| self.0[at].1)
    }
}

/// Incremental digest of the log entry being applied. The buffer holds the output of one command only, so it stays in
/// the CPU cache. It is reused and is not part of the replicated state.
#[derive(Default)]
pub(crate) struct EntryDigest {
    bytes: Vec<u8>,
    hasher: Xxh3,
}

impl Clone for EntryDigest {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl std::fmt::Debug for EntryDigest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EntryDigest").finish_non_exhaustive()
    }
}

impl EntryDigest {
    pub(crate) fn feed<T: Serialize + ?Sized>(&mut self, value: &T) {
        feed(&mut self.bytes, value);
    }

    /// Flushes the output of the finished command into the hash.
    pub(crate) fn end_command(&mut self) {
        self.hasher.update(&self.bytes);
        self.bytes.clear();
    }

    /// Returns the digest of the entry, chained to the previous digest `before`, and resets the hasher.
    pub(crate) fn chain(&mut self, before: u128) -> u128 {
        self.feed(&before);
        self.end_command();
        let digest = self.hasher.digest128();
        self.hasher.reset();
        digest
    }
}

/// Streaming digest of a sequence of values of any size.
#[derive(Default)]
pub(crate) struct ContentDigest(BufferedHasher);

impl ContentDigest {
    pub(crate) fn feed<T: Serialize>(&mut self, value: &T) {
        feed(&mut self.0, value);
    }

    pub(crate) fn finish(mut self) -> u128 {
        self.0.flush();
        self.0.hasher.digest128()
    }
}

/// A write buffer in front of the hasher, which is faster on large chunks.
#[derive(Default)]
struct BufferedHasher {
    bytes: Vec<u8>,
    hasher: Xxh3,
}

/// Buffer size at which [`BufferedHasher`] is flushed, in bytes.
const CHUNK_BYTES: usize = 16 << 10;

impl BufferedHasher {
    fn flush(&mut self) {
        self.hasher.update(&self.bytes);
        self.bytes.clear();
    }
}

pub(crate) fn feed<B: Bytes, T: Serialize + ?Sized>(bytes: &mut B, value: &T) {
    value.serialize(Feed(bytes)).expect("all state types can be digested");
}

/// A sink for serialized bytes.
pub(crate) trait Bytes {
    fn put(&mut self, bytes: &[u8]);

    /// Called with the name of a struct before its bytes are written.
    fn begins(&mut self, _name: &'static str) {}
}

impl Bytes for Vec<u8> {
    fn put(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }
}

impl Bytes for BufferedHasher {
    fn put(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
        if self.bytes.len() >= CHUNK_BYTES {
            self.flush();
        }
    }
}

struct Feed<'a, B>(&'a mut B);

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct FeedError(String);

impl ser::Error for FeedError {
    fn custom<T: std::fmt::Display>(message: T) -> Self {
        Self(message.to_string())
    }
}

macro_rules! feed_numbers {
    ($($method:ident $number:ty,)*) => {$(
        fn $method(self, value: $number) -> Result<(), FeedError> {
            self.0.put(&value.to_le_bytes());
            Ok(())
        }
    )*};
}

impl<'a, B: Bytes> Serializer for Feed<'a, B> {
    type Ok = ();
    type Error = FeedError;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    feed_numbers! {
        serialize_i8 i8, serialize_i16 i16, serialize_i32 i32, serialize_i64 i64, serialize_i128 i128,
        serialize_u8 u8, serialize_u16 u16, serialize_u32 u32, serialize_u64 u64, serialize_u128 u128,
    }

    fn serialize_bool(self, value: bool) -> Result<(), FeedError> {
        self.serialize_u8(u8::from(value))
    }

    fn serialize_f32(self, _: f32) -> Result<(), FeedError> {
        Err(ser::Error::custom("the state holds no floats"))
    }

    fn serialize_f64(self, _: f64) -> Result<(), FeedError> {
        Err(ser::Error::custom("the state holds no floats"))
    }

    fn serialize_char(self, value: char) -> Result<(), FeedError> {
        self.serialize_u32(u32::from(value))
    }

    fn serialize_str(self, value: &str) -> Result<(), FeedError> {
        self.serialize_bytes(value.as_bytes())
    }

    fn serialize_bytes(self, value: &[u8]) -> Result<(), FeedError> {
        self.0.put(&(value.len() as u64).to_le_bytes());
        self.0.put(value);
        Ok(())
    }

    fn serialize_none(self) -> Result<(), FeedError> {
        self.serialize_u8(0)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), FeedError> {
        self.0.put(&[1]);
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<(), FeedError> {
        Ok(())
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<(), FeedError> {
        Ok(())
    }

    fn serialize_unit_variant(self, _: &'static str, number: u32, _: &'static str) -> Result<(), FeedError> {
        self.serialize_u32(number)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: &'static str, value: &T) -> Result<(), FeedError> {
        self.0.begins(name);
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        number: u32,
        _: &'static str,
        value: &T,
    ) -> Result<(), FeedError> {
        self.0.put(&number.to_le_bytes());
        value.serialize(self)
    }

    fn serialize_seq(self, len: Option<usize>) -> Result<Self, FeedError> {
        let len = len.ok_or_else(|| <FeedError as ser::Error>::custom("every sequence knows its length"))?;
        self.0.put(&(len as u64).to_le_bytes());
        Ok(self)
    }

    fn serialize_tuple(self, _: usize) -> Result<Self, FeedError> {
        Ok(self)
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Self, FeedError> {
        Ok(self)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        number: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Self, FeedError> {
        self.0.put(&number.to_le_bytes());
        Ok(self)
    }

    fn serialize_map(self, len: Option<usize>) -> Result<Self, FeedError> {
        self.serialize_seq(len)
    }

    fn serialize_struct(self, name: &'static str, _: usize) -> Result<Self, FeedError> {
        self.0.begins(name);
        Ok(self)
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        number: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Self, FeedError> {
        self.0.put(&number.to_le_bytes());
        Ok(self)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

macro_rules! feed_compounds {
    ($($compound:ident $method:ident $(($key:ty))?,)*) => {$(
        impl<B: Bytes> ser::$compound for Feed<'_, B> {
            type Ok = ();
            type Error = FeedError;
            fn $method<T: Serialize + ?Sized>(&mut self, $(_: $key,)? value: &T) -> Result<(), FeedError> {
                value.serialize(Feed(self.0))
            }
            fn end(self) -> Result<(), FeedError> {
                Ok(())
            }
        }
    )*};
}

feed_compounds! {
    SerializeSeq serialize_element,
    SerializeTuple serialize_element,
    SerializeTupleStruct serialize_field,
    SerializeTupleVariant serialize_field,
    SerializeStruct serialize_field (&'static str),
    SerializeStructVariant serialize_field (&'static str),
}

impl<B: Bytes> ser::SerializeMap for Feed<'_, B> {
    type Ok = ();
    type Error = FeedError;
    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), FeedError> {
        key.serialize(Feed(self.0))
    }
    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), FeedError> {
        value.serialize(Feed(self.0))
    }
    fn end(self) -> Result<(), FeedError> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::money::Money;

    fn digest_of(value: &impl Serialize) -> u128 {
        let mut digest = ContentDigest::default();
        digest.feed(value);
        digest.finish()
    }

    #[test]
    fn different_values_have_different_digests() {
        let values = [
            digest_of(&("ab", "c")),
            digest_of(&("a", "bc")),
            digest_of(&vec![Some(1_u8)]),
            digest_of(&vec![None::<u8>, None]),
            digest_of(&(1_u8, 1_u8)),
            digest_of(&Money::fen(257)),
        ];
        for (at, value) in values.iter().enumerate() {
            assert!(!values[..at].contains(value), "value {at} collides");
        }
    }

    #[test]
    fn ring_keeps_only_newest_digests() {
        let mut ring = DigestRing::default();
        let last = DIGESTS_KEPT as u64 + 10;
        for index in (0..=last).filter(|index| index % 7 != 0) {
            ring.push(index, u128::from(index) + 1);
        }
        assert_eq!(ring.at(last), Some(u128::from(last) + 1));
        assert_eq!(ring.at(7), None, "not every log entry is applied");
        for index in last + 1..last * 2 {
            ring.push(index, 0);
        }
        assert_eq!((ring.at(last), ring.0.len()), (None, DIGESTS_KEPT));
    }

    #[test]
    fn digest_matches_golden_value() {
        // This value must never change: replicas of different releases compare digests.
        assert_eq!(digest_of(&(7_u64, Some("支付"), [Money::fen(-5)])), GOLDEN);
    }

    const GOLDEN: u128 = 8_511_551_111_171_480_581_217_954_401_264_907_754;
}
