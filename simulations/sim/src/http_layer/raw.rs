//! A raw TCP connection, for bytes that no HTTP client would send.

use std::time::Duration;

use bytes::Bytes;
use mpss_client::Response;
use mpss_routing::PeerReply;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use turmoil::net::TcpStream;

use super::clock::now;
use super::machine::Machine;

/// Connect timeout.
const CONNECT_MAX: Duration = Duration::from_secs(15);

/// A raw connection to a machine.
#[derive(Debug)]
pub struct RawConnection {
    stream: TcpStream,
    machine: Machine,
    changes: u64,
    read: Vec<u8>,
    /// Time at which it was accepted.
    pub since: Duration,
}

impl RawConnection {
    /// Connects, or returns `None` if the machine is down or does not accept in time.
    pub async fn connect(machine: &Machine, port: u16) -> Option<Self> {
        let changes = machine.changes();
        let connected = TcpStream::connect((machine.name.as_str(), port));
        let stream = tokio::time::timeout(CONNECT_MAX, connected).await.ok()?.ok()?;
        let raw = Self { stream, machine: machine.clone(), changes, read: Vec::new(), since: now() };
        raw.is_served().then_some(raw)
    }

    /// Returns `true` while the process that accepted the connection is running.
    #[must_use]
    pub fn is_served(&self) -> bool {
        self.machine.is_up() && self.machine.changes() == self.changes
    }

    /// Writes `bytes`. Errors are ignored, because the next read reports a closed connection.
    pub async fn write(&mut self, bytes: &[u8]) {
        let _ = self.stream.write_all(bytes).await;
    }

    /// Returns the next response, or `None` if the connection closes or `limit` expires.
    pub async fn reply(&mut self, limit: Duration) -> Option<Response> {
        let read = async {
            loop {
                if let Some((reply, length)) = parse_response(&self.read) {
                    self.read.drain(..length);
                    return Some(reply);
                }
                if self.more().await == 0 {
                    return None;
                }
            }
        };
        tokio::time::timeout(limit, read).await.ok().flatten()
    }

    /// Waits up to `limit` for the server to close the connection, and returns its age at that time. Meanwhile writes
    /// the bytes of `drip` at its interval.
    pub async fn closed(&mut self, limit: Duration, drip: Option<(&[u8], Duration)>) -> Option<Duration> {
        let until = now() + limit;
        let every = drip.map_or(limit, |(_, every)| every);
        while now() < until {
            match tokio::time::timeout(every, self.more()).await {
                Ok(0) => return Some(now().saturating_sub(self.since)),
                Ok(_) => {}
                Err(_) => {
                    if let Some((bytes, _)) = drip {
                        self.write(bytes).await;
                    }
                }
            }
        }
        None
    }

    /// Reads more bytes and returns their number; 0 if the connection is closed.
    async fn more(&mut self) -> usize {
        self.stream.read_buf(&mut self.read).await.unwrap_or(0)
    }
}

/// Parses the first response in `bytes`, if it is complete, and returns it with its length.
fn parse_response(bytes: &[u8]) -> Option<(Response, usize)> {
    let head = bytes.windows(4).position(|four| four == b"\r\n\r\n")? + 4;
    let text = String::from_utf8_lossy(&bytes[..head]).into_owned();
    let mut lines = text.split("\r\n");
    let status = lines.next()?.split(' ').nth(1)?.parse().ok()?;
    let headers = lines.filter_map(|line| line.split_once(':'));
    let headers: Vec<_> = headers.map(|(name, value)| (name.to_ascii_lowercase(), value.trim().to_owned())).collect();
    let length = headers.iter().find(|(name, _)| name == "content-length");
    let length = length.map_or(Some(0), |(_, length)| length.parse::<usize>().ok())?;
    let body = bytes.get(head..head + length)?;
    Some((PeerReply { status, headers, body: Bytes::copy_from_slice(body) }.into(), head + length))
}

/// Encodes a `POST` request as head and body. `extra_headers` are complete header lines.
#[must_use]
pub fn encode_post(path: &str, key: &str, extra_headers: &str, body: &Value) -> (Vec<u8>, Vec<u8>) {
    let body = body.to_string().into_bytes();
    let length = body.len();
    let head = format!(
        "POST {path} HTTP/1.1\r\nhost: n\r\ncontent-type: application/json\r\nidempotency-key: {key}\r\n{extra_headers}content-length: {length}\r\n\r\n"
    );
    (head.into_bytes(), body)
}
