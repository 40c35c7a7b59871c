//! Detection of requests with both `Content-Length` and `Transfer-Encoding`, which a proxy might delimit differently
//! (RFC 9112, section 6.3). hyper removes the first header while it parses, so only the raw bytes show it.

const LENGTH: &[u8] = b"content-length:";
const ENCODING: &[u8] = b"transfer-encoding:";

/// A scanner for the two headers with no empty line between them. It does not distinguish headers from bodies, so a
/// match counts only against a request that is chunked.
#[derive(Default)]
pub(crate) struct FramingScanner {
    /// The start of a line that the next read continues.
    unfinished: Vec<u8>,
    has_length: bool,
    has_encoding: bool,
}

impl FramingScanner {
    /// Scans the next bytes of a connection. Returns `true` if they complete a match.
    pub(crate) fn scan(&mut self, mut bytes: &[u8]) -> bool {
        let mut is_match = false;
        while let Some(end) = memchr::memchr(b'\n', bytes) {
            let mut line = &bytes[..end];
            if !self.unfinished.is_empty() {
                self.keep(line);
                line = self.unfinished.as_slice();
            }
            match line {
                [] | [b'\r'] => (self.has_length, self.has_encoding) = (false, false),
                [b'c' | b'C', ..] => self.has_length |= starts_with(line, LENGTH),
                [b't' | b'T', ..] => self.has_encoding |= starts_with(line, ENCODING),
                _ => {}
            }
            is_match |= self.has_length && self.has_encoding;
            self.unfinished.clear();
            bytes = &bytes[end + 1..];
        }
        self.keep(bytes);
        is_match
    }

    fn keep(&mut self, bytes: &[u8]) {
        let count = bytes.len().min(ENCODING.len() - self.unfinished.len());
        self.unfinished.extend_from_slice(&bytes[..count]);
    }
}

fn starts_with(line: &[u8], name: &[u8]) -> bool {
    line.get(..name.len()).is_some_and(|start| start.eq_ignore_ascii_case(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_headers_are_found_in_reads_of_any_size() {
        for (text, expected) in [
            ("POST / HTTP/1.1\r\nContent-Length: 5\r\na: b\r\nTRANSFER-ENCODING: chunked\r\n\r\n", true),
            ("POST / HTTP/1.1\ntransfer-encoding:chunked\ncontent-length:\n\n", true),
            ("POST / HTTP/1.1\r\ncontent-length: 0\r\n\r\nPOST / HTTP/1.1\r\ntransfer-encoding: chunked\r\n", false),
            ("--part\r\nContent-Length: 5\r\nContent-Transfer-Encoding: binary\r\n\r\n", false),
        ] {
            for size in 1..=text.len() {
                let mut scanner = FramingScanner::default();
                assert_eq!(text.as_bytes().chunks(size).any(|read| scanner.scan(read)), expected, "{text:?} by {size}");
            }
        }
    }
}
