//! Connection handshakes: the hook through which TLS authenticates the peer of a socket.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::Instant;

use super::proxy_protocol;
use crate::{BoxFuture, NodeName};

/// A bidirectional byte stream. Writes may be buffered until flushed.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin + 'static> Stream for S {}

/// An accepted connection and the identity in its client certificate, or `None` if it has no certificate.
pub type AcceptedConnection = (Box<dyn Stream>, Option<PeerIdentity>);

/// The subject of a client certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PeerIdentity {
    /// A replica of some province.
    Node(NodeName),
    /// A staff user or a channel of this province; each listener accepts only one of the two kinds.
    Client(Client),
}

/// The certificate identity of a staff user or a channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Client {
    /// Name in the certificate.
    pub name: Arc<str>,
    /// End of the second in which the certificate was issued, in ms since the Unix epoch.
    pub issued_ms: u64,
}

/// Authenticates and encrypts connections.
pub trait Handshake: Send + Sync + 'static {
    /// Performs the server side of the handshake. Fails if the peer is rejected.
    fn accept(&self, socket: TcpStream) -> BoxFuture<'_, io::Result<AcceptedConnection>>;

    /// Performs the client side of the handshake. Fails unless the peer is `replica` of our own province.
    fn connect(&self, socket: TcpStream, replica: u64) -> BoxFuture<'_, io::Result<Box<dyn Stream>>>;

    /// Returns the limits for incoming connections that are not yet authenticated.
    fn limits(&self) -> HandshakeLimits {
        HandshakeLimits { timeout: Duration::from_secs(5), pending_max: 256 }
    }

    /// Returns `true` if incoming handshakes may use only a quarter of the worker threads' time.
    fn is_rationed(&self) -> bool {
        false
    }
}

/// Limits on the handshakes of an [`Acceptor`].
#[derive(Debug, Clone, Copy)]
pub struct HandshakeLimits {
    /// Timeout of one handshake.
    pub timeout: Duration,
    /// Maximum number of concurrent handshakes. At the limit, a new one evicts the oldest of the busiest address.
    pub pending_max: usize,
}

/// The null handshake: connections are plaintext and unauthenticated.
#[derive(Debug)]
pub struct Plaintext;

impl Handshake for Plaintext {
    fn accept(&self, socket: TcpStream) -> BoxFuture<'_, io::Result<AcceptedConnection>> {
        Box::pin(async { Ok((Box::new(socket) as Box<dyn Stream>, None)) })
    }

    fn connect(&self, socket: TcpStream, _: u64) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async { Ok(Box::new(socket) as Box<dyn Stream>) })
    }
}

/// Time after which a connection is closed if the other machine acknowledges nothing.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// Makes the kernel close `socket` once the other machine has been silent for [`SILENCE_MAX`]. A machine or container
/// that vanishes sends no reset. By default, the sender would retransmit to the old address for 15 minutes instead of
/// resolving the name again, and the receiver would keep the connection for ever.
pub(crate) fn close_when_silent(socket: &TcpStream) -> io::Result<()> {
    let probes = socket2::TcpKeepalive::new().with_time(SILENCE_MAX / 2).with_interval(Duration::from_secs(1));
    let socket = socket2::SockRef::from(socket);
    socket.set_tcp_keepalive(&probes)?;
    socket.set_tcp_user_timeout(Some(SILENCE_MAX))
}

/// The proxies that forward TCP connections to a listener.
pub trait TcpProxies: Send + Sync + 'static {
    /// Returns `true` if a connection from `address` must begin with a header of the PROXY protocol.
    fn contains(&self, address: IpAddr) -> bool;

    /// Reports that a connection from `proxy` was closed because it has no valid header.
    fn report_missing_header(&self, proxy: IpAddr);
}

/// The time that the handshakes of one listener may use. While it is spent, new clients wait in the kernel's queue.
struct Ration {
    /// Time that handshakes have used since the last call of `available`, in µs.
    used_us: Arc<AtomicU64>,
    /// The time at which the listener's share will have covered all handshakes so far.
    covered_at: Instant,
}

impl Ration {
    /// Handshakes get one in this many parts of the worker threads' time.
    const PARTS: u64 = 4;
    /// A burst may use the share of this much time in advance.
    const ADVANCE: Duration = Duration::from_secs(2);
    /// The most that one poll counts for. A longer one was probably preempted.
    const POLL_US_MAX: u128 = 2_000;

    fn new() -> Self {
        Self { used_us: Arc::default(), covered_at: Instant::now() }
    }

    /// Waits until another handshake may start. Cancel-safe.
    async fn available(&mut self) {
        let workers = tokio::runtime::Handle::current().metrics().num_workers() as u64;
        let used = Duration::from_micros(self.used_us.swap(0, Ordering::Relaxed) * Self::PARTS / workers);
        let now = Instant::now();
        self.covered_at = self.covered_at.max(now) + used;
        let wait = self.covered_at.duration_since(now).saturating_sub(Self::ADVANCE);
        if !wait.is_zero() {
            tokio::time::sleep(wait).await;
        }
    }

    /// Runs `work`, and adds the duration of its polls to `used_us`.
    async fn measure<T>(used_us: Option<Arc<AtomicU64>>, mut work: BoxFuture<'_, T>) -> T {
        std::future::poll_fn(|context| {
            let start = Instant::now();
            let polled = work.as_mut().poll(context);
            if let Some(used_us) = &used_us {
                used_us.fetch_add(start.elapsed().as_micros().min(Self::POLL_US_MAX) as u64, Ordering::Relaxed);
            }
            polled
        })
        .await
    }
}

/// The [`address_key`] of a pending handshake, and its number in the order of arrival.
#[derive(Clone, Copy)]
struct PendingId {
    address: u64,
    number: u64,
}

/// The unfinished handshakes of a listener. No operation scans them, because a flood causes one for each connection.
#[derive(Default)]
struct PendingHandshakes {
    count: usize,
    next_number: u64,
    by_address: BTreeMap<u64, BTreeMap<u64, AbortHandle>>,
    /// For each address: its count of handshakes, the number of its oldest, and its key.
    busiest_last: BTreeSet<(usize, Reverse<u64>, u64)>,
}

impl PendingHandshakes {
    fn insert(&mut self, address: u64, spawn: impl FnOnce(PendingId) -> AbortHandle) {
        let number = self.next_number;
        self.next_number += 1;
        self.update(address, |tasks| tasks.insert(number, spawn(PendingId { address, number })));
    }

    fn remove(&mut self, id: PendingId) -> Option<AbortHandle> {
        self.update(id.address, |tasks| tasks.remove(&id.number))
    }

    /// Aborts the oldest handshake of the address that has the most, so that a flood displaces only itself.
    fn evict(&mut self) {
        if let Some(&(_, Reverse(number), address)) = self.busiest_last.last()
            && let Some(task) = self.remove(PendingId { address, number })
        {
            task.abort();
        }
    }

    fn update<R>(&mut self, address: u64, change: impl FnOnce(&mut BTreeMap<u64, AbortHandle>) -> R) -> R {
        let mut tasks = self.by_address.remove(&address).unwrap_or_default();
        if let Some(&oldest) = tasks.keys().next() {
            self.count -= tasks.len();
            self.busiest_last.remove(&(tasks.len(), Reverse(oldest), address));
        }
        let result = change(&mut tasks);
        if let Some(&oldest) = tasks.keys().next() {
            self.count += tasks.len();
            self.busiest_last.insert((tasks.len(), Reverse(oldest), address));
            self.by_address.insert(address, tasks);
        }
        result
    }
}

/// The result of a task of an [`Acceptor`].
enum Step {
    /// A proxy has named the client of this socket. The handshake follows, and counts against that client.
    Proxied(TcpStream, SocketAddr),
    /// The handshake with the client at this address is complete.
    Accepted(AcceptedConnection, SocketAddr),
}

/// A listener that yields connections after their handshake. Each handshake runs in its own task, so a stalled peer
/// neither delays others nor counts against the server's connection limit.
pub struct Acceptor {
    listener: TcpListener,
    handshake: Arc<dyn Handshake>,
    tasks: JoinSet<(PendingId, Option<Step>)>,
    pending: PendingHandshakes,
    ration: Ration,
    proxies: Option<Arc<dyn TcpProxies>>,
    /// Whether [`close_when_silent`] applies to its connections.
    pub(crate) closes_when_silent: bool,
}

impl Acceptor {
    /// Wraps `listener`, running `handshake` on each connection.
    #[must_use]
    pub fn new(listener: TcpListener, handshake: Arc<dyn Handshake>) -> Self {
        Self {
            listener,
            handshake,
            tasks: JoinSet::new(),
            pending: PendingHandshakes::default(),
            ration: Ration::new(),
            proxies: None,
            closes_when_silent: false,
        }
    }

    /// Takes the client's address from the PROXY protocol on the connections of `proxies`.
    #[must_use]
    pub fn behind(self, proxies: Arc<dyn TcpProxies>) -> Self {
        Self { proxies: Some(proxies), ..self }
    }

    /// Returns the next connection that completes its handshake. Cancel-safe.
    ///
    /// # Errors
    /// Returns the listener's errors. Failed handshakes are skipped silently.
    pub async fn accept(&mut self) -> io::Result<AcceptedConnection> {
        Ok(self.accept_from().await?.0)
    }

    /// Like [`Self::accept`], but also returns the client's address.
    ///
    /// # Errors
    /// Returns the listener's errors.
    pub async fn accept_from(&mut self) -> io::Result<(AcceptedConnection, SocketAddr)> {
        loop {
            let (ration, listener) = (&mut self.ration, &self.listener);
            let next = async move {
                ration.available().await;
                listener.accept().await
            };
            tokio::select! {
                biased;
                Some(finished) = self.tasks.join_next() => {
                    let Ok((id, step)) = finished else { continue };
                    self.pending.remove(id);
                    match step {
                        Some(Step::Proxied(socket, client)) => self.start_proxied_handshake(socket, client),
                        Some(Step::Accepted(connection, client)) => return Ok((connection, client)),
                        None => {}
                    }
                }
                accepted = next => self.start(accepted?),
            }
        }
    }

    fn start(&mut self, (mut socket, address): (TcpStream, SocketAddr)) {
        let Some(proxies) = self.proxies.clone().filter(|proxies| proxies.contains(address.ip())) else {
            let handshake = self.handshake_on(socket);
            return self.spawn(address, async move { Some(Step::Accepted(handshake.await?, address)) });
        };
        self.spawn(address, async move {
            let client = proxy_protocol::read_client(&mut socket).await;
            if client.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::InvalidData) {
                proxies.report_missing_header(address.ip());
            }
            Some(Step::Proxied(socket, client.ok()?.unwrap_or(address)))
        });
    }

    fn start_proxied_handshake(&mut self, socket: TcpStream, client: SocketAddr) {
        let handshake = self.handshake_on(socket);
        self.spawn(client, async move {
            match handshake.await? {
                // A node has more permissions on its own machine, so a proxy must not vouch for its address.
                (_, Some(PeerIdentity::Node(_))) => None,
                connection => Some(Step::Accepted(connection, client)),
            }
        });
    }

    fn handshake_on(&self, socket: TcpStream) -> impl Future<Output = Option<AcceptedConnection>> + use<> {
        let handshake = self.handshake.clone();
        let closes_when_silent = self.closes_when_silent;
        let used_us = handshake.is_rationed().then(|| Arc::clone(&self.ration.used_us));
        async move {
            // Nagle's algorithm would delay small writes by up to 40 ms.
            socket.set_nodelay(true).ok()?;
            if closes_when_silent {
                close_when_silent(&socket).ok()?;
            }
            Ration::measure(used_us, handshake.accept(socket)).await.ok()
        }
    }

    /// Runs a step of the connection from `address`, within the [`HandshakeLimits`].
    fn spawn(&mut self, address: SocketAddr, step: impl Future<Output = Option<Step>> + Send + 'static) {
        let limits = self.handshake.limits();
        self.pending.insert(address_key(Some(address.ip())), |id| {
            self.tasks.spawn(async move { (id, tokio::time::timeout(limits.timeout, step).await.ok().flatten()) })
        });
        if self.pending.count > limits.pending_max {
            self.pending.evict();
        }
    }
}

/// Returns the key under which limits count `address`. All IPv6 addresses of one /64 share a key, as do unknown
/// addresses.
pub fn address_key(address: Option<IpAddr>) -> u64 {
    match address.map(|address| address.to_canonical()) {
        Some(IpAddr::V4(address)) => address.to_bits().into(),
        Some(IpAddr::V6(address)) => !(address.to_bits() >> 64) as u64,
        None => u64::MAX,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn handshakes_beyond_a_burst_get_a_quarter_of_the_time() {
        let (mut ration, start) = (Ration::new(), Instant::now());
        for (handshakes, seconds) in [(500, 0), (1_100, 4)] {
            for _ in 0..handshakes {
                ration.available().await;
                ration.used_us.fetch_add(1_000, Ordering::Relaxed);
            }
            assert_eq!(start.elapsed().as_secs(), seconds);
        }
    }
}
