//! Streams the content of a plain, gzip or ZIP file without storing it (accounting 8.2).

use std::cell::RefCell;
use std::io::{self, Read, Seek, SeekFrom};

use flate2::read::{DeflateDecoder, MultiGzDecoder};
use rawzip::{CompressionMethod, ZipArchive};

use crate::text_lines::Encoding;
use crate::{Fault, FileLimits, ReadError};

/// Maximum number of files in an archive.
const FILES_MAX: usize = 64;
/// Maximum ratio of unpacked to packed size, which bounds the work that a small upload causes.
const RATIO_MAX: u64 = 200;

/// Extensions of the checksums, signatures, markers and printable copies that senders pack with a file.
const COMPANION_EXTENSIONS: [&str; 9] = ["md5", "sha1", "sha256", "sm3", "sig", "sign", "ok", "done", "pdf"];

/// A file that can be read more than once.
pub(crate) trait File: Read + Seek {}

impl<T: Read + Seek> File for T {}

/// The files to read from a ZIP archive.
#[derive(Clone, Copy)]
pub(crate) enum Members<'a> {
    All,
    /// The only file.
    Single,
    /// The file whose name contains the first text and not the second, which names a summary. With a summary, whose
    /// totals reveal a missing or repeated part, there may be several.
    Named(&'a str, Option<&'a str>),
}

type Consumer<'a> = &'a mut dyn FnMut(&mut dyn Read) -> Result<(), ReadError>;

/// Returns `true` if the file is a ZIP archive, and rewinds it.
pub(crate) fn is_zip(file: &mut dyn File) -> io::Result<bool> {
    begins_with(file, b"PK\x03\x04")
}

fn begins_with(file: &mut dyn File, magic: &[u8]) -> io::Result<bool> {
    let mut head = Vec::new();
    file.rewind()?;
    file.take(magic.len() as u64).read_to_end(&mut head)?;
    file.rewind()?;
    Ok(head == magic)
}

/// Passes the unpacked content to `consume`, which must read it to the end for checksums to be verified.
pub(crate) fn unpack(
    file: &mut dyn File,
    members: Members<'_>,
    limits: FileLimits,
    consume: Consumer<'_>,
) -> Result<(), ReadError> {
    let bytes = file.seek(SeekFrom::End(0))?;
    let is_gzip = begins_with(file, b"\x1f\x8b")?;
    if !is_gzip && !is_zip(file)? {
        return consume(file);
    }
    // An archive may declare false sizes, so the unpacked bytes are counted.
    let bytes_max = limits.file_bytes_max.min(bytes.saturating_mul(RATIO_MAX));
    let mut left = bytes_max.saturating_add(1);
    let mut limited = |content: &mut dyn Read| {
        let mut content = content.take(left);
        let result = consume(&mut content);
        left = content.limit();
        if left == 0 {
            return Err(Fault::new(0, "", format!("the file unpacks to more than {bytes_max} bytes")).into());
        }
        result
    };
    let failure = RefCell::new(None);
    let file = RecordingFile { file, bytes, failure: &failure };
    let result = if is_gzip { limited(&mut MultiGzDecoder::new(file)) } else { unzip(file, members, &mut limited) };
    match (failure.into_inner(), result) {
        (Some(error), _) => Err(ReadError::Io(error)),
        // The underlying file did not fail, so this is a decompression or checksum error.
        (None, Err(ReadError::Io(error))) => Err(damaged(error).into()),
        (None, result) => result,
    }
}

fn unzip(file: RecordingFile<'_>, members: Members<'_>, consume: Consumer<'_>) -> Result<(), ReadError> {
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
        let path = entry.file_path();
        let is_wanted = |path: &str| {
            // Directories, and the hidden files that macOS adds, are not content.
            let name = path.rsplit(['/', '\\']).next().unwrap_or("");
            let is_named = match members {
                Members::Named(mark, other) => name.contains(mark) && !other.is_some_and(|other| name.contains(other)),
                Members::All | Members::Single => true,
            };
            let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
            let is_companion = COMPANION_EXTENSIONS.iter().any(|known| known.eq_ignore_ascii_case(extension));
            is_named && !is_companion && !name.is_empty() && !name.starts_with('.')
        };
        if [Encoding::Utf8, Encoding::Gbk].iter().any(|encoding| is_wanted(&encoding.decode_free_text(path.as_bytes())))
        {
            found.push((entry.wayfinder(), entry.compression_method()));
        }
    }
    let has_parts = found.len() > 1 && matches!(members, Members::Named(_, Some(_)));
    if found.len() != 1 && !has_parts && !matches!(members, Members::All) {
        let named = if let Members::Named(mark, _) = members { format!(" named {mark}") } else { String::new() };
        return Err(Fault::new(0, "", format!("the archive has {} files{named}, not one", found.len())).into());
    }
    found.into_iter().try_for_each(|(location, method)| {
        let entry = archive.get_entry(location).map_err(damaged)?;
        match method {
            CompressionMethod::STORE => consume(&mut entry.verifying_reader(entry.reader())),
            CompressionMethod::DEFLATE => consume(&mut entry.verifying_reader(DeflateDecoder::new(entry.reader()))),
            _ => Err(Fault::new(0, "", "a file in the archive is neither stored nor deflated").into()),
        }
    })
}

fn damaged(error: impl std::fmt::Display) -> Fault {
    Fault::new(0, "", format!("incomplete or invalid archive: {error}"))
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
