//! Message framing on a TCP connection.
//!
//! ```text
//! length u32 │ kind u8 │ id u32 │ checksum u32 │ deadline u32 ms │ payload …      little endian; length counts the payload
//! ```
//!
//! `checksum` is the CRC-32C of all the rest. TCP sees what changes on the wire, but not what a network card, a proxy or
//! the memory of either side changes before its checksum is made or after it was checked.

use std::io;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use mpss_mutants::mutant;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::mpsc;

/// Size of the frame header, in bytes.
pub(super) const HEADER_BYTES: usize = 17;
/// Maximum payload of a frame, in bytes.
pub const FRAME_BYTES_MAX: usize = 32 << 20;
/// Payloads of at least this size are written directly instead of being copied into the write buffer.
const COPY_BYTES_MAX: usize = 16 << 10;
/// Size at which the write buffer of coalesced frames is written out.
const WRITE_BYTES_MAX: usize = 256 << 10;
/// Read buffer space reserved before each read, in bytes.
const READ_BYTES: usize = 64 << 10;
/// Payloads up to this size are copied out of the read buffer, because a retained slice (as in the log) would keep the
/// whole buffer alive.
const COPY_OUT_BYTES_MAX: usize = READ_BYTES / 2;

/// Frame type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A request.
    Request,
    /// The response to the request with the same id.
    Response,
}

/// One frame.
#[derive(Debug)]
pub(super) struct Frame {
    pub(super) kind: Kind,
    pub(super) id: u32,
    /// Checksum of the rest.
    pub(super) checksum: u32,
    /// Timeout of the request, in ms; zero in a response.
    pub(super) deadline_ms: u32,
    pub(super) payload: Bytes,
}

impl Frame {
    fn put_header(&self, sum: u32, buffer: &mut impl BufMut) {
        // The sender checks the size before it makes a frame.
        buffer.put_u32_le(u32::try_from(self.payload.len()).expect("a payload is at most FRAME_BYTES_MAX"));
        buffer.put_u8(match self.kind {
            Kind::Request => 1,
            Kind::Response => 2,
        });
        buffer.put_u32_le(self.id);
        buffer.put_u32_le(sum);
        buffer.put_u32_le(self.deadline_ms);
    }

    /// Computes the checksum that this frame should carry.
    pub(super) fn expected_checksum(&self) -> u32 {
        let mut header = [0; HEADER_BYTES];
        self.put_header(0, &mut header.as_mut_slice());
        crc32c::crc32c_append(crc32c::crc32c(&header), &self.payload)
    }

    /// Verifies the checksum.
    ///
    /// # Errors
    /// Fails if the frame is corrupt; the connection must then be closed.
    pub(super) fn check(&self) -> io::Result<()> {
        if self.checksum == self.expected_checksum() {
            return Ok(());
        }
        mutant!(CorruptMessageAccepted, return Ok(()));
        let bytes = self.payload.len();
        tracing::warn!(bytes, "a message between nodes was corrupted in transit; reconnecting");
        Err(io::Error::new(io::ErrorKind::InvalidData, "the checksum of a frame does not match"))
    }
}

/// Encodes a request frame, so that a simulated network can flip its bits.
///
/// # Panics
/// If `payload` is larger than [`FRAME_BYTES_MAX`].
#[must_use]
pub fn framed(payload: &Bytes) -> BytesMut {
    let frame = Frame { kind: Kind::Request, id: 1, checksum: 0, deadline_ms: 0, payload: payload.clone() };
    let mut bytes = BytesMut::with_capacity(HEADER_BYTES + payload.len());
    frame.put_header(frame.expected_checksum(), &mut bytes);
    bytes.put_slice(payload);
    bytes
}

/// Decodes a frame built by [`framed`] and returns its payload.
///
/// # Errors
/// Fails if the frame is incomplete or corrupt.
pub fn unframed(mut bytes: BytesMut) -> io::Result<Bytes> {
    let frame = take(&mut bytes)?.ok_or(io::ErrorKind::UnexpectedEof)?;
    frame.check()?;
    Ok(frame.payload)
}

/// Removes the next complete frame from the front of `buffer`, if there is one.
///
/// # Errors
/// Fails if the frame is malformed or too large; the connection must then be closed.
pub(super) fn take(buffer: &mut BytesMut) -> io::Result<Option<Frame>> {
    if buffer.len() < HEADER_BYTES {
        return Ok(None);
    }
    let mut header = &buffer[..HEADER_BYTES];
    let length = header.get_u32_le() as usize;
    if length > FRAME_BYTES_MAX {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            format!("a frame of {length} bytes came in; the most is {FRAME_BYTES_MAX}"),
        ));
    }
    let kind = match header.get_u8() {
        1 => Kind::Request,
        2 => Kind::Response,
        other => return Err(io::Error::new(io::ErrorKind::InvalidData, format!("{other} is not a frame kind"))),
    };
    let id = header.get_u32_le();
    let checksum = header.get_u32_le();
    let deadline_ms = header.get_u32_le();
    if buffer.len() < HEADER_BYTES + length {
        // Reserve the rest up front, so that a large frame needs few reads.
        buffer.reserve(HEADER_BYTES + length - buffer.len());
        return Ok(None);
    }
    buffer.advance(HEADER_BYTES);
    let payload = if length <= COPY_OUT_BYTES_MAX {
        let copied = Bytes::copy_from_slice(&buffer[..length]);
        buffer.advance(length);
        copied
    } else {
        buffer.split_to(length).freeze()
    };
    Ok(Some(Frame { kind, id, checksum, deadline_ms, payload }))
}

/// Reads frames from a connection.
pub(super) struct FrameReader<R> {
    reader: R,
    buffer: BytesMut,
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    pub(super) fn new(reader: R) -> Self {
        Self { reader, buffer: BytesMut::with_capacity(READ_BYTES) }
    }

    /// Returns the next frame, or `None` at the end of the stream.
    pub(super) async fn next(&mut self) -> io::Result<Option<Frame>> {
        loop {
            if let Some(frame) = take(&mut self.buffer)? {
                return Ok(Some(frame));
            }
            self.buffer.reserve(READ_BYTES);
            if self.reader.read_buf(&mut self.buffer).await? == 0 {
                return Ok(None);
            }
        }
    }
}

/// Writes the items of `frames` until the channel closes, coalescing all queued ones. `admit` turns an item into a
/// frame, or drops it at the last moment.
pub(super) async fn write_all<W, T, F>(mut writer: W, frames: &mut mpsc::Receiver<T>, mut admit: F) -> io::Result<()>
where
    W: AsyncWrite + Unpin,
    F: FnMut(T) -> Option<Frame>,
{
    let mut buffer = BytesMut::with_capacity(COPY_BYTES_MAX);
    while let Some(first) = frames.recv().await {
        let mut next = Some(first);
        while let Some(item) = next.take() {
            if let Some(frame) = admit(item) {
                frame.put_header(frame.checksum, &mut buffer);
                if frame.payload.len() < COPY_BYTES_MAX {
                    buffer.put_slice(&frame.payload);
                } else {
                    writer.write_all(&buffer).await?;
                    buffer.clear();
                    writer.write_all(&frame.payload).await?;
                }
                if buffer.len() >= WRITE_BYTES_MAX {
                    writer.write_all(&buffer).await?;
                    buffer.clear();
                }
            }
            next = frames.try_recv().ok();
        }
        if !buffer.is_empty() {
            writer.write_all(&buffer).await?;
            buffer.clear();
        }
        // TLS buffers any data that the socket did not accept immediately.
        writer.flush().await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hello() -> Frame {
        let payload = Bytes::from_static(b"hello");
        let frame = Frame { kind: Kind::Request, id: 7, checksum: 0, deadline_ms: 250, payload };
        Frame { checksum: frame.expected_checksum(), ..frame }
    }

    fn written(frame: &Frame) -> BytesMut {
        let mut whole = BytesMut::new();
        frame.put_header(frame.checksum, &mut whole);
        whole.put_slice(&frame.payload);
        whole
    }

    #[test]
    fn frame_round_trips_when_read_byte_by_byte() {
        let frame = hello();
        let whole = written(&frame);
        let mut buffer = BytesMut::new();
        for (at, byte) in whole.iter().enumerate() {
            buffer.put_u8(*byte);
            let decoded = take(&mut buffer).expect("no error");
            assert_eq!(decoded.is_some(), at + 1 == whole.len());
            if let Some(decoded) = decoded {
                assert_eq!((decoded.kind, decoded.id, decoded.deadline_ms), (Kind::Request, 7, 250));
                assert_eq!(decoded.payload, frame.payload);
                decoded.check().expect("as it was sent");
            }
        }
        assert!(buffer.is_empty());
    }

    #[test]
    fn every_bit_flip_is_detected() {
        let whole = written(&hello());
        for bit in 0..whole.len() * 8 {
            let mut corrupted = whole.clone();
            corrupted[bit / 8] ^= 1 << (bit % 8);
            // A corrupted length may be larger, so supply extra bytes.
            corrupted.put_bytes(0, 1 << 10);
            if let Ok(Some(frame)) = take(&mut corrupted) {
                assert!(frame.check().is_err(), "bit {bit}");
            }
        }
    }

    #[test]
    fn oversized_or_malformed_frame_is_an_error() {
        let mut large = BytesMut::new();
        large.put_u32_le(u32::try_from(FRAME_BYTES_MAX).expect("fits") + 1);
        large.put_bytes(1, HEADER_BYTES - 4);
        assert!(take(&mut large).expect_err("too large").to_string().contains("the most is"));
        let mut unknown_kind = BytesMut::new();
        unknown_kind.put_u32_le(0);
        unknown_kind.put_bytes(9, HEADER_BYTES - 4);
        assert!(take(&mut unknown_kind).is_err());
    }
}
