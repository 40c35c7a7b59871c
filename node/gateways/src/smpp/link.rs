//! The SMPP client: a transceiver session, and the meaning of its status codes.

use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use mpss_domain::sms::receipt::ReceiptStatus;
use mpss_domain::{LogTime, Msisdn};
use mpss_runtime::{BoxFuture, Env};
use rusmpp::pdus::{DataSmResp, DeliverSmResp};
use rusmpp::{Command, CommandStatus, Pdu};
use tokio::sync::watch;

use super::receipt::{parse_event, parse_segment};
use super::wire::{self, Delivery, Identity, bytes_of, command};
use crate::rail::ExchangeError;
use crate::sms_link::link::{Link, LinkOptions};
use crate::sms_link::protocol::{BadLength, Frame, Protocol, Request};
use crate::sms_link::receipt_text::status_of_state;
use crate::smsc_client::{CancelResult, InboundEvent, SmscClient, Submission, SubmissionFormat, SubmitResult};

/// Returns a client that stays bound to the SMSC until it is dropped.
#[must_use]
pub fn connect(options: LinkOptions, identity: Identity, env: &Env) -> Arc<dyn SmscClient> {
    Arc::new(Link::spawn(options, identity, env))
}

impl Protocol for Identity {
    type Pdu = Command;
    /// The response, which depends on the type of the request.
    type DeliveryId = Pdu;

    fn parse_frame(received: &mut BytesMut) -> Result<Option<Frame<Command>>, BadLength> {
        wire::parse_frame(received)
    }

    fn login(&self, sequence: u32, _now: LogTime) -> Vec<u8> {
        bytes_of(&command(sequence, self.bind()))
    }

    fn check_login(&self, response: &Command, _sent_at: LogTime) -> Result<(), String> {
        match response.status() {
            CommandStatus::EsmeRok => Ok(()),
            status => Err(format!("status {}; check smpp.system_id and smpp.password", status_hex(status))),
        }
    }

    fn keepalive(sequence: u32) -> Vec<u8> {
        bytes_of(&command(sequence, Pdu::EnquireLink))
    }

    fn logout(sequence: u32) -> Vec<u8> {
        bytes_of(&command(sequence, Pdu::Unbind))
    }

    fn is_session_error(response: &Command) -> bool {
        is_session_error(response.status())
    }

    fn request(&self, sequence: u32, pdu: Option<&Command>) -> Request<Pdu> {
        let reply = |status: CommandStatus, pdu: Pdu| bytes_of(&Command::new(status, sequence, pdu));
        let pdu = pdu.and_then(Command::pdu);
        if let Some(delivery) = pdu.and_then(Delivery::of) {
            let is_data = matches!(pdu, Some(Pdu::DataSm(_)));
            let response = if is_data { DataSmResp::default().into() } else { DeliverSmResp::default().into() };
            return match parse_segment(&delivery) {
                Some(segment) => Request::Segment(response, segment),
                None => Request::Delivery(response, parse_event(&delivery)),
            };
        }
        match pdu {
            Some(Pdu::EnquireLink) => Request::Keepalive(reply(CommandStatus::EsmeRok, Pdu::EnquireLinkResp)),
            Some(Pdu::Unbind) => Request::Logout(reply(CommandStatus::EsmeRok, Pdu::UnbindResp)),
            _ => Request::Unusable(Some(reply(CommandStatus::EsmeRinvcmdid, Pdu::GenericNack))),
        }
    }

    fn acknowledgement(sequence: u32, response: Pdu, is_recorded: bool) -> Vec<u8> {
        let status = if is_recorded { CommandStatus::EsmeRok } else { CommandStatus::EsmeRxTAppn };
        bytes_of(&Command::new(status, sequence, response))
    }
}

const fn is_session_error(status: CommandStatus) -> bool {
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

fn status_hex(status: CommandStatus) -> String {
    format!("0x{:02x}", u32::from(status))
}

impl Link<Identity> {
    async fn exchange(&self, pdu: Pdu) -> Result<Command, ExchangeError> {
        self.send_request(move |sequence| bytes_of(&command(sequence, pdu))).await
    }
}

impl SmscClient for Link<Identity> {
    fn format(&self) -> SubmissionFormat {
        SubmissionFormat::Segments
    }

    fn window(&self) -> Option<usize> {
        Some(self.open_window())
    }

    fn submit(&self, submission: Submission) -> BoxFuture<'_, Result<SubmitResult, ExchangeError>> {
        Box::pin(async move {
            let Submission::Message(message) = submission else {
                return Ok(SubmitResult::Refused("not segmented".into()));
            };
            let response = self.exchange(self.protocol.submit(&message)).await?;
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
            let response = self.exchange(self.protocol.cancel(&source, to)).await?;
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
            let response = self.exchange(self.protocol.query(&source, &message)).await?;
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
        self.next_event()
    }

    fn connected_since(&self) -> watch::Receiver<Option<Duration>> {
        self.status()
    }
}
