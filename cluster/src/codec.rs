//! Binary serialization with a version byte, a size limit and no trailing bytes. The disk and wire formats are defined
//! in [`crate::stored`] and [`crate::network::wire`]; any change to them needs a new version here.

use bytes::Bytes;
use mpss_domain::base::encoding::decode_prefix;
pub(crate) use mpss_domain::base::encoding::encode_onto;
use mpss_domain::{Batch, CommandEnvelope, LogTime};
use mpss_runtime::disk_cipher::{DecryptError, DiskCipher, Place};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Format version of all data that this build persists or sends. Readers reject any other version.
pub(crate) const FORMAT_VERSION: u8 = 1;
/// Maximum size of an encoded command, in bytes.
pub(crate) const COMMAND_BYTES_MAX: usize = 1 << 20;
/// Size at which a batch stops accepting commands, in bytes.
pub(crate) const ENTRY_TARGET_BYTES: usize = 1 << 20;

/// A decoding error.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CodecError {
    /// The data has a different format version.
    #[error("version {found} cannot be read by this build, which reads version {FORMAT_VERSION}")]
    Version {
        /// The version found.
        found: u8,
    },
    /// The data is malformed, truncated or too large.
    #[error("malformed: {0}")]
    Malformed(String),
    /// The data cannot be decrypted.
    #[error(transparent)]
    Encrypted(#[from] DecryptError),
}

/// Encodes `value` after a version byte.
pub(crate) fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    let mut bytes = vec![FORMAT_VERSION];
    encode_onto(value, &mut bytes);
    bytes
}

/// Decodes a version byte and a value, and rejects trailing bytes.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    match bytes.split_first() {
        Some((&FORMAT_VERSION, rest)) => decode_body(rest),
        Some((&found, _)) => Err(CodecError::Version { found }),
        None => Err(CodecError::Malformed("empty".to_owned())),
    }
}

/// Decodes a value without a version byte, and rejects trailing bytes.
pub(crate) fn decode_body<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    let (value, used) = decode_part(bytes)?;
    if used == bytes.len() {
        Ok(value)
    } else {
        Err(CodecError::Malformed(format!("{} bytes too many", bytes.len() - used)))
    }
}

/// Decodes the value at the start of `bytes` and returns it with its encoded length.
pub(crate) fn decode_part<T: DeserializeOwned>(bytes: &[u8]) -> Result<(T, usize), CodecError> {
    decode_prefix(bytes).map_err(|error| CodecError::Malformed(error.to_string()))
}

/// Encodes a command for inclusion in a batch.
pub(crate) fn encode_command(command: &CommandEnvelope) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(128);
    encode_onto(command, &mut bytes);
    bytes
}

/// Decodes a command received from another replica.
pub(crate) fn decode_command(bytes: &[u8]) -> Result<CommandEnvelope, CodecError> {
    decode_body(bytes)
}

/// Joins encoded commands into an entry payload. The result is identical to the encoded [`Batch`].
pub(crate) fn join_batch(at: LogTime, commands: &[impl AsRef<[u8]>]) -> Bytes {
    let length: usize = commands.iter().map(|command| command.as_ref().len()).sum();
    let mut bytes = Vec::with_capacity(length + 32);
    bytes.push(FORMAT_VERSION);
    encode_onto(&at, &mut bytes);
    // A sequence is its length followed by its elements.
    encode_onto(&(commands.len() as u64), &mut bytes);
    for command in commands {
        bytes.extend_from_slice(command.as_ref());
    }
    Bytes::from(bytes)
}

/// Decodes the commands of a log entry.
///
/// # Errors
/// [`CodecError`] if `bytes` are not a batch in the current format version.
pub fn decode_batch(bytes: &[u8]) -> Result<Batch, CodecError> {
    decode(bytes)
}

/// Decrypts a copy of `value` and passes it to `decode`.
pub(crate) fn decode_encrypted<T>(
    cipher: &DiskCipher,
    place: Place,
    prefix_bytes: usize,
    value: &[u8],
    decode: fn(&[u8]) -> Result<T, CodecError>,
) -> Result<T, CodecError> {
    let mut copy = value.to_vec();
    let length = cipher.decrypt(place, prefix_bytes, &mut copy)?;
    decode(&copy[..length])
}

/// Returns the place of an encoded batch, and the length of its format version and log time, which stay readable.
fn batch_prefix(bytes: &[u8]) -> Result<(Place, usize), CodecError> {
    decode_part::<(u8, LogTime)>(bytes).map(|((_, at), length)| (Place::Entry(at.0), length))
}

/// Encrypts the result of [`join_batch`] with the active key.
pub(crate) fn encrypt_batch(cipher: &DiskCipher, batch: Bytes) -> Bytes {
    encrypt_batch_with(cipher, cipher.active_version(), batch)
}

/// Like [`encrypt_batch`], with the key of `version`.
pub(crate) fn encrypt_batch_with(cipher: &DiskCipher, version: u16, batch: Bytes) -> Bytes {
    let (place, prefix_bytes) = batch_prefix(&batch).expect("a batch starts with its version and time");
    let mut bytes = Vec::from(batch);
    cipher.encrypt(version, place, prefix_bytes, &mut bytes);
    bytes.into()
}

/// Decrypts and decodes the commands of a log entry.
pub(crate) fn decrypt_batch(cipher: &DiskCipher, bytes: &[u8]) -> Result<Batch, CodecError> {
    let (place, prefix_bytes) = batch_prefix(bytes)?;
    decode_encrypted(cipher, place, prefix_bytes, bytes, decode_batch)
}

#[cfg(test)]
mod tests {
    use mpss_domain::Command;
    use mpss_domain::command;

    use super::*;

    #[test]
    fn joined_commands_equal_encoded_batch() {
        let commands = vec![
            CommandEnvelope::internal(Command::Tick),
            CommandEnvelope::internal(Command::CompareDigest(command::CompareDigest { index: 300, digest: 7 << 90 })),
            CommandEnvelope::internal(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: Vec::new() })),
        ];
        let at = LogTime(1_795_437_296_789);
        let encoded: Vec<_> = commands.iter().map(encode_command).collect();
        let joined = join_batch(at, &encoded);
        let batch = Batch { at, commands };
        assert_eq!(joined, encode(&batch));
        assert_eq!(decode_batch(&joined).expect("decodes"), batch);
    }

    #[test]
    fn decode_rejects_other_version_trailing_bytes_and_truncation() {
        let bytes = encode(&(7_u64, "text".to_owned()));
        assert_eq!(decode::<(u64, String)>(&bytes).expect("decodes"), (7, "text".to_owned()));
        let mut newer = bytes.clone();
        newer[0] = 2;
        assert_eq!(decode::<(u64, String)>(&newer), Err(CodecError::Version { found: 2 }));
        let mut longer = bytes.clone();
        longer.push(0);
        assert!(matches!(decode::<(u64, String)>(&longer), Err(CodecError::Malformed(_))));
        for cut in 0..bytes.len() {
            assert!(decode::<(u64, String)>(&bytes[..cut]).is_err(), "{cut}");
        }
    }

    #[test]
    fn oversized_length_prefix_does_not_allocate() {
        let mut bytes = vec![FORMAT_VERSION];
        encode_onto(&u64::MAX, &mut bytes);
        assert!(decode::<Vec<u8>>(&bytes).is_err());
        assert!(decode::<Vec<CommandEnvelope>>(&bytes).is_err());
        assert!(decode::<String>(&bytes).is_err());
    }
}
