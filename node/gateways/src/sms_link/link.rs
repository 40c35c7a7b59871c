//! Persistent sessions (binds) with an SMSC, each with keepalives, reconnection and a window of concurrent requests.
//!
//! ```text
//!  connect ─▶ log in ─▶ open: requests out; responses, receipts and inbound SMS in
//!     ▲                            │ idle: keepalive
//!     └─── backoff with jitter ◀───┘ I/O error, logout, or keepalive timeout
//! ```
//!
//! A link has one session until requests fill its window, and then opens the others. It is connected while any session
//! is open, so an SMSC may refuse all but one. Receipts and inbound SMS may arrive on any session.
//!
//! A request that fails before it is written is reported as not sent; one that was written but gets no response is
//! reported as unknown. A request that was queued for too long is never written, because a new leader may already have
//! queried or cancelled it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use mpss_runtime::{BoxFuture, Clock, Env};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;

use super::protocol::Protocol;
use super::reassembly::Reassembler;
use super::session::Session;
use crate::connection::{WriteState, within};
use crate::rail::ExchangeError;
use crate::smsc_client::InboundEvent;
use crate::tls::ClientTls;

/// Maximum number of unacknowledged inbound PDUs of a link. Further ones get a temporary error and are redelivered.
const UNACKNOWLEDGED_MAX: usize = 4_096;

/// Time that a dropped link waits for the response to its logout.
pub const LOGOUT_TIMEOUT: Duration = Duration::from_secs(1);

/// Configuration of the connection to the SMSC.
#[derive(Debug, Clone)]
pub struct LinkOptions {
    /// Address of the SMSC, as `tls://host:port` or `host:port`.
    pub address: String,
    /// TLS configuration for a `tls://` address.
    pub tls: ClientTls,
    /// Maximum number of sessions; at least 1.
    pub binds: usize,
    /// Maximum number of requests in flight in one session.
    pub window: usize,
    /// Response timeout.
    pub response_timeout: Duration,
    /// Timeout for connecting, and separately for logging in.
    pub connect_timeout: Duration,
    /// Time without input before a keepalive is sent.
    pub keepalive: Duration,
    /// Initial reconnect backoff.
    pub reconnect_min: Duration,
    /// Maximum reconnect backoff.
    pub reconnect_max: Duration,
}

/// A PDU queued for writing.
pub(super) enum QueuedPdu {
    /// A request of ours.
    Request {
        bytes: Vec<u8>,
        sequence: u32,
        state: Arc<WriteState>,
        /// Monotonic time after which the request must not be written.
        until: Duration,
    },
    /// The response to a delivery.
    Acknowledgement(Vec<u8>),
}

pub(super) type PduSender = mpsc::UnboundedSender<QueuedPdu>;

/// State that all sessions of a link share.
pub(super) struct Shared<Pdu> {
    pub(super) binds: Vec<Bind<Pdu>>,
    pub(super) connected_since: watch::Sender<Option<Duration>>,
    pub(super) unacknowledged: Arc<Semaphore>,
    /// Segments of inbound SMS. They outlive a connection, and may arrive on different ones.
    pub(super) segments: Mutex<Reassembler>,
    /// Cancelled when requests first fill a window.
    pub(super) needs_all_binds: CancellationToken,
    /// Cancelled when the link is dropped.
    pub(super) closing: CancellationToken,
}

impl<Pdu> Shared<Pdu> {
    fn open_binds(&self) -> impl Iterator<Item = &Bind<Pdu>> {
        self.binds.iter().filter(|bind| bind.is_open())
    }

    /// Opens a bind with the queue of its connection, or closes it, and publishes the status of the link.
    pub(super) fn set_open(&self, bind: &Bind<Pdu>, out: Option<PduSender>, now: Duration) {
        let is_open = out.is_some();
        *bind.out.lock() = out;
        // The channel's lock orders the changes of all binds.
        self.connected_since.send_modify(|since| {
            bind.is_open.store(is_open, Ordering::SeqCst);
            let count = u32::try_from(self.open_binds().count()).unwrap_or(u32::MAX);
            // A lost session may have held receipts, so the wait for them starts again.
            *since = (count > 0).then_some(since.filter(|_| is_open).unwrap_or(now));
            // After the link is dropped, the gauges belong to its successor.
            if !self.closing.is_cancelled() {
                set_gauges(count);
            }
        });
    }
}

fn set_gauges(binds: u32) {
    metrics::gauge!("mpss_smsc_connected").set(binds.min(1));
    metrics::gauge!("mpss_smsc_binds").set(binds);
}

/// State of one session, shared by its task and the callers.
pub(super) struct Bind<Pdu> {
    pub(super) waiting: Mutex<BTreeMap<u32, oneshot::Sender<Pdu>>>,
    window: Semaphore,
    out: Mutex<Option<PduSender>>,
    is_open: AtomicBool,
    sequence: AtomicU32,
}

impl<Pdu> Bind<Pdu> {
    fn new(window: usize) -> Self {
        Self {
            waiting: Mutex::default(),
            window: Semaphore::new(window),
            out: Mutex::new(None),
            is_open: AtomicBool::new(false),
            sequence: AtomicU32::new(0),
        }
    }

    pub(super) fn is_open(&self) -> bool {
        self.is_open.load(Ordering::SeqCst)
    }

    /// Returns the next sequence number, 1 to 0x7fff_ffff.
    pub(super) fn next_sequence(&self) -> u32 {
        self.sequence.fetch_add(1, Ordering::Relaxed) % 0x7fff_ffff + 1
    }
}

/// Guard that unregisters a pending request on drop.
struct PendingGuard<'a, Pdu> {
    bind: &'a Bind<Pdu>,
    sequence: u32,
}

impl<Pdu> Drop for PendingGuard<'_, Pdu> {
    fn drop(&mut self) {
        self.bind.waiting.lock().remove(&self.sequence);
    }
}

/// Sessions that are maintained until dropped. They then log out in the background, and [`Link::status`] becomes `None`
/// within [`LOGOUT_TIMEOUT`].
pub(crate) struct Link<P: Protocol> {
    pub(crate) protocol: Arc<P>,
    shared: Arc<Shared<P::Pdu>>,
    window: usize,
    response_timeout: Duration,
    pub(crate) clock: Arc<dyn Clock>,
    /// The time by which the SMSC's clock is behind, in ms, if its responses show that.
    pub(crate) clock_lag_ms: AtomicU64,
    inbound: tokio::sync::Mutex<mpsc::UnboundedReceiver<InboundEvent>>,
}

impl<P: Protocol> Drop for Link<P> {
    fn drop(&mut self) {
        self.shared.closing.cancel();
        set_gauges(0);
    }
}

impl<P: Protocol> Link<P> {
    /// Spawns the tasks that connect and reconnect to the SMSC.
    pub(crate) fn spawn(options: LinkOptions, protocol: P, env: &Env) -> Self {
        let LinkOptions { binds, window, response_timeout, .. } = options;
        let shared = Arc::new(Shared {
            binds: (0..binds).map(|_| Bind::new(window)).collect(),
            connected_since: watch::Sender::new(None),
            unacknowledged: Arc::new(Semaphore::new(UNACKNOWLEDGED_MAX)),
            segments: Mutex::default(),
            needs_all_binds: CancellationToken::new(),
            closing: CancellationToken::new(),
        });
        let (inbound_sender, inbound) = mpsc::unbounded_channel();
        let (protocol, options) = (Arc::new(protocol), Arc::new(options));
        for index in 0..binds {
            let session = Session {
                protocol: protocol.clone(),
                shared: shared.clone(),
                index,
                options: options.clone(),
                env: env.clone(),
                inbound_sender: inbound_sender.clone(),
            };
            // A session outlives the link until it has logged out.
            env.supervisor.restarting_with("SMSC session", Arc::new(session), Session::run).detach();
        }
        let inbound = tokio::sync::Mutex::new(inbound);
        Self { protocol, shared, window, response_timeout, clock: env.clock.clone(), clock_lag_ms: 0.into(), inbound }
    }

    /// Returns the sum of the windows of the open sessions.
    pub(crate) fn open_window(&self) -> usize {
        self.shared.open_binds().count() * self.window
    }

    /// Sends the request that `encode` builds from its sequence number in the least busy session, and returns the
    /// response.
    pub(crate) async fn send_request(&self, encode: impl FnOnce(u32) -> Vec<u8>) -> Result<P::Pdu, ExchangeError> {
        let bind = self.shared.open_binds().max_by_key(|bind| bind.window.available_permits());
        let bind = bind.ok_or(ExchangeError::NotSent)?;
        // `acquire` may yield although there is room, and the next requests would then choose the same session.
        let permit = bind.window.try_acquire().ok();
        if bind.window.available_permits() == 0 {
            self.shared.needs_all_binds.cancel();
        }
        let state = Arc::new(WriteState::default());
        let sequence = bind.next_sequence();
        let bytes = encode(sequence);
        let timeout = self.response_timeout;
        let until = self.clock.monotonic() + timeout / 2;
        let exchange = async {
            let _permit = match permit {
                Some(permit) => permit,
                // If the window stays full until the timeout, nothing is sent.
                None => bind.window.acquire().await.map_err(|_| ExchangeError::NotSent)?,
            };
            let out = bind.out.lock().clone();
            let out = out.ok_or(ExchangeError::NotSent)?;
            let (sender, receiver) = oneshot::channel();
            bind.waiting.lock().insert(sequence, sender);
            // Also cleans up if the caller is cancelled.
            let _guard = PendingGuard { bind, sequence };
            let queued = QueuedPdu::Request { bytes, sequence, state: state.clone(), until };
            out.send(queued).map_err(|_| ExchangeError::NotSent)?;
            receiver.await.map_err(|_| state.abandon())
        };
        within(&*self.clock, timeout, exchange).await.unwrap_or_else(|| Err(state.abandon()))
    }

    /// Waits for the next delivery receipt or inbound SMS.
    pub(crate) fn next_event(&self) -> BoxFuture<'_, InboundEvent> {
        Box::pin(async move {
            match self.inbound.lock().await.recv().await {
                Some(inbound) => inbound,
                // The session tasks hold senders for as long as the link exists.
                None => std::future::pending().await,
            }
        })
    }

    /// Watches the monotonic time of the first login, or of the latest loss of a session; `None` while none is open.
    pub(crate) fn status(&self) -> watch::Receiver<Option<Duration>> {
        self.shared.connected_since.subscribe()
    }
}
