//! TLS handshakes of the Raft listener and the inter-province listener.

use std::io;
use std::sync::Arc;

use mpss_runtime::real::handshake::{AcceptedConnection, Handshake, HandshakeLimits, PeerIdentity, Stream};
use mpss_runtime::{BoxFuture, NodeName};
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::Credentials;
use crate::rechecked::RecheckedStream;
use crate::refusal::Refusals;
use crate::verifier::node_of;

#[derive(Debug, Clone, Copy)]
enum Listener {
    Raft,
    Peer,
}

/// Mutual TLS 1.3 for one listener.
pub struct MutualTls {
    listener: Listener,
    credentials: Arc<Credentials>,
    limits: HandshakeLimits,
    refusals: Refusals,
}

impl MutualTls {
    /// Creates the handshake for `listen.raft`, which admits nodes of the same province.
    #[must_use]
    pub fn for_replicas(credentials: Arc<Credentials>, limits: HandshakeLimits) -> Self {
        Self { listener: Listener::Raft, refusals: Refusals::new(credentials.clock.clone()), credentials, limits }
    }

    /// Creates the handshake for `listen.peer`, which admits nodes of all provinces of the nation.
    #[must_use]
    pub fn for_provinces(credentials: Arc<Credentials>, limits: HandshakeLimits) -> Self {
        Self { listener: Listener::Peer, ..Self::for_replicas(credentials, limits) }
    }

    const fn label(&self) -> &'static str {
        match self.listener {
            Listener::Raft => "raft",
            Listener::Peer => "peer",
        }
    }
}

impl Handshake for MutualTls {
    fn accept(&self, socket: TcpStream) -> BoxFuture<'_, io::Result<AcceptedConnection>> {
        Box::pin(async move {
            let (credentials, address) = (&self.credentials, socket.peer_addr()?);
            let rechecked = RecheckedStream::after_handshake(credentials.clone());
            let acceptor = TlsAcceptor::from(match self.listener {
                Listener::Raft => credentials.current.load().for_replicas.clone(),
                Listener::Peer => credentials.current.load().for_provinces.clone(),
            });
            let stream =
                acceptor.accept(socket).await.inspect_err(|error| self.refusals.note(self.label(), &address, error))?;
            let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
            let node = node_of(certificate.ok_or(io::ErrorKind::PermissionDenied)?).map_err(io::Error::other)?;
            Ok((rechecked(stream.into()), Some(PeerIdentity::Node(node))))
        })
    }

    fn connect(&self, socket: TcpStream, replica: u64) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let (credentials, address) = (&self.credentials, socket.peer_addr()?);
            let name = NodeName { number: replica, ..credentials.name }.to_string();
            let name = ServerName::try_from(name).map_err(io::Error::other)?;
            let rechecked = RecheckedStream::after_handshake(credentials.clone());
            let connector = TlsConnector::from(credentials.current.load().client.clone());
            let stream = connector
                .connect(name, socket)
                .await
                .inspect_err(|error| self.refusals.note(self.label(), &address, error))?;
            Ok(rechecked(stream.into()))
        })
    }

    fn limits(&self) -> HandshakeLimits {
        self.limits
    }
}
