//! The step from a socket to a connection whose other end is known.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};

use crate::{BoxFuture, NodeName};

/// Bytes in both directions. Written bytes may wait for a flush.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin + 'static> Stream for S {}

/// An incoming connection, and the node that its certificate names; `None` in the clear.
pub type Greeted = (Box<dyn Stream>, Option<Certified>);

/// The holder of a client certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Certified {
    /// A node.
    Node(NodeName),
    /// A person or a channel of this province; a door takes one of the two kinds.
    Client(Client),
}

/// A person or a channel, by its certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Client {
    /// Its name.
    pub name: Arc<str>,
    /// End of the second in which the certificate was issued, in ms since 1970.
    pub issued_ms: u64,
}

/// Authenticates and encrypts connections.
pub trait Handshake: Send + Sync + 'static {
    /// Takes an incoming connection; fails when the other end is refused.
    fn accept(&self, socket: TcpStream) -> BoxFuture<'_, io::Result<Greeted>>;

    /// Begins an outgoing one; fails unless the other end is this replica of the own province.
    fn connect(&self, socket: TcpStream, replica: u64) -> BoxFuture<'_, io::Result<Box<dyn Stream>>>;

    /// Bounds for incoming connections that have proved nothing yet.
    fn bounds(&self) -> HandshakeBounds {
        HandshakeBounds { deadline: Duration::from_secs(5), pending_max: 256 }
    }
}

/// Bounds of a [`Greeter`].
#[derive(Debug, Clone, Copy)]
pub struct HandshakeBounds {
    /// Time for one handshake.
    pub deadline: Duration,
    /// Handshakes under way at most; the oldest makes room for one more.
    pub pending_max: usize,
}

/// No handshake: connections stay in the clear.
#[derive(Debug)]
pub struct Clear;

impl Handshake for Clear {
    fn accept(&self, socket: TcpStream) -> BoxFuture<'_, io::Result<Greeted>> {
        Box::pin(async { Ok((Box::new(socket) as Box<dyn Stream>, None)) })
    }

    fn connect(&self, socket: TcpStream, _: u64) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async { Ok(Box::new(socket) as Box<dyn Stream>) })
    }
}

/// A listener that yields connections after their handshake. Each handshake has its own task, so silent strangers hold
/// up nobody, and take none of the places behind the listener.
pub struct Greeter {
    listener: TcpListener,
    handshake: Arc<dyn Handshake>,
    pending: JoinSet<Option<(Greeted, SocketAddr)>>,
    oldest_first: VecDeque<AbortHandle>,
}

impl Greeter {
    /// Greets the connections of `listener`.
    #[must_use]
    pub fn new(listener: TcpListener, handshake: Arc<dyn Handshake>) -> Self {
        Self { listener, handshake, pending: JoinSet::new(), oldest_first: VecDeque::new() }
    }

    /// The next connection that was admitted. Dropping the future loses none.
    ///
    /// # Errors
    /// Those of the listener; a failed handshake is none.
    pub async fn accept(&mut self) -> io::Result<Greeted> {
        Ok(self.accept_from().await?.0)
    }

    /// The same, with the address of the other end.
    ///
    /// # Errors
    /// As of [`Self::accept`].
    pub async fn accept_from(&mut self) -> io::Result<(Greeted, SocketAddr)> {
        loop {
            tokio::select! {
                biased;
                Some(ended) = self.pending.join_next() => {
                    if let Ok(Some(greeted)) = ended {
                        return Ok(greeted);
                    }
                }
                accepted = self.listener.accept() => self.begin(accepted?),
            }
        }
    }

    fn begin(&mut self, (socket, address): (TcpStream, SocketAddr)) {
        let handshake = self.handshake.clone();
        let bounds = handshake.bounds();
        self.oldest_first.retain(|task| !task.is_finished());
        if self.oldest_first.len() >= bounds.pending_max
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            oldest.abort();
        }
        self.oldest_first.push_back(self.pending.spawn(async move {
            // Small writes wait up to 40 ms for company otherwise.
            socket.set_nodelay(true).ok()?;
            tokio::time::timeout(bounds.deadline, handshake.accept(socket)).await.ok()?.ok().zip(Some(address))
        }));
    }
}
