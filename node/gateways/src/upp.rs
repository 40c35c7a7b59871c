//! Payment webhooks to the UPP (unified payment platform, 统一支付平台): the final result of a payment earlier reported
//! as pending. `POST {url}` `{"webhook_id","order_number","status"}`, signed like the UPP's requests to us. Any 2xx
//! response is an acknowledgement.

use std::time::Duration;

use mpss_domain::rails::upp::UppResult;
use mpss_domain::{PaymentId, UppNumber};
use mpss_runtime::BoxFuture;
use serde::{Deserialize, Serialize};

use super::NoResponse;
use super::signed_webhooks::SignedWebhookClient;
use crate::tls::ClientTls;

/// Notification of the final status of a payment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UppWebhook {
    /// Idempotency key, stable across retries.
    pub webhook_id: String,
    /// The UPP's order number.
    pub order_number: String,
    /// `paid`, `declined` or `reversed`.
    pub status: String,
    /// Refusal code, if the payment was declined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// Numeric refusal code, if the payment was declined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub number: Option<u16>,
}

impl UppWebhook {
    /// Creates the notification for a payment that has reached a final status.
    #[must_use]
    pub fn new(payment: PaymentId, number: UppNumber, end: UppResult) -> Self {
        let refusal = match end {
            UppResult::Declined(refusal) => Some(refusal),
            UppResult::Paid | UppResult::Reversed => None,
        };
        Self {
            webhook_id: payment.to_string(),
            order_number: number.to_string(),
            status: end.name().to_owned(),
            code: refusal.map(|refusal| refusal.code().to_owned()),
            number: refusal.map(mpss_domain::Refusal::number),
        }
    }
}

/// Sender of notifications to the UPP.
pub trait UppWebhooks: Send + Sync + 'static {
    /// Sends a notification, without retrying. `at_ms` is the signature's timestamp, in ms since the Unix epoch.
    fn notify(&self, webhook: UppWebhook, at_ms: u64) -> BoxFuture<'_, Result<(), NoResponse>>;
}

/// Sends notifications to the UPP as JSON over HTTP.
pub struct HttpUppWebhooks(SignedWebhookClient);

impl HttpUppWebhooks {
    /// Creates a client for the UPP at `url` that signs requests with `key`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(url: &str, key: Vec<u8>, timeout: Duration, tls: &ClientTls) -> Result<Self, reqwest::Error> {
        SignedWebhookClient::new(url, key, timeout, tls).map(Self)
    }
}

impl UppWebhooks for HttpUppWebhooks {
    fn notify(&self, webhook: UppWebhook, at_ms: u64) -> BoxFuture<'_, Result<(), NoResponse>> {
        Box::pin(async move { self.0.send(&webhook, at_ms).await })
    }
}

#[cfg(test)]
mod tests {
    use mpss_domain::base::ids::IssuedId;
    use mpss_domain::{LogTime, ProvinceId, Refusal};

    use super::*;

    #[test]
    fn notification_matches_agreed_json() {
        let payment = PaymentId::issue(LogTime(1_795_399_200_000), ProvinceId::new(44).expect("Guangdong"), 7);
        let number: UppNumber = "N-1".parse().expect("a number");
        let text = |end| serde_json::to_string(&UppWebhook::new(payment, number, end)).expect("JSON");
        assert_eq!(
            text(UppResult::Paid),
            r#"{"webhook_id":"P20261123020000000-44-00007","order_number":"N-1","status":"paid"}"#
        );
        let declined = text(UppResult::Declined(Refusal::InsufficientFunds));
        assert!(declined.ends_with(r#""status":"declined","code":"insufficient_funds","number":3011}"#), "{declined}");
        let read: UppWebhook = serde_json::from_str(&declined).expect("it reads as written");
        assert_eq!(read, UppWebhook::new(payment, number, UppResult::Declined(Refusal::InsufficientFunds)));
    }
}
