//! Finds the intact frames of one record file, without an index.

use std::io;
use std::ops::Range;

use bytes::Bytes;
use mpss_mutants::mutant;

use super::frame::{Frame, HEADER_BYTES_MAX, Header};
use super::record_file::RecordFile;

/// Size of the first read, in bytes. It doubles up to the maximum while the reads are close together.
const READ_BYTES_MIN: usize = 8 << 10;
const READ_BYTES_MAX: usize = 256 << 10;
/// Size of the frames at which a scan ends, in bytes.
const SCAN_BYTES: u64 = 1 << 20;

/// The result of reading the first part of a range. All its offsets are frame boundaries if those of the range are.
#[derive(Debug, Default)]
pub(crate) struct Scan {
    /// The intact frames, in ascending order.
    pub(crate) frames: Vec<Frame>,
    /// The ranges that hold no intact frame.
    pub(crate) damaged: Vec<Range<u64>>,
    /// The offset at which the next scan continues.
    pub(crate) end: u64,
}

/// Buffered reader of the frames of one file. Blocks.
pub(super) struct FrameReader {
    /// The journal offsets that the file covers.
    pub(super) range: Range<u64>,
    /// `None` if the file is missing.
    file: Option<RecordFile>,
    buffer: Bytes,
    buffer_offset: u64,
}

impl FrameReader {
    pub(super) fn new(range: Range<u64>, file: Option<RecordFile>) -> Self {
        Self { range, file, buffer: Bytes::new(), buffer_offset: 0 }
    }

    /// Makes the next reads of the file go to the device.
    pub(super) fn evict_cache(&self) {
        if let Some(open) = &self.file {
            open.file.evict_cache();
        }
    }

    /// Buffers `length` bytes at `offset`, or as many as the file has, and returns their place in the buffer.
    fn load(&mut self, offset: u64, length: usize) -> io::Result<usize> {
        let at = offset.checked_sub(self.buffer_offset).map(|at| at as usize);
        if let Some(at) = at.filter(|at| at.saturating_add(length) <= self.buffer.len()) {
            return Ok(at);
        }
        let ahead = at.map_or(0, |at| if at <= 2 * self.buffer.len() { 2 * self.buffer.len() } else { 0 });
        let length = length.max(ahead.clamp(READ_BYTES_MIN, READ_BYTES_MAX));
        if let Some(file) = &self.file {
            self.buffer = file.read((offset - self.range.start) as usize, length)?.into();
            self.buffer_offset = offset;
        }
        Ok(0)
    }

    /// Returns the frame at `offset` if it is intact.
    pub(super) fn frame_at(&mut self, offset: u64) -> io::Result<Option<Frame>> {
        let Some(province) = self.file.as_ref().map(|file| file.province) else { return Ok(None) };
        let at = self.load(offset, HEADER_BYTES_MAX)?;
        let Some(header) = Header::parse(province, offset, &self.buffer[at..]) else { return Ok(None) };
        let at = self.load(offset, header.content.end)?;
        Ok(Frame::verify(offset, &header, &self.buffer, at))
    }

    /// Returns the range from the damaged frame at `range.start` to the next intact frame, the end of `range` or the
    /// end of the file.
    pub(super) fn damage_in(&mut self, range: Range<u64>) -> io::Result<Range<u64>> {
        let end = range.end.min(self.range.end);
        mutant!(JournalDamageEndsFile, return Ok(range.start..end));
        for offset in range.start + 1..end {
            if self.frame_at(offset)?.is_some() {
                return Ok(range.start..offset);
            }
            if self.buffer.is_empty() {
                break;
            }
        }
        Ok(range.start..end)
    }

    /// Reads `range` up to the end of the file or about 1 MiB of frames.
    pub(super) fn scan(&mut self, range: Range<u64>) -> io::Result<Scan> {
        let (mut scan, mut bytes) = (Scan { end: range.start, ..Scan::default() }, 0);
        while scan.end < range.end.min(self.range.end) && bytes < SCAN_BYTES {
            if let Some(frame) = self.frame_at(scan.end)? {
                bytes += frame.end() - frame.offset;
                scan.end = frame.end();
                scan.frames.push(frame);
            } else {
                let damaged = self.damage_in(scan.end..range.end)?;
                scan.end = damaged.end;
                scan.damaged.push(damaged);
            }
        }
        Ok(scan)
    }
}
