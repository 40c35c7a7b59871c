//! The binary encoding of commands, rows and replication messages: bincode, little-endian, with variable-length integers.
//!
//! Serde code is compiled once for each pair of value type and encoder type. All callers use these functions so that there
//! is one encoder type and one decoder type.

use bincode::config::{Configuration, Limit, LittleEndian, Varint};
use bincode::enc::write::Writer;
use bincode::error::{DecodeError, EncodeError};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Memory limit for one decoded value, in bytes, so that a corrupt length cannot exhaust memory.
const DECODE_BYTES_MAX: usize = 64 << 20;

const CONFIG: Configuration<LittleEndian, Varint, Limit<DECODE_BYTES_MAX>> =
    bincode::config::standard().with_limit::<DECODE_BYTES_MAX>();

/// Appends to a vector. Unlike bincode's adapter for `std::io::Write`, it does not count the bytes of each field.
struct Appender<'a>(&'a mut Vec<u8>);

impl Writer for Appender<'_> {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> Result<(), EncodeError> {
        self.0.extend_from_slice(bytes);
        Ok(())
    }
}

/// Appends the encoding of `value` to `bytes`.
pub fn encode_onto<T: Serialize>(value: &T, bytes: &mut Vec<u8>) {
    bincode::serde::encode_into_writer(value, Appender(bytes), CONFIG)
        .expect("writing to memory cannot fail, and every value of ours can be encoded");
}

/// Decodes the value at the start of `bytes` and returns it with its encoded length in bytes.
///
/// # Errors
/// If `bytes` is malformed or cut off, or the value would need more than 64 MiB.
pub fn decode_prefix<T: DeserializeOwned>(bytes: &[u8]) -> Result<(T, usize), DecodeError> {
    bincode::serde::decode_from_slice(bytes, CONFIG)
}
