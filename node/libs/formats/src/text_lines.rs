//! Line reader for text files, with size limits (accounting 8.2).

use std::borrow::Cow;
use std::io::{self, BufRead, BufReader, Read};

use encoding_rs::{Decoder, UTF_8};
use mpss_domain::base::notation::{END_OF_FILE, without_byte_order_mark};

use crate::{Fault, FileLimits, ReadError};

/// Character encoding of a file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Deserialize)]
pub(crate) enum Encoding {
    #[default]
    #[serde(rename = "utf-8")]
    Utf8,
    /// Decoded as GB 18030, a superset of GBK.
    #[serde(rename = "gbk", alias = "gb18030")]
    Gbk,
}

impl Encoding {
    pub(crate) fn decode(self, bytes: &[u8]) -> Option<Cow<'_, str>> {
        match self {
            Self::Utf8 => std::str::from_utf8(bytes).ok().map(Cow::Borrowed),
            Self::Gbk => encoding_rs::GB18030.decode_without_bom_handling_and_without_replacement(bytes),
        }
    }

    pub(crate) fn encode(self, text: &str) -> Cow<'_, [u8]> {
        match self {
            Self::Utf8 => Cow::Borrowed(text.as_bytes()),
            Self::Gbk => encoding_rs::GB18030.encode(text).0,
        }
    }

    /// Decodes text that a bank forwards from payers in any encoding: tries this one, then GBK, then Latin-1.
    pub(crate) fn decode_free_text(self, bytes: &[u8]) -> Cow<'_, str> {
        self.decode(bytes).or_else(|| Self::Gbk.decode(bytes)).unwrap_or_else(|| encoding_rs::mem::decode_latin1(bytes))
    }

    pub(crate) fn fault(self, line: u64, column: impl Into<String>) -> Fault {
        Fault::new(line, column, if self == Self::Utf8 { "not UTF-8" } else { "not GBK" })
    }
}

/// Converts a file to UTF-8 if its byte order mark names another encoding, or `declared` finds one in its first bytes.
/// Also returns whether the file is converted.
pub(crate) fn utf8(
    file: &mut dyn Read,
    declared: fn(&[u8]) -> Option<&'static encoding_rs::Encoding>,
) -> io::Result<(Box<dyn Read + '_>, bool)> {
    let mut head = Vec::new();
    file.take(128).read_to_end(&mut head)?;
    let marked = encoding_rs::Encoding::for_bom(&head).map(|(encoding, _)| encoding);
    let encoding = marked.or_else(|| declared(&head)).unwrap_or(UTF_8);
    let file = io::Cursor::new(head).chain(file);
    if encoding == UTF_8 {
        return Ok((Box::new(file), false));
    }
    Ok((Box::new(DecodingReader { file: BufReader::new(file), decoder: encoding.new_decoder() }), true))
}

/// Reader that yields UTF-8. It must be read through a buffer, which has room for a whole character.
struct DecodingReader<R> {
    file: BufReader<R>,
    decoder: Decoder,
}

impl<R: Read> Read for DecodingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let (_, read, written, _) = self.decoder.decode_to_utf8(self.file.fill_buf()?, buffer, false);
            self.file.consume(read);
            if written > 0 || read == 0 {
                return Ok(written);
            }
        }
    }
}

/// Line terminator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    Lf,
    CrLf,
    /// The file ends without a terminator.
    Missing,
}

/// A line without its terminator.
pub(crate) struct TextLine<'a> {
    /// One-based line number.
    pub(crate) number: u64,
    pub(crate) bytes: &'a [u8],
    pub(crate) ending: Ending,
}

pub(crate) struct TextLines<'a> {
    file: BufReader<&'a mut dyn Read>,
    limits: FileLimits,
    line: Vec<u8>,
    bytes: u64,
    /// Lines read so far.
    pub(crate) count: u64,
}

impl<'a> TextLines<'a> {
    pub(crate) fn new(file: &'a mut dyn Read, limits: FileLimits) -> Self {
        Self { file: BufReader::with_capacity(64 << 10, file), limits, line: Vec::new(), bytes: 0, count: 0 }
    }

    /// Returns the next line, without the byte order mark of the first and the Ctrl-Z of the last. Must not be called
    /// again after an error.
    pub(crate) fn next(&mut self) -> Result<Option<TextLine<'_>>, ReadError> {
        let FileLimits { file_bytes_max, line_bytes_max } = self.limits;
        self.line.clear();
        // Read at most the longest line plus a byte order mark and CRLF, so a longer line is never buffered.
        let limit = (line_bytes_max as u64).saturating_add(5);
        let read = (&mut self.file).take(limit).read_until(b'\n', &mut self.line)?;
        if (read as u64) < limit {
            self.line.pop_if(|last| char::from(*last) == END_OF_FILE);
        }
        if self.line.is_empty() {
            return Ok(None);
        }
        self.count += 1;
        self.bytes += read as u64;
        let (mut bytes, ending) = match self.line.as_slice() {
            [bytes @ .., b'\r', b'\n'] => (bytes, Ending::CrLf),
            [bytes @ .., b'\n'] => (bytes, Ending::Lf),
            bytes => (bytes, Ending::Missing),
        };
        if self.count == 1 {
            bytes = without_byte_order_mark(bytes);
        }
        if bytes.len() > line_bytes_max {
            return Err(Fault::new(self.count, "", format!("the line is longer than {line_bytes_max} bytes")).into());
        }
        if self.bytes > file_bytes_max {
            return Err(Fault::new(self.count, "", format!("the file is longer than {file_bytes_max} bytes")).into());
        }
        Ok(Some(TextLine { number: self.count, bytes, ending }))
    }
}
