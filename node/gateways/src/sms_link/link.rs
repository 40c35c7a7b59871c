//! One persistent session with an SMSC, with keepalives, reconnection and a window of concurrent requests.
//!
//! ```text
//!  connect ─▶ log in ─▶ open: requests out; responses, receipts and inbound SMS in
//!     ▲                            │ idle: keepalive
//!     └─── backoff with jitter ◀───┘ I/O error, logout, or keepalive timeout
//! ```
//!
//! A request that fails before it is written is reported as not sent; one that was written but gets no response is
//! reported as unknown. A request that was queued for too long is never written, because a new leader may already have
//! queried or cancelled it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU32, Ordering};
use std::time::Duration;

use mpss_runtime::{BoxFuture, Clock, Env};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;

use super::protocol::Protocol;
use super::session::Session;
use crate::rail::ExchangeError;
use crate::smsc_client::InboundEvent;
use crate::tls::ClientTls;

/// Maximum number of unacknowledged inbound PDUs. Further ones get a temporary error and are redelivered.
const UNACKNOWLEDGED_MAX: usize = 512;

/// Time that a dropped link waits for the response to its logout.
pub const LOGOUT_TIMEOUT: Duration = Duration::from_secs(1);

/// Configuration of the connection to the SMSC.
#[derive(Debug, Clone)]
pub struct LinkOptions {
    /// Address of the SMSC, as `tls://host:port` or `host:port`.
    pub address: String,
    /// TLS configuration for a `tls://` address.
    pub tls: ClientTls,
    /// Maximum number of requests in flight.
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

/// State of a PDU, shared by the caller that waits and the task that writes it.
#[derive(Debug, Default)]
pub(super) struct WriteState(AtomicU8);

impl WriteState {
    const QUEUED: u8 = 0;
    const WRITTEN: u8 = 1;
    const ABANDONED: u8 = 2;

    /// Marks the PDU as being written. Returns `false` if the caller has abandoned it.
    pub(super) fn begin(&self) -> bool {
        self.0.compare_exchange(Self::QUEUED, Self::WRITTEN, Ordering::SeqCst, Ordering::SeqCst).is_ok()
    }

    /// Abandons the PDU and returns whether it may have been sent. If writing has not started, it never will.
    fn abandon(&self) -> ExchangeError {
        match self.0.compare_exchange(Self::QUEUED, Self::ABANDONED, Ordering::SeqCst, Ordering::SeqCst) {
            Err(Self::WRITTEN) => ExchangeError::Unknown,
            _ => ExchangeError::NotSent,
        }
    }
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

pub(super) struct Shared<Pdu> {
    pub(super) waiting: Mutex<BTreeMap<u32, oneshot::Sender<Pdu>>>,
    window: Semaphore,
    pub(super) out: watch::Sender<Option<PduSender>>,
    pub(super) connected_since: watch::Sender<Option<Duration>>,
    sequence: AtomicU32,
    pub(super) unacknowledged: Arc<Semaphore>,
    /// Cancelled when the link is dropped.
    pub(super) closing: CancellationToken,
}

impl<Pdu> Shared<Pdu> {
    /// Returns the next sequence number, 1 to 0x7fff_ffff.
    pub(super) fn next_sequence(&self) -> u32 {
        self.sequence.fetch_add(1, Ordering::Relaxed) % 0x7fff_ffff + 1
    }
}

/// Guard that unregisters a pending request on drop.
struct PendingGuard<'a, Pdu> {
    shared: &'a Shared<Pdu>,
    sequence: u32,
}

impl<Pdu> Drop for PendingGuard<'_, Pdu> {
    fn drop(&mut self) {
        self.shared.waiting.lock().remove(&self.sequence);
    }
}

/// A session that is maintained until dropped. It then logs out in the background, and [`Link::status`] becomes `None`
/// within [`LOGOUT_TIMEOUT`].
pub(crate) struct Link<P: Protocol> {
    pub(crate) protocol: Arc<P>,
    shared: Arc<Shared<P::Pdu>>,
    response_timeout: Duration,
    clock: Arc<dyn Clock>,
    inbound: tokio::sync::Mutex<mpsc::UnboundedReceiver<InboundEvent>>,
}

impl<P: Protocol> Drop for Link<P> {
    fn drop(&mut self) {
        self.shared.closing.cancel();
        metrics::gauge!("mpss_smsc_connected").set(0);
    }
}

impl<P: Protocol> Link<P> {
    /// Spawns the task that connects and reconnects to the SMSC.
    pub(crate) fn spawn(options: LinkOptions, protocol: P, env: &Env) -> Self {
        let shared = Arc::new(Shared {
            waiting: Mutex::default(),
            window: Semaphore::new(options.window),
            out: watch::Sender::new(None),
            connected_since: watch::Sender::new(None),
            sequence: AtomicU32::new(0),
            unacknowledged: Arc::new(Semaphore::new(UNACKNOWLEDGED_MAX)),
            closing: CancellationToken::new(),
        });
        let (inbound_sender, inbound) = mpsc::unbounded_channel();
        let (protocol, response_timeout) = (Arc::new(protocol), options.response_timeout);
        let session = Session {
            protocol: protocol.clone(),
            shared: shared.clone(),
            options,
            env: env.clone(),
            inbound_sender,
            segments: Mutex::default(),
        };
        env.spawner.spawn("SMSC session", Box::pin(async move { session.run().await }));
        Self { protocol, shared, response_timeout, clock: env.clock.clone(), inbound: tokio::sync::Mutex::new(inbound) }
    }

    /// Sends the request that `encode` builds from its sequence number, and returns the response.
    pub(crate) async fn send_request(&self, encode: impl FnOnce(u32) -> Vec<u8>) -> Result<P::Pdu, ExchangeError> {
        let state = Arc::new(WriteState::default());
        let sequence = self.shared.next_sequence();
        let bytes = encode(sequence);
        let timeout = self.response_timeout;
        let until = self.clock.monotonic() + timeout / 2;
        let exchange = async {
            // If the window stays full until the timeout, nothing is sent.
            let _permit = self.shared.window.acquire().await.map_err(|_| ExchangeError::NotSent)?;
            let Some(out) = self.shared.out.borrow().clone() else { return Err(ExchangeError::NotSent) };
            let (sender, receiver) = oneshot::channel();
            self.shared.waiting.lock().insert(sequence, sender);
            // Also cleans up if the caller is cancelled.
            let _guard = PendingGuard { shared: &*self.shared, sequence };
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
                // The session task holds the sender for as long as the link exists.
                None => std::future::pending().await,
            }
        })
    }

    /// Watches the monotonic time of the login; `None` while disconnected.
    pub(crate) fn status(&self) -> watch::Receiver<Option<Duration>> {
        self.shared.connected_since.subscribe()
    }
}

/// Runs `work` with a timeout. Returns `None` if it expires.
pub(super) async fn within<R>(clock: &dyn Clock, timeout: Duration, work: impl Future<Output = R>) -> Option<R> {
    tokio::select! {
        biased;
        result = work => Some(result),
        () = clock.sleep(timeout) => None,
    }
}
