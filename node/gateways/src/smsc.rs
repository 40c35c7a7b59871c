//! HTTP client of an SMSC that accepts SMS in batches.
//!
//! `POST {sms_url}` `{"messages":[{"message_id","to","text","language"}]}` → `{"accepted":["message_id",…]}`. A message
//! that is not listed was not accepted.

use std::time::Duration;

use mpss_runtime::BoxFuture;
use serde::{Deserialize, Serialize};

use super::NoResponse;
use crate::tls::ClientTls;

/// One outbound SMS.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct OutboundSms {
    /// Message id, stable across retries so that the SMSC can drop duplicates.
    pub message_id: String,
    /// Recipient's number, 11 digits.
    pub to: String,
    /// Text of the message.
    pub text: String,
    /// Language of the text: `zh` or `en`.
    pub language: &'static str,
}

/// Sender of outbound SMS.
pub trait SmsGateway: Send + Sync + 'static {
    /// Sends `messages` and returns the ids that the SMSC accepted.
    fn send(&self, messages: Vec<OutboundSms>) -> BoxFuture<'_, Result<Vec<String>, NoResponse>>;
}

/// Sends SMS as JSON over HTTP.
#[derive(Debug, Clone)]
pub struct HttpSmsGateway {
    client: reqwest::Client,
    url: String,
}

impl HttpSmsGateway {
    /// Creates a gateway to `url` with a per-request `timeout`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(url: &str, timeout: Duration, tls: &ClientTls) -> Result<Self, reqwest::Error> {
        Ok(Self { client: tls.http(timeout).build()?, url: url.to_owned() })
    }
}

#[derive(Serialize)]
struct SendRequest {
    messages: Vec<OutboundSms>,
}

#[derive(Deserialize)]
pub(crate) struct SendResponse {
    accepted: Vec<String>,
}

impl SmsGateway for HttpSmsGateway {
    fn send(&self, messages: Vec<OutboundSms>) -> BoxFuture<'_, Result<Vec<String>, NoResponse>> {
        Box::pin(async move {
            let accepted: SendResponse = super::post(&self.client, &self.url, &SendRequest { messages }).await?;
            Ok(accepted.accepted)
        })
    }
}
