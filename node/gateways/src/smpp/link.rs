//! SMPP client: one persistent transceiver session, with keepalives, reconnection and a window of concurrent requests.
//!
//! ```text
//!  connect ─▶ bind_transceiver ─▶ open: requests out; responses, receipts and inbound SMS in
//!     ▲                            │ idle: enquire_link
//!     └─── backoff with jitter ◀───┘ I/O error, unbind, or keepalive timeout
//! ```
//!
//! A request that fails before it is written is reported as not sent; one that was written but gets no response is
//! reported as unknown. A request that was queued for too long is never written, because a new leader may already have
//! queried or cancelled it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU32, Ordering};
use std::time::Duration;

use mpss_domain::Msisdn;
use mpss_domain::sms::receipt::ReceiptStatus;
use mpss_runtime::{BoxFuture, Clock, Env};
use parking_lot::Mutex;
use rusmpp::{Command, CommandStatus, Pdu};
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;

use super::receipt::status_of_state;
use super::session::Session;
use super::wire::{Identity, command};
use crate::rail::ExchangeError;
use crate::smsc_client::{CancelResult, InboundEvent, SmscClient, Submission, SubmissionFormat, SubmitResult};
use crate::tls::ClientTls;

/// Maximum number of unacknowledged inbound PDUs. Further ones get a temporary error and are redelivered.
const UNACKNOWLEDGED_MAX: usize = 512;

/// Time that a dropped link waits for the response to its `unbind`.
pub const UNBIND_TIMEOUT: Duration = Duration::from_secs(1);

/// Configuration of the connection to the SMSC.
#[derive(Debug, Clone)]
pub struct LinkOptions {
    /// Address of the SMSC, as `tls://host:port` or `host:port`.
    pub address: String,
    /// TLS configuration for a `tls://` address.
    pub tls: ClientTls,
    /// Our `system_id`, password and system type.
    pub identity: Identity,
    /// Maximum number of requests in flight.
    pub window: usize,
    /// Response timeout.
    pub response_timeout: Duration,
    /// Timeout for connecting, and separately for binding.
    pub connect_timeout: Duration,
    /// Idle time before an `enquire_link` is sent.
    pub enquire: Duration,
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
pub(super) struct QueuedPdu {
    pub(super) pdu: Command,
    pub(super) state: Arc<WriteState>,
    /// Monotonic time after which the PDU must not be written.
    pub(super) until: Duration,
}

pub(super) type PduSender = mpsc::UnboundedSender<QueuedPdu>;

pub(super) struct Shared {
    pub(super) waiting: Mutex<BTreeMap<u32, oneshot::Sender<Command>>>,
    window: Semaphore,
    pub(super) out: watch::Sender<Option<PduSender>>,
    pub(super) connected_since: watch::Sender<Option<Duration>>,
    sequence: AtomicU32,
    pub(super) unacknowledged: Arc<Semaphore>,
    /// Cancelled when the link is dropped.
    pub(super) closing: CancellationToken,
}

impl Shared {
    /// Returns the next sequence number, 1 to 0x7fff_ffff.
    pub(super) fn next_sequence(&self) -> u32 {
        self.sequence.fetch_add(1, Ordering::Relaxed) % 0x7fff_ffff + 1
    }
}

/// Guard that unregisters a pending request on drop.
struct PendingGuard<'a> {
    shared: &'a Shared,
    sequence: u32,
}

impl Drop for PendingGuard<'_> {
    fn drop(&mut self) {
        self.shared.waiting.lock().remove(&self.sequence);
    }
}

/// An SMPP session that is maintained until dropped. It then unbinds in the background, and
/// [`SmscClient::connected_since`] becomes `None` within [`UNBIND_TIMEOUT`].
pub struct SmppLink {
    shared: Arc<Shared>,
    options: LinkOptions,
    clock: Arc<dyn Clock>,
    inbound: tokio::sync::Mutex<mpsc::UnboundedReceiver<InboundEvent>>,
}

impl std::fmt::Debug for SmppLink {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SmppLink").field("address", &self.options.address).finish_non_exhaustive()
    }
}

impl Drop for SmppLink {
    fn drop(&mut self) {
        self.shared.closing.cancel();
        metrics::gauge!("mpss_smpp_connected").set(0);
    }
}

impl SmppLink {
    /// Spawns the task that connects and reconnects to the SMSC.
    #[must_use]
    pub fn spawn(options: LinkOptions, env: &Env) -> Self {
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
        let session = Session { shared: shared.clone(), options: options.clone(), env: env.clone(), inbound_sender };
        env.spawner.spawn("smpp session", Box::pin(async move { session.run().await }));
        Self { shared, options, clock: env.clock.clone(), inbound: tokio::sync::Mutex::new(inbound) }
    }

    async fn send_request(&self, pdu: Pdu) -> Result<Command, ExchangeError> {
        let state = Arc::new(WriteState::default());
        let sequence = self.shared.next_sequence();
        let timeout = self.options.response_timeout;
        let until = self.clock.monotonic() + timeout / 2;
        let exchange = async {
            // If the window stays full until the timeout, nothing is sent.
            let _permit = self.shared.window.acquire().await.map_err(|_| ExchangeError::NotSent)?;
            let Some(out) = self.shared.out.borrow().clone() else { return Err(ExchangeError::NotSent) };
            let (sender, receiver) = oneshot::channel();
            self.shared.waiting.lock().insert(sequence, sender);
            // Also cleans up if the caller is cancelled.
            let _guard = PendingGuard { shared: &self.shared, sequence };
            let queued = QueuedPdu { pdu: command(sequence, pdu), state: state.clone(), until };
            out.send(queued).map_err(|_| ExchangeError::NotSent)?;
            receiver.await.map_err(|_| state.abandon())
        };
        within(&*self.clock, timeout, exchange).await.unwrap_or_else(|| Err(state.abandon()))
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

/// Returns `true` if the SMSC has lost the session (for example after a restart behind a load balancer) or confuses it
/// with another. Every further request would fail too, so the client reconnects and binds again.
pub(super) const fn is_session_error(status: CommandStatus) -> bool {
    matches!(
        status,
        CommandStatus::EsmeRinvbndsts
            | CommandStatus::EsmeRalybnd
            | CommandStatus::EsmeRbindfail
            | CommandStatus::EsmeRinvpaswd
            | CommandStatus::EsmeRinvsysid
    )
}

/// Returns `true` if the error is not specific to the message: the SMSC is overloaded, or rejects our session, source
/// address or service type. The request is retried later.
const fn is_busy(status: CommandStatus) -> bool {
    is_session_error(status)
        || matches!(
            status,
            CommandStatus::EsmeRthrottled
                | CommandStatus::EsmeRmsgqful
                | CommandStatus::EsmeRsyserr
                | CommandStatus::EsmeRxTAppn
                | CommandStatus::EsmeRinvsrcadr
                | CommandStatus::EsmeRinvsrcton
                | CommandStatus::EsmeRinvsrcnpi
                | CommandStatus::EsmeRinvsertyp
                | CommandStatus::EsmeRinvsystyp
        )
}

pub(super) fn status_hex(status: CommandStatus) -> String {
    format!("0x{:02x}", u32::from(status))
}

impl SmscClient for SmppLink {
    fn format(&self) -> SubmissionFormat {
        SubmissionFormat::Segments
    }

    fn submit(&self, submission: Submission) -> BoxFuture<'_, Result<SubmitResult, ExchangeError>> {
        Box::pin(async move {
            let Submission::Message(message) = submission else {
                return Ok(SubmitResult::Refused("not segmented".into()));
            };
            let response = self.send_request(self.options.identity.submit(&message)).await?;
            let status = response.status();
            Ok(match (status, response.pdu()) {
                (CommandStatus::EsmeRok, Some(Pdu::SubmitSmResp(accepted))) if accepted.message_id().len() > 1 => {
                    SubmitResult::Accepted(accepted.message_id().as_str().trim_end_matches('\0').to_owned())
                }
                // Accepted without a message id, so only the delivery receipt can settle it.
                (CommandStatus::EsmeRok, _) => return Err(ExchangeError::Unknown),
                (status, _) if is_busy(status) => SubmitResult::Busy,
                (status, _) => SubmitResult::Refused(status_hex(status)),
            })
        })
    }

    fn cancel(&self, source: String, to: Msisdn) -> BoxFuture<'_, Result<CancelResult, ExchangeError>> {
        Box::pin(async move {
            let response = self.send_request(self.options.identity.cancel(&source, to)).await?;
            Ok(match response.status() {
                CommandStatus::EsmeRok => CancelResult::Deleted,
                CommandStatus::EsmeRcancelfail | CommandStatus::EsmeRinvmsgid => CancelResult::NotFound,
                status if is_busy(status) => return Err(ExchangeError::NotSent),
                _ => CancelResult::Unsupported,
            })
        })
    }

    fn query(&self, source: String, message: String) -> BoxFuture<'_, Result<ReceiptStatus, ExchangeError>> {
        Box::pin(async move {
            let response = self.send_request(self.options.identity.query(&source, &message)).await?;
            Ok(match (response.status(), response.pdu()) {
                (CommandStatus::EsmeRok, Some(Pdu::QuerySmResp(found))) => {
                    status_of_state(u8::from(found.message_state), &format!("{:03}", found.error_code))
                }
                (status, _) if is_busy(status) => return Err(ExchangeError::NotSent),
                _ => ReceiptStatus::Unknown,
            })
        })
    }

    fn next(&self) -> BoxFuture<'_, InboundEvent> {
        Box::pin(async move {
            match self.inbound.lock().await.recv().await {
                Some(inbound) => inbound,
                // The session task holds the sender for as long as the link exists.
                None => std::future::pending().await,
            }
        })
    }

    fn connected_since(&self) -> watch::Receiver<Option<Duration>> {
        self.shared.connected_since.subscribe()
    }
}
