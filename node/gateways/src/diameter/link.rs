//! Connections to the Diameter peers of a node, with a window of concurrent requests and failover.
//!
//! ```text
//!  connect ─▶ CER, CEA ─▶ three DWR, DWA ─▶ open: requests out, answers in, in any order
//!     ▲                                       │ idle: DWR
//!     └───────── backoff with jitter ◀────────┘ I/O error, invalid message, DPR, or watchdog timeout
//! ```
//!
//! Requests go to one peer until it fails to deliver one, and then to the other. Unlike RFC 6733, section 5.5.4, the link
//! never sends a written request to the other peer: only the state machine knows whether a call may be repeated.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use mpss_config::Settings;
use mpss_runtime::{BoxFuture, Clock, Env, Supervised};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::codes::avp;
use super::message::Message;
use super::peer::{DISCONNECT_TIMEOUT, Peer};
use super::rail::DiameterLink;
use crate::connection::{LateQueue, within};
use crate::rail::ExchangeError;
use crate::tls::ClientTls;

/// Configuration of the connections.
#[derive(Debug, Clone)]
pub struct DiameterLinkOptions {
    /// Address of each peer, as `tls://host:port` or `host:port`. The first is used first.
    pub addresses: Vec<String>,
    /// TLS configuration for a `tls://` address.
    pub tls: ClientTls,
    /// This node's own identity. A peer accepts one connection for each identity.
    pub node_host: String,
    /// Our realm.
    pub realm: String,
    /// The vendors whose AVPs the requests contain.
    pub vendors: Vec<u32>,
    /// Maximum number of requests in flight.
    pub in_flight_max: usize,
    /// Timeout for connecting, and separately for the exchanges that open a connection.
    pub connect_timeout: Duration,
    /// Time without input before a watchdog request, and again before the connection is closed.
    pub watchdog: Duration,
    /// Initial reconnect backoff.
    pub reconnect_min: Duration,
    /// Maximum reconnect backoff.
    pub reconnect_max: Duration,
}

impl DiameterLinkOptions {
    /// Reads the section `[ocs]`.
    #[must_use]
    pub fn of(settings: &Settings, tls: ClientTls) -> Self {
        let ocs = &settings.ocs;
        Self {
            addresses: ocs.addresses().map(str::to_owned).collect(),
            tls,
            node_host: ocs.host_of_node(settings.node.number),
            realm: ocs.origin_realm.clone(),
            vendors: ocs.vendors().into_iter().collect(),
            in_flight_max: ocs.in_flight_max,
            connect_timeout: Duration::from_millis(ocs.connect_timeout_ms),
            watchdog: Duration::from_millis(ocs.watchdog_ms),
            reconnect_min: Duration::from_millis(ocs.reconnect_min_ms),
            reconnect_max: Duration::from_millis(ocs.reconnect_max_ms),
        }
    }
}

/// One connection to each peer, maintained until the link is closed or dropped.
pub struct TcpDiameterLink {
    peers: Vec<(Arc<Peer>, Supervised)>,
    /// The position of the peer that is tried first.
    preferred: AtomicUsize,
    window: Semaphore,
    late: Arc<LateQueue<Message>>,
    closing: CancellationToken,
    clock: Arc<dyn Clock>,
}

impl std::fmt::Debug for TcpDiameterLink {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TcpDiameterLink").field("open", &self.is_open()).finish_non_exhaustive()
    }
}

impl TcpDiameterLink {
    /// Spawns the tasks that connect and reconnect to the peers.
    #[must_use]
    pub fn spawn(options: DiameterLinkOptions, env: &Env) -> Self {
        let options = Arc::new(options);
        let late = Arc::new(LateQueue::new());
        let closing = CancellationToken::new();
        let start = |address: &String| {
            let peer = Arc::new(Peer::new(address, options.clone(), late.clone(), closing.clone(), env));
            (peer.clone(), env.supervisor.restarting_with("Diameter connection", peer, Peer::run))
        };
        Self {
            peers: options.addresses.iter().map(start).collect(),
            preferred: AtomicUsize::new(0),
            window: Semaphore::new(options.in_flight_max),
            late,
            closing,
            clock: env.clock.clone(),
        }
    }

    async fn send(&self, mut request: Message, timeout: Duration) -> Result<Message, ExchangeError> {
        let deadline = self.clock.monotonic() + timeout;
        // A request that got its place just before its deadline could only end as unknown.
        let permit = within(&*self.clock, timeout / 2, self.window.acquire()).await;
        let _permit = permit.ok_or(ExchangeError::NotSent)?;
        for position in self.route(&request) {
            let result = self.peers[position].0.exchange(&mut request, deadline).await;
            if !result.as_ref().is_ok_and(|answer| !answer.is_protocol_error()) {
                self.preferred.store((position + 1) % self.peers.len(), Ordering::Relaxed);
            }
            if !matches!(result, Err(ExchangeError::NotSent)) {
                return result;
            }
        }
        Err(ExchangeError::NotSent)
    }

    /// Returns the positions of the peers in the order of preference. A session's own server comes first.
    fn route(&self, request: &Message) -> Vec<usize> {
        let mut positions: Vec<usize> = (0..self.peers.len()).collect();
        positions.rotate_left(self.preferred.load(Ordering::Relaxed));
        if let Some(host) = request.avps.text(avp::DESTINATION_HOST) {
            positions.sort_by_cached_key(|position| !self.peers[*position].0.is_named(host));
        }
        positions
    }
}

impl DiameterLink for TcpDiameterLink {
    fn exchange(&self, request: Message, timeout: Duration) -> BoxFuture<'_, Result<Message, ExchangeError>> {
        Box::pin(self.send(request, timeout))
    }

    fn late(&self) -> BoxFuture<'_, Message> {
        Box::pin(self.late.pop())
    }

    fn is_open(&self) -> bool {
        self.peers.iter().any(|(peer, _)| peer.is_open())
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        self.closing.cancel();
        Box::pin(async {
            for (_, task) in &self.peers {
                within(&*self.clock, 2 * DISCONNECT_TIMEOUT, task.idle()).await;
            }
        })
    }
}
