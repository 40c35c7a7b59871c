//! Streams one file out of a ZIP archive without storing it (accounting 8.2).

use std::cell::RefCell;
use std::io::{self, Read, Seek, SeekFrom};

use flate2::read::DeflateDecoder;
use rawzip::{CompressionMethod, ZipArchive};

use super::File;
use crate::text_lines::Encoding;
use crate::{Fault, FileLimits, ReadError};

/// Maximum number of files in an archive.
const FILES_MAX: usize = 64;

type Consumer<'a> = &'a mut dyn FnMut(&mut dyn Read) -> Result<u64, ReadError>;

/// Passes the single file whose name satisfies `wanted` to `consume`; `mark` names the file in errors. An archive may
/// declare false sizes, so `consume` must limit how much it reads.
pub(super) fn unpack(
    file: &mut dyn File,
    mark: &str,
    wanted: &dyn Fn(&str) -> bool,
    limits: FileLimits,
    consume: Consumer<'_>,
) -> Result<u64, ReadError> {
    let failure = RefCell::new(None);
    let bytes = file.seek(SeekFrom::End(0))?;
    let result = find(RecordingFile { file, bytes, failure: &failure }, mark, wanted, limits, consume);
    match (failure.into_inner(), result) {
        (Some(error), _) => Err(ReadError::Io(error)),
        // The underlying file did not fail, so this is a decompression or checksum error.
        (None, Err(ReadError::Io(error))) => Err(damaged(error).into()),
        (None, result) => result,
    }
}

fn find(
    file: RecordingFile<'_>,
    mark: &str,
    wanted: &dyn Fn(&str) -> bool,
    limits: FileLimits,
    consume: Consumer<'_>,
) -> Result<u64, ReadError> {
    let mut buffer = vec![0; rawzip::RECOMMENDED_BUFFER_SIZE];
    let archive = ZipArchive::from_seekable(file, &mut buffer).map_err(damaged)?;
    let mut entries = archive.entries(&mut buffer);
    let (mut found, mut files) = (Vec::new(), 0);
    while let Some(entry) = entries.next_entry().map_err(damaged)? {
        files += 1;
        if files > FILES_MAX {
            return Err(Fault::new(0, "", format!("the archive has more than {FILES_MAX} files")).into());
        }
        // Archives created in China rarely declare that their file names are GBK.
        let name = entry.file_path();
        if [Encoding::Utf8, Encoding::Gbk].iter().filter_map(|it| it.decode(name.as_bytes())).any(|name| wanted(&name))
        {
            found.push((entry.wayfinder(), entry.compression_method(), entry.uncompressed_size_hint()));
        }
    }
    let [(location, method, bytes)] = found[..] else {
        return Err(Fault::new(0, "", format!("the archive has {} files named {mark}, not one", found.len())).into());
    };
    if bytes > limits.file_bytes_max {
        return Err(Fault::new(0, "", format!("{mark} unpacks to more than {} bytes", limits.file_bytes_max)).into());
    }
    let entry = archive.get_entry(location).map_err(damaged)?;
    match method {
        CompressionMethod::STORE => consume(&mut entry.verifying_reader(entry.reader())),
        CompressionMethod::DEFLATE => consume(&mut entry.verifying_reader(DeflateDecoder::new(entry.reader()))),
        _ => Err(Fault::new(0, "", format!("{mark} is neither stored nor deflated")).into()),
    }
}

fn damaged(error: impl std::fmt::Display) -> Fault {
    Fault::new(0, "", format!("incomplete or invalid ZIP archive: {error}"))
}

/// File wrapper that records I/O errors, which the ZIP libraries would otherwise report as archive corruption.
struct RecordingFile<'a> {
    file: &'a mut dyn File,
    bytes: u64,
    failure: &'a RefCell<Option<io::Error>>,
}

impl RecordingFile<'_> {
    fn record(&self, error: io::Error) -> io::Error {
        let kind = error.kind();
        if kind != io::ErrorKind::Interrupted {
            self.failure.replace(Some(error));
        }
        kind.into()
    }
}

impl Read for RecordingFile<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.read(buffer).map_err(|error| self.record(error))
    }
}

impl Seek for RecordingFile<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        // A bad offset in the archive must not surface as a disk error.
        if matches!(to, SeekFrom::Start(offset) if offset > self.bytes) {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        self.file.seek(to).map_err(|error| self.record(error))
    }
}
