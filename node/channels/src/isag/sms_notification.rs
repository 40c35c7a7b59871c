//! SMS notifications from the ISAG (Parlay X SMS Notification): delivery receipts and inbound SMS. Any node accepts
//! them, and responds only after their effects are in the log.
//!
//! ```text
//!  notifySmsDeliveryReceipt ─▶ correlator issued by this province? ─▶ RecordSmsResults
//!  notifySmsReception ──────▶ keyed by the ISAG's transaction id ─▶ RecordInboundSms …
//! ```
//!
//! The ISAG authenticates with MD5 over the platform's SP number, the secret and the `transactionId`. That digest does
//! not cover the body, so network access to this endpoint must be restricted.

use std::time::Duration;

use md5::{Digest as _, Md5};
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity, CallerRequest};
use mpss_core::request_error::{RequestError, accepted};
use mpss_core::sms::InboundSms;
use mpss_domain::command;
use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use mpss_domain::sms::{PartStatus, reference_of};
use mpss_domain::{Command, EffectId, LogTime, Msisdn, Refusal, Request, State};
use mpss_gateways::parlay_x::DeliveryStatus;
use mpss_gateways::parlay_x::names::{Interface, Namespaces};
use mpss_gateways::smsc_client::parse_message_name;
use mpss_gateways::soap::Element;
use subtle::ConstantTimeEq;

use super::IsagParts;
use super::fault::{Code, Fault, ISAG_NOT_AUTHENTICATED};
use super::header::RequestHeader;
use super::send_sms::{digest, once};

/// Maximum length of an inbound SMS, in characters. No command is longer.
const INBOUND_CHARS_MAX: usize = 1_000;

/// Maximum attempts to record a receipt. An attempt can race with recording the ISAG's response to the submission.
const RECORD_ATTEMPTS_MAX: u32 = 4;

/// Timeout and poll interval for the ISAG's response to a submission, which most receipts follow closely. After the
/// timeout the response counts as lost.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(500);
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// A notification from the ISAG.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Notification {
    /// A delivery receipt.
    Receipt { correlator: String, to: Msisdn, status: DeliveryStatus },
    /// An inbound SMS.
    Inbound { from: Msisdn, content: String, stamp: Option<LogTime> },
}

impl std::fmt::Debug for Notification {
    /// Omits the content, which may contain a password.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Receipt { correlator, status, .. } => f
                .debug_struct("Receipt")
                .field("correlator", correlator)
                .field("status", status)
                .finish_non_exhaustive(),
            Self::Inbound { from, .. } => f.debug_struct("Inbound").field("from", from).finish_non_exhaustive(),
        }
    }
}

impl Notification {
    /// Parses the notification in `body`.
    ///
    /// # Errors
    /// A fault that names the invalid part.
    pub(super) fn read(body: &Element) -> Result<Self, Fault> {
        if !matches!(Namespaces::of_local(&body.namespace), Some((_, Interface::SmsNotification))) {
            return Err(Fault::Soap("soapenv:Client", "no message of SmsNotification is in this namespace".to_owned()));
        }
        match body.name.as_str() {
            "notifySmsDeliveryReceipt" => {
                let correlator = once(body, "correlator")?.and_then(Element::trimmed_text);
                let correlator = correlator.ok_or_else(|| Fault::input("correlator"))?.to_owned();
                let information = once(body, "deliveryStatus")?.ok_or_else(|| Fault::input("deliveryStatus"))?;
                let to = number(information, "address")?;
                let word = once(information, "deliveryStatus")?.and_then(Element::trimmed_text).unwrap_or_default();
                let status = DeliveryStatus::from_name(word).ok_or_else(|| {
                    let all = DeliveryStatus::ALL.map(DeliveryStatus::name).join(", ");
                    Code::InputChoice.with(["deliveryStatus", &all])
                })?;
                Ok(Self::Receipt { correlator, to, status })
            }
            "notifySmsReception" => {
                let message = once(body, "message")?.ok_or_else(|| Fault::input("message"))?;
                let from = number(message, "senderAddress")?;
                let content = once(message, "message")?.map(|content| content.text.as_str()).unwrap_or_default();
                if content.chars().count() > INBOUND_CHARS_MAX {
                    return Err(Code::TooLong.with([&INBOUND_CHARS_MAX.to_string()]));
                }
                let stamp = once(message, "dateTime")?.and_then(Element::trimmed_text).and_then(time_of);
                Ok(Self::Inbound { from, content: content.to_owned(), stamp })
            }
            name => Err(Fault::Soap("soapenv:Client", format!("SmsNotification has no operation {name}"))),
        }
    }

    /// Returns the operation's name in the WSDL.
    pub(super) const fn operation(&self) -> &'static str {
        match self {
            Self::Receipt { .. } => "notifySmsDeliveryReceipt",
            Self::Inbound { .. } => "notifySmsReception",
        }
    }
}

fn number(of: &Element, name: &'static str) -> Result<Msisdn, Fault> {
    let given = once(of, name)?.and_then(Element::trimmed_text).unwrap_or_default();
    Msisdn::parse_lenient(given).ok_or_else(|| Code::Address.with([name]))
}

/// Parses an `xsd:dateTime`, which is in China time unless it has an offset. An unreadable one must not lose the SMS.
fn time_of(text: &str) -> Option<LogTime> {
    let in_china = || jiff::tz::offset(8).to_timestamp(text.parse().ok()?).ok();
    let time = text.parse::<jiff::Timestamp>().ok().or_else(in_china)?;
    u64::try_from(time.as_millisecond()).ok().map(LogTime)
}

impl IsagParts {
    /// Authenticates the ISAG, which must address the platform's own SP number.
    ///
    /// # Errors
    /// A fault that does not reveal whether the number or the digest is wrong.
    pub(super) fn authenticate_isag(&self, header: &RequestHeader) -> Result<Caller, Fault> {
        let settings = &self.context.settings;
        if !settings.isag.checks_headers() {
            return Ok(Caller::new(CallerIdentity::Isag, AuthMethod::Unauthenticated));
        }
        let unauthenticated = || Code::Policy.with([ISAG_NOT_AUTHENTICATED]);
        let (Some(notified_sp), Some(password)) = (&header.notified_sp, &header.notification_password) else {
            return Err(unauthenticated());
        };
        // Without a transaction id, two messages cannot be distinguished.
        let transaction = header.transaction.as_deref().ok_or_else(|| Fault::input("transactionId"))?;
        let given = hex::decode(password).unwrap_or_default();
        let sms_settings = &settings.isag_sms;
        let expected = Md5::new()
            .chain_update(notified_sp)
            .chain_update(&*sms_settings.secret())
            .chain_update(transaction)
            .finalize();
        let is_match = bool::from(given.as_slice().ct_eq(&expected[..]));
        if is_match && *notified_sp == sms_settings.sp_number {
            Ok(Caller::new(CallerIdentity::Isag, AuthMethod::Digest))
        } else {
            Err(unauthenticated())
        }
    }

    /// Records a notification and its effects. Idempotent, so the ISAG may repeat it after a fault.
    pub(super) async fn handle_notification(
        &self,
        caller: Caller,
        header: &RequestHeader,
        notification: &Notification,
    ) -> Result<(), Fault> {
        match notification {
            Notification::Receipt { correlator, to, status } => {
                self.record_receipt(caller, correlator, *to, *status).await
            }
            Notification::Inbound { from, content, stamp } => {
                let received_at = stamp.map(|stamp| self.inbound_sms.received_at(stamp, 0));
                let sms = InboundSms { from: *from, text: content, received_at };
                // The digest in the header does not cover the body, so a transaction id is valid for one text only.
                let id = header.transaction.as_deref().map(|transaction| {
                    let key = digest(&[b"mpss-isag-inbound-sms", transaction.as_bytes()]);
                    // Only a digest of the content enters the log.
                    let content_digest = self.context.password_verifier.inbound_sms_digest(*from, content);
                    let content = digest(&[&from.number().to_be_bytes(), &content_digest.0.to_be_bytes()]);
                    Request { key, content: u64::try_from(content >> 64).expect("64 bits are left") }
                });
                let id = id.or_else(|| self.inbound_sms.request_id(None, sms));
                match self.inbound_sms.receive(CallerRequest { caller, id }, sms).await {
                    Ok(_) => Ok(()),
                    Err(RequestError::Refused {
                        refusal: Refusal::DuplicateRequest | Refusal::RequestTooOld, ..
                    }) => Err(Fault::input("transactionId")),
                    Err(error) => Err(error.into()),
                }
            }
        }
    }

    /// Waits briefly until the ISAG's response to the submission of an SMS is recorded.
    async fn wait_for_submit_response(&self, id: EffectId) {
        let clock = &self.context.env.clock;
        let until = clock.monotonic() + RESPONSE_TIMEOUT;
        let is_submitted = |state: &State| {
            let part = state.sms_record(id).and_then(|text| text.parts.first());
            part.is_some_and(|part| matches!(part.status, PartStatus::Submitted(_)))
        };
        while self.context.replica.read(is_submitted) && clock.monotonic() < until {
            clock.sleep(POLL_INTERVAL).await;
        }
    }

    async fn record_receipt(
        &self,
        caller: Caller,
        correlator: &str,
        to: Msisdn,
        status: DeliveryStatus,
    ) -> Result<(), Fault> {
        let request = CallerRequest::without_id(caller);
        let unknown_correlator = || Fault::input("correlator");
        let (province, decided, id) = parse_message_name(correlator).ok_or_else(unknown_correlator)?;
        if province != self.context.province {
            return Err(unknown_correlator());
        }
        self.wait_for_submit_response(id).await;
        let replica = &self.context.replica;
        let receipt_status = status.receipt_status();
        for _ in 0..RECORD_ATTEMPTS_MAX {
            let read = move |state: &State| {
                let sms = state.sms_record(id).filter(|sms| sms.at == decided)?;
                let part = sms.parts.first()?;
                let reference = reference_of(id, 0, sms.attempts);
                Some((sms.to, part.status, part.message.clone(), reference))
            };
            let found = replica.read_linearizable(read).await.map_err(RequestError::from)?;
            // The SMS is unknown or has been pruned.
            let (known, part_status, message, reference) = found.ok_or_else(unknown_correlator)?;
            if known != to {
                return Err(Code::Address.with(["address"]));
            }
            let is_new = match part_status {
                PartStatus::Submitted(_) => true,
                PartStatus::Accepted(_) => receipt_status != ReceiptStatus::EnRoute,
                PartStatus::Unknown => receipt_status != ReceiptStatus::Unknown,
                PartStatus::Waiting | PartStatus::Delivered | PartStatus::Failed => false,
            };
            if !is_new {
                return Ok(());
            }
            let message = message.unwrap_or_else(|| correlator.to_owned());
            let receipt = Receipt { to, message, reference: Some(reference), status: receipt_status.clone() };
            let record =
                Command::RecordSmsResults(command::RecordSmsResults { updates: Vec::new(), receipts: vec![receipt] });
            accepted(self.context.propose(&request, record).await?)?;
            metrics::counter!("mpss_sms_receipts_total").increment(1);
        }
        Err(Code::NoResources.with([]))
    }
}
