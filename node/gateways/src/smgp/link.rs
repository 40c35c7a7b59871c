//! The SMGP client: a session for sending and receiving, and the meaning of its status codes.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::BytesMut;
use mpss_domain::sms::receipt::ReceiptStatus;
use mpss_domain::{LogTime, Msisdn};
use mpss_runtime::{BoxFuture, Env};
use subtle::ConstantTimeEq;
use tokio::sync::watch;
use zeroize::Zeroizing;

use super::deliver;
use super::wire::{
    self, Content, MessageId, Pdu, Submit, bytes_of, client_authenticator, server_authenticator, status,
};
use crate::rail::ExchangeError;
use crate::smpp::wire::relative_time;
use crate::sms_link::link::{Link, LinkOptions};
use crate::sms_link::protocol::{BadLength, Frame, Protocol, Request};
use crate::smsc_client::{
    CancelResult, InboundEvent, ShortMessage, SmscClient, Submission, SubmissionFormat, SubmitResult,
};

/// Our account at an SMGP gateway.
#[derive(Clone)]
pub struct Identity {
    /// The `ClientID` to log in with.
    pub client_id: String,
    /// The secret with which both ends authenticate.
    pub secret: Zeroizing<String>,
    /// Whether a wrong `AuthenticatorServer` fails the login. Several gateways never send the right one.
    pub needs_authenticator: bool,
    /// `ServiceID` of every message.
    pub service_id: String,
    /// `MsgSrc` of every message; omitted if empty.
    pub enterprise_code: String,
    /// Validity period of a message, in seconds; 0 for the gateway's default.
    pub validity_s: u64,
}

impl std::fmt::Debug for Identity {
    /// Omits the secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Identity").field("client_id", &self.client_id).finish_non_exhaustive()
    }
}

impl Identity {
    /// Builds the `Submit` of a message in GB18030 or UCS2.
    pub(super) fn submit(&self, message: ShortMessage) -> Pdu {
        let (total, number) = match message.bytes[..] {
            [5, 0, 3, _, total, number, ..] if message.is_part => (total, number),
            _ => (0, 0),
        };
        Pdu::Submit(Submit {
            service_id: self.service_id.clone(),
            valid_time: relative_time(self.validity_s),
            source: message.source,
            destination: message.to.to_string(),
            content: Content {
                format: message.coding,
                bytes: Zeroizing::new(message.bytes),
                has_header: message.is_part,
                total,
                number,
                enterprise_code: self.enterprise_code.clone(),
            },
        })
    }
}

/// Returns a client that stays logged in to the gateway until it is dropped.
#[must_use]
pub fn connect(options: LinkOptions, identity: Identity, env: &Env) -> Arc<dyn SmscClient> {
    Arc::new(Link::spawn(options, identity, env))
}

/// Returns the time in China as the decimal number `MMDDhhmmss`.
fn timestamp_of(now: LogTime) -> u32 {
    now.month_to_second_in_china().into_iter().fold(0, |digits, part| digits * 100 + u32::from(part))
}

/// The largest difference to China time that a gateway in another time zone can have, in ms.
const CLOCK_LAG_MAX_MS: u64 = 20 * 3_600_000;

/// Returns the time by which the gateway's clock is at least behind `now`, in ms, from an id that it has just issued.
/// Returns 0 if the id contains no plausible time.
pub(super) fn clock_lag_ms(id: MessageId, now: LogTime) -> u64 {
    let [month, day, hour, minute] = [id[3], id[4], id[5], id[6]].map(|bcd| (bcd >> 4) * 10 + (bcd & 0xf));
    let Some(day) = now.business_day().nearest(month, day).filter(|_| hour < 24 && minute < 60) else { return 0 };
    let end_of_minute = day.start().plus_ms((u64::from(hour) * 60 + u64::from(minute) + 1) * 60_000);
    Some(now.ms_since(end_of_minute)).filter(|lag| *lag <= CLOCK_LAG_MAX_MS).unwrap_or(0)
}

/// Returns the cause of a status that rejects the session, with which no request can succeed.
const fn session_problem(status: u32) -> Option<&'static str> {
    Some(match status {
        2 => "the account has too many connections",
        20 => "the gateway does not allow this node's IP address",
        status::AUTHENTICATION => "check smgp.client_id and smgp.secret",
        22 => "the gateway does not support version 3.0",
        72 => "the gateway rejects this node's time",
        76 => "the account has expired",
        _ => return None,
    })
}

/// Returns the cause of a status that would reject any of our messages. They wait until the cause is gone.
const fn account_problem(status: u32) -> Option<&'static str> {
    Some(match status {
        30..=33 | 40 | 48 => "the account may not send free messages of normal priority",
        43 | 73 => "check smgp.service_id",
        44 => "check smpp.validity_s",
        46 | 49 => "check smpp.source",
        69 => "check smgp.enterprise_code",
        74 => "the account may not send at this time of day",
        75 => "the account has used its daily quota",
        _ => return session_problem(status),
    })
}

/// The status for a repeated sequence number. Each submission has a new one, so it was not accepted.
const DUPLICATE_SEQUENCE: u32 = 12;

fn submit_result(response: &Pdu) -> Result<SubmitResult, ExchangeError> {
    let &Pdu::SubmitResponse(id, status) = response else { return Err(ExchangeError::Unknown) };
    if let Some(cause) = account_problem(status) {
        tracing::warn!(status, cause, "the SMGP gateway accepts no messages");
        return Ok(SubmitResult::Busy);
    }
    match status {
        // Accepted without a message id, so only the report can settle it.
        status::OK if id == [0; 10] => Err(ExchangeError::Unknown),
        status::OK => Ok(SubmitResult::Accepted(hex::encode(id))),
        status::BUSY | DUPLICATE_SEQUENCE => Ok(SubmitResult::Busy),
        _ => Ok(SubmitResult::Refused(format!("SMGP {status}"))),
    }
}

impl Protocol for Identity {
    type Pdu = Pdu;
    type DeliveryId = MessageId;

    fn parse_frame(received: &mut BytesMut) -> Result<Option<Frame<Pdu>>, BadLength> {
        wire::parse_frame(received)
    }

    fn login(&self, sequence: u32, now: LogTime) -> Vec<u8> {
        let timestamp = timestamp_of(now);
        let authenticator = client_authenticator(&self.client_id, &self.secret, timestamp);
        bytes_of(sequence, &Pdu::Login { client_id: self.client_id.clone(), authenticator, timestamp })
    }

    fn check_login(&self, response: &Pdu, sent_at: LogTime) -> Result<(), String> {
        let &Pdu::LoginResponse(status, authenticator) = response else { return Err("unexpected response".into()) };
        if status != status::OK {
            return Err(format!(
                "status {status}; {}",
                session_problem(status).unwrap_or("ask the gateway's operator")
            ));
        }
        let ours = client_authenticator(&self.client_id, &self.secret, timestamp_of(sent_at));
        let expected = server_authenticator(&ours, &self.secret);
        if !self.needs_authenticator || bool::from(expected.as_slice().ct_eq(authenticator.as_slice())) {
            Ok(())
        } else {
            Err("the gateway's authenticator is wrong; check smgp.address and smgp.secret, \
                 or use tls:// or smgp.accepts_any_authenticator"
                .into())
        }
    }

    fn keepalive(sequence: u32) -> Vec<u8> {
        bytes_of(sequence, &Pdu::ActiveTest)
    }

    fn logout(sequence: u32) -> Vec<u8> {
        bytes_of(sequence, &Pdu::Exit)
    }

    fn is_session_error(response: &Pdu) -> bool {
        matches!(response, Pdu::SubmitResponse(_, status) if session_problem(*status).is_some())
    }

    fn request(&self, sequence: u32, pdu: Option<&Pdu>) -> Request<MessageId> {
        match pdu {
            Some(Pdu::ActiveTest) => Request::Keepalive(bytes_of(sequence, &Pdu::ActiveTestResponse)),
            Some(Pdu::Exit) => Request::Logout(bytes_of(sequence, &Pdu::ExitResponse)),
            Some(Pdu::Deliver(request)) => deliver::interpret(request),
            // SMGP has no response for a request that cannot be read.
            _ => Request::Unusable(None),
        }
    }

    fn acknowledgement(sequence: u32, id: MessageId, is_recorded: bool) -> Vec<u8> {
        bytes_of(sequence, &Pdu::DeliverResponse(id, if is_recorded { status::OK } else { status::BUSY }))
    }
}

impl SmscClient for Link<Identity> {
    fn format(&self) -> SubmissionFormat {
        SubmissionFormat::Segments
    }

    fn window(&self) -> Option<usize> {
        Some(self.open_window())
    }

    fn clock_lag_ms(&self) -> u64 {
        self.clock_lag_ms.load(Ordering::Relaxed)
    }

    fn submit(&self, submission: Submission) -> BoxFuture<'_, Result<SubmitResult, ExchangeError>> {
        Box::pin(async move {
            let Submission::Message(message) = submission else {
                return Ok(SubmitResult::Refused("not segmented".into()));
            };
            let submit = self.protocol.submit(message);
            let response = self.send_request(move |sequence| bytes_of(sequence, &submit)).await?;
            // The times in deliveries cannot show the gateway's clock, because they may have waited in its queue.
            if let Pdu::SubmitResponse(id, status::OK) = response {
                self.clock_lag_ms.store(clock_lag_ms(id, LogTime(self.clock.real_ms())), Ordering::Relaxed);
            }
            submit_result(&response)
        })
    }

    /// SMGP cannot cancel a message, so one without a response is never resent.
    fn cancel(&self, _source: String, _to: Msisdn) -> BoxFuture<'_, Result<CancelResult, ExchangeError>> {
        Box::pin(std::future::ready(Ok(CancelResult::Unsupported)))
    }

    /// SMGP's `Query` returns only daily totals.
    fn query(&self, _source: String, _message: String) -> BoxFuture<'_, Result<ReceiptStatus, ExchangeError>> {
        Box::pin(std::future::ready(Ok(ReceiptStatus::Unknown)))
    }

    fn next(&self) -> BoxFuture<'_, InboundEvent> {
        self.next_event()
    }

    fn connected_since(&self) -> watch::Receiver<Option<Duration>> {
        self.status()
    }
}
