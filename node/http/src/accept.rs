//! Source of a listener's connections: a socket in production, a simulated network in simulations.

use std::future::Future;
use std::io;
use std::net::IpAddr;

use mpss_runtime::real::handshake::{Certified, Greeter, Stream};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};

/// A listening socket. A type parameter and not an object: what is read and written on a connection
/// must cost nothing more than on the socket itself.
pub trait Accept: Send + 'static {
    /// One connection.
    type Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static;

    /// The next connection. Dropping the future loses none.
    fn accept(&mut self) -> impl Future<Output = io::Result<(Self::Stream, OtherEnd)>> + Send;
}

/// The known facts about the other end of a connection. Each request on it has them as extensions.
#[derive(Debug, Clone, Default)]
pub struct OtherEnd {
    /// Its address.
    pub address: Option<From>,
    /// The holder of its certificate.
    pub holder: Option<Certified>,
}

/// Who is at the other end of the connection that a request came on; with each request where it is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct From(pub IpAddr);

/// With each request at a door that speaks TLS alone: its URLs begin with `https`.
#[derive(Debug, Clone, Copy)]
pub struct OverTls;

/// With each answer to a caller that has proved who it is: the connection is no stranger's.
#[derive(Debug, Clone, Copy)]
pub struct Proved;

impl Accept for TcpListener {
    type Stream = TcpStream;

    async fn accept(&mut self) -> io::Result<(TcpStream, OtherEnd)> {
        let (stream, address) = Self::accept(self).await?;
        // Without this, small answers wait 40 ms for the caller's acknowledgement.
        if let Err(error) = stream.set_nodelay(true) {
            tracing::debug!(%error, "TCP_NODELAY was not set");
        }
        Ok((stream, OtherEnd { address: Some(From(address.ip())), holder: None }))
    }
}

impl Accept for Greeter {
    type Stream = Box<dyn Stream>;

    async fn accept(&mut self) -> io::Result<(Self::Stream, OtherEnd)> {
        let ((stream, holder), address) = self.accept_from().await?;
        Ok((stream, OtherEnd { address: Some(From(address.ip())), holder }))
    }
}

/// One IPv6 caller has a whole /64.
pub fn key_of_address(address: Option<IpAddr>) -> u64 {
    match address.map(|address| address.to_canonical()) {
        Some(IpAddr::V4(address)) => address.to_bits().into(),
        Some(IpAddr::V6(address)) => !(address.to_bits() >> 64) as u64,
        None => u64::MAX,
    }
}
