//! A minimal HTTPS client for our own nodes: one connection with one request in flight. The load generator shares the
//! machine with the nodes, so it must use little CPU.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::ProvinceId;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::command_line::Failure;

/// Maximum size of a response, in bytes.
const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// Size of one read, in bytes.
const READ_BYTES: usize = 4_096;

/// Returns the TLS settings of a caller that trusts the certificate at `root`. Every handshake is a full one.
pub(super) fn client_tls(root: &Path) -> Result<Arc<ClientConfig>, Failure> {
    let certificate = CertificateDer::from_pem_file(root);
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates([
        certificate.map_err(|error| Failure::start(format!("{}: {error}", root.display())))?
    ]);
    let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
    let builder = builder.with_safe_default_protocol_versions().expect("the provider supports the default versions");
    let mut config = builder.with_root_certificates(roots).with_no_client_auth();
    config.resumption = rustls::client::Resumption::disabled();
    Ok(Arc::new(config))
}

/// A listener of a node, and the bearer token for it.
#[derive(Clone)]
pub(super) struct Endpoint {
    pub(super) address: SocketAddr,
    pub(super) province: ProvinceId,
    pub(super) token: String,
    pub(super) tls: Arc<ClientConfig>,
}

impl Endpoint {
    /// Returns the name in the node's certificate.
    fn host(&self) -> String {
        format!("{}.mpss.internal", self.province)
    }

    /// Returns the value of the header `Host`.
    pub(super) fn authority(&self) -> String {
        format!("{}:{}", self.host(), self.address.port())
    }

    /// Returns the request line and the headers that every request with a token has.
    fn head(&self, method: &str, path: &str) -> String {
        format!("{method} {path} HTTP/1.1\r\nhost: {}\r\nauthorization: Bearer {}\r\n", self.authority(), self.token)
    }

    /// Returns a complete `POST` request with an idempotency key and a JSON body.
    pub(super) fn post(&self, path: &str, key: u64, body: &str) -> String {
        let head = self.head("POST", path);
        let length = body.len();
        format!(
            "{head}content-type: application/json\r\ncontent-length: {length}\r\nidempotency-key: {key:016}\r\n\r\n{body}"
        )
    }

    /// Returns a complete `GET` request.
    pub(super) fn get(&self, path: &str) -> String {
        self.head("GET", path) + "\r\n"
    }
}

/// One connection.
pub(super) struct Connection {
    stream: TlsStream<TcpStream>,
    buffer: Vec<u8>,
}

/// A response. Its body borrows the connection's buffer until the next request.
pub(super) struct RawResponse<'a> {
    pub(super) status: u16,
    pub(super) retry_after: Option<Duration>,
    pub(super) body: &'a str,
}

impl Connection {
    pub(super) async fn open(endpoint: &Endpoint) -> io::Result<Self> {
        let socket = TcpStream::connect(endpoint.address).await?;
        socket.set_nodelay(true)?;
        let name = ServerName::try_from(endpoint.host()).map_err(io::Error::other)?;
        let stream = TlsConnector::from(endpoint.tls.clone()).connect(name, socket).await?;
        Ok(Self { stream, buffer: Vec::with_capacity(READ_BYTES) })
    }

    /// Sends a complete request and waits for the response.
    pub(super) async fn send(&mut self, request: &[u8]) -> io::Result<RawResponse<'_>> {
        self.stream.write_all(request).await?;
        self.stream.flush().await?;
        self.buffer.clear();
        let head = loop {
            if let Some(head) = Head::parse(&self.buffer)? {
                break head;
            }
            self.read_more().await?;
        };
        let end = head.bytes + head.content_length;
        while self.buffer.len() < end {
            self.read_more().await?;
        }
        let body = std::str::from_utf8(&self.buffer[head.bytes..end]).map_err(io::Error::other)?;
        Ok(RawResponse { status: head.status, retry_after: head.retry_after, body })
    }

    async fn read_more(&mut self) -> io::Result<()> {
        if self.buffer.len() > RESPONSE_BYTES_MAX {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "the response is too long"));
        }
        self.buffer.reserve(READ_BYTES);
        match self.stream.read_buf(&mut self.buffer).await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }
}

/// The required fields of a response head.
#[derive(Debug, PartialEq, Eq)]
struct Head {
    status: u16,
    content_length: usize,
    retry_after: Option<Duration>,
    /// Length of the head, in bytes.
    bytes: usize,
}

impl Head {
    /// Returns `None` if the head is incomplete.
    fn parse(bytes: &[u8]) -> io::Result<Option<Self>> {
        const END: &[u8] = b"\r\n\r\n";
        let violations = |what: &'static str| io::Error::new(io::ErrorKind::InvalidData, what);
        let Some(end) = bytes.windows(END.len()).position(|window| window == END) else { return Ok(None) };
        let mut lines = bytes[..end].split(|byte| *byte == b'\n');
        let status = lines.next().and_then(|line| line.get(9..12)).ok_or_else(|| violations("no status line"))?;
        let status =
            decimal(status).and_then(|status| u16::try_from(status).ok()).ok_or_else(|| violations("no status"))?;
        let number = |name: &[u8]| {
            let line =
                lines.clone().find(|line| line.get(..name.len()).is_some_and(|it| it.eq_ignore_ascii_case(name)))?;
            decimal(line[name.len()..].trim_ascii())
        };
        let content_length = number(b"content-length:").ok_or_else(|| violations("no content-length"))?;
        let retry_after = number(b"retry-after:").map(|seconds| Duration::from_secs(seconds as u64));
        Ok(Some(Self { status, content_length, retry_after, bytes: end + END.len() }))
    }
}

fn decimal(digits: &[u8]) -> Option<usize> {
    std::str::from_utf8(digits).ok()?.parse().ok()
}

/// Length of a product or order id.
pub(super) const ID_BYTES: usize = 27;

/// Returns the order ids in a response body.
pub(super) fn orders_of(body: &str) -> impl Iterator<Item = [u8; ID_BYTES]> {
    values_of(body, "\"order_id\":\"").filter_map(|id| id.as_bytes().try_into().ok())
}

/// Returns the strings in a JSON text that follow `start`, which is a field's name up to its value's quotation mark.
pub(super) fn values_of<'a>(body: &'a str, start: &'a str) -> impl Iterator<Item = &'a str> {
    body.split(start).skip(1).filter_map(|rest| Some(rest.split_once('"')?.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn head_is_parsed_once_complete() {
        let response = b"HTTP/1.1 201 Created\r\nContent-Length: 5\r\nRetry-After: 2\r\n\r\nhello";
        assert_eq!(Head::parse(&response[..30]).expect("no fault yet"), None);
        let head = Head::parse(response).expect("well formed").expect("complete");
        assert_eq!((head.status, head.content_length, &response[head.bytes..]), (201, 5, &b"hello"[..]));
        assert_eq!(head.retry_after, Some(Duration::from_secs(2)));
        assert!(Head::parse(b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n").is_err());
        assert!(Head::parse(b"nonsense\r\n\r\n").is_err());
    }

    #[test]
    fn only_whole_order_ids_are_found() {
        let body = r#"[{"order_id":"O2026"},{"order_id":"O20260101120000000-44-00001"}]"#;
        assert_eq!(orders_of(body).collect::<Vec<_>>(), [*b"O20260101120000000-44-00001"]);
    }
}
