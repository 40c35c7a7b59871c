//! SMS from an SP to subscribers (Parlay X SMS): `sendSms` and `getSmsDeliveryStatus`. They use the same outbox as all
//! other SMS.
//!
//! `sendSms` has no reference code, so its idempotency key is the header's `transactionId` or, without one, its time
//! stamp. The returned request identifier is derived from that key, so no state outside the log is needed.

use mpss_core::caller::{Caller, CallerRequest};
use mpss_core::request_error::{RequestError, accepted};
use mpss_domain::cold;
use mpss_domain::sms::SendSms;
use mpss_domain::sms::SmsStatus;
use mpss_domain::sms::from_sp::{SP_MESSAGE_CHARS_MAX, SP_NUMBERS_MAX, SmsProgress};
use mpss_domain::{Command, Msisdn, Outcome, Refusal, Request, State};
use mpss_gateways::isag_sps::IsagSp;
use mpss_gateways::parlay_x::DeliveryStatus;
use mpss_gateways::parlay_x::names::{Interface, Namespaces};
use mpss_gateways::soap::{Element, in_envelope};

use super::IsagParts;
use super::fault::{Code, Fault, unknown};
use super::header::RequestHeader;

/// An operation of Parlay X SMS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum SmsOperation {
    /// Sends an SMS.
    Send { to: Vec<Msisdn>, text: String },
    /// Queries the delivery status of an earlier request.
    Status { request: u128 },
}

impl SmsOperation {
    /// Parses the operation in `body`.
    ///
    /// # Errors
    /// A fault that names the invalid part.
    pub(super) fn read(body: &Element) -> Result<Self, Fault> {
        if !matches!(Namespaces::of_local(&body.namespace), Some((_, Interface::SendSms))) {
            return Err(Fault::Soap("soapenv:Client", "no message of SendSms is in this namespace".to_owned()));
        }
        match body.name.as_str() {
            "sendSms" => Self::read_send(body),
            "getSmsDeliveryStatus" => {
                let given = once(body, "requestIdentifier")?.and_then(Element::trimmed_text).unwrap_or_default();
                let plain = given.len() == 32 && given.bytes().all(|byte| byte.is_ascii_hexdigit());
                let request = plain.then(|| u128::from_str_radix(given, 16).ok()).flatten();
                request.map(|request| Self::Status { request }).ok_or_else(|| Fault::input("requestIdentifier"))
            }
            name => Err(Fault::Soap("soapenv:Client", format!("SendSms has no operation {name}"))),
        }
    }

    fn read_send(body: &Element) -> Result<Self, Fault> {
        if once(body, "charging")?.is_some() {
            return Err(Code::ChargingNotSupported.with([]));
        }
        if once(body, "receiptRequest")?.is_some() {
            return Err(Code::NoReceipts.with([]));
        }
        let mut to = Vec::new();
        for address in body.children_named("addresses") {
            let number = address.trimmed_text().unwrap_or_default().parse();
            let number: Msisdn = number.map_err(|_| Code::Address.with(["addresses"]))?;
            // A repeated address gets one SMS.
            if !to.contains(&number) {
                to.push(number);
            }
            if to.len() > SP_NUMBERS_MAX {
                return Err(Code::TooManyAddresses.with(["addresses"]));
            }
        }
        if to.is_empty() {
            return Err(Code::Address.with(["addresses"]));
        }
        let text = once(body, "message")?.and_then(Element::trimmed_text).ok_or_else(|| Fault::input("message"))?;
        let text = text.replace("\r\n", "\n").chars().map(for_handset).collect::<Result<String, _>>()?;
        // SMS length is counted in UTF-16 units, so an emoji counts as two.
        if text.encode_utf16().count() > SP_MESSAGE_CHARS_MAX {
            return Err(Code::TooLong.with([&SP_MESSAGE_CHARS_MAX.to_string()]));
        }
        // `senderName` is ignored: each SMS is prefixed with the SP's registered name.
        Ok(Self::Send { to, text })
    }
}

/// Maps every line break to a line feed and a tab to a space, which all handsets show.
fn for_handset(character: char) -> Result<char, Fault> {
    match character {
        '\t' => Ok(' '),
        '\u{2028}' | '\u{2029}' => Ok('\n'),
        _ if !character.is_control() => Ok(character),
        _ if character.is_whitespace() => Ok('\n'),
        _ => Err(Fault::input(&format!("message: remove the control character U+{:04X}", u32::from(character)))),
    }
}

/// Returns an optional part that must not be repeated.
pub(super) fn once<'a>(parent: &'a Element, name: &'static str) -> Result<Option<&'a Element>, Fault> {
    let mut found = parent.children_named(name);
    match (found.next(), found.next()) {
        (first, None) => Ok(first),
        _ => Err(Fault::input(name)),
    }
}

/// Context of one SMS request: the authenticated SP and its SOAP header.
pub(super) struct SmsRequest<'a> {
    pub(super) isag: &'a IsagParts,
    pub(super) sp: &'a IsagSp,
    pub(super) header: &'a RequestHeader,
    pub(super) caller: Caller,
}

impl SmsRequest<'_> {
    /// Performs the operation and returns the response in the namespaces of `names`.
    pub(super) async fn perform(&self, operation: &SmsOperation, names: Namespaces) -> Result<String, Fault> {
        match operation {
            SmsOperation::Send { to, text } => {
                let request = self.send(to, text).await?;
                Ok(success_response("sendSms", names, |inside| inside.leaf("ns1:result", &format!("{request:032x}"))))
            }
            SmsOperation::Status { request } => {
                let statuses = self.statuses(*request).await?;
                Ok(success_response("getSmsDeliveryStatus", names, |inside| {
                    for (to, status) in statuses {
                        inside.element("ns1:result", &[], |result| {
                            result.leaf("address", &format!("tel:{to}"));
                            result.leaf("deliveryStatus", status);
                        });
                    }
                }))
            }
        }
    }

    /// Queues an SMS, once per idempotency key, and returns that key.
    async fn send(&self, to: &[Msisdn], text: &str) -> Result<u128, Fault> {
        let (context, sp) = (&self.isag.context, self.sp.sp);
        let numbers: Vec<String> = to.iter().map(Msisdn::to_string).collect();
        let content = digest(&[text.as_bytes(), numbers.join(",").as_bytes()]);
        let key = self.key(content)?;
        let now = context.env.clock.monotonic();
        let rate_key = u64::try_from(digest(&[self.sp.number.as_bytes()]) >> 64).expect("64 bits are left");
        self.isag.sms_rates.admit(rate_key, now).map_err(|_| Code::NoResources.with([]))?;
        let content = u64::try_from(content >> 64).expect("64 bits are left");
        let command = Command::SendSms(Box::new(SendSms { sp, to: to.to_vec(), content: text.to_owned() }));
        let request = CallerRequest::new(self.caller.clone(), Request { key, content });
        match context.propose(&request, command).await.and_then(accepted) {
            Ok(reply) if matches!(reply.outcome, Outcome::SmsAccepted(_)) => Ok(key),
            Ok(_) => Err(unknown()),
            Err(RequestError::Refused { refusal, .. }) => Err(fault_of(refusal)),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the delivery status of each SMS of one of this SP's requests.
    async fn statuses(&self, request: u128) -> Result<Vec<(Msisdn, &'static str)>, Fault> {
        let sp = self.sp.sp;
        let read = move |state: &State| {
            let accepted_sms = state.sms_of_request(request).filter(|accepted_sms| accepted_sms.sp == sp)?;
            Some(accepted_sms.messages().map(|(id, to)| (to, state.sms_progress(id))).collect::<Vec<_>>())
        };
        let found = self
            .isag
            .context
            .replica
            .read_linearizable_with_cold(cold::ColdRef::Request(request), read)
            .await
            .map_err(RequestError::from)?;
        // Another SP's request looks like one that does not exist.
        let found = found.ok_or_else(|| Fault::input("requestIdentifier"))?;
        let has_receipts = self.isag.context.settings.has_sms_receipts();
        Ok(found.into_iter().map(|(to, status)| (to, status_of(status, has_receipts).name())).collect())
    }

    /// Returns the idempotency key of a request with this content digest.
    fn key(&self, content: u128) -> Result<u128, Fault> {
        let sp = self.sp.number.as_bytes();
        match (&self.header.transaction, &self.header.time_stamp) {
            (Some(transaction), _) => Ok(digest(&[b"mpss-isag-send-sms", sp, b"transaction", transaction.as_bytes()])),
            // The time stamp has a resolution of one second, so the content distinguishes SMS within a second.
            (None, Some(at)) => {
                Ok(digest(&[b"mpss-isag-send-sms", sp, b"time stamp", at.as_bytes(), &content.to_be_bytes()]))
            }
            // Without a key, a retry would send a second SMS.
            (None, None) => Err(Fault::input("transactionId")),
        }
    }
}

/// Returns the Parlay X delivery status. `has_receipts` is `true` if the SMSC sends delivery receipts.
const fn status_of(status: SmsProgress, has_receipts: bool) -> DeliveryStatus {
    match status {
        SmsProgress::Waiting | SmsProgress::Recorded(SmsStatus::Sending) => DeliveryStatus::MessageWaiting,
        SmsProgress::Recorded(SmsStatus::Sent) => DeliveryStatus::DeliveredToNetwork,
        SmsProgress::Recorded(SmsStatus::Delivered) => DeliveryStatus::DeliveredToTerminal,
        SmsProgress::Recorded(SmsStatus::Failed | SmsStatus::Superseded) => DeliveryStatus::DeliveryImpossible,
        SmsProgress::Recorded(SmsStatus::Unknown) => DeliveryStatus::DeliveryUncertain,
        // The record was pruned. Without receipts, acceptance by the SMSC is the final status; with them, the final
        // status is lost.
        SmsProgress::Untracked if has_receipts => DeliveryStatus::DeliveryUncertain,
        SmsProgress::Untracked => DeliveryStatus::DeliveredToNetwork,
    }
}

/// Maps a refusal to a fault that names the parts of SMS operations.
fn fault_of(refusal: Refusal) -> Fault {
    match refusal {
        Refusal::DuplicateRequest | Refusal::RequestTooOld => Fault::input("transactionId"),
        Refusal::UnknownNumber | Refusal::ForeignOperator | Refusal::NotHome => Code::Address.with(["addresses"]),
        other => other.into(),
    }
}

fn success_response(
    operation: &str,
    names: Namespaces,
    inside: impl FnOnce(&mut mpss_gateways::soap::XmlWriter),
) -> String {
    in_envelope(None, |body| {
        let element = format!("ns1:{operation}Response");
        body.element(&element, &[("xmlns:ns1", &names.local(Interface::SendSms))], inside);
    })
}

/// Returns the first 16 bytes of the SHA-256 of length-prefixed `parts`.
pub(super) fn digest(parts: &[&[u8]]) -> u128 {
    u128::from_be_bytes(super::charging::digest(parts)[..16].try_into().expect("SHA-256 has 32 bytes"))
}
