//! Small checksummed files with atomic replacement: write a temporary file, sync, rename, and sync the directory.
//!
//! ```text
//! crc32c u32 │ length u32 │ version u8 + value
//! ```

use std::io;
use std::sync::Arc;

use mpss_runtime::Disk;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::errors::StartError;
use crate::{bit_flip, codec};

const HEADER_BYTES: usize = 8;
/// Maximum file size, in bytes.
const VALUE_BYTES_MAX: u64 = 1 << 20;

/// Encodes `value`, prefixed with its checksum and length.
pub(crate) fn frame<T: Serialize>(value: &T) -> Vec<u8> {
    frame_bytes(&codec::encode(value))
}

/// Prefixes `body`, a version byte and an encoded value, with its checksum and length.
pub(crate) fn frame_bytes(body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(body.len()).expect("small values only").to_le_bytes();
    let mut bytes = Vec::with_capacity(HEADER_BYTES + body.len());
    bytes.extend_from_slice(&crc32c::crc32c_append(crc32c::crc32c(&length), body).to_le_bytes());
    bytes.extend_from_slice(&length);
    bytes.extend_from_slice(body);
    bytes
}

/// Verifies and decodes the value at the start of `bytes`. The error describes the corruption.
pub(crate) fn unframe<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    codec::decode(unframe_bytes(bytes)?).map_err(|error| error.to_string())
}

/// Verifies the frame at the start of `bytes` and returns its body. The error describes the corruption.
pub(crate) fn unframe_bytes(bytes: &[u8]) -> Result<&[u8], String> {
    if bytes.len() < HEADER_BYTES {
        return Err("cut off".to_owned());
    }
    let stored = u32::from_le_bytes(bytes[..4].try_into().expect("four bytes"));
    let length = u32::from_le_bytes(bytes[4..8].try_into().expect("four bytes")) as usize;
    let body = bytes.get(HEADER_BYTES..HEADER_BYTES + length).ok_or("cut off")?;
    if stored != crc32c::crc32c(&bytes[4..HEADER_BYTES + length]) {
        return Err("the checksum does not match".to_owned());
    }
    Ok(body)
}

/// Returns the size of the frame at the start of `bytes`.
pub(crate) fn framed_bytes(bytes: &[u8]) -> Result<usize, String> {
    Ok(HEADER_BYTES + unframe_bytes(bytes)?.len())
}

/// Atomically and durably replaces the file `name`.
pub(crate) async fn write<T: Serialize>(disk: &Arc<dyn Disk>, name: &str, value: &T) -> io::Result<()> {
    let temp_name = format!("{name}.new");
    let bytes = frame(value);
    let file = disk.open(&temp_name).await?;
    file.write_at(0, &bytes).await?;
    file.set_len(bytes.len() as u64).await?;
    file.sync().await?;
    disk.rename(&temp_name, name).await?;
    disk.sync_dir().await
}

/// Reads the file `name`, or returns `None` if it does not exist.
pub(crate) async fn read<T: DeserializeOwned>(disk: &Arc<dyn Disk>, name: &str) -> Result<Option<T>, StartError> {
    let io = |source| StartError::Io { context: format!("reading {name}"), source };
    if !disk.list().await.map_err(io)?.iter().any(|present| present == name) {
        return Ok(None);
    }
    let file = disk.open_existing(name).await.map_err(io)?;
    let length = file.len().await.map_err(io)?;
    let damaged = |reason: String| StartError::Damaged { file: name.to_owned(), offset: 0, reason };
    if length > VALUE_BYTES_MAX {
        return Err(damaged(format!("{length} bytes are too many")));
    }
    let mut bytes = vec![0; usize::try_from(length).expect("bounded above")];
    file.read_at(0, &mut bytes).await.map_err(io)?;
    match codec::decode(unframe_bytes(&bytes).map_err(damaged)?) {
        Ok(value) => Ok(Some(value)),
        Err(codec::CodecError::TooNew(error)) => Err(StartError::Foreign(format!("{name}: {error}"))),
        Err(error) => Err(damaged(error.to_string())),
    }
}

/// Writes `value` to the file `name` if the file is damaged or missing, and returns `true` if it was.
pub(crate) async fn repair<T: Serialize + DeserializeOwned>(
    disk: &Arc<dyn Disk>,
    name: &str,
    value: &T,
) -> io::Result<bool> {
    repair_unless(disk, name, value, |_| true).await
}

/// Like [`repair`], but also replaces a readable value that `is_own` rejects, such as the file of another replica.
pub(crate) async fn repair_unless<T: Serialize + DeserializeOwned>(
    disk: &Arc<dyn Disk>,
    name: &str,
    value: &T,
    is_own: impl FnOnce(T) -> bool,
) -> io::Result<bool> {
    let is_usable = read::<T>(disk, name).await.ok().flatten().is_some_and(is_own);
    if is_usable {
        return trim(disk, name).await;
    }
    write(disk, name, value).await?;
    Ok(true)
}

/// Returns the size of the frame in the file `name` if it is intact and followed by extra bytes.
pub(crate) async fn trimmed_length(disk: &Arc<dyn Disk>, name: &str) -> Option<u64> {
    let file = disk.open_existing(name).await.ok()?;
    let length = file.len().await.ok()?;
    let mut bytes = vec![0_u8; length.min(VALUE_BYTES_MAX) as usize];
    file.read_at(0, &mut bytes).await.ok()?;
    let used = framed_bytes(&bytes).ok()? as u64;
    (used < length).then_some(used)
}

/// Removes the bytes after the intact frame in the file `name`, and returns `true` if there were any.
pub(crate) async fn trim(disk: &Arc<dyn Disk>, name: &str) -> io::Result<bool> {
    let Some(length) = trimmed_length(disk, name).await else { return Ok(false) };
    let file = disk.open(name).await?;
    file.set_len(length).await?;
    file.sync().await?;
    Ok(true)
}

/// Returns the frame at the start of `bytes` as it was written, if at most one of its bits is flipped.
pub(crate) fn corrected(bytes: &[u8]) -> Option<Vec<u8>> {
    let (header, rest) = bytes.split_at_checked(HEADER_BYTES)?;
    let stored = u32::from_le_bytes(header[..4].try_into().expect("four bytes"));
    let claimed = u32::from_le_bytes(header[4..].try_into().expect("four bytes"));
    bit_flip::lengths(claimed).find_map(|length| {
        let mut body = rest.get(..length as usize)?.to_vec();
        let computed = crc32c::crc32c_append(crc32c::crc32c(&length.to_le_bytes()), &body);
        let is_right = computed == stored || (length == claimed && bit_flip::correct(&mut body, computed, stored));
        is_right.then(|| frame_bytes(&body))
    })
}

/// Corrects one flipped bit in the file `name`, in place, and returns `true` if there was one. Other damage is left for
/// [`read`] to report.
pub(crate) async fn correct(disk: &Arc<dyn Disk>, name: &str) -> io::Result<bool> {
    let Ok(file) = disk.open_existing(name).await else { return Ok(false) };
    let mut bytes = vec![0_u8; file.len().await?.min(VALUE_BYTES_MAX) as usize];
    if file.read_at(0, &mut bytes).await.is_err() || unframe_bytes(&bytes).is_ok() {
        return Ok(false);
    }
    let Some(frame) = corrected(&bytes) else { return Ok(false) };
    let file = disk.open(name).await?;
    file.write_at(0, &frame).await?;
    file.sync().await?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use mpss_runtime::memory::Device;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn file_of_a_later_release_is_not_reported_as_damaged() {
        let disk = Device::default().open();
        let mut body = codec::encode(&7_u64);
        body[0] = 9;
        disk.open("identity").await.expect("a file").write_at(0, &frame_bytes(&body)).await.expect("written");
        let refused = read::<u64>(&disk, "identity").await;
        assert_matches!(refused, Err(StartError::Foreign(reason)) if reason.ends_with("install the newer release"));
    }
}
