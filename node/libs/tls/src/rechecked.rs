//! A TLS connection that fails once its peer is no longer trusted.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use mpss_runtime::real::handshake::Stream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::futures::OwnedNotified;
use tokio_rustls::TlsStream;

use crate::Credentials;

/// Stream that verifies its peer again after each credentials refresh, even while idle. Replicas keep connections for
/// months, and so could an attacker with a stolen key.
pub(crate) struct RecheckedStream {
    stream: TlsStream<TcpStream>,
    credentials: Arc<Credentials>,
    /// Completes at the first refresh after the last verification began.
    refreshed: Pin<Box<OwnedNotified>>,
}

impl RecheckedStream {
    /// Returns the wrapper to apply after the handshake. Call it before the handshake loads its configuration, so that
    /// no refresh is missed.
    pub(crate) fn after_handshake(
        credentials: Arc<Credentials>,
    ) -> impl FnOnce(TlsStream<TcpStream>) -> Box<dyn Stream> {
        let refreshed = Box::pin(credentials.refreshed.clone().notified_owned());
        |stream| Box::new(Self { stream, credentials, refreshed })
    }

    fn trusted(&mut self, context: &mut Context<'_>) -> io::Result<Pin<&mut TlsStream<TcpStream>>> {
        while self.refreshed.as_mut().poll(context).is_ready() {
            let next = self.credentials.refreshed.clone().notified_owned();
            let chain = self.stream.get_ref().1.peer_certificates().unwrap_or_default();
            self.credentials.verify(chain).map_err(io::Error::other)?;
            self.refreshed.set(next);
        }
        Ok(Pin::new(&mut self.stream))
    }
}

impl AsyncRead for RecheckedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.trusted(context)?.poll_read(context, buffer)
    }
}

impl AsyncWrite for RecheckedStream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.trusted(context)?.poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.trusted(context)?.poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
