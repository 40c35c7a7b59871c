//! One file out of a ZIP archive, unpacked as it is read and never stored (accounting 8.2).

use std::cell::RefCell;
use std::io::{self, Read, Seek, SeekFrom};

use flate2::read::DeflateDecoder;
use rawzip::{CompressionMethod, ZipArchive};

use super::File;
use crate::text_lines::Encoding;
use crate::{Bounds, Fault, ReadError};

/// Files in an archive at most.
const FILES_MAX: usize = 64;

type Take<'a> = &'a mut dyn FnMut(&mut dyn Read) -> Result<u64, ReadError>;

/// Gives `take` the one file whose name is `wanted`; `mark` stands for it in a fault. An archive may lie about sizes, so
/// `take` must bound what it reads.
pub(super) fn unpack(
    file: &mut dyn File,
    mark: &str,
    wanted: &dyn Fn(&str) -> bool,
    bounds: Bounds,
    take: Take<'_>,
) -> Result<u64, ReadError> {
    let failure = RefCell::new(None);
    let bytes = file.seek(SeekFrom::End(0))?;
    let result = find(Watched { file, bytes, failure: &failure }, mark, wanted, bounds, take);
    match (failure.into_inner(), result) {
        (Some(error), _) => Err(ReadError::Io(error)),
        // The disk did not fail, so it was the decompression or the checksum.
        (None, Err(ReadError::Io(error))) => Err(damaged(error).into()),
        (None, result) => result,
    }
}

fn find(
    file: Watched<'_>,
    mark: &str,
    wanted: &dyn Fn(&str) -> bool,
    bounds: Bounds,
    take: Take<'_>,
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
        // Archives made in China seldom say that their names are GBK.
        let name = entry.file_path();
        if [Encoding::Utf8, Encoding::Gbk].iter().filter_map(|it| it.decode(name.as_bytes())).any(|name| wanted(&name))
        {
            found.push((entry.wayfinder(), entry.compression_method(), entry.uncompressed_size_hint()));
        }
    }
    let [(place, method, bytes)] = found[..] else {
        return Err(Fault::new(0, "", format!("the archive has {} files named {mark}, not one", found.len())).into());
    };
    if bytes > bounds.file_bytes_max {
        return Err(Fault::new(0, "", format!("{mark} unpacks to more than {} bytes", bounds.file_bytes_max)).into());
    }
    let entry = archive.get_entry(place).map_err(damaged)?;
    match method {
        CompressionMethod::STORE => take(&mut entry.verifying_reader(entry.reader())),
        CompressionMethod::DEFLATE => take(&mut entry.verifying_reader(DeflateDecoder::new(entry.reader()))),
        _ => Err(Fault::new(0, "", format!("{mark} is neither stored nor deflated")).into()),
    }
}

fn damaged(error: impl std::fmt::Display) -> Fault {
    Fault::new(0, "", format!("not a whole ZIP archive: {error}"))
}

/// Keeps a failure of the file itself, which the libraries above would report like damage to the archive.
struct Watched<'a> {
    file: &'a mut dyn File,
    bytes: u64,
    failure: &'a RefCell<Option<io::Error>>,
}

impl Watched<'_> {
    fn keep(&self, error: io::Error) -> io::Error {
        let kind = error.kind();
        if kind != io::ErrorKind::Interrupted {
            self.failure.replace(Some(error));
        }
        kind.into()
    }
}

impl Read for Watched<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.read(buffer).map_err(|error| self.keep(error))
    }
}

impl Seek for Watched<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        // An offset from the archive must not be able to make the disk fail.
        if matches!(to, SeekFrom::Start(offset) if offset > self.bytes) {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        self.file.seek(to).map_err(|error| self.keep(error))
    }
}
