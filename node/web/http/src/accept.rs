//! Source of a listener's connections: a socket in production, a simulated network in simulations.

use std::future::Future;
use std::io;
use std::net::IpAddr;

pub use mpss_runtime::real::handshake::address_key;
use mpss_runtime::real::handshake::{Acceptor, PeerIdentity, Stream};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};

/// A listening socket. Used as a type parameter, not as a trait object, so that connection I/O needs no dynamic
/// dispatch.
pub trait Accept: Send + 'static {
    /// The connection type.
    type Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static;

    /// Accepts the next connection. Cancel safe.
    fn accept(&mut self) -> impl Future<Output = io::Result<(Self::Stream, RemoteEnd)>> + Send;
}

/// The remote end of a connection. The server adds its fields to each request as extensions.
#[derive(Debug, Clone, Default)]
pub struct RemoteEnd {
    /// Remote IP address, if known.
    pub address: Option<RemoteAddress>,
    /// Identity in the client certificate, if one was presented.
    pub certified: Option<PeerIdentity>,
}

/// Request extension: the client's IP address, by the rule of [`crate::proxies`]. Absent if it is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RemoteAddress(pub IpAddr);

/// Request extension: the listener accepts only TLS, so its URLs begin with `https`.
#[derive(Debug, Clone, Copy)]
pub struct OverTls;

/// Response extension: the caller with this key is authenticated, so its connection counts for it and not for its address.
#[derive(Debug, Clone, Copy)]
pub struct Authenticated(pub u64);

impl Accept for TcpListener {
    type Stream = TcpStream;

    async fn accept(&mut self) -> io::Result<(TcpStream, RemoteEnd)> {
        let (stream, address) = Self::accept(self).await?;
        // Otherwise Nagle's algorithm delays small responses by 40 ms.
        if let Err(error) = stream.set_nodelay(true) {
            tracing::debug!(%error, "TCP_NODELAY was not set");
        }
        Ok((stream, RemoteEnd { address: Some(RemoteAddress(address.ip())), certified: None }))
    }
}

impl Accept for Acceptor {
    type Stream = Box<dyn Stream>;

    async fn accept(&mut self) -> io::Result<(Self::Stream, RemoteEnd)> {
        let ((stream, certified), address) = self.accept_from().await?;
        Ok((stream, RemoteEnd { address: Some(RemoteAddress(address.ip())), certified }))
    }
}
