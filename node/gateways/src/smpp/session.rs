//! The task that maintains an SMPP session: connect, bind, read and write, keepalive, reconnect.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use mpss_runtime::Env;
use rusmpp::pdus::{DeliverSm, DeliverSmResp};
use rusmpp::{Command, CommandStatus, Pdu};
use tokio::io::AsyncReadExt;
use tokio::sync::mpsc;

use super::link::{LinkOptions, PduSender, QueuedPdu, Shared, UNBIND_TIMEOUT, is_session_error, status_hex, within};
use super::receipt::parse_event;
use super::wire::{BadLength, Frame, PDU_BYTES_MAX, bytes_of, command, parse_frame};
use crate::smsc_client::{AckHandle, InboundEvent};
use crate::tls::Reader;

/// The background task that maintains the session.
pub(super) struct Session {
    pub(super) shared: Arc<Shared>,
    pub(super) options: LinkOptions,
    pub(super) env: Env,
    pub(super) inbound_sender: mpsc::UnboundedSender<InboundEvent>,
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
    #[error("the SMSC rejected the bind: {0}")]
    Bind(String),
    #[error("enquire_link timed out")]
    KeepaliveTimeout,
    #[error("the SMSC sent unbind")]
    Unbound,
    #[error("the SMSC has lost the session")]
    SessionLost,
}

/// The bit of a command id that marks a response.
const RESPONSE_BIT: u32 = 0x8000_0000;

impl Session {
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
            metrics::gauge!("mpss_smpp_connected").set(0);
            self.shared.out.send_replace(None);
            // Fail the requests in flight: their responses can no longer arrive.
            self.shared.waiting.lock().clear();
            // Further attempts that fail in the same way are not logged.
            if let Err(reason) = reason
                && (std::mem::replace(&mut last_reason, reason.to_string()) != last_reason || failures == 0)
            {
                tracing::warn!(smsc = self.options.address, ended = %reason, "disconnected from the SMSC");
            }
            metrics::counter!("mpss_smpp_disconnects_total").increment(1);
            failures = failures.saturating_add(1);
            let backoff =
                self.options.reconnect_min.saturating_mul(1 << (failures - 1).min(16)).min(self.options.reconnect_max);
            let jitter = self.env.random.below(u64::try_from(backoff.as_millis()).unwrap_or(1) / 2 + 1);
            self.env.clock.sleep(backoff / 2 + Duration::from_millis(jitter)).await;
        }
    }

    /// Completes when the link has been dropped and a bound session has had its time to unbind.
    async fn close_deadline(&self) {
        self.shared.closing.cancelled().await;
        let is_bound = self.shared.connected_since.borrow().is_some();
        if is_bound {
            self.env.clock.sleep(UNBIND_TIMEOUT).await;
        }
    }

    async fn run_connection(&self, failures: &mut u32) -> Result<(), Disconnect> {
        let (clock, timeout) = (&*self.env.clock, self.options.connect_timeout);
        let connecting = self.options.tls.connect(&self.options.address);
        let (mut reader, mut writer) = within(clock, timeout, connecting).await.ok_or(Disconnect::Timeout)??;
        let mut received = BytesMut::new();

        // Bind before accepting any other traffic.
        let sequence = self.shared.next_sequence();
        writer.write_all(&bytes_of(&command(sequence, self.options.identity.bind()))).await?;
        let bind_response = async {
            loop {
                let frame = next(&mut reader, &mut received).await?;
                // The SMSC's own requests are also numbered from 1, so the number alone is ambiguous.
                if frame.command & RESPONSE_BIT != 0 && frame.sequence == sequence {
                    return Ok::<_, Disconnect>(frame);
                }
            }
        };
        let response = within(clock, timeout, bind_response).await.ok_or(Disconnect::Timeout)??;
        match response.pdu.map(|pdu| pdu.status()) {
            Some(CommandStatus::EsmeRok) => {}
            Some(status) => return Err(Disconnect::Bind(status_hex(status))),
            None => return Err(Disconnect::Bind("undecodable response".into())),
        }
        *failures = 0;
        tracing::info!(smsc = self.options.address, "bound to the SMSC");
        metrics::gauge!("mpss_smpp_connected").set(1);
        let (out, mut outgoing) = mpsc::unbounded_channel::<QueuedPdu>();
        self.shared.out.send_replace(Some(out.clone()));
        self.shared.connected_since.send_replace(Some(clock.monotonic()));

        let mut enquiry_pending = false;
        loop {
            let is_drained = outgoing.is_empty();
            tokio::select! {
                frame = next(&mut reader, &mut received) => {
                    enquiry_pending = false;
                    if let Some(reply) = self.dispatch(frame?, &out)? {
                        writer.write_all(&bytes_of(&reply)).await?;
                        if matches!(reply.pdu(), Some(Pdu::UnbindResp)) {
                            return Err(Disconnect::Unbound);
                        }
                    }
                }
                queued = outgoing.recv() => {
                    let Some(QueuedPdu { pdu, state, until }) = queued else { return Ok(()) };
                    // An expired or abandoned PDU is dropped; its caller sees it as not sent. After the link is
                    // dropped, only acknowledgements are written, because another node may already be the leader.
                    let is_orphan = self.shared.closing.is_cancelled() && !matches!(pdu.pdu(), Some(Pdu::DeliverSmResp(_)));
                    if is_orphan || clock.monotonic() > until || !state.begin() {
                        self.shared.waiting.lock().remove(&pdu.sequence_number());
                        continue;
                    }
                    writer.write_all(&bytes_of(&pdu)).await?;
                }
                () = self.shared.closing.cancelled(), if is_drained => {
                    // An SMSC that limits an account's sessions may otherwise refuse the next leader's bind.
                    let sequence = self.shared.next_sequence();
                    writer.write_all(&bytes_of(&command(sequence, Pdu::Unbind))).await?;
                    loop {
                        let frame = next(&mut reader, &mut received).await?;
                        if frame.command & RESPONSE_BIT != 0 && frame.sequence == sequence {
                            return Ok(());
                        }
                    }
                }
                () = clock.sleep(self.options.enquire) => {
                    if std::mem::replace(&mut enquiry_pending, true) {
                        return Err(Disconnect::KeepaliveTimeout);
                    }
                    let enquiry = command(self.shared.next_sequence(), Pdu::EnquireLink);
                    writer.write_all(&bytes_of(&enquiry)).await?;
                }
            }
        }
    }

    /// Routes a response to its waiting request and handles requests from the SMSC. Returns any immediate reply.
    fn dispatch(&self, frame: Frame, out: &PduSender) -> Result<Option<Command>, Disconnect> {
        let Frame { command: id, sequence, pdu } = frame;
        if id & RESPONSE_BIT != 0 {
            let waiter = self.shared.waiting.lock().remove(&sequence);
            let session_lost = pdu.as_ref().is_some_and(|pdu| is_session_error(pdu.status()));
            // Undecodable and unexpected responses are dropped; the delivery receipt carries the same information.
            if let (Some(waiting), Some(pdu)) = (waiter, pdu) {
                let _ = waiting.send(pdu);
            }
            return if session_lost { Err(Disconnect::SessionLost) } else { Ok(None) };
        }
        let reply = |status, pdu: Pdu| Ok(Some(Command::new(status, sequence, pdu)));
        match pdu.as_ref().and_then(Command::pdu) {
            Some(Pdu::EnquireLink) => reply(CommandStatus::EsmeRok, Pdu::EnquireLinkResp),
            Some(Pdu::Unbind) => reply(CommandStatus::EsmeRok, Pdu::UnbindResp),
            Some(Pdu::DeliverSm(deliver)) => Ok(self.deliver(sequence, deliver, out)),
            _ => {
                tracing::warn!(command = id, "unusable PDU from the SMSC");
                metrics::counter!("mpss_smpp_unusable_total").increment(1);
                reply(CommandStatus::EsmeRinvcmdid, Pdu::GenericNack)
            }
        }
    }

    /// Queues a `deliver_sm`, to be acknowledged once it is recorded. Returns a reply if it is not queued.
    fn deliver(&self, sequence: u32, deliver: &DeliverSm, out: &PduSender) -> Option<Command> {
        let respond = move |status| Command::new(status, sequence, DeliverSmResp::default());
        let Some(event) = parse_event(deliver, &self.options.identity.prefix) else {
            // Acknowledge it, because a redelivery would be just as unusable.
            metrics::counter!("mpss_smpp_unusable_total").increment(1);
            return Some(respond(CommandStatus::EsmeRok));
        };
        let Ok(permit) = self.shared.unacknowledged.clone().try_acquire_owned() else {
            return Some(respond(CommandStatus::EsmeRxTAppn));
        };
        let out = out.clone();
        let acknowledge = AckHandle::new(move |done| {
            let status = if done { CommandStatus::EsmeRok } else { CommandStatus::EsmeRxTAppn };
            let queued = QueuedPdu { pdu: respond(status), state: Arc::default(), until: Duration::MAX };
            // If the connection is gone, the SMSC redelivers.
            let _ = out.send(queued);
            drop(permit);
        });
        let _ = self.inbound_sender.send(InboundEvent { event, acknowledge });
        None
    }
}

/// Receives the next PDU. Cancel-safe: partial input stays in `received`.
async fn next(reader: &mut Reader, received: &mut BytesMut) -> Result<Frame, Disconnect> {
    loop {
        if let Some(frame) = parse_frame(received)? {
            return Ok(frame);
        }
        received.reserve(PDU_BYTES_MAX);
        if reader.read_buf(received).await? == 0 {
            return Err(Disconnect::Closed);
        }
    }
}
