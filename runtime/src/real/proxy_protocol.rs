//! The PROXY protocol, versions 1 and 2, in which a proxy that forwards TCP names its client.

use std::io;
use std::net::SocketAddr;

use proxy_header::{Error, ParseConfig, ProxyHeader};
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;

/// Reads the header, and none of the bytes after it. Returns the client's address, or `None` for a connection of the
/// proxy itself, such as a health check. The protocol limits a header to about 64 KiB.
///
/// # Errors
/// [`io::ErrorKind::InvalidData`] if the connection does not begin with a header.
pub(super) async fn read_client(socket: &mut TcpStream) -> io::Result<Option<SocketAddr>> {
    let mut received = Vec::new();
    let mut buffer = [0; 256];
    loop {
        let consumed = received.len();
        let peeked = socket.peek(&mut buffer).await?;
        if peeked == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        received.extend_from_slice(&buffer[..peeked]);
        match ProxyHeader::parse(&received, ParseConfig::default()) {
            Ok((header, length)) => {
                socket.read_exact(&mut buffer[..length - consumed]).await?;
                return Ok(header.proxied_address().map(|addresses| addresses.source));
            }
            Err(Error::BufferTooShort) => socket.read_exact(&mut buffer[..peeked]).await?,
            Err(error) => return Err(io::Error::new(io::ErrorKind::InvalidData, error)),
        };
    }
}
