//! Simulated TCP: a listener for nodes, a connector for HTTP clients, and connections that break in mid-transfer.

use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use axum::http::Uri;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::TokioIo;
use mpss_http::{Accept, RemoteEnd};
use mpss_routing::http::CONNECT_TIMEOUT;
use mpss_runtime::NodeName;
use mpss_runtime::real::handshake::PeerIdentity;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use turmoil::net::{TcpListener, TcpStream};

use super::MISBEHAVING_HOST;
use super::context::RunContext;
use crate::access::address_of;

/// Maximum number of bytes that a faulty connection carries before it breaks.
const BREAKS_AFTER_MAX: u64 = 4_000;

/// A listener on the simulated network.
pub struct Listener {
    socket: TcpListener,
    certificates: BTreeMap<String, NodeName>,
}

impl Listener {
    /// Listens on a port of the current host. `certificates` has the identity that each host would prove with TLS.
    ///
    /// # Errors
    /// Fails if the port is in use.
    pub async fn bind(port: u16, certificates: BTreeMap<String, NodeName>) -> io::Result<Self> {
        TcpListener::bind(("0.0.0.0", port)).await.map(|socket| Self { socket, certificates })
    }
}

impl Accept for Listener {
    type Stream = TcpStream;

    async fn accept(&mut self) -> io::Result<(TcpStream, RemoteEnd)> {
        let (stream, from) = self.socket.accept().await?;
        let host = turmoil::reverse_lookup(from.ip()).unwrap_or_default();
        let certified = self.certificates.get(&host).copied().map(PeerIdentity::Node);
        // Attacks come from many addresses, so that they get past the limits per address and reach those of the listener.
        let client = if host == MISBEHAVING_HOST { from.to_string() } else { host };
        Ok((stream, RemoteEnd { address: Some(address_of(&client)), certified }))
    }
}

impl std::fmt::Debug for Listener {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Listener").field(&self.socket.local_addr().ok()).finish()
    }
}

/// Connector for the HTTP clients of the current host.
#[derive(Debug, Clone)]
pub struct Connector(pub RunContext);

impl tower::Service<Uri> for Connector {
    type Response = TokioIo<FaultyStream>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let context = self.0.clone();
        Box::pin(async move {
            let host = uri.host().unwrap_or_default().to_owned();
            let connected = TcpStream::connect((host, uri.port_u16().unwrap_or(80)));
            let stream = tokio::time::timeout(CONNECT_TIMEOUT, connected).await??;
            Ok(TokioIo::new(FaultyStream::new(stream, context)))
        })
    }
}

/// A connection that may break after some bytes.
#[derive(Debug)]
pub struct FaultyStream {
    stream: Option<TcpStream>,
    /// Number of bytes until it breaks; `None` if it never does.
    left: Option<u64>,
    context: RunContext,
}

impl FaultyStream {
    fn new(stream: TcpStream, context: RunContext) -> Self {
        let breaks = context.random.chance(context.breaks());
        let left = breaks.then(|| context.random.between(1, BREAKS_AFTER_MAX));
        Self { stream: Some(stream), left, context }
    }

    /// Counts transferred bytes, and breaks the connection at its limit.
    fn carry(&mut self, bytes: usize, how: &'static str) {
        let Some(left) = &mut self.left else { return };
        *left = left.saturating_sub(bytes as u64);
        if *left == 0 && self.stream.take().is_some() {
            self.context.count(how);
        }
    }

    fn stream(&mut self) -> io::Result<Pin<&mut TcpStream>> {
        self.stream.as_mut().map(Pin::new).ok_or_else(|| io::ErrorKind::ConnectionReset.into())
    }
}

impl AsyncRead for FaultyStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        std::task::ready!(self.stream()?.poll_read(context, buffer))?;
        let read = buffer.filled().len() - before;
        self.carry(read, "connections broken in a response");
        if self.stream.is_none() {
            // The bytes of the last read are lost too.
            return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for FaultyStream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        // A request that breaks is sent only up to the limit.
        let carried =
            self.left.map_or(bytes.len(), |left| bytes.len().min(usize::try_from(left).unwrap_or(usize::MAX)));
        let written = std::task::ready!(self.stream()?.poll_write(context, &bytes[..carried]))?;
        self.carry(written, "connections broken in a request");
        Poll::Ready(Ok(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream()?.poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream()?.poll_shutdown(context)
    }
}

impl Connection for FaultyStream {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}
