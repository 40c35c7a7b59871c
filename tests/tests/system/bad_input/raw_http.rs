//! A raw HTTP client, for requests that no HTTP library would send.

use std::time::Duration;

use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Maximum response size.
const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// Response timeout; longer than the node's header and body timeouts.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(40);

/// A connection to one node.
#[derive(Debug)]
pub(crate) struct Connection {
    stream: TcpStream,
    pending: Vec<u8>,
}

/// A response on a raw connection.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct RawResponse {
    /// HTTP status.
    pub(crate) status: u16,
    /// Headers, names in lower case.
    pub(crate) headers: Vec<(String, String)>,
    /// The complete body.
    pub(crate) body: Vec<u8>,
}

impl RawResponse {
    /// Returns the value of a header.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(given, _)| given == name).map(|(_, value)| value.as_str())
    }

    /// Returns the body as JSON; null if it is not JSON.
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or(Value::Null)
    }
}

impl Connection {
    /// Connects to `address`.
    pub(crate) async fn open(address: std::net::SocketAddr) -> std::io::Result<Self> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Self { stream, pending: Vec::new() })
    }

    /// Sends raw bytes. Write errors are ignored, because an earlier response may still be readable.
    pub(crate) async fn send(&mut self, bytes: &[u8]) {
        let _ = self.stream.write_all(bytes).await;
    }

    /// Returns the next response, or `None` if the node closed the connection without one.
    ///
    /// # Panics
    /// Panics if the response is not HTTP or the node hangs.
    pub(crate) async fn response(&mut self) -> Option<RawResponse> {
        let read = async {
            loop {
                if let Some((reply, length)) = parse(&self.pending) {
                    self.pending.drain(..length);
                    return Some(reply);
                }
                assert!(self.pending.len() < RESPONSE_BYTES_MAX, "the response is too long");
                let mut piece = vec![0; 16_384];
                match self.stream.read(&mut piece).await {
                    Ok(0) | Err(_) => {
                        let cut = String::from_utf8_lossy(&self.pending).into_owned();
                        assert!(cut.is_empty(), "the connection ended in the middle of a response: {cut}");
                        return None;
                    }
                    Ok(length) => self.pending.extend_from_slice(&piece[..length]),
                }
            }
        };
        tokio::time::timeout(RESPONSE_TIMEOUT, read)
            .await
            .expect("the node neither responded nor closed the connection")
    }
}

/// Parses a complete response at the start of `bytes` and returns it with its length.
fn parse(bytes: &[u8]) -> Option<(RawResponse, usize)> {
    let head_end = bytes.windows(4).position(|four| four == b"\r\n\r\n")?;
    let head = std::str::from_utf8(&bytes[..head_end]).expect("a head is text");
    let mut lines = head.split("\r\n");
    let status = lines.next().and_then(|line| line.strip_prefix("HTTP/1.")).and_then(|line| line.get(2..5));
    let status = status.and_then(|status| status.parse().ok()).unwrap_or_else(|| panic!("no HTTP: {head}"));
    let headers: Vec<_> = lines
        .map(|line| line.split_once(':').unwrap_or_else(|| panic!("no header: {line:?}")))
        .map(|(name, value)| (name.to_ascii_lowercase(), value.trim().to_owned()))
        .collect();
    let named = |name: &str| headers.iter().find(|(given, _)| given == name).map(|(_, value)| value.as_str());
    let from = head_end + 4;
    if named("transfer-encoding").is_some() {
        let (body, length) = unchunk(&bytes[from..])?;
        return Some((RawResponse { status, headers, body }, from + length));
    }
    let length = named("content-length").map_or(0, |length| length.parse().expect("a length"));
    let body = bytes.get(from..from + length)?.to_vec();
    Some((RawResponse { status, headers, body }, from + length))
}

fn unchunk(bytes: &[u8]) -> Option<(Vec<u8>, usize)> {
    let (mut body, mut position) = (Vec::new(), 0);
    loop {
        let line = bytes[position..].windows(2).position(|two| two == b"\r\n")?;
        let size = std::str::from_utf8(&bytes[position..position + line]).expect("a chunk's size");
        let size = usize::from_str_radix(size.split(';').next().unwrap_or_default(), 16).expect("a chunk's size");
        let from = position + line + 2;
        body.extend_from_slice(bytes.get(from..from + size)?);
        position = from + size + 2;
        bytes.get(..position)?;
        if size == 0 {
            return Some((body, position));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn parser_finds_response_boundaries() {
        let two = b"HTTP/1.1 400 Bad\r\nContent-Length: 2\r\nX-A: b\r\n\r\n{}HTTP/1.1 200";
        let (response, length) = parse(two).expect("whole");
        assert_eq!(
            (response.status, response.header("x-a"), response.body.as_slice()),
            (400, Some("b"), b"{}".as_slice())
        );
        assert_eq!(&two[length..], b"HTTP/1.1 200");
        assert!(parse(b"HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nabc").is_none());
        let chunked = b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n";
        let (response, length) = parse(chunked).expect("whole");
        assert_eq!((response.body.as_slice(), length), (b"abc".as_slice(), chunked.len()));
    }
}
