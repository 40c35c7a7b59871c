//! The task that maintains a session: connect, log in, read and write, keepalive, reconnect.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use mpss_domain::LogTime;
use mpss_runtime::Env;
use parking_lot::Mutex;
use tokio::io::AsyncReadExt;
use tokio::sync::mpsc;

use super::link::{LOGOUT_TIMEOUT, LinkOptions, PduSender, QueuedPdu, Shared, within};
use super::protocol::{BadLength, Frame, PDU_BYTES_MAX, Protocol, RESPONSE_BIT, Request};
use super::reassembly::Reassembler;
use crate::smsc_client::{AckHandle, InboundEvent, SmscEvent};
use crate::tls::Reader;

/// The background task that maintains the session.
pub(super) struct Session<P: Protocol> {
    pub(super) protocol: Arc<P>,
    pub(super) shared: Arc<Shared<P::Pdu>>,
    pub(super) options: LinkOptions,
    pub(super) env: Env,
    pub(super) inbound_sender: mpsc::UnboundedSender<InboundEvent>,
    /// Segments of inbound SMS. They outlive a connection.
    pub(super) segments: Mutex<Reassembler>,
}

/// Why a connection was closed.
#[derive(Debug, thiserror::Error)]
enum Disconnect {
    #[error("connection error: {0}")]
    Broken(#[from] io::Error),
    #[error("the SMSC closed the connection")]
    Closed,
    #[error("invalid frame: {0}")]
    Frame(#[from] BadLength),
    #[error("connection timed out")]
    Timeout,
    #[error("the login failed: {0}")]
    Login(String),
    #[error("a keepalive timed out")]
    KeepaliveTimeout,
    #[error("the SMSC ended the session")]
    Logout,
    #[error("the SMSC has lost the session")]
    SessionLost,
}

impl<P: Protocol> Session<P> {
    pub(super) async fn run(self) {
        let (mut failures, mut last_reason) = (0_u32, String::new());
        loop {
            let reason = tokio::select! {
                biased;
                () = self.close_deadline() => Ok(()),
                reason = self.run_connection(&mut failures) => reason,
            };
            self.shared.connected_since.send_replace(None);
            if self.shared.closing.is_cancelled() {
                return;
            }
            metrics::gauge!("mpss_smsc_connected").set(0);
            self.shared.out.send_replace(None);
            // Fail the requests in flight: their responses can no longer arrive.
            self.shared.waiting.lock().clear();
            // Further attempts that fail in the same way are not logged.
            if let Err(reason) = reason
                && (std::mem::replace(&mut last_reason, reason.to_string()) != last_reason || failures == 0)
            {
                tracing::warn!(smsc = self.options.address, ended = %reason, "disconnected from the SMSC");
            }
            metrics::counter!("mpss_smsc_disconnects_total").increment(1);
            failures = failures.saturating_add(1);
            let backoff =
                self.options.reconnect_min.saturating_mul(1 << (failures - 1).min(16)).min(self.options.reconnect_max);
            let jitter = self.env.random.below(u64::try_from(backoff.as_millis()).unwrap_or(1) / 2 + 1);
            self.env.clock.sleep(backoff / 2 + Duration::from_millis(jitter)).await;
        }
    }

    /// Completes when the link has been dropped and an open session has had its time to log out.
    async fn close_deadline(&self) {
        self.shared.closing.cancelled().await;
        let is_open = self.shared.connected_since.borrow().is_some();
        if is_open {
            self.env.clock.sleep(LOGOUT_TIMEOUT).await;
        }
    }

    async fn run_connection(&self, failures: &mut u32) -> Result<(), Disconnect> {
        let (clock, timeout) = (&*self.env.clock, self.options.connect_timeout);
        let connecting = self.options.tls.connect(&self.options.address);
        let (mut reader, mut writer) = within(clock, timeout, connecting).await.ok_or(Disconnect::Timeout)??;
        let mut received = BytesMut::new();

        // Log in before accepting any other traffic.
        let (sequence, sent_at) = (self.shared.next_sequence(), LogTime(clock.real_ms()));
        writer.write_all(&self.protocol.login(sequence, sent_at)).await?;
        let response = response_to::<P>(sequence, &mut reader, &mut received);
        let response = within(clock, timeout, response).await.ok_or(Disconnect::Timeout)??;
        let response = response.ok_or_else(|| Disconnect::Login("undecodable response".into()))?;
        self.protocol.check_login(&response, sent_at).map_err(Disconnect::Login)?;
        *failures = 0;
        tracing::info!(smsc = self.options.address, "logged in to the SMSC");
        metrics::gauge!("mpss_smsc_connected").set(1);
        let (out, mut outgoing) = mpsc::unbounded_channel::<QueuedPdu>();
        self.shared.out.send_replace(Some(out.clone()));
        self.shared.connected_since.send_replace(Some(clock.monotonic()));

        // Only input postpones a keepalive, because writes to a dead connection also succeed.
        let (mut keepalive_at, mut keepalive_pending) = (clock.monotonic() + self.options.keepalive, false);
        loop {
            let is_drained = outgoing.is_empty();
            tokio::select! {
                frame = next::<P>(&mut reader, &mut received) => {
                    keepalive_at = clock.monotonic() + self.options.keepalive;
                    keepalive_pending = false;
                    let (reply, disconnect) = self.dispatch(frame?, &out);
                    if let Some(reply) = reply {
                        writer.write_all(&reply).await?;
                    }
                    if let Some(disconnect) = disconnect {
                        return Err(disconnect);
                    }
                }
                queued = outgoing.recv() => {
                    let bytes = match queued {
                        None => return Ok(()),
                        Some(QueuedPdu::Acknowledgement(bytes)) => bytes,
                        Some(QueuedPdu::Request { bytes, sequence, state, until }) => {
                            // An expired or abandoned request is dropped; its caller sees it as not sent. So is every
                            // request after the link is dropped, because another node may already be the leader.
                            if self.shared.closing.is_cancelled() || clock.monotonic() > until || !state.begin() {
                                self.shared.waiting.lock().remove(&sequence);
                                continue;
                            }
                            bytes
                        }
                    };
                    writer.write_all(&bytes).await?;
                }
                () = self.shared.closing.cancelled(), if is_drained => {
                    // An SMSC that limits an account's sessions may otherwise refuse the next leader's login.
                    let sequence = self.shared.next_sequence();
                    writer.write_all(&P::logout(sequence)).await?;
                    return response_to::<P>(sequence, &mut reader, &mut received).await.map(drop);
                }
                () = clock.sleep(keepalive_at.saturating_sub(clock.monotonic())) => {
                    if std::mem::replace(&mut keepalive_pending, true) {
                        return Err(Disconnect::KeepaliveTimeout);
                    }
                    keepalive_at = clock.monotonic() + self.options.keepalive;
                    writer.write_all(&P::keepalive(self.shared.next_sequence())).await?;
                }
            }
        }
    }

    /// Routes a response to its waiting request and handles requests from the SMSC. Returns any immediate reply, and
    /// any reason to disconnect after it.
    fn dispatch(&self, frame: Frame<P::Pdu>, out: &PduSender) -> (Option<Vec<u8>>, Option<Disconnect>) {
        let Frame { command, sequence, pdu } = frame;
        if command & RESPONSE_BIT != 0 {
            let waiter = self.shared.waiting.lock().remove(&sequence);
            let session_lost = pdu.as_ref().is_some_and(P::is_session_error);
            // Undecodable and unexpected responses are dropped; the delivery receipt carries the same information.
            if let (Some(waiting), Some(pdu)) = (waiter, pdu) {
                let _ = waiting.send(pdu);
            }
            return (None, session_lost.then_some(Disconnect::SessionLost));
        }
        let reply = match self.protocol.request(sequence, pdu.as_ref()) {
            Request::Logout(reply) => return (Some(reply), Some(Disconnect::Logout)),
            Request::Keepalive(reply) => Some(reply),
            Request::Delivery(id, Some(event)) => self.deliver(sequence, id, event, out),
            Request::Segment(id, segment) => {
                let complete = self.segments.lock().add(segment, self.env.clock.monotonic());
                match complete {
                    Some(event) => self.deliver(sequence, id, event, out),
                    // An SMSC may wait for this acknowledgement before it sends the next segment.
                    None => Some(P::acknowledgement(sequence, id, true)),
                }
            }
            Request::Delivery(id, None) => {
                // Acknowledge it, because a redelivery would be just as unusable.
                metrics::counter!("mpss_smsc_unusable_total").increment(1);
                Some(P::acknowledgement(sequence, id, true))
            }
            Request::Unusable(reply) => {
                tracing::warn!(command, "unusable PDU from the SMSC");
                metrics::counter!("mpss_smsc_unusable_total").increment(1);
                reply
            }
        };
        (reply, None)
    }

    /// Queues an event, to be acknowledged once it is recorded. Returns a reply if it is not queued.
    fn deliver(&self, sequence: u32, id: P::DeliveryId, event: SmscEvent, out: &PduSender) -> Option<Vec<u8>> {
        let Ok(permit) = self.shared.unacknowledged.clone().try_acquire_owned() else {
            return Some(P::acknowledgement(sequence, id, false));
        };
        let out = out.clone();
        let acknowledge = AckHandle::new(move |is_recorded| {
            // If the connection is gone, the SMSC redelivers.
            let _ = out.send(QueuedPdu::Acknowledgement(P::acknowledgement(sequence, id, is_recorded)));
            drop(permit);
        });
        let _ = self.inbound_sender.send(InboundEvent { event, acknowledge });
        None
    }
}

/// Skips PDUs until the response with the number `sequence`. Returns `None` if that response is malformed.
async fn response_to<P: Protocol>(
    sequence: u32,
    reader: &mut Reader,
    received: &mut BytesMut,
) -> Result<Option<P::Pdu>, Disconnect> {
    loop {
        let frame = next::<P>(reader, received).await?;
        // The SMSC's own requests are also numbered from 1, so the number alone is ambiguous.
        if frame.command & RESPONSE_BIT != 0 && frame.sequence == sequence {
            return Ok(frame.pdu);
        }
    }
}

/// Receives the next PDU. Cancel-safe: partial input stays in `received`.
async fn next<P: Protocol>(reader: &mut Reader, received: &mut BytesMut) -> Result<Frame<P::Pdu>, Disconnect> {
    loop {
        if let Some(frame) = P::parse_frame(received)? {
            return Ok(frame);
        }
        received.reserve(PDU_BYTES_MAX);
        if reader.read_buf(received).await? == 0 {
            return Err(Disconnect::Closed);
        }
    }
}
