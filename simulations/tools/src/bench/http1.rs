//! A minimal HTTPS client for our own nodes: one connection, one request in flight, and requests that are patched in
//! place instead of rebuilt. The load generator shares the machine with the nodes, so it must use little CPU.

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
    Ok(trusting(roots))
}

fn trusting(roots: RootCertStore) -> Arc<ClientConfig> {
    let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
    let builder = builder.with_safe_default_protocol_versions().expect("the provider supports the default versions");
    let mut config = builder.with_root_certificates(roots).with_no_client_auth();
    config.resumption = rustls::client::Resumption::disabled();
    Arc::new(config)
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

    /// Returns the request line and the headers that every request has.
    fn head(&self, method: &str, path: &str) -> String {
        let host = self.host();
        let port = self.address.port();
        let token = &self.token;
        format!("{method} {path} HTTP/1.1\r\nhost: {host}:{port}\r\nauthorization: Bearer {token}\r\n")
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
    pub(super) body: &'a [u8],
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
        Ok(RawResponse { status: head.status, retry_after: head.retry_after, body: &self.buffer[head.bytes..end] })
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

/// A request template with fixed-width slots for keys, buyers and products.
pub(super) struct PurchaseRequest {
    bytes: Vec<u8>,
    /// The offsets of each purchase's key, buyer and product.
    offsets: Vec<[usize; 3]>,
}

/// Number of digits of an idempotency key.
const KEY_DIGITS: usize = 16;
const MSISDN_DIGITS: usize = 11;
/// Length of a product or order id.
pub(super) const ID_BYTES: usize = 27;

impl PurchaseRequest {
    /// Creates a template for purchases of one item: a single one, or a batch of this many.
    pub(super) fn new(endpoint: &Endpoint, password: &str, batch: Option<usize>) -> Self {
        let location = endpoint.province;
        let [key, msisdn, product] =
            [("#", KEY_DIGITS), ("$", MSISDN_DIGITS), ("%", ID_BYTES)].map(|(mark, bytes)| mark.repeat(bytes));
        let order = format!(
            "{{\"msisdn\":\"{msisdn}\",\"product_id\":\"{product}\",\"quantity\":1,\"account_kind\":\"virtual\",\
             \"payment_password\":\"{password}\",\"channel\":\"app\",\"location\":\"{location}\"}}"
        );
        let (path, more, body) = match batch {
            None => ("/v1/orders", key.clone(), order),
            Some(lines) => {
                let lines = vec![format!("{{\"request_id\":\"{key}\",\"body\":{order}}}"); lines];
                ("/v1/order-batches", "bench".to_owned(), format!("{{\"requests\":[{}]}}", lines.join(",")))
            }
        };
        let text = format!(
            "{}content-type: application/json\r\ncontent-length: {}\r\nidempotency-key: {more}\r\n\r\n{body}",
            endpoint.head("POST", path),
            body.len()
        );
        let [keys, buyers, products] =
            [&key, &msisdn, &product].map(|mark| text.match_indices(mark.as_str()).map(|(at, _)| at));
        let offsets = keys.zip(buyers).zip(products).map(|((key, buyer), product)| [key, buyer, product]).collect();
        Self { bytes: text.into_bytes(), offsets }
    }

    /// Returns the number of purchases in the request.
    pub(super) const fn purchases(&self) -> usize {
        self.offsets.len()
    }

    /// Returns the request with consecutive keys from `first_key`, and the buyer and product that `of` returns for
    /// each.
    pub(super) fn patched<'a>(&mut self, first_key: u64, of: impl Fn(u64) -> (u64, &'a [u8; ID_BYTES])) -> &[u8] {
        for (key, &[key_at, msisdn_at, product_at]) in (first_key..).zip(&self.offsets) {
            let (msisdn, product) = of(key);
            write_digits(&mut self.bytes[key_at..key_at + KEY_DIGITS], key);
            write_digits(&mut self.bytes[msisdn_at..msisdn_at + MSISDN_DIGITS], msisdn);
            self.bytes[product_at..product_at + ID_BYTES].copy_from_slice(product);
        }
        &self.bytes
    }
}

fn write_digits(place: &mut [u8], mut value: u64) {
    for digit in place.iter_mut().rev() {
        *digit = b'0' + u8::try_from(value % 10).expect("a digit");
        value /= 10;
    }
}

/// Returns the order ids in a response body.
pub(super) fn orders_of(body: &[u8]) -> impl Iterator<Item = [u8; ID_BYTES]> {
    const FIELD: &[u8] = b"\"order_id\":\"";
    let named = body.windows(FIELD.len() + ID_BYTES).filter_map(|window| window.strip_prefix(FIELD));
    named.filter_map(|id| id.try_into().ok())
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
    fn patched_request_is_well_formed() {
        let tls = trusting(RootCertStore::empty());
        let (address, province) = ("127.0.0.1:80".parse().expect("an address"), ProvinceId::NATIONAL);
        let mut request = PurchaseRequest::new(&Endpoint { address, province, token: "t".into(), tls }, "482913", None);
        let product = *b"G20260101120000000-44-00001";
        let text = String::from_utf8(request.patched(77, |_| (18_912_345_678, &product)).to_vec()).expect("ASCII");
        let (head, body) = text.split_once("\r\n\r\n").expect("a head and a body");
        assert!(head.contains("idempotency-key: 0000000000000077"), "{head}");
        assert!(head.contains(&format!("content-length: {}", body.len())), "{head}");
        let body: serde_json::Value = serde_json::from_str(body).expect("JSON");
        assert_eq!(
            (&body["msisdn"], &body["product_id"]),
            (&"18912345678".into(), &"G20260101120000000-44-00001".into())
        );
        let order = orders_of(b"{\"order_id\":\"O20260101120000000-44-00001\"}").next();
        assert_eq!(order, Some(*b"O20260101120000000-44-00001"));
        assert_eq!(orders_of(b"{\"order_id\":\"O2026\"}").next(), None);
    }
}
