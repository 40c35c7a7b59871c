//! Outbound SMS through the ISAG (Parlay X SMS): `sendSms` with a delivery receipt, and
//! `getSmsDeliveryStatus` if no receipt arrives. Receipts and inbound SMS arrive at the ISAG endpoint
//! (`node/channels/src/isag/sms_notification.rs`).
//!
//! The message name serves as the receipt's correlator. Parlay X rejects a duplicate correlator (`SVC0005`), which
//! makes it safe to resubmit an SMS whose response was lost. A fault about the message fails that SMS permanently; a
//! fault about the sender is retried, so that a misconfiguration loses no messages.

use std::sync::Arc;
use std::time::Duration;

use mpss_config::IsagSmsSettings;
use mpss_domain::sms::receipt::ReceiptStatus;
use mpss_domain::{LogTime, Msisdn};
use mpss_runtime::{BoxFuture, Clock};
use reqwest::header::CONTENT_TYPE;
use tokio::sync::watch;
use zeroize::Zeroizing;

use super::rail::ExchangeError;
use super::smsc_client::{
    CancelResult, InboundEvent, SmscClient, Submission, SubmissionFormat, SubmitResult, WholeSms,
};
use crate::parlay_x::{
    DeliveryStatus, REQUEST_HEADER,
    names::{CTCC_COMMON, Family, Interface, Namespaces},
    sp_password, time_stamp,
};
use crate::soap::{Element, Envelope, XmlWriter, in_envelope};

/// Fault code for a duplicate correlator.
const DUPLICATE_CORRELATOR: &str = "SVC0005";

/// Configuration of SMS through the ISAG.
#[derive(Clone)]
pub struct IsagSmsOptions {
    /// URL of the ISAG's `SendSms` interface.
    pub url: String,
    /// Our SP number at the ISAG.
    pub sp_number: String,
    /// Shared secret of the password digest.
    pub secret: Zeroizing<String>,
    /// Id of the product that messages are accounted to.
    pub product_id: String,
    /// Sender number.
    pub source: String,
    /// Whether to use China Telecom's namespaces instead of ETSI's.
    pub ctcc: bool,
    /// Callback URL for delivery receipts.
    pub notify_url: String,
    /// Whether the ISAG rejects duplicate correlators.
    pub refuses_known_correlators: bool,
}

impl IsagSmsOptions {
    /// Reads the options from the settings.
    #[must_use]
    pub fn of(settings: &IsagSmsSettings) -> Self {
        Self {
            url: settings.url.clone(),
            sp_number: settings.sp_number.clone(),
            secret: settings.secret(),
            product_id: settings.product_id.clone(),
            source: settings.source.clone(),
            ctcc: settings.names == "ctcc",
            notify_url: settings.notify_url.clone(),
            refuses_known_correlators: settings.refuses_known_correlators,
        }
    }

    fn names(&self) -> Namespaces {
        Namespaces::served_of(Interface::SendSms, if self.ctcc { Family::Ctcc } else { Family::ParlayX })
    }
}

impl std::fmt::Debug for IsagSmsOptions {
    /// Omits the secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IsagSmsOptions").field("url", &self.url).finish_non_exhaustive()
    }
}

/// Parlay X SMS client of the ISAG.
pub struct IsagSms {
    client: reqwest::Client,
    options: IsagSmsOptions,
    clock: Arc<dyn Clock>,
    open: watch::Sender<Option<Duration>>,
}

impl std::fmt::Debug for IsagSms {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IsagSms").field("options", &self.options).finish_non_exhaustive()
    }
}

/// The ISAG's response.
enum SoapResponse {
    Success(Element),
    Fault { code: String, variables: Vec<String>, text: String },
}

impl IsagSms {
    /// Creates an SMS client that sends through `client`.
    #[must_use]
    pub fn new(client: reqwest::Client, options: IsagSmsOptions, clock: Arc<dyn Clock>) -> Self {
        // There is no persistent connection, so the link always counts as open.
        let open = watch::Sender::new(Some(clock.monotonic()));
        Self { client, options, clock, open }
    }

    /// Calls `operation` and parses the response.
    async fn call(
        &self,
        operation: &str,
        transaction: Option<&str>,
        xml: impl Fn(&mut XmlWriter),
    ) -> Result<SoapResponse, ExchangeError> {
        let stamp = time_stamp(LogTime(self.clock.real_ms()));
        let options = &self.options;
        let header = |header: &mut XmlWriter| {
            let element = format!("ctcc:{REQUEST_HEADER}");
            header.element(&element, &[("xmlns:ctcc", CTCC_COMMON)], |fields| {
                fields.leaf("spId", &options.sp_number);
                fields.leaf("spPassword", &sp_password(&options.sp_number, &options.secret, &stamp));
                fields.leaf("timeStamp", &stamp);
                fields.leaf_of("productId", Some(options.product_id.as_str()).filter(|product| !product.is_empty()));
                fields.leaf("SAN", &options.source);
                fields.leaf_of("transactionId", transaction);
            });
        };
        let local = options.names().local(Interface::SendSms);
        let message = in_envelope(Some(&header), |body| {
            body.element(&format!("sms:{operation}"), &[("xmlns:sms", &local)], &xml);
        });
        let request = self.client.post(&options.url).header(CONTENT_TYPE, "text/xml; charset=utf-8");
        let (status, bytes) = super::exchange_any_status(request.header("soapaction", "\"\"").body(message)).await?;
        SoapResponse::read(operation, status.is_success(), &bytes)
    }

    async fn send(&self, text: WholeSms) -> Result<SubmitResult, ExchangeError> {
        let options = &self.options;
        let response = self.call("sendSms", Some(&text.name), |xml| {
            xml.leaf("sms:addresses", &format!("tel:86{}", text.to));
            xml.leaf("sms:senderName", &options.source);
            xml.leaf("sms:message", &text.text);
            xml.element("sms:receiptRequest", &[], |reference| {
                reference.leaf("endpoint", &options.notify_url);
                reference.leaf("interfaceName", Interface::SmsNotification.name());
                reference.leaf("correlator", &text.name);
            });
        });
        let response = response.await?;
        response.into_submit_result(text.name)
    }

    async fn status(&self, request: &str) -> Result<ReceiptStatus, ExchangeError> {
        let response = self.call("getSmsDeliveryStatus", None, |xml| xml.leaf("sms:requestIdentifier", request));
        response.await?.into_receipt_status()
    }
}

impl SoapResponse {
    /// Parses the response to `operation`. `is_success` refers to the HTTP status.
    fn read(operation: &str, is_success: bool, bytes: &[u8]) -> Result<Self, ExchangeError> {
        // A non-SOAP response comes from an intermediary; the ISAG may still have received the request.
        let body = Envelope::read(bytes).map_err(|_| ExchangeError::Unknown)?.body;
        if body.name == "Fault" {
            return Ok(fault(&body));
        }
        if !is_success || body.name != format!("{operation}Response") {
            return Err(ExchangeError::Unknown);
        }
        Ok(Self::Success(body))
    }

    fn into_submit_result(self, correlator: String) -> Result<SubmitResult, ExchangeError> {
        match self {
            Self::Success(body) => {
                let request = body.child("result").and_then(Element::trimmed_text);
                // Without a request identifier, the SMS can be matched only by its correlator.
                Ok(SubmitResult::Accepted(request.map_or(correlator, str::to_owned)))
            }
            Self::Fault { code, .. } if code == DUPLICATE_CORRELATOR => Ok(SubmitResult::Accepted(correlator)),
            Self::Fault { code, variables, text } => {
                let variable = variables.first().map_or("", String::as_str);
                match fault_scope(&code, variable) {
                    FaultScope::Message => {
                        Ok(SubmitResult::Refused(format!("{code} {variable}").trim_end().to_owned()))
                    }
                    FaultScope::Sender => {
                        tracing::warn!(code, text, "the ISAG rejects this sender; the SMS will be retried");
                        Ok(SubmitResult::Busy)
                    }
                    FaultScope::Unknown => Err(ExchangeError::Unknown),
                }
            }
        }
    }

    fn into_receipt_status(self) -> Result<ReceiptStatus, ExchangeError> {
        match self {
            Self::Success(body) => {
                let element = body.child("result").and_then(|result| result.child("deliveryStatus"));
                let status = element.and_then(Element::trimmed_text).and_then(DeliveryStatus::from_name);
                Ok(status.map_or(ReceiptStatus::Unknown, DeliveryStatus::receipt_status))
            }
            // The ISAG does not know the message, or no longer does.
            Self::Fault { code, .. } if matches!(code.as_str(), "SVC0002" | "SVC0003" | "SVC0004" | "POL0010") => {
                Ok(ReceiptStatus::Unknown)
            }
            Self::Fault { .. } => Err(ExchangeError::Unknown),
        }
    }
}

/// Returns `true` if `bytes` are a conclusive response to either operation. For fuzzing.
pub(crate) fn fuzz_response(bytes: &[u8]) -> bool {
    SoapResponse::read("sendSms", true, bytes).and_then(|response| response.into_submit_result(String::new())).is_ok()
        | SoapResponse::read("getSmsDeliveryStatus", true, bytes).and_then(SoapResponse::into_receipt_status).is_ok()
}

/// Scope of a fault: this message, or every message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum FaultScope {
    /// The fault concerns this message or its recipient; others may succeed.
    Message,
    /// The fault concerns our account, or the ISAG is overloaded; the message was not accepted.
    Sender,
    /// An unspecified error, before or after the message was accepted.
    Unknown,
}

/// Classifies a fault by its code and the message part that it names.
fn fault_scope(code: &str, part: &str) -> FaultScope {
    match code {
        "SVC0004" | "SVC0280" | "POL0002" => FaultScope::Message,
        "SVC0002" | "SVC0003" if matches!(part, "addresses" | "message") => FaultScope::Message,
        // Our account is suspended, not the recipient.
        "POL1010" if part == "sp_suspended" => FaultScope::Sender,
        // Codes from 1000 are operator-defined: the subscriber's balance, provisioning or suspension.
        code if code.starts_with("POL1") => FaultScope::Message,
        "SVC0001" => FaultScope::Unknown,
        code if code.starts_with("SVC") || code.starts_with("POL") => FaultScope::Sender,
        _ => FaultScope::Unknown,
    }
}

/// Parses a fault. The code comes from the exception in `detail`, or else from `faultcode` without any prefix.
fn fault(body: &Element) -> SoapResponse {
    let word = |of: &Element, name: &str| of.child(name).and_then(Element::trimmed_text).map(str::to_owned);
    let exception = body.child("detail").and_then(|detail| detail.children.first());
    let fault_code = word(body, "faultcode").unwrap_or_default();
    let code = exception.and_then(|exception| word(exception, "messageId"));
    let code = code.unwrap_or_else(|| fault_code.rsplit(':').next().unwrap_or_default().to_owned());
    let variables = exception.into_iter().flat_map(|exception| exception.children_named("variables"));
    let variables = variables.filter_map(Element::trimmed_text).map(str::to_owned).collect();
    let text = word(body, "faultstring").unwrap_or_default();
    SoapResponse::Fault { code, variables, text }
}

impl SmscClient for IsagSms {
    fn format(&self) -> SubmissionFormat {
        SubmissionFormat::WholeSms { deduplicates: self.options.refuses_known_correlators }
    }

    fn submit(&self, submission: Submission) -> BoxFuture<'_, Result<SubmitResult, ExchangeError>> {
        Box::pin(async move {
            match submission {
                Submission::WholeSms(text) => self.send(text).await,
                Submission::Message(_) => Ok(SubmitResult::Refused("cut".into())),
            }
        })
    }

    /// Parlay X cannot cancel an accepted message.
    fn cancel(&self, _source: String, _to: Msisdn) -> BoxFuture<'_, Result<CancelResult, ExchangeError>> {
        Box::pin(std::future::ready(Ok(CancelResult::Unsupported)))
    }

    fn query(&self, _source: String, message: String) -> BoxFuture<'_, Result<ReceiptStatus, ExchangeError>> {
        Box::pin(async move { self.status(&message).await })
    }

    /// Never completes: the ISAG pushes inbound events to an HTTP endpoint instead.
    fn next(&self) -> BoxFuture<'_, InboundEvent> {
        Box::pin(std::future::pending())
    }

    fn connected_since(&self) -> watch::Receiver<Option<Duration>> {
        self.open.subscribe()
    }
}

#[cfg(test)]
mod tests;
