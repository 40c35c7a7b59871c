//! Handshakes at the doors for replicas and for provinces.

use std::io;
use std::sync::Arc;

use mpss_runtime::real::handshake::{Certified, Greeted, Handshake, HandshakeBounds, Stream};
use mpss_runtime::{BoxFuture, NodeName};
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::Credentials;
use crate::rechecked::Rechecked;
use crate::refusal::Refusals;
use crate::verifier::node_of;

#[derive(Debug, Clone, Copy)]
enum Door {
    Raft,
    Peer,
}

/// Mutual TLS 1.3 at one door.
pub struct TlsDoor {
    door: Door,
    credentials: Arc<Credentials>,
    bounds: HandshakeBounds,
    refusals: Refusals,
}

impl TlsDoor {
    /// `listen.raft`: admits nodes of the own province.
    #[must_use]
    pub fn for_replicas(credentials: Arc<Credentials>, bounds: HandshakeBounds) -> Self {
        Self { door: Door::Raft, refusals: Refusals::new(credentials.clock.clone()), credentials, bounds }
    }

    /// `listen.peer`: admits nodes of all provinces of the nation.
    #[must_use]
    pub fn for_provinces(credentials: Arc<Credentials>, bounds: HandshakeBounds) -> Self {
        Self { door: Door::Peer, ..Self::for_replicas(credentials, bounds) }
    }

    const fn label(&self) -> &'static str {
        match self.door {
            Door::Raft => "raft",
            Door::Peer => "peer",
        }
    }
}

impl Handshake for TlsDoor {
    fn accept(&self, socket: TcpStream) -> BoxFuture<'_, io::Result<Greeted>> {
        Box::pin(async move {
            let (credentials, address) = (&self.credentials, socket.peer_addr()?);
            let rechecked = Rechecked::after_handshake(credentials.clone());
            let acceptor = TlsAcceptor::from(match self.door {
                Door::Raft => credentials.current.load().for_replicas.clone(),
                Door::Peer => credentials.current.load().for_provinces.clone(),
            });
            let stream =
                acceptor.accept(socket).await.inspect_err(|error| self.refusals.note(self.label(), &address, error))?;
            let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
            let node = node_of(certificate.ok_or(io::ErrorKind::PermissionDenied)?).map_err(io::Error::other)?;
            Ok((rechecked(stream.into()), Some(Certified::Node(node))))
        })
    }

    fn connect(&self, socket: TcpStream, replica: u64) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let (credentials, address) = (&self.credentials, socket.peer_addr()?);
            let name = NodeName { number: replica, ..credentials.name }.to_string();
            let name = ServerName::try_from(name).map_err(io::Error::other)?;
            let rechecked = Rechecked::after_handshake(credentials.clone());
            let connector = TlsConnector::from(credentials.current.load().client.clone());
            let stream = connector
                .connect(name, socket)
                .await
                .inspect_err(|error| self.refusals.note(self.label(), &address, error))?;
            Ok(rechecked(stream.into()))
        })
    }

    fn bounds(&self) -> HandshakeBounds {
        self.bounds
    }
}

/// Looks for the header of a handshake record. The few lengths of a frame that look like one cost their connection.
pub(crate) async fn begins_with_tls(socket: &TcpStream) -> io::Result<bool> {
    let mut first = [0; 3];
    match socket.peek(&mut first).await? {
        0 => Err(io::ErrorKind::UnexpectedEof.into()),
        seen => Ok(matches!(first[..seen], [0x16] | [0x16, 3] | [0x16, 3, 1..=3])),
    }
}
